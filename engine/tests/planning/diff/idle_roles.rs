//! A diff that finds its playbooks leaves out the roles that no change reaches. One with a named playbook
//! evaluates all of them, and must report the same.

use super::*;
use crate::support::rng::Rng;

/// `@` stands for the role's name.
const TASKS: [&str; 16] = [
    "copy: {dest: /etc/@, content: fixed}",
    "{copy: {dest: /etc/@-notifier, content: fixed}, notify: Restart}",
    "package: {name: git}",
    "command: start @",
    "template: {src: own.j2, dest: /etc/@-template}",
    "{copy: {dest: /etc/@-port, content: '{{ port }}'}, notify: Restart}",
    "copy: {dest: /etc/@-address, content: '{{ address }}'}",
    "{package: {name: git}, when: port == 80}",
    "{copy: {dest: /etc/@-registered, content: '{{ port }}'}, register: written}",
    "{command: reload @, when: written is defined and written is changed}",
    "set_fact: {derived: '{{ port }}'}",
    "copy: {dest: /etc/@-derived, content: '{{ derived | default(0) }}'}",
    "include_vars: '{{ playbook_dir }}/by-port/{{ port }}.yaml'",
    "copy: {dest: /etc/@-loaded, content: '{{ loaded | default(0) }}'}",
    "{include_role: {name: shared}, vars: {argument: '{{ port }}'}}",
    "copy: {dest: /etc/@-computed, content: \"{{ lookup('vars', 'po' ~ 'rt') }}\"}",
];
const PLAY: &str = "
- hosts: db
  gather_facts: false
  roles: [a, b, c, d]
  handlers: [{name: Restart, command: restart}]";

#[test]
fn generated_projects_have_the_changes_of_a_full_evaluation() {
    let mut with_changes = 0;
    for seed in 0..40 {
        let mut rng = Rng(seed);
        let project = repository(&[
            ("site.yaml", PLAY),
            ("group_vars/db.yaml", "port: 80\naddress: 'shop:{{ port }}'"),
            ("by-port/80.yaml", "loaded: plain"),
            ("by-port/443.yaml", "loaded: secure"),
            (
                "roles/shared/tasks/main.yml",
                "- copy: {dest: /etc/shared, content: '{{ argument }}'}",
            ),
        ]);
        for role in ["a", "b", "c", "d"] {
            let tasks = [rng.pick(&TASKS[..5]), rng.pick(&TASKS)].map(|it| it.replace('@', role));
            project
                .write(&format!("roles/{role}/tasks/main.yml"), format!("[{}]", tasks.join(", ")));
            let template = rng.pick(&["fixed", "fixed", "{{ address }}"]);
            project.write(&format!("roles/{role}/templates/own.j2"), template);
        }
        commit(&project);
        edit(&project, "group_vars/db.yaml", "80", "443");
        let [found, full] = ["diff", DIFF].map(|it| change_lines(&run_json(&project, 0, it)));
        assert_eq!(found, full, "seed {seed}");
        with_changes += usize::from(!full.is_empty());
    }
    assert!(with_changes > 20, "only {with_changes} projects have changes");
}

#[test]
fn a_role_that_no_change_reaches_is_not_evaluated() {
    let project = repository(&[
        ("site.yaml", "- {hosts: db, roles: [idle, shop]}"),
        ("roles/idle/tasks/main.yml", "- copy: {dest: /etc/idle, contnet: misspelt}"),
        ("roles/shop/tasks/main.yml", "- copy: {dest: /etc/shop, content: v1}"),
    ]);
    edit(&project, "roles/shop/tasks/main.yml", "v1", "v2");
    assert!(project.run(0, DIFF).contains("contnet"));
    let report = project.run(0, "diff");
    assert!(report.contains("v2") && !report.contains("contnet"), "{report}");
}

//! What a comment shows without a click: only what is known to differ, with its condition.

use super::*;

fn encrypt(project: &Project, content: &str) {
    project.write(".password", "correct horse\n");
    project.write("secrets.yaml", content);
    project.run(0, "vault encrypt --vault-password-file .password secrets.yaml");
}

/// Returns a repository whose play reads an encrypted file.
fn with_vault(tasks: &str, files: &[(&str, &str)]) -> Project {
    let site = playbook(&format!("{tasks}\n  vars_files: [secrets.yaml]"));
    let project = repository(&[files, &[("site.yaml", &site)]].concat());
    encrypt(&project, "owner: ann");
    commit(&project);
    project
}

#[test]
fn the_readers_of_a_changed_vault_are_one_folded_line() {
    let tasks = "
    - {file: {path: '/home/{{ owner }}/old.sh', state: absent}, notify: Reload}
    - copy: {dest: /etc/notes, content: '{{ owner }}'}
    - copy: {dest: /etc/shop.conf, content: 'workers = 2 for {{ owner }}'}
  handlers: [{name: Reload, command: reload-all}]";
    let project = with_vault(tasks, &[]);
    encrypt(&project, "owner: bob");
    edit(&project, "site.yaml", "workers = 2", "workers = 4");
    let comment = project.run(0, COMMENT);
    assert!(visible(&project).contains("/etc/shop.conf"), "{comment}");
    for guess in ["Destructive", "old.sh", "/etc/notes", "reload-all", "No changes"] {
        assert!(!comment.contains(guess), "{comment}");
    }
    assert!(
        comment.contains("\n\n- 4 tasks on db-1: the encrypted file secrets.yaml may differ\n\n"),
        "{comment}"
    );
    assert!(project.run(0, "diff").contains("old.sh"));
}

#[test]
fn an_edited_template_is_no_guess_even_if_it_is_hidden() {
    let task = " [{template: {src: shop.j2, dest: /etc/shop.conf}, no_log: true}]";
    let project = with_vault(task, &[("shop.j2", "v1 {{ owner }}")]);
    edit(&project, "shop.j2", "v1", "v2");
    assert!(visible(&project).contains("/etc/shop.conf"));
    encrypt(&project, "owner: bob");
    assert!(visible(&project).contains("/etc/shop.conf"));
}

#[test]
fn a_removed_task_keeps_its_condition() {
    let tasks =
        " [{package: {name: ntp}, when: ansible_distribution == 'CentOS'}, group: {name: a}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.write("site.yaml", playbook(" []"));
    let comment = visible(&project);
    let conditional = "- `package ntp` on db-1: only if `ansible_distribution == 'CentOS'`\n";
    assert!(comment.contains(conditional), "{comment}");
    assert!(comment.contains("Diff: 1 no longer declared on db-1, 1 conditional"), "{comment}");
}

#[test]
fn a_role_that_runs_once_instead_of_twice_stays_declared() {
    let play = "- {hosts: db, roles: [mail, acme.missing]}\n";
    let project = repository(&[
        ("site.yaml", &play.repeat(2)),
        ("roles/mail/tasks/main.yml", "- lineinfile: {path: /etc/aliases, line: 'root: ann'}"),
    ]);
    project.write("site.yaml", play);
    assert_eq!(changes(&project), NO_CHANGES);
}

#[test]
fn a_broken_base_is_one_line() {
    let tasks = "- file: {path: /srv/old, state: absent}\n- package: {name: git}\n";
    let project = repository(&[
        ("site.yaml", "- {hosts: db, roles: [shop]}"),
        ("roles/shop/tasks/main.yml", &format!("<<<<<<< HEAD\n{tasks}=======\n>>>>>>> other\n")),
    ]);
    project.write("roles/shop/tasks/main.yml", tasks);
    let comment = visible(&project);
    assert_eq!(comment.matches("the base revision is broken").count(), 1, "{comment}");
    assert!(!comment.contains("/srv/old") && !comment.contains("`git`"), "{comment}");
}

#[test]
fn a_new_host_fails_only_for_a_new_mistake() {
    let site = "- {hosts: web, tasks: [copy: {dest: /etc/motd, content: '{{ greeting }}'}]}";
    for (variables, code) in [("other: 1", 0), ("greeting: hello", 3)] {
        let project = repository(&[
            ("site.yaml", site),
            ("host_vars/web-1.yaml", variables),
            ("host_vars/web-2.yaml", variables),
        ]);
        edit(&project, "hosts.yaml", "web-2: }", "web-2: , web-3: }");
        assert!(project.run(code, "diff").contains("greeting"));
    }
}

#[test]
fn an_unknown_item_hides_only_its_loop() {
    let template = "{% for it in containers %}\nimage {{ it.image }}\n\
        {% for line in it.environment %}\n{{ line }}\n{% endfor %}\n{% endfor %}\n";
    let variables = "containers: [{image: 'wiki:1', environment: ['OWNER={{ owner }}']}]";
    let files = [("compose.j2", template), ("group_vars/db.yaml", variables)];
    let project = with_vault(" [template: {src: compose.j2, dest: /srv/compose}]", &files);
    edit(&project, "group_vars/db.yaml", "wiki:1", "wiki:2");
    let report = project.run(0, "diff");
    assert!(report.contains("+image wiki:2"), "{report}");
}

#[test]
fn a_result_that_cannot_be_shown_names_its_variable() {
    let tasks = "
    - copy: {dest: /etc/digest, content: '{{ (owner ~ release) | hash }}'}
    - {copy: {dest: /etc/hidden, content: '{{ phrase }}'}, no_log: true}";
    let project = with_vault(tasks, &[("group_vars/db.yaml", "release: v1\nphrase: first")]);
    project.write("group_vars/db.yaml", "release: v2\nphrase: second");
    let comment = visible(&project);
    assert!(comment.contains("- `release` from `v1` to `v2` on db-1\n"), "{comment}");
    assert!(comment.contains("- `phrase` from") && !comment.contains("second"), "{comment}");
}

#[test]
fn drift_is_not_separated_if_a_changed_file_was_not_evaluated() {
    let tasks = "
    - {find: {paths: '{{ playbook_dir }}/services'}, register: found}
    - {copy: {src: '{{ item.path }}', dest: '{{ playbook_dir }}/.installed'}, loop: '{{ found.files }}'}";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("services/wiki", "wiki:1\n")]);
    project.run(0, "apply --yes -i hosts.yaml");
    project.write("services/wiki", "wiki:2\n");
    let report = project.run(0, "plan -i hosts.yaml --base HEAD");
    assert!(report.contains("wiki:2") && !report.contains("Drift that"), "{report}");
    assert!(report.contains("the effects of `services/wiki` are unknown"), "{report}");
}

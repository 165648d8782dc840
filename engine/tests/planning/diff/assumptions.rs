//! What a diff evaluates again under an assumption, and what it shows of values that stay unknown.

use super::*;

const NO_FINDINGS: &str = "\n<!-- no findings -->\n";

#[test]
fn facts_come_from_the_system_that_the_project_states() {
    let tasks = "
    - include_vars: 'vars/{{ ansible_distribution }}.yml'
    - package: {name: '{{ tool }}'}";
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("vars/Ubuntu.yml", "tool: vim"),
        ("vars/Alpine.yml", "tool: vim"),
    ]);
    edit(&project, "vars/Ubuntu.yml", "vim", "nano");
    assert!(visible(&project).contains("Ubuntu 24.04 host:"));
    edit(&project, "vars/Ubuntu.yml", "nano", "vim");
    stage(&project, &[("ansible.cfg", "[engine]\nassumed_system = ubuntu 22.04\n")]);
    commit(&project);
    edit(&project, "vars/Ubuntu.yml", "vim", "nano");
    let comment = visible(&project);
    assert!(
        comment.contains("Ubuntu 22.04 host:\n\n- **may create** package `nano` on db-1"),
        "{comment}"
    );
    assert!(!comment.contains("`package vim`"), "{comment}");
    commit(&project);
    edit(&project, "vars/Alpine.yml", "vim", "nano");
    assert!(!visible(&project).contains("nano` on"));
    edit(&project, "ansible.cfg", "ubuntu", "ubunto");
    assert!(project.run(1, "diff").contains("`assumed_system` cannot be `ubunto 22.04`"));
}

#[test]
fn an_assumption_never_shows_that_a_file_has_no_effect() {
    let tasks = "
    - include_tasks: '{{ ansible_local.site.tasks }}'
    - {package: {name: sl}, when: ansible_os_family == 'Debian'}";
    let project =
        repository(&[("site.yaml", &playbook(tasks)), ("kvm.yaml", "- user: {name: ann}")]);
    edit(&project, "kvm.yaml", "ann", "bob");
    assert!(visible(&project).contains("1 file not evaluated"));
    project.run(6, "diff --fail-on unknown");
}

#[test]
fn tasks_that_run_on_request_are_evaluated_but_not_judged() {
    let tasks = " [{file: {path: /srv/a, state: absent}, tags: [never, reset]}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "/srv/a", "/srv/b");
    let report = project.run(0, "diff --fail-on remove");
    assert!(report.contains("(with `--tags reset`)") && report.contains("/srv/b"), "{report}");
    project.run(6, "diff --fail-on remove --tags reset");
}

#[test]
fn plays_without_hosts_get_a_placeholder() {
    for (pattern, label) in [
        ("cache", " host:"),
        ("\n    - cache", " host:"),
        ("'{{ target }}'", "with `-e target=HOST`:"),
    ] {
        let site = format!("- hosts: {pattern}\n  tasks: [package: {{name: redis}}]");
        let project = repository(&[("site.yaml", &site)]);
        edit(&project, "site.yaml", "redis", "valkey");
        let comment = visible(&project);
        assert!(
            comment.contains(&format!("{label}\n\n- **may create** package `valkey`\n")),
            "{comment}"
        );
    }
}

#[test]
fn an_unknown_value_is_shown_as_its_expression() {
    let tasks = "
    - {command: date, register: now}
    - command: 'deploy {{ now.stdout | trim }} --fast'
    - template: {src: motd.j2, dest: /etc/motd}";
    let motd = "v1 {{ now.rc }}{% if now.rc %}failed{% endif %}\n";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("motd.j2", motd)]);
    edit(&project, "site.yaml", "--fast", "--slow");
    edit(&project, "motd.j2", "v1", "v2");
    let report = project.run(0, "diff");
    for expected in [
        "deploy {{ now.stdout | trim }} --slow",
        "deploy {{ now.stdout | trim }} --fast",
        "+v2 {{ now.rc }}{% if now.rc %}…",
    ] {
        assert!(report.contains(expected), "{report}");
    }
    assert!(!report.contains("(known after apply)"), "{report}");
}

#[test]
fn a_changed_argument_needs_no_click() {
    let project = repository(&[("site.yaml", &playbook(" [user: {name: ann, shell: /bin/sh}]"))]);
    edit(&project, "site.yaml", "/bin/sh", "/bin/zsh");
    let comment = visible(&project);
    assert!(comment.contains("user `ann` (shell `/bin/sh` → `/bin/zsh`) on db-1"), "{comment}");
}

#[test]
fn only_a_comment_without_findings_says_so() {
    let site = playbook(" [user: {name: ann}]");
    let project = repository(&[("site.yaml", &site), ("notes.txt", "a")]);
    edit(&project, "notes.txt", "a", "b");
    assert!(project.run(0, COMMENT).ends_with(NO_FINDINGS));
    assert!(!project.run(6, &format!("{COMMENT} --fail-on unknown")).contains(NO_FINDINGS));
    edit(&project, "site.yaml", "ann", "bob");
    assert!(!project.run(0, COMMENT).contains(NO_FINDINGS));
}

#[test]
fn broken_jinja_is_a_mistake_even_for_a_missing_role() {
    let files = [
        ("site.yaml", "- {hosts: db, roles: [acme.nginx]}"),
        ("group_vars/db.yaml", "nginx_template: shop.j2\nnginx_name: '{{ inventory_hostname }}'"),
        ("templates/shop.j2", "listen {{ port }}"),
    ];
    for (file, line) in [("group_vars/db.yaml", 2), ("templates/shop.j2", 1)] {
        let project = repository(&files);
        edit(&project, file, " }}", " | }}");
        let report = project.run(3, "diff");
        assert!(report.contains(&format!("New mistakes:\n  {file}:{line}: ")), "{report}");
    }
}

#[test]
fn an_error_in_a_loop_is_not_blamed_on_an_unreadable_source() {
    let task = " [command: 'renew {% for site in sites %}{% for it in site.names %}{{ it }}{% endfor %}{% endfor %}']";
    let project = repository(&[
        ("site.yaml", &playbook(task)),
        ("vars_plugins/secrets.py", ""),
        ("group_vars/db.yaml", "sites: [{names: [a]}]"),
    ]);
    edit(&project, "group_vars/db.yaml", "}]", "}, {}]");
    let report = project.run(3, "diff");
    assert!(report.contains("has no attribute `names`"), "{report}");
}

#[test]
fn a_task_in_check_mode_changes_nothing() {
    let tasks = " [{service: {name: shop, state: started}, check_mode: true, register: probe}]";
    let project = repository(&[("site.yaml", &playbook(" [ping:]"))]);
    project.write("site.yaml", playbook(tasks));
    assert!(!project.run(0, "diff").contains("shop.service"));
    commit(&project);
    edit(&project, "site.yaml", "check_mode: true", "check_mode: false");
    assert!(visible(&project).contains("**start** unit `shop.service`"));
}

#[test]
fn a_roles_path_may_name_the_working_directory() {
    let project = repository(&[
        ("ansible.cfg", "[defaults]\nroles_path = $PWD/vendor\n"),
        ("site.yaml", "- {hosts: db, roles: [ntp]}"),
        ("vendor/ntp/tasks/main.yml", "- package: {name: '{{ daemon }}'}"),
        ("group_vars/db.yaml", "daemon: ntpd"),
    ]);
    edit(&project, "group_vars/db.yaml", "ntpd", "chrony");
    assert!(visible(&project).contains("**create** package `chrony`"));
}

#[test]
fn another_syntax_error_is_a_new_mistake() {
    let site = playbook(" [template: {src: motd.j2, dest: /etc/motd}]");
    let project = repository(&[("site.yaml", &site), ("motd.j2", "a\n{% names | join %}")]);
    edit(&project, "motd.j2", "a\n", "b\n");
    project.run(0, "diff");
    edit(&project, "motd.j2", " | join", "");
    assert!(project.run(3, "diff").contains("New mistakes:\n  motd.j2:2: "));
}

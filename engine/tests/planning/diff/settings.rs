//! Changes to how tasks run.

use super::{changes, edit, playbook, repository, stable};

#[test]
fn keywords_connections_and_rules_are_compared() {
    let site = "\
- hosts: web
  serial: 1
  tasks:
    - {name: Add the group, group: {name: shop}, no_log: true, ignore_errors: false}
    - {name: Show the token, debug: {msg: token}, no_log: true}
";
    let variables =
        "address: one.example.org\nansible_host: '{{ address }}'\nansible_password: canary-one\n";
    let project = repository(&[
        ("site.yaml", site),
        ("host_vars/web-1.yaml", variables),
        ("host_vars/web-2.yaml", "engine_protect: [group shop]\n"),
    ]);
    for removed in ["  serial: 1\n", ", no_log: true", ", ignore_errors: false"] {
        edit(&project, "site.yaml", removed, "");
    }
    edit(&project, "host_vars/web-1.yaml", "one", "two");
    edit(&project, "host_vars/web-2.yaml", "group shop", "");
    insta::assert_snapshot!("settings", stable(&project.run(2, "diff --detailed-exitcode")));
}

#[test]
fn renaming_a_registered_variable_changes_no_condition() {
    let tasks = " [{command: migrate, register: out, changed_when: out.rc == 2}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", " out", " result");
    project.run(0, "diff --detailed-exitcode");
    edit(&project, "site.yaml", "== 2", "== 3");
    project.run(2, "diff --detailed-exitcode");
}

#[test]
fn a_long_list_shows_its_new_item_and_a_daemon_reload_runs() {
    let tasks = "
    - user: {name: shop, groups: [accounting, backup, deployment, monitoring, operations, support]}
      notify: Reload
  handlers:
    - {name: Reload, systemd: {daemon_reload: true}}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "backup,", "backup, cache,");
    assert_eq!(
        changes(&project),
        ["db-1 update user shop; groups: +cache", "db-1 run systemd ; daemon_reload: true"]
    );
}

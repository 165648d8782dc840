//! Handlers that are new, have changed, or have a new trigger.

use super::{DIFF, NO_CHANGES, changes, commit, edit, playbook, repository};

const TASKS: &str = "
    - {group: {name: shop}, notify: Reload}
    - {file: {path: /srv/shop, state: directory}, tags: directory}
    - {command: migrate, tags: command}
  handlers:
    - {name: Reload, command: reload-shop}
    - {name: Flush, command: flush-cache}";

#[test]
fn a_handler_that_nothing_triggers_is_a_warning_and_not_a_change() {
    let project = repository(&[("site.yaml", &playbook(TASKS))]);
    edit(&project, "site.yaml", "tags: directory", "notify: Flush");
    assert_eq!(changes(&project), NO_CHANGES);
    for format in ["text", "json", "markdown", "html"] {
        let output = project.run(2, &format!("{DIFF} --detailed-exitcode --format {format}"));
        assert!(output.contains("it affects `command flush-cache`"), "{output}");
    }
}

#[test]
fn a_handler_that_an_unchanged_command_notifies_may_run() {
    let project = repository(&[("site.yaml", &playbook(TASKS))]);
    edit(&project, "site.yaml", "tags: command", "notify: [Reload]");
    assert_eq!(changes(&project), ["db-1 ? command reload-shop"]);
    commit(&project);
    edit(&project, "site.yaml", "reload-shop", "restart-shop");
    assert_eq!(changes(&project), ["db-1 ? command restart-shop"]);
    commit(&project);
    edit(&project, "site.yaml", "notify: [Reload]", "tags: command");
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
}

#[test]
fn the_arguments_of_a_notified_handler_are_no_changes() {
    let play = "- hosts: db\n  roles: [shop]\n";
    let project = repository(&[
        ("site.yaml", &play.repeat(2)),
        ("roles/shop/tasks/main.yaml", "- {group: {name: shop, gid: 1}, notify: Apply}\n"),
        (
            "roles/shop/handlers/main.yaml",
            "- {listen: Apply, systemd: {name: shop, state: restarted, enabled: true}}\n- {listen: Apply, docker_compose_v2: {project_src: /shop, pull: always}}\n",
        ),
    ]);
    edit(&project, "roles/shop/tasks/main.yaml", "1", "2");
    assert_eq!(
        changes(&project)[1..],
        ["db-1 update unit shop.service; state: restarted", "db-1 update compose project /shop"]
    );
}

#[test]
fn a_registered_change_triggers_like_a_notification() {
    let tasks = "
    - {group: {name: shop, gid: 1}, register: result}
    - {service: {name: shop, state: reloaded}, when: result.changed}
    - {command: rebuild, when: [result is changed, ansible_fips]}
    - {group: {name: staff}, register: result}
    - {command: unrelated, when: result is changed}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "1", "2");
    assert_eq!(
        changes(&project)[1..],
        ["db-1 update unit shop.service; state: reloaded", "db-1 ? command rebuild"]
    );
}

#[test]
fn a_missing_role_may_have_a_handler_unless_it_was_renamed() {
    let (tasks, handlers) = ("roles/shop/tasks/main.yaml", "roles/shop/handlers/main.yaml");
    let project = repository(&[
        ("site.yaml", "- hosts: db\n  roles: [shop, acme.firewall]\n"),
        (tasks, "- {group: {name: shop}, notify: Reload}\n"),
        (handlers, "- {name: Reload, command: reload}\n"),
    ]);
    edit(&project, tasks, "\n", "\n- {group: {name: staff}, notify: iptables}\n");
    assert_eq!(changes(&project), ["db-1 create group staff", "db-1 ? handler iptables"]);
    edit(&project, handlers, "Reload", "Refresh");
    assert!(project.run(3, DIFF).contains("no handler is called `Reload`"));
}

#[test]
fn a_changed_handler_of_a_skipped_role_is_mentioned() {
    let project = repository(&[
        ("site.yaml", "- {hosts: web, roles: [{role: shop, when: false}]}"),
        ("roles/shop/tasks/main.yml", "- {group: {name: shop}, notify: Reload}"),
        ("roles/shop/handlers/main.yml", "- {name: Reload, command: old}"),
    ]);
    edit(&project, "roles/shop/handlers/main.yml", "old", "new");
    let report = project.run(0, DIFF);
    assert!(report.contains("the handler at line 1 is new or has changed"), "{report}");
}

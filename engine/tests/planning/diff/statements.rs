//! A comment must not state what an apply would not do, or omit what it would.

use super::*;

const UNREADABLE: (&str, &str) =
    ("group_vars/all/vault.yaml", "$ANSIBLE_VAULT;1.1;AES256\n6162636465666768\n");

#[test]
fn a_command_with_an_unknown_delegate_is_not_new_because_a_group_has_changed() {
    let site = playbook(" [{command: restore, delegate_to: '{{ groups[destination][0] }}'}]");
    let hosts = "db: {hosts: {db-1: {}}}\nother: {hosts: {db-1: {}}}\n";
    let project = repository(&[("site.yaml", &site), ("hosts.yaml", hosts), UNREADABLE]);
    edit(&project, "hosts.yaml", "other: {hosts: {db-1: {}}}", "");
    let comment = visible(&project);
    assert!(comment.contains("regrouped") && !comment.contains("restore"), "{comment}");
}

#[test]
fn a_command_names_its_playbook_and_its_unknown_condition() {
    let site = playbook(" [{ping: }]");
    let project = repository(&[("site.yaml", &site), ("wipe.yaml", &site), UNREADABLE]);
    edit(&project, "wipe.yaml", "{ping: }", "command: wipe");
    edit(&project, "site.yaml", "ping: ", "file: {path: /srv/probe}, when: probe | default(false)");
    let comment = visible(&project);
    assert!(comment.contains("`wipe` of `wipe.yaml`"), "{comment}");
    assert!(comment.contains("(if `probe | default(false)`)"), "{comment}");
}

#[test]
fn a_role_that_ran_twice_still_runs_its_commands() {
    let play = "- {hosts: db, roles: [auth]}\n";
    let site = format!("{play}- {{hosts: db, roles: [auth], tasks: [command: once]}}\n");
    let project =
        repository(&[("site.yaml", &site), ("roles/auth/tasks/main.yaml", "- command: login")]);
    project.write("site.yaml", play);
    let comment = visible(&project);
    assert!(comment.contains("command once") && !comment.contains("login"), "{comment}");
}

#[test]
fn a_package_keeps_its_name_and_an_option_does_not() {
    let site = playbook(
        "
    - pip: {name: shop==1.0}
    - ini_file: {path: /etc/map.ini, section: map, option: old, value: /srv}",
    );
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "shop==1.0", "'shop[all] @ https://example.org/shop.whl'");
    edit(&project, "site.yaml", "option: old", "option: new");
    let mut left = changes(&project);
    left.retain(|line| line.contains(" left "));
    assert_eq!(left, ["db-1 left setting [map] old in file /etc/map.ini"]);
}

#[test]
fn a_variable_that_moves_into_a_role_is_still_set() {
    let project = repository(&[
        ("group_vars/all.yaml", "zone: Europe/Oslo"),
        ("roles/clock/defaults/main.yaml", "zone: UTC"),
        ("site.yaml", "- {hosts: db, roles: [clock, vendor.one]}"),
        ("other.yaml", "- {hosts: db, roles: [vendor.one]}"),
        ("requirements.yml", "roles: [name: vendor.one]"),
    ]);
    project.write("group_vars/all.yaml", "{}");
    let comment = visible(&project);
    assert!(comment.contains("to `UTC`") && !comment.contains("not set"), "{comment}");
}

#[test]
fn a_definition_that_names_a_secret_is_defined() {
    let template = "{% for site in sites if site.password is defined %}auth\n{% endfor %}";
    let project = repository(&[
        ("site.yaml", &playbook(" [template: {src: sites.j2, dest: /etc/sites}]")),
        ("sites.j2", template),
        ("host_vars/db-1.yaml", "sites: [{url: a}]"),
        UNREADABLE,
    ]);
    edit(&project, "host_vars/db-1.yaml", "url: a", "url: a, password: '{{ site_password }}'");
    assert_eq!(changes(&project), ["db-1 update file /etc/sites; content: +auth"]);
}

#[test]
fn a_handler_that_only_notifies_others_is_followed() {
    let site = playbook(
        " [{copy: {dest: /etc/web, content: one}, notify: check}]
  handlers:
    - {name: check, debug: {msg: checking}, changed_when: true, notify: reload}
    - {name: reload, service: {name: web, state: reloaded}}",
    );
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "one", "two");
    assert!(visible(&project).contains("**reload** unit `web.service`"), "{}", visible(&project));
}

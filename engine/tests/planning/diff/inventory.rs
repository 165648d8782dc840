//! A diff states which hosts join or leave the inventory and its groups.

use super::{NO_CHANGES, changes, edit, playbook, repository, run_json, shop_repository, stage};
use serde_json::json;

#[test]
fn added_removed_and_regrouped_hosts_are_stated() {
    let project = shop_repository();
    edit(&project, "hosts.yaml", "{web-1: , web-2: }", "{web-3: , web-4: }");
    edit(&project, "hosts.yaml", "{db-1: }", "{db-1: , web-1: }");
    let output = project.run(0, "diff");
    for expected in [
        "  web-3, web-4: added; now in web\n",
        "  web-1: regrouped; now in db; no longer in web\n",
        "  web-2: removed; no longer in web;",
        "2 hosts added, 1 host removed, 1 host regrouped",
    ] {
        assert!(output.contains(expected), "{expected}\n{output}");
    }
}

#[test]
fn a_removed_host_has_nothing_to_prune_but_is_a_difference() {
    let project = shop_repository();
    stage(&project, &[("host_vars/web-2.yaml", "port: 81\n")]);
    super::commit(&project);
    edit(&project, "hosts.yaml", ", web-2: ", "");
    std::fs::remove_file(project.path("host_vars/web-2.yaml")).unwrap();
    assert_eq!(changes(&project), NO_CHANGES);
    let report = run_json(&project, 2, "diff --detailed-exitcode --fail-on unknown");
    let file =
        |path| json!({"path": path, "status": "has_effects", "effects": ["host web-2 removed"]});
    assert_eq!(
        report["review"]["files"],
        json!([file("host_vars/web-2.yaml"), file("hosts.yaml")])
    );
}

#[test]
fn a_host_is_stated_if_only_a_new_playbook_or_none_selects_it() {
    let project = repository(&[("site.yaml", &playbook(" []"))]);
    edit(&project, "hosts.yaml", "    db:", "    mail: {hosts: {mail-1: }}\n    db:");
    assert!(project.run(0, "diff").contains("mail-1: added; now in mail"));
    stage(&project, &[("mail.yaml", "- hosts: mail\n  tasks: [group: {name: mail}]\n")]);
    assert!(project.run(0, "diff").contains("mail-1: added; now in mail"));
}

#[test]
fn a_broken_inventory_removes_no_host() {
    let project = shop_repository();
    edit(&project, "hosts.yaml", "{db-1: }", "{db-1: ");
    assert_eq!(run_json(&project, 3, "diff")["review"]["hosts"], json!([]));
    super::commit(&project);
    edit(&project, "hosts.yaml", "{db-1: ", "{db-1: }");
    assert_eq!(run_json(&project, 0, "diff")["review"]["hosts"], json!([]));
}

#[test]
fn a_changed_ini_variable_that_a_missing_role_may_read_is_shown() {
    let project = repository(&[
        ("ansible.cfg", "[defaults]\ninventory = routers\n"),
        ("routers", "[db]\nr-1 address=10.0.0.1 db_password=canary-1\n"),
        ("site.yaml", "- hosts: db\n  roles: [acme.bird]\n"),
    ]);
    edit(&project, "routers", "1 db_password=canary-1", "2 db_password=canary-2");
    let output = project.run(0, "diff --format json");
    assert!(output.contains(r#""after": "10.0.0.2""#), "{output}");
    assert!(!output.contains("canary"), "{output}");
}

#[test]
fn documentation_among_the_variable_files_is_not_parsed() {
    let project = shop_repository();
    let text = "Hosts\n\nEach file has: one host: only\n";
    stage(&project, &[("host_vars/README.md", text), ("host_vars/web-1/notes.md", text)]);
    stage(&project, &[("host_vars/db-1.yaml", "spare: 1\n")]);
    assert!(project.run(0, "diff --fail-on unknown").contains("Diff: no changes."));
}

//! Each changed file is credited only with its own effects.

use super::{edit, items, playbook, repository, run_json, shop_repository, stage, text};
use crate::support::project::Project;

fn effects(project: &Project) -> Vec<String> {
    let report = run_json(project, 0, "diff");
    let files = items(&report["review"]["files"]);
    files
        .map(|file| {
            format!(
                "{}: {}",
                text(&file["path"]),
                items(&file["effects"]).map(text).collect::<Vec<_>>().join(", ")
            )
        })
        .collect()
}

#[test]
fn files_that_change_together_keep_their_own_effects() {
    let project = shop_repository();
    edit(&project, "group_vars/web.yaml", "80", "81");
    edit(&project, "site.yaml", "curl", "curl, git");
    edit(&project, "hosts.yaml", "web-1: ", "web-1: {ansible_port: 2222}");
    stage(&project, &[("group_vars/all.yaml", "spare: 1\n")]);
    assert_eq!(
        effects(&project),
        [
            "group_vars/all.yaml: ",
            "group_vars/web.yaml: file /srv/shop.conf",
            "hosts.yaml: ansible_port",
            "site.yaml: package git"
        ]
    );
}

#[test]
fn a_playbook_shares_the_effects_of_a_role_that_it_adds() {
    let project = repository(&[("site.yaml", &playbook(" []"))]);
    stage(
        &project,
        &[
            ("site.yaml", "- hosts: db\n  roles: [shop]\n"),
            ("roles/shop/tasks/main.yaml", "- group: {name: shop}\n"),
        ],
    );
    assert_eq!(
        effects(&project),
        ["roles/shop/tasks/main.yaml: group shop", "site.yaml: group shop"]
    );
}

//! Repositories that rely on settings which they do not contain.

use super::{NO_CHANGES, change_lines, commit, edit, git, playbook, repository, run_json, stage};

const PLAY: &str = "- hosts: db\n  roles: [shop]\n";
const ROLE: &str = "- group: {name: shop, gid: '{{ gid | default(1) }}'}\n";

#[test]
fn roles_and_variables_beside_the_playbooks_directory_are_assumed() {
    let project = repository(&[
        ("ops/playbooks/db.yaml", PLAY),
        ("ops/roles/shop/tasks/main.yaml", ROLE),
        ("ops/envs/prod/hosts", "[db]\ndb-1\n"),
        ("ops/group_vars/all.yaml", "gid: 2\n"),
    ]);
    edit(&project, "ops/group_vars/all.yaml", "2", "3");
    let report = run_json(&project, 0, "diff");
    assert_eq!(change_lines(&report), ["db-1 update group shop; gid: 2 -> 3"]);
    assert!(report["warnings"].to_string().contains("`ops/roles`"), "{report}");
}

#[test]
fn moving_a_playbook_away_from_its_roles_is_a_mistake() {
    let project = repository(&[("db.yaml", PLAY), ("roles/shop/tasks/main.yaml", ROLE)]);
    git(&project, &["rm", "--quiet", "db.yaml"]);
    stage(&project, &[("playbooks/db.yaml", PLAY)]);
    assert!(project.run(3, "diff").contains("not on its search path"));
}

#[test]
fn a_config_file_constructs_groups() {
    let project = repository(&[
        ("site.yaml", &playbook(" [group: {name: shop, gid: 1}]")),
        ("inventory/hosts", "one tier=db\n"),
        ("inventory/z.config", "plugin: constructed\ngroups:\n  db: tier == 'db'\n"),
    ]);
    edit(&project, "site.yaml", "1", "2");
    assert_eq!(
        change_lines(&run_json(&project, 0, "diff -i inventory")),
        ["one update group shop; gid: 1 -> 2"]
    );
}

#[test]
fn a_comment_does_not_change_a_dynamic_inventory() {
    let project = repository(&[
        ("site.yaml", &playbook(" [group: {name: '{{ team }}'}]")),
        ("aws_ec2.yml", "plugin: amazon.aws.aws_ec2\nregions: [north]\n"),
    ]);
    let changes = || change_lines(&run_json(&project, 0, "diff -i aws_ec2.yml"));
    edit(&project, "aws_ec2.yml", "regions", "# Ours\nregions");
    assert_eq!(changes(), NO_CHANGES);
    commit(&project);
    edit(&project, "aws_ec2.yml", "north", "south");
    assert_ne!(changes(), NO_CHANGES);
}

//! Without arguments, a diff finds its base, the project, the inventories and the affected playbooks.

use super::{
    change_lines, commit, edit, git, items, playbook, repository, run_json, shop_repository,
    stable, stage, text,
};
use crate::support::launcher;
use crate::support::project::Project;
use std::process::Command;

fn two_environments() -> Project {
    let project = repository(&[
        ("ops/ansible.cfg", "[defaults]\nroles_path = roles\ninventory = inventories/staging\n"),
        ("ops/inventories/staging/hosts", "[web]\nweb-test\n[db]\ndb\n"),
        ("ops/inventories/staging/group_vars/web.yml", "port: 80\n"),
        ("ops/inventories/production/hosts", "[web]\nweb-1\n[db]\ndb\n"),
        ("ops/inventories/production/group_vars/web.yml", "port: 443\n"),
        ("ops/playbooks/web.yml", "- hosts: web\n  roles: [shop]\n"),
        ("ops/playbooks/db.yml", "- hosts: db\n  tasks: [import_tasks: ../tasks/clients.yml]\n"),
        (
            "ops/tasks/clients.yml",
            "- copy: {dest: /clients, content: '{{ hostvars[groups.web[0]].port }} {{ groups.web | length }}'}\n",
        ),
        ("ops/roles/shop/meta/main.yml", "dependencies: [base]\n"),
        ("ops/roles/base/tasks/main.yml", "- group: {name: shop, gid: 1}\n"),
    ]);
    git(&project, &["branch", "--move", "--force", "main"]);
    project
}

#[track_caller]
fn discovered_changes(project: &Project) -> Vec<String> {
    change_lines(&run_json(project, 0, "diff"))
}

#[test]
fn a_branch_is_compared_with_its_merge_base_in_every_environment() {
    let project = two_environments();
    git(&project, &["branch", "topic"]);
    edit(&project, "ops/tasks/clients.yml", "/clients", "/peers");
    commit(&project);
    git(&project, &["checkout", "--quiet", "topic"]);
    edit(&project, "ops/roles/base/tasks/main.yml", "gid: 1", "gid: 2");
    commit(&project);
    edit(&project, "ops/roles/base/tasks/main.yml", "gid: 2", "gid: 3");
    insta::assert_snapshot!("two_environments", stable(&project.run(0, "diff")));
}

#[test]
fn a_clean_default_branch_shows_its_last_commit() {
    let project = shop_repository();
    edit(&project, "site.yaml", "/bin/sh", "/bin/bash");
    commit(&project);
    assert_eq!(
        discovered_changes(&project),
        ["db-1 update user shop; shell: /bin/sh -> /bin/bash"]
    );
    git(&project, &["checkout", "--quiet", "-b", "topic"]);
    project.run(0, "diff --detailed-exitcode");
}

#[test]
fn a_playbook_that_reads_other_hosts_is_affected_by_them() {
    let project = two_environments();
    let expected = |change| {
        [format!("db (ops/inventories/production/hosts) update file /clients; content: {change}")]
    };
    edit(&project, "ops/inventories/production/group_vars/web.yml", "443", "8443");
    assert_eq!(discovered_changes(&project), expected("443 1 -> 8443 1"));
    commit(&project);
    edit(&project, "ops/inventories/production/hosts", "web-1", "web-1\nweb-2");
    assert_eq!(
        discovered_changes(&project),
        ["db update file /clients; content: 8443 1 -> 8443 2", "web-2 create group shop; gid: 1"]
    );
}

#[test]
fn a_broken_playbook_blocks_no_other_and_undeclares_nothing() {
    let project = shop_repository();
    stage(
        &project,
        &[("site.yaml", "- hosts: [\n"), ("users.yaml", &playbook(" [group: {name: staff}]"))],
    );
    let report = run_json(&project, 3, "diff");
    assert!(change_lines(&report).contains(&"db-1 create group staff".to_owned()), "{report}");
    assert!(report["left"].is_null(), "{report}");
    assert!(text(&report["review"]["new_problems"][0]["place"]).starts_with("site.yaml:"));
}

#[test]
fn variables_lead_to_the_playbooks_that_use_them() {
    let project = repository(&[
        ("group_vars/all.yaml", "id: 1\ngid: '{{ id + 1 }}'\nbanner: texts/banner\n"),
        ("texts/banner", "one"),
        ("group.yaml", &playbook(" [group: {name: shop, gid: '{{ gid }}'}]")),
        ("motd.yaml", &playbook(" [copy: {src: '{{ banner }}', dest: /etc/motd}]")),
    ]);
    for (file, old, new, expected) in [
        ("group_vars/all.yaml", "id: 1", "id: 2", "group.yaml"),
        ("texts/banner", "one", "two", "motd.yaml"),
    ] {
        edit(&project, file, old, new);
        let report = run_json(&project, 0, "diff");
        assert_eq!(
            items(&report["review"]["scopes"][0]["playbooks"]).map(text).collect::<Vec<_>>(),
            [expected]
        );
        assert_eq!(change_lines(&report).len(), 1, "{report}");
        commit(&project);
    }
}

#[test]
fn a_named_base_keeps_the_default_playbook() {
    let project = shop_repository();
    stage(&project, &[("users.yaml", &playbook(" [group: {name: staff}]"))]);
    let changes =
        |options| change_lines(&run_json(&project, 0, &format!("diff -i hosts.yaml {options}")));
    assert!(changes("--base HEAD").is_empty());
    assert_eq!(changes("--base HEAD --affected"), ["db-1 create group staff"]);
    assert_eq!(changes("--base HEAD site.yaml users.yaml"), ["db-1 create group staff"]);
}

#[test]
fn a_missing_role_hides_no_effect_of_a_variable() {
    let project = repository(&[
        ("site.yaml", "- hosts: web\n  roles: [vendor.nginx, shop]\n"),
        ("roles/shop/tasks/main.yaml", "- group: {name: shop, gid: '{{ gid }}'}\n"),
        ("roles/shop/defaults/main.yaml", "gid: 1\n"),
    ]);
    edit(&project, "roles/shop/defaults/main.yaml", "1", "2");
    assert_eq!(run_json(&project, 0, "diff")["review"]["files"][0]["effects"][0], "group shop");
    commit(&project);
    stage(&project, &[("host_vars/web-2.yaml", "gid: 3\n")]);
    let report = run_json(&project, 0, "diff");
    assert!(change_lines(&report).contains(&"web-2 update group shop; gid: 2 -> 3".to_owned()));
}

#[test]
fn other_hosts_are_evaluated_only_if_they_share_state() {
    let project = repository(&[
        ("site.yaml", "- hosts: db\n  roles: [db]\n- hosts: web\n  roles: [web]\n"),
        ("roles/db/tasks/main.yaml", "- set_fact: {id: 1}\n- group: {name: db, gid: '{{ id }}'}\n"),
        ("roles/web/tasks/main.yaml", "- group: {name: web, gid: 0}\n"),
    ]);
    edit(&project, "roles/db/tasks/main.yaml", "1", "2");
    assert!(project.run(0, "diff").contains("Diff: 1 to change on db-1."));
    edit(&project, "roles/web/tasks/main.yaml", "0", "\"{{ hostvars['db-1'].id }}\"");
    commit(&project);
    edit(&project, "roles/db/tasks/main.yaml", "2", "3");
    assert!(project.run(0, "diff").contains("Diff: 3 to change on 3 hosts."));
}

#[test]
fn ci_variables_choose_the_base() {
    let project = repository(&[("site.yaml", &playbook(" [group: {name: shop, gid: 1}]"))]);
    let revision = || {
        git(&project, &["checkout", "--quiet", "--detach"]);
        project.lines(".git/HEAD").concat()
    };
    let first = revision();
    edit(&project, "site.yaml", "1", "2");
    commit(&project);
    let second = revision();
    git(&project, &["update-ref", "refs/remotes/origin/release", "HEAD"]);
    edit(&project, "site.yaml", "2", "3");
    commit(&project);
    let assert_diff = |environment: &[(&str, &str)], code, expected| {
        let output = project.run_with(code, "diff", environment);
        assert!(output.contains(expected), "{environment:?}\n{output}");
    };
    assert_diff(&[("GITHUB_BASE_REF", "")], 0, "gid 1 -> 3");
    assert_diff(&[("GITHUB_BASE_REF", "release")], 0, "gid 2 -> 3");
    assert_diff(&[("GITHUB_BASE_REF", "unfetched")], 1, "fetch it first");
    assert_diff(&[("CI_MERGE_REQUEST_DIFF_BASE_SHA", &second)], 0, "gid 2 -> 3");
    assert_diff(
        &[
            ("CI_MERGE_REQUEST_DIFF_BASE_SHA", &first),
            ("CI_MERGE_REQUEST_TARGET_BRANCH_SHA", &second),
        ],
        0,
        "gid 2 -> 3",
    );
    let third = revision();
    git(&project, &["checkout", "--quiet", &second]);
    git(&project, &["merge", "--quiet", "--no-ff", "--no-edit", &third]);
    assert_diff(&[("GITHUB_BASE_REF", "unfetched"), ("GITHUB_SHA", &revision())], 0, "gid 2 -> 3");
}

#[test]
fn a_new_group_affects_only_the_hosts_that_read_its_variables() {
    let reader = |name: &str| {
        playbook(&format!(
            " [copy: {{dest: /{name}, content: \"{{{{ hostvars['web-1'].{name} }}}}\"}}]"
        ))
    };
    let project = repository(&[
        ("port.yaml", &reader("port")),
        ("zone.yaml", &reader("zone")),
        ("group_vars/all.yaml", "port: '80'\nzone: north\n"),
        ("group_vars/tls.yaml", "port: '443'\n"),
    ]);
    edit(&project, "hosts.yaml", "    db:", "    tls: {hosts: {web-1: }}\n    db:");
    let output = project.run(0, "diff");
    assert!(output.contains("443") && output.contains("1 of 2 affected: port.yaml"), "{output}");
}

#[test]
fn a_play_without_hosts_is_checked_without_evaluating_all_hosts() {
    let file = "roles/shop/tasks/main.yaml";
    let project = repository(&[
        ("site.yaml", "- hosts: all\n- hosts: spare\n  roles: [shop]\n"),
        (file, "- group: {name: shop, gid: 1}\n"),
    ]);
    edit(&project, file, "gid", "guid");
    assert!(project.run(3, "diff").contains("Diff: 1 new mistake"));
}

#[test]
fn a_playbook_that_crashes_the_evaluation_blocks_no_other() {
    let project = repository(&[
        ("large.yaml", &playbook(" [copy: {dest: /a, content: \"{{ 'x' * 1 }}\"}]")),
        ("small.yaml", &playbook(" [group: {name: shop, gid: 1}]")),
    ]);
    edit(&project, "large.yaml", "1", "200000");
    edit(&project, "small.yaml", "1", "2");
    // The kernel kills the evaluation when its declarations exceed the file size limit.
    let home = project.path("");
    let mut command = launcher::isolate(Command::new("sh"), &home, &home, &home);
    command.args(["-c", "ulimit -c 0; ulimit -f 128; exec \"$0\" diff --fail-on unknown"]);
    let output = launcher::run(command.arg(launcher::engine().get_program()), 6);
    assert!(output.contains("`large.yaml` ends the evaluation"), "{output}");
    assert!(output.contains("gid 1 -> 2") && !output.contains("no changes"), "{output}");
}

#[test]
fn variables_of_other_hosts_are_traced_through_lists_and_inventories() {
    for (peers, alias, expression) in [
        ("groups.web | map('extract', hostvars) | list", "none", "peers[0].zone"),
        ("[]", "{{ zone }}", "hostvars['web-1'].alias"),
    ] {
        let project = repository(&[
            (
                "site.yaml",
                &playbook(&format!(" [group: {{name: shop, gid: \"{{{{ {expression} }}}}\"}}]")),
            ),
            ("group_vars/db.yaml", &format!("peers: \"{{{{ {peers} }}}}\"\n")),
            ("host_vars/web-1.yaml", "zone: 1\n"),
        ]);
        edit(&project, "hosts.yaml", "vars: {", &format!("vars: {{alias: '{alias}', "));
        commit(&project);
        edit(&project, "host_vars/web-1.yaml", "1", "2");
        assert_eq!(discovered_changes(&project), ["db-1 update group shop; gid: 1 -> 2"]);
    }
}

#[test]
fn a_removed_command_is_listed_once_for_all_environments() {
    let (project, file) = (two_environments(), "ops/roles/base/tasks/main.yml");
    project.write(file, "- command: migrate\n");
    commit(&project);
    project.write(file, "[]\n");
    assert!(project.run(0, "diff").contains("1 command no longer run"));
}

//! A diff ties the roles that are not installed to their playbooks and hosts.

use super::{change_lines, changes, edit, git, repository, run_json, stage};

const SITE: &str = "\
- hosts: web
  roles: [acme.nginx]
  tasks: [group: {name: shop}]
- hosts: db
  roles: [pgsql]
";
const REQUIREMENTS: &str = "- {src: acme.nginx, version: v1}\n- {name: pgsql, src: acme.db}\n";
const FILES: [(&str, &str); 2] = [("site.yaml", SITE), ("requirements.yml", REQUIREMENTS)];

#[test]
fn a_new_version_is_shown_on_the_hosts_of_its_role() {
    let project = repository(&FILES);
    edit(&project, "requirements.yml", "v1", "v2");
    let lines = change_lines(&run_json(&project, 0, "diff"));
    assert_eq!(lines, ["web-1 ? role acme.nginx", "web-2 ? role acme.nginx"]);
    assert!(project.run(0, "diff").contains("version v1 -> v2"));
}

#[test]
fn a_changed_submodule_is_shown_on_the_hosts_of_its_role() {
    let project = repository(&FILES);
    std::fs::create_dir_all(project.path("roles/pgsql")).unwrap();
    let pin = |digit: &str| {
        let entry = format!("160000,{},roles/pgsql", digit.repeat(40));
        git(&project, &["update-index", "--add", "--cacheinfo", &entry]);
    };
    pin("1");
    git(&project, &["commit", "--quiet", "--message", "Pin"]);
    pin("2");
    assert_eq!(change_lines(&run_json(&project, 0, "diff")), ["db-1 ? submodule roles/pgsql"]);
}

#[test]
fn a_file_that_only_a_missing_role_can_use_names_the_playbook() {
    let project = repository(&FILES);
    project.write(".gitignore", "/.*\n");
    stage(&project, &[("services/shop/compose.yaml", "a: 1\n"), ("services/shop/.env", "A=1\n")]);
    let output = project.run(0, "diff");
    let expected = "services/shop/.env, services/shop/compose.yaml: no evaluated task uses it, but `site.yaml` needs";
    assert!(output.contains(expected), "{output}");
}

#[test]
fn an_edit_beside_a_missing_role_is_evaluated_unless_it_changes_the_input_of_the_role() {
    for (old, new, is_evaluated) in [
        ("[group: {name: shop}]", "[{name: Add the group, group: {name: shop}}]", true),
        ("  tasks:", "  pre_tasks: [set_fact: {port: 1}]\n  tasks:", false),
        ("  tasks:", "  become: true\n  tasks:", false),
        ("  tasks:", "  vars_files: [ports.yaml]\n  tasks:", false),
    ] {
        let project = repository(&[FILES[0], FILES[1], ("ports.yaml", "port: 1\n")]);
        edit(&project, "site.yaml", old, new);
        let output = project.run(if is_evaluated { 0 } else { 6 }, "diff --fail-on unknown");
        assert_eq!(output.contains("(needed by site.yaml)"), !is_evaluated, "{output}");
    }
}

#[test]
fn a_missing_role_that_a_play_drops_is_no_longer_declared() {
    let project = repository(&FILES);
    edit(&project, "site.yaml", "[pgsql]", "[]");
    assert_eq!(changes(&project), ["db-1 left role pgsql"]);
}

#[test]
fn a_missing_role_that_is_skipped_is_no_cause() {
    let site = "- hosts: db\n  roles: [acme.bind, {role: acme.spare, when: false}]\n";
    let project = repository(&[("site.yaml", site)]);
    stage(&project, &[("group_vars/db.yaml", "zone: shop\n")]);
    let output = project.run(0, "diff");
    assert!(output.contains("  the missing role acme.bind (needed by site.yaml)"), "{output}");
}

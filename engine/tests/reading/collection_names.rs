//! Modules and roles of collections are resolved by their full names.

use crate::support::project::Project;

/// A module that writes its arguments to the file `called`.
const RECORDER: &str = r#"#!/usr/bin/python3
DOCUMENTATION = r"""
options:
  path: {type: path}
  colour: {type: str, aliases: [color]}
  state: {choices: [present, absent, faded]}
"""
from ansible.module_utils.basic import AnsibleModule
if __name__ == "__main__":
    module = AnsibleModule(dict(path={}, colour=dict(aliases=["color"]), state={}))
    with open("called", "a") as file:
        print(*(module.params[name] for name in ("path", "colour", "state")), file=file)
    module.exit_json(changed=True)
"#;

fn install_module(project: &Project, collection: &str, name: &str) {
    let path = format!("collections/ansible_collections/{collection}/plugins/modules/{name}.py");
    project.write(&path, RECORDER);
}

#[test]
fn a_module_of_a_collection_is_not_its_built_in_namesake() {
    let project = Project::with_tasks(
        "
    - community.robot.file: {path: a}
    - community.robot.template: {path: b}
    - {file: {path: c}, collections: [community.robot]}
    - {file: {path: d, state: touch}, collections: [ansible.builtin, community.robot]}",
    );
    for name in ["file", "template"] {
        install_module(&project, "community/robot", name);
    }
    project.run(0, "apply --yes site.yaml");
    assert_eq!(project.lines("called"), ["a None None", "b None None", "c None None"]);
    assert!(project.path("d").exists());
}

#[test]
fn the_original_runs_if_only_it_documents_an_argument() {
    let project = Project::with_tasks(
        "
    - ini_file: {color: red}
    - community.general.ini_file: {state: faded}
    - ini_file: {path: native.ini, section: a, option: b, value: c}
  module_defaults:
    community.general.ini_file: {path: default.ini}",
    );
    assert!(project.run(1, "check site.yaml").contains("`ini_file` has no argument `color`"));
    install_module(&project, "community/general", "ini_file");
    project.run(0, "apply --yes site.yaml");
    assert_eq!(project.lines("called"), ["default.ini red None", "default.ini None faded"]);
    assert!(project.lines("native.ini").contains(&"b = c".to_owned()));
}

#[test]
fn a_fallback_keeps_the_resources_of_the_built_in_module() {
    let site = |arguments: &str| {
        format!(
            "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - ini_file: {{{arguments}}}\n"
        )
    };
    let project =
        Project::new(&[("site.yaml", &site("path: a.ini, section: a, option: b, value: c"))]);
    install_module(&project, "community/general", "ini_file");
    project.write("hosts", "localhost ansible_connection=local\n");
    project.run(0, "apply --yes -i hosts site.yaml --project shop");
    project.write("site.yaml", site("path: a.ini, colour: red"));
    project.run(0, "apply --yes -i hosts site.yaml --project shop --prune --prune-max 10");
    assert!(project.lines("a.ini").contains(&"b = c".to_owned()));
}

#[test]
fn an_argument_that_the_original_lacks_too_is_an_error() {
    for arguments in ["colour: red, shade: dark", "state: gone"] {
        let project = Project::with_tasks(&format!("\n    - ini_file: {{path: a, {arguments}}}"));
        install_module(&project, "community/general", "ini_file");
        project.run(1, "check site.yaml");
    }
}

#[test]
fn the_collections_keyword_finds_roles() {
    let role = |name: &str| format!("collections/ansible_collections/acme/shop/roles/{name}");
    let task = |text: &str| format!("- shell: echo {text} >> order\n");
    let project = Project::new(&[(
        "site.yaml",
        "
- hosts: localhost
  gather_facts: false
  collections: [acme.shop]
  roles: [web, local]
  tasks:
    - include_role: {name: db}
",
    )]);
    for name in ["web", "db", "storage"] {
        project.write(&format!("{}/tasks/main.yaml", role(name)), task(name));
    }
    project.write(&format!("{}/meta/main.yaml", role("db")), "dependencies: [storage]\n");
    project.write("roles/web/tasks/main.yaml", task("shadowed"));
    project.write("roles/local/tasks/main.yaml", task("local"));
    project.run(0, "check site.yaml");
    project.run(0, "apply --yes site.yaml");
    assert_eq!(project.lines("order"), ["web", "local", "storage", "db"]);
}

//! The arguments of `include_role`, and the order of the handlers that roles add. ansible-core
//! 2.21.5 gives the same results.

use crate::support::project::Project;

fn handler(name: &str, text: &str, topic: &str) -> String {
    format!("{{name: {name}, shell: 'echo {text} >>log', listen: {topic}}}")
}

#[test]
fn handlers_run_in_the_order_in_which_ansible_inserts_them() {
    let site = format!(
        "- hosts: localhost
  gather_facts: false
  pre_tasks: [import_role: {{name: pre}}]
  roles: [listed]
  tasks: [import_role: {{name: task}}]
  post_tasks: [import_role: {{name: post}}, include_role: {{name: included}}, {{command: 'true', notify: everything}}]
  handlers: [{}]",
        handler("play", "play", "everything")
    );
    let project = Project::new(&[
        ("site.yaml", &site),
        ("roles/listed/meta/main.yaml", "dependencies: [dependency]"),
        ("roles/listed/tasks/main.yaml", "- import_role: {name: inner}"),
    ]);
    let expected = ["dependency", "listed", "play", "inner", "pre", "post", "task", "included"];
    for role in expected {
        project.write(
            &format!("roles/{role}/handlers/main.yaml"),
            format!("- {}", handler(role, role, "everything")),
        );
    }
    project.run(0, "apply --yes");
    assert_eq!(project.lines("log"), expected);
}

#[test]
fn a_later_handler_of_the_same_name_overrides_unless_it_is_in_the_same_list() {
    let site = format!(
        "- hosts: localhost
  gather_facts: false
  roles: [shop]
  tasks: [{{command: 'true', notify: [restart, twice, nested]}}]
  handlers: [{}, {}, {}, {}, block: [{}]]",
        handler("restart", "play", "a"),
        handler("twice", "first", "a"),
        handler("twice", "second", "a"),
        handler("nested", "outside", "a"),
        handler("nested", "inside", "a"),
    );
    let project = Project::new(&[
        ("site.yaml", &site),
        ("roles/shop/handlers/main.yaml", &format!("- {}", handler("restart", "role", "a"))),
    ]);
    project.run(0, "apply --yes");
    assert_eq!(project.lines("log"), ["play", "first", "inside"]);
}

#[test]
fn each_host_gets_the_role_files_that_its_own_arguments_name() {
    let project = Project::new(&[
        (
            "roles/shop/tasks/main.yaml",
            "- {copy: {dest: '{{ inventory_hostname }}', content: '{{ stage | default(0) }}'}, notify: done}",
        ),
        ("roles/shop/handlers/main.yaml", "- {name: done, debug: }"),
    ]);
    for host in ["a", "b"] {
        project.write(&format!("roles/shop/vars/{host}.yaml"), format!("stage: vars_from {host}"));
        project.write(
            &format!("roles/shop/defaults/{host}.yaml"),
            format!("stage: defaults_from {host}"),
        );
    }
    for argument in ["vars_from", "defaults_from"] {
        let include =
            format!("include_role: {{name: shop, {argument}: '{{{{ inventory_hostname }}}}'}}");
        project.write(
            "site.yaml",
            format!("- {{hosts: all, gather_facts: false, tasks: [{include}]}}"),
        );
        project.run(0, "apply --yes -c local -i a,b,");
        assert_eq!(
            ["a", "b"].map(|host| project.lines(host).concat()),
            ["a", "b"].map(|host| format!("{argument} {host}"))
        );
    }
}

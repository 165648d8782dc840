//! The jobs that a new user tries first: keeping a log, running one role and rotating a password.

use crate::support::launcher;
use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

#[test]
fn results_go_to_standard_output_and_errors_do_not() {
    let project = Project::with_tasks(
        "
    - {name: Write it, copy: {dest: out, content: x}}
    - fail: {msg: the cause}",
    );
    let mut apply = launcher::isolated(project.path(""), project.path(""), project.path(".state"));
    let output = apply.args(["apply", "--yes"]).output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    for result in ["changed  localhost  Write it", "1 host, 1 changed, 1 failed"] {
        assert!(out.contains(result) && !err.contains(result), "{out}\n--\n{err}");
    }
    assert!(err.contains("the cause") && !out.contains("the cause"), "{out}\n--\n{err}");
}

#[test]
fn one_role_runs_with_its_dependencies_and_handlers() {
    let project = Project::new(&[
        (
            "site.yaml",
            "- hosts: all
  connection: local
  gather_facts: false
  pre_tasks: [{set_fact: {port: 80}}, {command: touch outside}]
  roles: [db]
  tasks: [{include_role: {name: web}}]",
        ),
        ("roles/db/tasks/main.yaml", "- copy: {dest: db, content: x}"),
        ("roles/base/tasks/main.yaml", "- command: touch base"),
        ("roles/web/meta/main.yaml", "dependencies: [base]"),
        (
            "roles/web/tasks/main.yaml",
            "- {copy: {dest: '{{ inventory_hostname }}', content: '{{ port }}'}, notify: Reload}",
        ),
        ("roles/web/handlers/main.yaml", "- {name: Reload, command: touch reloaded}"),
    ]);
    project.run(0, "plan -i a,b --role web --limit a --out plan.json");
    project.run(0, "apply --yes plan.json");
    let exists = |name: &str| project.path(name).exists();
    assert_eq!(["a", "base", "reloaded"].map(exists), [true; 3]);
    assert_eq!(["b", "db", "outside"].map(exists), [false; 3]);
    assert_eq!(project.lines("a"), ["80"]);
    assert!(project.run(1, "apply -i a, --yes --role wbe").contains("no selected host has"));
    project.run(1, "apply -i a, --yes --role web --prune");
}

#[test]
fn inline_values_are_viewed_and_rekeyed_in_place() {
    for line_break in ["\n", "\r\n"] {
        let project = Project::with_tasks("\n    - copy: {dest: out, content: '{{ token }}'}");
        project.write("old", "the-old-password");
        project.write("new", "the-new-password");
        let block =
            project.run(0, "vault encrypt-string --vault-password-file old --name token t0ken");
        let text =
            format!("# Keep !vault\ncolour: green\n{block}\nlast: 1\n").replace('\n', line_break);
        let file = "group_vars/all.yml";
        project.write(file, &text);
        std::fs::set_permissions(project.path(file), PermissionsExt::from_mode(0o640)).unwrap();
        let viewed = project.run(0, &format!("vault view --vault-password-file old {file}"));
        assert!(viewed.contains(&format!("green{line_break}token: \"t0ken\"")), "{viewed}");

        let check = "check -i localhost, --vault-password-file new";
        assert!(project.run(0, check).contains("does not open this value"));
        project.run(
            0,
            &format!("vault rekey --vault-password-file old --new-vault-password-file new {file}"),
        );
        assert!(!project.run(0, check).contains("does not open"));
        let rekeyed = std::fs::read_to_string(project.path(file)).unwrap();
        let layout = |text: &str| text.replace(|it: char| it.is_ascii_digit(), "0");
        assert_eq!(layout(&rekeyed), layout(&text));
        assert_eq!(project.path(file).metadata().unwrap().permissions().mode() & 0o777, 0o640);
        project.run(0, "apply --yes -i localhost, -c local --vault-password-file new");
        assert_eq!(project.lines("out"), ["t0ken"]);
    }
}

#[test]
fn a_validator_gets_the_name_and_mode_of_the_destination() {
    let project = Project::with_tasks(
        r##"
    - copy: {dest: tool.sh, mode: "0755", content: "#!/bin/sh\n[ ${0##*/} = tool.sh ]", validate: "%s"}"##,
    );
    project.run(0, "apply --yes");
    assert!(project.path("tool.sh").exists());
}

#[test]
fn truncated_output_cannot_be_registered() {
    let command = "shell: head -c 70000000 /dev/zero | tr '\\0' x";
    Project::with_tasks(&format!("\n    - {command}")).run(0, "apply --yes");
    let project = Project::with_tasks(&format!("\n    - {command}\n      register: output"));
    assert!(project.run(3, "apply --yes").contains("more than the 64 MiB that can be registered"));
}

#[test]
fn an_optional_playbook_needs_its_variables_only_if_it_has_hosts() {
    let project = Project::new(&[
        ("site.yaml", "- {import_playbook: web.yaml, vars: {engine_optional: true}}"),
        ("web.yaml", "- {hosts: web, tasks: [command: 'serve {{ port }}']}"),
    ]);
    project.run(0, "check -i db,");
    assert!(project.run(1, "check -i web,").contains("`port` is not defined"));
}

#[test]
fn short_help_leaves_out_connection_options() {
    let project = Project::new(&[]);
    let [short, long] = ["plan -h", "plan --help"].map(|command| project.run(0, command));
    assert!(short.contains("--limit") && !short.contains("--bus") && long.contains("--bus"));
    assert!(short.lines().count() <= 65, "{short}");
}

const LOCAL_HOSTS: &str = "all: {hosts: {web: {ansible_connection: local}}}";

#[test]
fn every_command_finds_the_only_inventory_and_names_it() {
    let site = "- {hosts: all, gather_facts: false, tasks: [copy: {dest: out, content: x}]}";
    let project = Project::new(&[("site.yaml", site), ("hosts.yaml", LOCAL_HOSTS)]);
    // This is no inventory.
    project.write("hosts", "127.0.0.1 localhost\n");
    for command in
        ["plan", "apply --yes", "drift", "history", "inventory", "run all -m ping", "check"]
    {
        let printed = project.run(0, command);
        assert_eq!(printed.matches("Inventory: hosts.yaml\n").count(), 1, "{command}: {printed}");
    }
    assert!(project.run(1, "test --yes").contains("pass `-i hosts.yaml`"));
    assert_eq!(project.lines("out"), ["x"]);

    project.write("inventory.ini", "db\n");
    let printed = project.run(1, "apply --yes");
    assert!(printed.contains("Choose hosts.yaml or inventory.ini with `-i`"), "{printed}");
    project.write("ansible.cfg", "[defaults]\ninventory = inventory.ini\n");
    let printed = project.run(0, "inventory --graph");
    assert!(printed.contains("db") && printed.contains("Inventory: inventory.ini\n"), "{printed}");
}

#[test]
fn a_saved_plan_does_not_search_for_an_inventory() {
    let project = Project::with_tasks(" [copy: {dest: out, content: '{{ word | default(1) }}'}]");
    project.run(0, "plan --out plan.json");
    project.write("hosts.yaml", "all: {vars: {word: 2}}");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out"), ["1"]);
}

#[test]
fn the_reason_for_a_skipped_task_can_be_found_by_its_name() {
    let project = Project::with_tasks(
        "
    - {name: Install nginx, copy: {dest: out, content: x}, when: workers > 2}
    - {name: cleanup, file: {path: old, state: absent}, when: workers > 3}
    - {name: 'Last: all of it', file: {path: older, state: absent}, when: workers > 4}
  vars: {workers: 1}",
    );
    let printed = project.run(0, "apply --yes -v");
    assert!(printed.contains("`workers > 2` is false"), "{printed}");
    for name in ["Install nginx", "cleanup", "Last: all of it"] {
        let mut explain =
            launcher::isolated(project.path(""), project.path(""), project.path(".state"));
        let printed = launcher::run(explain.args(["explain", "localhost", name]), 0);
        assert!(printed.contains(name) && printed.contains("workers"), "{printed}");
    }
    project.run(1, "explain localhost claenup");
}

#[test]
fn the_history_names_handlers_and_limits() {
    let site = "- hosts: all
  gather_facts: false
  tasks: [{copy: {dest: out, content: '{{ word }}'}, notify: Reload it, tags: copy}]
  handlers: [{name: Reload it, file: {path: reloaded, state: touch}}]";
    let project = Project::new(&[("site.yaml", site), ("hosts.yaml", LOCAL_HOSTS)]);
    project.run(0, "apply --yes -e word=a --limit web");
    let history = project.run(0, "history -v");
    assert!(history.contains("with --limit") && !history.contains("partial"), "{history}");
    assert!(history.contains("# Reload it"), "{history}");
    project.run(0, "apply --yes -e word=b --limit web --tags copy");
    assert!(project.run(0, "history").contains("partial"));
}

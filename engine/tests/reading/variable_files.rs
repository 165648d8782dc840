//! An unreadable file in `group_vars/` or `host_vars/` fails exactly the runs that need it.

use crate::support::project::Project;

const NO_PASSWORD_ERROR: &str = "no vault password was given";

/// Creates a project with encrypted `production` variables in `directory`, which is next to either
/// the playbook or the inventory.
fn project(directory: &str, task: &str) -> Project {
    let site = format!(
        "- {{hosts: all, gather_facts: false, tasks: [{{command: touch first}}, {task}, {{command: touch last}}]}}"
    );
    let project = Project::new(&[
        (
            "inventory/hosts",
            "[staging]\ntest\n[production]\nlive\n[all:vars]\nansible_connection=local\ncolour=default\n",
        ),
        ("site.yaml", &site),
        ("password", "secret"),
        (&format!("{directory}/group_vars/production.yaml"), "colour: red"),
        (&format!("{directory}/host_vars/README.md"), "One file: per host\nand no more"),
    ]);
    project.run(
        0,
        &format!(
            "vault encrypt --vault-password-file password {directory}/group_vars/production.yaml"
        ),
    );
    project
}

#[test]
fn files_of_other_hosts_are_not_needed() {
    for directory in [".", "inventory"] {
        let project = project(directory, "{debug: {var: \"groups['production']\"}}");
        assert!(project.run(1, "apply --yes -i inventory/hosts").contains(NO_PASSWORD_ERROR));
        assert!(!project.path("first").exists(), "a task ran before the error was reported");
        project.run(0, "apply --yes -i inventory/hosts --limit staging");
        project.run(0, "inventory -i inventory/hosts --host test");
        assert!(project.run(1, "inventory -i inventory/hosts").contains(NO_PASSWORD_ERROR));
    }
}

#[test]
fn a_host_with_incomplete_variables_is_never_used() {
    for directory in [".", "inventory"] {
        for (code, task) in [
            (3, "{debug: {msg: \"{{ hostvars['live'].colour | default('none') }}\"}}"),
            (
                3,
                "{debug: {msg: \"{{ groups.all | map('extract', hostvars, 'colour') | map('default', 'none') | list }}\"}}",
            ),
            (3, "{command: 'true', delegate_to: live}"),
            (1, "{group_by: {key: production}}"),
        ] {
            let project = project(directory, task);
            let output = project.run(code, "apply --yes -i inventory/hosts --limit staging");
            assert!(
                output.contains(NO_PASSWORD_ERROR) && !project.path("last").exists(),
                "{task}: {output}"
            );
        }
    }
}

#[test]
fn a_later_play_reads_the_variable_files_that_a_task_has_written() {
    let play =
        |task: &str| format!("- {{hosts: localhost, gather_facts: false, tasks: [{task}]}}\n");
    let site = [
        play("copy: {content: 'colour: blue', dest: ./group_vars/all/a.yaml}"),
        play("copy: {content: 'size: 2', dest: ./group_vars/all/b.yaml}"),
        play("copy: {content: '{{ colour }} {{ size }}', dest: ./out}"),
    ];
    let project =
        Project::new(&[("site.yaml", &site.concat()), ("group_vars/all/a.yaml", "colour: grey")]);
    project.run(0, "apply --yes");
    assert_eq!(project.lines("out"), ["blue 2"]);
}

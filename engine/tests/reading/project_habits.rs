//! Files, settings and options that Ansible accepts without a warning.

use crate::support::project::Project;

const APPLY: &str = "apply --yes site.yaml";

#[test]
fn stray_files_beside_variable_files_cause_no_warning() {
    let project = Project::with_tasks("\n    - debug: {}\n");
    let license = "SPDX-FileCopyrightText: a\nSPDX-FileCopyrightText: b\n";
    project.write("group_vars/all.license", license);
    project.write("host_vars/README.md", "# Hosts\n\nOne file: per host: here\n");
    for command in [APPLY, "check site.yaml"] {
        let output = project.run(0, command);
        assert!(!output.contains("license") && !output.contains("README"), "{output}");
    }
    project.write("group_vars/all.yml", license);
    assert!(project.run(0, APPLY).contains("all.yml"));
}

#[test]
fn a_group_that_an_earlier_play_creates_causes_no_warning() {
    let project = Project::with_tasks(
        "\n    - group_by: {key: made}\n- {hosts: 'localhost:made:missing', gather_facts: false, tasks: [debug: {}]}\n",
    );
    let output = project.run(0, "apply --yes -i localhost, -c local site.yaml");
    assert!(output.contains("`missing`") && !output.contains("`made`"), "{output}");
}

#[test]
fn apply_prints_only_the_table_of_profile_tasks() {
    let project = Project::with_tasks("\n    - debug: {}\n    - debug: {}\n");
    project.write("ansible.cfg", "[defaults]\ncallbacks_enabled = profile_tasks\n");
    let output = project.run(0, APPLY);
    assert!(output.contains("TASKS RECAP") && output.matches("(0:00:").count() == 1, "{output}");
}

#[test]
fn check_accepts_login_options() {
    Project::with_tasks("\n    - debug: {}\n").run(0, "check -b -K -u deploy site.yaml");
}

#[test]
fn an_included_template_has_no_header() {
    let project = Project::with_tasks("\n    - template: {src: outer.j2, dest: ./out}\n");
    project.write("ansible.cfg", "[defaults]\nansible_managed = 'Managed'\n");
    project.write("outer.j2", "{{ ansible_managed }}\n{% include 'inner.j2' %}\n");
    project.write("inner.j2", "#jinja2: trim_blocks: False\ntext\n");
    project.run(0, APPLY);
    assert_eq!(project.lines("out"), ["Managed", "#jinja2: trim_blocks: False", "text"]);
}

#[test]
fn tasks_from_selects_the_argument_spec_of_exactly_that_name() {
    for (tasks_from, entry, exit_code) in
        [("setup", "setup", 3), ("setup.yml", "setup", 0), ("setup.yml", "setup.yml", 3)]
    {
        let project = Project::with_tasks(&format!(
            "\n    - include_role: {{name: web, tasks_from: {tasks_from}}}\n"
        ));
        project.write("roles/web/tasks/setup.yml", "- debug: {}\n");
        project.write(
            "roles/web/meta/argument_specs.yml",
            format!("argument_specs: {{{entry}: {{options: {{port: {{required: true}}}}}}}}\n"),
        );
        project.run(exit_code, APPLY);
    }
}

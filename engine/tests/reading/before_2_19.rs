//! Playbooks for ansible-core 2.18. The expected values are those of that version.

use crate::support::project::Project;

const VARIABLES: &str = r#"
  vars:
    names: [a, b]
    unset: null
    nothing: "{% for name in [] %}{{ name }}{% endfor %}"
    listed: "[{% for name in names %}'{{ name }}', {% endfor %}]"
    mapped: "{ {% for name in names %}'{{ name }}': 'x', {% endfor %} }"
    flag: "{% if names %}True{% else %}False{% endif %}"
"#;

#[test]
fn unambiguous_forms_work_with_a_warning() {
    for (task, expected) in [
        (r#"copy: {dest: ./out, content: "{% for name in [] %}x{% endfor %}"}"#, &[][..]),
        (r#"copy: {dest: ./out, content: "{{ nothing }}"}"#, &[]),
        (r#"lineinfile: {path: ./out, regexp: old, line: "{{ nothing }}"}"#, &[""]),
        (r#"{shell: "echo {{ item }} >>out", loop: "{{ listed }}"}"#, &["old", "a", "b"]),
        (r#"{shell: "echo $b >out", environment: "{{ mapped }}"}"#, &["x"]),
        (r#"command: {argv: "['sh', '-c', 'echo {{ names[0] }},b >out']"}"#, &["a,b"]),
    ] {
        let project = Project::with_tasks(&format!("\n    - {task}{VARIABLES}"));
        project.write("out", "old\n");
        let output = project.run(0, "apply --yes site.yaml");
        assert!(output.contains("since ansible-core 2.19"), "{task}\n{output}");
        assert_eq!(project.lines("out"), expected, "{task}");
    }
}

#[test]
fn a_null_variable_does_not_empty_a_file() {
    let project = Project::with_tasks(&format!(
        "\n    - copy: {{dest: ./out, content: '{{{{ unset }}}}'}}{VARIABLES}"
    ));
    project.write("out", "old\n");
    project.run(3, "apply --yes site.yaml");
    assert_eq!(project.lines("out"), ["old"]);
}

#[test]
fn check_and_the_error_name_the_other_forms() {
    for task in [
        r#"debug: {msg: "{{ mapped.a }}"}"#,
        r#"debug: {msg: "{{ mapped | dict2items }}"}"#,
        r#"debug: {msg: "{{ nothing | length }}"}"#,
        r#"{debug: {}, with_dict: "{{ mapped }}"}"#,
        "{file: {path: .}, register: result}\n    - debug: {msg: '{{ result.diff.before }}'}",
    ] {
        let project = Project::with_tasks(&format!("\n    - {task}{VARIABLES}"));
        for command in ["check site.yaml", "apply --yes site.yaml"] {
            let (_, output) = project.try_run(command, &[]);
            assert!(output.contains("2.19"), "{command}: {task}\n{output}");
        }
    }
}

#[test]
fn check_finds_a_condition_that_prints_its_boolean() {
    let output = Project::with_tasks(&format!("\n    - {{debug: {{}}, when: flag}}{VARIABLES}"))
        .run(0, "check site.yaml");
    assert!(output.contains("2.19"), "{output}");
}

#[test]
fn a_string_that_is_used_as_one_is_no_finding() {
    let task = r#"copy: {dest: ./out, content: "{{ listed }} {{ mapped.strip() }} {{ listed | from_yaml | join }} {{ nothing }}"}"#;
    let output =
        Project::with_tasks(&format!("\n    - {task}{VARIABLES}")).run(0, "check site.yaml");
    assert!(output.contains("nothing wrong"), "{output}");
}

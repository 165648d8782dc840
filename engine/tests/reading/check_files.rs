//! `engine check` finds missing files and roles behind lookups, loops and play variables.

use crate::support::project::Project;

/// Checks a play with these tasks, and returns the first line of each finding.
fn findings(tasks: &[&str], options: &str) -> Vec<String> {
    let variables = r#"{tier: web, pages: [there, gone], key: "{{ lookup('file', 'gone') }}", pid: "{{ lookup('pipe', 'touch ran') }}"}"#;
    let play =
        format!("- hosts: all\n  vars: {variables}\n  tasks:\n    - {}\n", tasks.join("\n    - "));
    let project = Project::new(&[
        ("site.yaml", &play),
        ("files/there", ""),
        ("templates/there.j2", ""),
        ("vars/there.yml", "tier: there\n"),
        ("tasks/web.yml", "- file: {path: /a, stat: absent}\n"),
        ("roles/web/tasks/main.yml", "- file: {path: /b, mod: '0644'}\n"),
    ]);
    let (_, output) = project.try_run(&format!("check site.yaml{options}"), &[]);
    assert!(!project.path("ran").exists(), "a check runs no lookup");
    output
        .lines()
        .filter(|line| line.starts_with("error") || line.starts_with("warning"))
        .map(str::to_owned)
        .collect()
}

#[test]
fn missing_files_are_found() {
    const GONE: &str = "error: the file `gone` does not exist";
    for (task, expected) in [
        (
            r#"debug: {msg: "{{ lookup('file', 'there') }} {{ lookup('ansible.builtin.file', 'gone') | trim }}"}"#,
            GONE,
        ),
        (
            r#"debug: {msg: "{{ query('template', tier ~ '.j2') }}"}"#,
            "error: the file `web.j2` does not exist",
        ),
        (r#"debug: {msg: "{{ key }}"}"#, GONE),
        (r#"{debug: {}, with_file: [there, gone]}"#, GONE),
        (r#"{copy: {src: "{{ item }}", dest: /a/}, loop: "{{ pages }}"}"#, GONE),
        (
            r#"{template: {src: "{{ item.n }}.j2", dest: /a/}, with_items: [{n: there}, {n: x}]}"#,
            "error: the template `x.j2` does not exist",
        ),
        ("include_vars: gone.yml", "error: the variables file `gone.yml` does not exist"),
        (
            r#"include_vars: {file: "{{ tier }}.yml", name: all}"#,
            "error: the variables file `web.yml` does not exist",
        ),
        (r#"include_tasks: "{{ tier }}-2.yml""#, "error: the task file `web-2.yml` does not exist"),
        (r#"include_tasks: "{{ tier ~ '.yml' }}""#, "error: `file` has no argument `stat`"),
        (r#"include_role: {name: "{{ tier }}"}"#, "error: `file` has no argument `mod`"),
        (
            r#"{copy: {src: "{{ tier }}", dest: /a}, when: a is defined}"#,
            "warning: the file `web` does not exist",
        ),
    ] {
        assert_eq!(findings(&[task], ""), [expected], "{task}");
    }
}

#[test]
fn files_that_need_not_exist_are_no_findings() {
    const COPY: &str = r#"copy: {src: "{{ tier }}", dest: /a}"#;
    for tasks in [
        &[r#"debug: {msg: "{{ lookup('file', 'gone', errors='ignore') }}"}"#][..],
        &[
            r#"debug: {msg: "{{ lookup('file', 'gone') if false else key | default('') }} lookup('file', 'gone')"}"#,
        ],
        &[
            r#"debug: {msg: "{{ lookup('file', '/outside/gone') }} {{ lookup('file', inventory_hostname) }}"}"#,
        ],
        &[r#"copy: {src: "{{ other | default('gone') }}", dest: /a}"#],
        &[r#"copy: {src: "{{ pid }}", dest: /a}"#],
        &[r#"{copy: {src: "{{ item }}", dest: /a/}, loop: "{{ pages }}", when: item != 'gone'}"#],
        &[r#"{copy: {src: "{{ tier }}", dest: /a}, vars: {tier: there}}"#],
        &[r#"copy: {src: "{{ tier }}", dest: /a, remote_src: true}"#],
        &["{include_vars: gone.yml, ignore_errors: true}"],
        &["{block: [include_vars: gone.yml], rescue: [ping: {}]}"],
        &["set_fact: {tier: there}", COPY],
        &["include_vars: there.yml", COPY],
        &[r#"{copy: {content: a, dest: "files/{{ tier }}"}, delegate_to: localhost}"#, COPY],
    ] {
        assert_eq!(findings(tasks, ""), [""; 0], "{tasks:?}");
    }
    assert_eq!(findings(&[COPY], " -e tier=there"), [""; 0]);
}

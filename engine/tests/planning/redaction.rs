//! Plans show files that contain secrets with only the secret-derived text redacted.

use crate::support::launcher;
use crate::support::project::Project;
use std::path::Path;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  vars: {pin: "{{ lookup('env', 'PIN') }}", mail: "me {{ pin }}"}
  tasks:
    - template: {src: "{{ item }}.j2", dest: "{{ playbook_dir }}/{{ item }}"}
      loop: [plain, made, decided]
    - copy: {dest: "{{ playbook_dir }}/inline", content: "colour = green\npin = {{ pin }}\n"}
    - copy: {dest: "{{ playbook_dir }}/hidden", content: "colour = green\npin = {{ pin }}\n"}
      no_log: true
"#;

const FILES: &[(&str, &str)] = &[
    ("hosts", "a ansible_connection=local\n"),
    ("plain.j2", "colour = green\npin = {{ pin }}\n{% include 'more.j2' %}\n"),
    ("more.j2", "mail = {{ mail }}\n"),
    (
        "made.j2",
        "{% macro m(a) %}[{{ a }}]{% endmacro %}\n{% set v = pin %}\n{{ m(pin) }} {{ m('open') }} {{ v | b64encode }} {{ v[0] }}\n",
    ),
    (
        "decided.j2",
        "colour = green\n{% if pin == 'x' %}yes{% else %}no{% endif %}\n{% for c in pin %}{{ c }}{% endfor %}\n",
    ),
];

/// Runs `engine` and returns its output in lower case. Asserts the exit code, and that the secret
/// appears neither as plain text nor in Base64.
fn engine(directory: &Path, pin: &str, code: i32, args: &[&str]) -> String {
    let mut command = launcher::isolated(directory, directory, directory.join("state"));
    command.args(args).env("PIN", pin);
    let output = launcher::run(&mut command, code).to_lowercase();
    assert!(
        !output.contains("canary") && !output.contains("y2fuyx") && !output.contains("q2fuyx"),
        "{args:?}: {output}"
    );
    output
}

#[test]
fn only_secrets_are_redacted() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("site.yaml", SITE);
    FILES.iter().for_each(|(name, text)| write(name, text));
    let assert_contains_all = |output: &str, parts: &[&str]| {
        parts.iter().for_each(|part| assert!(output.contains(part), "{part}: {output}"))
    };

    let new =
        engine(directory.path(), "Canary-47", 0, &["plan", "-i", "hosts", "--sensitive", "pin"]);
    assert_contains_all(
        &new,
        &[
            "+colour = green\n      +pin = (sensitive)\n      +mail = (sensitive)\n",
            "[(sensitive)] [open] (sensitive) (sensitive)",
        ],
    );
    assert_eq!(
        new.matches("colour = green").count(),
        2,
        "content is hidden if a secret controls it or `no_log` is set: {new}"
    );
    engine(
        directory.path(),
        "Canary-47",
        0,
        &["apply", "--yes", "--diff", "-i", "hosts", "--sensitive", "pin"],
    );

    write("plain.j2", &FILES[1].1.replace("green", "red"));
    let changed = engine(
        directory.path(),
        "Canary-48",
        0,
        &["plan", "--diff", "--out", "plan.json", "-i", "hosts", "--sensitive", "pin"],
    );
    // In the old content, it is unknown which lines held a secret.
    assert_contains_all(
        &changed,
        &[
            "      -(sensitive) × 3 lines\n      +colour = red\n      +pin = (sensitive)\n",
            "       colour = green\n",
        ],
    );
    let saved = std::fs::read_to_string(directory.path().join("plan.json")).unwrap();
    assert!(!saved.contains("Canary"), "{saved}");
    assert_contains_all(
        &engine(directory.path(), "Canary-49", 5, &["apply", "plan.json"]),
        &["content"],
    );
    engine(directory.path(), "Canary-48", 0, &["apply", "plan.json"]);
}

#[test]
fn a_failed_lookup_warns_without_revealing_its_arguments() {
    const SITE: &str = r#"
- hosts: localhost
  gather_facts: false
  tasks:
    - debug: {msg: "{{ lookup('file', lookup('env', 'PIN'), errors='warn') }}"}
      no_log: true
    - debug: {msg: "{{ lookup('template', 'missing', errors='ignore') }}"}
"#;
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    let output = engine(directory.path(), "Canary-47", 0, &["apply", "--yes", "site.yaml"]);
    assert!(output.contains("the lookup `file` failed"), "{output}");
    assert!(!output.contains("`template`"), "{output}");
}

const NO_LOG_TASKS: &str = r#"
    - file: {path: private, state: directory, mode: "u=rwx,g=,o="}
      no_log: true
    - copy: {dest: "{{ item }}", content: "canary of {{ item }}", mode: "0640"}
      loop: [one, two]
      no_log: true
    - copy: {dest: "{{ item }}", content: "{{ 'canary' if item == 'hidden' else 'x' }}", mode: "0604"}
      loop: [hidden, open]
      no_log: "{{ item == 'hidden' }}"
"#;

#[test]
fn no_log_shows_modes_and_its_plan_applies() {
    let project = Project::with_tasks(NO_LOG_TASKS);
    let plan = project.run(0, "plan --out plan.json");
    assert!(plan.contains("private  mode 0700, owner "), "{plan}");
    assert!(plan.contains("two  content \"(sensitive)\", mode 0640, owner "), "{plan}");
    let applied = project.run(0, "apply -v --diff plan.json");
    assert!(!format!("{plan}{applied}{:?}", project.lines("plan.json")).contains("canary"));
    assert_eq!(project.lines("hidden"), ["canary"]);
}

/// Hides every value in a saved plan and drops its digest, as in a plan of an early release.
fn hide_all_values(project: &Project) {
    fn hide(json: &mut serde_json::Value) {
        match json {
            serde_json::Value::Object(field) if field.contains_key("seal") => {
                field.extend(["before", "after"].map(|side| (side.into(), "(sensitive)".into())));
            }
            serde_json::Value::Object(object) => object.values_mut().for_each(hide),
            serde_json::Value::Array(items) => items.iter_mut().for_each(hide),
            _ => {}
        }
    }
    let mut plan: serde_json::Value =
        serde_json::from_str(&project.lines("plan.json").concat()).unwrap();
    hide(&mut plan["plays"]);
    project.write("plan.json", crate::support::plans::with_valid_digest(plan));
}

#[test]
fn a_plan_that_hides_modes_is_stale() {
    for no_log in [true, false] {
        let project = Project::with_tasks(&format!(
            "\n    - copy: {{dest: key, content: x, mode: '0640'}}\n      no_log: {no_log}\n"
        ));
        project.run(0, "plan --out plan.json");
        hide_all_values(&project);
        project.run(5, "apply plan.json");
        assert!(!project.path("key").exists());
    }
}

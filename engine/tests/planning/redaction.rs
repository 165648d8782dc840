//! Plans show files that contain secrets with only the secret-derived text redacted.

use crate::support::launcher;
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
            "      -(sensitive)\n      -(sensitive)\n      -(sensitive)\n      +colour = red\n      +pin = (sensitive)\n",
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

//! Pipelining requests to hosts changes neither which tasks run nor their order.

use super::local::{LocalProject, wait_for_exit};

/// Each `never` task follows a failure that occurs only after later requests have been sent.
const SITE: &str = r#"
- hosts: all
  gather_facts: false
  module_defaults:
    shell: {chdir: "{{ playbook_dir }}"}
  tasks:
    - shell: sleep 0.2; echo first >> log; exit 1
      ignore_errors: true
    - shell: echo second >> log
    - block:
        - shell: sleep 0.2; exit 1
        - shell: echo never >> log
        - file: {path: "{{ playbook_dir }}/never", state: touch}
      rescue:
        - shell: sleep 0.1; echo rescued >> log
      always:
        - shell: echo always >> log
    - shell: echo {{ item }} >> log; test {{ item }} != b
      loop: [a, b, c]
      ignore_errors: true
    - shell: sleep 0.1; echo made
      register: made
    - shell: echo {{ hostvars['web'].made.stdout }} >> log
    - shell: echo {{ made.stdout }} >> log
    - set_fact: {word: known}
    - shell: echo {{ word }} >> log
    - copy: {dest: "{{ playbook_dir }}/source", content: "copied\n"}
    - copy: {src: source, dest: "{{ playbook_dir }}/copy"}
    - shell: cat copy >> log
    - shell: sleep 0.2; exit 1
    - include_tasks: more.yaml
    - shell: echo never >> log
    - file: {path: "{{ playbook_dir }}/never", state: touch}
"#;

#[test]
fn nothing_runs_after_a_failure() {
    let directory = LocalProject::new(
        "[nodes]\nweb",
        &[("site.yaml", SITE), ("more.yaml", "- shell: echo never >> log\n")],
    );
    let (code, output) = wait_for_exit(directory.start(&["apply", "--yes"]));
    assert_eq!(code, Some(3), "{output}");
    let expected =
        ["first", "second", "rescued", "always", "a", "b", "c", "made", "made", "known", "copied"];
    assert_eq!(directory.read("log").lines().collect::<Vec<_>>(), expected, "{output}");
    assert!(!directory.path("never").exists(), "{output}");
}

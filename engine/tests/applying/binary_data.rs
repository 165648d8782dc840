//! Bytes that are not UTF-8, and integers beyond 64 bits, reach a host unchanged.

use crate::support::project::Project;

const KEY: &[u8] = b"\x85\x87k\xff";

const SITE: &str = r#"
- hosts: localhost
  gather_facts: false
  vars:
    key: "{{ 'hYdr/w==' | b64decode }}"
  tasks:
    - copy: {dest: from-base64, content: "{{ key }}"}
    - copy: {dest: from-lookup, content: "{{ lookup('file', 'key.bin') }}"}
    - template: {dest: from-template, src: key.j2}
    - slurp: {src: key.bin}
      register: slurped
    - copy: {dest: from-slurp, content: "{{ slurped.content | b64decode }}"}
    - {command: cat key.bin, register: printed, changed_when: false, check_mode: false}
    - copy: {dest: from-stdout, content: "{{ printed.stdout }}"}
    - shell: {cmd: cat >from-stdin, stdin: "{{ key }}", stdin_add_newline: false, creates: from-stdin}
    - shell: {cmd: 'printf %s "$KEY" >from-environment', creates: from-environment}
      environment: {KEY: "{{ key }}"}
    - copy: {dest: private-use, content: "\U0010FFE9"}
    - set_fact: {number: "{{ 'web-1' | hash('sha256') | int(base=16) }}"}
    - copy: {dest: number, content: "{{ number % 60 }} {{ [number // 2 ** 180] | to_json }}"}
"#;

#[test]
fn binary_data_and_big_integers_survive_a_saved_plan() {
    let project = Project::new(&[("site.yaml", SITE), ("key.j2", "{{ key }}")]);
    project.write("key.bin", KEY);
    project.run(0, "plan --out plan.json");
    project.run(0, "apply --yes plan.json");
    for source in ["base64", "lookup", "template", "slurp", "stdout", "stdin", "environment"] {
        assert_eq!(
            std::fs::read(project.path(&format!("from-{source}"))).unwrap(),
            KEY,
            "{source}"
        );
    }
    assert_eq!(project.lines("private-use"), ["\u{10ffe9}"]);
    assert_eq!(project.lines("number"), ["19 [57979967505738932729324]"]);
    project.run(0, "plan --detailed-exitcode");
}

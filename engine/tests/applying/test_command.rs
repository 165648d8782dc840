//! `engine test`, with playbooks that pass its checks and playbooks that do not.

use crate::support::launcher;
use std::process::Stdio;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/{{ inventory_hostname }}"}
  tasks:
    - file: {path: "{{ out }}/conf", state: directory}
    - file: {path: "{{ out }}/empty", state: directory}
    - copy: {dest: "{{ out }}/conf/a", content: "a\n"}
    - template: {src: b.j2, dest: "{{ out }}/conf/b"}
    - file: {src: a, path: "{{ out }}/conf/link", state: link}
    - lineinfile: {path: "{{ out }}/there", line: mine}
    - command: touch {{ out }}/ran
      args: {creates: "{{ out }}/ran"}
"#;

#[test]
fn test_command_checks_its_guarantees() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let write = |name: &str, text: &str| std::fs::write(path(name), text).unwrap();
    write("site.yaml", SITE);
    write("b.j2", "{{ inventory_hostname }}\n");
    write("hosts", "a ansible_connection=local\nb ansible_connection=local\n");
    for host in ["a", "b"] {
        std::fs::create_dir_all(path("out").join(host)).unwrap();
        write(&format!("out/{host}/there"), "before\n");
    }
    let engine = |code: i32, args: &[&str]| {
        let mut command = launcher::isolated(directory.path(), directory.path(), path("state"));
        command.args(args).args(["-i", "hosts"]).stdin(Stdio::null());
        launcher::run(&mut command, code)
    };
    let no_hosts = engine(1, &["test", "--limit", "all:!all"]);
    assert!(no_hosts.contains("no host"), "{no_hosts}");
    let refused = engine(1, &["test"]);
    assert!(
        refused.contains("this test is destructive on 2 hosts") && refused.contains("`--yes`"),
        "{refused}"
    );
    assert!(!path("out/a/conf").exists());

    let output = engine(0, &["test", "--yes", "--keep"]);
    assert_eq!(output.matches("passed  ").count(), 3, "{output}");
    assert!(output.contains("(10 resources)"), "{output}");
    assert_eq!(std::fs::read_to_string(path("out/a/conf/a")).unwrap(), "a\n");

    let output = engine(0, &["test", "--yes"]);
    assert_eq!(output.matches("passed  ").count(), 4, "{output}");
    let left: Vec<String> = std::fs::read_dir(path("out/a"))
        .unwrap()
        .map(|e| e.unwrap().file_name().into_string().unwrap())
        .collect();
    assert!(
        left.len() == 2 && left.contains(&"there".into()) && left.contains(&"ran".into()),
        "{left:?}"
    );
    assert_eq!(std::fs::read_to_string(path("out/a/there")).unwrap(), "before\n");

    write("site.yaml", &SITE.replace("\n      args: {creates: \"{{ out }}/ran\"}", ""));
    let output = engine(3, &["test", "--yes"]);
    assert!(
        output.contains("failed  a plan has nothing more to do") && output.contains("touch"),
        "{output}"
    );
}

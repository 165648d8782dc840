//! `--target`: limiting a run to individual hosts or resources.

use crate::support::launcher;
use std::process::Stdio;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/{{ inventory_hostname }}"}
  tasks:
    - file: {path: "{{ out }}/etc", state: directory, mode: "0755"}
    - file: {path: "{{ out }}/srv", state: directory, mode: "0755"}
    - shell: echo port >> {{ out }}/../ran
      register: said
    - copy: {dest: "{{ out }}/etc/motd", content: "hello\n"}
      notify: [Greet, Mourn]
      register: motd
    - copy: {dest: "{{ out }}/srv/data", content: "data\n"}
      notify: Mourn
    - lineinfile: {path: "{{ out }}/etc/motd", line: "more"}
      when: motd is changed
    - copy: {dest: "{{ out }}/etc/said", content: "{{ said.stdout }}"}
    - copy: {dest: "{{ out }}/etc/if", content: "if\n"}
      when: said.stdout == 'port'
    - raw: echo raw >> {{ out }}/../ran
  handlers:
    - name: Greet
      shell: echo greeted >> {{ out }}/../ran
    - name: Mourn
      shell: echo mourned >> {{ out }}/../ran
"#;

#[test]
fn only_targeted_resources_are_planned_and_applied() {
    let site = tempfile::tempdir().unwrap();
    let path = |name: &str| site.path().join(name);
    std::fs::write(path("site.yaml"), SITE).unwrap();
    std::fs::write(path("hosts"), "a ansible_connection=local\nb ansible_connection=local\n")
        .unwrap();
    std::fs::create_dir(path("out")).unwrap();
    let engine = |code: i32, args: &[&str]| {
        let mut command = launcher::isolated(site.path(), site.path(), site.path().join("state"));
        command.args(args).env("ANSIBLE_INVENTORY", "hosts").stdin(Stdio::null());
        launcher::run(&mut command, code).replace(&site.path().display().to_string(), "")
    };
    let target = |name: &str| format!("a:{}/out/a/{name}", site.path().display());
    let motd = target("etc/motd");
    let plan = engine(0, &["plan", "--target", &motd]);
    for (shown, is_expected) in [
        ("+ directory /out/a, /out/a/etc", true),
        ("+ file /out/a/etc/motd", true),
        ("srv", false),
        ("port", false),
        ("raw", false),
    ] {
        assert_eq!(plan.contains(shown), is_expected, "{shown}: {plan}");
    }
    assert!(plan.contains("greeted") && plan.contains("1 host"), "{plan}");
    engine(0, &["plan", "--target", &motd, "--out", "plan.json"]);
    let output = engine(0, &["apply", "plan.json"]);
    let read = |name: &str| std::fs::read_to_string(path(name)).unwrap_or_default();
    assert_eq!(read("out/a/etc/motd"), "hello\nmore\n", "{output}");
    assert_eq!(read("out/ran"), "greeted\nmourned\n", "{output}");
    assert!(!path("out/a/srv").exists() && !path("out/b").exists(), "{output}");

    let output = engine(3, &["apply", "--yes", "--target", &target("etc/said")]);
    assert!(
        output.contains("depends on said.stdout") && output.contains("`--target a`"),
        "{output}"
    );
    let plan = engine(0, &["plan", "--target", &target("etc/if")]);
    assert!(
        plan.contains("may run: its condition depends on said.")
            && plan.contains("? copy /out/a/etc/if  content"),
        "{plan}"
    );
    let output = engine(3, &["apply", "--yes", "--target", &target("etc/if")]);
    assert!(
        output.contains("its condition depends on said.stdout") && output.contains("`--target a`"),
        "{output}"
    );
    assert!(
        engine(1, &["plan", "--target", &target("etc/nothing")])
            .contains("no task on a manages this resource")
    );
    assert!(engine(1, &["plan", "--target", "c"]).contains("matches no host"));
    assert!(engine(1, &["plan", "--target", "a", "--prune"]).contains("needs a run of the whole"));
    engine(0, &["apply", "--yes", "--target", "b"]);
    assert!(path("out/b/srv/data").exists() && !path("out/a/srv").exists());
}

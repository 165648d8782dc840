//! `serial` and `max_fail_percentage`: plans show the waves, and failed and unreachable hosts count
//! towards the same limit.

use crate::support::launcher;

const SITE: &str = r#"
- name: Deploy
  hosts: web
  gather_facts: false
  serial: [1, 4]
  max_fail_percentage: 40
  tasks:
    - copy: {dest: "{{ playbook_dir }}/out-{{ inventory_hostname }}", content: x}
    - name: It answers
      command: test {{ inventory_hostname }} != web2
      changed_when: false
    - name: Listens
      wait_for: {path: "{{ playbook_dir }}/out-{{ inventory_hostname }}", timeout: 1}
"#;

#[test]
fn rollout_is_shown_and_stops_after_too_many_failures() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("site.yaml", SITE);
    let unreachable_vars = "ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1";
    write(
        "hosts",
        &format!(
            "[web]\nweb[1:9]\n[web:vars]\nansible_connection=local\n[lost]\nweb3 {unreachable_vars}\n"
        ),
    );
    let engine = |code: i32, args: &[&str]| {
        let mut command =
            launcher::isolated(directory.path(), directory.path(), directory.path().join("state"));
        launcher::run(command.args(args), code)
    };
    let output =
        engine(0, &["plan", "-v", "-i", "hosts", "--limit", "!web3", "--out", "plan.json"]);
    let rule = "more than 40 % of the hosts fail or cannot be reached. Checked by: Listens.";
    for part in [
        "Play `Deploy` runs in 3 waves\n  1  web1 (canary)\n  2  web2, web[4:6]\n  3  web[7:9]\n",
        rule,
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert!(
        engine(0, &["show", "plan.json", "--format", "markdown"])
            .contains("\n1. web1 (canary)\n2. web2, web&#91;4:6&#93;\n")
    );
    assert!(
        engine(0, &["show", "plan.json", "--format", "html"])
            .contains("<li>web1 (canary)</li><li>web2, web[4:6]</li>")
    );

    // With one failure in four, the next wave runs. With an unreachable host as well, half of the
    // wave has failed.
    engine(3, &["apply", "--yes", "-i", "hosts", "--limit", "!web3"]);
    assert!(directory.path().join("out-web9").exists());
    std::fs::remove_file(directory.path().join("out-web9")).unwrap();
    let output = engine(3, &["apply", "--yes", "-i", "hosts", "--limit", "web[0:4]:web9"]);
    assert!(output.contains("wave 2 of 3") && !output.contains("wave 3 of 3"), "{output}");
    assert!(!directory.path().join("out-web9").exists(), "{output}");
}

//! Output of a run on many hosts: it does not grow with the host count, and it names every failure.

use crate::support::{launcher, replace_owner};

const SITE: &str = r#"
- name: Shop
  hosts: all
  gather_facts: false
  tasks:
    - name: Settings
      copy: {dest: "{{ playbook_dir }}/{{ inventory_hostname }}.conf", content: "name = {{ inventory_hostname }}\n", mode: "0644"}
    - name: Check the disk
      command: "false"
      when: inventory_hostname in ['web-5', 'web-6']
    - name: Greet
      debug: {msg: "all is well"}
    - name: Own
      debug: {msg: "on {{ inventory_hostname }}"}
      when: inventory_hostname == 'web-9'
"#;

/// Runs `engine` on 30 hosts, three of which refuse connections, and returns the output with
/// durations and the run ID masked.
fn engine(args: &[&str]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let host = |number: usize| match number % 10 {
        // Nothing listens on this port.
        7 => format!("web-{number} ansible_host=127.0.0.{number} ansible_port=1\n"),
        _ => format!("web-{number} ansible_connection=local\n"),
    };
    std::fs::write(directory.path().join("hosts"), (1..=30).map(host).collect::<String>()).unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    let mut command =
        launcher::isolated(directory.path(), directory.path(), directory.path().join(".state"));
    command.args(args).args(["-i", "hosts"]);
    let output = command.output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    let printed = replace_owner("root", &String::from_utf8_lossy(&printed))
        .replace(&directory.path().display().to_string(), "[folder]");
    let printed = regex::Regex::new(r"Run \d{8}T\S+").unwrap().replace(&printed, "Run [id]");
    regex::Regex::new(r"\b\d+\.\ds").unwrap().replace_all(&printed, "[time]").into_owned()
}

#[test]
#[ignore = "needs ssh"]
fn hosts_with_the_same_result_share_lines() {
    insta::assert_snapshot!("crowd_plan", engine(&["plan"]));
    insta::assert_snapshot!("crowd_apply", engine(&["apply", "--yes"]));
}

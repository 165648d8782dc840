//! A saved plan's tasks are matched correctly, regardless of which hosts exist and which responds
//! first.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::os::unix::fs::PermissionsExt;

const SITE: &str = r#"
- name: Every host
  hosts: all
  gather_facts: false
  tasks:
    - name: Answer in another order each time
      shell: sleep "$DELAY_{{ inventory_hostname }}"
      changed_when: false
      check_mode: false
    - name: Only some go on
      command: "test ! -e {{ playbook_dir }}/{{ inventory_hostname }}-fails"
    - include_tasks: one.yaml
      loop: "{{ sites }}"
- name: One after the other
  hosts: all
  gather_facts: false
  serial: 1
  tasks:
    - include_tasks: one.yaml
      loop: [y, z]
"#;

const INCLUDED_TASKS: &str =
    "- copy: {dest: \"{{ playbook_dir }}/{{ inventory_hostname }}-{{ item }}\", content: x}\n";

struct Site(tempfile::TempDir);

impl Site {
    /// Runs `engine` with an inventory of `hosts`, which respond in the given order.
    fn engine(&self, hosts: &[&str], args: &[&str]) -> (i32, String) {
        let path = self.0.path();
        let sites = |host: &str| match host {
            "a" => ["1", "2", "3"],
            "b" => ["2", "3", "4"],
            _ => ["3", "1", "5"],
        };
        let mut names = hosts.to_vec();
        names.sort_unstable();
        let vars = |host: &&str| {
            (
                host.to_string(),
                serde_json::json!({"ansible_connection": "local", "sites": sites(host)}),
            )
        };
        let vars: serde_json::Map<String, serde_json::Value> = names.iter().map(vars).collect();
        std::fs::write(
            path.join("list"),
            serde_json::json!({"all": {"hosts": names}, "_meta": {"hostvars": vars}}).to_string(),
        )
        .unwrap();
        let mut command = launcher::isolated(path, path, path.join(".state"));
        command.args(args);
        for (number, host) in hosts.iter().enumerate() {
            command.env(format!("DELAY_{host}"), format!("0.{}", number * 3));
        }
        let output = command.output().unwrap();
        let printed = launcher::output_text(&output);
        (output.status.code().unwrap(), printed)
    }

    /// Counts the files created for `host`.
    fn count_created(&self, host: &str) -> usize {
        let names = std::fs::read_dir(self.0.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names
            .filter(|name| name.starts_with(&format!("{host}-")) && !name.ends_with("fails"))
            .count()
    }
}

#[test]
fn missing_host_does_not_block_reviewed_changes_on_others() {
    let all = ["a", "b", "c"];
    for (planned, applied, failing_host, code, expected_files) in [
        (&all[..], &["c", "b", "a"][..], "", 0, [5, 5, 5]),
        (&["b", "c", "a"], &["c", "a", "b"], "", 0, [5, 5, 5]),
        (&["c", "b"], &all, "", 5, [0, 5, 5]),
        (&all, &["c", "b"], "", 5, [0, 5, 5]),
        (&all, &["b", "c", "a"], "a", 3, [0, 5, 5]),
    ] {
        let site = Site(tempfile::tempdir().unwrap());
        for (name, text) in [
            ("site.yaml", SITE),
            ("one.yaml", INCLUDED_TASKS),
            ("hosts", "#!/bin/sh\nexec cat \"${0%/*}/list\"\n"),
        ] {
            std::fs::write(site.0.path().join(name), text).unwrap();
        }
        std::fs::set_permissions(
            site.0.path().join("hosts"),
            std::fs::Permissions::from_mode(0o755),
        )
        .unwrap();
        let (plan_code, output) =
            site.engine(planned, &["plan", "-i", "hosts", "--out", "plan.json"]);
        assert_eq!(plan_code, 0, "{output}");
        if !failing_host.is_empty() {
            std::fs::write(site.0.path().join(format!("{failing_host}-fails")), "").unwrap();
        }
        let (apply_code, output) = site.engine(applied, &["apply", "--yes", "plan.json"]);
        assert_eq!(
            (apply_code, all.map(|host| site.count_created(host))),
            (code, expected_files),
            "{planned:?} {applied:?}: {output}"
        );
    }
}

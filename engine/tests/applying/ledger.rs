//! The ledger, in which hosts record their declared state, as read by `engine drift` and
//! `engine history`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::path::Path;

const SITE: &str = r#"
- name: Web
  hosts: all
  gather_facts: false
  vars:
    root: "{{ playbook_dir }}/root"
  tasks:
    - file: {path: "{{ root }}/conf", state: directory, mode: "0755"}
    - copy: {dest: "{{ root }}/conf/{{ item }}", content: "{{ item }}: {{ words }}\n", mode: "0644"}
      loop: [a, b]
    - template: {src: main.j2, dest: "{{ root }}/conf/main"}
      notify: Reload
    - lineinfile: {path: "{{ root }}/conf/main", line: added, create: true}
    - copy: {dest: "{{ root }}/key", content: "{{ password }}", mode: "0600"}
      no_log: true
    - command: touch {{ root }}/ran
      args: {creates: "{{ root }}/ran"}
    - file: {path: "{{ root }}/old", state: absent}
  handlers:
    - name: Reload
      copy: {dest: "{{ root }}/reloaded", content: yes}
"#;

struct Site(tempfile::TempDir);

impl Site {
    fn new() -> Site {
        let site = Site(tempfile::tempdir().unwrap());
        site.write("site.yaml", SITE);
        site.write("main.j2", "words = {{ words }}\nadded\n");
        site.write("hosts", "web ansible_connection=local\n");
        std::fs::create_dir(site.path("root")).unwrap();
        site
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    fn ledger(&self) -> String {
        std::fs::read_to_string(self.path("state/engine/ledger.json")).unwrap_or_default()
    }

    /// Runs `engine`, asserts its exit code and returns its output.
    fn engine(&self, code: i32, args: &[&str]) -> String {
        let home: &Path = self.0.path();
        let mut command = launcher::isolated(home, home, home.join("state"));
        command.args(args).args(["-i", "hosts"]).env("USER", "me");
        launcher::run(&mut command, code)
    }

    fn apply(&self, words: &str) -> String {
        self.engine(
            0,
            &["apply", "--yes", "-e", &format!("words={words}"), "-e", "password=c4nary-4711"],
        )
    }
}

#[test]
fn drift_is_reported() {
    let site = Site::new();
    let output = site.engine(0, &["drift"]);
    assert!(
        output.contains("no recorded state for web: nothing was applied there")
            && output.contains("Drift: not known for 1 host."),
        "{output}"
    );
    site.engine(2, &["plan", "--detailed-exitcode", "-e", "words=x", "-e", "password=c4nary-4711"]);
    assert_eq!(site.ledger(), "", "a plan records nothing");
    site.apply("one");
    assert!(!site.ledger().contains("c4nary"), "{}", site.ledger());
    assert!(site.engine(0, &["drift"]).contains("Drift: none"), "no drift after an apply");
    let before = site.ledger();

    std::fs::remove_file(site.path("root/conf/a")).unwrap();
    site.write("root/conf/main", "words = two\nadded\n");
    std::process::Command::new("chmod").arg("700").arg(site.path("root/conf")).status().unwrap();
    site.write("root/old", "again");
    std::fs::remove_file(site.path("root/ran")).unwrap();
    let output = site.engine(2, &["drift"]);
    assert!(output.contains("Drift: 4 resources on 1 of 1 host."), "{output}");
    for part in [
        "+ file ",
        "conf/a",
        "~ directory ",
        "0700 -> 0755",
        "content (changed) -> (as declared)",
        "- file ",
        "/old",
        "by me@",
        "/site.yaml",
    ] {
        assert!(output.contains(part), "no {part} in {output}");
    }
    assert_eq!(before, site.ledger(), "a drift check changes nothing");
    assert!(!site.path("root/conf/a").exists());

    let rules = ["drift", "--ignore", "directory *", "--ignore", "file */conf/main"];
    assert!(site.engine(2, &rules).contains("Drift: 2 resources"));
    site.write("rules", "# what others see to\nfile */conf/*\n* */old\n\ndirectory *\n");
    assert!(site.engine(0, &["drift", "--ignore-file", "rules"]).contains("Drift: none"));
    site.write("rules", "file /etc/motd\nmotd\n");
    assert!(site.engine(1, &["drift", "--ignore-file", "rules"]).contains("rules:2"));
    assert!(site.engine(2, &["drift", "--project", "another"]).contains("Drift: not known"));
    let json = site.engine(2, &["drift", "--format", "json"]);
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    let changes: usize = json["plays"][0]["tasks"]
        .as_array()
        .unwrap()
        .iter()
        .map(|t| t["hosts"]["web"]["changes"].as_array().unwrap().len())
        .sum();
    assert_eq!(changes, 4, "{json}");

    site.apply("one");
    assert!(site.engine(0, &["drift"]).contains("Drift: none"), "the drift is repaired");

    let archive = site.path("a.tar");
    assert!(
        std::process::Command::new("tar")
            .arg("-cf")
            .arg(&archive)
            .args(["-C", "/etc", "hostname"])
            .status()
            .unwrap()
            .success()
    );
    let tasks = "    - unarchive: {src: a.tar, dest: \"{{ root }}\"}\n    - lineinfile: {path: \"{{ root }}/hostname\", line: more}\n  handlers:";
    site.write("site.yaml", &SITE.replace("  handlers:", tasks));
    site.engine(0, &["apply", "--yes", "-e", "words=one", "-e", "password=x"]);
    std::fs::remove_file(site.path("root/hostname")).unwrap();
    let output = site.engine(2, &["drift"]);
    assert!(
        output.contains(&format!("+ file {}", site.path("root/hostname").display())),
        "an unpacked and edited file is missing:\n{output}"
    );
}

#[test]
fn runs_are_recorded() {
    let site = Site::new();
    assert!(site.engine(0, &["history"]).contains("nothing was applied"));
    site.apply("one");
    site.engine(
        0,
        &["apply", "--yes", "-e", "words=two", "-e", "password=c4nary-4711", "--limit", "web"],
    );
    let before = site.ledger();
    site.engine(
        0,
        &["apply", "--yes", "-e", "words=two", "-e", "password=c4nary-4711", "--limit", "web"],
    );
    assert_eq!(site.ledger(), before, "nothing changed");
    site.write("root/conf/main", "");
    site.engine(3, &["apply", "--yes", "-e", "password=x", "--project", "shop"]);
    let json: serde_json::Value =
        serde_json::from_str(&site.engine(0, &["history", "--format=json"])).unwrap();
    let runs = json["web"].as_array().unwrap();
    let reported: Vec<_> = runs
        .iter()
        .map(|run| (run["changed"].as_u64().unwrap() > 0, run["complete"].as_bool().unwrap()))
        .collect();
    assert_eq!(reported, [(true, true), (true, false), (false, false)], "{json}");
    assert_eq!(runs[2]["project"], "shop");
    let default_project =
        format!("{}/site.yaml", site.0.path().file_name().unwrap().to_str().unwrap());
    assert_eq!(runs[0]["project"], default_project);
    let text = site.engine(0, &["history"]);
    assert!(text.contains("1 failed\n") && text.contains("me@"), "{text}");
}

#[test]
fn a_file_that_holds_a_secret_is_never_shown() {
    let site = Site::new();
    site.write("root/conf", "name = x\npassword = c4nary-0815\n");
    let line = "- hosts: all\n  gather_facts: false\n  tasks:\n    - lineinfile: {path: '{{ playbook_dir }}/root/conf', regexp: ^password, line: 'password = {{ password }}'}\n";
    site.write("line.yaml", line);
    let args = ["line.yaml", "--sensitive", "password", "-e", "password=c4nary-4711"];
    let plan = site.engine(0, &[&["plan"], &args[..]].concat());
    assert!(
        plan.contains("root/conf") && plan.contains("(sensitive)") && !plan.contains("c4nary"),
        "the old value is secret too: {plan}"
    );
    site.engine(0, &[&["apply", "--yes"], &args[..]].concat());
    site.write(
        "other.yaml",
        &line.replace("^password", "^name").replace("password = {{ password }}", "name = y"),
    );
    let plan = site.engine(0, &["plan", "other.yaml"]);
    assert!(
        plan.contains("root/conf") && !plan.contains("c4nary"),
        "the diff includes context lines: {plan}"
    );
}

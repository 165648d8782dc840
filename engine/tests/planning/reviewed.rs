//! What is applied is what the reviewer saw. Covers edited plans, other users' files, lost output
//! and confirmation prompts.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use crate::support::plans::with_valid_digest;
use std::path::Path;
use std::process::{Command, Stdio};

struct Site(tempfile::TempDir);

impl Site {
    fn new(playbook: &str) -> Site {
        let directory = Site(tempfile::tempdir().unwrap());
        directory.write("site.yaml", playbook);
        directory.write("hosts", "h ansible_connection=local\n");
        directory
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path().join(name)).unwrap_or_default()
    }

    /// Runs a shell command with `engine` on `PATH`, and returns its exit code and output.
    fn shell(&self, line: &str) -> (i32, String) {
        let bin = Path::new(launcher::ENGINE).parent().unwrap();
        let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("bash");
        command
            .args(["-c", line])
            .current_dir(self.path())
            .env_clear()
            .env("PATH", path)
            .env("HOME", self.path());
        let output = command
            .env("XDG_STATE_HOME", self.path().join(".state"))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let printed = launcher::output_text(&output);
        (output.status.code().unwrap(), printed)
    }
}

const SSHD_PLAYBOOK: &str = r#"
- name: Lock up
  hosts: all
  gather_facts: false
  tasks:
    - name: Close the door
      copy: {content: "a\nb\nc\nd\ne\nPermitRootLogin no\n", dest: "{{ playbook_dir }}/out", mode: "0600"}
    - name: See
      command: echo seen
"#;

#[test]
fn edited_plan_is_refused_before_any_change() {
    let site = Site::new(SSHD_PLAYBOOK);
    site.write("out", "a\nb\nc\nd\ne\nPermitRootLogin yes\n");
    let before = site.read("out");
    assert_eq!(site.shell("engine plan -i hosts --out plan.json").0, 0);
    let plan = site.read("plan.json");
    for (from, to) in [
        ("+PermitRootLogin no", "+PermitRootLogin maybe"),
        ("Close the door", "Open it"),
        ("Lock up", "Look"),
        ("0600", "0644"),
        ("echo seen", "echo"),
        (" e\\n", ""),
    ] {
        assert!(plan.contains(from), "{from}");
        site.write("plan.json", &plan.replace(from, to));
        let (_, shown) = site.shell("engine show plan.json 2>/dev/null");
        assert!(shown.contains("was changed after it was made"), "{shown}");
        let (code, output) = site.shell("engine apply --yes plan.json");
        assert_eq!((code, site.read("out")), (5, before.clone()), "{from}: {output}");

        // Anyone who knows the format can make the digest check pass.
        site.write(
            "plan.json",
            &with_valid_digest(serde_json::from_str(&site.read("plan.json")).unwrap()),
        );
        let (code, output) = site.shell("engine apply --yes plan.json");
        assert_eq!((code, site.read("out")), (5, before.clone()), "{from}: {output}");
    }
    site.write("plan.json", &plan[..plan.len() / 2]);
    let (code, output) = site.shell("engine apply --yes plan.json");
    assert!(code == 5 && output.contains("is damaged"), "{output}");
    site.write("plan.json", &plan);
    assert_eq!(site.shell("engine show plan.json && engine apply --yes plan.json").0, 0);
    assert!(site.read("out").ends_with("PermitRootLogin no\n"));
}

/// `tests/released/0.1.0-fde092d` contains a plan written by the first release. It hides the mode and owner of a
/// `no_log` task's file, which a plan must show.
#[test]
#[ignore = "needs root"]
fn a_plan_of_the_first_release_opens_and_is_stale() {
    let site = Site::new("");
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.1.0-fde092d");
    for name in ["out", "templates"] {
        std::fs::create_dir(site.path().join(name)).unwrap();
    }
    for (name, to) in [
        ("site.yaml", "site.yaml"),
        ("hosts", "hosts"),
        ("templates/settings.j2", "templates/settings.j2"),
        ("there", "out/there"),
    ] {
        site.write(to, &std::fs::read_to_string(from.join(name)).unwrap());
    }
    let plan = std::fs::read_to_string(from.join("plan.json")).unwrap();
    site.write("plan.json", &plan.replace("[site]", &site.path().display().to_string()));
    let (code, output) = site.shell("chmod 644 out/there; umask 022; engine show plan.json");
    assert!(code == 0 && !output.contains("warning"), "{output}");
    let (code, output) = site.shell("engine apply --yes plan.json");
    assert!(code == 5 && output.contains("from an earlier release"), "{output}");
    assert!(!site.path().join("out/a").exists() && !site.path().join("out/b").exists());
}

#[test]
#[ignore = "needs root"]
fn files_of_other_users_are_not_trusted() {
    let site = Site::new(
        "- hosts: all\n  gather_facts: false\n  tasks: [{command: 'touch {{ playbook_dir }}/ran'}]\n",
    );
    for (change, why) in [
        ("chown nobody plan.json", "belongs to another user"),
        ("chmod 666 plan.json", "other users may write"),
    ] {
        let (code, output) = site.shell(&format!(
            "engine plan -i hosts --out plan.json && {change} && engine apply --yes plan.json"
        ));
        assert!(
            code == 1
                && output.contains(why)
                && site.read("ran").is_empty()
                && !site.path().join("ran").exists(),
            "{output}"
        );
    }
    let (code, output) =
        site.shell("cp plan.json own.json; chmod 600 own.json; engine apply --yes own.json");
    assert!(code == 0 && site.path().join("ran").exists(), "{output}");
    // A playbook is not picked up implicitly from a world-writable directory.
    let (code, output) = site.shell("chmod 1777 .; engine plan -i hosts");
    assert!(code == 1 && output.contains("is in a world-writable directory"), "{output}");
    assert_eq!(site.shell("engine plan -i hosts site.yaml").0, 0);
    // CI systems make their checkouts world-writable, so files that the user owns are accepted.
    assert_eq!(site.shell("chmod 777 .; engine plan -i hosts").0, 0);
    let (code, output) = site.shell(
        "chown nobody site.yaml; engine plan -i hosts; code=$?; chown 0 site.yaml; exit $code",
    );
    assert!(code == 1 && output.contains("is in a world-writable directory"), "{output}");
    // Reports and logs do not follow another user's symlink.
    for line in [
        "graph -i hosts site.yaml -o link",
        "plan -i hosts site.yaml --profile=link",
        "plan -i hosts site.yaml --out link",
    ] {
        let (code, output) =
            site.shell(&format!("echo mine >victim; ln -sfn victim link; chown -h nobody link; engine {line}; grep -x mine victim"));
        assert_eq!(code, 0, "{line}: {output}");
    }
    site.shell("ln -s $(command -v engine) ansible-playbook; ln -sfn victim link; chown -h nobody link; ANSIBLE_LOG_PATH=link ./ansible-playbook -i hosts site.yaml");
    assert_eq!(site.read("victim"), "mine\n");
}

#[test]
fn lost_output_does_not_stop_an_apply_and_is_reported() {
    let site = Site::new(
        "- hosts: all\n  gather_facts: false\n  tasks: [{command: sleep 0.3}, {command: 'touch {{ playbook_dir }}/ran'}]\n",
    );
    for (line, done) in [
        ("engine apply --yes -i hosts 2>/dev/full", true),
        ("engine apply --yes -i hosts >&- 2>&-", true),
        ("engine apply --yes --diff -i hosts >/dev/full 2>&1", true),
        ("set -o pipefail; engine apply --yes -vv -i hosts 2>&1 | head -1", true),
        ("set -o pipefail; engine plan -i hosts | head -1", false),
    ] {
        let _ = std::fs::remove_file(site.path().join("ran"));
        let (code, printed) = site.shell(line);
        assert_eq!((code, site.path().join("ran").exists()), (0, done), "{line}: {printed}");
    }
    site.shell("engine plan -i hosts --out plan.json");
    for command in [
        "plan -i hosts",
        "show plan.json",
        "graph -i hosts",
        "inventory -i hosts",
        "facts -i hosts",
        "modules",
        "history -i hosts",
        "--help",
        "schema",
    ] {
        for output in [">/dev/full", ">&-"] {
            let (code, printed) = site.shell(&format!("engine {command} {output}"));
            assert!(
                code == 1 && printed.contains("standard output cannot be written"),
                "{command} {output}: {code} {printed}"
            );
        }
    }
}

#[test]
#[ignore = "needs script, from util-linux"]
fn closed_terminal_does_not_stop_an_apply() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - shell: touch {{ playbook_dir }}/begun; sleep 1
    - debug: {msg: told to nobody}
    - shell: touch {{ playbook_dir }}/ran
"#,
    );
    let wait = "await() { for _ in $(seq 600); do [ -e $1 ] && return; sleep 0.1; done; exit 9; }";
    let line = "script -qec 'engine apply --yes -i hosts' /dev/null >/dev/null 2>&1 & await begun; kill -9 $!; await ran";
    let (code, output) = site.shell(&format!("{wait}; {line}"));
    assert_eq!(code, 0, "{output}");
}

#[test]
#[ignore = "needs script, from util-linux"]
fn user_is_prompted_even_if_output_is_redirected() {
    let site = Site::new(
        "- hosts: all\n  gather_facts: false\n  tasks: [{command: 'touch {{ playbook_dir }}/ran'}]\n",
    );
    let run_with_answer = |answer: &str, line: &str| {
        let _ = std::fs::remove_file(site.path().join("ran"));
        // `script` runs the command in its own terminal.
        let (_, output) = site
            .shell(&format!("rm -f screen ended; (until grep -qs 'is accepted' screen || [ -e ended ]; do sleep 0.1; done; echo {answer}; \
             until [ -e ended ]; do sleep 0.1; done) \
             | script -qfec '{line}; touch ended' screen"));
        (output.contains("Apply these changes? Only `yes`"), site.path().join("ran").exists())
    };
    for line in [
        "engine apply -i hosts 2>log",
        "engine apply -i hosts >log 2>&1",
        "engine apply -i hosts </dev/null",
    ] {
        assert_eq!(run_with_answer("no", line), (true, false), "{line}");
    }
    assert_eq!(run_with_answer("yes", "engine apply -i hosts 2>log"), (true, true));
    // Without a terminal on any stream, the apply proceeds without asking.
    assert_eq!(run_with_answer("no", "engine apply -i hosts </dev/null >log 2>&1"), (false, true));
}

#[test]
#[ignore = "needs script, from util-linux"]
fn pause_input_without_echo_is_not_shown() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - {pause: {prompt: Token, echo: "{{ shown }}"}, register: typed}
    - assert: {that: typed.user_input | length == 9}
"#,
    );
    for shown in [true, false] {
        let input_script = "until grep -qs Token: screen; do sleep 0.1; done; echo swordfish; until grep -qs 'no changes\\|changed' screen; do sleep 0.1; done";
        let line = format!(
            "rm -f screen; timeout 60 sh -c \"{input_script}\" | script -qfec 'engine apply --yes -i hosts -e shown={shown}' screen"
        );
        let (code, output) = site.shell(&line);
        assert_eq!((code, output.contains("swordfish")), (0, shown), "{output}");
    }
}

#[test]
fn tasks_that_undo_each_other_are_named_and_are_no_drift() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - copy: {content: "a\n", dest: "{{ playbook_dir }}/out"}
    - lineinfile: {path: "{{ playbook_dir }}/out", line: b}
"#,
    );
    assert_eq!(site.shell("engine apply --yes -i hosts").0, 0);
    let (code, output) = site.shell("engine drift -i hosts");
    assert!(code == 0 && output.contains("Drift: none"), "{output}");
    let (code, output) = site.shell("engine plan -i hosts");
    assert!(
        code == 0
            && output
                .contains("`copy` (site.yaml:5) and `lineinfile` (site.yaml:6) undo each other"),
        "{output}"
    );
    let (_, output) = site.shell("engine check -i hosts");
    assert!(output.contains("this task and copy (site.yaml:5) undo each other"), "{output}");
    site.write("out", "theirs\n");
    let (code, output) = site.shell("engine drift -i hosts");
    assert!(code == 2 && output.contains("-theirs"), "{output}");
}

#[test]
fn plans_show_tolerated_failures() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - block:
        - name: Switch
          copy: {src: "{{ playbook_dir }}/nowhere/", dest: "{{ playbook_dir }}/out/", remote_src: true}
      rescue:
        - debug: {msg: went on}
"#,
    );
    let (code, output) = site.shell("engine plan -i hosts --out plan.json 2>/dev/null");
    assert!(
        code == 0
            && output.contains("Switch (site.yaml:")
            && output.contains("rescued: ")
            && output.contains("no changes."),
        "{output}"
    );
    for format in ["markdown", "junit", "html", "json"] {
        let (_, output) = site.shell(&format!("engine show plan.json --format {format}"));
        assert!(output.contains("rescued: "), "{format}: {output}");
    }
}

#[test]
fn changes_left_by_an_ignored_failure_are_planned() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - file: {path: "{{ playbook_dir }}/{{ item }}", state: directory}
      loop: [one, site.yaml/two]
      ignore_errors: true
"#,
    );
    let (code, output) = site.shell("engine plan -i hosts --detailed-exitcode");
    assert!(
        code == 2 && output.contains("ignored: ") && output.contains("1 to create"),
        "{code} {output}"
    );
}

#[test]
#[ignore = "needs root"]
fn failed_task_counts_only_for_its_changes() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - ansible.posix.mount: {path: "{{ playbook_dir }}/disk", src: "{{ playbook_dir }}/site.yaml", fstype: ext4, state: mounted, fstab: "{{ playbook_dir }}/fstab"}
      ignore_errors: true
"#,
    );
    site.write("fstab", "# none\n");
    let (_, output) = site.shell("engine apply --yes -i hosts");
    assert!(
        output.contains("(1 changed), 1 ignored") && output.contains("+ directory"),
        "the mount point is kept: {output}"
    );
    let (_, output) = site.shell("engine apply --yes -i hosts");
    assert!(output.contains("no changes") && site.read("fstab") == "# none\n", "{output}");
}

#[test]
fn the_digest_covers_every_field() {
    let site = Site::new(
        "- hosts: all
  gather_facts: false
  tasks:
    - {command: touch ran}
    - {command: 'true', changed_when: false}
    - copy: {dest: ./out, content: x}",
    );
    assert_eq!(site.shell("engine plan -i hosts site.yaml --out plan.json --policy false").0, 6);
    let original: serde_json::Value = serde_json::from_str(&site.read("plan.json")).unwrap();
    assert!(!site.shell("engine show plan.json").1.contains("was changed"));
    for (field, value) in [
        ("/verdicts/0/passed", true.into()),
        ("/calls/0/grant", "unlisted_tasks".into()),
        ("/calls", serde_json::Value::Null),
        ("/unreported", serde_json::Value::Null),
        ("/digest", serde_json::Value::Null),
    ] {
        let mut plan = original.clone();
        *plan.pointer_mut(field).unwrap() = value;
        site.write("plan.json", &plan.to_string());
        // Showing the plan must not give it a valid digest.
        let (code, output) =
            site.shell("engine show plan.json --format json >shown.json; engine apply shown.json");
        assert!(code == 5 && output.contains("was changed after"), "{field}: {output}");
        assert_eq!(site.shell("engine apply plan.json").0, 5, "{field}");
        assert!(!site.path().join("ran").exists(), "{field}");
    }
}

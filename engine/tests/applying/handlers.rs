//! A notified handler eventually runs, even if the run that notified it failed or was killed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

const SITE: &str = r#"
- name: Web
  hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: "{{ playbook_dir }}/settings", content: "{{ words }}"}
      notify: reload everything
    - command: "{{ then }}"
      changed_when: false
  handlers:
    - name: Reload
      listen: reload everything
      shell: echo reloaded >> {{ playbook_dir }}/log
"#;

fn site() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    std::fs::write(
        directory.path().join("hosts"),
        "web ansible_connection=local\nother ansible_connection=local\n",
    )
    .unwrap();
    directory
}

fn engine(directory: &Path, args: &[&str]) -> Command {
    // Use a separate home directory to isolate the test from this machine's configuration.
    let mut command =
        launcher::isolated(directory, directory.join("home"), directory.join("state"));
    command.args(args).args(["-i", "hosts", "-l", "web"]);
    command
}

fn run(directory: &Path, args: &[&str]) -> String {
    let output = engine(directory, args).output().unwrap();
    launcher::output_text(&output)
}

fn handler_log(directory: &Path) -> String {
    std::fs::read_to_string(directory.join("log")).unwrap_or_default()
}

#[test]
fn a_handler_survives_a_failing_task() {
    let directory = site();
    let directory = directory.path();
    run(directory, &["apply", "-e", "words=one", "-e", "then=false"]);
    assert_eq!(handler_log(directory), "", "the failure came before the handlers");
    let plan = run(directory, &["plan", "-e", "words=one", "-e", "then=true"]);
    assert!(
        plan.contains("echo reloaded >> ") && plan.contains("was notified by an earlier run"),
        "{plan}"
    );
    let other = launcher::engine()
        .args(["plan", "-i", "hosts", "-l", "other", "-e", "words=one", "-e", "then=true"])
        .env("XDG_STATE_HOME", directory.join("state"))
        .current_dir(directory)
        .output()
        .unwrap();
    let other = String::from_utf8_lossy(&other.stdout).into_owned();
    assert!(!other.contains("echo reloaded"), "another host has no pending handlers:\n{other}");
    run(directory, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(handler_log(directory), "reloaded\n");
    run(directory, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(handler_log(directory), "reloaded\n", "the handler runs only once");
    run(directory, &["apply", "-e", "words=two", "-e", "then=true"]);
    assert_eq!(handler_log(directory), "reloaded\nreloaded\n");
    assert!(!directory.join("state/engine/handlers.json").exists(), "no handler is pending");
}

#[test]
fn a_handler_survives_a_killed_run() {
    let directory = site();
    let directory = directory.path();
    let args = ["apply", "-e", "words=one", "-e", "then='sleep 3'"];
    let mut run_to_kill =
        engine(directory, &args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    for _ in 0..600 {
        if directory.join("settings").exists() {
            break;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    run_to_kill.kill().unwrap();
    run_to_kill.wait().unwrap();
    assert_eq!(std::fs::read_to_string(directory.join("settings")).unwrap(), "one");
    assert_eq!(handler_log(directory), "");
    run(directory, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(handler_log(directory), "reloaded\n");
}

#[test]
fn hosts_pause_for_handlers_only_where_one_may_have_been_notified() {
    let directory = site();
    let directory = directory.path();
    let count_flushes = |pre_tasks: &str| {
        let text = SITE
            .replace("gather_facts: false", "gather_facts: true")
            .replace("  tasks:", &format!("  pre_tasks: [{pre_tasks}]\n  tasks:"));
        std::fs::write(directory.join("site.yaml"), text).unwrap();
        run(directory, &["graph"]).matches("run notified handlers\"]").count()
    };
    // Handlers are flushed after the tasks and again at the end of the play.
    assert_eq!([count_flushes(""), count_flushes("{ping: }")], [2, 2]);
    assert_eq!(
        [count_flushes("{ping: , notify: Reload}"), count_flushes("{include_tasks: more.yaml}")],
        [3, 3]
    );
}

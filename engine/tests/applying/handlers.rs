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
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("site.yaml"), SITE).unwrap();
    std::fs::write(
        folder.path().join("hosts"),
        "web ansible_connection=local\nother ansible_connection=local\n",
    )
    .unwrap();
    folder
}

fn engine(folder: &Path, args: &[&str]) -> Command {
    // Use a separate home directory to isolate the test from this machine's configuration.
    let mut command = launcher::isolated(folder, folder.join("home"), folder.join("state"));
    command.args(args).args(["-i", "hosts", "-l", "web"]);
    command
}

fn run(folder: &Path, args: &[&str]) -> String {
    let output = engine(folder, args).output().unwrap();
    launcher::output_text(&output)
}

fn log(folder: &Path) -> String {
    std::fs::read_to_string(folder.join("log")).unwrap_or_default()
}

#[test]
fn a_handler_survives_a_failing_task() {
    let folder = site();
    let folder = folder.path();
    run(folder, &["apply", "-e", "words=one", "-e", "then=false"]);
    assert_eq!(log(folder), "", "the failure came before the handlers");
    let plan = run(folder, &["plan", "-e", "words=one", "-e", "then=true"]);
    assert!(
        plan.contains("echo reloaded >> ") && plan.contains("was notified by an earlier run"),
        "{plan}"
    );
    let other = launcher::engine()
        .args(["plan", "-i", "hosts", "-l", "other", "-e", "words=one", "-e", "then=true"])
        .env("XDG_STATE_HOME", folder.join("state"))
        .current_dir(folder)
        .output()
        .unwrap();
    let other = String::from_utf8_lossy(&other.stdout).into_owned();
    assert!(!other.contains("echo reloaded"), "another host has no pending handlers:\n{other}");
    run(folder, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(log(folder), "reloaded\n");
    run(folder, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(log(folder), "reloaded\n", "the handler runs only once");
    run(folder, &["apply", "-e", "words=two", "-e", "then=true"]);
    assert_eq!(log(folder), "reloaded\nreloaded\n");
    assert!(!folder.join("state/engine/handlers.json").exists(), "no handler is pending");
}

#[test]
fn a_handler_survives_a_killed_run() {
    let folder = site();
    let folder = folder.path();
    let args = ["apply", "-e", "words=one", "-e", "then='sleep 60'"];
    let mut run_to_kill =
        engine(folder, &args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    for _ in 0..600 {
        if folder.join("settings").exists() {
            break;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    run_to_kill.kill().unwrap();
    run_to_kill.wait().unwrap();
    assert_eq!(std::fs::read_to_string(folder.join("settings")).unwrap(), "one");
    assert_eq!(log(folder), "");
    run(folder, &["apply", "-e", "words=one", "-e", "then=true"]);
    assert_eq!(log(folder), "reloaded\n");
}

#[test]
fn hosts_pause_for_handlers_only_where_one_may_have_been_notified() {
    let folder = site();
    let folder = folder.path();
    let play = |before: &str| {
        let text = SITE
            .replace("gather_facts: false", "gather_facts: true")
            .replace("  tasks:", &format!("  pre_tasks: [{before}]\n  tasks:"));
        std::fs::write(folder.join("site.yaml"), text).unwrap();
        run(folder, &["graph"]).matches("run notified handlers\"]").count()
    };
    // Handlers are flushed after the tasks and again at the end of the play.
    assert_eq!([play(""), play("{ping: }")], [2, 2]);
    assert_eq!([play("{ping: , notify: Reload}"), play("{include_tasks: more.yaml}")], [3, 3]);
}

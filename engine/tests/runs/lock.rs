//! Only one run at a time changes a host. Other runs wait and report who holds the lock.

use super::local::{LocalProject, children_of, wait_for_exit};
use crate::support::launcher::{send_signal, wait_for_stderr};
use std::process::Child;

/// Both hosts are the same machine, so this also checks that a run does not wait for itself. The
/// run blocks until its `gate` file exists.
const SITE: &str = r#"
- name: Web
  hosts: all
  gather_facts: false
  tasks:
    - shell: echo {{ who }} begins >> log; touch begun; while [ ! -e {{ gate }} ]; do sleep 0.1; done; echo {{ who }} ends >> log
      args: {chdir: "{{ playbook_dir }}"}
      when: inventory_hostname == 'web'
    - copy: {dest: "{{ playbook_dir }}/{{ inventory_hostname }}", content: "{{ who }}"}
"#;

fn site() -> LocalProject {
    LocalProject::new("[nodes]\nweb\ndb", &[("site.yaml", SITE)])
}

/// Starts a run and waits until it blocks at its gate.
fn start_blocked_run(directory: &LocalProject) -> Child {
    let first =
        directory.start(&["apply", "--yes", "--project", "shop", "-e", "who=first gate=open"]);
    directory.wait_for("begun");
    first
}

#[test]
fn a_second_run_waits_for_the_first() {
    let directory = &site();
    let first = start_blocked_run(directory);
    let second = ["-e", "who=second gate=."];
    let (code, output) = wait_for_exit(
        directory.start(&[&["apply", "--yes", "--lock-timeout", "0"], &second[..]].concat()),
    );
    assert_eq!(code, Some(4), "{output}");
    assert!(
        output.contains("still being changed by me@") && output.contains("project shop"),
        "{output}"
    );
    assert_ne!(directory.read("db"), "second");
    let (code, output) = wait_for_exit(directory.start(&[&["plan"], &second[..]].concat()));
    assert_eq!(code, Some(0), "read-only commands do not wait for the lock:\n{output}");

    let mut waiting = directory.start(&[&["apply", "--yes"], &second[..]].concat());
    wait_for_stderr(&mut waiting, "waiting for web: me@");
    directory.write("open", "");
    let (code, output) = wait_for_exit(waiting);
    assert_eq!(code, Some(0), "{output}");
    assert_eq!(wait_for_exit(first).0, Some(0));
    assert_eq!(directory.read("log"), "first begins\nfirst ends\nsecond begins\nsecond ends\n");
    assert!(!directory.path("state/engine/lock.json").exists(), "nothing is left behind");
}

#[test]
fn lock_of_a_killed_run_is_released() {
    let directory = &site();
    let mut first = start_blocked_run(directory);
    // Stop the controller first, so that it does not move on to the next host when its agent dies.
    send_signal("-STOP", first.id());
    let agents = children_of(first.id());
    assert!(!agents.is_empty());
    agents.into_iter().for_each(|agent| send_signal("-KILL", agent));
    first.kill().unwrap();
    first.wait().unwrap();
    assert!(
        directory.read("state/engine/lock.json").contains("shop"),
        "the killed process could not clean up"
    );
    let (code, output) = wait_for_exit(directory.start(&[
        "apply",
        "--yes",
        "--lock-timeout",
        "0",
        "-e",
        "who=second gate=.",
    ]));
    assert_eq!(code, Some(0), "{output}");
}

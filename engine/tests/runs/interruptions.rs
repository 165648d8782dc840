//! Interrupted runs: what they print, what keeps running, and the state that the next run finds.

use super::local::{LocalProject, children_of, wait_for_exit};
use crate::support::launcher::{self, send_signal, wait_for_stderr};
use std::time::Duration;

/// A fake package manager that keeps printing until the file `finish` exists.
const SLOW_PACKAGE_MANAGER: &str = "#!/bin/sh\n[ \"$1\" = ci ] || exit 0\ntouch $HOME/begun\nuntil [ -e $HOME/finish ] || [ ! -d $HOME ]; do sleep 0.1; echo working; done\necho done >>$HOME/log\n";

const SITE: &str = r#"
- name: Web
  hosts: all
  gather_facts: false
  tasks:
    - name: Packages
      npm: {path: "{{ playbook_dir }}", ci: true, executable: "{{ playbook_dir }}/slow"}
      notify: Reload
    - name: After
      shell: echo after >>$HOME/log
  handlers:
    - name: Reload
      shell: echo reloaded >>$HOME/log
"#;

fn site() -> LocalProject {
    let directory =
        LocalProject::new("web", &[("site.yaml", SITE), ("slow", SLOW_PACKAGE_MANAGER)]);
    std::fs::set_permissions(
        directory.path("slow"),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    directory
}

#[test]
fn package_manager_finishes_however_the_run_ends() {
    for signal in ["-TERM", "-KILL", "agent"] {
        let directory = site();
        let run = directory.start(&["apply", "--yes"]);
        directory.wait_for("begun");
        if signal == "agent" {
            // Stop the controller first, so that it cannot react to its agent's death.
            send_signal("-STOP", run.id());
            children_of(run.id()).into_iter().for_each(|agent| send_signal("-KILL", agent));
            send_signal("-KILL", run.id());
        } else {
            send_signal(signal, run.id());
        }
        let (code, output) = wait_for_exit(run);
        if signal == "-TERM" {
            assert_eq!(code, Some(130), "{output}");
            let wanted = [
                "Terminated by SIGTERM",
                "Not done:",
                "from `Packages` on",
                "`--resume` continues",
            ];
            assert!(wanted.iter().all(|part| output.contains(part)), "{output}");
        }
        assert_eq!(directory.read("log"), "", "the task is still running");
        let mut resumed = directory.start(&["apply", "--yes", "--resume"]);
        wait_for_stderr(&mut resumed, "waiting for web");
        wait_for_stderr(&mut resumed, "is still running, although that run has ended");
        directory.write("finish", "");
        let (code, output) = wait_for_exit(resumed);
        assert_eq!(code, Some(0), "{signal}: {output}");
        // The task is not repeated if the agent was able to record its result.
        let times = if signal == "agent" { 2 } else { 1 };
        assert_eq!(
            directory.read("log"),
            format!("{}after\nreloaded\n", "done\n".repeat(times)),
            "{signal}: {output}"
        );
        assert!(!directory.path("state/engine/lock.json").exists(), "nothing is left behind");
    }
}

#[test]
fn detached_run_outlives_its_terminal() {
    let directory = site();
    let mut run = std::process::Command::new("nohup");
    run.arg(launcher::ENGINE)
        .args(["apply", "--yes", "-i", "hosts"])
        .current_dir(directory.path(""));
    run.env("HOME", directory.path(""))
        .env("XDG_STATE_HOME", directory.path("state"))
        .stdin(std::process::Stdio::null());
    let run = run
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    directory.wait_for("begun");
    send_signal("-HUP", run.id());
    directory.write("finish", "");
    let (code, output) = wait_for_exit(run);
    assert_eq!(
        (code, directory.read("log").as_str()),
        (Some(0), "done\nafter\nreloaded\n"),
        "{output}"
    );
}

#[test]
fn handlers_of_a_live_run_are_not_taken_over() {
    let tasks = "    - copy: {dest: '{{ playbook_dir }}/conf', content: x}\n      notify: Reload\n    - command: sleep 1.5\n      changed_when: \
                 false\n  handlers:\n    - name: Reload\n      shell: echo reloaded >>{{ playbook_dir }}/log\n";
    let directory = LocalProject::new(
        "web",
        &[("site.yaml", &format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"))],
    );
    let first = directory.start(&["apply", "--yes"]);
    directory.wait_for("conf");
    let others = [directory.start(&["apply", "--yes"]), directory.start(&["apply", "--yes"])];
    for run in others.into_iter().chain([first]) {
        let (code, output) = wait_for_exit(run);
        assert_eq!(code, Some(0), "{output}");
    }
    assert_eq!(directory.read("log"), "reloaded\n");
}

#[test]
fn temporary_files_of_a_killed_run_are_removed() {
    let tasks = "    - lineinfile: {path: '{{ playbook_dir }}/conf.d/long', line: last}\n    - copy: {dest: '{{ playbook_dir }}/x', content: x}\n";
    let directory = LocalProject::new(
        "web",
        &[("site.yaml", &format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"))],
    );
    std::fs::create_dir(directory.path("conf.d")).unwrap();
    let text = "a line of a long file\n".repeat(3 << 20);
    std::fs::write(directory.path("conf.d/long"), &text).unwrap();
    let names = || {
        std::fs::read_dir(directory.path("conf.d"))
            .unwrap()
            .flatten()
            .map(|entry| entry.file_name())
            .collect::<Vec<_>>()
    };
    let mut run = directory.start(&["apply", "--yes"]);
    while names().len() < 2 {
        assert!(run.try_wait().unwrap().is_none(), "the task finished too soon");
        std::thread::sleep(Duration::from_millis(2));
    }
    send_signal("-STOP", run.id());
    children_of(run.id()).into_iter().for_each(|agent| send_signal("-KILL", agent));
    send_signal("-KILL", run.id());
    wait_for_exit(run);
    assert_eq!(names().len(), 2, "the killed process could not clean up");
    // Leftovers are removed even if the file is already correct.
    std::fs::write(directory.path("conf.d/long"), text + "last\n").unwrap();
    directory.engine(0, &["apply", "--yes"]);
    assert_eq!(names(), ["long"]);
    assert!(!directory.path("state/engine/temporary").exists());
}

#[test]
#[ignore = "needs ssh"]
fn unreachable_host_is_not_assumed_complete() {
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: echo once >>$HOME/log\n    - shell: test -e $HOME/open\n";
    let directory = LocalProject::new("web", &[("site.yaml", site)]);
    directory.engine(3, &["apply", "--yes"]);
    let hosts = directory.read("hosts");
    // Nothing listens on this port.
    let down = "down ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=9\n";
    directory.write("hosts", down);
    let output = directory.engine(4, &["apply", "--yes", "--resume"]);
    assert!(
        output.contains("refused the connection")
            && ["broke off", "exited unexpectedly", "attempt was interrupted"]
                .iter()
                .all(|text| !output.contains(text)),
        "{output}"
    );
    directory.write("open", "");
    directory.write("hosts", &hosts.replace("web\n", &format!("web\n{down}")));
    directory.engine(4, &["apply", "--yes", "--resume"]);
    assert_eq!(directory.read("log"), "once\n", "reachable hosts continue");
    std::thread::sleep(Duration::from_millis(10));
    directory.write("hosts", &hosts);
    directory.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(directory.read("log"), "once\n");
}

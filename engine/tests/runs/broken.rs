//! Interrupted runs: what they print, what keeps running, and the state that the next run finds.

use super::local::{Folder, children_of, send, wait_for_exit};
use crate::support::launcher;
use std::time::Duration;

/// A slow fake package manager.
const SLOW: &str = "#!/bin/sh\n[ \"$1\" = ci ] || exit 0\ntouch $HOME/begun\nfor i in 1 2 3 4 5 6 7 8 9 10 11 12; do sleep 0.25; echo $i; done\necho done >>$HOME/log\n";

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

fn site() -> Folder {
    let folder = Folder::new("web", &[("site.yaml", SITE), ("slow", SLOW)]);
    std::fs::set_permissions(
        folder.path("slow"),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    folder
}

#[test]
fn package_manager_finishes_however_the_run_ends() {
    for signal in ["-TERM", "-KILL", "agent"] {
        let folder = site();
        let run = folder.start(&["apply", "--yes"]);
        folder.wait_for("begun");
        if signal == "agent" {
            // Stop the controller first, so that it cannot react to its agent's death.
            send("-STOP", run.id());
            children_of(run.id()).into_iter().for_each(|agent| send("-KILL", agent));
            send("-KILL", run.id());
        } else {
            send(signal, run.id());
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
        assert_eq!(folder.read("log"), "", "the task is still running");
        let output = folder.engine(0, &["apply", "--yes", "--resume"]);
        assert!(
            output.contains("waiting for web")
                && output.contains("is still running, although that run has ended"),
            "{signal}: {output}"
        );
        // The task is not repeated if the agent was able to record its result.
        let times = if signal == "agent" { 2 } else { 1 };
        assert_eq!(
            folder.read("log"),
            format!("{}after\nreloaded\n", "done\n".repeat(times)),
            "{signal}: {output}"
        );
        assert!(!folder.path("state/engine/lock.json").exists(), "nothing is left behind");
    }
}

#[test]
fn detached_run_outlives_its_terminal() {
    let folder = site();
    let mut run = std::process::Command::new("nohup");
    run.arg(launcher::ENGINE).args(["apply", "--yes", "-i", "hosts"]).current_dir(folder.path(""));
    run.env("HOME", folder.path(""))
        .env("XDG_STATE_HOME", folder.path("state"))
        .stdin(std::process::Stdio::null());
    let run = run
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    folder.wait_for("begun");
    send("-HUP", run.id());
    let (code, output) = wait_for_exit(run);
    assert_eq!(
        (code, folder.read("log").as_str()),
        (Some(0), "done\nafter\nreloaded\n"),
        "{output}"
    );
}

#[test]
fn handlers_of_a_live_run_are_not_taken_over() {
    let tasks = "    - copy: {dest: '{{ playbook_dir }}/conf', content: x}\n      notify: Reload\n    - command: sleep 1.5\n      changed_when: \
                 false\n  handlers:\n    - name: Reload\n      shell: echo reloaded >>{{ playbook_dir }}/log\n";
    let folder = Folder::new(
        "web",
        &[("site.yaml", &format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"))],
    );
    let first = folder.start(&["apply", "--yes"]);
    folder.wait_for("conf");
    let others = [folder.start(&["apply", "--yes"]), folder.start(&["apply", "--yes"])];
    for run in others.into_iter().chain([first]) {
        let (code, output) = wait_for_exit(run);
        assert_eq!(code, Some(0), "{output}");
    }
    assert_eq!(folder.read("log"), "reloaded\n");
}

#[test]
fn temporary_files_of_a_killed_run_are_removed() {
    let tasks = "    - lineinfile: {path: '{{ playbook_dir }}/conf.d/long', line: last}\n    - copy: {dest: '{{ playbook_dir }}/x', content: x}\n";
    let folder = Folder::new(
        "web",
        &[("site.yaml", &format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"))],
    );
    std::fs::create_dir(folder.path("conf.d")).unwrap();
    let text = "a line of a long file\n".repeat(3 << 20);
    std::fs::write(folder.path("conf.d/long"), &text).unwrap();
    let names = || {
        std::fs::read_dir(folder.path("conf.d"))
            .unwrap()
            .flatten()
            .map(|entry| entry.file_name())
            .collect::<Vec<_>>()
    };
    let mut run = folder.start(&["apply", "--yes"]);
    while names().len() < 2 {
        assert!(run.try_wait().unwrap().is_none(), "the task finished too soon");
        std::thread::sleep(Duration::from_millis(2));
    }
    send("-STOP", run.id());
    children_of(run.id()).into_iter().for_each(|agent| send("-KILL", agent));
    send("-KILL", run.id());
    wait_for_exit(run);
    assert_eq!(names().len(), 2, "the killed process could not clean up");
    // Leftovers are removed even if the file is already correct.
    std::fs::write(folder.path("conf.d/long"), text + "last\n").unwrap();
    folder.engine(0, &["apply", "--yes"]);
    assert_eq!(names(), ["long"]);
    assert!(!folder.path("state/engine/temporary").exists());
}

#[test]
fn unreachable_host_is_not_assumed_complete() {
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: echo once >>$HOME/log\n    - shell: test -e $HOME/open\n";
    let folder = Folder::new("web", &[("site.yaml", site)]);
    folder.engine(3, &["apply", "--yes"]);
    let hosts = folder.read("hosts");
    // Nothing listens on this port.
    let down = "down ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=9\n";
    folder.write("hosts", down);
    let output = folder.engine(4, &["apply", "--yes", "--resume"]);
    assert!(
        output.contains("refused the connection")
            && ["broke off", "exited unexpectedly", "attempt was interrupted"]
                .iter()
                .all(|text| !output.contains(text)),
        "{output}"
    );
    folder.write("open", "");
    folder.write("hosts", &hosts.replace("web\n", &format!("web\n{down}")));
    folder.engine(4, &["apply", "--yes", "--resume"]);
    assert_eq!(folder.read("log"), "once\n", "reachable hosts continue");
    std::thread::sleep(Duration::from_millis(10));
    folder.write("hosts", &hosts);
    folder.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(folder.read("log"), "once\n");
}

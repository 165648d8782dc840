//! Resuming an interrupted run: completed tasks are not repeated, and the end result is the same.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

struct Site(tempfile::TempDir);

impl Site {
    fn new(playbook: &str) -> Site {
        let directory = Site(tempfile::tempdir().unwrap());
        directory.write("site.yaml", playbook);
        directory.write("hosts", "a ansible_connection=local\nb ansible_connection=local\n");
        std::fs::create_dir(directory.path("out")).unwrap();
        directory
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn command(&self, args: &[&str]) -> Command {
        let home: &Path = self.0.path();
        let mut command = launcher::isolated(home, home, home.join("state"));
        command.args(args).env("ANSIBLE_INVENTORY", "hosts").stdin(Stdio::null());
        command
    }

    fn engine(&self, code: i32, args: &[&str]) -> String {
        launcher::run(&mut self.command(args), code)
    }

    /// Starts an apply and waits until it has created `file`.
    fn start_apply_until(&self, file: &str) -> Child {
        let mut run = self
            .command(&["apply", "--yes"])
            .stderr(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let was_created = (0..6000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            self.path(file).exists()
        });
        if !was_created {
            let _ = run.kill();
            panic!("the run did not create {file}: {:?}", run.wait());
        }
        run
    }

    /// Lists the run state files stored on the hosts.
    fn state_files(&self) -> Vec<PathBuf> {
        let all = std::fs::read_dir(self.path("state/engine/runs"))
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        all.collect()
    }
}

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/{{ inventory_hostname }}"}
  tasks:
    - name: Once
      shell: echo once >> {{ out }}.log; date +%N
      register: once
    - name: Settings
      copy: {dest: "{{ out }}.conf", content: "{{ once.stdout }}\n"}
      register: settings
      notify: Reload
    - name: Missing
      command: cat {{ out }}.none
      register: missing
      failed_when: false
    - name: Make it
      shell: "echo made >> {{ out }}.log; touch {{ out }}.none"
      when: missing.rc != 0
    - name: Scratch
      copy: {dest: "{{ out }}.scratch", content: x}
    - name: Use it
      shell: cat {{ out }}.scratch >> {{ out }}.log
    - name: Away
      file: {path: "{{ out }}.scratch", state: absent}
    - block:
        - name: Broken
          shell: echo broken >> {{ out }}.log; exit 1
      rescue:
        - name: Mended
          shell: echo mended >> {{ out }}.log
    - name: Door
      shell: "echo tried >> {{ out }}.log; test -e {{ playbook_dir }}/open || test {{ inventory_hostname }} = b"
    - name: Build
      shell: "echo built >> {{ out }}.log"
      when: settings is changed
  handlers:
    - name: Reload
      shell: "echo reloaded >> {{ out }}.log"
"#;

#[test]
fn resume_after_a_failure_repeats_nothing() {
    let site = Site::new(SITE);
    site.engine(1, &["apply", "--yes", "--resume"]);
    let output = site.engine(3, &["apply", "--yes"]);
    assert!(output.contains("Not done:\n  a  `Build`; the handler `Reload`\n"), "{output}");
    assert!(output.contains("`--resume` retries the failed tasks"), "{output}");
    let settings = site.read("out/a.conf");
    let plan = site.engine(0, &["apply", "--resume", "-C"]);
    assert!(
        !plan.contains("Once")
            && !plan.contains("Settings")
            && plan.contains("Door")
            && plan.contains("Build"),
        "{plan}"
    );
    site.engine(3, &["apply", "--yes", "--resume"]);
    site.write("open", "");
    let output = site.engine(0, &["apply", "--yes", "--resume"]);
    assert!(!output.contains("Not done"), "{output}");
    let log = site.read("out/a.log");
    assert_eq!(log, "once\nmade\nxbroken\nmended\ntried\ntried\ntried\nbuilt\nreloaded\n");
    assert_eq!(
        site.read("out/b.log"),
        "once\nmade\nxbroken\nmended\ntried\nbuilt\nreloaded\n",
        "this host had not failed"
    );
    assert_eq!(site.read("out/a.conf"), settings, "a command's output is restored");
    assert!(!site.path("out/a.scratch").exists());
    assert_eq!(site.state_files(), Vec::<PathBuf>::new(), "nothing is left to resume");
    let output = site.engine(1, &["apply", "--yes", "--resume"]);
    assert!(output.contains("was interrupted on these hosts"), "{output}");
}

#[test]
fn resume_redoes_changed_resources_and_honours_playbook_edits() {
    let site = Site::new(SITE);
    site.engine(3, &["apply", "--yes", "-l", "a"]);
    site.write("out/a.conf", "somebody's\n");
    site.write("open", "");
    site.engine(0, &["apply", "--yes", "--resume", "-l", "a"]);
    assert!(site.read("out/a.conf").trim().parse::<u64>().is_ok(), "{}", site.read("out/a.conf"));
    assert_eq!(site.read("out/a.log").matches("once").count(), 1);

    std::fs::remove_file(site.path("open")).unwrap();
    site.write("out/a.log", "");
    site.engine(3, &["apply", "--yes", "-l", "a"]);
    site.write("site.yaml", &SITE.replace("content: x", "content: y").replace("exit 1", "exit 0"));
    site.write("open", "");
    let output = site.engine(3, &["apply", "--yes", "--resume", "-l", "a"]);
    assert!(output.contains("failed  a  Use it") && output.contains("cannot resume"), "{output}");
    assert_eq!(site.read("out/a.scratch"), "y");
    assert_eq!(site.read("out/a.log"), "once\nxbroken\nmended\ntried\n");
}

const SLOW_PLAYBOOK: &str = r#"
- hosts: a
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/"}
  tasks:
    - name: First
      shell: echo first >> {{ out }}log
    - name: Key
      shell: "echo {{ pin }}-$RANDOM$$ | tee {{ out }}key"
      register: key
      no_log: true
    - name: Wait
      shell: "touch {{ out }}waits; sleep 2; echo waited >> {{ out }}log"
    - name: Last
      copy: {dest: "{{ out }}last", content: "{{ key.stdout }}"}
      no_log: true
"#;

#[test]
fn interrupted_run_stops_its_programs_and_resumes() {
    let site = Site::new(SLOW_PLAYBOOK);
    site.write("hosts", "a ansible_connection=local pin=c4nary\n");
    let run = site.start_apply_until("out/waits");
    launcher::send_signal("-INT", run.id());
    let output = run.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(130), "{printed}");
    assert!(printed.contains("Not done:\n  a  `Last`\n"), "{printed}");
    assert_eq!(site.read("out/log"), "first\nwaited\n");
    let stored_state: Vec<u8> =
        site.state_files().iter().flat_map(|file| std::fs::read(file).unwrap()).collect();
    assert!(
        !stored_state.is_empty() && !String::from_utf8_lossy(&stored_state).contains("c4nary"),
        "secrets are encrypted"
    );
    site.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(site.read("out/log"), "first\nwaited\n");
    assert_eq!(site.read("out/last"), site.read("out/key").trim_end());
}

#[test]
fn reads_ahead_of_an_interrupted_task_are_repeated() {
    let site = Site::new(
        r#"
- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: out/shared, content: x, validate: "sh -c 'test -e open || { sleep 1; touch out/waits; sleep 60; }' %s"}
      when: inventory_hostname == 'a'
    - stat: {path: out/shared}
      register: shared
    - copy: {dest: "out/{{ inventory_hostname }}", content: "exists: {{ shared.stat.exists }}"}
"#,
    );
    let mut run = site.start_apply_until("out/waits");
    run.kill().unwrap();
    run.wait().unwrap();
    site.write("open", "");
    site.engine(0, &["apply", "--yes", "--resume", "--lock-timeout", "30"]);
    assert_eq!([site.read("out/a"), site.read("out/b")], ["exists: True", "exists: True"]);
}

#[test]
fn second_interrupt_exits_immediately_and_killed_run_resumes() {
    let site = Site::new(&SLOW_PLAYBOOK.replace("sleep 2", "sleep 60"));
    site.write("hosts", "a ansible_connection=local pin=1\n");
    let mut run = site.start_apply_until("out/waits");
    launcher::send_signal("-INT", run.id());
    launcher::wait_for_stderr(&mut run, "Interrupt again");
    launcher::send_signal("-INT", run.id());
    let output = run.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    assert!(String::from_utf8_lossy(&output.stdout).contains("`--resume` continues"), "{output:?}");

    // A command outlives a killed controller, and is not repeated.
    site.write("site.yaml", SLOW_PLAYBOOK);
    std::fs::remove_file(site.path("out/waits")).unwrap();
    let mut run = site.command(&["apply", "--yes", "--resume"]).spawn().unwrap();
    while !site.path("out/waits").exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    run.kill().unwrap();
    run.wait().unwrap();
    site.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(site.read("out/log"), "first\nwaited\n");
    let history = site.engine(0, &["history"]);
    assert!(history.contains("partial"), "killed runs are listed too: {history}");
}

#[test]
fn async_jobs_and_retries_are_resumed() {
    let site = Site::new(
        r#"
- hosts: a
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/"}
  tasks:
    - name: Job
      shell: "echo began >> {{ out }}log; sleep 3; echo ended >> {{ out }}log"
      async: 60
      poll: 1
    - name: Tries
      shell: "echo try >> {{ out }}log; test $(grep -c try {{ out }}log) -gt 2"
      register: tries
      until: tries.rc == 0
      retries: 1
      delay: 0
    - copy: {dest: "{{ out }}tries", content: "{{ tries.rc }}"}
"#,
    );
    let mut run = site.start_apply_until("out/log");
    run.kill().unwrap();
    run.wait().unwrap();
    site.engine(3, &["apply", "--yes", "--resume"]);
    assert_eq!(site.read("out/log"), "began\nended\ntry\ntry\n", "the job kept running");
    site.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(site.read("out/log"), "began\nended\ntry\ntry\ntry\n");
    assert_eq!(site.read("out/tries"), "0");
}

#[test]
fn handlers_survive_repeated_steps() {
    let site = Site::new(SITE);
    site.engine(3, &["apply", "--yes", "-l", "a"]);
    // After the edited task, `Settings` runs again and finds its file already correct.
    let (start, rest) = SITE.split_once("    - name: Missing").unwrap();
    let (_, door) = rest.split_once("    - name: Door").unwrap();
    let edited = start.replace("date +%N", "cat {{ out }}.conf");
    site.write("site.yaml", &format!("{edited}    - name: Door{door}"));
    site.write("open", "");
    site.engine(0, &["apply", "--yes", "--resume", "-l", "a"]);
    assert_eq!(site.read("out/a.log").matches("reloaded").count(), 1, "{}", site.read("out/a.log"));
    site.engine(0, &["apply", "--yes", "-l", "a"]);
    assert_eq!(
        site.read("out/a.log").matches("reloaded").count(),
        1,
        "the handler is no longer pending"
    );
}

const HANDLERS_PLAYBOOK: &str = r#"
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out/{{ inventory_hostname }}"}
  tasks:
    - copy: {content: x, dest: "{{ out }}.conf"}
      notify: [First, Second]
  handlers:
    - name: First
      shell: echo first >> {{ out }}.log
    - name: Second
      shell: test -e {{ playbook_dir }}/open && echo second >> {{ out }}.log
"#;

#[test]
fn handlers_run_once_if_interrupted_among_them() {
    let site = Site::new(HANDLERS_PLAYBOOK);
    site.engine(3, &["apply", "--yes", "-l", "a"]);
    site.write("open", "");
    site.engine(0, &["apply", "--yes", "--resume", "-l", "a"]);
    assert_eq!(site.read("out/a.log"), "first\nsecond\n");
}

#[test]
fn handlers_that_were_flushed_before_the_run_was_killed_do_not_run_again() {
    let after = "    - meta: flush_handlers\n    - shell: test -e {{ playbook_dir }}/open || { touch {{ out }}.begun; sleep 3; }\n  handlers:";
    let site = Site::new(
        &HANDLERS_PLAYBOOK
            .replace("  handlers:", after)
            .replace("test -e {{ playbook_dir }}/open && ", ""),
    );
    let mut run = site.start_apply_until("out/a.begun");
    run.kill().unwrap();
    run.wait().unwrap();
    site.write("open", "");
    site.engine(0, &["apply", "--yes", "--resume"]);
    assert_eq!(site.read("out/a.log"), "first\nsecond\n");
}

#[test]
fn a_saved_plan_is_resumed() {
    let site = Site::new(SITE);
    site.engine(0, &["plan", "--out", "plan.json"]);
    site.engine(3, &["apply", "plan.json"]);
    assert!(site.engine(5, &["apply", "plan.json"]).contains("`--resume` continues"));
    site.write("open", "");
    site.engine(0, &["apply", "--resume", "plan.json"]);
    assert_eq!(
        site.read("out/a.log"),
        "once\nmade\nxbroken\nmended\ntried\ntried\nbuilt\nreloaded\n"
    );
}

#[test]
fn a_saved_plan_is_resumed_within_its_handlers() {
    let flush = "    - meta: flush_handlers\n  handlers:";
    let site = Site::new(&HANDLERS_PLAYBOOK.replace("  handlers:", flush));
    site.engine(0, &["plan", "--out", "plan.json"]);
    site.engine(3, &["apply", "plan.json"]);
    site.write("open", "");
    site.engine(0, &["apply", "--resume", "plan.json"]);
    assert_eq!(site.read("out/a.log"), "first\nsecond\n");
}

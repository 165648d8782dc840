//! A temporary project with local hosts and its own home directory, isolated from the machine's
//! configuration.

use crate::support::launcher;
use std::path::PathBuf;
use std::process::{Child, Output, Stdio};
use std::time::{Duration, Instant};

pub(crate) struct LocalProject(pub(crate) tempfile::TempDir);

impl LocalProject {
    /// Creates a project with these hosts, all local, and these files.
    pub(crate) fn new(hosts: &str, files: &[(&str, &str)]) -> LocalProject {
        let directory = LocalProject(tempfile::tempdir().unwrap());
        directory.write("hosts", &format!("{hosts}\n[all:vars]\nansible_connection=local\n"));
        files.iter().for_each(|(name, text)| directory.write(name, text));
        directory
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Waits until the file exists.
    pub(crate) fn wait_for(&self, name: &str) {
        for _ in 0..1500 {
            if self.path(name).exists() {
                return;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        panic!("{name} took too long");
    }

    /// Starts `engine`. Saved plans need no `-i`, because they record their inventory.
    pub(crate) fn start(&self, args: &[&str]) -> Child {
        self.command(args).spawn().unwrap()
    }

    pub(crate) fn command(&self, args: &[&str]) -> std::process::Command {
        let home = self.0.path();
        let mut command = launcher::isolated(home, home, self.path("state"));
        command.args(args).env("USER", "me");
        if args[0] != "serve"
            && !args.iter().any(|arg| arg.ends_with(".json") && args.contains(&"apply"))
        {
            command.args(["-i", "hosts"]);
        }
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs `engine`, asserts its exit code and returns its output.
    pub(crate) fn engine(&self, code: i32, args: &[&str]) -> String {
        let (exit_code, output) = wait_for_exit(self.start(args));
        assert_eq!(exit_code, Some(code), "{args:?}: {output}");
        output
    }
}

/// Waits for a process and returns its exit code and output.
pub(crate) fn wait_for_exit(child: Child) -> (Option<i32>, String) {
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    (
        status.code(),
        String::from_utf8_lossy(&stdout).into_owned() + &String::from_utf8_lossy(&stderr),
    )
}

/// Returns the child processes of `process`, which are its agents.
pub(crate) fn children_of(process: u32) -> Vec<u32> {
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).unwrap();
    let children = |thread: std::fs::DirEntry| {
        std::fs::read_to_string(thread.path().join("children")).unwrap_or_default()
    };
    let children: Vec<String> = threads.flatten().map(children).collect();
    children
        .iter()
        .flat_map(|list| list.split_whitespace())
        .filter_map(|child| child.parse().ok())
        .collect()
}

#[test]
fn large_files_are_fetched_in_pieces() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name);
    let large_content: Vec<u8> = (0..20 << 20).map(|at: u32| (at >> 6) as u8).collect();
    std::fs::write(at("much"), &large_content).unwrap();
    std::fs::write(at("little"), "x").unwrap();
    let task = |name: &str| {
        format!(
            "    - fetch: {{src: {0}/{name}, dest: {0}/got/, flat: true}}\n",
            dir.path().display()
        )
    };
    let tasks = task("much") + &task("little");
    std::fs::write(
        at("site.yaml"),
        format!("- hosts: localhost\n  gather_facts: false\n  tasks:\n{tasks}"),
    )
    .unwrap();
    let run = |command: &[&str]| {
        let mut program = launcher::engine();
        program
            .args(command)
            .arg("site.yaml")
            .current_dir(dir.path())
            .env("HOME", dir.path())
            .env("XDG_STATE_HOME", dir.path().join("state"));
        let output = program.stdin(std::process::Stdio::null()).output().unwrap();
        let printed = launcher::output_text(&output);
        assert!(output.status.success(), "{printed}");
        printed
    };
    assert!(run(&["plan"]).contains("2 to create") && !at("got").exists());
    run(&["apply", "--yes"]);
    assert!(
        std::fs::read(at("got/much")).unwrap() == large_content
            && std::fs::read_to_string(at("got/little")).unwrap() == "x"
    );
    assert!(run(&["apply", "--yes"]).contains("no changes"));
    std::fs::write(at("got/much"), "else").unwrap();
    std::fs::set_permissions(at("got/much"), std::os::unix::fs::PermissionsExt::from_mode(0o600))
        .unwrap();
    run(&["apply", "--yes"]);
    assert!(std::fs::read(at("got/much")).unwrap() == large_content);
    let mode = std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(at("got/much")).unwrap());
    assert_eq!(mode & 0o777, 0o600, "the permissions are unchanged");
    assert_eq!(std::fs::read_dir(at("got")).unwrap().count(), 2, "nothing else is left there");
}

#[test]
fn plan_waits_briefly_if_an_apply_would_wait() {
    let until = "    - stat: {path: '{{ playbook_dir }}/there'}\n      register: seen\n      until: seen.stat.exists\n      retries: 60\n      \
                 delay: 1\n      failed_when: not seen.stat.exists\n";
    let change = "    - copy: {content: x, dest: '{{ playbook_dir }}/new'}\n";
    let site = |tasks: &str| format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}");
    let directory = LocalProject::new(
        "here",
        &[("site.yaml", &site(until)), ("later.yaml", &site(&format!("{change}{until}")))],
    );
    // Waiting cannot produce the effects of a change that is only planned.
    let began = Instant::now();
    directory.engine(3, &["plan", "later.yaml"]);
    assert!(began.elapsed() < Duration::from_secs(8), "it waits");

    // The change is shown, even though a retry would see it as already made.
    let never = "    - copy: {content: x, dest: '{{ playbook_dir }}/new'}\n      register: made\n      until: made.size == 0\n      delay: 0\n";
    directory.write("never.yaml", &site(never));
    let output = directory.engine(0, &["plan", "never.yaml"]);
    assert!(output.contains("1 to create"), "{output}");

    let plan = directory.start(&["plan", "site.yaml"]);
    std::thread::sleep(Duration::from_secs(2));
    directory.write("there", "");
    let (code, output) = wait_for_exit(plan);
    assert_eq!(code, Some(0), "{output}");
}

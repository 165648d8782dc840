//! A project in a temporary directory, and runs of `engine` in it.

use super::launcher;
use std::path::PathBuf;
use std::process::Stdio;

pub(crate) struct Project(tempfile::TempDir);

impl Project {
    /// Creates a project from pairs of a relative path and its content.
    pub(crate) fn new(files: &[(&str, &str)]) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        files.iter().for_each(|(name, content)| project.write(name, content));
        project
    }

    /// Creates a project whose `site.yaml` runs `tasks` on `localhost`. The text may continue with
    /// further keys of the play.
    pub(crate) fn with_tasks(tasks: &str) -> Project {
        Project::new(&[(
            "site.yaml",
            &format!("- hosts: localhost\n  gather_facts: false\n  tasks:{tasks}"),
        )])
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), content).unwrap();
    }

    /// Returns the lines of a file, or none if it does not exist.
    pub(crate) fn lines(&self, name: &str) -> Vec<String> {
        std::fs::read_to_string(self.path(name))
            .unwrap_or_default()
            .lines()
            .map(str::to_owned)
            .collect()
    }

    /// Returns true if any file that `engine` has stored contains this text.
    pub(crate) fn state_contains(&self, text: &str) -> bool {
        let mut grep = std::process::Command::new("grep");
        grep.args(["-rqFe", text]).arg(self.path(".state")).status().unwrap().success()
    }

    /// Runs `engine` with space-separated arguments, asserts its exit code, and returns its
    /// standard error and output.
    #[track_caller]
    pub(crate) fn run(&self, code: i32, arguments: &str) -> String {
        self.run_with(code, arguments, &[])
    }

    /// Like `run`, with additional environment variables.
    #[track_caller]
    pub(crate) fn run_with(
        &self,
        code: i32,
        arguments: &str,
        environment: &[(&str, &str)],
    ) -> String {
        let (found, text) = self.try_run(arguments, environment);
        assert_eq!(found, Some(code), "engine {arguments}\n{text}");
        text
    }

    /// Like `run_with`, for a command that succeeds with its output on a terminal.
    #[track_caller]
    pub(crate) fn run_on_terminal(&self, arguments: &str, environment: &[(&str, &str)]) -> String {
        let spawn =
            "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";
        let python = std::process::Command::new("python3");
        let mut command =
            launcher::isolate(python, self.0.path(), self.0.path(), self.path(".state"));
        command.args(["-c", spawn, launcher::ENGINE]).args(arguments.split(' '));
        launcher::run(command.env("NO_COLOR", "1").envs(environment.iter().copied()), 0)
    }

    /// Runs an undo as on another controller, which must name the run that its plan shows.
    #[track_caller]
    pub(crate) fn run_named_undo(&self, code: i32, arguments: &str) -> String {
        let plan = self.run(0, &format!("{arguments} --check"));
        let (_, rest) = plan.split_once("Undo of the run ").unwrap();
        self.run(code, &format!("{arguments} --run {}", rest.split_whitespace().next().unwrap()))
    }

    /// Runs `engine`, and returns its exit code and its standard error and output.
    pub(crate) fn try_run(
        &self,
        arguments: &str,
        environment: &[(&str, &str)],
    ) -> (Option<i32>, String) {
        let mut command = launcher::isolated(self.0.path(), self.0.path(), self.path(".state"));
        command.args(arguments.split(' ')).stdin(Stdio::null()).envs(environment.iter().copied());
        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        (output.status.code(), text)
    }
}

//! Runs the binary under the names of Ansible's commands, in a temporary directory.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::io::Write;
use std::path::Path;
use std::process::Stdio;

/// A temporary directory that is both the working directory and the home directory.
pub(crate) struct Workspace(pub(crate) tempfile::TempDir);

impl Workspace {
    pub(crate) fn new(files: &[(&str, &str)]) -> Workspace {
        let workspace = Workspace(tempfile::tempdir().unwrap());
        files.iter().for_each(|(path, text)| workspace.write(path, text));
        workspace
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn write(&self, path: &str, text: &str) {
        let path = self.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    /// Runs `program` and returns its stdout, stderr and exit code. The directory's path is
    /// replaced with `[here]`.
    pub(crate) fn run(
        &self,
        program: &str,
        args: &[&str],
        settings: &[(&str, &str)],
        input: &str,
    ) -> (String, String, i32) {
        let link = self.path().join("bin").join(program);
        std::fs::create_dir_all(self.path().join("bin")).unwrap();
        let mut command = launcher::isolate(
            launcher::engine_as(&link),
            self.path(),
            self.path(),
            self.path().join(".state"),
        );
        command.args(args).envs(settings.iter().copied());
        let mut process = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // A program that reads no input may already have exited.
        let _ = process.stdin.take().unwrap().write_all(input.as_bytes());
        let output = process.wait_with_output().unwrap();
        let text = |bytes: &[u8]| {
            String::from_utf8_lossy(bytes).replace(&self.path().display().to_string(), "[here]")
        };
        (text(&output.stdout), text(&output.stderr), output.status.code().unwrap())
    }
}

//! A private network on this machine, so that programs with fixed ports cannot conflict with
//! anything else.

use crate::Program;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// The user and group ID of `nobody`, which unprivileged tests use when the suite runs as root.
pub const NOBODY: u32 = 65534;

/// A network namespace with only loopback. Its processes are killed on drop.
pub struct Sandbox {
    /// A sleeping process that keeps the namespace alive.
    holder: Child,
    is_root: bool,
}

impl Sandbox {
    /// Creates a namespace.
    ///
    /// # Panics
    /// If the kernel does not allow this user to create one.
    #[expect(clippy::new_without_default, reason = "it starts a process")]
    pub fn new() -> Sandbox {
        let id = Command::new("id").arg("-u").output().unwrap_or_else(|e| panic!("id: {e}"));
        let is_root = id.stdout == b"0\n";
        let mut unshare = Command::new("unshare");
        unshare.args(if is_root {
            ["--net"].as_slice()
        } else {
            ["--net", "--map-root-user"].as_slice()
        });
        unshare.args(["sh", "-c", "ip link set lo up && echo ready && exec sleep infinity"]);
        let mut holder =
            unshare.stdout(Stdio::piped()).spawn().unwrap_or_else(|e| panic!("unshare: {e}"));
        let mut output = String::new();
        let received = holder.stdout.take().map(|out| BufReader::new(out).read_line(&mut output));
        assert!(
            matches!(received, Some(Ok(_))) && output == "ready\n",
            "cannot create a network namespace; non-root users need user namespaces"
        );
        Sandbox { holder, is_root }
    }

    /// Whether the tests run as root.
    pub fn is_root(&self) -> bool {
        self.is_root
    }

    /// The file through which a thread can enter this network.
    pub fn network_namespace(&self) -> PathBuf {
        PathBuf::from(format!("/proc/{}/ns/net", self.holder.id()))
    }

    /// Wraps a program to run in this network, and as `nobody` if the tests run as root.
    #[must_use]
    pub fn unprivileged(&self, program: Program) -> Program {
        let pid = self.holder.id().to_string();
        if !self.is_root {
            return program.wrapped_in([
                "nsenter",
                "--target",
                &pid,
                "--net",
                "--user",
                "--preserve-credentials",
            ]);
        }
        let nobody = NOBODY.to_string();
        program.wrapped_in([
            "nsenter",
            "--target",
            &pid,
            "--net",
            "setpriv",
            "--reuid",
            &nobody,
            "--regid",
            &nobody,
            "--clear-groups",
        ])
    }

    /// Runs a shell command in this network and returns its stdout.
    ///
    /// # Panics
    /// If the command fails.
    pub fn sh(&self, command: &str) -> String {
        let run = self
            .unprivileged(Program::new(
                "sh",
                ["-c", command],
                &PathBuf::from("/"),
                &PathBuf::from("/"),
            ))
            .run();
        run.expect_exit(0).out
    }

    fn processes(&self) -> Vec<String> {
        let network = |pid: &str| std::fs::read_link(format!("/proc/{pid}/ns/net")).ok();
        let sandbox_network = network(&self.holder.id().to_string());
        let all = std::fs::read_dir("/proc")
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(|e| e.file_name().into_string().ok());
        all.filter(|pid| {
            pid.bytes().all(|b| b.is_ascii_digit())
                && sandbox_network.is_some()
                && network(pid) == sandbox_network
        })
        .collect()
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // Kill anything that a failed test left running.
        let _ =
            Command::new("kill").arg("-KILL").args(self.processes()).stderr(Stdio::null()).status();
        let _ = self.holder.kill();
        let _ = self.holder.wait();
    }
}

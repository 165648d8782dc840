//! Modules that manage Open vSwitch with `ovs-vsctl`.

pub mod bridge;
pub mod db;

use host::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};

/// The connection settings for an Open vSwitch database.
#[derive(Debug, Clone, Copy)]
struct OvsClient<'a> {
    /// Timeout in seconds.
    timeout: u64,
    /// The database socket, if it is not the default.
    socket: Option<&'a str>,
}

impl OvsClient<'_> {
    fn command<S: Into<String>>(&self, arguments: impl IntoIterator<Item = S>) -> Command {
        let head = ["ovs-vsctl".to_string(), format!("--timeout={}", self.timeout)];
        let socket = self.socket.map(|socket| format!("--db={socket}"));
        Command::new(head.into_iter().chain(socket).chain(arguments.into_iter().map(Into::into)))
    }

    /// Runs a read-only `ovs-vsctl` command and returns its output, whatever the exit code.
    fn query(&self, host: &mut Host, arguments: &[&str]) -> Result<Output, ModuleError> {
        if !host.has_program("ovs-vsctl") {
            return Err(host.missing_program_error(
                "ovs-vsctl",
                "install the package `openvswitch-switch` or `openvswitch`",
            ));
        }
        host.query(&self.command(arguments.iter().copied()))
    }

    /// Runs a read-only `ovs-vsctl` command and returns its stdout. If it fails, the error begins
    /// with `error_context`.
    fn query_stdout(
        &self,
        host: &mut Host,
        arguments: &[&str],
        error_context: &str,
    ) -> Result<String, ModuleError> {
        let output = self.query(host, arguments)?;
        if !output.success() {
            return Err(host.defer_failure(
                Failure::new(format!("{error_context}: {}", output.stderr_text().trim()))
                    .with("rc", output.code),
            ));
        }
        Ok(output.stdout_text().trim_end().to_string())
    }
}

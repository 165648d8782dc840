//! Runs the command-line program of a password manager.

use super::{StoreResponse, cached_response};
use crate::template::lookups::LookupRequest;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use services::Failure;
use std::process::{Command, Stdio};

/// A password manager's program.
pub(super) struct PasswordManagerCli<'a> {
    pub(super) request: &'a LookupRequest<'a>,
    pub(super) name: &'static str,
    /// Additional environment variables. Credentials go here, because arguments are visible in
    /// `ps`.
    pub(super) env_vars: Vec<(&'static str, String)>,
    /// The hint that is shown if the program cannot be started.
    pub(super) install_hint: &'static str,
    /// Part of the cache key. It changes when the store does, so that stale output is not reused.
    pub(super) cache_version: String,
}

impl PasswordManagerCli<'_> {
    /// Runs the program and returns its stdout, which is cached for the run. A failure's note is
    /// its stderr.
    pub(super) fn run_cached(&self, args: &[&str]) -> Result<StoreResponse, Error> {
        let PasswordManagerCli { request, name, env_vars, install_hint, cache_version } = self;
        cached_response(request, &format!("{name} {args:?} {env_vars:?} {cache_version}"), || {
            let mut command = Command::new(name);
            command.args(args).envs(env_vars.iter().cloned()).stdin(Stdio::null());
            let output = command.output().map_err(|e| {
                Failure::new(format!("cannot start `{name}`"))
                    .note(e.to_string())
                    .hint(*install_hint)
            })?;
            if output.status.success() {
                return Ok((Value::from(byte_text::decode_lossless(&output.stdout)), None));
            }
            let stderr = String::from_utf8_lossy(&output.stderr).trim().to_owned();
            let details = if stderr.is_empty() { output.status.to_string() } else { stderr };
            Err(Box::new(Failure::new(format!("`{name}` failed")).note(details)))
        })
    }
}

/// Returns true if a failed program printed `text`. These programs use one exit code for all
/// errors.
pub(super) fn stderr_contains(failure: &Failure, text: &str) -> bool {
    failure.notes.iter().any(|note| note.contains(text))
}

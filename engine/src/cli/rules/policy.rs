//! `--policy`: runs an external program that accepts or rejects a plan.

use language::files::checkout;
use plan::rules::Verdict;
use std::io::{Read, Seek, Write};
use std::path::Path;
use std::process::{Command, ExitStatus};

/// The maximum amount of a policy's output that is kept.
const MAX_OUTPUT_BYTES: usize = 256 << 10;

/// Runs a shell command with the plan's JSON as its standard input. Only exit code 0 accepts the
/// plan, so a policy that is missing or crashes rejects it.
pub(super) fn run(command: &str, json: &str) -> Verdict {
    let rule = format!("--policy {command}");
    let (status, output) = match execute(command, json) {
        Ok(result) => result,
        Err(error) => {
            return Verdict::new(rule, false, vec![format!("cannot run the command: {error}")]);
        }
    };
    tracing::debug!(%status, "a policy has finished");
    let text = String::from_utf8_lossy(&output[..output.len().min(MAX_OUTPUT_BYTES)]);
    let mut messages: Vec<String> =
        text.lines().filter(|line| !line.trim().is_empty()).map(str::to_owned).collect();
    if output.len() > MAX_OUTPUT_BYTES {
        messages.push("… (the rest of the output is left out)".into());
    }
    // Code 1 with a message is an ordinary rejection, which needs no explanation.
    if !status.success() && (status.code() != Some(1) || messages.is_empty()) {
        messages.push(format!("the command ended with {status}"));
    }
    Verdict::new(rule, status.success(), messages)
}

/// Returns the command's exit status, and the start of its standard output and standard error.
fn execute(command: &str, json: &str) -> std::io::Result<(ExitStatus, Vec<u8>)> {
    // Unlike pipes, files cannot block if the program ignores its input or leaves a child running.
    let (mut input, mut output) = (tempfile::tempfile()?, tempfile::tempfile()?);
    input.write_all(json.as_bytes())?;
    input.rewind()?;
    let status = Command::new("/bin/sh")
        .args(["-c", command])
        // Applying a saved plan changes to the directory in which the plan was made.
        .current_dir(checkout::resolve_cli_path(Path::new(".")))
        .env("NO_COLOR", "1")
        .stdin(input)
        .stdout(output.try_clone()?)
        .stderr(output.try_clone()?)
        .status()?;
    output.rewind()?;
    let mut bytes = Vec::new();
    output.take(MAX_OUTPUT_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    Ok((status, bytes))
}

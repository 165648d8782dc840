//! Decrypts with an installed `sops`, for the keys, formats and options that are not built in.

use super::Format;
use super::options::Options;
use protocol::byte_text;
use services::Failure;
use std::io::{Seek, Write};
use std::path::Path;
use std::process::{Command, Output};

/// Runs `sops` on the encrypted `text`. Returns `None` if it is not installed and no option needs
/// it.
pub(super) fn decrypt(
    text: &str,
    (input, output): (Format, Format),
    extract: Option<&str>,
    options: &Options,
) -> Option<services::Result<String>> {
    let program = options.program.as_deref().unwrap_or(Path::new("sops"));
    let mut command = Command::new(program);
    // Unlike the subcommand `decrypt`, the flag exists in all versions.
    command.args(&options.arguments).arg("--decrypt");
    command.args(["--input-type", input.name(), "--output-type", output.name()]);
    command.args(extract.into_iter().flat_map(|path| ["--extract", path]));
    command.arg("/dev/stdin").envs(options.environment.pairs());
    let program = program.display();
    let failure = match (run(command, text), options.needs_program) {
        (Ok(finished), _) if finished.status.success() => {
            return Some(Ok(byte_text::decode_lossless(&finished.stdout)));
        }
        (Ok(finished), _) => Failure::new(format!("`{program}` cannot decrypt it"))
            .note(String::from_utf8_lossy(&finished.stderr).trim()),
        (Err(e), Some(option)) => {
            Failure::new(format!("the option `{option}` needs the program `{program}`"))
                .note(format!("cannot start it: {e}"))
        }
        (Err(e), None) if e.kind() == std::io::ErrorKind::NotFound => return None,
        (Err(e), None) => Failure::new(format!("cannot start `{program}`")).note(e.to_string()),
    };
    Some(Err(Box::new(failure)))
}

/// Runs a command with `text` as its stdin. The text may come from elsewhere than the file on disk,
/// such as a Git revision.
fn run(mut command: Command, text: &str) -> std::io::Result<Output> {
    let mut file = tempfile::tempfile()?;
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    command.stdin(file).output()
}

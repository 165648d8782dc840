//! The `openssl_dhparam` module: manages Diffie-Hellman parameters.

use super::{content_return_value, converge_generated_file, openssl_command, remove_output_file};
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Path of the parameter file.
        path: PathBuf,
        /// Whether the file should exist.
        state: State = State::Present,
        /// Size of the parameters in bits.
        size: i64 = 4096,
        /// Regenerate the parameters on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the parameters as `dhparams`.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "openssl_dhparam", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    traits: [client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Generates Diffie-Hellman parameters with the host's `openssl`. This can take several \
          minutes.",
    examples: [r#"{"path": "/etc/ssl/dh.pem", "size": 2048, "mode": "0644"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("openssl") {
        return Err(host.missing_program_error("openssl", "install the package `openssl`"));
    }
    let path = host.follow_symlink(&args.path)?;
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            Outcome::new().with("size", args.size),
            args.return_content.then_some("dhparams"),
            args.backup,
            host,
        );
    }
    let outcome =
        Outcome::new().with("filename", path.display().to_string()).with("size", args.size);
    let is_up_to_date =
        host.is_generated_during_apply(&path) || has_requested_size(args, &path, host)?;
    let size = args.size.to_string();
    let generate_content = |host: &mut Host| {
        Ok(host
            .run_mutating(&openssl_command(&["dhparam", &size], None, None))?
            .unwrap_or_default()
            .require_success("openssl cannot generate the DH parameters")?
            .stdout)
    };
    let outcome = converge_generated_file(
        &path,
        args.desired(),
        is_up_to_date && !args.force,
        args.backup,
        outcome,
        host,
        generate_content,
    )?;
    Ok(if args.return_content {
        outcome.with("dhparams", content_return_value(&path, host)?)
    } else {
        outcome
    })
}

/// Returns true if the file contains parameters of the requested size.
fn has_requested_size(
    args: &Args,
    path: &std::path::Path,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let Some(content) = host.files().read(path)? else { return Ok(false) };
    let output =
        host.query(&openssl_command(&["dhparam", "-noout", "-text"], None, Some(content)))?;
    let bits = output
        .stdout_text()
        .split_once('(')
        .and_then(|(_, rest)| rest.split_whitespace().next()?.parse::<i64>().ok());
    Ok(output.success() && bits == Some(args.size))
}

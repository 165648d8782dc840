//! The `openssl_privatekey_info` module: inspects a private key with the host's `openssl`.

use super::{ParsedFields, public_key, read_input};
use crate::openssl::openssl_command;
use crate::x509::asn1::decode::extract_der;
use crate::x509::asn1::keys::private_parameters;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

arguments! {
    pub struct Args {
        /// Path of the private key.
        path: Option<PathBuf>,
        /// Content of the private key, instead of `path`.
        content: Option<String>,
        /// Passphrase of the private key.
        passphrase: Option<String>,
        /// Also return the secret parameters as `private_data`. They are redacted in all output.
        return_private_key_data: bool = false,
        /// Fail if the key's parameters are inconsistent.
        check_consistency: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "openssl_privatekey_info", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    traits: [client_programs = &["openssl"]],
    doc: "Returns the type and parameters of a private key.",
    examples: [r#"{"path": "/etc/ssl/www.key"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let key = read_input(args.path.as_deref(), args.content.as_deref(), host)?;
    let state = Outcome::new().with("can_load_key", true).with("can_parse_key", true);
    let details = inspect_private_key(args, key, host)?;
    Ok(details.into_iter().fold(state, |outcome, (name, value)| outcome.with(name, value)))
}

/// Inspects a private key with the host's `openssl` and returns the module's return values. Fails
/// if the key cannot be read or, with `check_consistency`, is inconsistent.
fn inspect_private_key(
    args: &Args,
    key: Vec<u8>,
    host: &mut Host,
) -> Result<ParsedFields, ModuleError> {
    let passphrase = args.passphrase.as_deref().unwrap_or_default();
    let mut run_openssl = |openssl_args: &[&str]| {
        let openssl_args: Vec<&str> = ["pkey", "-passin", "env:ENGINE_PASSPHRASE"]
            .iter()
            .chain(openssl_args)
            .copied()
            .collect();
        host.query(&openssl_command(&openssl_args, Some(passphrase), Some(key.clone())))
    };
    let public = run_openssl(&["-pubout"])?;
    if !public.success() {
        let failure = Failure::new(format!(
            "the private key cannot be read, or the passphrase is wrong: {}",
            public.stderr_text().trim()
        ));
        return Err(failure.with("can_load_key", true).with("can_parse_key", false).into());
    }
    let mut details = vec![("public_key", Value::from(public.stdout_text()))];
    for (name, value) in public_key::parse_public_key(&public.stdout)? {
        details
            .push((if name == "fingerprints" { "public_key_fingerprints" } else { name }, value));
    }
    if args.return_private_key_data {
        // Request PEM: for DER, openssl writes a traditional format that differs for each key type.
        let private = extract_der(
            &run_openssl(&[])?.require_success("openssl cannot write the key")?.stdout,
            &["PRIVATE KEY"],
        );
        details.push((
            "private_data",
            private.as_deref().and_then(private_parameters).unwrap_or_default().into_secret(),
        ));
    }
    if args.check_consistency {
        let is_consistent = run_openssl(&["-noout", "-check"])?.success();
        if !is_consistent {
            let failure = Failure::new("the private key's components are inconsistent");
            return Err(details
                .into_iter()
                .fold(failure, |failure, (name, value)| failure.with(name, value))
                .with("key_is_consistent", false)
                .into());
        }
        details.push(("key_is_consistent", Value::Bool(true)));
    }
    Ok(details)
}

//! The `openssl_publickey_info` module: inspects a public key.

use super::{ParseError, ParsedFields, read_input};
use crate::x509::asn1::decode::{DerReader, extract_der};
use crate::x509::asn1::keys::PublicKey;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

arguments! {
    pub struct Args {
        /// Path of the public key.
        path: Option<PathBuf>,
        /// Content of the public key, instead of `path`.
        content: Option<String>,
        /// Ignored. The built-in parser is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "openssl_publickey_info", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    doc: "Returns the type and parameters of a public key.",
    examples: [r#"{"path": "/etc/ssl/www.pub"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let description =
        parse_public_key(&read_input(args.path.as_deref(), args.content.as_deref(), host)?)?;
    Ok(description
        .into_iter()
        .fold(Outcome::new(), |outcome, (name, value)| outcome.with(name, value)))
}

/// Parses a public key in PEM or DER into the return values `type`, `public_data` and
/// `fingerprints`.
///
/// # Errors
/// [`ParseError::Other`], if the input is not a public key.
pub fn parse_public_key(input: &[u8]) -> Result<ParsedFields, ParseError> {
    let der = extract_der(input, &["PUBLIC KEY"]);
    let key = der
        .as_deref()
        .and_then(|der| PublicKey::of(&DerReader(der).next()?))
        .ok_or(ParseError::Other("a public key"))?;
    Ok(vec![
        ("type", key.key_type().into()),
        ("public_data", key.public_parameters()),
        ("fingerprints", key.fingerprints()),
    ])
}

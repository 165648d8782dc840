//! The `openssl_signature_info` module: verifies the signature of a file.

use crate::openssl::signature::verify_signature;
use crate::openssl::{read_input_file, require_input_file};
use crate::x509::certificate::parse_certificate;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

arguments! {
    pub struct Args {
        /// Path of the signed file.
        path: PathBuf,
        /// The signature, Base64-encoded.
        signature: String,
        /// Path of the signer's certificate.
        certificate_path: Option<PathBuf>,
        /// Content of the certificate, instead of `certificate_path`.
        certificate_content: Option<String>,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "openssl_signature_info", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    traits: [client_programs = &["openssl"]],
    doc: "Verifies a signature from `openssl_signature` against a certificate's public key, and \
          returns the result as `valid`.",
    examples: [r#"{"path": "/etc/hosts", "certificate_path": "/etc/ssl/www.crt", "signature": "AA=="}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    require_input_file(&path, "file", host)?;
    let certificate = match (&args.certificate_path, &args.certificate_content) {
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: certificate_path|certificate_content",
            ));
        }
        (None, None) => {
            return Err(ModuleError::failed(
                "one of the following is required: certificate_path, certificate_content",
            ));
        }
        (Some(path), None) => read_input_file(path, "certificate", host)?,
        (None, Some(content)) => content.as_bytes().to_vec(),
    };
    let description = parse_certificate(&certificate)?;
    let public = description
        .into_iter()
        .find(|(name, _)| *name == "public_key")
        .map(|(_, key)| key.to_string())
        .unwrap_or_default();
    let signature = STANDARD.decode(args.signature.split_whitespace().collect::<String>());
    let signature =
        signature.map_err(|why| ModuleError::failed(format!("signature is not Base64: {why}")))?;
    Ok(Outcome::new()
        .with("valid", verify_signature(public.as_bytes(), "sha256", &path, &signature, host)?))
}

//! The `openssl_signature` module, and the signing functions that other modules share.

pub mod info;

use super::{PrivateKeySource, openssl_command, require_input_file};
use crate::x509::public_key::parse_public_key;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use std::path::{Path, PathBuf};

arguments! {
    pub struct Args {
        /// Path of the file to sign.
        path: PathBuf,
        /// Path of the private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "openssl_signature", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    traits: [client_programs = &["openssl"]],
    doc: "Signs a file with a private key on the host and returns the Base64-encoded signature as \
          `signature`. The signature covers the file's SHA-256 digest, except with EdDSA keys, \
          which sign the file itself and require OpenSSL 3. To verify it, use \
          `openssl_signature_info`.",
    examples: [r#"{"path": "/etc/hosts", "privatekey_path": "/scratch/none.pem"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    require_input_file(&path, "file", host)?;
    let key = PrivateKeySource {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let signature = sign(&key, "sha256", &path, host)?;
    Ok(Outcome::new().with("signature", STANDARD.encode(signature)))
}

/// Returns the type of a public key, such as `RSA`.
pub(super) fn public_key_type(public: &[u8]) -> Result<String, ModuleError> {
    let description = parse_public_key(public)?;
    Ok(description
        .into_iter()
        .find(|(name, _)| *name == "type")
        .map(|(_, kind)| kind.to_string())
        .unwrap_or_default())
}

/// Returns true for EdDSA key types, which sign the message itself rather than a digest of it.
pub(super) fn hashes_internally(kind: &str) -> bool {
    kind.starts_with("Ed")
}

/// Signs a file.
pub(super) fn sign(
    key: &PrivateKeySource<'_>,
    digest: &str,
    file: &Path,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    let kind = public_key_type(&key.public_key_pem(host)?)?;
    let (digest, file) = (format!("-{digest}"), file.display().to_string());
    key.with_key_file(host, |host, key_file, passphrase_args| {
        let openssl_args = match hashes_internally(&kind) {
            true => vec!["pkeyutl", "-sign", "-rawin", "-inkey", key_file, "-in", &file],
            false => vec!["dgst", &digest, "-sign", key_file],
        };
        let openssl_args: Vec<&str> = openssl_args
            .into_iter()
            .chain(passphrase_args.iter().copied())
            .chain((!hashes_internally(&kind)).then_some(&*file))
            .collect();
        Ok(host
            .query(&openssl_command(&openssl_args, key.passphrase, None))?
            .require_success("openssl cannot sign")?
            .stdout)
    })
}

/// Returns true if `signature` is a valid signature of the file under the key `public`.
pub(super) fn verify_signature(
    public: &[u8],
    digest: &str,
    file: &Path,
    signature: &[u8],
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let kind = public_key_type(public)?;
    let (digest, file) = (format!("-{digest}"), file.display().to_string());
    host.with_private_file("public.pem", public, |host, public| {
        host.with_private_file("signature", signature, |host, signature| {
            let (public, signature) =
                (public.display().to_string(), signature.display().to_string());
            let openssl_args: &[&str] = match hashes_internally(&kind) {
                true => &[
                    "pkeyutl", "-verify", "-rawin", "-pubin", "-inkey", &public, "-sigfile",
                    &signature, "-in", &file,
                ],
                false => &["dgst", &digest, "-verify", &public, "-signature", &signature, &file],
            };
            Ok(host.query(&openssl_command(openssl_args, None, None))?.success())
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::openssl::signature::info;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn certificate_verifies_signatures_of_its_key() {
        let mut harness = ModuleHarness::new();
        harness.write("file", "content");
        harness.write("other", "else");
        for (kind, more) in [
            ("RSA", json!({"size": 2048})),
            ("ECC", json!({"curve": "secp521r1"})),
            ("Ed25519", json!({})),
        ] {
            let key = merge_arguments(
                json!({"path": "/scratch/key", "type": kind, "passphrase": "word"}),
                &more,
            );
            harness.apply(&crate::openssl::key::MODULE, key);
            let with_key = |more: serde_json::Value| {
                merge_arguments(
                    json!({"privatekey_path": "/scratch/key", "privatekey_passphrase": "word"}),
                    &more,
                )
            };
            let own =
                with_key(json!({"path": "/scratch/crt", "provider": "selfsigned", "force": true}));
            harness.apply(&crate::openssl::certificate::MODULE, own);
            let signature = return_value_text(
                &harness.apply(&MODULE, with_key(json!({"path": "/scratch/file"}))).0,
                "signature",
            );
            for (file, valid) in [("file", "True"), ("other", "False")] {
                let args = json!({"path": format!("/scratch/{file}"), "certificate_path": "/scratch/crt", "signature": signature});
                assert_eq!(
                    return_value_text(&harness.assert_converges(&info::MODULE, args).0, "valid"),
                    valid,
                    "{kind} {file}"
                );
            }
        }
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/none", "privatekey_path": "/scratch/key"})
                )
                .contains("does not exist")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/file", "privatekey_path": "/scratch/key"})
                )
                .contains("passphrase")
        );
    }
}

//! The `openssl_privatekey_convert` module: converts private keys between formats.

use super::{PrivateKeySource, converge_generated_file, with_default_mode};
use crate::openssl::pipe::key_formats;
use crate::openssl::pipe::key_formats::{KeyFormat, KeyProperties, decrypt_to_pkcs8};
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum Format { Pkcs1 = "pkcs1", Pkcs8 = "pkcs8", Raw = "raw" } }

arguments! {
    pub struct Args {
        /// Path of the converted key. Its mode defaults to 0600.
        dest_path: PathBuf,
        /// Output format. Not every key type supports every format.
        format: Format,
        /// Passphrase to encrypt the converted key with.
        dest_passphrase: Option<String>,
        /// Path of the private key to convert.
        src_path: Option<PathBuf>,
        /// Content of the private key, instead of `src_path`.
        src_content: Option<String>,
        /// Passphrase of the source key.
        src_passphrase: Option<String>,
        /// Back up the existing file before replacing it.
        backup: bool = false,
    } with file attributes
}

module! {
    name: "openssl_privatekey_convert", collection: "community.crypto", aliases: [], effects: Local,
    traits: [changes_omit_secrets, client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{dest_path}"),
    doc: "Writes a copy of a private key in another format or with another passphrase. An \
          existing file is kept if it contains the same key in the requested format. Raw keys are \
          identified by length: 32 bytes is Ed25519, 57 is Ed448 and 56 is X448. Keys never \
          appear in output.",
    examples: [r#"{"src_path": "/scratch/none.pem", "dest_path": "/scratch/key.pem", "format": "pkcs8"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("openssl") {
        return Err(host.missing_program_error("openssl", "install the package `openssl`"));
    }
    match (&args.src_path, &args.src_content) {
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: src_path|src_content",
            ));
        }
        (None, None) => {
            return Err(ModuleError::failed(
                "one of the following is required: src_path, src_content",
            ));
        }
        _ => {}
    }
    let path = host.follow_symlink(&args.dest_path)?;
    let desired = with_default_mode(args.desired(), 0o600);
    let source = PrivateKeySource {
        path: args.src_path.as_deref(),
        content: args.src_content.as_deref(),
        passphrase: args.src_passphrase.as_deref(),
    };
    let generated = match source.read(host) {
        // The plan has yet to create the source key, so the converted key is unknown too.
        Err(ModuleError::Unknown(_))
            if args.src_path.as_ref().is_some_and(|path| host.is_generated_during_apply(path)) =>
        {
            None
        }
        key => Some(convert_key(args, &key?, host)?),
    };
    let existing = host.files().read(&path)?;
    let is_up_to_date = match (&existing, &generated) {
        (Some(existing), Some((key_format, key, _))) => {
            contains_key(existing, key_format, key, host)?
        }
        _ => host.is_generated_during_apply(&path),
    };
    let generate_content =
        |_: &mut Host| Ok(generated.map(|(.., encoded_key)| encoded_key).unwrap_or_default());
    converge_generated_file(
        &path,
        desired,
        is_up_to_date,
        args.backup,
        Outcome::new(),
        host,
        generate_content,
    )
}

/// Converts a private key as the task asks. Returns the target format, the key as unencrypted PKCS
/// #8, and the key in the target format.
fn convert_key<'a>(
    args: &'a Args,
    key: &[u8],
    host: &mut Host,
) -> Result<(KeyFormat<'a>, Vec<u8>, Vec<u8>), ModuleError> {
    let kind = KeyProperties::of(key, args.src_passphrase.as_deref(), None, host)?
        .and_then(|properties| properties.kind);
    let kind = kind.ok_or_else(|| ModuleError::failed("the private key cannot be read"))?;
    let format = match args.format {
        Format::Pkcs1 => key_formats::Format::Pkcs1,
        Format::Pkcs8 => key_formats::Format::Pkcs8,
        Format::Raw => key_formats::Format::Raw,
    };
    let key_format = KeyFormat::new(kind, format, args.dest_passphrase.as_deref());
    key_format.validate()?;
    let key = decrypt_to_pkcs8(kind, key, args.src_passphrase.as_deref(), host)?;
    let encoded_key = key_format.encode(key.clone(), host)?;
    Ok((key_format, key, encoded_key))
}

/// Returns true if the existing file contains `key` in this format and with this passphrase.
fn contains_key(
    existing: &[u8],
    key_format: &KeyFormat<'_>,
    key: &[u8],
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let is_encrypted = String::from_utf8_lossy(existing).contains("ENCRYPTED");
    if !key_format.matches_key(existing) || is_encrypted != key_format.passphrase.is_some() {
        return Ok(false);
    }
    Ok(decrypt_to_pkcs8(key_format.kind, existing, key_format.passphrase, host)
        .is_ok_and(|decrypted| decrypted == key))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn forms_and_passphrases() {
        let mut harness = ModuleHarness::new();
        harness.apply(
            &crate::openssl::key::MODULE,
            json!({"path": "/scratch/rsa", "size": 2048, "passphrase": "old"}),
        );
        harness
            .apply(&crate::openssl::key::MODULE, json!({"path": "/scratch/ed", "type": "Ed25519"}));
        let rsa = |more: serde_json::Value| {
            merge_arguments(
                json!({"src_path": "/scratch/rsa", "src_passphrase": "old", "dest_path": "/scratch/new", "format": "pkcs8"}),
                &more,
            )
        };
        for (more, head) in [
            (json!({}), "-----BEGIN PRIVATE"),
            (json!({"dest_passphrase": "new"}), "-----BEGIN ENCRYPTED"),
            (json!({"dest_passphrase": "other"}), "-----BEGIN ENCRYPTED"),
            (json!({"format": "pkcs1"}), "-----BEGIN RSA"),
            (json!({"dest_passphrase": ""}), "-----BEGIN PRIVATE"),
        ] {
            assert_eq!(harness.assert_converges(&MODULE, rsa(more.clone())).1.len(), 1, "{more}");
            assert!(harness.read("new").unwrap().starts_with(head), "{more}");
        }
        assert!(
            harness.expect_failure(&MODULE, rsa(json!({"format": "raw"}))).contains("no raw form")
        );
        assert!(
            harness
                .expect_failure(&MODULE, rsa(json!({"src_passphrase": "wrong"})))
                .contains("passphrase")
        );
        harness.assert_converges(
            &MODULE,
            json!({"src_path": "/scratch/ed", "dest_path": "/scratch/raw", "format": "raw"}),
        );
        assert_eq!(std::fs::read(harness.path("raw")).unwrap().len(), 32);
        harness.assert_converges(
            &MODULE,
            json!({"src_path": "/scratch/raw", "dest_path": "/scratch/back", "format": "pkcs8"}),
        );
        assert_eq!(harness.read("back"), harness.read("ed"));
        let pkcs1 =
            json!({"src_path": "/scratch/ed", "dest_path": "/scratch/x", "format": "pkcs1"});
        assert!(harness.expect_failure(&MODULE, pkcs1).contains("pkcs1"));
    }
}

//! The `openssl_publickey` module: derives a public key from a private key.

use super::{PrivateKeySource, converge_generated_file, remove_output_file};
use crate::x509::public_key::parse_public_key;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Format { Pem = "PEM", OpenSsh = "OpenSSH" } }

arguments! {
    pub struct Args {
        /// Path of the public key.
        path: PathBuf,
        /// Whether the public key should exist.
        state: State = State::Present,
        /// Path of the private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// File format. `OpenSSH` requires `ssh-keygen` on the host, except for Ed25519 keys.
        format: Format = Format::Pem,
        /// Rewrite the file on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the key as `publickey`.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "openssl_publickey", collection: "community.crypto", aliases: [], effects: Local,
    traits: [client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Writes the public key of a private key to a file.",
    examples: [r#"{"path": "/scratch/key.pub", "privatekey_path": "/scratch/none.pem"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    let private_key_path = args.privatekey_path.as_ref().map(|path| path.display().to_string());
    let outcome =
        Outcome::new().with("format", args.format.word()).with("privatekey", private_key_path);
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            outcome,
            args.return_content.then_some("publickey"),
            args.backup,
            host,
        );
    }
    let outcome = outcome.with("filename", path.display().to_string());
    let public = match derive_public_key(args, host) {
        // The plan has yet to create the private key, so the public key is unknown too.
        Err(ModuleError::Unknown(_))
            if args
                .privatekey_path
                .as_ref()
                .is_some_and(|path| host.is_generated_during_apply(path)) =>
        {
            None
        }
        other => Some(other?),
    };
    let existing = host.files().read(&path)?;
    let is_up_to_date = public.as_ref().is_some_and(|(_, public)| {
        existing.is_some_and(|existing| is_same_key(args.format, &existing, public))
    });
    let generate_content =
        |_: &mut Host| Ok(public.as_ref().map(|(_, public)| public.clone()).unwrap_or_default());
    let outcome = converge_generated_file(
        &path,
        args.desired(),
        is_up_to_date && !args.force,
        args.backup,
        outcome,
        host,
        generate_content,
    )?;
    let unknown = || Value::unknown(path.display().to_string());
    let (fingerprint, public) = public.map_or_else(
        || (unknown(), unknown()),
        |(fingerprint, public)| {
            (fingerprint, Value::from(String::from_utf8_lossy(&public).into_owned()))
        },
    );
    let outcome = outcome.with("fingerprint", fingerprint);
    Ok(if args.return_content { outcome.with("publickey", public) } else { outcome })
}

/// Returns the public key's fingerprints, and the key in the requested format.
fn derive_public_key(args: &Args, host: &mut Host) -> Result<(Value, Vec<u8>), ModuleError> {
    let key = PrivateKeySource {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let public = key.public_key_pem(host)?;
    let fingerprint = parse_public_key(&public)?
        .into_iter()
        .find(|(name, _)| *name == "fingerprints")
        .map_or(Value::Null, |(_, value)| value);
    if args.format == Format::Pem {
        return Ok((fingerprint, public));
    }
    if let Some(openssh_key) = ed25519_to_openssh(&public) {
        return Ok((fingerprint, openssh_key.into_bytes()));
    }
    let openssh_key = host.with_private_file("key.pub", &public, |host, file| {
        let file = file.display().to_string();
        let output = host.query(&Command::new(["ssh-keygen", "-i", "-m", "PKCS8", "-f", &file]))?;
        Ok(output.require_success("ssh-keygen cannot write the key")?.stdout)
    })?;
    Ok((fingerprint, openssh_key.trim_ascii_end().to_vec()))
}

/// Converts an Ed25519 key to OpenSSH format (RFC 8709, section 4), since `ssh-keygen` cannot
/// import it from openssl's format. Returns `None` for other key types.
fn ed25519_to_openssh(pem: &[u8]) -> Option<String> {
    // The DER prefix that precedes the raw key (RFC 8410, section 4).
    const ED25519_DER_PREFIX: [u8; 12] = [0x30, 42, 0x30, 5, 6, 3, 0x2b, 0x65, 112, 3, 33, 0];
    let text: String =
        std::str::from_utf8(pem).ok()?.lines().filter(|line| !line.starts_with('-')).collect();
    let der = STANDARD.decode(text).ok()?;
    let key = der.strip_prefix(&ED25519_DER_PREFIX)?;
    let name = "ssh-ed25519";
    let parts =
        [name.as_bytes(), key].map(|part| [&(part.len() as u32).to_be_bytes(), part].concat());
    Some(format!("{name} {}", STANDARD.encode(parts.concat())))
}

/// Returns true if the existing file contains the key. In OpenSSH format, a trailing comment is
/// ignored.
fn is_same_key(format: Format, existing: &[u8], public: &[u8]) -> bool {
    match format {
        Format::Pem => existing == public,
        Format::OpenSsh => existing
            .split(u8::is_ascii_whitespace)
            .take(2)
            .eq(public.split(u8::is_ascii_whitespace).take(2)),
    }
}

//! The `openssl_privatekey` module: manages private keys.

use super::{
    content_return_value, converge_generated_file, openssl_command, remove_output_file,
    with_default_mode,
};
use crate::openssl::pipe::key_formats::{
    Format, KeyFormat, KeyProperties, Kind, decrypt_to_pkcs8, wrap_raw_key,
};
use crate::x509::asn1::keys;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Mismatch { Regenerate = "regenerate", Convert = "convert" } }
choices! { pub enum Cipher { Auto = "auto" } }
choices! {
    pub enum Regenerate {
        Never = "never", Fail = "fail", Partial = "partial_idempotence", Full = "full_idempotence", Always = "always",
    }
}
choices! {
    pub enum Curve {
        Secp224r1 = "secp224r1", Secp256k1 = "secp256k1", Secp256r1 = "secp256r1", Secp384r1 = "secp384r1", Secp521r1 = "secp521r1",
        Secp192r1 = "secp192r1", BrainpoolP256r1 = "brainpoolP256r1", BrainpoolP384r1 = "brainpoolP384r1",
        BrainpoolP512r1 = "brainpoolP512r1", Sect163k1 = "sect163k1", Sect163r2 = "sect163r2", Sect233k1 = "sect233k1",
        Sect233r1 = "sect233r1", Sect283k1 = "sect283k1", Sect283r1 = "sect283r1", Sect409k1 = "sect409k1", Sect409r1 = "sect409r1",
        Sect571k1 = "sect571k1", Sect571r1 = "sect571r1",
    }
}

arguments! {
    pub struct Args {
        /// Path of the private key. Its mode defaults to 0600.
        path: PathBuf,
        /// Whether the key should exist.
        state: State = State::Present,
        /// Key algorithm.
        kind as "type": Kind = Kind::Rsa,
        /// Size in bits of an RSA or DSA key.
        size: i64 = 4096,
        /// Curve of an ECC key.
        curve: Option<Curve>,
        /// Passphrase to encrypt the key with.
        passphrase: Option<String>,
        /// Cipher to encrypt the key with. Only `auto` is supported.
        cipher: Cipher = Cipher::Auto,
        /// File format of the key.
        format: Format = Format::AutoIgnore,
        /// Whether an existing key in another format is regenerated or converted.
        format_mismatch: Mismatch = Mismatch::Regenerate,
        /// When to replace an existing key. The default replaces a key that does not match the task
        /// or cannot be read.
        regenerate: Regenerate = Regenerate::Full,
        /// Regenerate the key on every run. The existing key is lost unless `backup` is set.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the key as `privatekey`. A raw key is Base64-encoded.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "openssl_privatekey", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    traits: [changes_omit_secrets, client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Manages private keys with the host's `openssl`. An existing key is kept if it has the \
          requested type, size, curve, format and passphrase. Keys do not appear in plans or \
          results unless `return_content` is set.",
    examples: [r#"{"path": "/scratch/key.pem", "type": "ECC", "curve": "secp256r1"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("openssl") {
        return Err(host.missing_program_error("openssl", "install the package `openssl`"));
    }
    let path = host.follow_symlink(&args.path)?;
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            base_outcome(args),
            args.return_content.then_some("privatekey"),
            args.backup,
            host,
        );
    }
    validate_args(args)?;
    let desired = with_default_mode(args.desired(), 0o600);
    let display_name = path.display().to_string();
    if host.is_generated_during_apply(&path) {
        host.files().converge(&path, &desired)?;
        return Ok(base_outcome(args).with("filename", display_name).with_unknown("fingerprint"));
    }
    let existing = host.files().read(&path)?;
    let key_action = choose_action(args, existing.as_deref(), host)?;
    let (keep_existing, old) =
        (matches!(key_action, KeyAction::Keep), existing.unwrap_or_default());
    let outcome = base_outcome(args).with("filename", display_name);
    let mut outcome = converge_generated_file(
        &path,
        desired,
        keep_existing,
        args.backup,
        outcome,
        host,
        |host| key_action.produce_key(args, &old, host),
    )?;
    if args.return_content {
        let is_pending = host.is_generated_during_apply(&path);
        let raw = if is_pending {
            None
        } else {
            host.files().read(&path)?.filter(|key| !key.starts_with(b"-----"))
        };
        let key = raw.map_or_else(
            || content_return_value(&path, host),
            |key| Ok(STANDARD.encode(key).into()),
        )?;
        outcome = outcome.with("privatekey", key.into_secret());
    }
    if host.is_generated_during_apply(&path) {
        return Ok(outcome.with_unknown("fingerprint"));
    }
    let content = host.files().read(&path)?.unwrap_or_default();
    Ok(outcome.with("fingerprint", fingerprints(args, content, host)?))
}

/// Fails if an ECC key has no `curve`, or if the format does not suit the key type or passphrase.
pub(super) fn validate_args(args: &Args) -> Result<(), ModuleError> {
    if args.kind == Kind::Ecc && args.curve.is_none() {
        return Err(ModuleError::failed("type is ECC but all of the following are missing: curve"));
    }
    args.key_format().validate()
}

impl Args {
    fn key_format(&self) -> KeyFormat<'_> {
        KeyFormat::new(self.kind, self.format, self.passphrase.as_deref())
    }
}

/// Returns an outcome with the task's `type`, `size` and, for ECC, `curve`.
pub(super) fn base_outcome(args: &Args) -> Outcome {
    let outcome = Outcome::new().with("type", args.kind.word()).with("size", args.size);
    match args.curve.filter(|_| args.kind == Kind::Ecc) {
        Some(curve) => outcome.with("curve", curve.word()),
        None => outcome,
    }
}

/// The action that a key needs.
pub(super) enum KeyAction {
    Keep,
    Convert,
    Generate,
}

impl KeyAction {
    /// Carries out the action and returns the resulting private key: `old` unchanged, `old`
    /// converted, or a new one.
    pub(super) fn produce_key(
        &self,
        args: &Args,
        old: &[u8],
        host: &mut Host,
    ) -> Result<Vec<u8>, ModuleError> {
        let key = match self {
            KeyAction::Keep => return Ok(old.to_vec()),
            KeyAction::Convert => {
                decrypt_to_pkcs8(args.kind, old, args.passphrase.as_deref(), host)?
            }
            KeyAction::Generate => generate_key(args, host)?,
        };
        args.key_format().encode(key, host)
    }
}

/// Decides whether the `existing` key is kept, converted or regenerated. Fails if it is unreadable
/// or does not match, and `regenerate` forbids replacing it.
pub(super) fn choose_action(
    args: &Args,
    existing: Option<&[u8]>,
    host: &mut Host,
) -> Result<KeyAction, ModuleError> {
    let Some(content) = existing else { return Ok(KeyAction::Generate) };
    if args.force || args.regenerate == Regenerate::Always {
        return Ok(KeyAction::Generate);
    }
    let text = String::from_utf8_lossy(content);
    let is_encrypted = text.contains("ENCRYPTED");
    let properties = KeyProperties::of(content, args.passphrase.as_deref(), Some(args.kind), host)?;
    let Some(properties) =
        properties.filter(|_| is_encrypted == args.key_format().passphrase.is_some())
    else {
        let message = "Unable to read the key. The key is protected with a another passphrase / no passphrase or broken. Will not proceed.";
        return match args.regenerate {
            Regenerate::Full => Ok(KeyAction::Generate),
            _ => Err(Failure::new(message)
                .hint("`regenerate: full_idempotence` regenerates the key")
                .into()),
        };
    };
    let mismatch = if args.regenerate == Regenerate::Never {
        None
    } else if properties.kind != Some(args.kind) {
        Some("type")
    } else if args.kind == Kind::Ecc {
        (properties.curve.as_deref() != args.curve.map(|c| openssl_curve(c.word())))
            .then_some("curve")
    } else {
        (matches!(args.kind, Kind::Rsa | Kind::Dsa) && properties.size != args.size)
            .then_some("size")
    };
    if let Some(mismatch) = mismatch {
        return match args.regenerate {
            Regenerate::Fail => {
                let failure = Failure::new(format!(
                    "Key has wrong type and/or size. Will not proceed. Its {mismatch} differs."
                ));
                Err(failure.hint("`regenerate: partial_idempotence` regenerates the key").into())
            }
            _ => Ok(KeyAction::Generate),
        };
    }
    Ok(match (args.key_format().matches_key(content), args.format_mismatch) {
        (true, _) => KeyAction::Keep,
        (false, Mismatch::Regenerate) if args.regenerate == Regenerate::Never => KeyAction::Keep,
        (false, Mismatch::Convert) => KeyAction::Convert,
        (false, Mismatch::Regenerate) if args.regenerate == Regenerate::Fail => {
            return Err(ModuleError::failed("Key has wrong format. Will not proceed."));
        }
        (false, Mismatch::Regenerate) => KeyAction::Generate,
    })
}

fn openssl_curve(name: &str) -> &str {
    match name {
        "secp256r1" => "prime256v1",
        "secp192r1" => "prime192v1",
        other => other,
    }
}

/// Generates a private key.
fn generate_key(args: &Args, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
    let size = args.size.to_string();
    let command = match args.kind {
        Kind::Rsa => openssl_command(
            &["genpkey", "-algorithm", "RSA", "-pkeyopt", &format!("rsa_keygen_bits:{size}")],
            None,
            None,
        ),
        Kind::Ecc => {
            let curve =
                format!("ec_paramgen_curve:{}", openssl_curve(args.curve.map_or("", Curve::word)));
            openssl_command(
                &[
                    "genpkey",
                    "-algorithm",
                    "EC",
                    "-pkeyopt",
                    &curve,
                    "-pkeyopt",
                    "ec_param_enc:named_curve",
                ],
                None,
                None,
            )
        }
        Kind::Dsa => openssl_command(&["dsaparam", "-genkey", "-noout", &size], None, None),
        other => {
            openssl_command(&["genpkey", "-algorithm", &other.word().to_uppercase()], None, None)
        }
    };
    Ok(host.query(&command)?.require_success("openssl cannot generate the key")?.stdout)
}

/// Returns the fingerprints of the public key, by hash algorithm.
pub(super) fn fingerprints(
    args: &Args,
    key: Vec<u8>,
    host: &mut Host,
) -> Result<Value, ModuleError> {
    let openssl_args = ["pkey", "-pubout", "-outform", "DER", "-passin", "env:ENGINE_PASSPHRASE"];
    let output = host.query(&openssl_command(
        &openssl_args,
        Some(args.passphrase.as_deref().unwrap_or_default()),
        Some(wrap_raw_key(args.kind, &key)),
    ))?;
    Ok(if output.success() { keys::fingerprints(&output.stdout) } else { Value::Null })
}

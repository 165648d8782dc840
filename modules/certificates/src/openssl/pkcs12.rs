//! The `openssl_pkcs12` module: bundles a private key and its certificates in a PKCS #12 archive.

use super::{
    PrivateKeySource, converge_generated_file, openssl_command, read_input_file,
    remove_output_file, with_default_mode,
};
use crate::openssl::pipe::key_formats::{Format, KeyFormat, KeyProperties, Kind};
use crate::x509::asn1::serials;
use crate::x509::certificate::parse_certificate;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeSet;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Action { Export = "export", Parse = "parse" } }
choices! { pub enum Level { Auto = "auto", Compatibility2022 = "compatibility2022" } }

arguments! {
    pub struct Args {
        /// Path of the file to write. Its mode defaults to 0400.
        path: PathBuf,
        /// Whether the file should exist.
        state: State = State::Present,
        /// `export` bundles a key and certificates into an archive. `parse` extracts them from
        /// `src` as PEM.
        action: Action = Action::Export,
        /// Path of the archive to extract.
        src: Option<PathBuf>,
        /// Passphrase of the archive.
        passphrase: Option<String>,
        /// Name of the key and its certificate in the archive.
        friendly_name ["name"]: Option<String>,
        /// Path of the private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// Path of the key's certificate.
        certificate_path: Option<PathBuf>,
        /// Content of the key's certificate, instead of `certificate_path`.
        certificate_content: Option<String>,
        /// Paths of further certificates, such as the CA's. By default only the first certificate
        /// in each file is used.
        other_certificates ["ca_certificates"]: Option<Vec<PathBuf>>,
        /// Content of further certificates. By default only the first certificate in each string is
        /// used.
        other_certificates_content: Option<Vec<String>>,
        /// Use every certificate in each entry of `other_certificates` or
        /// `other_certificates_content`.
        other_certificates_parse_all: bool = false,
        /// Encryption of a new archive: `auto` uses AES-256, and `compatibility2022` uses the
        /// weaker 3DES and SHA-1 for older software.
        encryption_level: Level = Level::Auto,
        /// Iteration count for a new archive with `compatibility2022`. Defaults to 50000.
        iter_size: Option<i64>,
        /// Ignored. The MAC has the iteration count that `openssl` chooses.
        maciter_size: Option<i64> => Ignored,
        /// Regenerate the file on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the file as `pkcs12`, Base64-encoded. It is redacted in all output.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "openssl_pkcs12", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    traits: [changes_omit_secrets, client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Bundles a private key and its certificates in a PKCS #12 archive, as used by browsers, \
          Java and Windows, or extracts such an archive as PEM. An existing archive is kept if \
          the passphrase opens it and it has the same content and friendly name.",
    examples: [r#"{"path": "/scratch/www.p12", "friendly_name": "www", "certificate_path": "/scratch/none.pem"}"#],
}

/// The contents of an archive, each part as PEM.
#[derive(Debug, Default)]
struct ArchiveContents {
    /// The friendly name as openssl prints it: the low byte of each UTF-16 code unit.
    name: Option<String>,
    key: Option<String>,
    certificate: Option<String>,
    other_certificates: Vec<String>,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("openssl") {
        return Err(host.missing_program_error("openssl", "install the package `openssl`"));
    }
    let path = host.follow_symlink(&args.path)?;
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            Outcome::new(),
            args.return_content.then_some("pkcs12"),
            args.backup,
            host,
        );
    }
    let wanted = match wanted_contents(args, host) {
        // The plan has yet to create an input file, so the output is unknown too.
        Err(ModuleError::Unknown(_))
            if input_paths(args).any(|path| host.is_generated_during_apply(path)) =>
        {
            None
        }
        wanted => Some(wanted?),
    };
    let existing = host.files().read(&path)?;
    let is_up_to_date = match (&existing, &wanted) {
        (Some(existing), Some(wanted)) if args.action == Action::Parse => {
            *existing == wanted.to_pem().into_bytes()
        }
        (Some(existing), Some(wanted)) => {
            extract_archive(existing, args.passphrase.as_deref(), host)?
                .is_some_and(|archive| archive.is_equivalent(wanted))
        }
        _ => host.is_generated_during_apply(&path),
    };
    let desired = with_default_mode(args.desired(), 0o400);
    let mut outcome = Outcome::new().with("filename", path.display().to_string());
    if let Some(key) = &args.privatekey_path {
        outcome = outcome.with("privatekey_path", key.display().to_string());
    }
    let wanted = wanted.unwrap_or_default();
    let generate_content = |host: &mut Host| {
        if args.action == Action::Parse {
            Ok(wanted.to_pem().into_bytes())
        } else {
            build_archive(args, &wanted, host)
        }
    };
    outcome = converge_generated_file(
        &path,
        desired,
        is_up_to_date && !args.force,
        args.backup,
        outcome,
        host,
        generate_content,
    )?;
    if let Some(stat) = host.files().stat_followed(&path)? {
        outcome = outcome.with("mode", format!("{:04o}", stat.mode));
    }
    Ok(match args.return_content {
        true if host.is_generated_during_apply(&path) => outcome.with_unknown("pkcs12"),
        true => outcome.with(
            "pkcs12",
            Value::from(STANDARD.encode(host.files().read(&path)?.unwrap_or_default()))
                .into_secret(),
        ),
        false => outcome,
    })
}

/// Returns the paths of the task's input files.
fn input_paths(args: &Args) -> impl Iterator<Item = &PathBuf> {
    [&args.src, &args.privatekey_path, &args.certificate_path]
        .into_iter()
        .flatten()
        .chain(args.other_certificates.iter().flatten())
}

/// Collects the name, key and certificates that the output file should contain: from `src` for
/// `action: parse`, otherwise from the arguments.
fn wanted_contents(args: &Args, host: &mut Host) -> Result<ArchiveContents, ModuleError> {
    if args.action == Action::Parse {
        let source = args.src.as_ref().ok_or_else(|| {
            ModuleError::failed("action is parse but all of the following are missing: src")
        })?;
        let source_contents = extract_archive(
            &read_input_file(source, "file", host)?,
            args.passphrase.as_deref(),
            host,
        )?;
        let mut source_contents = source_contents.ok_or_else(|| {
            Failure::new("Invalid password or PKCS12 data")
                .hint("`passphrase` must be the passphrase of that file")
        })?;
        if let Some(key) = source_contents.key.take() {
            // Use the same format as `openssl_privatekey`.
            let kind = KeyProperties::of(key.as_bytes(), None, None, host)?
                .and_then(|properties| properties.kind)
                .unwrap_or(Kind::Ecc);
            let encoded_key =
                KeyFormat::new(kind, Format::Auto, None).encode(key.into_bytes(), host)?;
            source_contents.key = Some(String::from_utf8_lossy(&encoded_key).into_owned());
        }
        return Ok(source_contents);
    }
    let exclusive = [
        (
            args.privatekey_path.is_some() && args.privatekey_content.is_some(),
            "privatekey_path|privatekey_content",
        ),
        (
            args.certificate_path.is_some() && args.certificate_content.is_some(),
            "certificate_path|certificate_content",
        ),
        (
            args.other_certificates.is_some() && args.other_certificates_content.is_some(),
            "other_certificates|other_certificates_content",
        ),
    ];
    if let Some((_, names)) = exclusive.iter().find(|(both_given, _)| *both_given) {
        return Err(ModuleError::failed(format!("parameters are mutually exclusive: {names}")));
    }
    let name = args
        .friendly_name
        .as_ref()
        .ok_or_else(|| ModuleError::failed("Friendly_name is required"))?;
    let key = match args.privatekey_path.is_some() || args.privatekey_content.is_some() {
        true => Some(decrypted_private_key(args, host)?),
        false => None,
    };
    let certificate = match (&args.certificate_path, &args.certificate_content) {
        (Some(path), _) => pem_certificates(&read_input_file(path, "certificate", host)?, false)?
            .into_iter()
            .next(),
        (None, Some(text)) => pem_certificates(text.as_bytes(), false)?.into_iter().next(),
        (None, None) => None,
    };
    let mut other_certificates = Vec::new();
    for path in args.other_certificates.iter().flatten() {
        other_certificates.extend(pem_certificates(
            &read_input_file(path, "certificate", host)?,
            args.other_certificates_parse_all,
        )?);
    }
    for text in args.other_certificates_content.iter().flatten() {
        other_certificates
            .extend(pem_certificates(text.as_bytes(), args.other_certificates_parse_all)?);
    }
    if key.is_none() && certificate.is_none() && other_certificates.is_empty() {
        return Err(ModuleError::failed(
            "there is nothing to export: provide a private key, its certificate or other certificates",
        ));
    }
    // Without a key or certificate there is nothing to name.
    let name = (key.is_some() || certificate.is_some())
        .then(|| name.encode_utf16().map(|unit| char::from(unit as u8)).collect());
    Ok(ArchiveContents { name, key, certificate, other_certificates })
}

/// Returns the task's private key as unencrypted PEM.
fn decrypted_private_key(args: &Args, host: &mut Host) -> Result<String, ModuleError> {
    let key = PrivateKeySource {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let openssl_args = ["pkey", "-passin", "env:ENGINE_PASSPHRASE"];
    let command = openssl_command(
        &openssl_args,
        Some(key.passphrase.unwrap_or_default()),
        Some(key.read(host)?),
    );
    Ok(host.query(&command)?.require_success("openssl cannot read the private key")?.stdout_text())
}

/// Returns the first certificate in PEM text, or every certificate if `all` is set.
fn pem_certificates(text: &[u8], all: bool) -> Result<Vec<String>, ModuleError> {
    let is_certificate = |part: &String| {
        ["CERTIFICATE", "X509 CERTIFICATE"]
            .iter()
            .any(|l| part.starts_with(&format!("-----BEGIN {l}-----")))
    };
    let parts = serials::split_pem_blocks(&String::from_utf8_lossy(text))
        .into_iter()
        .filter(is_certificate);
    if all {
        return Ok(parts.map(|part| part.replace(" X509 CERTIFICATE", " CERTIFICATE")).collect());
    }
    let first = parts
        .take(1)
        .map(|part| part.replace(" X509 CERTIFICATE", " CERTIFICATE"))
        .collect::<Vec<_>>();
    parse_certificate(first.first().map(String::as_bytes).unwrap_or_default())?;
    Ok(first)
}

impl ArchiveContents {
    /// Returns true if both have the same name, key and certificates, whatever the order of the
    /// other certificates.
    fn is_equivalent(&self, other: &ArchiveContents) -> bool {
        let certificate_set = |contents: &ArchiveContents| {
            contents.other_certificates.iter().cloned().collect::<BTreeSet<_>>()
        };
        (&self.name, &self.key, &self.certificate) == (&other.name, &other.key, &other.certificate)
            && certificate_set(self) == certificate_set(other)
    }

    /// Returns the key and all certificates as concatenated PEM.
    fn to_pem(&self) -> String {
        self.key
            .iter()
            .chain(&self.certificate)
            .chain(&self.other_certificates)
            .map(String::as_str)
            .collect()
    }
}

/// Builds the PKCS #12 file from `wanted` with openssl, and returns its bytes.
fn build_archive(
    args: &Args,
    wanted: &ArchiveContents,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    let name = args.friendly_name.as_deref().unwrap_or_default();
    let mut openssl_args = vec!["pkcs12", "-export", "-passout", "env:ENGINE_PASSPHRASE"];
    // An empty passphrase means no encryption.
    let passphrase = args.passphrase.as_deref().filter(|passphrase| !passphrase.is_empty());
    let iterations = args.iter_size.unwrap_or(50_000).to_string();
    openssl_args.extend(match (passphrase, args.encryption_level) {
        (None, _) => ["-keypbe", "NONE", "-certpbe", "NONE", "-macalg", "sha256"],
        (_, Level::Auto) => {
            ["-keypbe", "AES-256-CBC", "-certpbe", "AES-256-CBC", "-macalg", "sha256"]
        }
        (_, Level::Compatibility2022) => {
            ["-keypbe", "PBE-SHA1-3DES", "-certpbe", "PBE-SHA1-3DES", "-macalg", "sha1"]
        }
    });
    let supports_iterations = !host
        .query(&openssl_command(&["version"], None, None))?
        .stdout_text()
        .starts_with("OpenSSL 1.");
    if args.encryption_level == Level::Compatibility2022
        && passphrase.is_some()
        && supports_iterations
    {
        openssl_args.extend(["-iter", &iterations]);
    }
    // `-name` applies only to a key and its certificate. Other certificates are named with
    // `-caname`.
    openssl_args.extend(match (&wanted.key, &wanted.certificate) {
        (Some(_), Some(_)) => vec!["-name", name],
        (Some(_), None) => vec!["-name", name, "-nocerts"],
        (None, Some(_)) => vec!["-nokeys", "-caname", name],
        (None, None) => vec!["-nokeys"],
    });
    let output = host.query(&openssl_command(
        &openssl_args,
        Some(passphrase.unwrap_or_default()),
        Some(wanted.to_pem().into_bytes()),
    ))?;
    Ok(output.require_success("openssl cannot export the private key and the certificates")?.stdout)
}

/// Extracts an archive. Returns `None` if the passphrase does not open it.
fn extract_archive(
    file: &[u8],
    passphrase: Option<&str>,
    host: &mut Host,
) -> Result<Option<ArchiveContents>, ModuleError> {
    // Archives from old software use ciphers that openssl enables only with `-legacy`.
    for extra in [&[][..], &["-legacy"]] {
        let openssl_args: Vec<&str> = ["pkcs12", "-nodes", "-passin", "env:ENGINE_PASSPHRASE"]
            .iter()
            .chain(extra)
            .copied()
            .collect();
        let output = host.query(&openssl_command(
            &openssl_args,
            Some(passphrase.unwrap_or_default()),
            Some(file.to_vec()),
        ))?;
        if output.success() {
            // The output need not be UTF-8, so decode it as Latin-1.
            let text: String = output.stdout.iter().map(|byte| char::from(*byte)).collect();
            return Ok(Some(ArchiveContents::parse(&text)));
        }
    }
    Ok(None)
}

impl ArchiveContents {
    /// Parses the output of `openssl pkcs12`, in which each PEM block follows its attributes.
    fn parse(text: &str) -> ArchiveContents {
        let mut contents = ArchiveContents::default();
        let mut certificates = Vec::new();
        let mut rest = text;
        while let Some((attributes, after)) = rest.split_once("-----BEGIN ") {
            let (body, after) = after.split_once("-----END ").unwrap_or((after, ""));
            rest = after;
            let label = body.split("-----").next().unwrap_or_default();
            let pem_block = format!("-----BEGIN {body}-----END {label}-----\n");
            let name = attributes
                .lines()
                .find_map(|line| line.trim_start().strip_prefix("friendlyName: "))
                .map(str::to_string);
            if label == "CERTIFICATE" {
                certificates.push((pem_block, name, attributes.contains("localKeyID:")));
            } else {
                (contents.key, contents.name) = (Some(pem_block), name);
            }
        }
        // The key's certificate has a `localKeyID`. Without a key, use the certificate that has a
        // friendly name.
        let is_main_certificate = |(_, name, has_key_id): &(String, Option<String>, bool)| {
            *has_key_id || contents.key.is_none() && name.is_some()
        };
        if let Some(at) = certificates.iter().position(is_main_certificate) {
            let (certificate, name, _) = certificates.remove(at);
            contents.certificate = Some(certificate);
            contents.name = contents.name.or(name);
        }
        contents.other_certificates =
            certificates.into_iter().map(|(certificate, ..)| certificate).collect();
        contents
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn keys_and_certificates_are_packed_and_unpacked() {
        let mut harness = ModuleHarness::new();
        for (name, curve) in [("own", "secp256r1"), ("ca", "secp384r1")] {
            let key = json!({"path": format!("/scratch/{name}.key"), "type": "ECC", "curve": curve, "passphrase": "word"});
            harness.apply(&crate::openssl::key::MODULE, key);
            let certificate = json!({"path": format!("/scratch/{name}.crt"), "provider": "selfsigned",
                "privatekey_path": format!("/scratch/{name}.key"), "privatekey_passphrase": "word"});
            harness.apply(&crate::openssl::certificate::MODULE, certificate);
        }
        let base = json!({"path": "/scratch/own.p12", "friendly_name": "mü", "certificate_path": "/scratch/own.crt", "passphrase": "secret"});
        let key = json!({"privatekey_path": "/scratch/own.key", "privatekey_passphrase": "word"});
        let file =
            |more: serde_json::Value| merge_arguments(merge_arguments(base.clone(), &key), &more);
        for more in [
            json!({}),
            json!({"friendly_name": "other"}),
            json!({"other_certificates": ["/scratch/ca.crt"]}),
            json!({"other_certificates": ["/scratch/ca.crt"], "passphrase": "changed"}),
            json!({"other_certificates": ["/scratch/ca.crt"], "passphrase": null}),
            json!({"encryption_level": "compatibility2022", "iter_size": 1000}),
        ] {
            assert_eq!(harness.assert_converges(&MODULE, file(more.clone())).1.len(), 1, "{more}");
        }
        assert!(harness.tree().iter().any(|line| line.starts_with("own.p12 400 ")));
        let parse = json!({"path": "/scratch/all.pem", "action": "parse", "src": "/scratch/own.p12", "passphrase": "secret"});
        let changes = harness.assert_converges(&MODULE, parse.clone()).1;
        assert!(
            changes.len() == 1 && !format!("{changes:?}").contains("PRIVATE KEY"),
            "a key is shown nowhere"
        );
        let text = harness.read("all.pem").unwrap();
        assert!(
            text.starts_with("-----BEGIN EC PRIVATE KEY")
                && text.ends_with(&harness.read("own.crt").unwrap()),
            "{text}"
        );
        assert!(
            harness
                .expect_failure(&MODULE, merge_arguments(parse, &json!({"passphrase": "wrong"})))
                .contains("Invalid password")
        );
        // Without a key, the archive is a certificate bundle.
        harness.assert_converges(
            &MODULE,
            merge_arguments(
                base.clone(),
                &json!({"other_certificates": ["/scratch/ca.crt"], "return_content": true}),
            ),
        );
        let wrong = file(json!({"certificate_path": "/scratch/ca.crt"}));
        assert!(harness.expect_failure(&MODULE, wrong).contains("No cert"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/x", "friendly_name": "x"}))
                .contains("nothing to export")
        );
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/own.p12", "state": "absent", "return_content": true}),
        );
        assert_eq!(return_value_text(&outcome, "pkcs12"), "None");
    }
}

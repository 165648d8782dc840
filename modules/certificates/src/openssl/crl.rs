//! The `x509_crl` module: manages certificate revocation lists (CRLs).

use super::csr::name_attributes;
use super::signature::{public_key_type, sign, verify_signature};
use super::{PrivateKeySource, converge_generated_file, remove_output_file};
use crate::x509::asn1::decode::{
    BIT_STRING, DerReader, OCTET_STRING, SEQUENCE, encode_pem, extract_der,
};
use crate::x509::asn1::encode::{
    encode_constructed, encode_distinguished_name, encode_element, encode_general_names,
    encode_oid, encode_time, encode_unsigned_integer, parse_hex,
};
use crate::x509::asn1::names::Encoding;
use crate::x509::asn1::serials;
use crate::x509::certificate;
use crate::x509::certificate::resolve_time;
use crate::x509::crl::{REASONS, parse_crl, revocation_entries};
use crate::x509::{ParseError, SIGNATURE_ALGORITHMS};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::arguments::{ArgumentType, Arguments, FromValue};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum CrlMode { Generate = "generate", Update = "update" } }
choices! { pub enum Format { Pem = "pem", Der = "der" } }
choices! { pub enum Serials { Integer = "integer", HexOctets = "hex-octets" } }
choices! {
    pub enum Reason {
        Unspecified = "unspecified", KeyCompromise = "key_compromise", CaCompromise = "ca_compromise",
        AffiliationChanged = "affiliation_changed", Superseded = "superseded", CessationOfOperation = "cessation_of_operation",
        CertificateHold = "certificate_hold", PrivilegeWithdrawn = "privilege_withdrawn", AaCompromise = "aa_compromise",
        RemoveFromCrl = "remove_from_crl",
    }
}

arguments! {
    pub struct Args {
        /// Path of the CRL.
        path: PathBuf,
        /// Whether the CRL should exist.
        state: State = State::Present,
        /// `generate` lists only the certificates in the task. `update` also keeps the existing
        /// entries.
        crl_mode: CrlMode = CrlMode::Generate,
        /// Certificates to revoke, each identified by `path`, `content` or `serial_number`.
        ///
        /// An entry can also set `revocation_date`, `reason`, `invalidity_date` and `issuer`. The
        /// last three each have a matching `_critical` option.
        revoked_certificates: Option<Vec<Revoked>>,
        /// Notation of `serial_number`: an integer, or hexadecimal octets such as `01:02:AF`.
        serial_numbers: Serials = Serials::Integer,
        /// Distinguished name of the CA, as a dictionary of attributes. Each value is a string or a
        /// list of strings.
        issuer: Option<Map>,
        /// Like `issuer`, but ordered: a list of dictionaries with one attribute each.
        issuer_ordered: Option<Vec<Map>>,
        /// Path of the CA's private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the CA's private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// Digest algorithm for the signature.
        digest: String = "sha256".to_string(),
        /// Issue time of the CRL: a relative time such as `-1d`, or a timestamp such as
        /// `20300101000000Z`.
        last_update: String = "+0s".to_string(),
        /// Time by which the next CRL will be issued, in the same notation as `last_update`.
        next_update: Option<String>,
        /// Keep an existing CRL that differs only in `last_update`, `next_update` and
        /// `revocation_date`.
        ignore_timestamps: bool = false,
        /// File format: PEM (text) or DER (binary).
        format: Format = Format::Pem,
        /// How to return internationalised domain names: unchanged (`ignore`), as ASCII (`idna`) or
        /// as Unicode (`unicode`).
        name_encoding: Encoding = Encoding::Ignore,
        /// Regenerate the CRL on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the CRL as `crl`. DER is Base64-encoded.
        return_content: bool = false,
    } with file attributes
}

arguments! {
    /// A revoked certificate.
    #[derive(Default)]
    pub struct Revoked {
        /// Path of the certificate.
        path: Option<PathBuf>,
        /// Content of the certificate.
        content: Option<String>,
        /// Serial number of the certificate.
        serial_number: Option<Value>,
        /// Time of the revocation.
        revocation_date: String = "+0s".to_string(),
        /// Issuer of the certificate, if it is not the CRL's issuer, such as `DNS:ca.example.org`.
        issuer: Option<Vec<String>>,
        /// Mark the certificate issuer extension as critical.
        issuer_critical: bool = false,
        /// Reason for the revocation.
        reason: Option<Reason>,
        /// Mark the reason extension as critical.
        reason_critical: bool = false,
        /// Time from which the certificate must not be trusted.
        invalidity_date: Option<String>,
        /// Mark the invalidity date extension as critical.
        invalidity_date_critical: bool = false,
    }
}

impl FromValue for Revoked {
    const KIND: ArgumentType = ArgumentType::of("dictionary").with_options(Revoked::DECLARED);
    fn from_value(value: &Value) -> Result<Revoked, String> {
        let given = value.as_map().ok_or_else(|| format!("must be dictionaries, not {value}"))?;
        Revoked::parse("revoked_certificates", given).map_err(|error| {
            let hint = error.hint.map(|hint| format!(" ({hint})")).unwrap_or_default();
            format!("cannot be read: {}{hint}", error.message)
        })
    }
    fn blank() -> Revoked {
        Revoked::default()
    }
}

module! {
    name: "x509_crl", collection: "community.crypto", aliases: [], effects: Local,
    traits: [client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Manages certificate revocation lists (CRLs), signed with the CA's key by the host's \
          `openssl`. With `ignore_timestamps`, a certificate keeps the date on which it was first \
          listed. Each certificate is listed once: with `crl_mode: update`, the task's entry \
          replaces the existing one.",
    examples: [r#"{"path": "/scratch/ca.crl", "state": "absent"}"#],
}

/// A CRL entry, both parsed and as DER.
#[derive(Debug, Clone, PartialEq)]
struct CrlEntry {
    description: Value,
    der: Vec<u8>,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    let key_path = args.privatekey_path.as_ref().map(|path| path.display().to_string());
    let outcome =
        Outcome::new().with("filename", path.display().to_string()).with("privatekey", key_path);
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            outcome,
            args.return_content.then_some("crl"),
            args.backup,
            host,
        );
    }
    let issuer = validated_issuer(args)?;
    let key = PrivateKeySource {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let public_key = match key.public_key_pem(host) {
        // The plan has yet to create the key, so the CRL is unknown too.
        Err(ModuleError::Unknown(_))
            if args
                .privatekey_path
                .as_ref()
                .is_some_and(|path| host.is_generated_during_apply(path)) =>
        {
            None
        }
        public => Some(public?),
    };
    let is_pending = host.is_generated_during_apply(&path);
    let existing = if is_pending { None } else { host.files().read(&path)? };
    let existing_der = existing
        .as_deref()
        .and_then(|existing| extract_der(existing, &["X509 CRL"]))
        .filter(|der| parse_crl(der, false).is_ok());
    if existing.is_some()
        && existing_der.is_none()
        && args.crl_mode == CrlMode::Update
        && !args.force
    {
        let failure = Failure::new(format!(
            "The CRL {} cannot be read: its revocations would be lost",
            path.display()
        ));
        return Err(failure
            .hint(
                "restore it from a backup, or set `crl_mode: generate` or `force` to regenerate it",
            )
            .into());
    }
    let Some(public_key) = public_key else {
        let outcome = converge_generated_file(
            &path,
            args.desired(),
            false,
            args.backup,
            outcome,
            host,
            |_| Ok(Vec::new()),
        )?;
        return Ok(with_unknown_crl(args, outcome));
    };
    let unsigned_crl = build_unsigned(args, &issuer, existing_der.as_deref(), &public_key, host)?;
    let keep_existing = match &existing_der {
        _ if is_pending => true,
        Some(old) => {
            !args.force
                && has_same_content(args, old, &unsigned_crl)?
                && has_valid_signature(args, old, &public_key, host)?
        }
        None => false,
    };
    let encode = |der: Vec<u8>| {
        if args.format == Format::Pem { encode_pem("X509 CRL", &der).into_bytes() } else { der }
    };
    let is_pem = existing.as_deref().is_some_and(|existing| existing.starts_with(b"-----BEGIN"));
    let generate_content = |host: &mut Host| match existing_der.filter(|_| keep_existing) {
        Some(old) => Ok(encode(old)),
        None => {
            let signature =
                host.with_private_file("list", &unsigned_crl.tbs_der, |host, file| {
                    sign(&key, &args.digest, file, host)
                })?;
            Ok(encode(unsigned_crl.to_der(&signature)))
        }
    };
    let keep_content = is_pending || keep_existing && is_pem == (args.format == Format::Pem);
    let outcome = converge_generated_file(
        &path,
        args.desired(),
        keep_content,
        args.backup,
        outcome,
        host,
        generate_content,
    )?;
    if host.is_generated_during_apply(&path) {
        return Ok(with_unknown_crl(args, outcome));
    }
    let content = host.files().read(&path)?.unwrap_or_default();
    let description = parse_crl(&content, true)?;
    let outcome = description.into_iter().fold(outcome, |outcome, (name, value)| {
        outcome.with(name, args.name_encoding.convert_names(value))
    });
    Ok(match (args.return_content, args.format) {
        (false, _) => outcome,
        (true, Format::Pem) => outcome.with("crl", String::from_utf8_lossy(&content).into_owned()),
        (true, Format::Der) => outcome.with("crl", STANDARD.encode(content)),
    })
}

/// Adds the return values for a CRL that the plan has not generated: its format, and the rest as
/// unknown.
fn with_unknown_crl(args: &Args, outcome: Outcome) -> Outcome {
    let names = [
        "digest",
        "issuer",
        "issuer_ordered",
        "last_update",
        "next_update",
        "revoked_certificates",
    ];
    let outcome = names.iter().fold(outcome.with("format", args.format.word()), |outcome, name| {
        outcome.with_unknown(name)
    });
    if args.return_content { outcome.with_unknown("crl") } else { outcome }
}

/// Validates the required and mutually exclusive arguments, and returns the attributes of the
/// issuer's name.
fn validated_issuer(args: &Args) -> Result<Vec<(String, String)>, ModuleError> {
    let missing = [
        (args.revoked_certificates.is_none(), "revoked_certificates"),
        (args.next_update.is_none(), "next_update"),
    ];
    if let Some((_, name)) = missing.iter().find(|(is_missing, _)| *is_missing) {
        return Err(ModuleError::failed(format!(
            "state is present but all of the following are missing: {name}"
        )));
    }
    match (&args.issuer, &args.issuer_ordered) {
        (Some(_), Some(_)) => {
            Err(ModuleError::failed("parameters are mutually exclusive: issuer|issuer_ordered"))
        }
        (None, None) => Err(ModuleError::failed(
            "state is present but any of the following are missing: issuer, issuer_ordered",
        )),
        (issuer, ordered) => Ok(name_attributes(issuer.iter().chain(ordered.iter().flatten()))),
    }
}

/// An unsigned CRL.
struct UnsignedCrl {
    /// The bytes to sign (`TBSCertList`).
    tbs_der: Vec<u8>,
    algorithm: Vec<u8>,
    entries: Vec<CrlEntry>,
}

impl UnsignedCrl {
    /// Returns the complete CRL as DER, with this signature.
    fn to_der(&self, signature: &[u8]) -> Vec<u8> {
        let signature = encode_element(BIT_STRING, &[&[0], signature].concat());
        encode_constructed(SEQUENCE, [self.tbs_der.clone(), self.algorithm.clone(), signature])
    }
}

/// Builds the unsigned CRL that the task asks for. `old` is the existing CRL as DER, whose entries
/// are kept with `crl_mode: update`; `public` is the signing key's public key.
fn build_unsigned(
    args: &Args,
    issuer: &[(String, String)],
    old: Option<&[u8]>,
    public: &[u8],
    host: &mut Host,
) -> Result<UnsignedCrl, ModuleError> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
    let old: Vec<CrlEntry> = old
        .map(revocation_entries)
        .unwrap_or_default()
        .into_iter()
        .map(|(description, der)| CrlEntry { description, der })
        .collect();
    let mut new_entries = if args.crl_mode == CrlMode::Update { old.clone() } else { Vec::new() };
    for (index, revoked) in args.revoked_certificates.iter().flatten().enumerate() {
        let mut entry = build_entry(args, revoked, index, now, host)?;
        if args.ignore_timestamps {
            // Keep the original revocation date.
            let existing_entry = old.iter().find(|old_entry| {
                without_revocation_date(&old_entry.description)
                    == without_revocation_date(&entry.description)
            });
            entry = existing_entry.cloned().unwrap_or(entry);
        }
        let serial_and_issuer = |entry: &CrlEntry| {
            ["serial_number", "issuer"].map(|name| entry.description.get(name).cloned())
        };
        match new_entries
            .iter_mut()
            .find(|old_entry| serial_and_issuer(old_entry) == serial_and_issuer(&entry))
        {
            Some(old_entry) => *old_entry = entry,
            None => new_entries.push(entry),
        }
    }
    let algorithm = signature_algorithm_der(&public_key_type(public)?, &args.digest)?;
    let mut parts = vec![
        // Version 2 is encoded as 1.
        encode_unsigned_integer(&[1]),
        algorithm.clone(),
        encode_distinguished_name(issuer)?,
        encode_time(&resolve_time(&args.last_update, now)?),
        encode_time(&resolve_time(args.next_update.as_deref().unwrap_or_default(), now)?),
    ];
    if !new_entries.is_empty() {
        parts.push(encode_constructed(SEQUENCE, new_entries.iter().map(|entry| entry.der.clone())));
    }
    Ok(UnsignedCrl {
        tbs_der: encode_constructed(SEQUENCE, parts),
        algorithm,
        entries: new_entries,
    })
}

/// Returns the fields of a CRL entry without `revocation_date`.
fn without_revocation_date(description: &Value) -> Vec<(String, Value)> {
    let all = description
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(name, _)| name.as_str() != Some("revocation_date"));
    all.map(|(name, value)| (name.to_string(), value.clone())).collect()
}

/// Encodes the signature algorithm identifier for a key type and digest as DER (RFC 3279, 4055,
/// 5758 and 8410).
fn signature_algorithm_der(key_type: &str, digest: &str) -> Result<Vec<u8>, ModuleError> {
    let name = match key_type {
        "RSA" => format!("{digest}WithRSAEncryption"),
        "ECC" => format!("ecdsa-with-{}", digest.to_uppercase()),
        "DSA" => format!("dsa_with_{}", digest.to_uppercase()),
        other => other.to_uppercase(),
    };
    let encoded_oid = SIGNATURE_ALGORITHMS
        .iter()
        .find(|(_, known)| *known == name)
        .and_then(|(oid, _)| encode_oid(oid));
    let oid = encoded_oid.ok_or_else(|| {
        Failure::new(format!("The digest \"{digest}\" is not supported"))
            .hint(format!("{key_type} keys sign with sha256, sha384 or sha512"))
    })?;
    let null_parameters = if key_type == "RSA" { encode_element(0x05, &[]) } else { Vec::new() };
    Ok(encode_constructed(SEQUENCE, [oid, null_parameters]))
}

/// Builds the CRL entry for one revoked certificate (RFC 5280, section 5.3). `index` is its
/// position in `revoked_certificates`, for messages. Relative dates count from `now`.
fn build_entry(
    args: &Args,
    revoked: &Revoked,
    index: usize,
    now: i64,
    host: &mut Host,
) -> Result<CrlEntry, ModuleError> {
    let mut extensions = Vec::new();
    let mut add_extension = |oid: &str, is_critical: bool, value: Vec<u8>| {
        let critical = if is_critical { encode_element(0x01, &[0xff]) } else { Vec::new() };
        extensions.push(encode_constructed(
            SEQUENCE,
            [encode_oid(oid).unwrap_or_default(), critical, encode_element(OCTET_STRING, &value)],
        ));
    };
    if let Some(issuer) = &revoked.issuer {
        add_extension(
            "2.5.29.29",
            revoked.issuer_critical,
            encode_general_names(SEQUENCE, issuer)?,
        );
    }
    if let Some(reason) = revoked.reason {
        let number = REASONS.iter().position(|known| *known == reason.word()).unwrap_or_default();
        add_extension("2.5.29.21", revoked.reason_critical, encode_element(0x0a, &[number as u8]));
    }
    if let Some(invalid_since) = &revoked.invalidity_date {
        add_extension(
            "2.5.29.24",
            revoked.invalidity_date_critical,
            encode_element(0x18, resolve_time(invalid_since, now)?.as_bytes()),
        );
    }
    let mut parts = vec![
        encode_unsigned_integer(&revoked_serial_number(args, revoked, index, host)?),
        encode_time(&resolve_time(&revoked.revocation_date, now)?),
    ];
    parts.extend((!extensions.is_empty()).then(|| encode_constructed(SEQUENCE, extensions)));
    let der = encode_constructed(SEQUENCE, parts);
    let description = DerReader(&der)
        .next()
        .and_then(|entry| crate::x509::crl::parse_revocation(&entry))
        .unwrap_or_default();
    Ok(CrlEntry { description, der })
}

/// Returns the serial number of a revoked certificate as bytes, from its `path`, `content` or
/// `serial_number`.
fn revoked_serial_number(
    args: &Args,
    revoked: &Revoked,
    index: usize,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    let invalid_entry =
        |what: &str| ModuleError::failed(format!("revoked_certificates[{index}]: {what}"));
    let certificate_serial = |content: &[u8]| -> Result<Value, ModuleError> {
        let description = certificate::parse_certificate(content)?;
        Ok(description
            .into_iter()
            .find(|(name, _)| *name == "serial_number")
            .map(|(_, number)| number)
            .unwrap_or_default())
    };
    let (number, is_hex) = match (&revoked.path, &revoked.content, &revoked.serial_number) {
        (Some(path), None, None) => {
            (certificate_serial(&super::read_input_file(path, "certificate", host)?)?, false)
        }
        (None, Some(content), None) => (certificate_serial(content.as_bytes())?, false),
        (None, None, Some(number)) => {
            let is_integer = number.as_int().is_some() || number.as_big_integer().is_some();
            (number.clone(), args.serial_numbers == Serials::HexOctets && !is_integer)
        }
        (None, None, None) => {
            return Err(invalid_entry(
                "one of the following is required: path, content, serial_number",
            ));
        }
        _ => {
            return Err(invalid_entry(
                "parameters are mutually exclusive: path|content|serial_number",
            ));
        }
    };
    let text = number.to_string();
    let hex_serial = if is_hex { Some(text.clone()) } else { serials::decimal_to_colon_hex(&text) };
    hex_serial
        .and_then(|text| parse_hex(&text).ok())
        .ok_or_else(|| invalid_entry(&format!("serial_number: {text:?} is not a number")))
}

/// Returns true if the existing CRL has the same content as the new one.
fn has_same_content(args: &Args, old: &[u8], new: &UnsignedCrl) -> Result<bool, ParseError> {
    let (actual, wanted) = (parse_crl(old, false)?, parse_crl(&new.to_der(&[]), false)?);
    let ignored =
        |name: &str| name == "issuer" || args.ignore_timestamps && name.ends_with("_update");
    let sorted = |name: &str, value: &Value| match value {
        // The order of attributes matters only with `issuer_ordered`.
        Value::List(parts) if name == "issuer_ordered" && args.issuer.is_some() => {
            let mut parts: Vec<String> = parts.iter().map(ToString::to_string).collect();
            parts.sort();
            Value::from(parts)
        }
        _ => value.clone(),
    };
    let fields_match =
        actual.iter().zip(&wanted).all(|((name, actual_value), (_, wanted_value))| {
            ignored(name) || sorted(name, actual_value) == sorted(name, wanted_value)
        });
    let to_set = |entries: Vec<Vec<u8>>| std::collections::BTreeSet::from_iter(entries);
    Ok(fields_match
        && to_set(revocation_entries(old).into_iter().map(|(_, der)| der).collect())
            == to_set(new.entries.iter().map(|entry| entry.der.clone()).collect()))
}

/// Returns true if the CRL's signature verifies with the key `public`.
fn has_valid_signature(
    args: &Args,
    crl_der: &[u8],
    public: &[u8],
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let parts =
        DerReader(crl_der).next().map(|all| all.children().collect::<Vec<_>>()).unwrap_or_default();
    let [signed, _, signature] = &parts[..] else { return Ok(false) };
    // Older versions of openssl can only read the data from a file.
    host.with_private_file("list", signed.encoded, |host, file| {
        verify_signature(public, &args.digest, file, signature.bit_string_bytes(), host)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::{Value as Json, json};

    fn harness() -> ModuleHarness {
        let mut harness = ModuleHarness::new();
        for (name, kind) in [
            ("ca", json!({"type": "ECC", "curve": "secp256r1"})),
            ("other", json!({"type": "RSA", "size": 2048})),
        ] {
            harness.apply(
                &crate::openssl::key::MODULE,
                merge_arguments(kind, &json!({"path": format!("/scratch/{name}.key")})),
            );
        }
        let own = json!({"path": "/scratch/crt", "provider": "selfsigned", "privatekey_path": "/scratch/ca.key"});
        harness.apply(&crate::openssl::certificate::MODULE, own);
        harness
    }

    fn list(more: Json) -> Json {
        let base = json!({"path": "/scratch/crl", "privatekey_path": "/scratch/ca.key", "issuer": {"CN": "CA", "O": "x"},
            "last_update": "20200101000000Z", "next_update": "20600101000000Z", "revoked_certificates": []});
        merge_arguments(base, &more)
    }

    #[test]
    #[ignore = "needs openssl"]
    fn openssl_reads_the_generated_crl() {
        let mut harness = harness();
        let day = "20190331202428Z";
        let all = json!([
            {"serial_number": 1234, "revocation_date": day, "issuer": ["DNS:a.example"], "issuer_critical": true},
            {"serial_number": "12345678901234567890123", "revocation_date": day, "reason": "superseded", "invalidity_date": day},
            {"path": "/scratch/crt", "revocation_date": day},
        ]);
        for (more, changes) in [
            (json!({"revoked_certificates": all}), 1),
            (json!({"revoked_certificates": all, "issuer": {"O": "x", "CN": "CA"}}), 0),
            (
                json!({"revoked_certificates": all, "issuer": null, "issuer_ordered": [{"O": "x"}, {"CN": "CA"}]}),
                1,
            ),
            (json!({"revoked_certificates": all, "digest": "sha512"}), 1),
            (json!({"revoked_certificates": all, "privatekey_path": "/scratch/other.key"}), 1),
            (
                json!({"revoked_certificates": all, "privatekey_path": "/scratch/other.key", "format": "der"}),
                1,
            ),
        ] {
            assert_eq!(
                harness.assert_converges(&MODULE, list(more.clone())).1.len(),
                changes,
                "{more}"
            );
        }
        let command = ["crl", "-inform", "DER", "-noout", "-text", "-in"].map(String::from);
        let output = std::process::Command::new("openssl")
            .args(command)
            .arg(harness.path("crl"))
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        for part in [
            "Version 2",
            "CN = CA, O = x",
            "Serial Number: 04D2",
            "029D42B64E76714244CB",
            "Certificate Issuer: critical",
            "Superseded",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(
            text.contains("Jan  1 00:00:00 2060") && text.matches("Serial Number").count() == 3,
            "{text}"
        );
    }

    #[test]
    #[ignore = "needs openssl"]
    fn crls_grow_and_keep_their_dates() {
        let mut harness = harness();
        let dated = |all: Json, mode: &str| {
            list(
                json!({"revoked_certificates": all, "crl_mode": mode, "ignore_timestamps": true, "last_update": "+0s", "next_update": "+7d"}),
            )
        };
        let mut revoked = |all: Json, mode: &str| {
            let (outcome, changes) = harness.assert_converges(&MODULE, dated(all, mode));
            let numbers = |one: &Value| {
                format!("{}:{}", one.get("serial_number").unwrap(), one.get("reason").unwrap())
            };
            let reported = outcome
                .returns
                .get("revoked_certificates")
                .unwrap()
                .as_list()
                .unwrap()
                .iter()
                .map(numbers)
                .collect::<Vec<_>>();
            (reported.join(" "), changes.len())
        };
        assert_eq!(
            revoked(
                json!([{"serial_number": 5, "revocation_date": "20190101000000Z"}]),
                "generate"
            ),
            ("5:None".into(), 1)
        );
        assert_eq!(revoked(json!([{"serial_number": 5}]), "generate"), ("5:None".into(), 0));
        assert_eq!(revoked(json!([{"serial_number": 6}]), "update"), ("5:None 6:None".into(), 1));
        assert_eq!(
            revoked(json!([{"serial_number": 6, "reason": "superseded"}]), "update"),
            ("5:None 6:superseded".into(), 1)
        );
        let (outcome, _) = harness.apply(&MODULE, dated(json!([{"serial_number": 5}]), "generate"));
        assert!(
            return_value_text(&outcome, "revoked_certificates").contains("20190101000000Z"),
            "it was revoked on that day"
        );
        // An unreadable CRL may contain further revocations.
        std::fs::write(harness.path("crl"), "-----BEGIN X509 CRL-----\ncut").unwrap();
        assert!(
            harness
                .expect_failure(&MODULE, dated(json!([{"serial_number": 6}]), "update"))
                .contains("would be lost")
        );
        harness.assert_converges(&MODULE, dated(json!([{"serial_number": 6}]), "generate"));
    }

    #[test]
    #[ignore = "needs openssl"]
    fn invalid_crls() {
        let mut harness = harness();
        for (more, why) in [
            (json!({"next_update": null}), "missing: next_update"),
            (json!({"issuer": null}), "missing: issuer, issuer_ordered"),
            (json!({"issuer": {"nonsense": "x"}}), "Cannot find OID for \"nonsense\""),
            (json!({"digest": "nonsense"}), "The digest \"nonsense\""),
            (json!({"next_update": "soon"}), "is not a time"),
            (
                json!({"revoked_certificates": [{"reason": "superseded"}]}),
                "revoked_certificates[0]: one of",
            ),
            (json!({"revoked_certificates": [{"serial_number": "01:02"}]}), "is not a number"),
            (json!({"revoked_certificates": [{"number": 1}]}), "has no option `number`"),
            (json!({"revoked_certificates": [{"path": "/scratch/ca.key"}]}), "not a certificate"),
        ] {
            let error = harness.expect_failure(&MODULE, list(more.clone()));
            assert!(error.contains(why), "{more}: {error}");
        }
        harness.assert_converges(
            &MODULE,
            list(
                json!({"revoked_certificates": [{"serial_number": "01:02:AF"}], "serial_numbers": "hex-octets", "ignore_timestamps": true}),
            ),
        );
        harness.assert_converges(&MODULE, list(json!({"state": "absent"})));
    }
}

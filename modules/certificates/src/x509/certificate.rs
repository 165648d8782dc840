//! The `x509_certificate_info` module: returns the fields of a certificate.

use super::{ParseError, ParsedFields, read_input, signature_algorithm};
use crate::x509::asn1::decode::{
    DerReader, INTEGER, SEQUENCE, decode_time, decode_unsigned_integer, extract_der,
};
use crate::x509::asn1::extensions::Extensions;
use crate::x509::asn1::keys::{PublicKey, fingerprints};
use crate::x509::asn1::names;
use crate::x509::asn1::names::Encoding;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

arguments! {
    pub struct Args {
        /// Path of the certificate.
        path: Option<PathBuf>,
        /// Content of the certificate, instead of `path`.
        content: Option<String>,
        /// Times at which to check validity, under names of your choice, such as
        /// `{"soon": "+3d12h", "then": "20300101000000Z"}`.
        valid_at: Map = Map::default(),
        /// How to return internationalised domain names: unchanged (`ignore`), as ASCII (`idna`) or
        /// as Unicode (`unicode`).
        name_encoding: Encoding = Encoding::Ignore,
        /// Ignored. The built-in parser is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "x509_certificate_info", collection: "community.crypto", aliases: ["openssl_certificate_info"], effects: Local, foresight: Reads,
    doc: "Returns the fields of a certificate, including its subject, validity period, public key \
          and key usage.",
    examples: [r#"{"path": "/etc/ssl/www.crt", "valid_at": {"next_week": "+1w"}}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let bytes = read_input(args.path.as_deref(), args.content.as_deref(), host)?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
    let description = parse_certificate(&bytes)?;
    let time_field = |name: &str| {
        description
            .iter()
            .find(|(key, _)| *key == name)
            .and_then(|(_, time)| time.as_str())
            .unwrap_or_default()
    };
    let (from, to) = (time_field("not_before").to_string(), time_field("not_after").to_string());
    let mut valid = Vec::new();
    for (name, time_spec) in &args.valid_at {
        let timestamp = resolve_time(&time_spec.to_string(), now)?;
        valid.push((name.to_string(), Value::Bool(from <= timestamp && timestamp <= to)));
    }
    let outcome = description.into_iter().fold(Outcome::new(), |outcome, (name, value)| {
        outcome.with(name, args.name_encoding.convert_names(value))
    });
    Ok(outcome.with("expired", to < format_timestamp(now)).with("valid_at", Value::map(valid)))
}

/// Parses a certificate in PEM or DER into the return values of `x509_certificate_info`.
///
/// # Errors
/// [`ParseError::Other`], if the input is not a certificate.
pub fn parse_certificate(input: &[u8]) -> Result<ParsedFields, ParseError> {
    let der = extract_der(input, &["CERTIFICATE", "X509 CERTIFICATE", "TRUSTED CERTIFICATE"]);
    der.as_deref().and_then(parse_der).ok_or(ParseError::Other("a certificate"))
}

/// Parses a certificate in DER into return values. Returns `None` if it is malformed.
fn parse_der(der: &[u8]) -> Option<ParsedFields> {
    let certificate = DerReader(der).next()?;
    let mut reader = certificate.children().take_if(SEQUENCE)?.children();
    let version = reader
        .take_if(0xa0)
        .and_then(|version| Some(decode_unsigned_integer(version.children().next()?.content)));
    let serial = reader.take_if(INTEGER)?;
    let algorithm = reader.take_if(SEQUENCE)?;
    let (issuer, validity, subject) =
        (reader.take_if(SEQUENCE)?, reader.take_if(SEQUENCE)?, reader.take_if(SEQUENCE)?);
    let key = PublicKey::of(&reader.take_if(SEQUENCE)?)?;
    let extensions =
        Extensions::of(reader.find(|part| part.tag == 0xa3).and_then(|all| all.children().next()));
    let ((issuer, issuer_ordered), (subject, subject_ordered)) =
        (names::decode_distinguished_name(&issuer), names::decode_distinguished_name(&subject));
    let mut times = validity.children();
    let mut out = vec![
        // The version is zero-based, and omitted if it is 0.
        ("version", Value::Int(version.and_then(|version| version.as_int()).unwrap_or(0) + 1)),
        ("serial_number", decode_unsigned_integer(serial.content)),
        ("signature_algorithm", signature_algorithm(&algorithm).into()),
        ("issuer", issuer),
        ("issuer_ordered", issuer_ordered),
        ("subject", subject),
        ("subject_ordered", subject_ordered),
        ("not_before", decode_time(&times.next()?).into()),
        ("not_after", decode_time(&times.next()?).into()),
        ("public_key", key.to_pem().into()),
        ("public_key_type", key.key_type().into()),
        ("public_key_data", key.public_parameters()),
        ("public_key_fingerprints", key.fingerprints()),
        ("fingerprints", fingerprints(certificate.encoded)),
        ("ocsp_uri", extensions.authority_info_uri("1.3.6.1.5.5.7.48.1")),
        ("issuer_uri", extensions.authority_info_uri("1.3.6.1.5.5.7.48.2")),
    ];
    out.extend(extensions.return_values());
    Some(out)
}

/// Formats seconds since 1970 as a certificate's timestamp in UTC, e.g. `20300101000000Z`.
fn format_timestamp(seconds: i64) -> String {
    use jiff::Timestamp;
    let limit = if seconds < 0 { Timestamp::MIN } else { Timestamp::MAX };
    Timestamp::from_second(seconds).unwrap_or(limit).strftime("%Y%m%d%H%M%SZ").to_string()
}

/// Resolves an absolute time (`20300101000000Z`) or one relative to `now` (`+3d12h`) to the
/// absolute form. `now` is in seconds since 1970.
///
/// # Errors
/// [`ParseError::Time`], if the text has neither form.
pub(crate) fn resolve_time(text: &str, now: i64) -> Result<String, ParseError> {
    let invalid_time = || ParseError::Time(text.to_string());
    let Some((sign, rest)) = text
        .strip_prefix('+')
        .map(|rest| (1, rest))
        .or(text.strip_prefix('-').map(|rest| (-1, rest)))
    else {
        let is_absolute = text.len() == 15
            && text.ends_with('Z')
            && text[..14].bytes().all(|byte| byte.is_ascii_digit());
        return if is_absolute { Ok(text.to_string()) } else { Err(invalid_time()) };
    };
    let (mut seconds, mut rest) = (0, rest);
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).ok_or_else(invalid_time)?;
        let unit = match rest.as_bytes()[digits] {
            b'w' => 604_800,
            b'd' => 86_400,
            b'h' => 3600,
            b'm' => 60,
            b's' => 1,
            _ => return Err(invalid_time()),
        };
        seconds += rest[..digits]
            .parse::<i64>()
            .ok()
            .and_then(|count| count.checked_mul(unit))
            .ok_or_else(invalid_time)?;
        rest = &rest[digits + 1..];
    }
    Ok(format_timestamp(now + sign * seconds))
}

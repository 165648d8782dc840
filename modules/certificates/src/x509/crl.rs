//! The `x509_crl_info` module: returns the contents of a certificate revocation list (CRL).

use super::{ParseError, ParsedFields, read_input, signature_algorithm};
use crate::x509::asn1::decode::{
    DerReader, Element, INTEGER, SEQUENCE, decode_time, decode_unsigned_integer, extract_der,
};
use crate::x509::asn1::extensions::Extensions;
use crate::x509::asn1::names;
use crate::x509::asn1::names::Encoding;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

arguments! {
    pub struct Args {
        /// Path of the CRL.
        path: Option<PathBuf>,
        /// Content of the CRL, instead of `path`: PEM, or Base64-encoded PEM or DER.
        content: Option<String>,
        /// Return every entry as `revoked_certificates`.
        list_revoked_certificates: bool = true,
        /// How to return internationalised domain names: unchanged (`ignore`), as ASCII (`idna`) or
        /// as Unicode (`unicode`).
        name_encoding: Encoding = Encoding::Ignore,
    }
}

module! {
    name: "x509_crl_info", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    doc: "Returns the contents of a certificate revocation list: which certificates were revoked, \
          when and why.",
    examples: [r#"{"path": "/etc/ssl/revoked.crl", "list_revoked_certificates": false}"#],
}

/// Revocation reasons, indexed by reason code (RFC 5280, section 5.3.1).
pub(crate) const REASONS: [&str; 11] = [
    "unspecified",
    "key_compromise",
    "ca_compromise",
    "affiliation_changed",
    "superseded",
    "cessation_of_operation",
    "certificate_hold",
    "",
    "remove_from_crl",
    "privilege_withdrawn",
    "aa_compromise",
];

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let details = parse_crl(
        &read_input(args.path.as_deref(), args.content.as_deref(), host)?,
        args.list_revoked_certificates,
    )?;
    Ok(details.into_iter().fold(Outcome::new(), |outcome, (name, value)| {
        outcome.with(name, args.name_encoding.convert_names(value))
    }))
}

/// Parses a certificate revocation list into return values; `include_entries` adds
/// `revoked_certificates`.
///
/// # Errors
/// [`ParseError::Other`], if the input is not a CRL.
pub fn parse_crl(input: &[u8], include_entries: bool) -> Result<ParsedFields, ParseError> {
    let base64_decoded = STANDARD.decode(
        input.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect::<Vec<u8>>(),
    );
    let is_pem =
        base64_decoded.as_deref().unwrap_or(input).windows(11).any(|part| part == b"-----BEGIN ");
    let der = extract_der(input, &["X509 CRL"]);
    let details = der
        .as_deref()
        .and_then(|der| parse_der(der, include_entries))
        .ok_or(ParseError::Other("a certificate revocation list"))?;
    Ok([("format", Value::str(if is_pem { "pem" } else { "der" }))]
        .into_iter()
        .chain(details)
        .collect())
}

/// Parses a CRL in DER into return values; `include_entries` adds `revoked_certificates`. Returns
/// `None` if it is malformed.
fn parse_der(der: &[u8], include_entries: bool) -> Option<ParsedFields> {
    let mut reader = DerReader(der).next()?.children().take_if(SEQUENCE)?.children();
    reader.take_if(INTEGER);
    let algorithm = reader.take_if(SEQUENCE)?;
    let (issuer, issuer_ordered) = names::decode_distinguished_name(&reader.take_if(SEQUENCE)?);
    let last = decode_time(&reader.next()?);
    let next = reader.take_if(0x17).or_else(|| reader.take_if(0x18)).map(|next| decode_time(&next));
    let mut out = vec![
        ("digest", signature_algorithm(&algorithm).into()),
        ("issuer", issuer),
        ("issuer_ordered", issuer_ordered),
        ("last_update", last.into()),
        ("next_update", next.into()),
    ];
    if include_entries {
        out.push((
            "revoked_certificates",
            Value::list(self::revocation_entries(der).into_iter().map(|(entry, _)| entry)),
        ));
    }
    Some(out)
}

/// Returns each revoked certificate's entry in a CRL in DER, both parsed and as raw DER.
pub(crate) fn revocation_entries(der: &[u8]) -> Vec<(Value, Vec<u8>)> {
    let revoked = DerReader(der)
        .next()
        .and_then(|sequence| sequence.children().take_if(SEQUENCE))
        .and_then(|signed| {
            let mut reader = signed.children();
            reader.take_if(INTEGER);
            // Skip the algorithm, the issuer, `thisUpdate` and the optional `nextUpdate`.
            reader.find(|part| matches!(part.tag, 0x17 | 0x18))?;
            reader.take_if(0x17).or_else(|| reader.take_if(0x18));
            reader.take_if(SEQUENCE)
        });
    let elements = revoked.into_iter().flat_map(|sequence| sequence.children());
    elements.filter_map(|entry| Some((parse_revocation(&entry)?, entry.encoded.to_vec()))).collect()
}

/// Parses one CRL entry into a map of serial number, revocation date, reason, invalidity date and
/// issuer.
pub(crate) fn parse_revocation(entry: &Element<'_>) -> Option<Value> {
    let mut reader = entry.children();
    let (serial, revocation_date) = (reader.take_if(INTEGER)?, reader.next()?);
    let extensions = Extensions::of(reader.next());
    let ((reason, reason_critical), (invalidity_date, invalidity_date_critical)) =
        (extensions.value("2.5.29.21"), extensions.value("2.5.29.24"));
    let (issuer, issuer_critical) = extensions.value("2.5.29.29");
    let reason = reason.and_then(|reason| REASONS.get(usize::from(*reason.content.first()?)));
    Some(Value::map([
        ("serial_number", decode_unsigned_integer(serial.content)),
        ("revocation_date", decode_time(&revocation_date).into()),
        ("reason", reason.map_or(Value::Null, Value::str)),
        ("reason_critical", Value::Bool(reason_critical)),
        (
            "invalidity_date",
            invalidity_date.map(|invalidity_date| decode_time(&invalidity_date)).into(),
        ),
        ("invalidity_date_critical", Value::Bool(invalidity_date_critical)),
        (
            "issuer",
            issuer.map_or(Value::Null, |issuer| names::decode_general_names(issuer.children())),
        ),
        ("issuer_critical", Value::Bool(issuer_critical)),
    ]))
}

//! The `openssl_csr_info` module: returns the fields of a certificate signing request (CSR).

use super::{ParseError, ParsedFields, read_input, signature_algorithm};
use crate::x509::asn1::decode::{BIT_STRING, DerReader, INTEGER, OID, SEQUENCE, extract_der};
use crate::x509::asn1::extensions::Extensions;
use crate::x509::asn1::keys::PublicKey;
use crate::x509::asn1::names;
use crate::x509::asn1::names::Encoding;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

arguments! {
    pub struct Args {
        /// Path of the CSR.
        path: Option<PathBuf>,
        /// Content of the CSR, instead of `path`.
        content: Option<String>,
        /// How to return internationalised domain names: unchanged (`ignore`), as ASCII (`idna`) or
        /// as Unicode (`unicode`).
        name_encoding: Encoding = Encoding::Ignore,
        /// Ignored. The built-in parser is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    }
}

module! {
    name: "openssl_csr_info", collection: "community.crypto", aliases: [], effects: Local, foresight: Reads,
    doc: "Returns the fields of a certificate signing request, and fails if its signature is \
          invalid. `signature_valid` is null if the signature cannot be checked, as with DSA keys \
          and the curve P-521.",
    examples: [r#"{"path": "/etc/ssl/www.csr"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let details = parse_csr(&read_input(args.path.as_deref(), args.content.as_deref(), host)?)?;
    let details: ParsedFields = details
        .into_iter()
        .map(|(name, value)| (name, args.name_encoding.convert_names(value)))
        .collect();
    if details.contains(&("signature_valid", Value::Bool(false))) {
        let failure = Failure::new("CSR signature is invalid!");
        return Err(details
            .into_iter()
            .fold(failure, |failure, (name, value)| failure.with(name, value))
            .into());
    }
    Ok(details.into_iter().fold(Outcome::new(), |outcome, (name, value)| outcome.with(name, value)))
}

/// Parses a certificate signing request in PEM or DER into the return values of `openssl_csr_info`.
///
/// # Errors
/// [`ParseError::Other`], if the input is not a CSR.
pub fn parse_csr(input: &[u8]) -> Result<ParsedFields, ParseError> {
    let der = extract_der(input, &["CERTIFICATE REQUEST", "NEW CERTIFICATE REQUEST"]);
    der.as_deref().and_then(parse_der).ok_or(ParseError::Other("a certificate signing request"))
}

/// Parses a CSR in DER into return values, verifying its signature for `signature_valid`. Returns
/// `None` if it is malformed.
fn parse_der(der: &[u8]) -> Option<ParsedFields> {
    let mut outer = DerReader(der).next()?.children();
    let (signed, algorithm, signature) =
        (outer.take_if(SEQUENCE)?, outer.take_if(SEQUENCE)?, outer.take_if(BIT_STRING)?);
    let mut reader = signed.children();
    reader.take_if(INTEGER)?;
    let (subject, subject_ordered) = names::decode_distinguished_name(&reader.take_if(SEQUENCE)?);
    let key = PublicKey::of(&reader.take_if(SEQUENCE)?)?;
    // The requested extensions are in the `extensionRequest` attribute (RFC 2985, section 5.4.2).
    let attributes = reader.take_if(0xa0).into_iter().flat_map(|all| all.children());
    let extension_requests = attributes.filter_map(|attribute| {
        let mut reader = attribute.children();
        (reader.take_if(OID)?.oid() == "1.2.840.113549.1.9.14")
            .then(|| reader.next()?.children().next())
            .flatten()
    });
    let extensions = Extensions::of({ extension_requests }.next());
    let is_valid = key.verify_signature(
        &signature_algorithm(&algorithm),
        signed.encoded,
        signature.bit_string_bytes(),
    );
    let mut out = vec![
        ("signature_valid", is_valid.map_or(Value::Null, Value::Bool)),
        ("subject", subject),
        ("subject_ordered", subject_ordered),
        ("public_key", key.to_pem().into()),
        ("public_key_type", key.key_type().into()),
        ("public_key_data", key.public_parameters()),
        ("public_key_fingerprints", key.fingerprints()),
    ];
    out.extend(extensions.name_constraints());
    out.extend(extensions.return_values());
    Some(out)
}

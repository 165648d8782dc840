//! Parses the X.509 extensions of certificates and CSRs (RFC 5280, section 4.2).

use super::names;
use crate::x509::asn1::decode::{
    DerReader, Element, INTEGER, OCTET_STRING, OID, colon_hex, decode_unsigned_integer,
};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::value::Value;

/// An extension and its DER-encoded value.
struct Extension<'a> {
    oid: String,
    critical: bool,
    value: &'a [u8],
}

/// The extensions of one certificate, CSR or CRL entry.
pub(crate) struct Extensions<'a>(Vec<Extension<'a>>);

const KEY_USAGES: [&str; 9] = [
    "Digital Signature",
    "Non Repudiation",
    "Key Encipherment",
    "Data Encipherment",
    "Key Agreement",
    "Certificate Sign",
    "CRL Sign",
    "Encipher Only",
    "Decipher Only",
];

const EXTENDED_KEY_USAGES: &[(&str, &str)] = &[
    ("2.5.29.37.0", "Any Extended Key Usage"),
    ("1.3.6.1.5.5.7.1.2", "Biometric Info"),
    ("1.3.6.1.5.5.7.1.3", "qcStatements"),
    ("1.3.6.1.5.5.7.3.1", "TLS Web Server Authentication"),
    ("1.3.6.1.5.5.7.3.2", "TLS Web Client Authentication"),
    ("1.3.6.1.5.5.7.3.3", "Code Signing"),
    ("1.3.6.1.5.5.7.3.4", "E-mail Protection"),
    ("1.3.6.1.5.5.7.3.5", "IPSec End System"),
    ("1.3.6.1.5.5.7.3.6", "IPSec Tunnel"),
    ("1.3.6.1.5.5.7.3.7", "IPSec User"),
    ("1.3.6.1.5.5.7.3.8", "Time Stamping"),
    ("1.3.6.1.5.5.7.3.9", "OCSP Signing"),
    ("1.3.6.1.5.5.7.3.10", "dvcs"),
    ("1.3.6.1.5.5.7.3.17", "ipsec Internet Key Exchange"),
    ("1.3.6.1.5.2.3.4", "PKINIT Client Auth"),
    ("1.3.6.1.5.2.3.5", "Signing KDC Response"),
    ("1.3.6.1.4.1.311.2.1.21", "Microsoft Individual Code Signing"),
    ("1.3.6.1.4.1.311.2.1.22", "Microsoft Commercial Code Signing"),
    ("1.3.6.1.4.1.311.10.3.1", "Microsoft Trust List Signing"),
    ("1.3.6.1.4.1.311.10.3.3", "Microsoft Server Gated Crypto"),
    ("1.3.6.1.4.1.311.10.3.4", "Microsoft Encrypted File System"),
    ("1.3.6.1.4.1.311.20.2.2", "Microsoft Smartcardlogin"),
    ("2.16.840.1.113730.4.1", "Netscape Server Gated Crypto"),
];

/// Sorts the strings and returns them as a list value.
fn sorted_list(mut texts: Vec<String>) -> Value {
    texts.sort();
    texts.into()
}

impl<'a> Extensions<'a> {
    /// Parses a SEQUENCE of X.509 extensions, skipping malformed ones. `None` gives an empty set.
    pub(crate) fn of(sequence: Option<Element<'a>>) -> Extensions<'a> {
        let extensions =
            sequence.into_iter().flat_map(|sequence| sequence.children()).filter_map(|extension| {
                let mut reader = extension.children();
                let oid = reader.take_if(OID)?.oid();
                let critical = reader.take_if(0x01).is_some_and(|flag| flag.content != [0]);
                Some(Extension { oid, critical, value: reader.take_if(OCTET_STRING)?.content })
            });
        Extensions(extensions.collect())
    }

    fn find(&self, oid: &str) -> Option<&Extension<'a>> {
        self.0.iter().find(|extension| extension.oid == oid)
    }

    /// Returns the value of the extension with this OID, if present, and whether it is marked
    /// critical.
    pub(crate) fn value(&self, oid: &str) -> (Option<Element<'a>>, bool) {
        self.find(oid).map_or((None, false), |extension| {
            (DerReader(extension.value).next(), extension.critical)
        })
    }

    /// Returns the extensions common to certificates and CSRs as Ansible's return values
    /// (`subject_alt_name`, `key_usage` …).
    pub(crate) fn return_values(&self) -> Vec<(&'static str, Value)> {
        let mut out = Vec::new();
        let mut add_extension =
            |name, critical_name, oid: &str, read: &dyn Fn(Element<'a>) -> Value| {
                let (value, critical) = self.value(oid);
                out.extend([
                    (name, value.map_or(Value::Null, read)),
                    (critical_name, Value::Bool(critical)),
                ]);
            };
        add_extension("subject_alt_name", "subject_alt_name_critical", "2.5.29.17", &|names| {
            names::decode_general_names(names.children())
        });
        add_extension("key_usage", "key_usage_critical", "2.5.29.15", &|usage| {
            let bits = usage.bit_string_bytes();
            let is_set =
                |at: &usize| bits.get(at / 8).is_some_and(|byte| byte & (0x80 >> (at % 8)) != 0);
            sorted_list(
                (0..KEY_USAGES.len()).filter(is_set).map(|at| KEY_USAGES[at].to_string()).collect(),
            )
        });
        add_extension(
            "extended_key_usage",
            "extended_key_usage_critical",
            "2.5.29.37",
            &|purposes| {
                let name = |oid: String| {
                    EXTENDED_KEY_USAGES
                        .iter()
                        .find(|known| known.0 == oid)
                        .map_or(oid, |known| known.1.to_string())
                };
                sorted_list(purposes.children().map(|purpose| name(purpose.oid())).collect())
            },
        );
        add_extension(
            "basic_constraints",
            "basic_constraints_critical",
            "2.5.29.19",
            &|constraints| {
                let mut reader = constraints.children();
                let is_ca = reader.take_if(0x01).is_some_and(|flag| flag.content != [0]);
                let mut words = vec![format!("CA:{}", if is_ca { "TRUE" } else { "FALSE" })];
                words.extend(
                    reader.take_if(INTEGER).map(|length| {
                        format!("pathlen:{}", decode_unsigned_integer(length.content))
                    }),
                );
                words.into()
            },
        );
        add_extension(
            "ocsp_must_staple",
            "ocsp_must_staple_critical",
            "1.3.6.1.5.5.7.1.24",
            &|features| {
                // `status_request` (RFC 6066, section 1.1).
                Value::Bool(features.children().any(|feature| feature.content == [5]))
            },
        );
        let subject_key_id = self.value("2.5.29.14").0.map(|name| colon_hex(name.content));
        out.push(("subject_key_identifier", subject_key_id.into()));
        let authority_key_field = |tag: u8| {
            self.value("2.5.29.35").0.and_then(|all| all.children().find(|part| part.tag == tag))
        };
        out.push((
            "authority_key_identifier",
            authority_key_field(0x80).map(|name| colon_hex(name.content)).into(),
        ));
        out.push((
            "authority_cert_issuer",
            authority_key_field(0xa1)
                .map_or(Value::Null, |names| names::decode_general_names(names.children())),
        ));
        out.push((
            "authority_cert_serial_number",
            authority_key_field(0x82)
                .map_or(Value::Null, |serial| decode_unsigned_integer(serial.content)),
        ));
        let by_oid = self.0.iter().map(|extension| {
            let value = Value::from(STANDARD.encode(extension.value));
            (
                &extension.oid,
                Value::map([("critical", Value::Bool(extension.critical)), ("value", value)]),
            )
        });
        out.push(("extensions_by_oid", Value::map(by_oid)));
        out
    }

    /// Returns the first URI in the Authority Information Access extension for the access method
    /// with this OID, or null.
    pub(crate) fn authority_info_uri(&self, method: &str) -> Value {
        let sequence = self.value("1.3.6.1.5.5.7.1.1").0;
        let uri =
            sequence.into_iter().flat_map(|sequence| sequence.children()).find_map(|description| {
                let mut reader = description.children();
                let matches_method = reader.take_if(OID).is_some_and(|oid| oid.oid() == method);
                reader.take_if(0x86).filter(|_| matches_method)
            });
        uri.map(|uri| String::from_utf8_lossy(uri.content).into_owned()).into()
    }

    /// Returns the Name Constraints extension as return values: permitted names, excluded names and
    /// whether it is critical.
    pub(crate) fn name_constraints(&self) -> Vec<(&'static str, Value)> {
        let (sequence, critical) = self.value("2.5.29.30");
        let trees = |tag: u8| {
            let names =
                sequence.and_then(|sequence| sequence.children().find(|part| part.tag == tag));
            names.map_or(Value::Null, |trees| {
                Value::list(
                    trees
                        .children()
                        .filter_map(|t| t.children().next())
                        .map(|n| names::decode_general_name(&n).into()),
                )
            })
        };
        vec![
            ("name_constraints_permitted", trees(0xa0)),
            ("name_constraints_excluded", trees(0xa1)),
            ("name_constraints_critical", Value::Bool(critical)),
        ]
    }
}

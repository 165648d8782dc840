//! Decodes the distinguished names and alternative names in certificates.

use crate::x509::asn1::decode::{DerReader, Element, OID, colon_hex};
use protocol::value::Value;
use std::net::{Ipv4Addr, Ipv6Addr};

/// Attributes of distinguished names: OID, long name and short name.
pub(super) const NAME_ATTRIBUTES: &[(&str, &str, &str)] = &[
    ("2.5.4.3", "commonName", "CN"),
    ("2.5.4.4", "surname", "SN"),
    ("2.5.4.5", "serialNumber", "serialNumber"),
    ("2.5.4.6", "countryName", "C"),
    ("2.5.4.7", "localityName", "L"),
    ("2.5.4.8", "stateOrProvinceName", "ST"),
    ("2.5.4.9", "streetAddress", "street"),
    ("2.5.4.10", "organizationName", "O"),
    ("2.5.4.11", "organizationalUnitName", "OU"),
    ("2.5.4.12", "title", "title"),
    ("2.5.4.13", "description", "description"),
    ("2.5.4.15", "businessCategory", "businessCategory"),
    ("2.5.4.17", "postalCode", "postalCode"),
    ("2.5.4.20", "telephoneNumber", "telephoneNumber"),
    ("2.5.4.41", "name", "name"),
    ("2.5.4.42", "givenName", "GN"),
    ("2.5.4.43", "initials", "initials"),
    ("2.5.4.44", "generationQualifier", "generationQualifier"),
    ("2.5.4.45", "x500UniqueIdentifier", "x500UniqueIdentifier"),
    ("2.5.4.46", "dnQualifier", "dnQualifier"),
    ("2.5.4.65", "pseudonym", "pseudonym"),
    ("2.5.4.97", "organizationIdentifier", "organizationIdentifier"),
    ("0.9.2342.19200300.100.1.1", "userId", "UID"),
    ("0.9.2342.19200300.100.1.25", "domainComponent", "DC"),
    ("1.2.840.113549.1.9.1", "emailAddress", "emailAddress"),
    ("1.2.840.113549.1.9.2", "unstructuredName", "unstructuredName"),
    ("1.3.6.1.4.1.311.60.2.1.1", "jurisdictionLocalityName", "jurisdictionL"),
    ("1.3.6.1.4.1.311.60.2.1.2", "jurisdictionStateOrProvinceName", "jurisdictionST"),
    ("1.3.6.1.4.1.311.60.2.1.3", "jurisdictionCountryName", "jurisdictionC"),
];

/// Returns the attributes of a distinguished name in order, as pairs of OID and value.
fn name_attributes(name: &Element<'_>) -> Vec<(String, String)> {
    let pairs = name.children().flat_map(|set| set.children()).filter_map(|pair| {
        let mut reader = pair.children();
        Some((reader.take_if(OID)?.oid(), decode_string(&reader.next()?)))
    });
    pairs.collect()
}

/// Decodes an ASN.1 string: BMPString as UTF-16, UniversalString as UTF-32, any other as UTF-8.
fn decode_string(element: &Element<'_>) -> String {
    match element.tag {
        // BMPString has two bytes per character, UniversalString four.
        0x1e => {
            let units: Vec<u16> = element
                .content
                .as_chunks::<2>()
                .0
                .iter()
                .map(|pair| u16::from_be_bytes([pair[0], pair[1]]))
                .collect();
            String::from_utf16_lossy(&units)
        }
        0x1c => {
            let units = element
                .content
                .as_chunks::<4>()
                .0
                .iter()
                .map(|four| u32::from_be_bytes([four[0], four[1], four[2], four[3]]));
            units.map(|unit| char::from_u32(unit).unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
        }
        _ => String::from_utf8_lossy(element.content).into_owned(),
    }
}

/// Returns a distinguished name both as a dictionary, in which the last of repeated attributes
/// wins, and as an ordered list of pairs.
pub(crate) fn decode_distinguished_name(name: &Element<'_>) -> (Value, Value) {
    let long_name = |oid: String| {
        NAME_ATTRIBUTES.iter().find(|part| part.0 == oid).map_or(oid, |part| part.1.to_string())
    };
    let parts: Vec<(String, String)> =
        name_attributes(name).into_iter().map(|(oid, text)| (long_name(oid), text)).collect();
    let pairs = parts.iter().map(|(part, text)| Value::list([Value::str(part), Value::str(text)]));
    (Value::map(parts.iter().map(|(part, text)| (part, Value::str(text)))), Value::list(pairs))
}

/// Formats a distinguished name as one escaped string, its last attribute first (RFC 4514).
fn rfc4514_string(name: &Element<'_>) -> String {
    let short_name = |oid: &str| {
        NAME_ATTRIBUTES
            .iter()
            .find(|part| part.0 == oid)
            .map_or(oid.to_string(), |part| part.2.to_string())
    };
    let escaped = |text: &str| {
        let mut out = String::new();
        for (at, c) in text.char_indices() {
            let needs_edge_escape =
                at == 0 && matches!(c, ' ' | '#') || c == ' ' && at + 1 == text.len();
            if needs_edge_escape || matches!(c, ',' | '+' | '"' | '\\' | '<' | '>' | ';') {
                out.push('\\');
            }
            out.push(c);
        }
        out
    };
    let all = name_attributes(name);
    all.iter()
        .rev()
        .map(|(oid, text)| format!("{}={}", short_name(oid), escaped(text)))
        .collect::<Vec<_>>()
        .join(",")
}

/// Decodes GeneralNames into a list of strings such as `DNS:www.example.org`.
pub(crate) fn decode_general_names(names: DerReader<'_>) -> Value {
    Value::list(names.map(|name| Value::from(decode_general_name(&name))))
}

/// Decodes one GeneralName into a string such as `DNS:www.example.org`.
pub(super) fn decode_general_name(name: &Element<'_>) -> String {
    let text = || String::from_utf8_lossy(name.content).into_owned();
    match name.tag {
        0x81 => format!("email:{}", text()),
        0x82 => format!("DNS:{}", text()),
        0x86 => format!("URI:{}", text()),
        0x87 => format!("IP:{}", format_ip_address(name.content)),
        0x88 => format!("RID:{}", name.oid()),
        0xa4 => format!(
            "dirName:{}",
            name.children().next().map_or_else(String::new, |name| rfc4514_string(&name))
        ),
        0xa0 => {
            let mut reader = name.children();
            let kind = reader.take_if(OID).map(|oid| oid.oid()).unwrap_or_default();
            format!(
                "otherName:{kind};{}",
                reader.next().map_or_else(String::new, |value| colon_hex(value.content))
            )
        }
        tag => format!("unknown:{tag:02x};{}", colon_hex(name.content)),
    }
}

/// Formats bytes as an IP address, or as a network in CIDR notation if they hold address and mask.
fn format_ip_address(bytes: &[u8]) -> String {
    let format_address =
        |bytes: &[u8]| match (<[u8; 4]>::try_from(bytes), <[u8; 16]>::try_from(bytes)) {
            (Ok(four), _) => Ipv4Addr::from(four).to_string(),
            (_, Ok(sixteen)) => Ipv6Addr::from(sixteen).to_string(),
            _ => colon_hex(bytes),
        };
    match bytes.len() {
        8 | 32 => {
            let (network, mask) = bytes.split_at(bytes.len() / 2);
            format!(
                "{}/{}",
                format_address(network),
                mask.iter().map(|byte| byte.count_ones()).sum::<u32>()
            )
        }
        _ => format_address(bytes),
    }
}

protocol::choices! {
    /// How internationalised domain names are returned.
    pub enum Encoding { Ignore = "ignore", Idna = "idna", Unicode = "unicode" }
}

impl Encoding {
    /// Converts the domain labels of all `DNS:…`, `email:…` and `URI:…` strings within a value to
    /// this encoding.
    pub(crate) fn convert_names(self, value: Value) -> Value {
        match &value {
            Value::Str(text)
                if self != Encoding::Ignore
                    && ["DNS:", "email:", "URI:"].iter().any(|kind| text.starts_with(kind)) =>
            {
                let is_label_char = |c: char| c.is_alphanumeric() || c == '-' || !c.is_ascii();
                let mut out = String::new();
                let mut rest = text.as_ref();
                while !rest.is_empty() {
                    let end = rest.find(|c: char| !is_label_char(c)).unwrap_or(rest.len());
                    out += &self.convert_label(&rest[..end]);
                    let next = rest[end..].chars().next().map_or(0, char::len_utf8);
                    out += &rest[end..end + next];
                    rest = &rest[end + next..];
                }
                out.into()
            }
            Value::List(all) => {
                Value::list(all.iter().cloned().map(|item| self.convert_names(item)))
            }
            Value::Map(all) => Value::map(
                all.iter().map(|(name, item)| (name.to_string(), self.convert_names(item.clone()))),
            ),
            _ => value,
        }
    }

    /// Converts one domain label to or from Punycode, as this encoding asks. Returns it unchanged
    /// if that is not needed or fails.
    fn convert_label(self, label: &str) -> String {
        let converted = match (self, label.strip_prefix("xn--")) {
            (Encoding::Unicode, Some(encoded_label)) => {
                idna::punycode::decode_to_string(encoded_label)
            }
            (Encoding::Idna, None) if !label.is_ascii() => {
                idna::punycode::encode_str(label).map(|label| format!("xn--{label}"))
            }
            _ => None,
        };
        converted.unwrap_or_else(|| label.to_string())
    }
}

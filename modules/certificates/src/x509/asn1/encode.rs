//! Encodes DER, including names in task notation such as `DNS:www.example.org` (RFC 5280).

use super::names::{Encoding, NAME_ATTRIBUTES};
use crate::x509::asn1::decode::{DerReader, INTEGER, OID, SEQUENCE};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::net::IpAddr;

const PRINTABLE_STRING: u8 = 0x13;
const IA5_STRING: u8 = 0x16;
const UTF8_STRING: u8 = 0x0c;
const SET: u8 = 0x31;

/// Encodes a DER element: tag, length and content.
pub(crate) fn encode_element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len();
    let bytes = length.to_be_bytes();
    let length_bytes = &bytes[bytes.iter().position(|byte| *byte != 0).unwrap_or(bytes.len())..];
    let head = if length < 0x80 {
        vec![tag, length as u8]
    } else {
        [&[tag, 0x80 | length_bytes.len() as u8], length_bytes].concat()
    };
    [&head, content].concat()
}

/// Encodes a DER element whose content is these encoded elements, concatenated.
pub(crate) fn encode_constructed(tag: u8, parts: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    encode_element(tag, &parts.into_iter().collect::<Vec<_>>().concat())
}

/// Encodes an unsigned big-endian number as a DER INTEGER.
pub(crate) fn encode_unsigned_integer(bytes: &[u8]) -> Vec<u8> {
    let first = bytes.iter().position(|byte| *byte != 0).unwrap_or(bytes.len());
    let bytes = &bytes[first..];
    // Prepend a zero byte if the high bit is set, which would make the number negative.
    let zero: &[u8] = if bytes.first().is_none_or(|byte| byte & 0x80 != 0) { &[0] } else { &[] };
    encode_element(INTEGER, &[zero, bytes].concat())
}

/// Encodes a dotted object identifier such as `2.5.4.3` as DER. Returns `None` if the text is not a
/// valid one.
pub(crate) fn encode_oid(text: &str) -> Option<Vec<u8>> {
    let numbers =
        text.split('.').map(|number| number.parse::<u128>().ok()).collect::<Option<Vec<_>>>()?;
    let [first @ 0..=2, second, rest @ ..] = &numbers[..] else { return None };
    let first_subidentifier =
        (*first == 2 || *second < 40).then(|| second.checked_add(first * 40)).flatten()?;
    let mut content = Vec::new();
    for number in std::iter::once(first_subidentifier).chain(rest.iter().copied()) {
        let groups = (u128::BITS - number.leading_zeros()).div_ceil(7).max(1);
        content.extend(
            (0..groups)
                .rev()
                .map(|at| (number >> (7 * at)) as u8 & 0x7f | if at > 0 { 0x80 } else { 0 }),
        );
    }
    Some(encode_element(OID, &content))
}

/// Encodes a time such as `20300101000000Z` as DER: UTCTime for the years 1950 to 2049, otherwise
/// GeneralizedTime.
pub(crate) fn encode_time(text: &str) -> Vec<u8> {
    match text.get(..4).and_then(|year| year.parse::<u16>().ok()) {
        Some(1950..=2049) => encode_element(0x17, &text.as_bytes()[2..]),
        _ => encode_element(0x18, text.as_bytes()),
    }
}

/// Encodes pairs of attribute (e.g. `O`, `CN`) and value as a distinguished name in DER.
pub(crate) fn encode_distinguished_name(
    parts: &[(String, String)],
) -> Result<Vec<u8>, ModuleError> {
    let sets = parts
        .iter()
        .map(|pair| Ok(encode_element(SET, &encode_name_attribute(pair)?)))
        .collect::<Result<Vec<_>, ModuleError>>()?;
    Ok(encode_constructed(SEQUENCE, sets))
}

/// Encodes one attribute of a distinguished name, given by name or OID, and its value as a DER
/// SEQUENCE.
pub(crate) fn encode_name_attribute(
    (name, text): &(String, String),
) -> Result<Vec<u8>, ModuleError> {
    let aliases = [
        ("E", "emailAddress"),
        ("S", "ST"),
        ("T", "title"),
        ("SERIALNUMBER", "serialNumber"),
        ("STREET", "street"),
    ];
    let name =
        aliases.iter().find(|(alias, _)| alias == name).map_or(name.as_str(), |(_, known)| known);
    let dotted_oid = NAME_ATTRIBUTES
        .iter()
        .find(|(_, long, short)| *long == name || *short == name)
        .map_or(name, |known| known.0);
    let oid = encode_oid(dotted_oid)
        .ok_or_else(|| ModuleError::failed(format!("Cannot find OID for \"{name}\"")))?;
    let tag = match dotted_oid {
        "2.5.4.5" | "2.5.4.6" | "2.5.4.46" | "1.3.6.1.4.1.311.60.2.1.3" => PRINTABLE_STRING,
        "1.2.840.113549.1.9.1" | "0.9.2342.19200300.100.1.25" => IA5_STRING,
        _ => UTF8_STRING,
    };
    Ok(encode_constructed(SEQUENCE, [oid, encode_element(tag, text.as_bytes())]))
}

/// Encodes names such as `DNS:www.example.org` as GeneralNames in a DER element with this tag.
pub(crate) fn encode_general_names(tag: u8, names: &[String]) -> Result<Vec<u8>, ModuleError> {
    Ok(encode_constructed(
        tag,
        names.iter().map(|name| encode_general_name(name)).collect::<Result<Vec<_>, _>>()?,
    ))
}

/// Encodes a name such as `DNS:www.example.org` as a GeneralName in DER.
pub(crate) fn encode_general_name(name: &str) -> Result<Vec<u8>, ModuleError> {
    let (kind, text) = name.split_once(':').ok_or_else(|| {
        Failure::new(format!("Cannot parse Subject Alternative Name \"{name}\" (potentially unsupported by cryptography backend)"))
    })?;
    Ok(match kind {
        "email" | "URI" if !text.is_ascii() => {
            return encode_general_name(
                &Encoding::Idna.convert_names(Value::str(name)).to_string(),
            );
        }
        "email" => encode_element(0x81, text.as_bytes()),
        "DNS" => encode_element(0x82, punycode_domain(text)?.as_bytes()),
        "URI" => encode_element(0x86, text.as_bytes()),
        "IP" => encode_element(
            0x87,
            &parse_ip_or_network(text)
                .ok_or_else(|| ModuleError::failed(format!("{text:?} is not an IP address")))?,
        ),
        "RID" => {
            let mut oid = encode_oid(text).ok_or_else(|| {
                ModuleError::failed(format!("{text:?} is not an OID such as 1.2.3"))
            })?;
            oid[0] = 0x88;
            oid
        }
        "dirName" => {
            encode_element(0xa4, &encode_distinguished_name(&parse_directory_name(name, text)?)?)
        }
        "otherName" => encode_other_name(text)?,
        other => {
            let hint = "valid types: DNS, IP, URI, RID, email, dirName, otherName";
            return Err(Failure::new(format!("unknown name type {other:?}")).hint(hint).into());
        }
    })
}

/// Converts a domain name to Punycode: `bücher.example` becomes `xn--bcher-kva.example` (RFC 3492).
fn punycode_domain(text: &str) -> Result<String, ModuleError> {
    if text.is_ascii() {
        return Ok(text.to_owned());
    }
    idna::domain_to_ascii(text)
        .map_err(|_| ModuleError::failed(format!("{text:?} is not a valid domain name")))
}

/// Parses an IP address into its bytes, or a network (`10.0.0.0/8` or `10.0.0.0/255.0.0.0`) into
/// those of address and mask.
fn parse_ip_or_network(text: &str) -> Option<Vec<u8>> {
    let bytes = |address: &str| {
        Some(match address.parse().ok()? {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        })
    };
    let Some((address, mask)) = text.split_once('/') else { return bytes(text) };
    let address = bytes(address)?;
    let mask = match mask.parse::<u32>() {
        Ok(bits) => {
            let width = address.len() as u32 * 8;
            let mask = u128::MAX.checked_shl(width - bits.min(width)).unwrap_or(0).to_be_bytes();
            mask[16 - address.len()..].to_vec()
        }
        Err(_) => bytes(mask).filter(|mask| mask.len() == address.len())?,
    };
    Some([address, mask].concat())
}

/// Encodes an `otherName` as DER, from `1.2.3;UTF8:text` or from the element itself in hex:
/// `1.2.3;0c:04:74:65:78:74`.
fn encode_other_name(text: &str) -> Result<Vec<u8>, ModuleError> {
    let read = || {
        let (kind, value) = text.split_once(';')?;
        let string_types = [
            ("UTF8:", UTF8_STRING),
            ("UTF8String:", UTF8_STRING),
            ("IA5:", IA5_STRING),
            ("IA5STRING:", IA5_STRING),
            ("PRINTABLESTRING:", PRINTABLE_STRING),
        ];
        let encoded_string = string_types.iter().find_map(|(prefix, tag)| {
            Some(encode_element(*tag, value.strip_prefix(prefix)?.as_bytes()))
        });
        let is_element = |bytes: &Vec<u8>| {
            DerReader(bytes).next().is_some_and(|all| all.encoded.len() == bytes.len())
        };
        let value = encoded_string.or_else(|| parse_hex(value).ok().filter(is_element))?;
        Some(encode_constructed(0xa0, [encode_oid(kind)?, encode_element(0xa0, &value)]))
    };
    let failure = || Failure::new(format!("otherName: {text:?} cannot be read"));
    read().ok_or_else(|| {
        failure()
            .hint(
                "give a string, as in 1.2.3;UTF8:text, or an element in hex, as in 1.2.3;0c:02:68:69",
            )
            .into()
    })
}

/// Parses `CN=a, O=b` or `/CN=a/O=b` into pairs of attribute and value, in reverse order (RFC
/// 4514), as Ansible reads both. `name` is only for the error message.
pub(crate) fn parse_directory_name(
    name: &str,
    text: &str,
) -> Result<Vec<(String, String)>, ModuleError> {
    let parts = text
        .split(if text.starts_with('/') { '/' } else { ',' })
        .filter(|part| !part.trim().is_empty());
    let pair = |part: &str| match part.split_once('=') {
        Some((key, text)) => Ok((key.trim().to_string(), text.trim().to_string())),
        None => {
            Err(ModuleError::from(Failure::new(format!("{name:?} is not a name such as CN=a"))))
        }
    };
    parts.rev().map(pair).collect()
}

/// Parses hex such as `00:11:22` into bytes; the colons are optional.
pub(crate) fn parse_hex(text: &str) -> Result<Vec<u8>, ModuleError> {
    let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(text.replace(':', "").as_bytes());
    let bytes = bytes.ok().filter(|bytes| !bytes.is_empty());
    bytes.ok_or_else(|| {
        Failure::new(format!("{text:?} is not a sequence of bytes"))
            .hint("write them in hex, such as 00:11:22")
            .into()
    })
}

#[cfg(test)]
mod tests {
    use super::super::names;
    use super::*;

    /// Encodes a name and decodes it again.
    fn round_trip(name: &str) -> Option<String> {
        let bytes = encode_general_name(name).ok()?;
        let element =
            DerReader(&bytes).next().filter(|element| element.encoded.len() == bytes.len());
        element.map(|element| names::decode_general_name(&element))
    }

    #[test]
    fn names_round_trip() {
        for name in [
            "DNS:*.example.org",
            "IP:10.0.0.1",
            "IP:fe80::1",
            "IP:10.0.0.0/8",
            "IP:fe80::/10",
            "URI:https://a/",
            "RID:1.2.840.3",
            "email:a@b",
            "dirName:CN=me,O=x",
        ] {
            assert_eq!(round_trip(name).as_deref(), Some(name));
        }
        assert_eq!(
            round_trip("DNS:*.Bücher.example").as_deref(),
            Some("DNS:*.xn--bcher-kva.example")
        );
        assert_eq!(round_trip("IP:10.0.0.0/255.0.0.0").as_deref(), Some("IP:10.0.0.0/8"));
        assert_eq!(
            round_trip("email:me@bücher.example").as_deref(),
            Some("email:me@xn--bcher-kva.example")
        );
        assert_eq!(round_trip("dirName:/CN=me/O = x").as_deref(), Some("dirName:CN=me,O=x"));
        assert_eq!(
            round_trip("otherName:1.2.3;UTF8:hi"),
            round_trip("otherName:1.2.3;0c:02:68:69")
        );
        for wrong in [
            "nothing",
            "Dns:a",
            "IP:a",
            "IP:1.2.3.4/x",
            "RID:5",
            "dirName:me",
            "dirName:/x=me",
            "otherName:1.2.3",
            "otherName:1.2.3;0c:05:68",
        ] {
            assert_eq!(round_trip(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn elements() {
        assert_eq!(encode_element(4, &[7; 200])[..4], [4, 0x81, 200, 7]);
        assert_eq!(encode_element(4, &[7; 300])[..5], [4, 0x82, 1, 44, 7]);
        assert_eq!(
            (
                encode_unsigned_integer(&[0, 0x80]),
                encode_unsigned_integer(&[]),
                encode_unsigned_integer(&[5])
            ),
            (vec![2, 2, 0, 0x80], vec![2, 1, 0], vec![2, 1, 5])
        );
        assert_eq!(
            (encode_oid("2.999"), encode_oid("1.40"), encode_oid("3.1")),
            (Some(vec![6, 2, 0x88, 0x37]), None, None)
        );
        assert_eq!(
            (encode_time("20491231235959Z")[0], encode_time("20500101000000Z")[0]),
            (0x17, 0x18)
        );
        assert!(parse_hex("0:12").is_err() && parse_hex("").is_err());
    }
}

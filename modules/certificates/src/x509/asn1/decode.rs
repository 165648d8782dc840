//! Decodes DER (ITU-T X.690), the binary encoding of keys and certificates, and its text form PEM.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::value::Value;

pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const BIT_STRING: u8 = 0x03;
pub(crate) const OCTET_STRING: u8 = 0x04;
pub(crate) const OID: u8 = 0x06;
pub(crate) const SEQUENCE: u8 = 0x30;

/// A DER element: its tag, its content, and the whole encoding including tag and length.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Element<'a> {
    pub tag: u8,
    pub content: &'a [u8],
    pub encoded: &'a [u8],
}

impl<'a> Element<'a> {
    /// Returns an iterator over the DER elements nested in this one.
    pub(crate) fn children(&self) -> DerReader<'a> {
        DerReader(self.content)
    }

    /// Decodes the content as an object identifier in dotted form, e.g. `2.5.4.3`.
    pub(crate) fn oid(&self) -> String {
        let mut numbers: Vec<u128> = Vec::new();
        let mut number = 0u128;
        for byte in self.content {
            number = number << 7 | u128::from(byte & 0x7f);
            if byte & 0x80 == 0 {
                // The first two arcs are encoded as one number.
                if numbers.is_empty() {
                    let first = (number / 40).min(2);
                    numbers.extend([first, number - first * 40]);
                } else {
                    numbers.push(number);
                }
                number = 0;
            }
        }
        numbers.iter().map(u128::to_string).collect::<Vec<_>>().join(".")
    }

    /// Returns the bytes of a BIT STRING without its leading count of unused bits; keys and
    /// signatures fill whole bytes.
    pub(crate) fn bit_string_bytes(&self) -> &'a [u8] {
        self.content.get(1..).unwrap_or_default()
    }
}

/// An iterator over consecutive DER elements. It stops at the first malformed one.
#[derive(Debug, Clone)]
pub(crate) struct DerReader<'a>(pub &'a [u8]);

impl<'a> Iterator for DerReader<'a> {
    type Item = Element<'a>;

    fn next(&mut self) -> Option<Element<'a>> {
        let (&[tag, first], rest) = self.0.split_first_chunk::<2>()?;
        let (length, header_len) = if first < 0x80 {
            (usize::from(first), 2)
        } else {
            let length_bytes = rest
                .get(..usize::from(first & 0x7f))
                .filter(|bytes| (1..=4).contains(&bytes.len()))?;
            (
                length_bytes.iter().fold(0, |all, byte| all << 8 | usize::from(*byte)),
                2 + length_bytes.len(),
            )
        };
        let end = header_len.checked_add(length)?;
        let element =
            Element { tag, content: self.0.get(header_len..end)?, encoded: &self.0[..end] };
        self.0 = &self.0[end..];
        Some(element)
    }
}

impl<'a> DerReader<'a> {
    /// Consumes and returns the next element if it has this tag; otherwise consumes nothing.
    pub(crate) fn take_if(&mut self, tag: u8) -> Option<Element<'a>> {
        let mut lookahead = self.clone();
        let element = lookahead.next().filter(|element| element.tag == tag)?;
        *self = lookahead;
        Some(element)
    }
}

/// Returns the DER of the first PEM block with one of these labels, or the input itself if it is
/// DER. Either may also be wrapped in Base64.
pub fn extract_der(input: &[u8], labels: &[&str]) -> Option<Vec<u8>> {
    let decode_base64 = || {
        STANDARD
            .decode(
                input
                    .iter()
                    .copied()
                    .filter(|byte| !byte.is_ascii_whitespace())
                    .collect::<Vec<u8>>(),
            )
            .ok()
    };
    der_of_pem_or_der(input, labels).or_else(|| der_of_pem_or_der(&decode_base64()?, labels))
}

/// Returns the DER of the first PEM block with one of these labels, or the input itself if it is
/// exactly one DER SEQUENCE.
fn der_of_pem_or_der(input: &[u8], labels: &[&str]) -> Option<Vec<u8>> {
    let text = String::from_utf8_lossy(input);
    for part in text.split("-----BEGIN ").skip(1) {
        let (label, rest) = part.split_once("-----")?;
        if labels.contains(&label) {
            let body = rest.split("-----END ").next().unwrap_or_default();
            return STANDARD.decode(body.split_whitespace().collect::<String>()).ok();
        }
    }
    let is_der = |bytes: &[u8]| {
        DerReader(bytes)
            .next()
            .is_some_and(|all| all.tag == SEQUENCE && all.encoded.len() == bytes.len())
    };
    is_der(input).then(|| input.to_vec())
}

/// Encodes DER as a PEM block with this label, in lines of 64 characters (RFC 7468).
pub(crate) fn encode_pem(label: &str, der: &[u8]) -> String {
    let text = STANDARD.encode(der);
    let lines: String = text
        .as_bytes()
        .chunks(64)
        .map(|line| String::from_utf8_lossy(line).into_owned() + "\n")
        .collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}

/// Converts an unsigned big-endian integer to a value. The integer can have any size.
pub(crate) fn decode_unsigned_integer(bytes: &[u8]) -> Value {
    let text = num_bigint::BigUint::from_bytes_be(bytes).to_string();
    Value::parse_integer(&text).unwrap_or_else(|| Value::from(text))
}

/// Returns the bit length of an unsigned big-endian integer.
pub(super) fn bit_length(number: &[u8]) -> i64 {
    num_bigint::BigUint::from_bytes_be(number).bits().cast_signed()
}

/// Formats bytes as colon-separated lower-case hex, e.g. `00:ff`.
pub(crate) fn colon_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(":")
}

/// Returns a UTCTime or GeneralizedTime as `20300101000000Z`, expanding the former's two-digit year
/// (RFC 5280, section 4.1.2.5).
pub(crate) fn decode_time(element: &Element<'_>) -> String {
    let text = String::from_utf8_lossy(element.content).into_owned();
    match element.tag {
        0x17 if text.as_str() < "50" => format!("20{text}"),
        0x17 => format!("19{text}"),
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_names() {
        assert_eq!(decode_unsigned_integer(&[0, 0x30, 0x39]), Value::Int(12345));
        assert_eq!(decode_unsigned_integer(&[]), Value::Int(0));
        assert_eq!(
            decode_unsigned_integer(&[1, 0, 0, 0, 0, 0, 0, 0, 0]).as_big_integer(),
            Some("18446744073709551616")
        );
        assert_eq!(
            decode_unsigned_integer(&[0x36, 0x35, 0xc9, 0xad, 0xc5, 0xde, 0xa0, 0, 0])
                .as_big_integer(),
            Some("1000000000000000000000")
        );
        assert_eq!((bit_length(&[0, 1, 0]), bit_length(&[0]), bit_length(&[0x80])), (9, 0, 8));
        let oid = |content| Element { tag: OID, content, encoded: &[] }.oid();
        assert_eq!(
            (oid(&[0x2a, 0x86, 0x48]), oid(&[0x55, 4, 3]), oid(&[0x88, 0x37])),
            ("1.2.840".into(), "2.5.4.3".into(), "2.999".into())
        );
    }

    #[test]
    fn an_oid_may_be_a_uuid() {
        let text = "2.25.329800735698586629295641978511506172918";
        let der = super::super::encode::encode_oid(text).unwrap();
        assert_eq!((der.len(), DerReader(&der).next().unwrap().oid().as_str()), (22, text));
    }

    #[test]
    fn truncated_input_ends_the_sequence() {
        assert!(DerReader(&[0x30, 5, 1]).next().is_none());
        assert!(DerReader(&[0x30, 0x85, 1, 1, 1, 1, 1]).next().is_none());
        assert!(DerReader(&[0x30]).next().is_none());
        assert_eq!(DerReader(&[2, 1, 7, 2, 1]).count(), 1);
    }
}

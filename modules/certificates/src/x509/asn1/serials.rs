//! Converts serial numbers between notations, and splits PEM bundles.

use crate::x509::asn1::decode::{colon_hex, decode_unsigned_integer};
use protocol::value::Value;

/// Converts a decimal serial number to colon-separated hex: `12345` becomes `30:39`. Returns `None`
/// unless it is all digits.
pub fn decimal_to_colon_hex(digits: &str) -> Option<String> {
    if digits.is_empty() || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    Some(colon_hex(&digits.parse::<num_bigint::BigUint>().ok()?.to_bytes_be()))
}

/// Parses a serial number in colon-separated hex, such as `30:39`, into a number.
pub fn parse_colon_hex(text: &str) -> Option<Value> {
    let byte = |part: &str| {
        (1..=2).contains(&part.len()).then(|| u8::from_str_radix(part, 16).ok()).flatten()
    };
    text.split(':')
        .map(byte)
        .collect::<Option<Vec<u8>>>()
        .map(|bytes| decode_unsigned_integer(&bytes))
}

/// Splits PEM text into its blocks, each with its BEGIN and END lines.
pub fn split_pem_blocks(text: &str) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    let mut is_in_block = false;
    for line in text.lines() {
        if line.starts_with("-----BEGIN ") {
            is_in_block = true;
            out.push(String::new());
        }
        if let Some(part) = out.last_mut().filter(|_| is_in_block) {
            *part += line;
            part.push('\n');
        }
        is_in_block &= !line.starts_with("-----END ");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serials_and_parts() {
        for (digits, text) in [
            ("0", "00"),
            ("12345", "30:39"),
            ("18446744073709551616", "01:00:00:00:00:00:00:00:00"),
        ] {
            assert_eq!(decimal_to_colon_hex(digits).as_deref(), Some(text));
            assert_eq!(parse_colon_hex(text).unwrap().to_string(), digits);
        }
        assert!(
            decimal_to_colon_hex("-1").is_none()
                && decimal_to_colon_hex("").is_none()
                && parse_colon_hex("1:g").is_none()
                && parse_colon_hex("111").is_none()
        );
        let text =
            "x\n-----BEGIN A-----\n1\n-----END A-----\ny\n-----BEGIN B-----\n-----END B-----\n";
        assert_eq!(
            split_pem_blocks(text),
            ["-----BEGIN A-----\n1\n-----END A-----\n", "-----BEGIN B-----\n-----END B-----\n"]
        );
    }
}

//! Percent-encoding for URLs and forms (RFC 3986).

use percent_encoding::{percent_decode_str, percent_encode_byte};

/// Percent-encodes all but the unreserved characters: ASCII letters, digits and `-._~`.
pub fn encode(text: &str) -> String {
    encode_except(text.as_bytes(), b"")
}

/// Percent-encodes a form's field name or value. A space becomes `+`.
pub fn encode_form(bytes: &[u8]) -> String {
    encode_except(bytes, b" ").replace(' ', "+")
}

/// Percent-encodes all but the unreserved characters and the ASCII characters in `unreserved`.
pub fn encode_except(bytes: &[u8], unreserved: &[u8]) -> String {
    let mut encoded = String::with_capacity(bytes.len());
    for &byte in bytes {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) || unreserved.contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            encoded.push_str(percent_encode_byte(byte));
        }
    }
    encoded
}

/// Decodes `%XX` sequences, replacing invalid UTF-8. Malformed sequences are left unchanged.
pub fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_and_decodes() {
        assert_eq!(encode("a-._~ /*ä"), "a-._~%20%2F%2A%C3%A4");
        assert_eq!(encode_form(b"a b+c"), "a+b%2Bc");
        assert_eq!(encode_except(b"/a b\xff", b"/"), "/a%20b%FF");
        assert_eq!(decode("%c3%A4+%zz%ff%4"), "ä+%zz\u{fffd}%4");
    }
}

//! Turns the bytes of a file that people write into text.

use std::io;

/// Decodes UTF-8, or the encoding that a byte-order mark names. The mark is removed.
///
/// # Errors
/// The bytes are invalid in that encoding.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    match encoding_rs::UTF_8.decode(bytes) {
        (text, _, false) => Ok(text.into_owned()),
        (_, encoding, true) => {
            let message = format!("it is not valid {} text", encoding.name());
            Err(io::Error::new(io::ErrorKind::InvalidData, message))
        }
    }
}

/// Reads and decodes a file on the controller.
///
/// # Errors
/// The file cannot be read or decoded.
#[expect(clippy::disallowed_methods, reason = "only the controller calls this")]
pub fn read(path: impl AsRef<std::path::Path>) -> io::Result<String> {
    decode(&std::fs::read(path)?)
}

/// Like [`decode`], but replaces invalid bytes.
pub fn decode_lossy(bytes: &[u8]) -> String {
    encoding_rs::UTF_8.decode(bytes).0.into_owned()
}

#[cfg(test)]
mod tests {
    use super::decode;

    #[test]
    fn a_byte_order_mark_names_the_encoding() {
        let wide = |unit: fn(u16) -> [u8; 2]| "\u{feff}ä🦀".encode_utf16().flat_map(unit).collect();
        let all: [Vec<u8>; 4] =
            [wide(u16::to_le_bytes), wide(u16::to_be_bytes), "\u{feff}ä🦀".into(), "ä🦀".into()];
        for bytes in all {
            assert_eq!(decode(&bytes).unwrap(), "ä🦀");
        }
        assert_eq!(decode(b"ok\xe4").unwrap_err().to_string(), "it is not valid UTF-8 text");
        assert_eq!(decode(b"\xff\xfea").unwrap_err().to_string(), "it is not valid UTF-16LE text");
    }
}

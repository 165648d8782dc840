//! Decodes file contents in the encodings that editors and shells use for YAML and configuration
//! files.

/// Why bytes could not be decoded.
#[derive(Debug, PartialEq)]
pub(super) enum DecodeError {
    /// The bytes are valid UTF-8 only up to this offset.
    Utf8(Vec<u8>, usize),
    /// The byte-order mark indicates UTF-32, which is unsupported, or UTF-16 followed by invalid
    /// data.
    ByteOrderMark(&'static str),
}

/// Decodes UTF-8, or UTF-16 with a byte-order mark (which PowerShell's `>` writes). If all line
/// endings are bare carriage returns, as on classic Mac OS, they are converted to newlines because
/// the parsers do not support them.
///
/// # Errors
/// The bytes are not valid in either encoding.
pub(super) fn decode_text(bytes: Vec<u8>) -> Result<String, DecodeError> {
    // The UTF-32LE byte-order mark starts with the UTF-16LE one, so check it first.
    if bytes.starts_with(&[0xff, 0xfe, 0, 0]) || bytes.starts_with(&[0, 0, 0xfe, 0xff]) {
        return Err(DecodeError::ByteOrderMark("UTF-32"));
    }
    let text = match bytes.as_slice() {
        [0xff, 0xfe, utf16 @ ..] => decode_utf16(utf16, u16::from_le_bytes)?,
        [0xfe, 0xff, utf16 @ ..] => decode_utf16(utf16, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes).map_err(|error| {
            let valid_len = error.utf8_error().valid_up_to();
            DecodeError::Utf8(error.into_bytes(), valid_len)
        })?,
    };
    Ok(if text.contains('\r') && !text.contains('\n') { text.replace('\r', "\n") } else { text })
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, DecodeError> {
    let (pairs, []) = bytes.as_chunks::<2>() else {
        return Err(DecodeError::ByteOrderMark("UTF-16"));
    };
    let units = pairs.iter().map(|pair| unit(*pair));
    char::decode_utf16(units)
        .collect::<Result<String, _>>()
        .map_err(|_| DecodeError::ByteOrderMark("UTF-16"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_common_text_encodings() {
        let wide = |mark: &[u8], unit: fn(u16) -> [u8; 2]| -> Vec<u8> {
            mark.iter().copied().chain("a: ä🦀\n".encode_utf16().flat_map(unit)).collect()
        };
        for bytes in [
            wide(&[0xff, 0xfe], u16::to_le_bytes),
            wide(&[0xfe, 0xff], u16::to_be_bytes),
            "a: ä🦀\n".into(),
        ] {
            assert_eq!(decode_text(bytes).as_deref(), Ok("a: ä🦀\n"));
        }
        assert_eq!(decode_text(b"[web]\rone\rtwo".to_vec()).as_deref(), Ok("[web]\none\ntwo"));
        assert_eq!(
            decode_text(b"a\r\nb\rc\n".to_vec()).as_deref(),
            Ok("a\r\nb\rc\n"),
            "other line ends stand beside it"
        );
    }

    #[test]
    fn binary_content_is_detected() {
        assert_eq!(decode_text(b"ok\xe4".to_vec()), Err(DecodeError::Utf8(b"ok\xe4".to_vec(), 2)));
        assert_eq!(
            decode_text(b"\xff\xfea".to_vec()),
            Err(DecodeError::ByteOrderMark("UTF-16")),
            "half a character"
        );
        assert_eq!(
            decode_text(b"\xff\xfe\x00\xd8a\0".to_vec()),
            Err(DecodeError::ByteOrderMark("UTF-16")),
            "half a pair"
        );
        assert_eq!(
            decode_text(b"\xff\xfe\0\0a\0\0\0".to_vec()),
            Err(DecodeError::ByteOrderMark("UTF-32"))
        );
    }
}

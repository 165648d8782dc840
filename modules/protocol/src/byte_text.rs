//! Strings that carry arbitrary bytes, like Python's `surrogateescape`: a byte that is not UTF-8 is
//! held as a private-use character.
//!
//! All strings of a playbook have this form. Use [`decode_lossless`] where bytes become a value,
//! and [`to_raw_bytes`] where a value becomes bytes.

/// The base code point for non-UTF-8 bytes. It is at the end of the private-use area, which real
/// text does not use.
const RAW_BYTE_BASE: u32 = 0x10_ff00;

/// Returns false if `text` certainly has none of the private-use characters that stand for invalid
/// bytes. They all start with the rare byte 0xF4.
fn may_have_raw_bytes(text: &str) -> bool {
    text.as_bytes().contains(&0xf4)
}

/// Converts bytes to an editable string that [`to_raw_bytes`] converts back. Bytes that are not
/// UTF-8 become private-use characters.
pub fn decode_lossless(bytes: &[u8]) -> String {
    let mut out = String::with_capacity(bytes.len());
    let push_raw_bytes = |bytes: &[u8], out: &mut String| {
        out.extend(bytes.iter().filter_map(|byte| char::from_u32(RAW_BYTE_BASE + u32::from(*byte))))
    };
    for chunk in bytes.utf8_chunks() {
        match may_have_raw_bytes(chunk.valid()) {
            false => out.push_str(chunk.valid()),
            // If the input contains these same characters, encode them byte by byte.
            true => chunk.valid().chars().for_each(|c| match raw_byte(c) {
                Some(_) => push_raw_bytes(c.encode_utf8(&mut [0; 4]).as_bytes(), &mut out),
                None => out.push(c),
            }),
        }
        push_raw_bytes(chunk.invalid(), &mut out);
    }
    out
}

/// Converts text from a source file, so that the private-use characters that it really contains are
/// not mistaken for bytes.
pub fn escape_private_use(text: String) -> String {
    if may_have_raw_bytes(&text) { decode_lossless(text.as_bytes()) } else { text }
}

/// Returns the lone surrogate by which Python represents the byte that `c` stands for, or `None` if
/// `c` is an ordinary character.
pub fn surrogate(c: char) -> Option<u16> {
    raw_byte(c).map(|byte| 0xdc00 + u16::from(byte))
}

/// Returns the byte that a character from [`decode_lossless`] represents; `None` for an ordinary
/// character.
fn raw_byte(c: char) -> Option<u8> {
    u8::try_from(u32::from(c).wrapping_sub(RAW_BYTE_BASE)).ok().filter(|byte| *byte >= 0x80)
}

/// Returns bytes as text for display, with invalid UTF-8 escaped as `\xe9`. Returns `None` if they
/// look binary or the escapes would be ambiguous.
pub fn display_if_text(bytes: &[u8]) -> Option<String> {
    let control = |byte: &u8| *byte < 0x20 && !matches!(byte, b'\t' | b'\n' | b'\r' | 0x0c | 0x1b);
    if let Ok(text) = std::str::from_utf8(bytes) {
        return (!text.contains('\0')).then(|| text.to_string());
    }
    let (mut out, mut invalid_count) = (String::with_capacity(bytes.len()), 0);
    for chunk in bytes.utf8_chunks() {
        out.push_str(chunk.valid());
        for byte in chunk.invalid() {
            out.push_str(&format!("\\x{byte:02x}"));
            invalid_count += 1;
        }
    }
    // A few non-UTF-8 bytes among mostly valid ones suggest text in another encoding.
    let is_text = invalid_count * 3 <= bytes.len()
        && !bytes.iter().any(control)
        && out.matches("\\x").count() == invalid_count;
    is_text.then_some(out)
}

/// Converts a string from [`decode_lossless`] for display, showing its invalid bytes as `\xe9`.
pub fn escape_for_display(text: &str) -> String {
    if !may_have_raw_bytes(text) {
        return text.to_owned();
    }
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match raw_byte(c) {
            Some(byte) => out.push_str(&format!("\\x{byte:02x}")),
            None => out.push(c),
        }
    }
    out
}

/// Converts a string from [`decode_lossless`] back to its bytes.
pub fn to_raw_bytes(text: &str) -> Vec<u8> {
    if !may_have_raw_bytes(text) {
        return text.as_bytes().to_vec();
    }
    let mut out = Vec::with_capacity(text.len());
    for c in text.chars() {
        match raw_byte(c) {
            Some(byte) => out.push(byte),
            None => out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_utf8_bytes_survive() {
        for bytes in [
            &b"a\xe9b\n"[..],
            b"\xff\xfe",
            "\u{4f60}".as_bytes(),
            b"\xf0\x9f",
            "x\u{10ffe9}\u{10ff41}".as_bytes(),
        ] {
            assert_eq!(to_raw_bytes(&decode_lossless(bytes)), bytes);
        }
        // The fast path must detect every one of these characters.
        assert!((0x80..=0xff).all(|byte| may_have_raw_bytes(&decode_lossless(&[byte]))));
    }

    #[test]
    fn text_in_another_encoding_can_be_read() {
        for (bytes, shown) in [
            (&b"d\xe9p\xf4t\n"[..], Some("d\\xe9p\\xf4t\n")),
            (b"a\n", Some("a\n")),
            (b"a\0", None),
            (b"\xff\xfe", None),
            (b"abcdefgh\x01\xff", None),
            (b"\\xe9 and \xe9", None),
        ] {
            assert_eq!(display_if_text(bytes).as_deref(), shown, "{bytes:?}");
        }
        assert_eq!(escape_for_display(&decode_lossless(b"d\xe9\n")), "d\\xe9\n");
    }
}

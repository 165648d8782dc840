//! Encodes and decodes text, using Python's encoding names.

use crate::template::values::errors::template_error;
use crate::template::values::unicode;
use encoding_rs::{DecoderResult, EncoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE};
use minijinja::Error;
use protocol::byte_text;

/// An encoding. `encoding_rs` has all but the first two, and cannot write UTF-16.
#[derive(Clone, Copy)]
enum Charset {
    /// Each byte up to this one is the character with that number: ASCII, or the true Latin-1.
    Bytes(u8),
    Utf32 {
        is_big_endian: bool,
    },
    Standard(&'static Encoding),
}

/// Decodes one character of an encoding in which all have the same length.
type DecodeUnit<'a> = &'a dyn Fn(&[u8]) -> Option<char>;

/// Returns the encoding with this name, and whether its text starts with a byte-order mark.
fn from_name(name: &str) -> Result<(Charset, bool), Error> {
    let label = name.to_lowercase().replace(['_', ' '], "-");
    let compact = label.replace('-', "");
    let standard = |label: &str| Encoding::for_label_no_replacement(label.as_bytes());
    let charset = match compact.as_str() {
        "ascii" | "usascii" => Some(Charset::Bytes(0x7f)),
        "latin1" | "iso88591" | "l1" => Some(Charset::Bytes(0xff)),
        "utf32" | "utf32le" | "utf32be" => {
            Some(Charset::Utf32 { is_big_endian: compact.ends_with("be") })
        }
        other => match other {
            "" | "utf8sig" => Some(UTF_8),
            "utf16" | "utf16le" => Some(UTF_16LE),
            "utf16be" => Some(UTF_16BE),
            "1252" => Some(encoding_rs::WINDOWS_1252),
            "cp932" | "shiftjis" => Some(encoding_rs::SHIFT_JIS),
            "cp936" => Some(encoding_rs::GBK),
            "cp949" => Some(encoding_rs::EUC_KR),
            "latin9" => Some(encoding_rs::ISO_8859_15),
            "macroman" => Some(encoding_rs::MACINTOSH),
            _ => standard(&label).or_else(|| standard(other)),
        }
        .map(Charset::Standard),
    };
    let charset = charset.ok_or_else(|| template_error(format!("unknown encoding: {name}")))?;
    Ok((charset, matches!(compact.as_str(), "utf8sig" | "utf16" | "utf32")))
}

const BYTE_ORDER_MARK: &str = "\u{feff}";

/// How to handle a character or byte that is invalid in an encoding: Python's `errors` argument.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnError {
    /// Binary data passes through UTF-8; anything else is an error.
    Default,
    Ignore,
    Replace,
    BackslashReplace,
    XmlReplace,
}

impl OnError {
    pub(crate) fn from_name(name: &str) -> OnError {
        match name {
            "ignore" => OnError::Ignore,
            "replace" => OnError::Replace,
            "backslashreplace" => OnError::BackslashReplace,
            "xmlcharrefreplace" => OnError::XmlReplace,
            _ => OnError::Default,
        }
    }
}

impl Charset {
    /// Appends the bytes of `text`, up to the first character that the encoding lacks. Returns that
    /// character and the text after it.
    fn encode_start<'t>(self, text: &'t str, out: &mut Vec<u8>) -> Option<(char, &'t str)> {
        let is_missing = |c: char| {
            byte_text::surrogate(c).is_some()
                || matches!(self, Charset::Bytes(last) if c > char::from(last))
        };
        let (start, rest) = text.split_at(text.find(is_missing).unwrap_or(text.len()));
        let numbers = start.chars().map(u32::from);
        match self {
            Charset::Bytes(_) => out.extend(numbers.map(|number| number as u8)),
            Charset::Utf32 { is_big_endian: true } => {
                out.extend(numbers.flat_map(u32::to_be_bytes))
            }
            Charset::Utf32 { .. } => out.extend(numbers.flat_map(u32::to_le_bytes)),
            Charset::Standard(it) if it == UTF_16BE => {
                out.extend(start.encode_utf16().flat_map(u16::to_be_bytes));
            }
            Charset::Standard(it) if it == UTF_16LE => {
                out.extend(start.encode_utf16().flat_map(u16::to_le_bytes));
            }
            Charset::Standard(encoding) => {
                let mut encoder = encoding.new_encoder();
                out.reserve(encoder.max_buffer_length_from_utf8_without_replacement(start.len())?);
                if let (EncoderResult::Unmappable(c), length) =
                    encoder.encode_from_utf8_to_vec_without_replacement(start, out, true)
                {
                    return Some((c, &text[length..]));
                }
            }
        }
        let mut rest = rest.chars();
        Some((rest.next()?, rest.as_str()))
    }

    /// Appends the text of `bytes`, up to the first invalid sequence. Returns that sequence and the
    /// bytes after it.
    fn decode_start<'b>(self, bytes: &'b [u8], out: &mut String) -> Option<(&'b [u8], &'b [u8])> {
        let (width, character): (usize, DecodeUnit<'_>) = match self {
            Charset::Bytes(last) => (1, &move |unit| (unit[0] <= last).then(|| unit[0].into())),
            Charset::Utf32 { is_big_endian } => (4, &move |unit| {
                let number = u32::from_le_bytes(unit.try_into().ok()?);
                char::from_u32(if is_big_endian { number.swap_bytes() } else { number })
            }),
            Charset::Standard(encoding) => {
                let mut decoder = encoding.new_decoder_without_bom_handling();
                out.reserve(decoder.max_utf8_buffer_length_without_replacement(bytes.len())?);
                let (DecoderResult::Malformed(invalid, after), length) =
                    decoder.decode_to_string_without_replacement(bytes, out, true)
                else {
                    return None;
                };
                let (read, rest) = bytes.split_at(length - usize::from(after));
                return Some((&read[read.len() - usize::from(invalid)..], rest));
            }
        };
        for (index, unit) in bytes.chunks(width).enumerate() {
            let Some(c) = character(unit) else {
                return Some((unit, &bytes[index * width + unit.len()..]));
            };
            out.push(c);
        }
        None
    }

    /// Returns true if binary data passes through unchanged.
    fn keeps_bytes(self, on_error: OnError) -> bool {
        on_error == OnError::Default && matches!(self, Charset::Standard(it) if it == UTF_8)
    }
}

/// Encodes a string.
///
/// # Errors
/// The encoding is unknown or cannot represent a character.
pub(crate) fn encode_string(text: &str, name: &str) -> Result<Vec<u8>, Error> {
    encode(text, name, OnError::Default)
}

/// Implements `str.encode`.
pub(crate) fn encode(mut text: &str, name: &str, on_error: OnError) -> Result<Vec<u8>, Error> {
    let (charset, has_mark) = from_name(name)?;
    let mut out = Vec::new();
    charset.encode_start(if has_mark { BYTE_ORDER_MARK } else { "" }, &mut out);
    if charset.keeps_bytes(on_error) {
        out.append(&mut byte_text::to_raw_bytes(text));
        return Ok(out);
    }
    while let Some((c, rest)) = charset.encode_start(text, &mut out) {
        let replacement = match on_error {
            OnError::Ignore => String::new(),
            OnError::Replace => "?".to_owned(),
            OnError::BackslashReplace => unicode::escape(c),
            OnError::XmlReplace => format!("&#{};", u32::from(c)),
            OnError::Default if byte_text::surrogate(c).is_some() => {
                return Err(template_error(format!("binary data cannot be encoded as {name}")));
            }
            OnError::Default => {
                return Err(template_error(format!("the encoding {name} has no character {c:?}")));
            }
        };
        charset.encode_start(&replacement, &mut out);
        text = rest;
    }
    Ok(out)
}

/// Decodes bytes to a string.
///
/// # Errors
/// The encoding is unknown, or the bytes are invalid in it.
pub(crate) fn decode_bytes(bytes: &[u8], name: &str) -> Result<String, Error> {
    decode(bytes, name, OnError::Default)
}

/// Implements `bytes.decode`.
pub(crate) fn decode(mut bytes: &[u8], name: &str, on_error: OnError) -> Result<String, Error> {
    let (mut charset, has_mark) = from_name(name)?;
    if has_mark {
        charset = match (charset, bytes) {
            (Charset::Utf32 { .. }, [0, 0, 0xfe, 0xff, ..]) => {
                Charset::Utf32 { is_big_endian: true }
            }
            (Charset::Standard(it), [0xfe, 0xff, ..]) if it == UTF_16LE => {
                Charset::Standard(UTF_16BE)
            }
            _ => charset,
        };
        let mut mark = Vec::new();
        charset.encode_start(BYTE_ORDER_MARK, &mut mark);
        bytes = bytes.strip_prefix(mark.as_slice()).unwrap_or(bytes);
    }
    if charset.keeps_bytes(on_error) {
        return Ok(byte_text::decode_lossless(bytes));
    }
    let mut out = String::new();
    while let Some((invalid, rest)) = charset.decode_start(bytes, &mut out) {
        match on_error {
            OnError::Ignore => {}
            OnError::Replace => out.push(char::REPLACEMENT_CHARACTER),
            OnError::BackslashReplace => {
                out.extend(invalid.iter().map(|byte| unicode::escape(char::from(*byte))));
            }
            OnError::Default | OnError::XmlReplace => {
                return Err(template_error(format!("these bytes are not valid text in {name}")));
            }
        }
        bytes = rest;
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_have_the_bytes_that_python_gives() {
        for (name, text, bytes) in [
            ("cp1251", "При", &b"\xcf\xf0\xe8"[..]),
            ("iso8859_15", "€", b"\xa4"),
            ("shift_jis", "日", b"\x93\xfa"),
            ("gbk", "你", b"\xc4\xe3"),
            ("latin-1", "\u{80}é", b"\x80\xe9"),
            ("utf-16", "a", b"\xff\xfea\0"),
            ("utf-32-be", "a", b"\0\0\0a"),
        ] {
            assert_eq!(encode_string(text, name).unwrap(), bytes, "{name}");
            assert_eq!(decode_bytes(bytes, name).unwrap(), text, "{name}");
        }
        assert!(encode_string("你", "cp1251").is_err() && encode_string("€", "latin-1").is_err());
        assert_eq!(encode("a你b", "cp1251", OnError::Replace).unwrap(), b"a?b");
        assert_eq!(decode(b"a\xffb", "utf-8", OnError::BackslashReplace).unwrap(), "a\\xffb");
    }
}

//! Encodes and decodes text, using Python's encoding names.

use crate::template::values::errors::template_error;
use crate::template::values::unicode;
use minijinja::Error;
use protocol::byte_text;

/// The supported encodings.
enum Charset {
    Utf8 { has_bom: bool },
    Utf16 { big_endian: bool, has_bom: bool },
    Utf32 { big_endian: bool, has_bom: bool },
    Latin1,
    Windows1252,
    Ascii,
}

/// The code points of bytes 0x80 to 0x9f in Windows-1252 (encoding.spec.whatwg.org). Zero means
/// undefined.
const WINDOWS_1252: [u16; 32] = [
    0x20ac, 0, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160, 0x2039,
    0x0152, 0, 0x017d, 0, 0, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014, 0x02dc,
    0x2122, 0x0161, 0x203a, 0x0153, 0, 0x017e, 0x0178,
];

fn from_name(name: &str) -> Result<Charset, Error> {
    Ok(match name.to_lowercase().replace(['_', ' '], "-").as_str() {
        "" | "utf-8" | "utf8" => Charset::Utf8 { has_bom: false },
        "utf-8-sig" => Charset::Utf8 { has_bom: true },
        "utf-32" | "utf32" => Charset::Utf32 { big_endian: false, has_bom: true },
        "utf-16" | "utf16" => Charset::Utf16 { big_endian: false, has_bom: true },
        "utf-16-le" | "utf-16le" => Charset::Utf16 { big_endian: false, has_bom: false },
        "utf-16-be" | "utf-16be" => Charset::Utf16 { big_endian: true, has_bom: false },
        "utf-32-le" | "utf-32le" => Charset::Utf32 { big_endian: false, has_bom: false },
        "utf-32-be" | "utf-32be" => Charset::Utf32 { big_endian: true, has_bom: false },
        "latin-1" | "latin1" | "iso-8859-1" | "iso8859-1" => Charset::Latin1,
        "windows-1252" | "cp1252" | "1252" => Charset::Windows1252,
        "ascii" | "us-ascii" => Charset::Ascii,
        _ => return Err(template_error(format!("unknown encoding: {name}"))),
    })
}

const BYTE_ORDER_MARK: char = '\u{feff}';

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
    fn has_byte_order_mark(&self) -> bool {
        matches!(
            self,
            Charset::Utf8 { has_bom: true }
                | Charset::Utf16 { has_bom: true, .. }
                | Charset::Utf32 { has_bom: true, .. }
        )
    }

    /// Appends a character's bytes. Returns `None` if the encoding cannot represent the character.
    fn encode_char(&self, c: char, out: &mut Vec<u8>) -> Option<()> {
        let byte = u8::try_from(c).ok();
        match self {
            _ if byte_text::surrogate(c).is_some() => return None,
            Charset::Utf8 { .. } => out.extend(c.encode_utf8(&mut [0; 4]).bytes()),
            Charset::Utf16 { big_endian, .. } => {
                out.extend(c.encode_utf16(&mut [0; 2]).iter().flat_map(|unit| {
                    if *big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() }
                }));
            }
            Charset::Utf32 { big_endian, .. } => out.extend(if *big_endian {
                u32::from(c).to_be_bytes()
            } else {
                u32::from(c).to_le_bytes()
            }),
            Charset::Latin1 => out.push(byte?),
            Charset::Ascii => out.push(byte.filter(u8::is_ascii)?),
            Charset::Windows1252 => out.push(
                match WINDOWS_1252
                    .iter()
                    .position(|unit| u32::from(*unit) == u32::from(c) && *unit != 0)
                {
                    Some(index) => u8::try_from(index + 0x80).ok()?,
                    None => byte.filter(|byte| !(0x80..0xa0).contains(byte))?,
                },
            ),
        }
        Some(())
    }

    /// Decodes the first character of a non-empty slice. Returns the character, if valid, and its
    /// length in bytes.
    fn decode_first(&self, bytes: &[u8]) -> (Option<char>, usize) {
        match self {
            Charset::Utf8 { .. } => {
                let Some(chunk) = bytes[..bytes.len().min(4)].utf8_chunks().next() else {
                    return (None, 1);
                };
                chunk
                    .valid()
                    .chars()
                    .next()
                    .map_or((None, chunk.invalid().len()), |c| (Some(c), c.len_utf8()))
            }
            Charset::Utf16 { big_endian, .. } => {
                let units = bytes.as_chunks().0.iter().map(|pair| {
                    if *big_endian { u16::from_be_bytes(*pair) } else { u16::from_le_bytes(*pair) }
                });
                let first = char::decode_utf16(units).next().and_then(Result::ok);
                (first, first.map_or(2, |c| 2 * c.len_utf16()))
            }
            Charset::Utf32 { big_endian, .. } => (
                bytes.first_chunk().and_then(|unit| {
                    char::from_u32(if *big_endian {
                        u32::from_be_bytes(*unit)
                    } else {
                        u32::from_le_bytes(*unit)
                    })
                }),
                4,
            ),
            Charset::Ascii => (Some(char::from(bytes[0])).filter(char::is_ascii), 1),
            Charset::Windows1252 if (0x80..0xa0).contains(&bytes[0]) => (
                char::from_u32(WINDOWS_1252[usize::from(bytes[0]) - 0x80].into())
                    .filter(|c| *c != '\0'),
                1,
            ),
            Charset::Latin1 | Charset::Windows1252 => (Some(char::from(bytes[0])), 1),
        }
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
pub(crate) fn encode(text: &str, name: &str, on_error: OnError) -> Result<Vec<u8>, Error> {
    let charset = from_name(name)?;
    let mut out = Vec::new();
    if charset.has_byte_order_mark() {
        charset.encode_char(BYTE_ORDER_MARK, &mut out);
    }
    if matches!(charset, Charset::Utf8 { .. }) && on_error == OnError::Default {
        out.append(&mut byte_text::to_raw_bytes(text));
        return Ok(out);
    }
    for c in text.chars() {
        if charset.encode_char(c, &mut out).is_some() {
            continue;
        }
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
        for c in replacement.chars() {
            charset.encode_char(c, &mut out);
        }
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
    let charset = match from_name(name)? {
        Charset::Utf16 { has_bom: true, .. } => {
            Charset::Utf16 { big_endian: bytes.starts_with(&[0xfe, 0xff]), has_bom: true }
        }
        Charset::Utf32 { has_bom: true, .. } => {
            Charset::Utf32 { big_endian: bytes.starts_with(&[0, 0, 0xfe, 0xff]), has_bom: true }
        }
        other => other,
    };
    if charset.has_byte_order_mark() {
        let mut bom = Vec::new();
        charset.encode_char(BYTE_ORDER_MARK, &mut bom);
        bytes = bytes.strip_prefix(bom.as_slice()).unwrap_or(bytes);
    }
    if matches!(charset, Charset::Utf8 { .. }) && on_error == OnError::Default {
        return Ok(byte_text::decode_lossless(bytes));
    }
    let mut out = String::new();
    while !bytes.is_empty() {
        let (character, length) = charset.decode_first(bytes);
        let (consumed, rest) = bytes.split_at(length.min(bytes.len()));
        match (character, on_error) {
            (Some(c), _) => out.push(c),
            (None, OnError::Ignore) => {}
            (None, OnError::Replace) => out.push(char::REPLACEMENT_CHARACTER),
            (None, OnError::BackslashReplace) => {
                out.extend(consumed.iter().map(|byte| unicode::escape(char::from(*byte))))
            }
            (None, _) => {
                return Err(template_error(format!("these bytes are not valid text in {name}")));
            }
        }
        bytes = rest;
    }
    Ok(out)
}

//! Converts text to and from encodings other than UTF-8, using Python's encoding names.

use crate::{Command, Host};
pub use protocol::byte_text::{decode_lossless, display_if_text, escape_for_display, to_raw_bytes};

/// An error in encoding or decoding text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EncodingError {
    /// The encoding does not exist.
    Unknown,
    /// The text is not valid or not representable in the encoding.
    Unfit,
    /// The host's `iconv` could not be run.
    Helpless,
    /// The result exceeds the limit for captured program output.
    Long,
}

/// An encoding that is either built in or handled by `iconv`.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Ascii,
    /// Each byte maps to the code point with the same value.
    Latin1,
    Other(String),
}

impl Encoding {
    /// Parses a Python encoding name.
    fn of(name: &str) -> Encoding {
        let label = name.trim().to_ascii_lowercase().replace('_', "-");
        match label.as_str() {
            "utf-8" | "utf8" | "u8" | "utf" => Encoding::Utf8,
            "ascii" | "us-ascii" | "646" => Encoding::Ascii,
            "latin-1" | "latin1" | "iso-8859-1" | "iso8859-1" | "8859" | "l1" => Encoding::Latin1,
            "mac-roman" => Encoding::Other("macintosh".into()),
            _ => match label.strip_prefix("utf-").and_then(|rest| rest.split_once('-')) {
                // Python's `utf-16-le` is iconv's `UTF-16LE`.
                Some((bits, endianness @ ("le" | "be"))) => {
                    Encoding::Other(format!("utf-{bits}{endianness}"))
                }
                _ => Encoding::Other(label),
            },
        }
    }
}

/// Converts text between encodings with the host's `iconv`, so that the C library's tables need not
/// be embedded in this program. Fails with `Helpless` if `iconv` cannot be run, and with `Unfit` if
/// it rejects the text.
fn convert_with_iconv(
    text: &[u8],
    from: &str,
    to: &str,
    host: &mut Host,
) -> Result<Vec<u8>, EncodingError> {
    let mut iconv = |arguments: &[&str], text: &[u8]| {
        let argv = std::iter::once("iconv").chain(arguments.iter().copied());
        let environment = vec![("LC_ALL".to_string(), "C".to_string())];
        host.query(&Command { environment, stdin: Some(text.to_vec()), ..Command::new(argv) })
            .map_err(|_| EncodingError::Helpless)
    };
    // Process arguments are visible to all users on the host, so pass the value only if it really
    // is an encoding name.
    let supported = iconv(&["-l"], b"")?.stdout_text().to_ascii_lowercase();
    let encoding = if from == "utf-8" { to } else { from };
    if !supported.split_whitespace().any(|name| name.trim_matches(['/', ',']) == encoding) {
        return Err(EncodingError::Unknown);
    }
    let output = iconv(&["-f", from, "-t", to], text)?;
    match output.success() {
        // Truncated output is unusable.
        true if output.cut => Err(EncodingError::Long),
        true => Ok(output.stdout),
        false => Err(EncodingError::Unfit),
    }
}

/// Returns the module failure for an encoding error in reading or writing `path`.
pub fn encoding_failure(
    path: &std::path::Path,
    name: &str,
    why: EncodingError,
) -> protocol::outcome::ModuleError {
    protocol::outcome::ModuleError::failed(match why {
        EncodingError::Unknown => format!("unknown encoding: {name}"),
        EncodingError::Unfit => {
            format!("{}: the text is not valid in the encoding {name}", path.display())
        }
        EncodingError::Helpless => format!(
            "{}: the encoding {name} needs the program `iconv`, which cannot be run",
            path.display()
        ),
        EncodingError::Long => format!(
            "{}: the text is too large to convert to or from the encoding {name}",
            path.display()
        ),
    })
}

/// Decodes bytes in the encoding `name`.
///
/// # Errors
/// Fails if the encoding is unknown, or with `Unfit` if the bytes are invalid in it.
pub fn decode(bytes: &[u8], name: &str, host: &mut Host) -> Result<String, EncodingError> {
    let utf8 = |bytes: Vec<u8>| String::from_utf8(bytes).map_err(|_| EncodingError::Unfit);
    match Encoding::of(name) {
        Encoding::Ascii if !bytes.is_ascii() => Err(EncodingError::Unfit),
        Encoding::Utf8 | Encoding::Ascii => utf8(bytes.to_vec()),
        Encoding::Latin1 => Ok(bytes.iter().map(|byte| char::from(*byte)).collect()),
        Encoding::Other(encoding) => utf8(convert_with_iconv(bytes, &encoding, "utf-8", host)?),
    }
}

/// Encodes text in the encoding `name`.
///
/// # Errors
/// Fails if the encoding is unknown, or with `Unfit` if it cannot represent the text.
pub fn encode(text: &str, name: &str, host: &mut Host) -> Result<Vec<u8>, EncodingError> {
    match Encoding::of(name) {
        Encoding::Ascii if !text.is_ascii() => Err(EncodingError::Unfit),
        Encoding::Utf8 | Encoding::Ascii => Ok(text.as_bytes().to_vec()),
        Encoding::Latin1 => text
            .chars()
            .map(|c| u8::try_from(u32::from(c)).map_err(|_| EncodingError::Unfit))
            .collect(),
        Encoding::Other(encoding) => convert_with_iconv(text.as_bytes(), "utf-8", &encoding, host),
    }
}

/// Returns true if `name` is a name for UTF-8.
pub fn is_utf8(name: &str) -> bool {
    Encoding::of(name) == Encoding::Utf8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_and_writes() {
        let mut harness = crate::test_support::TestHost::new();
        let host = &mut harness.host;
        for (name, text, bytes) in [
            ("utf-8", "\u{e9}", &b"\xc3\xa9"[..]),
            ("latin-1", "\u{e9}\u{80}", b"\xe9\x80"),
            ("cp1252", "\u{20ac}", b"\x80"),
            ("gbk", "\u{4f60}", b"\xc4\xe3"),
            ("koi8_r", "\u{44f}", b"\xd1"),
            ("utf-16-le", "ab", b"a\0b\0"),
        ] {
            assert_eq!(
                (decode(bytes, name, host).as_deref(), encode(text, name, host).as_deref()),
                (Ok(text), Ok(bytes)),
                "{name}"
            );
        }
        assert_eq!(decode(b"\xc4\xe3", "utf-8", host), Err(EncodingError::Unfit));
        for name in ["latin-1", "ascii", "cp1252"] {
            assert_eq!(encode("\u{4f60}", name, host), Err(EncodingError::Unfit), "{name}");
        }
        assert_eq!(decode(b"", "no such", host), Err(EncodingError::Unknown));
    }
}

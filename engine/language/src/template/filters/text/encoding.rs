//! Filters on encodings and digests.

use super::{charset, urls};
use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::errors::template_error;
use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD, URL_SAFE};
use data_encoding::HEXLOWER;
use formats::percent;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use sha1::Sha1;
use sha2::digest::Digest;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("b64encode", |v, c| {
        let bytes = charset::encode_string(
            &v.to_string(),
            &c.text(0, "encoding")?.unwrap_or_else(|| "utf-8".into()),
        )?;
        Ok(Value::from(if c.flag(1, "urlsafe")? {
            URL_SAFE.encode(bytes)
        } else {
            STANDARD.encode(bytes)
        }))
    }),
    ("b64decode", b64decode),
    ("hash", |v, c| {
        let name = c.text(0, "hashtype")?.unwrap_or_else(|| "sha1".into());
        hex_digest(&name, &bytes_of(v)).map(Value::from)
    }),
    ("sha1", |v, _| hex_digest("sha1", &bytes_of(v)).map(Value::from)),
    ("md5", |v, _| hex_digest("md5", &bytes_of(v)).map(Value::from)),
    ("checksum", |v, _| hex_digest("sha1", &bytes_of(v)).map(Value::from)),
    ("to_uuid", to_uuid),
    ("urlencode", urlencode),
    ("urldecode", |v, _| Ok(Value::from(percent_decode(&v.to_string())))),
    ("urlsplit", urls::urlsplit),
];

/// A base64 decoder that tolerates missing padding and trailing bits. `base64_digits` handles other
/// alphabets and whitespace, which Python also accepts.
const LENIENT_BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(base64::engine::DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// Returns the base64 digits of a string in the standard alphabet, up to the padding that completes
/// a group. Other characters are skipped.
fn base64_digits(text: &str) -> String {
    let (mut digits, mut padding) = (String::with_capacity(text.len()), 0);
    for c in text.chars() {
        let digit = match c {
            '=' if digits.len() % 4 >= 2 && digits.len() % 4 + padding >= 3 => break,
            '=' => {
                padding += 1;
                continue;
            }
            '-' => '+',
            '_' => '/',
            'A'..='Z' | 'a'..='z' | '0'..='9' | '+' | '/' => c,
            _ => continue,
        };
        digits.push(digit);
        padding = 0;
    }
    digits
}

fn b64decode(value: &Value, call: &Call) -> Result<Value, Error> {
    let input = value.to_string();
    let text = base64_digits(&input);
    // Missing padding is tolerated, unless the input also has invalid characters, in which case it
    // is not base64.
    let is_invalid =
        |c: char| !c.is_ascii_alphanumeric() && !c.is_whitespace() && !"+/-_=".contains(c);
    if !text.len().is_multiple_of(4) && !input.contains('=') && input.contains(is_invalid) {
        return Err(template_error("this is not base64"));
    }
    let bytes = LENIENT_BASE64
        .decode(text)
        .map_err(|e| template_error(format!("this is not base64: {e}")))?;
    charset::decode_bytes(&bytes, &call.text(0, "encoding")?.unwrap_or_else(|| "utf-8".into()))
        .map(Value::from)
}

fn bytes_of(value: &Value) -> Vec<u8> {
    byte_text::to_raw_bytes(&value.to_string())
}

/// Returns the hex digest of the data, using the hash algorithm `name`.
fn hex_digest(name: &str, data: &[u8]) -> Result<String, Error> {
    formats::digest::hex(name, data)
        .ok_or_else(|| template_error(format!("unsupported hash type {name}")))
}

/// Ansible's namespace for UUIDs.
const ANSIBLE_UUID_NAMESPACE: &str = "361E6D51-FAEC-444A-9079-341386DA8E2E";

/// Returns a version 5 UUID (RFC 9562, section 5.5).
fn to_uuid(value: &Value, call: &Call) -> Result<Value, Error> {
    let namespace = call.text(0, "namespace")?.unwrap_or_else(|| ANSIBLE_UUID_NAMESPACE.into());
    let digits: String = namespace.chars().filter(|c| *c != '-').collect();
    let mut bytes: Vec<u8> = (0..digits.len() / 2)
        .filter_map(|i| u8::from_str_radix(digits.get(i * 2..i * 2 + 2)?, 16).ok())
        .collect();
    if bytes.len() != 16 {
        return Err(template_error(format!(
            "Invalid value '{namespace}' for 'namespace': it is not a UUID"
        )));
    }
    bytes.extend(bytes_of(value));
    let mut id = Sha1::digest(&bytes)[..16].to_vec();
    id[6] = (id[6] & 0x0f) | 0x50;
    id[8] = (id[8] & 0x3f) | 0x80;
    let h = HEXLOWER.encode(&id);
    Ok(Value::from(format!("{}-{}-{}-{}-{}", &h[..8], &h[8..12], &h[12..16], &h[16..20], &h[20..])))
}

fn urlencode(value: &Value, _: &Call) -> Result<Value, Error> {
    let form_encode = |v: &Value| percent::encode_form(&byte_text::to_raw_bytes(&v.to_string()));
    let pair = |k: &Value, v: &Value| format!("{}={}", form_encode(k), form_encode(v));
    Ok(Value::from(match value {
        Value::Map(m) => m.iter().map(|(k, v)| pair(k, v)).collect::<Vec<_>>().join("&"),
        Value::List(l) => {
            let pairs = l.iter().map(|p| match p.as_list() {
                Some([k, v]) => Ok(pair(k, v)),
                _ => {
                    Err(template_error("urlencode needs a string, a dictionary or a list of pairs"))
                }
            });
            pairs.collect::<Result<Vec<_>, _>>()?.join("&")
        }
        other => percent::encode_except(&byte_text::to_raw_bytes(&other.to_string()), b"/"),
    }))
}

fn percent_decode(text: &str) -> String {
    percent::decode(&text.replace('+', " "))
}

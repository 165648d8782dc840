//! The methods of `bytes`. Most are those of `str`, applied to a string that has one character per
//! byte.

use super::strings;
use crate::template::filters::text::charset;
use crate::template::values::call_arguments::Call;
use crate::template::values::containers::list;
use crate::template::values::convert::python_type;
use crate::template::values::limits;
use crate::template::values::sequences::{self, tuple};
use minijinja::{Error, Value as JinjaValue};

/// The offset that maps a byte to a private-use character, which has no case and is not whitespace.
/// It applies to the bytes that string methods would otherwise treat as letters or whitespace: 0x1c
/// to 0x1f, and all non-ASCII bytes.
const PRIVATE_USE_OFFSET: u32 = 0xe000;

/// Maps each byte to one character, so that string methods can be applied to bytes.
fn bytes_to_text(bytes: &[u8]) -> String {
    let character = |byte: &u8| {
        char::from_u32(
            u32::from(*byte)
                + if matches!(byte, 0x1c..=0x1f | 0x80..) { PRIVATE_USE_OFFSET } else { 0 },
        )
    };
    bytes.iter().filter_map(character).collect()
}

/// The inverse of `bytes_to_text`.
fn text_to_bytes(text: &str) -> Vec<u8> {
    text.chars().map(|c| u32::from(c).to_le_bytes()[0]).collect()
}

/// Converts a value, or each item of a list or tuple.
fn convert(
    value: &JinjaValue,
    convert_scalar: fn(&JinjaValue) -> Option<JinjaValue>,
) -> Result<JinjaValue, Error> {
    let convert_item = |value: JinjaValue| convert_scalar(&value).unwrap_or(value);
    Ok(match python_type(value) {
        "list" => list(sequences::items(value)?.into_iter().map(convert_item)),
        "tuple" => tuple(sequences::items(value)?.into_iter().map(convert_item)),
        _ => convert_item(value.clone()),
    })
}

pub(super) fn call(bytes: &[u8], method: &str, call: &Call) -> Result<JinjaValue, Error> {
    match method {
        "decode" => {
            call.check_arity(2, &["encoding", "errors"])?;
            charset::decode(
                bytes,
                &call.text(0, "encoding")?.unwrap_or_default(),
                strings::error_handler(call)?,
            )
            .map(JinjaValue::from)
        }
        "hex" => {
            call.check_arity(1, &["sep"])?;
            let digits: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            limits::checked_join(&digits, &call.text(0, "sep")?.unwrap_or_default())
                .map(JinjaValue::from)
        }
        _ => {
            let to_text_argument = |value: &JinjaValue| {
                convert(value, |value| Some(bytes_to_text(value.as_bytes()?).into()))
            };
            let positional =
                call.positional.iter().map(to_text_argument).collect::<Result<_, _>>()?;
            let named = call
                .named
                .iter()
                .map(|(name, value)| Ok((name.clone(), to_text_argument(value)?)))
                .collect::<Result<_, Error>>()?;
            let result = strings::call(
                &bytes_to_text(bytes),
                method,
                &Call { positional, named, ..Call::default() },
            )?;
            convert(&result, |value| {
                Some(JinjaValue::from_bytes(text_to_bytes(sequences::as_string(value)?)))
            })
        }
    }
}

//! Converts the results of queries to return values.

use protocol::byte_text::decode_lossless;
use protocol::value::Value;

const TINY: u8 = 1;
const SHORT: u8 = 2;
const LONG: u8 = 3;
const FLOAT: u8 = 4;
const DOUBLE: u8 = 5;
const TIMESTAMP: u8 = 7;
const LONGLONG: u8 = 8;
const INT24: u8 = 9;
const DATETIME: u8 = 12;
const YEAR: u8 = 13;
const NEWDECIMAL: u8 = 246;

/// The results of a query's statements.
#[derive(Debug, Default)]
pub(super) struct QueryResult {
    /// The rows of each result set.
    pub(super) tables: Vec<Vec<Value>>,
    /// The row counts of the other statements.
    pub(super) affected_rows: Vec<i64>,
}

/// Converts a value by its column's type. A decimal with a fraction stays a string, which is exact.
pub(super) fn typed_value(bytes: &[u8], kind: u8) -> Value {
    let text = decode_lossless(bytes);
    let converted = match kind {
        TINY | SHORT | LONG | LONGLONG | INT24 | YEAR | NEWDECIMAL => Value::parse_integer(&text),
        FLOAT | DOUBLE => text.parse().ok().map(Value::Float),
        TIMESTAMP | DATETIME => Some(crate::iso_timestamp(&text).replace('T', " ").into()),
        _ => None,
    };
    converted.unwrap_or_else(|| text.into())
}

/// Converts a value of unknown type: to an integer if it is exactly one, otherwise to a string.
pub(super) fn guessed_value(text: &str) -> Value {
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => Value::Int(number),
        _ => Value::str(text),
    }
}

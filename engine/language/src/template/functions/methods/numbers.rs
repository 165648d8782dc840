//! The methods of `int` and `float`.

use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use crate::template::values::{integers, limits};
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use num_bigint::BigInt;
use num_traits::{Signed, Zero};

pub(super) fn call(number: &JinjaValue, method: &str, call: &Call) -> Result<JinjaValue, Error> {
    Ok(match (integers::from_jinja(number), method) {
        (Some(_), "is_integer") => true.into(),
        (None, "is_integer") => (f64::try_from(number.clone())?.fract() == 0.0).into(),
        (Some(integer), "bit_length") => integer.bits().into(),
        (Some(integer), "bit_count") => integer.magnitude().count_ones().into(),
        (Some(integer), "to_bytes") => JinjaValue::from_bytes(to_bytes(&integer, call)?),
        _ => return Err(ErrorKind::UnknownMethod.into()),
    })
}

fn to_bytes(integer: &BigInt, call: &Call) -> Result<Vec<u8>, Error> {
    call.check_arity(2, &["length", "byteorder", "signed"])?;
    let length = call.size(0, "length")?.unwrap_or(1);
    limits::check_text_length(length)?;
    let mut bytes = match call.flag(2, "signed")? {
        true => integer.to_signed_bytes_le(),
        false if integer.is_negative() => {
            return Err(template_error("a negative integer needs `signed=true`"));
        }
        false => integer.magnitude().to_bytes_le(),
    };
    if bytes.len() > length && !integer.is_zero() {
        return Err(template_error(format!("the integer does not fit in {length} bytes")));
    }
    bytes.resize(length, if integer.is_negative() { 0xff } else { 0 });
    match call.text(1, "byteorder")?.as_deref() {
        None | Some("big") => bytes.reverse(),
        Some("little") => {}
        Some(other) => {
            return Err(template_error(format!(
                "byteorder must be 'big' or 'little', not '{other}'"
            )));
        }
    }
    Ok(bytes)
}

//! Normalises a genesis in geth's format. YAML reads an unquoted `0x…` as a number, and geth and its
//! forks accept only some spellings of a number. Of two spellings of an address, geth silently uses one.

use formats::json_numbers;
use protocol::outcome::{Failure, ModuleError};
use serde_json::{Map, Value as Json};

const ADDRESS_DIGITS: usize = 40;
const HASH_DIGITS: usize = 64;

/// The fields of a fixed length, with their number of hex digits.
const FIXED_FIELDS: [(&str, usize); 5] = [
    ("coinbase", ADDRESS_DIGITS),
    ("mixHash", HASH_DIGITS),
    ("mixhash", HASH_DIGITS),
    ("parentHash", HASH_DIGITS),
    ("stateHash", HASH_DIGITS),
];

const QUANTITY_FIELDS: [&str; 9] = [
    "baseFeePerGas",
    "blobGasUsed",
    "difficulty",
    "excessBlobGas",
    "gasLimit",
    "gasUsed",
    "nonce",
    "number",
    "timestamp",
];

/// A larger exponent exceeds the 256 bits of a quantity.
const MAX_EXPONENT: usize = 77;

pub(super) fn is_geth(genesis: &Json) -> bool {
    genesis["config"].is_object()
        && (genesis["alloc"].is_object() || genesis["config"].get("chainId").is_some())
}

/// Returns true if two documents are equal, or differ only in spellings that `normalise` unifies.
pub(super) fn is_equivalent(first: &Json, second: &Json) -> bool {
    let normalised = |genesis: &Json| {
        let mut genesis = genesis.clone();
        normalise(&mut genesis).ok().map(|()| genesis)
    };
    first == second
        || is_geth(first) && normalised(first).is_some_and(|it| Some(it) == normalised(second))
}

/// Normalises a genesis if it is in geth's format.
pub(super) fn normalise(genesis: &mut Json) -> Result<(), ModuleError> {
    if !is_geth(genesis) {
        return Ok(());
    }
    for (name, value) in genesis["config"].as_object_mut().into_iter().flatten() {
        let is_number = name == "chainId" || name.ends_with("Block") || name.ends_with("Time");
        if is_number
            && let Some(text) =
                value.as_str().filter(|_| json_numbers::number_text(value).is_none())
        {
            let number =
                json_numbers::parse(text.as_bytes()).ok().filter(|it| integer_digits(it).is_some());
            *value = number.ok_or_else(|| invalid(&format!("config.{name}"), "a whole number"))?;
        }
    }
    for (name, digits) in FIXED_FIELDS {
        if let Some(value) = genesis.get_mut(name)
            && let Some(number) = integer_digits(value)
        {
            *value = format!("0x{:0>digits$}", decimal_to_hex(&number)).into();
        }
    }
    for name in QUANTITY_FIELDS {
        genesis.get_mut(name).map_or(Ok(()), |value| normalise_quantity(value, name))?;
    }
    require_quoted_bytes(genesis, "extraData")?;
    let Some(alloc) = genesis.get_mut("alloc").and_then(Json::as_object_mut) else { return Ok(()) };
    for (address, account) in alloc.iter_mut() {
        for name in ["balance", "nonce"] {
            account.get_mut(name).map_or(Ok(()), |value| {
                normalise_quantity(value, &format!("alloc.{address}.{name}"))
            })?;
        }
        require_quoted_bytes(account, "code")?;
    }
    *alloc = by_address(alloc)?;
    Ok(())
}

/// Fails if a genesis in geth's format has two spellings of one address, with different accounts.
pub(super) fn require_distinct_addresses(genesis: &Json) -> Result<(), ModuleError> {
    genesis["alloc"]
        .as_object()
        .filter(|_| is_geth(genesis))
        .map_or(Ok(()), |alloc| by_address(alloc).map(drop))
}

fn by_address(alloc: &Map<String, Json>) -> Result<Map<String, Json>, ModuleError> {
    let mut accounts = Map::new();
    for (name, account) in alloc {
        let address = normalise_address(name)
            .ok_or_else(|| invalid(&format!("alloc.{name}"), "an address of 40 hex digits"))?;
        if accounts.insert(address.clone(), account.clone()).is_some_and(|other| other != *account)
        {
            return Err(Failure::new(format!(
                "`alloc` has two spellings of the address {address}, with different accounts"
            ))
            .hint("keep one of them; geth would silently use either")
            .into());
        }
    }
    Ok(accounts)
}

fn normalise_address(text: &str) -> Option<String> {
    let is_decimal = !text.is_empty()
        && text.len() != ADDRESS_DIGITS
        && text.bytes().all(|byte| byte.is_ascii_digit());
    let digits = if is_decimal {
        format!("{:0>ADDRESS_DIGITS$}", decimal_to_hex(text))
    } else {
        text.to_ascii_lowercase()
    };
    let digits = digits.strip_prefix("0x").unwrap_or(&digits);
    (digits.len() == ADDRESS_DIGITS && digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
        .then(|| format!("0x{digits}"))
}

/// Turns a number into a string of hex digits, which every client reads. A valid string stays.
fn normalise_quantity(value: &mut Json, name: &str) -> Result<(), ModuleError> {
    let is_quantity = |text: &str| match text.strip_prefix("0x").or(text.strip_prefix("0X")) {
        Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
        None => text.bytes().all(|byte| byte.is_ascii_digit()),
    };
    if value.is_null() || value.as_str().is_some_and(is_quantity) {
        return Ok(());
    }
    let digits = integer_digits(value).or_else(|| whole_number(value.as_str()?));
    *value =
        format!("0x{}", decimal_to_hex(&digits.ok_or_else(|| invalid(name, "a whole number"))?))
            .into();
    Ok(())
}

/// Fails if YAML has read hex bytes as a number, which has lost their leading zeros.
fn require_quoted_bytes(parent: &Json, name: &str) -> Result<(), ModuleError> {
    match parent.get(name).and_then(json_numbers::number_text) {
        Some(_) => Err(invalid(name, "a quoted string of hex digits")),
        None => Ok(()),
    }
}

fn invalid(path: &str, expected: &str) -> ModuleError {
    ModuleError::failed(format!("`{path}` in the genesis must be {expected}"))
}

fn integer_digits(value: &Json) -> Option<String> {
    whole_number(&json_numbers::number_text(value)?)
}

/// Returns the decimal digits of a whole number that is not negative, even if it is written like `1.5e21`.
fn whole_number(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let exponent = exponent.parse::<usize>().ok().filter(|exponent| *exponent <= MAX_EXPONENT)?;
    let digits = format!("{whole}{fraction}{}", "0".repeat(exponent.checked_sub(fraction.len())?));
    (!whole.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())).then_some(digits)
}

fn decimal_to_hex(decimal: &str) -> String {
    // The least significant digit comes first.
    let mut digits = vec![0];
    for digit in decimal.chars().filter_map(|digit| digit.to_digit(10)) {
        let mut carry = digit;
        for place in &mut digits {
            (carry, *place) = ((*place * 10 + carry) / 16, (*place * 10 + carry) % 16);
        }
        digits.extend((carry > 0).then_some(carry));
    }
    digits.iter().rev().filter_map(|digit| char::from_digit(*digit, 16)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const ADDRESS: &str = "0x7df9a875a174b3bc565e6424a0050ebc1b2d1d82";

    fn normalised(alloc: &str) -> Result<Json, ModuleError> {
        let text = format!(
            r#"{{"config": {{"chainId": "15"}}, "coinbase": 0, "gasLimit": 8000000, "alloc": {alloc}}}"#
        );
        let mut genesis = json_numbers::parse(text.as_bytes()).unwrap();
        normalise(&mut genesis).map(|()| genesis)
    }

    #[test]
    fn numbers_from_yaml_become_what_geth_reads() {
        let genesis = normalised(r#"{"719191406799099190392527161261647496926892727682": {"balance": 1.0e+21}, "1": {"balance": "7"}}"#).unwrap();
        let alloc = json!({ADDRESS: {"balance": "0x3635c9adc5dea00000"}, format!("0x{:040}", 1): {"balance": "7"}});
        assert_eq!(
            genesis,
            json!({"config": {"chainId": 15}, "coinbase": format!("0x{:040}", 0), "gasLimit": "0x7a1200", "alloc": alloc})
        );
    }

    #[test]
    fn what_geth_would_misread_is_refused() {
        let upper = ADDRESS[2..].to_uppercase();
        for alloc in [
            json!({ADDRESS: {"balance": "1"}, upper: {"balance": "2"}}),
            json!({"0x12": {"balance": "1"}}),
            json!({ADDRESS: {"balance": 0.5}}),
            json!({ADDRESS: {"balance": -1}}),
            json!({ADDRESS: {"balance": "1", "code": 96}}),
        ] {
            assert!(normalised(&alloc.to_string()).is_err(), "{alloc}");
        }
    }
}

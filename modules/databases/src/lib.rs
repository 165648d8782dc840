//! Databases, queues and key-value stores.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod keyvalue;
pub mod mongodb_user;
pub mod mysql;
pub mod postgresql;
pub mod rabbitmq;
mod shared_arguments;
mod user_sql;

/// Returns the words of an SQL statement in upper case, with a single space around each in place of
/// the original separators.
fn normalised_sql_words(query: &str) -> String {
    // A keyword may directly follow a number, as in `SELECT 1INTO`.
    let words = query
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .map(|word| word.trim_start_matches(|c: char| c.is_ascii_digit()));
    format!(
        " {} ",
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").to_uppercase()
    )
}

/// Converts a timestamp to ISO 8601 as Python writes it, e.g. `2024-02-03T04:05:06.700000+00:00`.
fn iso_timestamp(text: &str) -> String {
    let Some((date, time)) = text.split_once(' ').filter(|(_, time)| !time.contains(' ')) else {
        return text.to_string();
    };
    let (time, zone) = time.split_at(time.rfind(['+', '-']).unwrap_or(time.len()));
    let time = match time.split_once('.') {
        Some((whole, fraction)) if fraction.bytes().all(|digit| digit == b'0') => whole.to_owned(),
        Some((whole, fraction)) => format!("{whole}.{fraction:0<6}"),
        None => time.to_owned(),
    };
    format!("{date}T{time}{zone}{}", if zone.len() == 3 { ":00" } else { "" })
}

// The `arguments!` macro refers to this crate.
pub use contract;

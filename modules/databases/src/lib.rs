//! Databases, queues and key-value stores.
//!
//! This is an internal crate with no stable interface. Other programs should use `modules`.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

mod compat;
pub mod keyvalue;
pub mod mongodb_user;
pub mod mysql;
pub mod postgresql;
pub mod rabbitmq;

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
mod shared_arguments;

// The `arguments!` macro refers to this crate.
#[doc(hidden)]
pub use contract;

//! Databases, queues and key-value stores.

pub mod keyvalue;
pub mod mongodb_user;
pub mod mysql;
pub mod postgresql;
pub mod rabbitmq;

/// Returns the words of an SQL statement in capitals, with one blank around each, whatever stands between them.
fn spaced_words(query: &str) -> String {
    // A keyword may follow a number at once, as in `SELECT 1INTO`.
    let words = query.split(|c: char| !c.is_alphanumeric() && c != '_').map(|word| word.trim_start_matches(|c: char| c.is_ascii_digit()));
    format!(" {} ", words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ").to_uppercase())
}

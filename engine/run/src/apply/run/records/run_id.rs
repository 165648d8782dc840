//! The IDs of runs: the start time, four digits that tell simultaneous runs apart, and four check digits.
//!
//! No host knows an apply that has changed nothing or has failed before it connected, and another
//! controller may undo it. Only the ID itself can then show that it was not mistyped.

use std::sync::atomic::{AtomicU32, Ordering};

const CHECK_DIGITS: usize = 4;
/// A prime, so that any wrong character and any swap of two neighbours changes the check digits.
const CHECK_MODULUS: u32 = 65_521;

/// The ID of a run that is about to start, with the time from which it is made.
#[derive(Debug, Clone)]
pub struct RunId {
    pub(super) id: String,
    pub(super) began: String,
}

impl RunId {
    /// Creates a new ID.
    pub fn generate() -> RunId {
        let began = plan::document::now();
        // An apply and its undo may start in the same process and second.
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let offset = COUNT.fetch_add(1, Ordering::Relaxed).wrapping_mul(0x1001);
        let digits = std::process::id().wrapping_add(offset) & 0xffff;
        let body = format!("{}-{digits:04x}", run_id_prefix(&began));
        RunId { id: format!("{body}{}", check_digits(&body)), began }
    }

    /// Returns the ID as users see it.
    pub fn as_str(&self) -> &str {
        &self.id
    }
}

/// Returns the timestamp prefix of the ID of a run that started at this time.
pub(super) fn run_id_prefix(started_at: &str) -> String {
    started_at.replace([':', '-'], "")
}

/// Returns true if an ID ends with the right check digits.
pub(crate) fn is_intact(id: &str) -> bool {
    let parts = id.len().checked_sub(CHECK_DIGITS).and_then(|end| id.split_at_checked(end));
    parts.is_some_and(|(body, digits)| check_digits(body) == digits)
}

fn check_digits(body: &str) -> String {
    let sum = body.bytes().fold(1, |sum, byte| (sum * 257 + u32::from(byte)) % CHECK_MODULUS);
    format!("{sum:04x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_slip_in_an_id_is_noticed() {
        assert!(is_intact(RunId::generate().as_str()));
        let body = "20270301T093000Z-1f2e";
        let id = format!("{body}{}", check_digits(body));
        let mut slips = vec![String::new(), id[..id.len() - CHECK_DIGITS].to_owned()];
        for index in 0..id.len() {
            let (head, tail) = (&id[..index], &id[index + 1..]);
            slips.extend("0123456789abcdefé".chars().map(|digit| format!("{head}{digit}{tail}")));
            if let Some((next, rest)) = tail.split_at_checked(1) {
                slips.push(format!("{head}{next}{}{rest}", &id[index..=index]));
            }
        }
        slips.retain(|slip| *slip != id && is_intact(slip));
        assert_eq!(slips, [""; 0]);
    }
}

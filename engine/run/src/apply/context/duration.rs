//! Converts the numbers of seconds that a task specifies to durations.

use language::diagnostic::{Diagnostic, Kind, Result};
use std::time::Duration;

/// Converts the value of the option `name`. Negative numbers and NaN become zero.
pub(crate) fn checked_duration(name: &str, seconds: f64) -> Result<Duration> {
    Duration::try_from_secs_f64(seconds.max(0.0)).map_err(|_| {
        Box::new(Diagnostic::new(
            Kind::Failed,
            format!("`{name}` is too long: {seconds:e} seconds"),
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn out_of_range_seconds_do_not_panic() {
        assert_eq!(checked_duration("delay", 1.5).unwrap(), Duration::from_millis(1500));
        for seconds in [-1.0, f64::NAN] {
            assert_eq!(checked_duration("delay", seconds).unwrap(), Duration::ZERO);
        }
        let error = checked_duration("delay", 1e30).unwrap_err();
        assert_eq!(error.to_string(), "`delay` is too long: 1e30 seconds");
    }
}

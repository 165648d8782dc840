//! The host numbers its runs, so that their order does not depend on any controller's clock.
//!
//! Users cannot share a counter, because each has a private record. A number is therefore the host's
//! time in microseconds, raised above the record's previous number if the clock was set back.

use std::time::SystemTime;

pub(super) fn microseconds(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_micros() as u64
}

/// Returns this machine's time, in the unit of run numbers.
pub fn clock() -> u64 {
    microseconds(SystemTime::now())
}

/// Returns the number that follows those of a record.
pub(super) fn next(numbers: impl Iterator<Item = u64>) -> u64 {
    numbers.max().map_or(0, |last| last.saturating_add(1)).max(clock())
}

/// Returns a substitute for the number of a run that has none: the UTC time at the start of `text`,
/// which is its ID or its start time. Returns 0 if there is no such time.
pub fn number_from_time(text: &str) -> u64 {
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let seconds = || {
        let time =
            jiff::Timestamp::strptime("%Y%m%d%H%M%S%z", [digits.get(..14)?, "+0000"].concat());
        u64::try_from(time.ok()?.as_second()).ok()
    };
    seconds().map_or(0, |seconds| seconds * 1_000_000)
}

/// Returns increasing numbers for runs that are in order. Each has a number, or else a start time.
pub(super) fn fill_in<'a>(runs: impl Iterator<Item = (Option<u64>, &'a str)>) -> Vec<u64> {
    let runs: Vec<_> = runs.collect();
    let mut numbers = vec![0; runs.len()];
    let mut following = clock();
    for (index, (number, began)) in runs.iter().enumerate().rev() {
        following = number.unwrap_or(number_from_time(began).min(following));
        numbers[index] = following;
    }
    for index in 1..numbers.len() {
        numbers[index] = numbers[index].max(numbers[index - 1].saturating_add(1));
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_and_times_give_the_same_number() {
        assert_eq!(number_from_time("20010909T014640Z-1f2e"), 1_000_000_000_000_000);
        assert_eq!(number_from_time("2001-09-09T01:46:40Z"), 1_000_000_000_000_000);
        assert_eq!(number_from_time("run-7"), 0);
    }

    #[test]
    fn a_wrong_clock_does_not_reorder_runs() {
        let (ahead, behind) = ("2999-01-01T00:00:00Z", "1970-01-01T00:00:00Z");
        let runs = [(Some(10), ahead), (None, ahead), (Some(50), behind), (None, behind)];
        assert_eq!(fill_in(runs.into_iter()), [10, 50, 51, 52]);
        assert_eq!(next([u64::MAX - 1].into_iter()), u64::MAX);
    }
}

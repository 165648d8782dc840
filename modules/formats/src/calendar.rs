//! Converts between timestamps and calendar dates. Agents use this instead of `jiff` to stay small.

/// A calendar date and time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CivilTime {
    /// The year, such as 2026.
    pub year: i64,
    /// The month, starting at 1.
    pub month: u32,
    /// The day of the month, starting at 1.
    pub day: u32,
    /// The hour.
    pub hour: u32,
    /// The minute.
    pub minute: u32,
    /// The second.
    pub second: u32,
    /// The microsecond.
    pub micro: u32,
    /// The day of the week. Sunday is 0.
    pub weekday: u32,
    /// The day of the year, starting at 1.
    pub yearday: u32,
}

impl CivilTime {
    /// Converts the Unix time `since_epoch` to local time in a zone that is `utc_offset` minutes
    /// ahead of UTC.
    pub fn from_unix_time(since_epoch: std::time::Duration, utc_offset: i64) -> CivilTime {
        let seconds = since_epoch.as_secs() as i64 + utc_offset * 60;
        let (days, rest) = (seconds.div_euclid(86400), seconds.rem_euclid(86400) as u32);
        let (year, month, day) = civil_from_days(days);
        let new_year_day = days_from_civil(year, 1, 1);
        CivilTime {
            year,
            month,
            day,
            hour: rest / 3600,
            minute: rest / 60 % 60,
            second: rest % 60,
            micro: since_epoch.subsec_micros(),
            weekday: (days + 4).rem_euclid(7) as u32,
            yearday: (days - new_year_day + 1) as u32,
        }
    }

    /// Formats the date and time like `2026-11-21 04:54:01.123456`.
    pub fn format_timestamp(&self) -> String {
        let CivilTime { year, month, day, hour, minute, second, micro, .. } = self;
        format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}.{micro:06}")
    }
}

/// Converts days since 1970 to year, month and day (Howard Hinnant's `civil_from_days`).
pub fn civil_from_days(days: i64) -> (i64, u32, u32) {
    let z = days + 719_468;
    let era = z.div_euclid(146_097);
    let doe = z.rem_euclid(146_097);
    let yoe = (doe - doe / 1460 + doe / 36524 - doe / 146_096) / 365;
    let doy = doe - (365 * yoe + yoe / 4 - yoe / 100);
    let mp = (5 * doy + 2) / 153;
    let day = (doy - (153 * mp + 2) / 5 + 1) as u32;
    let month = if mp < 10 { mp + 3 } else { mp - 9 } as u32;
    (yoe + era * 400 + i64::from(month <= 2), month, day)
}

/// Converts a date to days since 1970; the inverse of [`civil_from_days`]. The date is not
/// validated.
pub fn days_from_civil(year: i64, month: i64, day: i64) -> i64 {
    // Years start in March here, which puts the leap day last.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    let day_of_year = (month * 153 + 2) / 5 + day - 1;
    year * 365 + leap_days + day_of_year - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn days_from_civil_inverts_civil() {
        for days in -150_000..150_000 {
            let (year, month, day) = civil_from_days(days);
            assert_eq!(days_from_civil(year, month.into(), day.into()), days);
        }
    }

    #[test]
    fn calendar() {
        let m = CivilTime::from_unix_time(Duration::new(1_709_210_096, 5000), 0);
        assert_eq!(m.format_timestamp(), "2024-02-29 12:34:56.000005");
        assert_eq!((m.weekday, m.yearday), (4, 60));
        assert_eq!(
            CivilTime::from_unix_time(Duration::from_secs(0), -60).format_timestamp(),
            "1969-12-31 23:00:00.000000"
        );
        assert_eq!(CivilTime::from_unix_time(Duration::from_secs(1_735_689_599), 60).yearday, 1);
    }
}

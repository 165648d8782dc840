//! The types of Python's `datetime` module, on top of jiff's calendar.

mod data;
pub(crate) mod local_zone;
pub(crate) mod parse;
pub(crate) mod strftime;

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, Time, date};
use std::fmt;
use std::sync::Arc;

pub(crate) const MICROS_PER_SECOND: i128 = 1_000_000;
pub(crate) const MICROS_PER_DAY: i128 = 86_400 * MICROS_PER_SECOND;
const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);

/// A value of one of the types in Python's `datetime` module.
#[derive(Debug, Clone)]
pub(crate) enum Temporal {
    Date(Date),
    /// Naive if it has no zone.
    DateTime(DateTime, Option<Zone>),
    Time(Time),
    /// A `timedelta`, in microseconds.
    Delta(i128),
    Zone(Zone),
}

/// Python's `timezone`: a fixed offset from UTC.
#[derive(Debug, Clone)]
pub(crate) struct Zone {
    pub(crate) offset_seconds: i32,
    pub(crate) abbreviation: Option<Arc<str>>,
}

impl Zone {
    pub(crate) const UTC: Zone = Zone::fixed(0);

    pub(crate) const fn fixed(offset_seconds: i32) -> Zone {
        Zone { offset_seconds, abbreviation: None }
    }

    pub(crate) fn offset_micros(&self) -> i128 {
        i128::from(self.offset_seconds) * MICROS_PER_SECOND
    }

    /// Formats the offset as `+0200`, with `separator` between hours, minutes and any seconds.
    fn offset_text(&self, separator: &str) -> String {
        let (sign, seconds) =
            (if self.offset_seconds < 0 { '-' } else { '+' }, self.offset_seconds.abs());
        let text = format!("{sign}{:02}{separator}{:02}", seconds / 3600, seconds / 60 % 60);
        if seconds % 60 == 0 { text } else { format!("{text}{separator}{:02}", seconds % 60) }
    }

    fn repr(&self) -> String {
        let offset = Temporal::Delta(self.offset_micros()).repr();
        match &self.abbreviation {
            Some(name) => format!("datetime.timezone({offset}, '{name}')"),
            None if self.offset_seconds == 0 => "datetime.timezone.utc".into(),
            None => format!("datetime.timezone({offset})"),
        }
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.abbreviation {
            Some(name) => f.write_str(name),
            None if self.offset_seconds == 0 => f.write_str("UTC"),
            None => write!(f, "UTC{}", self.offset_text(":")),
        }
    }
}

/// Returns the microseconds from the start of 1970 to the wall-clock time `clock`, ignoring time
/// zones.
pub(crate) fn epoch_micros(clock: DateTime) -> i128 {
    clock.duration_since(EPOCH).as_micros()
}

/// The inverse of [`epoch_micros`]. Returns `None` outside Python's years, 1 to 9999.
pub(crate) fn from_epoch_micros(micros: i128) -> Option<DateTime> {
    EPOCH
        .checked_add(SignedDuration::from_micros(micros.try_into().ok()?))
        .ok()
        .filter(|clock| clock.year() >= 1)
}

/// Returns the Unix time of a datetime in microseconds. A naive datetime is local time.
pub(crate) fn unix_micros(clock: DateTime, zone: Option<&Zone>) -> i128 {
    epoch_micros(clock)
        - zone.map_or_else(
            || local_zone::offset_at_local_time(clock).offset_micros(),
            Zone::offset_micros,
        )
}

/// Returns the fraction of the second, in microseconds.
pub(crate) fn microsecond(time: Time) -> i32 {
    time.subsec_nanosecond() / 1000
}

/// Splits a `timedelta` into its days, seconds and microseconds. Only the days can be negative.
pub(crate) fn delta_parts(micros: i128) -> [i128; 3] {
    [
        micros.div_euclid(MICROS_PER_DAY),
        micros.rem_euclid(MICROS_PER_DAY) / MICROS_PER_SECOND,
        micros.rem_euclid(MICROS_PER_SECOND),
    ]
}

impl Temporal {
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Temporal::Date(_) => "date",
            Temporal::DateTime(..) => "datetime",
            Temporal::Time(_) => "time",
            Temporal::Delta(_) => "timedelta",
            Temporal::Zone(_) => "timezone",
        }
    }

    /// Returns a date, time or datetime as a datetime, with Python's defaults for the missing part.
    pub(crate) fn civil_datetime(&self) -> Option<DateTime> {
        match self {
            Temporal::Date(day) => Some(DateTime::from(*day)),
            Temporal::DateTime(clock, _) => Some(*clock),
            Temporal::Time(time) => Some(date(1900, 1, 1).to_datetime(*time)),
            Temporal::Delta(_) | Temporal::Zone(_) => None,
        }
    }

    /// Returns the zone of an aware datetime.
    pub(crate) fn zone(&self) -> Option<&Zone> {
        if let Temporal::DateTime(_, zone) = self { zone.as_ref() } else { None }
    }

    /// Returns the position on the time line, or the length, in microseconds.
    pub(crate) fn micros(&self) -> i128 {
        match self {
            Temporal::Delta(micros) => *micros,
            Temporal::Zone(zone) => zone.offset_micros(),
            _ => {
                self.civil_datetime().map_or(0, epoch_micros)
                    - self.zone().map_or(0, Zone::offset_micros)
            }
        }
    }

    /// Returns a key that orders values as Python does. Values of different types, or a naive and
    /// an aware datetime, are never equal.
    pub(crate) fn sort_key(&self) -> (i128, &'static str, bool) {
        (self.micros(), self.type_name(), self.zone().is_some())
    }

    /// Implements `isoformat`. Returns `None` for an unknown `timespec`, and for the types without
    /// this method.
    pub(crate) fn isoformat(&self, separator: &str, timespec: &str) -> Option<String> {
        let clock = self.civil_datetime()?;
        let length = match timespec {
            "hours" => 2,
            "minutes" => 5,
            "auto" if microsecond(clock.time()) == 0 => 8,
            "seconds" => 8,
            "milliseconds" => 12,
            "auto" | "microseconds" => 15,
            _ => return None,
        };
        let time = format!("{:.6}", clock.time());
        let time = &time[..length];
        Some(match self {
            Temporal::Date(day) => day.to_string(),
            Temporal::Time(_) => time.into(),
            _ => format!(
                "{}{separator}{time}{}",
                clock.date(),
                self.zone().map(|zone| zone.offset_text(":")).unwrap_or_default()
            ),
        })
    }

    /// Returns Python's `repr`, which is how the value prints inside a list or dictionary.
    pub(crate) fn repr(&self) -> String {
        let date_arguments = |day: Date| format!("{}, {}, {}", day.year(), day.month(), day.day());
        let time_arguments = |time: Time| match (time.second(), microsecond(time)) {
            (0, 0) => format!("{}, {}", time.hour(), time.minute()),
            (second, 0) => format!("{}, {}, {second}", time.hour(), time.minute()),
            (second, micros) => format!("{}, {}, {second}, {micros}", time.hour(), time.minute()),
        };
        let arguments = match self {
            Temporal::Zone(zone) => return zone.repr(),
            Temporal::Date(day) => date_arguments(*day),
            Temporal::Time(time) => time_arguments(*time),
            Temporal::DateTime(clock, zone) => {
                let zone = zone
                    .as_ref()
                    .map(|zone| format!(", tzinfo={}", zone.repr()))
                    .unwrap_or_default();
                format!("{}, {}{zone}", date_arguments(clock.date()), time_arguments(clock.time()))
            }
            Temporal::Delta(0) => "0".into(),
            Temporal::Delta(micros) => {
                let parts = ["days", "seconds", "microseconds"]
                    .into_iter()
                    .zip(delta_parts(*micros))
                    .filter(|(_, part)| *part != 0);
                parts.map(|(name, part)| format!("{name}={part}")).collect::<Vec<_>>().join(", ")
            }
        };
        format!("datetime.{}({arguments})", self.type_name())
    }
}

/// Python's `str`.
impl fmt::Display for Temporal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Temporal::Zone(zone) => zone.fmt(f),
            Temporal::Delta(micros) => {
                let [days, seconds, micros] = delta_parts(*micros);
                match days {
                    0 => {}
                    1 | -1 => write!(f, "{days} day, ")?,
                    _ => write!(f, "{days} days, ")?,
                }
                write!(f, "{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)?;
                if micros > 0 { write!(f, ".{micros:06}") } else { Ok(()) }
            }
            _ => f.write_str(&self.isoformat(" ", "auto").unwrap_or_default()),
        }
    }
}

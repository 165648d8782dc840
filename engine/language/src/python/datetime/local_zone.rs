//! The controller's time zone: `TZ` if it is set, otherwise `/etc/localtime`.

use super::{MICROS_PER_SECOND, Zone, from_epoch_micros};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone};

/// The C library applies these rules if `TZ` names a daylight saving time without any.
const DEFAULT_DST_RULES: &str = "M3.2.0,M11.1.0";

/// Like the C library, falls back to UTC if the zone cannot be determined.
fn system_zone() -> TimeZone {
    let with_default_rules =
        || TimeZone::posix(&format!("{},{DEFAULT_DST_RULES}", std::env::var("TZ").ok()?)).ok();
    TimeZone::try_system().ok().or_else(with_default_rules).unwrap_or(TimeZone::UTC)
}

/// Returns the local offset and abbreviation at a Unix time.
pub(crate) fn offset_at_instant(unix_micros: i128) -> Zone {
    let seconds = unix_micros
        .div_euclid(MICROS_PER_SECOND)
        .clamp(Timestamp::MIN.as_second().into(), Timestamp::MAX.as_second().into());
    let zone = system_zone();
    let info = zone.to_offset_info(Timestamp::from_second(seconds as i64).unwrap_or_default());
    Zone { offset_seconds: info.offset().seconds(), abbreviation: Some(info.abbreviation().into()) }
}

/// Returns the local offset at a wall-clock time. If a transition skips or repeats that time, the
/// earlier offset applies, as in Python.
pub(crate) fn offset_at_local_time(clock: DateTime) -> Zone {
    let (AmbiguousOffset::Unambiguous { offset }
    | AmbiguousOffset::Gap { before: offset, .. }
    | AmbiguousOffset::Fold { before: offset, .. }) =
        system_zone().to_ambiguous_timestamp(clock).offset();
    Zone::fixed(offset.seconds())
}

/// Returns the local wall-clock time at a Unix time, or `None` outside the years 1 to 9999.
pub(crate) fn local_time_at(unix_micros: i128) -> Option<DateTime> {
    from_epoch_micros(unix_micros.checked_add(offset_at_instant(unix_micros).offset_micros())?)
}

//! Dates, times and durations as data, so that they keep their type through filters, facts and loops.

use std::sync::Arc;

/// A value of one of the types in Python's `datetime` module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TemporalValue {
    /// What Python's `str` returns for it.
    pub text: Box<str>,
    /// Its type.
    pub kind: TemporalKind,
    /// The length of a duration, and otherwise the wall-clock time since the start of 1970.
    pub micros: i128,
    /// The offset of its time zone from UTC in seconds, and the zone's abbreviation.
    pub zone: Option<(i32, Option<Arc<str>>)>,
}

/// The type of a [`TemporalValue`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TemporalKind {
    /// A `date`.
    Date,
    /// A `datetime`.
    DateTime,
    /// A `time`.
    Time,
    /// A `timedelta`.
    Delta,
}

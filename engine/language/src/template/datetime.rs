//! Python's `datetime` and `timedelta` as templates see them.

pub(crate) mod moment;

use crate::template::values::integers;
use minijinja::value::{DynObject, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, State, Value as JinjaValue};
use moment::{Moment, Zone};
use std::cell::Cell;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// A moment in a template: prints like Python's `datetime`, can be formatted, compared and subtracted.
#[derive(Debug)]
pub(crate) struct DateTime {
    /// The moment on the clock that it was read from.
    pub(crate) moment: Moment,
    /// East of Greenwich, in seconds; nothing for the clock of this machine.
    pub(crate) offset: Option<i64>,
    /// Whether it is a day, and no moment of it.
    pub(crate) is_date: bool,
}

thread_local! {
    /// Whether moments are written as JSON has them: with a `T` between day and time.
    static FOR_JSON: Cell<bool> = const { Cell::new(false) };
}

/// Runs `f` with datetimes printed as this filter needs them: with a `T` between date and time for the JSON filters, else a space.
pub(crate) fn written_for<T>(filter: &str, f: impl FnOnce() -> T) -> T {
    let before = FOR_JSON.replace(matches!(filter, "to_json" | "to_nice_json" | "tojson"));
    let result = f();
    FOR_JSON.set(before);
    result
}

/// Parses a plain YAML scalar that is a date, a timestamp or an integer beyond 64 bits. An invalid date stays a string.
pub(crate) fn exact(text: &str) -> JinjaValue {
    let digits = text.replace('_', "");
    // YAML 1.1 writes octal with a leading zero.
    let is_octal =
        digits.trim_start_matches(['+', '-']).strip_prefix('0').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    if let Some(Ok(integer)) = integers::parse(&digits, if is_octal { 8 } else { 0 }).map(integers::to_jinja) {
        return integer;
    }
    if let Some((moment, _)) = Moment::parse(text, "%Y-%m-%d") {
        return JinjaValue::from_object(DateTime { moment, offset: None, is_date: true });
    }
    let (day, time) = text.split_once(['T', 't', ' ', '\t']).unwrap_or((text, ""));
    let clock = time.find(|c: char| !c.is_ascii_digit() && c != ':' && c != '.' && !c.is_whitespace()).unwrap_or(time.len());
    let (clock, zone) = time.split_at(clock);
    let (clock, fraction) = clock.trim().split_once('.').unwrap_or((clock.trim(), ""));
    let Some((mut moment, _)) = Moment::parse(&format!("{day} {clock}"), "%Y-%m-%d %H:%M:%S") else { return JinjaValue::from(text) };
    moment.micros = format!("{fraction:0<6.6}").parse().unwrap_or_default();
    let seconds = |part: Option<&str>, unit: i64| part.and_then(|part| part.parse::<i64>().ok()).unwrap_or_default() * unit;
    let offset = zone.strip_prefix(['+', '-']).map(|zone| {
        let mut parts = zone.split(':');
        seconds(parts.next(), 3600) + seconds(parts.next(), 60)
    });
    let offset = match offset {
        Some(offset) => Some(if zone.starts_with('-') { -offset } else { offset }),
        None => (zone == "Z").then_some(0),
    };
    JinjaValue::from_object(DateTime { moment, offset, is_date: false })
}

impl DateTime {
    fn zone(&self) -> Option<Zone> {
        self.offset.map(|offset| Zone { offset, name: String::new() })
    }

    /// Returns microseconds since 1970: in UTC if it has an offset, else by its own clock.
    fn micros(&self) -> i64 {
        (self.moment.epoch() - self.offset.unwrap_or(0)) * 1_000_000 + self.moment.micros
    }

    /// Formats it as ISO 8601, with `between` separating date and time.
    fn iso(&self, between: char) -> String {
        if self.is_date {
            return self.moment.format("%Y-%m-%d", None);
        }
        let fraction = if self.moment.micros == 0 { "" } else { ".%f" };
        let text = self.moment.format(&format!("%Y-%m-%d{between}%H:%M:%S{fraction}"), None);
        match self.zone() {
            Some(zone) => {
                let digits = self.moment.format("%z", Some(&zone));
                format!("{text}{}:{}", &digits[..3], &digits[3..])
            }
            None => text,
        }
    }
}

impl Object for DateTime {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let m = self.moment;
        Some(JinjaValue::from(match key.as_str()? {
            "year" => m.year,
            "month" => m.month,
            "day" => m.day,
            "hour" => m.seconds / 3600,
            "minute" => m.seconds / 60 % 60,
            "second" => m.seconds % 60,
            "microsecond" => m.micros,
            _ => return None,
        }))
    }
    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, method: &str, args: &[JinjaValue]) -> Result<JinjaValue, Error> {
        let m = self.moment;
        Ok(match method {
            "strftime" => JinjaValue::from(m.format(args.first().and_then(JinjaValue::as_str).unwrap_or("%c"), self.zone().as_ref())),
            "isoformat" => JinjaValue::from(self.iso('T')),
            "timestamp" => {
                let offset = self.offset.unwrap_or_else(|| Zone::of_clock(m).offset);
                JinjaValue::from((m.epoch() - offset) as f64 + m.micros as f64 / 1e6)
            }
            "date" => JinjaValue::from(m.format("%Y-%m-%d", None)),
            "time" => JinjaValue::from(m.format("%H:%M:%S", None)),
            "weekday" => JinjaValue::from(m.weekday()),
            "isoweekday" => JinjaValue::from(m.weekday() + 1),
            _ => return Err(Error::from(ErrorKind::UnknownMethod)),
        })
    }
    fn custom_cmp(self: &Arc<Self>, other: &DynObject) -> Option<Ordering> {
        Some(self.micros().cmp(&other.downcast_ref::<Self>()?.micros()))
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.iso(if FOR_JSON.get() { 'T' } else { ' ' }))
    }
}

impl DateTime {
    /// Returns the datetime `span` microseconds later, with the same offset.
    fn after(&self, span: i64) -> JinjaValue {
        let micros = self.moment.epoch() * 1_000_000 + self.moment.micros + span;
        let moment = Moment::at(micros.div_euclid(1_000_000), micros.rem_euclid(1_000_000));
        JinjaValue::from_object(DateTime { moment, offset: self.offset, is_date: self.is_date })
    }
}

/// The time between two moments, in microseconds: Python's `timedelta`.
#[derive(Debug)]
struct Span(i64);

impl Object for Span {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        Some(JinjaValue::from(match key.as_str()? {
            "days" => self.0.div_euclid(DAY),
            "seconds" => self.0.rem_euclid(DAY) / 1_000_000,
            "microseconds" => self.0.rem_euclid(1_000_000),
            _ => return None,
        }))
    }
    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, method: &str, _: &[JinjaValue]) -> Result<JinjaValue, Error> {
        match method {
            "total_seconds" => Ok(JinjaValue::from(self.0 as f64 / 1e6)),
            _ => Err(Error::from(ErrorKind::UnknownMethod)),
        }
    }
    fn custom_cmp(self: &Arc<Self>, other: &DynObject) -> Option<Ordering> {
        Some(self.0.cmp(&other.downcast_ref::<Self>()?.0))
    }
    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (days, seconds, micros) = (self.0.div_euclid(DAY), self.0.rem_euclid(DAY) / 1_000_000, self.0.rem_euclid(1_000_000));
        match days {
            0 => {}
            1 | -1 => write!(f, "{days} day, ")?,
            _ => write!(f, "{days} days, ")?,
        }
        write!(f, "{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)?;
        if micros > 0 { write!(f, ".{micros:06}") } else { Ok(()) }
    }
}

const DAY: i64 = 86_400_000_000;

/// Returns `date`, `datetime` or `timedelta` if the value is one of these.
pub(crate) fn python_type(value: &JinjaValue) -> Option<&'static str> {
    let object = value.as_object()?;
    let moment = object.downcast_ref::<DateTime>().map(|moment| if moment.is_date { "date" } else { "datetime" });
    moment.or_else(|| object.downcast_ref::<Span>().map(|_| "timedelta"))
}

/// Adds a datetime and a timedelta, in either order, or two timedeltas; `None` for other operands.
pub(crate) fn later(left: &JinjaValue, right: &JinjaValue) -> Option<JinjaValue> {
    let spans = (left.downcast_object_ref::<Span>(), right.downcast_object_ref::<Span>());
    match spans {
        (Some(left), Some(right)) => Some(JinjaValue::from_object(Span(left.0 + right.0))),
        (Some(span), None) => Some(right.downcast_object_ref::<DateTime>()?.after(span.0)),
        (None, Some(span)) => Some(left.downcast_object_ref::<DateTime>()?.after(span.0)),
        (None, None) => None,
    }
}

/// Subtracts `right` from `left` if they are datetimes or timedeltas; `None` for other operands.
pub(crate) fn difference(left: &JinjaValue, right: &JinjaValue) -> Option<JinjaValue> {
    if let (Some(left), Some(right)) = (left.downcast_object_ref::<Span>(), right.downcast_object_ref::<Span>()) {
        return Some(JinjaValue::from_object(Span(left.0 - right.0)));
    }
    let left = left.downcast_object_ref::<DateTime>()?;
    if let Some(right) = right.downcast_object_ref::<DateTime>() {
        return Some(JinjaValue::from_object(Span(left.micros() - right.micros())));
    }
    let span = right.downcast_object_ref::<Span>()?;
    Some(left.after(-span.0))
}

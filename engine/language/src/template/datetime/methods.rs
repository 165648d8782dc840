//! The methods of Python's dates and times.

use super::{as_temporal, out_of_range_error, read_clock, seconds_to_micros};
use crate::python::datetime::strftime::strftime;
use crate::python::datetime::{
    MICROS_PER_DAY, Temporal, Zone, epoch_micros, from_epoch_micros, local_zone, microsecond,
    parse, unix_micros,
};
use crate::template::values::call_arguments::{Call, to_float};
use crate::template::values::errors::template_error;
use jiff::civil::DateTime;
use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use std::sync::Arc;

/// The ordinal of 1970-01-01, where 0001-01-01 is 1.
const EPOCH_ORDINAL: i64 = 719_163;

/// Calls a method. The error's kind is `UnknownMethod` if the type has none of that name.
pub(super) fn call(this: &Temporal, method: &str, call: &Call) -> Result<JinjaValue, Error> {
    let object = JinjaValue::from_object::<Temporal>;
    let Some(clock) = this.civil_datetime() else {
        return match (this, method) {
            (Temporal::Delta(micros), "total_seconds") => Ok((*micros as f64 / 1e6).into()),
            (Temporal::Zone(zone), "utcoffset") => {
                Ok(object(Temporal::Delta(zone.offset_micros())))
            }
            (Temporal::Zone(zone), "tzname") => Ok(zone.to_string().into()),
            _ => Err(ErrorKind::UnknownMethod.into()),
        };
    };
    let (has_date, is_datetime) =
        (!matches!(this, Temporal::Time(_)), matches!(this, Temporal::DateTime(..)));
    let text = |position, name| call.required_data(position, name).map(|value| value.to_string());
    let timestamp = || {
        seconds_to_micros(
            to_float(&call.required_data(0, "timestamp")?)
                .ok_or_else(|| template_error("a timestamp must be a number"))?,
        )
    };
    let weekday = i64::from(clock.weekday().to_monday_zero_offset());
    Ok(match method {
        "strftime" => {
            strftime(clock, this.zone(), &call.text(0, "format")?.unwrap_or_else(|| "%c".into()))
                .into()
        }
        "isoformat" => {
            let separator = call.text(0, "sep")?.unwrap_or_else(|| "T".into());
            let timespec =
                call.text(usize::from(is_datetime), "timespec")?.unwrap_or_else(|| "auto".into());
            this.isoformat(&separator, &timespec)
                .ok_or_else(|| template_error(format!("Unknown timespec value '{timespec}'")))?
                .into()
        }
        "replace" => object(replace(this, clock, call)?),
        "utcoffset" => this.zone().map(|zone| object(Temporal::Delta(zone.offset_micros()))).into(),
        "tzname" => this.zone().map(Zone::to_string).into(),
        "dst" => ().into(),
        _ if !has_date => return Err(ErrorKind::UnknownMethod.into()),
        "ctime" => strftime(clock, None, "%c").into(),
        "weekday" => weekday.into(),
        "isoweekday" => (weekday + 1).into(),
        "toordinal" => {
            (epoch_micros(clock).div_euclid(MICROS_PER_DAY) as i64 + EPOCH_ORDINAL).into()
        }
        "isocalendar" => {
            let week = clock.iso_week_date();
            JinjaValue::from_object(NamedTuple(vec![
                ("year", week.year().into()),
                ("week", week.week().into()),
                ("weekday", weekday + 1),
            ]))
        }
        "timetuple" => JinjaValue::from_object(time_tuple(clock)),
        "timestamp" => (unix_micros(clock, this.zone()) as f64 / 1e6).into(),
        "date" => object(Temporal::Date(clock.date())),
        "time" => object(Temporal::Time(clock.time())),
        "astimezone" => {
            let instant = unix_micros(clock, this.zone());
            object(datetime_at_instant(
                instant,
                Some(
                    zone_argument(call, 0, "tz")?
                        .unwrap_or_else(|| local_zone::offset_at_instant(instant)),
                ),
            )?)
        }
        // Templates cannot name the classes, so they call class methods on an instance:
        // `now().fromtimestamp(0)`.
        _ => object(with_type_of(
            this,
            match method {
                "now" | "today" => {
                    datetime_at_instant(read_clock()?, zone_argument(call, 0, "tz")?)?
                }
                "utcnow" => naive_datetime(read_clock()?)?,
                "fromtimestamp" => {
                    datetime_at_instant(timestamp()?, zone_argument(call, 1, "tz")?)?
                }
                "utcfromtimestamp" => naive_datetime(timestamp()?)?,
                "fromordinal" => naive_datetime(
                    (i128::from(call.int(0, "ordinal")?.unwrap_or(0)) - i128::from(EPOCH_ORDINAL))
                        * MICROS_PER_DAY,
                )?,
                "strptime" => parse::strptime(&text(0, "date_string")?, &text(1, "format")?)
                    .map_err(template_error)?,
                "fromisoformat" => {
                    let text = text(0, "date_string")?;
                    parse::parse_timestamp(&text).ok_or_else(|| {
                        template_error(format!("Invalid isoformat string: '{text}'"))
                    })?
                }
                _ => return Err(ErrorKind::UnknownMethod.into()),
            },
        )),
    })
}

/// Converts a date or datetime to the type of `model`.
fn with_type_of(model: &Temporal, value: Temporal) -> Temporal {
    match (model, value) {
        (Temporal::Date(_), Temporal::DateTime(clock, _)) => Temporal::Date(clock.date()),
        (Temporal::Time(_), Temporal::DateTime(clock, _)) => Temporal::Time(clock.time()),
        (Temporal::DateTime(..), Temporal::Date(date)) => Temporal::DateTime(date.into(), None),
        (_, value) => value,
    }
}

fn naive_datetime(epoch_micros: i128) -> Result<Temporal, Error> {
    from_epoch_micros(epoch_micros)
        .map(|clock| Temporal::DateTime(clock, None))
        .ok_or_else(out_of_range_error)
}

/// Returns the datetime at a Unix time in a zone. Without a zone, it is naive local time.
fn datetime_at_instant(unix_micros: i128, zone: Option<Zone>) -> Result<Temporal, Error> {
    let clock = zone.as_ref().map_or_else(
        || local_zone::local_time_at(unix_micros),
        |zone| from_epoch_micros(unix_micros + zone.offset_micros()),
    );
    clock.map(|clock| Temporal::DateTime(clock, zone)).ok_or_else(out_of_range_error)
}

fn zone_argument(call: &Call, position: usize, name: &str) -> Result<Option<Zone>, Error> {
    let Some(value) = call.arg(position, name).filter(|value| !value.is_none()) else {
        return Ok(None);
    };
    match as_temporal(value) {
        Some(Temporal::Zone(zone)) => Ok(Some(zone.clone())),
        _ => Err(template_error(format!(
            "the argument `{name}` must be None or the `tzinfo` of a datetime"
        ))),
    }
}

/// Implements `replace` of a date, time or datetime. `clock` is `this` as a datetime.
fn replace(this: &Temporal, clock: DateTime, call: &Call) -> Result<Temporal, Error> {
    const FIELDS: [&str; 8] =
        ["year", "month", "day", "hour", "minute", "second", "microsecond", "tzinfo"];
    let names = match this {
        Temporal::Date(_) => &FIELDS[..3],
        Temporal::Time(_) => &FIELDS[3..7],
        _ => &FIELDS,
    };
    if call.positional.first().is_some_and(|first| first.as_str().is_some()) {
        // The string method of the same name is meant.
        return Err(ErrorKind::UnknownMethod.into());
    }
    if let Some((name, _)) = call.named.iter().find(|(name, _)| !names.contains(&name.as_str())) {
        return Err(template_error(format!(
            "replace() got an unexpected keyword argument '{name}'"
        )));
    }
    let position =
        |name: &str| names.iter().position(|field_name| *field_name == name).unwrap_or(usize::MAX);
    let field = |name: &str, current: i64| {
        call.int(position(name), name).map(|supplied| supplied.unwrap_or(current))
    };
    let field_i8 = |name: &str, current: i8| {
        i8::try_from(field(name, current.into())?).map_err(|_| out_of_range_error())
    };
    let year = i16::try_from(field("year", clock.year().into())?)
        .ok()
        .filter(|year| *year >= 1)
        .ok_or_else(out_of_range_error)?;
    let nanos = field("microsecond", microsecond(clock.time()).into())?
        .saturating_mul(1000)
        .try_into()
        .map_err(|_| out_of_range_error())?;
    let (month, day) = (field_i8("month", clock.month())?, field_i8("day", clock.day())?);
    let (hour, minute, second) = (
        field_i8("hour", clock.hour())?,
        field_i8("minute", clock.minute())?,
        field_i8("second", clock.second())?,
    );
    let replaced = DateTime::new(year, month, day, hour, minute, second, nanos)
        .map_err(|e| template_error(e.to_string()))?;
    let replaces_zone = call.arg(position("tzinfo"), "tzinfo").is_some();
    let zone = if replaces_zone {
        zone_argument(call, position("tzinfo"), "tzinfo")?
    } else {
        this.zone().cloned()
    };
    Ok(with_type_of(this, Temporal::DateTime(replaced, zone)))
}

fn time_tuple(clock: DateTime) -> NamedTuple {
    NamedTuple(vec![
        ("tm_year", clock.year().into()),
        ("tm_mon", clock.month().into()),
        ("tm_mday", clock.day().into()),
        ("tm_hour", clock.hour().into()),
        ("tm_min", clock.minute().into()),
        ("tm_sec", clock.second().into()),
        ("tm_wday", clock.weekday().to_monday_zero_offset().into()),
        ("tm_yday", clock.day_of_year().into()),
        ("tm_isdst", -1),
    ])
}

/// A sequence of numbers that are also available by name.
#[derive(Debug)]
struct NamedTuple(Vec<(&'static str, i64)>);

impl Object for NamedTuple {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &JinjaValue) -> Option<JinjaValue> {
        let field = match key.as_str() {
            Some(name) => self.0.iter().find(|(field_name, _)| *field_name == name),
            None => self.0.get(key.as_usize()?),
        };
        field.map(|(_, number)| JinjaValue::from(*number))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.0.len())
    }
}

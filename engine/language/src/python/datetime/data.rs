//! Converts dates and times to data and back.

use super::{EPOCH, Temporal, Zone, epoch_micros, from_epoch_micros};
use jiff::civil::Time;
use protocol::value::{TemporalKind, TemporalValue, Value};
use std::sync::Arc;

impl Temporal {
    /// Converts the value to data. A time zone becomes an ordinary string.
    pub(crate) fn to_data(&self) -> Value {
        let (kind, micros, zone) = match self {
            Temporal::Date(date) => {
                (TemporalKind::Date, epoch_micros(date.to_datetime(Time::midnight())), None)
            }
            Temporal::DateTime(clock, zone) => {
                (TemporalKind::DateTime, epoch_micros(*clock), zone.clone())
            }
            Temporal::Time(time) => {
                (TemporalKind::Time, epoch_micros(EPOCH.date().to_datetime(*time)), None)
            }
            Temporal::Delta(micros) => (TemporalKind::Delta, *micros, None),
            Temporal::Zone(zone) => return zone.to_string().into(),
        };
        let zone = zone.map(|zone| (zone.offset_seconds, zone.abbreviation));
        Value::Temporal(Arc::new(TemporalValue {
            text: self.to_string().into(),
            kind,
            micros,
            zone,
        }))
    }

    /// Reverses [`Temporal::to_data`]. Returns `None` for any other data.
    pub(crate) fn from_data(value: &Value) -> Option<Temporal> {
        let Value::Temporal(temporal) = value else { return None };
        let clock = || from_epoch_micros(temporal.micros);
        let zone = temporal
            .zone
            .clone()
            .map(|(offset_seconds, abbreviation)| Zone { offset_seconds, abbreviation });
        Some(match temporal.kind {
            TemporalKind::Date => Temporal::Date(clock()?.date()),
            TemporalKind::DateTime => Temporal::DateTime(clock()?, zone),
            TemporalKind::Time => Temporal::Time(clock()?.time()),
            TemporalKind::Delta => Temporal::Delta(temporal.micros),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_survives_as_data() {
        let clock = jiff::civil::date(1924, 3, 5).at(1, 2, 3, 4000);
        let zone = Zone { offset_seconds: -3600, abbreviation: Some("X".into()) };
        for temporal in [
            Temporal::Date(clock.date()),
            Temporal::DateTime(clock, Some(zone)),
            Temporal::Time(clock.time()),
            Temporal::Delta(-5),
        ] {
            assert_eq!(Temporal::from_data(&temporal.to_data()).unwrap().repr(), temporal.repr());
            assert!(Temporal::from_data(&Value::from(temporal.to_string())).is_none());
        }
    }
}

//! Tells a rolling update whether the units that a play runs on this host are in service.

use super::readiness::{Health, Probe, Readiness};
use super::{Scope, full_unit_name};
use crate::Host;
use crate::notes::{read_note, write_note};
use indexmap::IndexMap;
use protocol::outcome::ModuleError;
use protocol::wire::{Availability, Coverage, DeclaredCheck, Survey, SurveyAnswer, WaveSettings};
use std::collections::BTreeSet;

/// A unit's full name, and whether the user's own manager runs it.
type UnitName = (String, bool);

/// The wave of the running request.
#[derive(Default)]
struct CurrentWave(Option<Box<WaveSettings>>);

impl Host {
    /// Call this before each request.
    pub fn enter_wave(&mut self, wave: Option<Box<WaveSettings>>) {
        self.memory.agent.get_or_default::<CurrentWave>().0 = wave;
    }

    pub(super) fn wave(&self) -> Option<&WaveSettings> {
        self.memory.agent.get::<CurrentWave>()?.0.as_deref()
    }

    /// In an apply, records whether the running play keeps this unit ready.
    pub fn record_unit_of_play(&mut self, scope: Scope, name: &str, is_kept_ready: bool) {
        let Some(record) = self.wave().map(|wave| wave.record.clone()) else { return };
        let (mut units, unit) =
            (self.recorded_units(&record), (name.to_owned(), scope == Scope::User));
        units.remove(&unit);
        units.extend(is_kept_ready.then_some(unit));
        let text = (!units.is_empty()).then(|| serde_json::json!(units).to_string());
        write_note(self, &subject(&record), text);
    }

    fn recorded_units(&mut self, record: &str) -> BTreeSet<UnitName> {
        let text = read_note(self, &subject(record));
        text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
    }

    /// Checks the units of a play, with the checks that they have recorded.
    ///
    /// # Errors
    /// A unit cannot be read, or the survey waits for one that does not become ready.
    pub fn survey_units(&mut self, survey: &Survey) -> Result<SurveyAnswer, ModuleError> {
        if !self.runs_systemd() {
            return Ok(SurveyAnswer {
                availability: Availability::Outside,
                reasons: Vec::new(),
                down_units: Vec::new(),
            });
        }
        let recorded: BTreeSet<UnitName> =
            survey.records.iter().flat_map(|record| self.recorded_units(record)).collect();
        let mut findings = Findings::default();
        for ((name, is_user_unit), should_run) in units_to_check(survey, &recorded) {
            let scope = if is_user_unit { Scope::User } else { Scope::System };
            let unit = self.units(scope).observe(&name)?;
            if !unit.is_running() || unit.is_awaiting_restart() {
                match should_run {
                    Some(true) if unit.exists() => findings.stopped.push(name),
                    Some(true) => findings.missing.push(name),
                    Some(false) => {}
                    None => findings.undecided.push(name),
                }
                continue;
            }
            findings.has_running = true;
            let Some(check) = Readiness::of_unit(self, scope, &name, &unit) else {
                if declared_check(survey, &name)
                    .is_some_and(|check| check.check(self, &unit).is_err())
                {
                    // The reason could show a secret.
                    findings.doubts.push(format!("{name} fails the check that its task declares"));
                }
                continue;
            };
            if survey.waits {
                check.wait(self, scope, &name)?;
            } else if let Health::Hung(reason) | Health::NotReady(reason) =
                check.examine(self, scope, &name, &unit)?
            {
                let reason = format!("{name} is not ready: {reason}");
                findings.unready.push((name, reason));
            }
        }
        Ok(findings.summarise(survey.coverage == Coverage::Partial && recorded.is_empty()))
    }
}

fn declared_check(survey: &Survey, name: &str) -> Option<Readiness> {
    let unit = survey.units.iter().find(|unit| full_unit_name(&unit.name) == name)?;
    let probe = match unit.check.clone()? {
        DeclaredCheck::Port(address, port) => Probe::Port(address, port),
        DeclaredCheck::Url(url, pattern) => Probe::Url(url, pattern),
        DeclaredCheck::Command(line, pattern) => Probe::Command(line, pattern),
    };
    Some(Readiness { probe, timeout_seconds: 0 })
}

fn subject(record: &str) -> String {
    format!("checked units of {record}")
}

/// Returns each unit with whether it should run. A unit that should not still counts while it runs.
fn units_to_check(
    survey: &Survey,
    recorded: &BTreeSet<UnitName>,
) -> IndexMap<UnitName, Option<bool>> {
    let may_be_declared = survey.coverage != Coverage::Complete;
    let mut units: IndexMap<_, _> =
        recorded.iter().map(|name| (name.clone(), Some(may_be_declared))).collect();
    if survey.coverage != Coverage::Borrowed || recorded.is_empty() {
        for unit in &survey.units {
            let name = (full_unit_name(&unit.name), unit.is_user_unit);
            let should_run = unit.should_run.or(recorded.contains(&name).then_some(true));
            units.insert(name, should_run);
        }
    }
    units
}

#[derive(Default)]
struct Findings {
    has_running: bool,
    /// Each with the reason.
    unready: Vec<(String, String)>,
    /// Failures of checks that are not recorded. Such a check may be mistyped, so its unit is never
    /// restarted without waiting for it.
    doubts: Vec<String>,
    stopped: Vec<String>,
    missing: Vec<String>,
    /// Units that do not run, and may not be meant to.
    undecided: Vec<String>,
}

impl Findings {
    /// `may_have_others` is true if units that nobody can name may be running.
    fn summarise(self, may_have_others: bool) -> SurveyAnswer {
        let is_down =
            !self.unready.is_empty() || !self.doubts.is_empty() || !self.stopped.is_empty();
        let availability = if self.has_running {
            // Adding a unit to a member does not take it out of service.
            if is_down { Availability::Unready } else { Availability::Ready }
        } else if may_have_others {
            if is_down || !self.missing.is_empty() {
                Availability::Unready
            } else {
                Availability::Ready
            }
        } else if is_down {
            Availability::Stopped
        } else if !self.missing.is_empty() {
            Availability::New
        } else if !self.undecided.is_empty() {
            Availability::PossiblyNew
        } else {
            Availability::Outside
        };
        let idle = self.stopped.into_iter().chain(self.missing).chain(self.undecided);
        let idle = idle.map(|name| (name.clone(), format!("{name} is not running")));
        let (down_units, mut reasons): (Vec<_>, Vec<_>) =
            self.unready.into_iter().chain(idle).unzip();
        reasons.extend(self.doubts);
        SurveyAnswer { availability, reasons, down_units }
    }
}

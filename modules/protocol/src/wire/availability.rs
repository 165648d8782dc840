//! What a rolling update and its hosts exchange about the services of a play.

use serde::{Deserialize, Serialize};

/// Whether a member of a play is in service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Availability {
    /// Its units run and pass their checks.
    Ready,
    /// A unit runs, but one fails its check or does not run.
    Unready,
    /// Its units exist, and none runs.
    Stopped,
    /// Its units do not exist yet.
    New,
    /// It has none of the units, and a condition decides later whether it gets any.
    PossiblyNew,
    /// The play runs no checked unit on it.
    Outside,
    /// It did not answer.
    Unknown,
    /// The user has excluded it from the count.
    OutOfService,
}

/// Asks whether the units that a play runs on a host are in service.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Survey {
    /// The names under which the host has recorded the units of the plays.
    pub records: Vec<String>,
    /// The units that the tasks name.
    pub units: Vec<SurveyedUnit>,
    /// How `units` relates to the recorded ones.
    pub coverage: Coverage,
    /// If true, wait for each running unit as long as its check allows, and note that it has passed.
    pub waits: bool,
}

/// A unit with a readiness check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SurveyedUnit {
    /// Its name, in which `.service` may be missing.
    pub name: String,
    /// True if the user's own manager runs it.
    pub is_user_unit: bool,
    /// `None` if that is not known before the task runs.
    pub should_run: Option<bool>,
    /// The check that its task declares, which is used if the host has recorded none.
    pub check: Option<DeclaredCheck>,
}

/// A readiness check as a task declares it. It may contain secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeclaredCheck {
    /// An address and a TCP port.
    Port(String, u16),
    /// A URL, and a regular expression for the answer.
    Url(String, Option<String>),
    /// A shell command, and a regular expression for its output. Only an apply sends this.
    Command(String, Option<String>),
}

/// How far the units in a [`Survey`] can be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Coverage {
    /// The play has no other units.
    Complete,
    /// The names of other units are not known before their tasks run.
    Partial,
    /// They are another host's, and apply only if this one has recorded none.
    Borrowed,
}

/// The answer to a [`Survey`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SurveyAnswer {
    /// The state of the units as a whole.
    pub availability: Availability,
    /// Why units are not in service.
    pub reasons: Vec<String>,
    /// The full names of the units that do not run, or fail a recorded check.
    pub down_units: Vec<String>,
}

/// What a host must know about the wave that a request belongs to.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct WaveSettings {
    /// The name under which the host records the checked units of the play.
    pub record: String,
    /// The units that cannot be ready before other hosts are, so no task waits for them.
    pub deferred_units: Vec<String>,
    /// True if no member is ready. A unit is then hung if it has passed its check during any start.
    pub is_group_down: bool,
}

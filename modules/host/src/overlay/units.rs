//! Systemd units whose state a plan cannot know, because an earlier task may or may not change it.

use super::Overlay;
use formats::command_line::candidate_names;
use formats::program_path::program_name;
use protocol::change::Change;
use protocol::model::format1::read_text;
use protocol::value::Value;

const UNIT: &str = "unit";

/// The overlay state kind that maps a unit name pattern to the task that may change those units.
const UNCERTAIN_UNITS: &str = "uncertain units";

/// Returns true if a unit's name matches a pattern, in which placeholders for unknown values match
/// any text. Both may omit `.service`.
fn unit_matches(pattern: &str, name: &str) -> bool {
    read_text(pattern.trim_end_matches(".service")).matches(name.trim_end_matches(".service"))
}

impl Overlay {
    /// Marks the state of the system units that match `pattern` as unknown. `description` names the
    /// task that may change them.
    pub fn mark_units_unknown(&mut self, pattern: &str, description: &str) {
        self.states.retain(|(kind, name), _| kind != UNIT || !unit_matches(pattern, name));
        self.set_state(UNCERTAIN_UNITS, pattern, Value::str(description));
    }

    /// Marks a unit as unknown after a change that may or may not be made. A restart or reload
    /// leaves the unit as it was.
    pub(super) fn mark_changed_unit_unknown(&mut self, change: &Change, description: &str) {
        if !change
            .fields
            .iter()
            .all(|field| matches!(field.after.as_str(), Some("restarted" | "reloaded")))
        {
            self.mark_units_unknown(&change.name, description);
        }
    }

    /// Marks the units that a command line names as unknown, if it stops or disables any.
    pub(crate) fn mark_stopped_units_unknown(&mut self, line: &str, description: &str) {
        let arguments = candidate_names(line)
            .skip_while(|word| !matches!(program_name(word), "service" | "systemctl"))
            .skip(1);
        let (verbs, names): (Vec<&str>, Vec<&str>) =
            arguments.partition(|word| matches!(*word, "disable" | "kill" | "mask" | "stop"));
        if !verbs.is_empty() {
            names
                .into_iter()
                .filter(|name| !name.starts_with('-'))
                .for_each(|name| self.mark_units_unknown(name, description));
        }
    }

    /// Returns the description of an earlier task that may have changed a system unit.
    pub(crate) fn task_that_may_change_unit(&self, name: &str) -> Option<String> {
        self.states_of(UNCERTAIN_UNITS)
            .find(|(pattern, _)| unit_matches(pattern, name))
            .map(|(_, description)| description.to_string())
    }
}

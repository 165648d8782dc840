//! Supports check-mode runs of external modules in plans and drift checks. Such a module sees the
//! real host, without the changes that the plan has simulated.

use crate::{CONTENT_NOT_RECORDED, Host};
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

/// The return key that an action sets if even the keys of its result are unknown at plan time.
pub const UNKNOWN_RESULT_KEY: &str = "_unknown_result";

/// The overlay's kind for the resources that external modules report as changed.
const REPORTED_KIND: &str = "reported by a module";

/// How a plan's earlier changes may affect the result of an external module. Later variants mean
/// more influence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlanInfluence {
    /// Nothing has changed.
    None,
    /// Only files have changed, and the module's arguments name none of them.
    OtherFiles,
    /// A package, service, account, command or other module may affect it.
    Possible,
    /// The arguments name something that has changed, or remove something that may be created.
    Likely,
}

impl Host {
    /// Returns how this plan's earlier changes may affect a call of an external module.
    pub fn plan_influence_on(&self, module: &str, arguments: &Map) -> PlanInfluence {
        let overlay = &self.overlay;
        if self.is_live() || overlay.is_pristine() {
            return PlanInfluence::None;
        }
        let mut strings = vec![module];
        arguments
            .iter()
            .filter(|(name, _)| !name.as_str().is_some_and(|name| name.starts_with("_ansible_")))
            .for_each(|(_, value)| collect_strings(value, &mut strings));
        let is_changed = |word: &&str| {
            overlay.changed_paths().any(|path| may_name_path(word, path))
                || overlay
                    .states
                    .keys()
                    .any(|(_, name)| name == word || name.strip_suffix(".service") == Some(*word))
        };
        let removes = arguments.get("state").and_then(Value::as_str) == Some("absent");
        if strings.iter().any(is_changed) || removes && !overlay.steps.is_empty() {
            PlanInfluence::Likely
        } else if overlay.steps.is_empty() && overlay.states.is_empty() {
            PlanInfluence::OtherFiles
        } else {
            PlanInfluence::Possible
        }
    }

    /// Records the change that an external module reports, as `record_reported_change` does. In a
    /// plan, it also influences later calls that name the same resource or, if the change has no
    /// name, use the same module.
    pub fn record_module_change(&mut self, module: &str, change: Change) {
        let subject = if change.name.is_empty() { module } else { change.name.as_str() };
        self.set_planned_state(REPORTED_KIND, subject, Value::Bool(true));
        self.record_reported_change(module, change);
    }

    /// Returns an external module's file. A drift check reads the copy that
    /// `cache_for_drift_checks` made.
    ///
    /// # Errors
    /// The controller cannot send it. In a drift check, the result is unknown if there is no copy.
    pub fn module_source(&mut self, hash: &str) -> Result<Vec<u8>, ModuleError> {
        if !self.is_drift_check() {
            return Ok(self.fetch_content(hash)?.into_vec());
        }
        let copy = self.python.libraries.find(hash).and_then(|path| std::fs::read(path).ok());
        copy.ok_or_else(|| ModuleError::Unknown(CONTENT_NOT_RECORDED.into()))
    }

    /// Lets drift checks repeat the current task: caches the module's file, and has the ledger
    /// store the arguments. Does nothing unless the ledger records the task.
    pub fn cache_for_drift_checks(&mut self, hash: &str, source: &[u8]) {
        if self.is_live()
            && self.record_as_repeatable()
            && self.python.libraries.find(hash).is_none()
            && self.python.libraries.store(hash, source).is_err()
        {
            tracing::debug!("cannot cache a module, so drift checks will skip its task");
        }
    }
}

/// Appends the non-empty strings in a value, at any depth.
fn collect_strings<'v>(value: &'v Value, strings: &mut Vec<&'v str>) {
    strings.extend(value.as_str().filter(|text| !text.is_empty()));
    let entries = value.as_map().into_iter().flat_map(|map| map.values());
    for inner in value.as_list().unwrap_or_default().iter().chain(entries) {
        collect_strings(inner, strings);
    }
}

/// Returns true if an argument may refer to a path, to a directory above it or to something below
/// it. The file name alone suffices, since a module may resolve it against any directory.
fn may_name_path(argument: &str, path: &Path) -> bool {
    let argument_path = Path::new(argument);
    argument_path.is_absolute()
        && (path.starts_with(argument_path) || argument_path.starts_with(path))
        || argument_path.file_name().is_some_and(|name| path.file_name() == Some(name))
}

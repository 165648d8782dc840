//! Which packages apt keeps for their own sake, and which for others'.

use crate::Command;
use crate::packages::apt::plain;
use crate::packages::spec::Spec;
use crate::packages::{KIND, Packages, Step};
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use std::collections::HashSet;

const EXTENDED_STATES: &str = "/var/lib/apt/extended_states";
/// The name in the overlay's memory of what came with other packages.
const MARK: &str = "package mark";

/// Returns the packages that apt's `extended_states` marks as automatically installed.
fn automatic(states: &str) -> HashSet<&str> {
    states
        .split("\n\n")
        .filter(|paragraph| paragraph.lines().any(|line| line.trim_end() == "Auto-Installed: 1"))
        .filter_map(|paragraph| paragraph.lines().find_map(|line| line.strip_prefix("Package:")).map(str::trim))
        .collect()
}

impl Packages<'_> {
    /// Records that a package which came for another one's sake counts as installed manually from now on.
    pub(in crate::packages) fn record_mark(&mut self, name: &str) {
        self.host.record(Change::new(Action::Update, KIND, name).field("installed", "automatically", "manually"));
    }

    /// In a plan: notes which of the packages that come or go by `steps` would be there only for the sake of those of `todo`.
    pub(in crate::packages) fn expect_marks(&mut self, steps: &[Step], todo: &[Spec]) {
        if self.host.is_live() {
            return;
        }
        for step in steps.iter().filter(|step| step.before.is_none() || step.after.is_none()) {
            let is_named = todo.iter().any(|spec| spec.name.split(':').next() == Some(&step.name));
            let mark = if is_named || step.after.is_none() { "manually" } else { "automatically" };
            self.host.overlay().set_state(MARK, &step.name, mark.into());
        }
    }

    /// Marks those of `specs` that are installed automatically as manually installed, as `apt-get install` does, so that autoremove keeps
    /// them.
    pub(in crate::packages) fn keep_asked(&mut self, specs: &[Spec]) -> Result<(), ModuleError> {
        let states = std::fs::read_to_string(EXTENDED_STATES).unwrap_or_default();
        let (automatic, installed) = (automatic(&states), self.dpkg()?);
        let is_automatic = |spec: &&Spec| match self.host.remembered(MARK, &spec.name) {
            Some(mark) => mark.as_str() == Some("automatically"),
            None => spec.installed(&installed).is_some() && automatic.contains(spec.name.split(':').next().unwrap_or_default()),
        };
        let names: Vec<String> = specs.iter().filter(is_automatic).map(|spec| spec.name.clone()).collect();
        for name in &names {
            self.record_mark(name);
            if !self.host.is_live() {
                self.host.overlay().set_state(MARK, name, "manually".into());
            }
        }
        if names.is_empty() {
            return Ok(());
        }
        let words = ["apt-mark", "manual", "--"].into_iter().map(String::from).chain(names);
        self.perform(&Command { environment: plain(), ..Command::new(words) }, "apt-mark manual failed").map(|_| ())
    }
}

#[cfg(test)]
mod tests {
    use super::automatic;

    #[test]
    fn what_came_with_others() {
        let states = "Package: a\nArchitecture: amd64\nAuto-Installed: 1\n\nPackage: b\nArchitecture: amd64\nAuto-Installed: 0\n\nPackage: c\nAuto-Installed: 1\n";
        let mut found: Vec<&str> = automatic(states).into_iter().collect();
        found.sort_unstable();
        assert_eq!(found, ["a", "c"]);
        assert!(automatic("").is_empty());
    }
}

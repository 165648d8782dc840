//! dpkg's status as the earlier tasks of a plan would leave it. apt is shown a copy with their packages in it (`Dir::State::status`,
//! apt.conf(5)), and so decides as it will when these tasks have run: what has to give way, and what need not come any more.

use super::apt::{STATUS, plain};
use super::control::field;
use super::dpkg::Installed;
use crate::Command;
use crate::packages::{Packages, SELECTION};
use crate::processes::environment::PrivateFolder;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The name in the overlay's memory of what apt has said that it would install: the version under apt's name of the package, null for one
/// that goes. The plan may show the version as open, but apt needs one to go on from.
const RESOLVED: &str = "resolved package";
/// The fields of package lists that dpkg's status does not have, or that decide nothing.
const LEFT_OUT: [&str; 9] = ["Description", "Filename", "MD5sum", "SHA1", "SHA256", "SHA512", "Size", "Status", "Tag"];

/// What `apt-cache show` has printed, by `name=version`; `None` for a version that it does not know, such as that of a package file.
#[derive(Default)]
struct Paragraphs(HashMap<String, Option<Arc<str>>>);

/// The paragraphs of packages that come or are upgraded, and `None` for those that go, by apt's name of each.
pub(super) type Planned = BTreeMap<String, Option<Arc<str>>>;

/// Files that apt reads in place of the host's own, for as long as this lives.
pub(super) struct PlannedStatus {
    _folder: PrivateFolder,
    /// The options that lead apt to them.
    pub(super) options: Vec<String>,
}

/// Returns apt's name of the package in a paragraph, on a host that has the packages `installed`.
pub(super) fn name_in(paragraph: &str, installed: &Installed) -> String {
    installed.name_of(&format!("{}:{}", field(paragraph, "Package"), field(paragraph, "Architecture"))).to_owned()
}

/// Turns a paragraph of a package list into that of an installed package.
fn as_installed(paragraph: &str) -> String {
    let mut is_kept = true;
    let kept = paragraph.lines().filter(|line| {
        if !line.starts_with([' ', '\t']) {
            is_kept = !LEFT_OUT.iter().any(|name| line.strip_prefix(name).is_some_and(|rest| rest.starts_with([':', '-'])));
        }
        is_kept && !line.is_empty()
    });
    kept.flat_map(|line| [line, "\n"]).chain(["Status: install ok installed"]).collect()
}

/// Returns the text `status` with the `planned` packages in place of its own, and with what dpkg is to do with packages by `selections`.
fn amended(status: &str, planned: &Planned, selections: &HashMap<String, String>, installed: &Installed) -> String {
    let own = status.split("\n\n").map(|paragraph| paragraph.trim_matches('\n')).filter(|paragraph| !paragraph.is_empty());
    let stays = own.filter(|paragraph| !planned.contains_key(&name_in(paragraph, installed)));
    let mut text = String::with_capacity(status.len());
    for paragraph in stays.chain(planned.values().flatten().map(|paragraph| &**paragraph)) {
        let selection = selections.get(&name_in(paragraph, installed));
        for line in paragraph.lines() {
            match selection.zip(line.strip_prefix("Status: ").and_then(|words| words.split_once(' '))) {
                Some((selection, (_, state))) => text.extend(["Status: ", selection, " ", state, "\n"]),
                None => text.extend([line, "\n"]),
            }
        }
        text.push('\n');
    }
    text
}

impl Packages<'_> {
    /// In a plan: notes the steps that a simulation has `said`, for later ones to go on from.
    pub(in crate::packages) fn expect_steps(&mut self, said: &str) {
        for line in said.lines().filter(|_| !self.host.is_live()).collect::<Vec<_>>() {
            let version = line.split_once(" (").and_then(|(_, rest)| rest.split([' ', ')']).next());
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["Inst", name, ..] if version.is_some() => self.host.overlay().set_state(RESOLVED, name, version.map(str::to_owned).into()),
                ["Remv" | "Purg", name, ..] => self.host.overlay().set_state(RESOLVED, name, Value::Null),
                _ => {}
            }
        }
    }

    /// Returns the paragraphs of these versions, each given as `name=version`, as dpkg would have them. apt is asked only for those that it
    /// was not asked for before.
    pub(super) fn paragraphs(&mut self, versions: &[String]) -> Result<Vec<Option<Arc<str>>>, ModuleError> {
        let known = &self.host.of_plan.of::<Paragraphs>().0;
        let new: Vec<String> = versions.iter().filter(|version| !known.contains_key(*version)).cloned().collect();
        if !new.is_empty() {
            let argv = ["apt-cache".to_string()].into_iter().chain(self.lists_of_apt()?).chain(["show".into(), "--".into()]);
            let shown = self.host.query(&Command { environment: plain(), ..Command::new(argv.chain(new.iter().cloned())) })?.text();
            let installed = self.dpkg()?;
            let known = &mut self.host.of_plan.of::<Paragraphs>().0;
            known.extend(new.into_iter().map(|version| (version, None)));
            for paragraph in shown.split("\n\n") {
                let version = format!("{}={}", name_in(paragraph, &installed), field(paragraph, "Version"));
                known.insert(version, Some(as_installed(paragraph).into()));
            }
        }
        let known = &self.host.of_plan.of::<Paragraphs>().0;
        Ok(versions.iter().map(|version| known.get(version).cloned().flatten()).collect())
    }

    /// Returns what the earlier tasks of a plan do to packages, but for versions that apt's lists do not have. Nothing in an apply.
    pub(super) fn planned_packages(&mut self) -> Result<Planned, ModuleError> {
        let resolved = self.planned_states(RESOLVED);
        let (come, go): (Vec<_>, Vec<_>) = resolved.into_iter().partition(|(_, version)| *version != Value::Null);
        let paragraphs = self.paragraphs(&come.iter().map(|(name, version)| format!("{name}={version}")).collect::<Vec<_>>())?;
        let come = come.into_iter().zip(paragraphs).filter(|(_, paragraph)| paragraph.is_some());
        Ok(come.map(|((name, _), paragraph)| (name, paragraph)).chain(go.into_iter().map(|(name, _)| (name, None))).collect())
    }

    /// Returns what a plan remembers under `kind`, by name. Nothing in an apply.
    pub(super) fn planned_states(&mut self, kind: &str) -> Vec<(String, Value)> {
        if self.host.is_live() {
            return Vec::new();
        }
        self.host.overlay().states_of(kind).map(|(name, state)| (name.to_owned(), state.clone())).collect()
    }

    /// Returns what the earlier tasks of a plan tell dpkg to do with packages: `hold`, `install`, …
    fn planned_selections(&mut self) -> HashMap<String, String> {
        // A setting is remembered under its name and that of its field.
        let of_package = |(key, state): (String, Value)| Some((key.split(' ').next()?.to_owned(), state.as_str()?.to_owned()));
        self.planned_states(SELECTION).into_iter().filter_map(of_package).collect()
    }

    /// Returns what dpkg would know after the earlier tasks of a plan; in an apply, what it knows.
    pub(in crate::packages) fn expected(&mut self) -> Result<Arc<Installed>, ModuleError> {
        let (installed, planned, selections) = (self.dpkg()?, self.planned_packages()?, self.planned_selections());
        if planned.is_empty() && selections.is_empty() {
            return Ok(installed);
        }
        let mut expected = installed.after(planned.iter().map(|(name, paragraph)| (name.as_str(), paragraph.as_deref())));
        for (name, selection) in selections {
            let _ = if selection == "hold" { expected.held.insert(name) } else { expected.held.remove(&name) };
        }
        Ok(Arc::new(expected))
    }

    /// Writes the status and the marks that the earlier tasks of a plan would leave. Returns `None` if they change nothing of these, or
    /// the host has no room for the files.
    pub(super) fn planned_status(&mut self) -> Result<Option<PlannedStatus>, ModuleError> {
        let (installed, planned) = (self.dpkg()?, self.planned_packages()?);
        let is_complete = planned.len() == self.planned_states(RESOLVED).len();
        let (selections, marks) = (self.planned_selections(), self.planned_marks(&installed, is_complete));
        if planned.is_empty() && selections.is_empty() && marks.is_none() {
            return Ok(None);
        }
        let write = || {
            let folder = PrivateFolder::new().ok()?;
            let status = amended(&String::from_utf8_lossy(&std::fs::read(STATUS).ok()?), &planned, &selections, &installed);
            // apt would put the planned packages into the host's own cache. It makes one in memory just as fast.
            let mut options = vec!["-o".to_owned(), "Dir::Cache::pkgcache=".to_owned()];
            for (name, text) in [("status", status)].into_iter().chain(marks.map(|marks| ("extended_states", marks))) {
                let path = folder.path().join(name);
                std::fs::write(&path, text).ok()?;
                options.extend(["-o".to_owned(), format!("Dir::State::{name}={}", path.display())]);
            }
            Some(PlannedStatus { _folder: folder, options })
        };
        Ok(write())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listed_package_becomes_an_installed_one() {
        let listed = "Package: shop\nVersion: 2\nInstalled-Size: 9\nDescription-en: sells\n more\nDepends: a,\n b\nSize: 7\nSHA256: 00\n";
        assert_eq!(as_installed(listed), "Package: shop\nVersion: 2\nInstalled-Size: 9\nDepends: a,\n b\nStatus: install ok installed");
    }

    #[test]
    fn planned_packages_take_the_place_of_those_of_their_architecture() {
        let one = |name: &str, architecture: &str, version: u8, selection: &str| {
            format!("Package: {name}\nStatus: {selection} ok installed\nArchitecture: {architecture}\nVersion: {version}\n\n")
        };
        let there = [("lib", "amd64"), ("lib", "i386"), ("old", "all"), ("kept", "all")];
        let status = there.map(|(name, architecture)| one(name, architecture, 1, "install")).concat();
        let planned = [("lib".into(), Some(one("lib", "amd64", 2, "install").trim().into())), ("old".into(), None)].into();
        assert_eq!(
            amended(&status, &planned, &[("kept".into(), "hold".into())].into(), &Installed::parse(&one("dpkg", "amd64", 1, "install"))),
            [one("lib", "i386", 1, "install"), one("kept", "all", 1, "hold"), one("lib", "amd64", 2, "install")].concat()
        );
    }
}

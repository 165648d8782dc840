//! dpkg's status as the earlier tasks of a plan would leave it. apt gets a copy that includes their
//! packages (`Dir::State::status`, apt.conf(5)), so it resolves removals and already satisfied
//! dependencies as it will once those tasks have run.

use super::apt::{DPKG_STATUS_FILE, untranslated_locale};
use super::control::control_field;
use super::dpkg::DpkgDatabase;
use crate::Command;
use crate::packages::{Packages, SELECTION_KIND};
use crate::processes::environment::PrivateDirectory;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The overlay's state key for the versions that apt resolved, by apt's package name; null for a
/// removal. The plan may show a version as unknown, but later simulations need a concrete one.
const RESOLVED_VERSION_KIND: &str = "resolved package";
/// The package list fields that are not in dpkg's status, or that do not affect resolution.
const OMITTED_FIELDS: [&str; 9] =
    ["Description", "Filename", "MD5sum", "SHA1", "SHA256", "SHA512", "Size", "Status", "Tag"];

/// The cached output of `apt-cache show`, by `name=version`; `None` for a version that apt cannot
/// find, such as that of a package file.
#[derive(Default)]
struct ParagraphCache(HashMap<String, Option<Arc<str>>>);

/// The paragraphs of packages to install or upgrade, by apt's package name; `None` for removals.
pub(super) type PlannedParagraphs = BTreeMap<String, Option<Arc<str>>>;

/// Temporary files that apt reads instead of the host's own. They are deleted on drop.
pub(super) struct PlannedStatus {
    _directory: PrivateDirectory,
    /// The options that point apt at the files.
    pub(super) options: Vec<String>,
}

/// Returns apt's name of the package in a paragraph, on a host that has the packages `installed`.
pub(super) fn package_name_in(paragraph: &str, installed: &DpkgDatabase) -> String {
    installed
        .canonical_name(&format!(
            "{}:{}",
            control_field(paragraph, "Package"),
            control_field(paragraph, "Architecture")
        ))
        .to_owned()
}

/// Converts a package list paragraph to the status paragraph of an installed package.
fn to_status_paragraph(paragraph: &str) -> String {
    let mut is_kept = true;
    let kept = paragraph.lines().filter(|line| {
        if !line.starts_with([' ', '\t']) {
            is_kept = !OMITTED_FIELDS.iter().any(|name| {
                line.strip_prefix(name).is_some_and(|rest| rest.starts_with([':', '-']))
            });
        }
        is_kept && !line.is_empty()
    });
    kept.flat_map(|line| [line, "\n"]).chain(["Status: install ok installed"]).collect()
}

/// Returns `status` with the `planned` packages replacing its own entries, and with `selections`
/// applied.
fn amend_status(
    status: &str,
    planned: &PlannedParagraphs,
    selections: &HashMap<String, String>,
    installed: &DpkgDatabase,
) -> String {
    let existing = status
        .split("\n\n")
        .map(|paragraph| paragraph.trim_matches('\n'))
        .filter(|paragraph| !paragraph.is_empty());
    let unchanged =
        existing.filter(|paragraph| !planned.contains_key(&package_name_in(paragraph, installed)));
    let mut text = String::with_capacity(status.len());
    for paragraph in unchanged.chain(planned.values().flatten().map(|paragraph| &**paragraph)) {
        let selection = selections.get(&package_name_in(paragraph, installed));
        for line in paragraph.lines() {
            match selection
                .zip(line.strip_prefix("Status: ").and_then(|words| words.split_once(' ')))
            {
                Some((selection, (_, state))) => {
                    text.extend(["Status: ", selection, " ", state, "\n"])
                }
                None => text.extend([line, "\n"]),
            }
        }
        text.push('\n');
    }
    text
}

impl Packages<'_> {
    /// In a plan, records the steps in a simulation's output `apt_output`, so that later
    /// simulations build on them.
    pub(in crate::packages) fn record_planned_steps(&mut self, apt_output: &str) {
        for line in apt_output.lines().filter(|_| !self.host.is_live()).collect::<Vec<_>>() {
            let version = line.split_once(" (").and_then(|(_, rest)| rest.split([' ', ')']).next());
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["Inst", name, ..] if version.is_some() => self.host.overlay().set_state(
                    RESOLVED_VERSION_KIND,
                    name,
                    version.map(str::to_owned).into(),
                ),
                ["Remv" | "Purg", name, ..] => {
                    self.host.overlay().set_state(RESOLVED_VERSION_KIND, name, Value::Null)
                }
                _ => {}
            }
        }
    }

    /// Returns the status paragraphs of these versions, each given as `name=version`. apt is only
    /// queried for versions that are not cached.
    pub(super) fn status_paragraphs(
        &mut self,
        versions: &[String],
    ) -> Result<Vec<Option<Arc<str>>>, ModuleError> {
        let cache = &self.host.memory.plan.get_or_default::<ParagraphCache>().0;
        let uncached: Vec<String> =
            versions.iter().filter(|version| !cache.contains_key(*version)).cloned().collect();
        if !uncached.is_empty() {
            let argv = ["apt-cache".to_string()]
                .into_iter()
                .chain(self.private_apt_list_options()?)
                .chain(["show".into(), "--".into()]);
            let apt_output = self
                .host
                .query(&Command {
                    environment: untranslated_locale(),
                    ..Command::new(argv.chain(uncached.iter().cloned()))
                })?
                .stdout_text();
            let installed = self.dpkg_database()?;
            let cache = &mut self.host.memory.plan.get_or_default::<ParagraphCache>().0;
            cache.extend(uncached.into_iter().map(|version| (version, None)));
            for paragraph in apt_output.split("\n\n") {
                let version = format!(
                    "{}={}",
                    package_name_in(paragraph, &installed),
                    control_field(paragraph, "Version")
                );
                cache.insert(version, Some(to_status_paragraph(paragraph).into()));
            }
        }
        let cache = &self.host.memory.plan.get_or_default::<ParagraphCache>().0;
        Ok(versions.iter().map(|version| cache.get(version).cloned().flatten()).collect())
    }

    /// Returns the package changes of a plan's earlier tasks, except for versions that are not in
    /// apt's lists. Empty in an apply.
    pub(super) fn planned_packages(&mut self) -> Result<PlannedParagraphs, ModuleError> {
        let resolved = self.planned_states(RESOLVED_VERSION_KIND);
        let (installed, removed): (Vec<_>, Vec<_>) =
            resolved.into_iter().partition(|(_, version)| *version != Value::Null);
        let paragraphs = self.status_paragraphs(
            &installed
                .iter()
                .map(|(name, version)| format!("{name}={version}"))
                .collect::<Vec<_>>(),
        )?;
        let installed =
            installed.into_iter().zip(paragraphs).filter(|(_, paragraph)| paragraph.is_some());
        Ok(installed
            .map(|((name, _), paragraph)| (name, paragraph))
            .chain(removed.into_iter().map(|(name, _)| (name, None)))
            .collect())
    }

    /// Returns the plan's overlay states of this `kind`, by name. Empty in an apply.
    pub(super) fn planned_states(&mut self, kind: &str) -> Vec<(String, Value)> {
        if self.host.is_live() {
            return Vec::new();
        }
        self.host
            .overlay()
            .states_of(kind)
            .map(|(name, state)| (name.to_owned(), state.clone()))
            .collect()
    }

    /// Returns the dpkg selections, such as `hold` or `install`, that the earlier tasks of a plan
    /// set.
    fn planned_selections(&mut self) -> HashMap<String, String> {
        // A setting's key consists of its name and its field name.
        let to_selection = |(key, state): (String, Value)| {
            Some((key.split(' ').next()?.to_owned(), state.as_str()?.to_owned()))
        };
        self.planned_states(SELECTION_KIND).into_iter().filter_map(to_selection).collect()
    }

    /// Returns dpkg's database as it would be after the earlier tasks of a plan; in an apply, the
    /// real one.
    pub(in crate::packages) fn predicted_database(
        &mut self,
    ) -> Result<Arc<DpkgDatabase>, ModuleError> {
        let (installed, planned, selections) =
            (self.dpkg_database()?, self.planned_packages()?, self.planned_selections());
        if planned.is_empty() && selections.is_empty() {
            return Ok(installed);
        }
        let mut expected = installed.with_changes(
            planned.iter().map(|(name, paragraph)| (name.as_str(), paragraph.as_deref())),
        );
        for (name, selection) in selections {
            let _ = if selection == "hold" {
                expected.held.insert(name)
            } else {
                expected.held.remove(&name)
            };
        }
        Ok(Arc::new(expected))
    }

    /// Writes temporary copies of dpkg's status and apt's manual and automatic marks, as the
    /// earlier tasks of a plan would leave them. Returns `None` if those tasks change neither, or
    /// if the files cannot be written.
    pub(super) fn write_planned_status(&mut self) -> Result<Option<PlannedStatus>, ModuleError> {
        let (installed, planned) = (self.dpkg_database()?, self.planned_packages()?);
        let is_complete = planned.len() == self.planned_states(RESOLVED_VERSION_KIND).len();
        let (selections, marks) =
            (self.planned_selections(), self.planned_marks(&installed, is_complete));
        if planned.is_empty() && selections.is_empty() && marks.is_none() {
            return Ok(None);
        }
        let write = || {
            let directory = PrivateDirectory::new().ok()?;
            let status = amend_status(
                &String::from_utf8_lossy(&std::fs::read(DPKG_STATUS_FILE).ok()?),
                &planned,
                &selections,
                &installed,
            );
            // apt would write the planned packages to the host's cache. An in-memory cache is just
            // as fast to build.
            let mut options = vec!["-o".to_owned(), "Dir::Cache::pkgcache=".to_owned()];
            for (name, text) in [("status", status)]
                .into_iter()
                .chain(marks.map(|marks| ("extended_states", marks)))
            {
                let path = directory.path().join(name);
                std::fs::write(&path, text).ok()?;
                options.extend(["-o".to_owned(), format!("Dir::State::{name}={}", path.display())]);
            }
            Some(PlannedStatus { _directory: directory, options })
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
        assert_eq!(
            to_status_paragraph(listed),
            "Package: shop\nVersion: 2\nInstalled-Size: 9\nDepends: a,\n b\nStatus: install ok installed"
        );
    }

    #[test]
    fn planned_packages_replace_those_of_the_same_architecture() {
        let one = |name: &str, architecture: &str, version: u8, selection: &str| {
            format!(
                "Package: {name}\nStatus: {selection} ok installed\nArchitecture: {architecture}\nVersion: {version}\n\n"
            )
        };
        let there = [("lib", "amd64"), ("lib", "i386"), ("old", "all"), ("kept", "all")];
        let status =
            there.map(|(name, architecture)| one(name, architecture, 1, "install")).concat();
        let planned = [
            ("lib".into(), Some(one("lib", "amd64", 2, "install").trim().into())),
            ("old".into(), None),
        ]
        .into();
        assert_eq!(
            amend_status(
                &status,
                &planned,
                &[("kept".into(), "hold".into())].into(),
                &DpkgDatabase::parse(&one("dpkg", "amd64", 1, "install"))
            ),
            [
                one("lib", "i386", 1, "install"),
                one("kept", "all", 1, "hold"),
                one("lib", "amd64", 2, "install")
            ]
            .concat()
        );
    }
}

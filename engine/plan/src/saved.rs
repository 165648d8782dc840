//! Saved plans: JSON in the `engine-plan` format, without secrets or full file contents.

use super::annotations::Annotations;
use super::unreported::Unreported;
use super::{Plan, PlannedChange, PlannedField, Totals};
use host::ledger::Commit;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::checkout;
use language::files::inputs::Inputs;
use language::files::write::write_private;
use language::unstable::url_passwords;
use protocol::unstable::private_keys;
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

#[doc(hidden)]
pub use crate::compat::saved::*;

/// The value of the `format` field.
pub const FORMAT: &str = "engine-plan";
/// Version of the format.
pub const VERSION: u32 = 1;

/// Separates the two parts of a digest. The first covers the fields of [`SavedPlan`], whose released
/// method `is_edited` must work without the rest of the file. The second covers that rest, and is
/// missing in the plans of earlier releases.
pub(crate) const DIGEST_SEPARATOR: char = '-';

/// Returns true if `version` is a release that precedes `other`, which may be a pre-release.
fn is_earlier(version: &str, other: &str) -> bool {
    let numbers = |text: &str| -> Option<Vec<u64>> {
        text.split('.').map(|number| number.parse().ok()).collect()
    };
    let other = other.split_once('-').map_or(other, |(release, _)| release);
    numbers(version).zip(numbers(other)).is_some_and(|(version, other)| version < other)
}

/// A saved plan.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedPlan {
    /// [`FORMAT`].
    pub format: String,
    /// [`VERSION`].
    pub version: u32,
    /// The version of `engine` that created the plan.
    pub program: String,
    /// The creation time, in RFC 3339 and UTC.
    pub made: String,
    /// When the plan was applied. A plan can be applied only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<String>,
    /// The user who applied the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied_by: Option<String>,
    /// The key for the plan's fingerprints.
    pub key: String,
    /// The options that the plan was created with.
    pub command: PlanOptions,
    /// Every file that was read, with its SHA-256.
    #[serde(with = "input_paths")]
    pub inputs: Inputs,
    /// The summary counts.
    pub totals: Totals,
    /// The planned changes.
    #[serde(flatten)]
    pub plan: Plan,
    /// The checksum of the plan's file. Plans from earlier versions have none. It detects corruption
    /// and accidental edits. An attacker can recompute it, so an apply also compares what the plan
    /// shows with the current state.
    #[serde(default, skip_serializing)]
    pub digest: Option<String>,
}

/// JSON has only Unicode keys, but a file's name may have any bytes.
mod input_paths {
    use language::files::inputs::Inputs;
    use protocol::byte_text::{decode_lossless, to_raw_bytes};
    use serde::{Deserialize, Deserializer, Serializer};
    use std::collections::BTreeMap;
    use std::ffi::OsString;
    use std::os::unix::ffi::{OsStrExt, OsStringExt};

    pub(super) fn serialize<S: Serializer>(
        inputs: &Inputs,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let entries = inputs.iter();
        serializer.collect_map(
            entries.map(|(path, digest)| (decode_lossless(path.as_os_str().as_bytes()), digest)),
        )
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Inputs, D::Error> {
        let entries = BTreeMap::<String, String>::deserialize(deserializer)?.into_iter();
        Ok(entries
            .map(|(path, digest)| (OsString::from_vec(to_raw_bytes(&path)).into(), digest))
            .collect())
    }
}

/// The on-disk form of a plan.
#[derive(Serialize)]
struct PlanFile<'a> {
    #[serde(flatten)]
    saved: &'a SavedPlan,
    digest: String,
    #[serde(flatten)]
    extras: &'a Extras,
    #[serde(flatten)]
    annotations: &'a Annotations,
}

/// The fields of a plan file that cannot be added to the published struct [`SavedPlan`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Extras {
    /// The actions that tasks perform without reporting a change. `None` in plans from releases
    /// that did not list them, which also treated more values as known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreported: Option<Vec<Unreported>>,
    /// True if the plan was applied in full on all its hosts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "whole")]
    pub is_fully_applied: bool,
    /// The git commits that the plan compares.
    #[serde(flatten)]
    pub commits: Commits,
}

/// The git commits that a plan compares.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Commits {
    /// The commit that was planned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// The commits that the hosts were last applied from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_applied: Vec<Commit>,
}

impl Commits {
    /// Returns a sentence that names the commits, or `None` outside a git repository. The text is
    /// not escaped.
    pub fn describe(&self) -> Option<String> {
        const MAX_NAMED: usize = 3;
        let mut applied: Vec<String> =
            self.last_applied.iter().take(MAX_NAMED).map(ToString::to_string).collect();
        applied.extend((self.last_applied.len() > MAX_NAMED).then(|| "others".to_owned()));
        let applied = if applied.is_empty() {
            String::new()
        } else {
            format!(" Last applied: {}.", applied.join(", "))
        };
        Some(format!("Commit: {}.{applied}", self.commit.as_ref()?))
    }
}

impl Extras {
    /// Reads these fields from a plan file.
    pub fn read(path: &Path) -> Result<Extras> {
        let bytes = std::fs::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        serde_json::from_slice(&bytes).map_err(|e| damaged_plan_error(path, &e))
    }
}

/// The options that a plan was created with, excluding passwords.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanOptions {
    /// `-i`.
    pub inventory: Vec<String>,
    /// `-l`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
    /// Each `--target` value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub target: Vec<String>,
    /// Playbooks, in order.
    pub playbooks: Vec<PathBuf>,
    /// `-t`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// `--skip-tags`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skip_tags: Vec<String>,
    /// `--start-at-task`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_at_task: Option<String>,
    /// `--force-handlers`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub force_handlers: bool,
    /// `--sensitive`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sensitive: Vec<String>,
    /// Each `-e` value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub extra_vars: Vec<ExtraVarsSource>,
    /// `--project`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub project: Option<String>,
    /// `--prune`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub prune: bool,
    /// `--prune-max`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prune_max: Option<usize>,
    /// `--prune-packages`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub prune_packages: bool,
    /// `-u`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// `-b`.
    #[serde(rename = "become", skip_serializing_if = "std::ops::Not::not")]
    pub becomes: bool,
    /// `--become-user`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub become_user: Option<String>,
    /// `--become-method`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub become_method: Option<String>,
    /// `-c`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<String>,
    /// The root directory of the clone in which the plan was created. Plans from version 0.1.0 have
    /// none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root: Option<String>,
    /// The working directory within the clone, if it is not the root. Paths are relative to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<PathBuf>,
}

/// Extra variables. A file is stored by name. Inline values are stored as a fingerprint, because
/// they may be secret.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ExtraVarsSource {
    /// `@FILE`.
    File {
        /// The option as given.
        file: String,
    },
    /// Variables given inline on the command line.
    Sealed {
        /// The variables' names.
        names: Vec<String>,
        /// The fingerprint of the option.
        seal: String,
    },
}

/// Returns the current time in RFC 3339, UTC.
pub fn now() -> String {
    format_timestamp(
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default(),
    )
}

/// Formats a time since the Unix epoch in RFC 3339, UTC, to the second.
pub(super) fn format_timestamp(since_epoch: std::time::Duration) -> String {
    let seconds = i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX);
    let time = jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX);
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Returns true if a file is a saved plan rather than a playbook, which is a list.
pub fn is_saved_plan(path: &Path) -> bool {
    #[derive(Deserialize)]
    struct Head {
        format: String,
    }
    let Ok(bytes) = std::fs::read(path) else { return false };
    // Treat a truncated plan as a plan, because the playbook parser would give a confusing error.
    serde_json::from_slice::<Head>(&bytes).is_ok_and(|header| header.format == FORMAT)
        || has_saved_plan_header(&bytes)
}

fn has_saved_plan_header(bytes: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(100)])
        .split_whitespace()
        .collect::<String>();
    start.starts_with(&format!("{{\"format\":\"{FORMAT}\""))
}

pub(crate) fn damaged_plan_error(path: &Path, cause: &serde_json::Error) -> Box<Diagnostic> {
    let error = Diagnostic::new(Kind::Stale, format!("the plan `{}` is damaged", path.display()));
    Box::new(error.note(cause.to_string()))
}

/// Returns the second part of a plan's digest.
pub(crate) fn rest_digest(extras: &Extras, annotations: &Annotations) -> String {
    json_digest(&(extras, annotations))
}

/// Computes the SHA-256 of a value's JSON, in hex. It is empty for a value that has no JSON, which can be
/// neither saved nor read.
fn json_digest(value: &impl Serialize) -> String {
    let mut digest = std::io::BufWriter::new(Sha256::new());
    let written = serde_json::to_writer(&mut digest, value).is_ok();
    digest
        .into_inner()
        .ok()
        .filter(|_| written)
        .map(|digest| format!("{:x}", digest.finalize()))
        .unwrap_or_default()
}

/// Writes a serialized plan to a file that only its owner can read.
fn write_private_file(path: &Path, text: &str) -> Result<()> {
    write_private(path, text.as_bytes()).map_err(|e| {
        Box::new(
            Diagnostic::new(Kind::System, format!("cannot write the plan `{}`", path.display()))
                .note(e.to_string()),
        )
    })
}

fn changes(plan: &Plan) -> impl Iterator<Item = &PlannedChange> {
    plan.plays
        .iter()
        .flat_map(|play| &play.tasks)
        .flat_map(|task| task.hosts.values())
        .flat_map(|row| &row.changes)
}

/// Returns the name and the new content that a change shows.
fn displayed_texts(change: &PlannedChange) -> impl Iterator<Item = &str> {
    fn field_texts(field: &PlannedField) -> impl Iterator<Item = &str> {
        field
            .after
            .as_str()
            .into_iter()
            .chain(field.diff.iter().flat_map(|diff| diff.split_inclusive('\n')))
    }
    std::iter::once(change.name.as_str()).chain(change.fields.iter().flat_map(field_texts))
}

impl SavedPlan {
    /// Reads a saved plan.
    ///
    /// # Errors
    /// If the file is not a plan, or with kind `Stale` if it is damaged or from another version.
    pub fn read(path: &Path) -> Result<SavedPlan> {
        let bytes = std::fs::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        SavedPlan::parse(path, &bytes)
    }

    /// Parses the content of the file at `path`.
    pub(crate) fn parse(path: &Path, bytes: &[u8]) -> Result<SavedPlan> {
        let display_path = path.display();
        let parse_error = |e: serde_json::Error| {
            let hint = "`engine plan --out FILE` saves one";
            Box::new(match has_saved_plan_header(bytes) {
                true => {
                    Diagnostic::new(Kind::Stale, format!("the plan `{display_path}` is damaged"))
                        .note(e.to_string())
                        .hint(hint)
                }
                false => Diagnostic::input(format!("`{display_path}` is not a saved plan"))
                    .note(e.to_string())
                    .hint(hint),
            })
        };
        #[derive(Deserialize)]
        struct Head {
            format: String,
            version: u32,
            program: String,
        }
        let header: Head = serde_json::from_slice(bytes).map_err(parse_error)?;
        let current_version = env!("CARGO_PKG_VERSION");
        // A later release may have recorded restrictions that this one would ignore.
        let is_known_release =
            header.program == current_version || is_earlier(&header.program, current_version);
        if header.format != FORMAT || header.version != VERSION || !is_known_release {
            let (version, program) = (header.version, header.program);
            let error = Diagnostic::new(
                Kind::Stale,
                format!("the plan `{display_path}` was made by another version"),
            );
            let error = error.note(format!("it was saved by engine {program}, format {version}; this is engine {current_version}, format {VERSION}"));
            return Err(Box::new(error.hint("plan again, and have it reviewed")));
        }
        serde_json::from_slice(bytes).map_err(parse_error)
    }

    /// Serialises the plan as the JSON of its file, with its digest.
    pub fn to_json(&self) -> String {
        self.to_json_with(&Extras::default())
    }

    /// Serialises the plan as the JSON of its file, with its digest and `extras`.
    pub fn to_json_with(&self, extras: &Extras) -> String {
        self.to_annotated_json(extras, &Annotations::default())
    }

    /// Serialises the plan as the JSON of its file, with its digest, `extras` and `annotations`. If a
    /// path in its options is not Unicode, the result is an error message instead, which is not JSON.
    pub fn to_annotated_json(&self, extras: &Extras, annotations: &Annotations) -> String {
        self.try_to_json(extras, annotations).unwrap_or_else(|error| error.render(false))
    }

    /// Like `to_annotated_json`.
    ///
    /// # Errors
    /// A path in the plan's options is not Unicode.
    #[doc(hidden)]
    pub fn try_to_json(&self, extras: &Extras, annotations: &Annotations) -> Result<String> {
        // An edited plan keeps its mismatched digest.
        let digest = self.digest.clone().filter(|_| self.is_edited()).unwrap_or_else(|| {
            format!("{}{DIGEST_SEPARATOR}{}", json_digest(self), rest_digest(extras, annotations))
        });
        let text =
            serde_json::to_string_pretty(&PlanFile { saved: self, digest, extras, annotations })
                .map_err(|error| {
                    Diagnostic::input("cannot write the plan as JSON").note(error.to_string())
                })?;
        Ok(format!("{}\n", language::printable::escape_json(&text)))
    }

    /// Returns true if these fields were edited after the plan was written.
    pub fn is_edited(&self) -> bool {
        let own_part = self.digest.as_ref().and_then(|text| text.split(DIGEST_SEPARATOR).next());
        own_part.is_some_and(|digest| digest != json_digest(self))
    }

    /// Writes the plan atomically, to a file that only its owner can read.
    ///
    /// # Errors
    /// If the file cannot be written (kind `System`).
    pub fn write(&self, path: &Path) -> Result<()> {
        self.write_with(path, &Extras::default())
    }

    /// Like `write`, but marks the plan as applied in full on all its hosts.
    ///
    /// # Errors
    /// As for [`SavedPlan::write`].
    pub fn write_fully_applied(&self, path: &Path) -> Result<()> {
        self.write_with(path, &Extras { is_fully_applied: true, ..Extras::default() })
    }

    /// Writes the plan as `write` does, together with `extras`.
    pub fn write_with(&self, path: &Path, extras: &Extras) -> Result<()> {
        self.write_annotated(path, extras, &Annotations::default())
    }

    /// Writes the plan as `write` does, together with `extras` and `annotations`.
    pub fn write_annotated(
        &self,
        path: &Path,
        extras: &Extras,
        annotations: &Annotations,
    ) -> Result<()> {
        write_private_file(path, &self.try_to_json(extras, annotations)?)
    }

    /// Returns true if the plan file at `path` is marked as applied in full.
    pub fn is_fully_applied(path: &Path) -> bool {
        Extras::read(path).is_ok_and(|extras| extras.is_fully_applied)
    }

    /// Returns the saved plan with paths in the original clone rewritten for this clone. `current`
    /// is a new plan from this clone. Strings that also appear in it are left unchanged.
    pub fn relocated_to_clone(&self, current: &Plan) -> Plan {
        let mut plan = crate::exposed_secrets::redact(self.plan.clone(), current, &self.key);
        crate::hidden_metadata::reveal(&mut plan, current, &self.key);
        // Earlier releases saved the private keys in command lines.
        let tasks = plan.plays.iter_mut().flat_map(|play| &mut play.tasks);
        for change in
            tasks.flat_map(|task| task.hosts.values_mut()).flat_map(|row| &mut row.changes)
        {
            private_keys::redact_in_place(&mut change.name);
        }
        let (Some(from), to) = (&self.command.root, checkout::root().display().to_string()) else {
            return plan;
        };
        if *from == to {
            return plan;
        }
        let current_texts: HashSet<&str> = changes(current).flat_map(displayed_texts).collect();
        // A path that only happens to share the clone's prefix is left unchanged.
        let relocate = |text: &str| {
            if current_texts.contains(text) {
                text.to_owned()
            } else {
                checkout::replace_directory_path(text, from, &to).into_owned()
            }
        };
        // Resources that are no longer declared stay where they were created.
        let tasks =
            plan.plays.iter_mut().filter(|play| !play.undeclared).flat_map(|play| &mut play.tasks);
        for change in
            tasks.flat_map(|task| task.hosts.values_mut()).flat_map(|row| &mut row.changes)
        {
            change.name = relocate(&change.name);
            for field in &mut change.fields {
                if let Value::Str(text) = &field.after {
                    field.after = Value::str(relocate(text));
                }
                // Only added lines contain this clone's directory.
                let line = |line: &str| {
                    if line.starts_with('+') { relocate(line) } else { line.to_owned() }
                };
                field.diff =
                    field.diff.as_ref().map(|diff| diff.split_inclusive('\n').map(line).collect());
            }
        }
        plan
    }

    /// Returns the unreported actions with paths in the original clone rewritten for this clone.
    pub fn relocate_unreported(&self, unreported: &[Unreported]) -> Vec<Unreported> {
        let mut actions = unreported.to_vec();
        actions.iter_mut().for_each(|entry| url_passwords::redact_in_place(&mut entry.action.name));
        actions.iter_mut().for_each(|entry| private_keys::redact_in_place(&mut entry.action.name));
        let (Some(from), to) = (&self.command.root, checkout::root().display().to_string()) else {
            return actions;
        };
        for entry in unreported {
            // The path may be a host path that only happens to share the clone's prefix, so keep
            // both forms.
            let name = checkout::replace_directory_path(&entry.action.name, from, &to);
            if name != entry.action.name {
                let mut relocated = entry.clone();
                relocated.action.name = name.into_owned();
                actions.push(relocated);
            }
        }
        actions
    }

    /// Returns a message for each input file that has changed or become unreadable since the plan
    /// was saved.
    pub fn stale_inputs(&self) -> Vec<String> {
        language::unstable::pinned::describe_changes(&self.inputs)
    }

    /// Returns a message for each input file in `current` that the saved plan did not read.
    pub fn new_inputs(&self, current: &Inputs) -> Vec<String> {
        let saved_paths: std::collections::BTreeSet<PathBuf> =
            self.inputs.keys().map(|path| checkout::relative_path(path)).collect();
        current
            .keys()
            .filter(|path| !saved_paths.contains(*path))
            .map(|path| format!("`{}` was not an input of the saved plan", path.display()))
            .collect()
    }
}

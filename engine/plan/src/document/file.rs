//! Loads and saves plans. Only this module knows the forms of earlier releases.

use super::{FORMAT, PlanDocument, VERSION};
use crate::Plan;
use data_encoding::HEXLOWER;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::write::write_private;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use std::path::Path;

const DIGEST_FIELD: &str = "digest";
const DIGEST_PREFIX: &str = "sha256:";

/// The fields that say which release can read the rest.
#[derive(Deserialize)]
struct Header {
    format: String,
    version: u32,
    program: String,
}

impl PlanDocument {
    /// Reads a saved plan.
    ///
    /// # Errors
    /// If the file is not a plan, or with kind `Stale` if it is damaged or from a later release.
    pub fn load(path: &Path) -> Result<PlanDocument> {
        let bytes = std::fs::read(path).map_err(|e| language::files::file_read_error(path, &e))?;
        let display_path = path.display();
        let parse_error = |cause: serde_json::Error| {
            let error = if has_saved_plan_header(&bytes) {
                Diagnostic::new(Kind::Stale, format!("the plan `{display_path}` is damaged"))
            } else {
                Diagnostic::input(format!("`{display_path}` is not a saved plan"))
            };
            Box::new(error.note(cause.to_string()).hint("`engine plan --out FILE` saves one"))
        };
        let mut fields: Map<String, Value> = serde_json::from_slice(&bytes).map_err(parse_error)?;
        let Header { format, version, program } =
            Header::deserialize(&fields).map_err(parse_error)?;
        let current = env!("CARGO_PKG_VERSION");
        // A later release may have recorded restrictions that this one would ignore.
        let is_known_release = program == current || is_earlier(&program, current);
        if format != FORMAT || version != VERSION || !is_known_release {
            let error = Diagnostic::new(
                Kind::Stale,
                format!("the plan `{display_path}` was made by another version"),
            );
            let error = error.note(format!("it was saved by engine {program}, format {version}; this is engine {current}, format {VERSION}"));
            return Err(Box::new(error.hint("plan again, and have it reviewed")));
        }
        let digest = fields.shift_remove(DIGEST_FIELD);
        let digest = digest.as_ref().and_then(Value::as_str);
        let is_edited = !matches_digest(&fields, digest, &program);
        // The tree of a large plan takes much more memory than its text.
        drop(fields);
        let mut document: PlanDocument = serde_json::from_slice(&bytes).map_err(parse_error)?;
        if !digest.is_some_and(|digest| digest.starts_with(DIGEST_PREFIX)) {
            fill_in_roles(&mut document.plan);
        }
        Ok(PlanDocument { is_edited, ..document })
    }

    /// Writes the plan atomically, to a file that only its owner can read.
    ///
    /// # Errors
    /// As for `to_json`, or with kind `System` if the file cannot be written.
    pub fn save(&self, path: &Path) -> Result<()> {
        write_private(path, self.to_json()?.as_bytes()).map_err(|cause| {
            let summary = format!("cannot write the plan `{}`", path.display());
            Box::new(Diagnostic::new(Kind::System, summary).note(cause.to_string()))
        })
    }

    /// Returns the content of the plan's file.
    ///
    /// # Errors
    /// A path in the plan's options is not Unicode.
    pub fn to_json(&self) -> Result<String> {
        #[derive(Serialize)]
        struct File<'a> {
            #[serde(flatten)]
            document: &'a PlanDocument,
            digest: String,
        }
        let to_text = || {
            // Showing an edited plan as JSON must not make it valid.
            let digest = if self.is_edited {
                "edited".to_owned()
            } else {
                format!("{DIGEST_PREFIX}{}", json_digest(self)?)
            };
            serde_json::to_string_pretty(&File { document: self, digest })
        };
        let text = to_text().map_err(|cause| {
            Diagnostic::input("cannot write the plan as JSON").note(cause.to_string())
        })?;
        Ok(format!("{}\n", language::printable::escape_json(&text)))
    }
}

/// Returns true if a file's other fields are those that its digest was computed from. It covers the file's own
/// JSON without white space, so it does not depend on how this release represents a plan.
fn matches_digest(fields: &Map<String, Value>, digest: Option<&str>, program: &str) -> bool {
    // Releases up to 0.4.0 hashed these two groups of fields, and the remaining ones, separately.
    const MAIN: &[&str] = &[
        "format",
        "version",
        "program",
        "made",
        "applied",
        "applied_by",
        "key",
        "command",
        "inputs",
        "totals",
        "plays",
        "warnings",
        "left",
    ];
    const EXTRAS: &[&str] = &["unreported", "whole", "commit", "last_applied"];
    let select = |is_selected: fn(&str) -> bool| -> indexmap::IndexMap<&String, &Value> {
        fields.iter().filter(|(name, _)| is_selected(name)).collect()
    };
    // The first release wrote no digest.
    let Some(digest) = digest else { return program == "0.1.0" };
    if let Some(digest) = digest.strip_prefix(DIGEST_PREFIX) {
        return has_digest(fields, digest);
    }
    let main = select(|name| MAIN.contains(&name));
    match digest.split_once('-') {
        Some((first, second)) => {
            let extras = select(|name| EXTRAS.contains(&name));
            let others = select(|name| !MAIN.contains(&name) && !EXTRAS.contains(&name));
            has_digest(&main, first) && has_digest(&(extras, others), second)
        }
        None => is_earlier(program, "0.3.0") && has_digest(&main, digest),
    }
}

fn has_digest(value: &impl Serialize, digest: &str) -> bool {
    json_digest(value).is_ok_and(|actual| actual == digest)
}

/// Returns the SHA-256 of a value's compact JSON, in hex.
fn json_digest(value: &impl Serialize) -> serde_json::Result<String> {
    let mut writer = std::io::BufWriter::new(digest_io::IoWrapper(Sha256::new()));
    serde_json::to_writer(&mut writer, value)?;
    let digest = writer.into_inner().map_err(|error| serde_json::Error::io(error.into_error()))?;
    Ok(HEXLOWER.encode(&digest.0.finalize()))
}

/// Completes a plan of 0.4.0 or earlier, which has a role only as the prefix of a task's name. It counts
/// if the task's file is in a directory of that name.
fn fill_in_roles(plan: &mut Plan) {
    for task in plan.plays.iter_mut().flat_map(|play| &mut play.tasks) {
        let Some((role, _)) = task.name.split_once(" : ") else { continue };
        let directory = role.rsplit(['/', '.']).next();
        if task.place.split('/').any(|part| Some(part) == directory) {
            task.role = Some(role.to_owned());
        }
    }
}

/// Completes a plan of the first release, whose tasks have no paths. Each gets that of the task at the same
/// place in `current`, a new plan of the same input.
pub(super) fn fill_in_paths(saved: &mut Plan, current: &Plan) {
    if saved.plays.iter().flat_map(|play| &play.tasks).any(|task| !task.path.is_empty()) {
        return;
    }
    for (play, current_play) in saved.plays.iter_mut().zip(&current.plays) {
        let mut candidates: Vec<_> = current_play.tasks.iter().collect();
        for task in &mut play.tasks {
            if let Some(index) = candidates.iter().position(|other| other.place == task.place) {
                task.path = candidates.remove(index).path.clone();
            }
        }
    }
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

/// Returns true if `version` is a release that precedes `other`, which may be a pre-release.
fn is_earlier(version: &str, other: &str) -> bool {
    let numbers = |text: &str| -> Option<Vec<u64>> {
        text.split('.').map(|number| number.parse().ok()).collect()
    };
    let other = other.split_once('-').map_or(other, |(release, _)| release);
    numbers(version).zip(numbers(other)).is_some_and(|(version, other)| version < other)
}

/// JSON has only Unicode keys, but a file's name may have any bytes.
pub(super) mod input_paths {
    use language::files::inputs::Inputs;
    use protocol::byte_text::{decode_lossless, to_raw_bytes};
    use serde::{Deserialize, Deserializer, Serializer};
    use std::collections::BTreeMap;
    use std::ffi::OsString;
    use std::os::unix::ffi::{OsStrExt, OsStringExt};

    pub(in crate::document) fn serialize<S: Serializer>(
        inputs: &Inputs,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let entries = inputs.iter();
        serializer.collect_map(
            entries.map(|(path, digest)| (decode_lossless(path.as_os_str().as_bytes()), digest)),
        )
    }

    pub(in crate::document) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Inputs, D::Error> {
        let entries = BTreeMap::<String, String>::deserialize(deserializer)?.into_iter();
        Ok(entries
            .map(|(path, digest)| (OsString::from_vec(to_raw_bytes(&path)).into(), digest))
            .collect())
    }
}

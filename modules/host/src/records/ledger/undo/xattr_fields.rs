//! Extended attributes as fields of a path's recorded state.

use super::model::{Fields, State};
use crate::files::metadata::xattrs::{CAPABILITIES, LABEL, Xattrs};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

const PREFIX: &str = "xattr:";

pub(super) fn encode(xattrs: Xattrs) -> impl Iterator<Item = (String, String)> {
    xattrs.into_iter().map(|(name, value)| (format!("{PREFIX}{name}"), BASE64.encode(value)))
}

/// Returns the attributes in the fields that `is_selected` accepts by name.
pub(super) fn decode(fields: &Fields, is_selected: impl Fn(&str) -> bool) -> Xattrs {
    let attribute = |(field, value): (&String, &String)| {
        let name = field.strip_prefix(PREFIX).filter(|_| is_selected(field))?;
        Some((name.to_owned(), BASE64.decode(value).ok()?))
    };
    fields.iter().filter_map(attribute).collect()
}

pub(super) fn remove_all(fields: &mut Fields) {
    fields.retain(|field, _| !field.starts_with(PREFIX));
}

/// Keeps only the attributes that a run's file tasks changed or removed. Otherwise a later
/// `restorecon`, `setcap` or `setfacl` would prevent restoring the content, or be reverted with it.
/// `was_absent` is true if the path did not exist at some point of the run.
pub(super) fn keep_changed(before: &mut State, after: &mut State, was_absent: bool) {
    match (before, after) {
        (Some(before), Some(after)) if before.get("kind") == after.get("kind") => {
            before.retain(|field, value| {
                field.strip_prefix(PREFIX).is_none_or(|name| {
                    after.get(field) != Some(&*value)
                        && (was_absent || [LABEL, CAPABILITIES].contains(&name))
                })
            });
            after.retain(|field, _| {
                field
                    .strip_prefix(PREFIX)
                    .is_none_or(|name| name == LABEL && !was_absent && before.contains_key(field))
            });
        }
        (_, after) => after.iter_mut().for_each(remove_all),
    }
}

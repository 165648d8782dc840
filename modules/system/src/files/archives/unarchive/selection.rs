//! Decides which members of an archive are extracted, and under which names.

use super::Args;
use super::name_pattern::{MatchOptions, NamePattern};
use super::options::Options;
use super::transform::NameKind;
use crate::files::archives::archive::{Kind, Member, check_symlinks, safe_relative_path};
use protocol::byte_text::{decode_lossless, to_raw_bytes};
use protocol::outcome::ModuleError;
use std::collections::HashMap;
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

/// The members to extract.
pub(super) struct Selection {
    pub(super) members: Vec<Member>,
    /// True if a member corresponds to `dest` itself, such as `./` or a stripped top directory.
    pub(super) includes_dest: bool,
}

/// Returns the selected members with their paths below `dest`. `stored_names` are the names exactly
/// as the archive has them, which matters because `--strip-components` counts a leading `./`.
pub(super) fn select_and_rename(
    members: Vec<Member>,
    stored_names: &[PathBuf],
    args: &Args,
    options: &Options,
    archive_name: &str,
) -> Result<Selection, ModuleError> {
    let with_wildcards =
        MatchOptions { wildcards: options.matching.wildcards.or(Some(true)), ..options.matching };
    let included: Vec<_> =
        args.include.iter().map(|text| NamePattern::for_include(text, with_wildcards)).collect();
    let excluded: Vec<_> =
        args.exclude.iter().map(|text| NamePattern::for_exclude(text, options.matching)).collect();
    let stored_by_path: HashMap<PathBuf, &PathBuf> =
        members.iter().map(|member| member.path.clone()).zip(stored_names).collect();
    let mut unmatched: Vec<&NamePattern> = options.members.iter().collect();
    let mut selected = Vec::new();
    let mut includes_dest = false;
    for (member, stored_name) in members.into_iter().zip(stored_names) {
        let names = [path_to_text(stored_name), path_to_text(&member.path)];
        let matches = |pattern: &NamePattern| names.iter().any(|name| pattern.matches(name));
        unmatched.retain(|pattern| !matches(pattern));
        let is_wanted = options.members.is_empty() && included.is_empty()
            || options.members.iter().chain(&included).any(matches);
        if !is_wanted
            || options.excluded.iter().chain(&excluded).any(matches)
            || options.flatten && member.kind == Kind::Directory
        {
            continue;
        }
        let Some(path) = destination_path(stored_name, NameKind::Member, options, archive_name)?
        else {
            includes_dest |= options.top_level.is_none();
            continue;
        };
        let kind = match member.kind {
            Kind::Link(target) => Kind::Link(text_to_path(&apply_transforms(
                path_to_text(&target),
                NameKind::SymlinkTarget,
                options,
            )?)),
            Kind::Hard(target) => {
                let stored_name = stored_by_path.get(&target).copied().unwrap_or(&target);
                let Some(target) =
                    destination_path(stored_name, NameKind::HardLinkTarget, options, archive_name)?
                else {
                    continue;
                };
                Kind::Hard(target)
            }
            other => other,
        };
        selected.push(Member { path, kind, ..member });
    }
    if let Some(pattern) = unmatched.first() {
        return Err(ModuleError::failed(format!(
            "{}: Not found in archive {archive_name}",
            pattern.text
        )));
    }
    // New names can put a member below a symlink that it was not below in the archive.
    Ok(Selection { members: check_symlinks(selected, archive_name)?, includes_dest })
}

/// Returns the path below `dest` for a stored name, or `None` if the name becomes empty.
fn destination_path(
    stored_name: &Path,
    kind: NameKind,
    options: &Options,
    archive_name: &str,
) -> Result<Option<PathBuf>, ModuleError> {
    let name = apply_transforms(
        path_to_text(stored_name).trim_end_matches('/').to_owned(),
        kind,
        options,
    )?;
    let components: Vec<&str> = name.split('/').filter(|component| !component.is_empty()).collect();
    let strip_count =
        if options.flatten { components.len().saturating_sub(1) } else { options.strip_components };
    let path = safe_relative_path(
        &text_to_path(&components.get(strip_count..).unwrap_or_default().join("/")),
        archive_name,
    )?;
    if path.as_os_str().is_empty() {
        return Ok(None);
    }
    match options.top_level.as_deref().map(text_to_path) {
        Some(top) if !path.starts_with(&top) => {
            safe_relative_path(&top.join(path), archive_name).map(Some)
        }
        _ => Ok(Some(path)),
    }
}

/// Applies each `--transform` expression to the name, in order.
fn apply_transforms(
    name: String,
    kind: NameKind,
    options: &Options,
) -> Result<String, ModuleError> {
    options.transforms.iter().try_fold(name, |name, transform| {
        transform.apply(&name, kind).map_err(|reason| {
            ModuleError::failed(format!("cannot apply --transform to {name}: {reason}"))
        })
    })
}

fn path_to_text(path: &Path) -> String {
    decode_lossless(path.as_os_str().as_bytes())
}

fn text_to_path(text: &str) -> PathBuf {
    OsString::from_vec(to_raw_bytes(text)).into()
}

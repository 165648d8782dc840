//! Compares a regular file with its desired content, and decides how a change shows that content.

use super::steps::state_name;
use crate::files::content::RedactedText;
use crate::files::content::desired::{
    AS_DECLARED, DesiredContent, MAX_DISPLAYED_BYTES, describe_by_digest, display_content,
    display_digest, display_path,
};
use crate::files::perform::{FileStep, StepAction};
use crate::files::prediction::uncertain_files::PartialContentDiff;
use crate::files::private_text::is_private_mode;
use crate::files::{Content, DesiredPath, FileKind, Files, Stat};
use crate::large_content::MAX_IN_MEMORY_BYTES;
use formats::digest;
use protocol::change::{Action, Change, PartialContent};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// The chunk size for comparing large files.
const COMPARE_CHUNK_BYTES: usize = 1 << 20;

impl Files<'_> {
    /// Returns the step that gives a regular file its desired content and attributes, or no step if
    /// it already has them.
    ///
    /// The change shows a digest instead of text for a file in a large batch (`desired.brief`), or
    /// a new file from an archive (`desired.packed`).
    pub(super) fn file_steps(
        &mut self,
        path: &Path,
        content: &Content,
        desired: &DesiredPath,
    ) -> Result<Vec<FileStep>, ModuleError> {
        let resolved = self.resolve(path, desired.follow)?;
        let before = self.stat_resolved_or_unknown(&resolved)?;
        match &before {
            None => self.require_parent_directory(path, &resolved)?,
            Some(Stat { kind: FileKind::File | FileKind::Link, .. }) => {}
            Some(other) => {
                return Err(ModuleError::failed(format!(
                    "cannot write {}: it is a {}",
                    path.display(),
                    other.kind.as_str()
                )));
            }
        }
        let old = before.as_ref().filter(|stat| stat.kind == FileKind::File);
        let writes_secret = desired.secret || self.host.writes_secret;
        let secret = writes_secret || old.is_some() && self.host.holds_secret(path);
        let mut attributes = self.final_attributes(&resolved, desired, old, FileKind::File)?;
        let action = if before.is_some() { Action::Update } else { Action::Create };
        let mut change = Change::new(action, Kind::File, display_path(path));
        if old.is_none() {
            change = change.field("state", state_name(before.as_ref()), "file");
        }
        self.host.remember_hidden_diff(&resolved);
        let mut operation = StepAction::SetAttributes { is_link: false };
        if old.is_none_or(|stat| !self.has_same_content(&resolved, stat, content)) {
            let new_content = match content {
                Content::Bytes(bytes) => DesiredContent::Here(bytes.clone()),
                Content::Blob(hash)
                    if let Some(size) = desired
                        .brief
                        .filter(|_| !self.host.live && !self.host.run.is_drift_check) =>
                {
                    DesiredContent::Sent { hash: hash.clone(), size }
                }
                // The ledger stores only the hash, so the content can be compared but not
                // displayed.
                Content::Blob(_) if self.host.run.is_drift_check => {
                    DesiredContent::Here(Vec::new().into())
                }
                Content::Blob(hash) => {
                    match self.host.fetch_content_at_most(hash, MAX_IN_MEMORY_BYTES as u64)? {
                        Ok(bytes) => DesiredContent::Here(bytes),
                        Err(size) => DesiredContent::Sent { hash: hash.clone(), size },
                    }
                }
            };
            let has_only_hash = self.host.run.is_drift_check && matches!(content, Content::Blob(_));
            let partial_diff = match (&new_content, old) {
                _ if has_only_hash => None,
                (DesiredContent::Here(bytes), Some(stat)) => {
                    self.partial_content_diff(&resolved, stat, bytes)?
                }
                _ => None,
            };
            let (shown_before, edited_lines) = match (partial_diff, old) {
                (Some((before, edited_lines)), _) => (before, edited_lines),
                (None, Some(_)) if has_only_hash => (Value::str("(changed)"), None),
                (None, Some(stat)) => (
                    self.display_existing_content(
                        &resolved,
                        stat,
                        secret,
                        desired.brief.is_some(),
                    )?,
                    None,
                ),
                (None, None) => (Value::Null, None),
            };
            let display = |secret| match &new_content {
                _ if has_only_hash => Value::str(AS_DECLARED),
                DesiredContent::Here(bytes)
                    if desired.brief.is_some() && edited_lines.is_none() =>
                {
                    describe_by_digest(bytes, secret)
                }
                DesiredContent::Here(_) if edited_lines.is_some() => {
                    display_content(edited_lines.as_deref().unwrap_or_default(), secret)
                }
                DesiredContent::Here(bytes) if desired.packed && old.is_none() => {
                    describe_by_digest(bytes, secret)
                }
                DesiredContent::Here(bytes) => display_content(bytes, secret),
                DesiredContent::Sent { hash, size } => display_digest(hash, *size, secret),
            };
            // Whether the old text is secret may depend on a task that only the apply runs. New text
            // without a secret must compare as equal either way, so it is only withheld.
            let is_withheld =
                secret && !writes_secret && !has_only_hash && self.host.declares_whole_text();
            let after = if is_withheld { display(false).withheld(None) } else { display(secret) };
            let (shown_before, after) = self.with_redacted_texts(
                &resolved,
                old,
                &new_content,
                secret && edited_lines.is_none() && !has_only_hash,
                (shown_before, after),
            )?;
            change = change.field("content", shown_before, after);
            // A task that restricts the mode shows that the text should not have been readable.
            change.is_private = !has_only_hash
                && (old.is_some() || !desired.packed)
                && (is_private_mode(attributes.mode, None) || self.host.is_private_file(&resolved));
            let was_private = change.is_private && old.is_some();
            self.host.withhold_private_text(&mut change, was_private);
            if edited_lines.is_some() {
                change
                    .fields
                    .iter_mut()
                    .for_each(|field| field.partial = Some(PartialContent::Lines));
            }
            operation = StepAction::Write(new_content);
            self.adjust_for_unprivileged_user(&resolved, &mut attributes, desired);
        }
        let change = self.with_attribute_fields(
            change,
            &resolved,
            old,
            &attributes,
            FileKind::File,
            desired,
        )?;
        Ok(if change.fields.is_empty() {
            Vec::new()
        } else {
            vec![FileStep { resolved, change, operation, attributes }]
        })
    }

    /// Attaches the redacted texts of the request to a secret file's before and after
    /// values, if they match the content being written.
    fn with_redacted_texts(
        &mut self,
        resolved: &Path,
        old: Option<&Stat>,
        new_content: &DesiredContent,
        is_secret: bool,
        (before, after): (Value, Value),
    ) -> Result<(Value, Value), ModuleError> {
        let DesiredContent::Here(bytes) = new_content else { return Ok((before, after)) };
        if !is_secret
            || self.host.run.redacted_text.is_none()
            || old.is_some_and(|stat| stat.size > MAX_DISPLAYED_BYTES)
        {
            return Ok((before, after));
        }
        let existing = if old.is_some() { self.read(resolved)? } else { None };
        let redacted = self.host.run.redacted_text.as_ref().map(RedactedText);
        Ok(
            match redacted.and_then(|redacted| {
                redacted.redacted_versions(existing.as_deref().unwrap_or_default(), bytes)
            }) {
                Some((_, shown_after)) if old.is_none() => {
                    (before, after.into_secret_shown_as(shown_after))
                }
                Some((shown_before, shown_after)) => (
                    before.into_secret_shown_as(shown_before),
                    after.into_secret_shown_as(shown_after),
                ),
                None => (before, after),
            },
        )
    }

    /// Returns true if the file at `resolved` already has this content. Returns false if it is
    /// unreadable.
    fn has_same_content(&mut self, resolved: &Path, stat: &Stat, content: &Content) -> bool {
        match content {
            Content::Bytes(bytes) if stat.size != bytes.len() as u64 => false,
            Content::Bytes(bytes) if bytes.len() > MAX_IN_MEMORY_BYTES => {
                let mut pieces =
                    bytes.chunks(COMPARE_CHUNK_BYTES).zip((0..).step_by(COMPARE_CHUNK_BYTES));
                pieces.all(|(piece, offset)| {
                    self.read_range(resolved, offset, COMPARE_CHUNK_BYTES as u64)
                        .is_ok_and(|found| found == piece)
                })
            }
            Content::Bytes(bytes) => {
                self.read_large(resolved).is_ok_and(|found| found.as_ref() == Some(bytes))
            }
            Content::Blob(hash) => self
                .content_hash(resolved)
                .is_ok_and(|found| found.is_some_and(|f| f.eq_ignore_ascii_case(hash))),
        }
    }

    /// Returns the before and after content to display, if only part of the existing file is known.
    fn partial_content_diff(
        &mut self,
        resolved: &Path,
        stat: &Stat,
        after: &[u8],
    ) -> Result<Option<PartialContentDiff>, ModuleError> {
        let known = if self.host.assumptions.is_some() && stat.size <= MAX_IN_MEMORY_BYTES as u64 {
            self.known_partial_content(resolved)?
        } else {
            None
        };
        Ok(known.and_then(|known| self.partial_content_for_display(resolved, &known, after)))
    }

    /// Returns an existing file's content for a diff: its text, or its digest if it is large,
    /// binary or secret, or if `digest_only` is true.
    fn display_existing_content(
        &mut self,
        resolved: &Path,
        stat: &Stat,
        secret: bool,
        digest_only: bool,
    ) -> Result<Value, ModuleError> {
        if stat.size <= MAX_DISPLAYED_BYTES && !digest_only {
            return Ok(self
                .read(resolved)?
                .map_or(Value::Null, |bytes| display_content(&bytes, secret)));
        }
        Ok(display_digest(
            &self.digest(resolved, digest::CONTENT_ALGORITHM)?.unwrap_or_default(),
            stat.size,
            secret,
        ))
    }
}

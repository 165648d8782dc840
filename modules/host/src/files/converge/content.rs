//! Compares a regular file with its desired content, and decides how a change shows that content.

use super::steps::state_name;
use crate::files::content::RedactedText;
use crate::files::content::wanted::{
    AS_DECLARED, MAX_DISPLAYED_BYTES, Written, describe_by_digest, shown_bytes, shown_digest,
    shown_path,
};
use crate::files::perform::{Step, StepAction};
use crate::files::prediction::expected::PartialContentDiff;
use crate::files::{Content, Desired, FileKind, Files, Stat};
use crate::formats::digest;
use crate::large_content::MAX_IN_MEMORY_BYTES;
use protocol::change::{Action, Change, Partial};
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
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, desired.follow)?;
        let before = self.stat_resolved_or_unknown(&at)?;
        match &before {
            None => self.require_directory(path, &at)?,
            Some(Stat { kind: FileKind::File | FileKind::Link, .. }) => {}
            Some(other) => {
                return Err(ModuleError::failed(format!(
                    "cannot write {}: it is a {}",
                    path.display(),
                    other.kind.word()
                )));
            }
        }
        let old = before.as_ref().filter(|stat| stat.kind == FileKind::File);
        let secret =
            desired.secret || self.host.secret || old.is_some() && self.host.holds_secret(path);
        let mut attributes = self.attributes(&at, desired, old, FileKind::File)?;
        let action = if before.is_some() { Action::Update } else { Action::Create };
        let mut change = Change::new(action, "file", shown_path(path));
        if old.is_none() {
            change = change.field("state", state_name(before.as_ref()), "file");
        }
        let mut operation = StepAction::SetAttributes { is_link: false };
        if old.is_none_or(|stat| !self.has_same_content(&at, stat, content)) {
            let written = match content {
                Content::Bytes(bytes) => Written::Here(bytes.clone()),
                Content::Blob(hash)
                    if let Some(size) = desired
                        .brief
                        .filter(|_| !self.host.live && !self.host.task.is_replayed) =>
                {
                    Written::Sent { hash: hash.clone(), size }
                }
                // The ledger stores only the hash, so the content can be compared but not
                // displayed.
                Content::Blob(_) if self.host.task.is_replayed => Written::Here(Vec::new().into()),
                Content::Blob(hash) => {
                    match self.host.content_at_most(hash, MAX_IN_MEMORY_BYTES as u64)? {
                        Ok(bytes) => Written::Here(bytes),
                        Err(size) => Written::Sent { hash: hash.clone(), size },
                    }
                }
            };
            let has_only_hash = self.host.task.is_replayed && matches!(content, Content::Blob(_));
            let partial_diff = match (&written, old) {
                _ if has_only_hash => None,
                (Written::Here(bytes), Some(stat)) => {
                    self.partial_content_diff(&at, stat, bytes)?
                }
                _ => None,
            };
            let (shown_before, edited_lines) = match (partial_diff, old) {
                (Some((before, edited_lines)), _) => (before, edited_lines),
                (None, Some(_)) if has_only_hash => (Value::str("(changed)"), None),
                (None, Some(stat)) => {
                    (self.shown_content(&at, stat, secret, desired.brief.is_some())?, None)
                }
                (None, None) => (Value::Null, None),
            };
            let after = match &written {
                _ if has_only_hash => Value::str(AS_DECLARED),
                Written::Here(bytes) if desired.brief.is_some() && edited_lines.is_none() => {
                    describe_by_digest(bytes, secret)
                }
                Written::Here(_) if edited_lines.is_some() => {
                    shown_bytes(edited_lines.as_deref().unwrap_or_default(), secret)
                }
                Written::Here(bytes) if desired.packed && old.is_none() => {
                    describe_by_digest(bytes, secret)
                }
                Written::Here(bytes) => shown_bytes(bytes, secret),
                Written::Sent { hash, size } => shown_digest(hash, *size, secret),
            };
            let (shown_before, after) = self.with_redacted_texts(
                &at,
                old,
                &written,
                secret && edited_lines.is_none() && !has_only_hash,
                (shown_before, after),
            )?;
            change = change.field("content", shown_before, after);
            if edited_lines.is_some() {
                change.fields.iter_mut().for_each(|field| field.partial = Some(Partial::Lines));
            }
            operation = StepAction::Write(written);
            self.adjust_for_unprivileged_user(&at, &mut attributes, desired);
        }
        let change =
            self.with_attributes(change, &at, old, &attributes, FileKind::File, desired)?;
        Ok(if change.fields.is_empty() {
            Vec::new()
        } else {
            vec![Step { at, change, operation, attributes }]
        })
    }

    /// Attaches the redacted texts from `set_redacted_content` to a secret file's before and after
    /// values, if they match the content being written.
    fn with_redacted_texts(
        &mut self,
        at: &Path,
        old: Option<&Stat>,
        written: &Written,
        is_secret: bool,
        (before, after): (Value, Value),
    ) -> Result<(Value, Value), ModuleError> {
        let Written::Here(bytes) = written else { return Ok((before, after)) };
        if !is_secret
            || self.host.memory.module_run.get::<RedactedText>().is_none()
            || old.is_some_and(|stat| stat.size > MAX_DISPLAYED_BYTES)
        {
            return Ok((before, after));
        }
        let existing = if old.is_some() { self.read(at)? } else { None };
        let redacted = self.host.memory.module_run.get::<RedactedText>();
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
    fn has_same_content(&mut self, at: &Path, stat: &Stat, content: &Content) -> bool {
        match content {
            Content::Bytes(bytes) if stat.size != bytes.len() as u64 => false,
            Content::Bytes(bytes) if bytes.len() > MAX_IN_MEMORY_BYTES => {
                let mut pieces =
                    bytes.chunks(COMPARE_CHUNK_BYTES).zip((0..).step_by(COMPARE_CHUNK_BYTES));
                pieces.all(|(piece, from)| {
                    self.part(at, from, COMPARE_CHUNK_BYTES as u64)
                        .is_ok_and(|found| found == piece)
                })
            }
            Content::Bytes(bytes) => {
                self.read_large(at).is_ok_and(|found| found.as_ref() == Some(bytes))
            }
            Content::Blob(hash) => self
                .digest(at, digest::CONTENT)
                .is_ok_and(|found| found.is_some_and(|f| f.eq_ignore_ascii_case(hash))),
        }
    }

    /// Returns the before and after content to display, if only part of the existing file is known.
    fn partial_content_diff(
        &mut self,
        at: &Path,
        stat: &Stat,
        after: &[u8],
    ) -> Result<Option<PartialContentDiff>, ModuleError> {
        let known = if self.host.guesses.is_some() && stat.size <= MAX_IN_MEMORY_BYTES as u64 {
            self.known_partial_content(at)?
        } else {
            None
        };
        Ok(known.and_then(|known| self.partial_content_for_display(at, &known, after)))
    }

    /// Returns an existing file's content for a diff: its text, or its digest if it is large,
    /// binary or secret, or if `digest_only` is true.
    fn shown_content(
        &mut self,
        at: &Path,
        stat: &Stat,
        secret: bool,
        is_brief: bool,
    ) -> Result<Value, ModuleError> {
        if stat.size <= MAX_DISPLAYED_BYTES && !is_brief {
            return Ok(self.read(at)?.map_or(Value::Null, |bytes| shown_bytes(&bytes, secret)));
        }
        Ok(shown_digest(&self.digest(at, digest::CONTENT)?.unwrap_or_default(), stat.size, secret))
    }
}

//! Rewrites whole files, with validation, backups and symlink resolution.

use crate::Host;
use crate::files::metadata::context::PART_NAMES;
use crate::files::{Content, DesiredPath, Entry, FileKind};
use crate::large_content::LargeContent;
use formats::digest;
use protocol::change::{Action, Field};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::{Path, PathBuf};

const ATTRIBUTES_CHANGED_MESSAGE: &str = "ownership, perms or SE linux context changed";

impl Host {
    /// Follows `path` if its last component is a symlink, even a dangling one.
    pub fn follow_symlink(&mut self, path: &Path) -> Result<PathBuf, ModuleError> {
        match self.files().stat(path)? {
            Some(stat) if stat.kind == FileKind::Link => {
                let target = self.files().resolve_symlinks(path)?;
                self.files().record_link_aliases(path, true);
                self.task.requested_paths.insert(target.clone(), path.to_path_buf());
                Ok(target)
            }
            _ => Ok(path.to_path_buf()),
        }
    }

    /// Writes `content` to the file at `path`, with the attributes of `desired`. If the content
    /// differs, it is validated first and, if `backup` is true, the old file is backed up. Returns
    /// the backup's path.
    pub fn write_file(
        &mut self,
        path: &Path,
        content: Content,
        desired: DesiredPath,
        backup: bool,
        validate: Option<&str>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        let backup_path =
            match (backup || validate.is_some()) && self.content_differs(path, &content)? {
                true => self.validate_and_back_up(path, &content, &desired, backup, validate)?,
                false => None,
            };
        self.files()
            .converge(path, &DesiredPath { entry: Some(Entry::File(content)), ..desired })?;
        Ok(backup_path)
    }

    /// Writes a file with the content that `generate` returns. The recorded change names the
    /// program `generator` instead of showing that content. A plan uses a placeholder and does not
    /// call `generate`. Returns the backup's path, if one was made.
    pub fn write_generated(
        &mut self,
        path: &Path,
        desired: DesiredPath,
        backup: bool,
        generator: &str,
        generate: impl FnOnce(&mut Host) -> Result<Vec<u8>, ModuleError>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        let mut content = LargeContent::default();
        let has_run = self.run_if_live(|host| {
            content = generate(host)?.into();
            Ok(())
        })?;
        if !has_run {
            content = "(known after apply)\n".into();
            self.set_planned_state("made file", &path.display().to_string(), Value::Bool(true));
        }
        self.with_hidden_content(&format!("(made by {generator})"), |host| {
            host.write_file(path, Content::of(content), desired, backup, None)
        })
    }

    /// Runs `write` so that its changes show `placeholder` instead of file content, both in plans
    /// and when an apply checks them.
    pub fn with_hidden_content<T>(
        &mut self,
        placeholder: &str,
        write: impl FnOnce(&mut Host) -> T,
    ) -> T {
        let first_change = self.changes().len();
        self.set_content_placeholder(Some(placeholder.to_owned()));
        let result = write(self);
        self.set_content_placeholder(None);
        self.redact_content_from(first_change, placeholder);
        result
    }

    /// Rolls a file back to the content `before`, or removes it if that is `None`, after the new
    /// content turned out to be invalid. Does nothing in a plan.
    pub fn roll_back_file(
        &mut self,
        path: &Path,
        before: Option<LargeContent>,
    ) -> Result<(), ModuleError> {
        let entry = before.map_or(Entry::Absent, |content| Entry::File(Content::of(content)));
        if self.is_live() {
            self.without_review(|host| {
                host.files().converge(
                    path,
                    &DesiredPath { entry: Some(entry), follow: true, ..DesiredPath::default() },
                )
            })?;
        }
        Ok(())
    }

    /// Returns true if a program will generate this file during apply, so that the plan does not
    /// know its content.
    pub fn is_generated_during_apply(&mut self, path: &Path) -> bool {
        self.planned_state("made file", &path.display().to_string()).is_some()
            && !matches!(self.files().stat(path), Ok(None))
    }

    /// Appends Ansible's `ownership, perms or SE linux context changed` to an edit's message if a
    /// recorded update changes mode, owner, group, attributes or context.
    pub fn append_attributes_message(&self, message: String) -> String {
        let is_attribute = |field: &Field| {
            matches!(field.name.as_str(), "mode" | "owner" | "group" | "attributes")
                || PART_NAMES.contains(&field.name.as_str())
        };
        let changed = self.changes().iter().any(|change| {
            change.action == Action::Update && change.fields.iter().any(is_attribute)
        });
        match (changed, message.is_empty()) {
            (false, _) => message,
            (true, true) => ATTRIBUTES_CHANGED_MESSAGE.to_string(),
            (true, false) => format!("{message} and {ATTRIBUTES_CHANGED_MESSAGE}"),
        }
    }

    /// Returns true unless `path` is a regular file with this content.
    fn content_differs(&mut self, path: &Path, content: &Content) -> Result<bool, ModuleError> {
        if self.files().stat_followed(path)?.is_none_or(|stat| stat.kind != FileKind::File) {
            return Ok(true);
        }
        Ok(match content {
            Content::Bytes(bytes) => self.files().read_large(path)?.as_ref() != Some(bytes),
            Content::Blob(hash) => {
                match self.files().digest(path, digest::CONTENT_ALGORITHM) {
                    // A plan can show the new content without knowing the old.
                    Err(ModuleError::Unknown(_)) if self.allows_assumptions() => true,
                    digest => digest?.as_ref() != Some(hash),
                }
            }
        })
    }

    /// Validates the new content and backs up the existing file, if requested. Returns the backup's
    /// path, if one was made.
    fn validate_and_back_up(
        &mut self,
        path: &Path,
        content: &Content,
        desired: &DesiredPath,
        backup: bool,
        validate: Option<&str>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        if let Some(validate) = validate {
            let bytes = match content {
                Content::Bytes(bytes) => bytes.clone(),
                Content::Blob(hash) => self.fetch_content(hash)?,
            };
            let current = self.files().stat_followed(path)?.map_or(0o644, |stat| stat.mode);
            let mode = desired.mode.as_ref().map_or(current, |it| it.apply(current, false, 0o022));
            self.files().validate_as(path, mode, &bytes, validate)?;
            self.forget_recent_paths();
        }
        if backup && self.files().stat_followed(path)?.is_some() {
            return self.files().backup(path).map(Some);
        }
        Ok(None)
    }
}

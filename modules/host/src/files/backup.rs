//! Support for the `backup` and `validate` options of modules that write files.

use super::metadata::{default_acl, xattrs};
use super::system::{self, Attributes, io_failure};
use super::{DesiredPath, FileKind, Files, Stat};
use crate::Host;
use crate::command::{Command, split_words};
use crate::overlay::{Node, NodeKind};
use crate::state_files::private_directory::PrivateDirectory;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::SystemTime;

static BACKUP_COUNT: AtomicU32 = AtomicU32::new(0);

impl Host {
    /// Converts a backup's path to a return value. It is unknown in a plan, because the name
    /// includes the time and process ID of the apply.
    pub fn backup_file_value(&self, backup: &Path) -> Value {
        if self.is_live() {
            backup.display().to_string().into()
        } else {
            Value::unknown("the name of the backup file")
        }
    }

    /// Adds the return value `backup_file` if a backup was made.
    pub fn with_backup_file(&self, outcome: Outcome, backup: Option<PathBuf>) -> Outcome {
        backup.into_iter().fold(outcome, |outcome, backup| {
            outcome.with("backup_file", self.backup_file_value(&backup))
        })
    }
}

impl Files<'_> {
    /// Copies `path` to `NAME.NUMBER.DATE~` (UTC) in the same directory and returns the new path,
    /// like Ansible's `backup`. No change is recorded, because the name differs on every run.
    ///
    /// # Errors
    /// Fails if `path` is not a file or cannot be copied.
    pub fn backup(&mut self, path: &Path) -> Result<PathBuf, ModuleError> {
        self.require_same_directory(path)?;
        let resolved = self.resolve(path, true)?;
        let Some(stat) =
            self.stat_resolved_or_unknown(&resolved)?.filter(|stat| stat.kind == FileKind::File)
        else {
            return Err(ModuleError::failed(format!(
                "cannot back up {}: it is not a file",
                path.display()
            )));
        };
        let now =
            SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        let backup_path = unused_backup_path(&resolved, now, &BACKUP_COUNT);
        let content = self.read_large(&resolved)?.unwrap_or_default();
        let (uid, gid, mode) = (stat.uid, stat.gid, stat.mode);
        let mut attributes = Attributes {
            uid,
            gid,
            mode,
            times: (Some(stat.times.0), Some(stat.times.1)),
            in_place: false,
            flags: None,
            is_sparse: false,
        };
        self.adjust_for_unprivileged_user(&resolved, &mut attributes, &DesiredPath::default());
        if self.host.live {
            self.host.require_approval()?;
            let mut kept = self.xattrs_to_keep(&resolved, &attributes)?;
            // An outdated program must not stay privileged.
            kept.remove(xattrs::CAPABILITIES);
            let is_secret = self.host.writes_secret || self.host.holds_secret(&resolved);
            let was_secret = std::mem::replace(&mut self.host.writes_secret, is_secret);
            let watched = self.host.before_path_change(&backup_path, true, false);
            self.host.writes_secret = was_secret;
            let result = system::replace(&backup_path, &content, &attributes, &kept);
            self.host.after_path_change(watched);
            result.map_err(|e| io_failure("back up", path, &e))?;
        } else {
            let Attributes { uid, gid, mode, .. } = attributes;
            let node = Node {
                kind: NodeKind::File(content),
                mode,
                uid,
                gid,
                times: (stat.times.0, stat.times.1),
                flags: None,
                assumed: None,
            };
            self.host.overlay.insert(backup_path.clone(), node);
        }
        Ok(backup_path)
    }

    /// Returns the mode for a copy that omits the file's ACL. With an ACL, the group bits are the
    /// mask for all its entries instead of the owning group's permissions.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn mode_without_acl(&mut self, path: &Path, stat: &Stat) -> Result<u32, ModuleError> {
        let mode = stat.mode;
        if stat.kind == FileKind::Link {
            return Ok(mode);
        }
        let acl = xattrs::read(&self.resolve(path, true)?, xattrs::ACCESS_ACL);
        let group = acl.and_then(|acl| default_acl::permissions(&acl, default_acl::GROUP_TAG));
        Ok(group.map_or(mode, |group| mode & !0o070 | mode & group << 3))
    }

    /// Writes a file as part of a change that is recorded elsewhere, preserving its metadata.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn write_unrecorded(&mut self, path: &Path, content: &[u8]) -> Result<(), ModuleError> {
        let resolved = self.resolve(path, true)?;
        let before = self.stat_resolved(&resolved)?;
        let attributes = self.final_attributes(
            &resolved,
            &DesiredPath::default(),
            before.as_ref(),
            FileKind::File,
        )?;
        self.host.require_approval()?;
        let mut kept = self.xattrs_to_keep(&resolved, &attributes)?;
        if before.is_none() {
            kept.extend(
                self.initial_context(&resolved, FileKind::File)?.to_text().map(xattrs::label),
            );
        }
        self.host.before_path_change(&resolved, true, false);
        system::write(&resolved, content, &attributes, &kept)
            .map_err(|e| io_failure("write", path, &e))
    }

    /// Writes `content` to a private temporary file and runs `validate` with `%s` replaced by its
    /// path. This also runs in plans, since the file is temporary. A plan ignores a rejection if
    /// earlier tasks would change the host, because they may create something that the validator
    /// needs.
    ///
    /// # Errors
    /// Fails if the validator exits with a non-zero code, or `validate` contains no `%s`.
    pub fn validate(&mut self, content: &[u8], validate: &str) -> Result<(), ModuleError> {
        self.validate_as(Path::new("validate"), 0o600, content, validate)
    }

    /// Like [`Files::validate`], with the file name of `destination` and this mode. A validator may
    /// need the extension, or execute the file.
    pub(crate) fn validate_as(
        &mut self,
        destination: &Path,
        mode: u32,
        content: &[u8],
        validate: &str,
    ) -> Result<(), ModuleError> {
        if !validate.contains("%s") {
            return Err(Failure::new(format!(
                "`validate` must contain %s, a placeholder for the file to check: {validate}"
            ))
            .with("msg", format!("validate must contain %s: {validate}"))
            .into());
        }
        let argv = split_words(validate).map_err(|why| {
            ModuleError::failed(format!("Invalid command syntax of `validate`: {why}: {validate}"))
        })?;
        let directory = PrivateDirectory::for_programs()?;
        let file = directory.path().join(destination.file_name().unwrap_or("validate".as_ref()));
        // The validator runs as the file's owner, who may not be its final owner.
        let permissions = Permissions::from_mode(mode & 0o777 | 0o400);
        let written =
            fs::write(&file, content).and_then(|()| fs::set_permissions(&file, permissions));
        written.map_err(|e| io_failure("write", &file, &e))?;
        let file_path = file.display().to_string();
        let command = Command::new(argv.iter().map(|word| word.replace("%s", &file_path)));
        let result = self.host.query(&command).and_then(|output| {
            output.require_success(&format!("`{validate}` rejected the new content"))
        });
        if !self.host.live && !self.host.overlay.is_pristine() {
            return Ok(());
        }
        result.map(drop)
    }
}

/// Returns a new path for a backup of `file`.
///
/// Ansible's names contain a process ID, which differs for each task. One agent runs many tasks in
/// a second, so it counts up from its own ID. Another agent may already have used such a number.
fn unused_backup_path(file: &Path, seconds: u64, count: &AtomicU32) -> PathBuf {
    loop {
        let number = std::process::id().wrapping_add(count.fetch_add(1, Ordering::Relaxed));
        let mut name = file.file_name().unwrap_or_default().to_os_string();
        name.push(format!(".{number}.{}~", backup_timestamp(seconds)));
        let path = file.with_file_name(name);
        // Writing the backup reports any error other than a missing file.
        if path.symlink_metadata().is_err() {
            return path;
        }
    }
}

/// Formats seconds since 1970 as, for example, `2026-01-31@23:59:59`.
fn backup_timestamp(seconds: u64) -> String {
    let time = jiff::Timestamp::from_second(seconds.cast_signed()).unwrap_or_default();
    time.strftime("%F@%T").to_string()
}

#[cfg(test)]
mod tests {
    use super::{AtomicU32, unused_backup_path};
    use crate::records::secret_files::original_of_backup;

    #[test]
    fn skips_the_name_of_another_agents_backup() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("app.conf");
        let first = unused_backup_path(&file, 0, &AtomicU32::new(0));
        std::fs::write(&first, "original").unwrap();
        let second = unused_backup_path(&file, 0, &AtomicU32::new(0));
        assert_ne!(first, second);
        assert_eq!(original_of_backup(&second), Some(file));
    }

    #[test]
    fn dates() {
        for (seconds, text) in [
            (0, "1970-01-01@00:00:00"),
            (951_782_400, "2000-02-29@00:00:00"),
            (1_735_689_599, "2024-12-31@23:59:59"),
            (1_735_689_600, "2025-01-01@00:00:00"),
        ] {
            assert_eq!(super::backup_timestamp(seconds), text);
        }
    }
}

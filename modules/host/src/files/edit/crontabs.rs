//! Reads and writes crontabs: users' crontabs through the `crontab` program, and the files in
//! `/etc/cron.d`.

use crate::files::{Content, DesiredPath, Entry, Mode, encoding};
use crate::overlay::creators::HostObject;
use crate::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::name_service::{self, Key};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::{Path, PathBuf};

const KIND: &str = Kind::Crontab.name();
/// Where the implementations of cron keep the users' crontabs.
const SPOOL_DIRECTORIES: [&str; 3] =
    ["/var/spool/cron/crontabs", "/var/spool/cron/tabs", "/var/spool/cron"];

/// Identifies a crontab.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Crontab {
    /// A user's crontab. `None` means the current user.
    User(Option<String>),
    /// A cron file, in which each entry names its user.
    File(PathBuf),
}

impl Crontab {
    fn command(user: Option<&str>, option: &str) -> Command {
        let user = user.iter().flat_map(|u| ["-u", u]);
        Command::new(["crontab"].into_iter().chain(user).chain([option]))
    }

    pub(crate) fn resource_name(user: Option<&str>) -> String {
        user.map_or_else(|| format!("uid {}", rustix::process::geteuid().as_raw()), str::to_string)
    }
}

impl Host {
    /// Returns the text of a crontab, decoded with [`encoding::decode_lossless`]. Returns an empty
    /// string if the crontab does not exist.
    pub fn read_crontab(&mut self, table: &Crontab) -> Result<String, ModuleError> {
        match table {
            Crontab::File(path) => {
                let bytes = self.files().read(path)?.unwrap_or_default();
                Ok(encoding::decode_lossless(&bytes))
            }
            Crontab::User(user) => {
                if let Some(text) =
                    self.planned_state(KIND, &Crontab::resource_name(user.as_deref()))
                {
                    return Ok(text.to_string());
                }
                if let Some(file) = self.replaced_spool_file(user.as_deref()) {
                    return Ok(without_header(&self.read_crontab(&Crontab::File(file))?));
                }
                match self.query(&Crontab::command(user.as_deref(), "-l")) {
                    Ok(output) if output.success() => {
                        Ok(without_header(&encoding::decode_lossless(&output.stdout)))
                    }
                    Ok(output) => self.require_missing_crontab(output).map(|()| String::new()),
                    Err(error) => match self.pending_creator(HostObject::Program("crontab")) {
                        Some(why) => Err(ModuleError::Unknown(format!("the crontab ({why})"))),
                        None => Err(error),
                    },
                }
            }
        }
    }

    /// Returns the file behind a user's crontab, if an earlier task of a plan writes or removes it.
    fn replaced_spool_file(&mut self, user: Option<&str>) -> Option<PathBuf> {
        if self.is_live() {
            return None;
        }
        let own_name = || name_service::user(Key::Id(rustix::process::geteuid().as_raw()));
        let user = user.map(str::to_owned).or_else(|| Some(own_name()?.name))?;
        // Only root can look into these directories, or change them.
        let mut files = SPOOL_DIRECTORIES.iter().map(|directory| Path::new(directory).join(&user));
        files.find(|file| self.files().is_replaced_in_plan(file).unwrap_or(false))
    }

    /// Sets a crontab's content to `text`, encoded with `encoding::restored`. A cron file is
    /// removed if the text is blank. Returns the backup's path, if one was made.
    pub fn converge_crontab(
        &mut self,
        table: &Crontab,
        text: &str,
        backup: bool,
    ) -> Result<Option<PathBuf>, ModuleError> {
        let before = self.read_crontab(table)?;
        if before == text {
            return Ok(None);
        }
        let backup_path = if backup { self.back_up_crontab(&before)? } else { None };
        match table {
            Crontab::File(path) => {
                let entry = match text.trim().is_empty() {
                    true => Entry::Absent,
                    false => Entry::File(Content::of(encoding::to_raw_bytes(text))),
                };
                let is_new = self.files().stat_followed(path)?.is_none() && !text.trim().is_empty();
                let mode =
                    is_new.then_some(Mode::Bits(if self.writes_secret { 0o600 } else { 0o644 }));
                self.files().converge(
                    path,
                    &DesiredPath {
                        entry: Some(entry),
                        mode,
                        follow: true,
                        ..DesiredPath::default()
                    },
                )?;
            }
            Crontab::User(user) => self.install_crontab(user.as_deref(), &before, text)?,
        }
        Ok(backup_path)
    }

    /// Removes a user's empty crontab. This does not affect what cron runs, so no change is
    /// recorded.
    pub(crate) fn remove_empty_crontab(&mut self, table: &Crontab) -> Result<(), ModuleError> {
        let Crontab::User(user) = table else { return Ok(()) };
        // The command fails if there is no crontab, which is harmless.
        self.without_review(|host| host.run_mutating(&Crontab::command(user.as_deref(), "-r")))
            .map(drop)
    }

    fn install_crontab(
        &mut self,
        user: Option<&str>,
        before: &str,
        text: &str,
    ) -> Result<(), ModuleError> {
        if let Some(user) = user
            && self.account_lookup().require_uid(user)? != rustix::process::geteuid().as_raw()
        {
            self.record_root_required(|| format!("change the crontab of {user}"));
        }
        let name = Crontab::resource_name(user);
        let action = if before.is_empty() { Action::Create } else { Action::Update };
        let mut change = Change::new(action, Kind::Crontab, &*name).field(
            "content",
            encoding::escape_for_display(before),
            encoding::escape_for_display(text),
        );
        // Only its owner can read a crontab.
        change.is_private = true;
        self.withhold_private_text(&mut change, true);
        self.record_change(change);
        if !self.is_live() {
            self.overlay().set_state(KIND, &name, Value::str(text));
            return Ok(());
        }
        let command =
            Command { stdin: Some(encoding::to_raw_bytes(text)), ..Crontab::command(user, "-") };
        if let Some(output) = self.run_mutating(&command)?.filter(|o| !o.success()) {
            let failure = Failure::new(format!(
                "Failed to install new cronfile: {}",
                output.stderr_text().trim()
            ));
            let failure = failure
                .with("rc", output.code)
                .with("stdout", output.stdout_text())
                .with("stderr", output.stderr_text());
            return Err(failure.into());
        }
        if self.read_crontab(&Crontab::User(user.map(str::to_string)))? != text {
            return Err(ModuleError::failed(format!(
                "the crontab of {name} did not converge, though crontab reported no error"
            )));
        }
        Ok(())
    }

    /// Writes the old text to a temporary file outside the directories that cron reads, and returns
    /// its path, or `None` in a plan. Like other backups, it is not recorded as a change.
    fn back_up_crontab(&mut self, text: &str) -> Result<Option<PathBuf>, ModuleError> {
        if !self.is_live() {
            return Ok(None);
        }
        let recorded = self.changes.pending.len();
        self.require_approval()?;
        let path = self.without_review(|host| {
            host.create_temporary(&std::env::temp_dir(), "crontab", "", false)
        })?;
        self.changes.pending.truncate(recorded);
        if let Some(path) = &path {
            std::fs::write(path, encoding::to_raw_bytes(text)).map_err(|e| {
                ModuleError::failed(format!("cannot write {}: {e}", path.display()))
            })?;
        }
        Ok(path)
    }
}

/// Returns true if a line of a crontab is a job, or a job that is commented out.
pub fn is_job_line(line: &str) -> bool {
    let text = line.trim_start();
    let starts_schedule =
        |text: &str| text.starts_with(|c: char| c.is_ascii_digit() || "*@~".contains(c));
    let Some(comment) = text.strip_prefix('#') else {
        // Cronie does not log a job that starts with a dash.
        return starts_schedule(text.trim_start_matches('-'));
    };
    // Prose can start with a number too.
    let words: Vec<&str> = comment.split_whitespace().collect();
    match words.as_slice() {
        [first, _, ..] if first.starts_with('@') => true,
        [minute, hour, day, _, _, _, ..] => {
            [minute, hour, day].iter().all(|it| starts_schedule(it))
        }
        _ => false,
    }
}

/// Strips the header lines that some versions of cron prepend, which would otherwise accumulate.
fn without_header(text: &str) -> String {
    let is_header = |line: &str| {
        line.starts_with("# DO NOT EDIT THIS FILE - edit the master and reinstall.")
            || (line.starts_with("# (/tmp/") && line.contains(" installed on "))
            || (line.starts_with("# (") && line.contains("Cron version"))
    };
    text.split_inclusive('\n')
        .enumerate()
        .filter(|(at, line)| *at > 2 || !is_header(line))
        .map(|(_, line)| line)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers() {
        let text = "# DO NOT EDIT THIS FILE - edit the master and reinstall.\n# (/tmp/crontab.x installed on Mon)\n# (Cron version -- $Id$)\nA=b\n";
        assert_eq!(without_header(text), "A=b\n");
        assert_eq!(without_header("# (mine)\n"), "# (mine)\n");
    }
}

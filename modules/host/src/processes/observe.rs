//! Runs commands in a sandbox during a plan with `--observe`, and decides whether the apply will get
//! the same result.

mod volatility;

use crate::Host;
use crate::command::{Command, Output};
use crate::overlay::Overlay;
use crate::overlay::footprint::Read;
use crate::overlay::influence::Extent;
use crate::state_files::private_directory::PrivateDirectory;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use sandbox::{Access, Hindrance, Observation, Options};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How far the clock is set ahead for a command's second run: a day, an hour, a minute and a second.
const CLOCK_OFFSET: Duration = Duration::from_secs(90_061);

/// The time for a command that is observed only to find out whether it changes anything.
const UNUSED_RESULT_TIMEOUT: Duration = Duration::from_secs(2);

/// What systemd's answers depend on, apart from the state of its units.
const UNIT_DIRECTORIES: [&str; 5] =
    ["/etc/init.d", "/etc/systemd", "/lib/systemd", "/run/systemd", "/usr/lib/systemd"];

/// Parts of the names of the unit properties that may hold secrets.
const SECRET_UNIT_SETTINGS: [&str; 5] =
    ["Credential", "Environment", "ExecReload", "ExecStart", "ExecStop"];

impl Host {
    /// Restores the overlay from before a task with `changed_when: false`, but keeps the writes that
    /// observing its command has revealed.
    pub fn restore_overlay_after_read_only_task(&mut self, overlay: Overlay) {
        self.overlay = overlay;
        self.overlay.pending.undeclared_writes.extend(self.task.observed_writes.iter().cloned());
    }

    /// Returns true if the sandbox has stopped the current module run's command at a write.
    pub fn has_observed_write(&self) -> bool {
        !self.task.observed_writes.is_empty()
    }

    /// Like `run_and_record`, for the command that a task names, whose result has `reported_line` as
    /// `cmd`. A plan returns its output if it can observe the command.
    pub fn run_task_command(
        &mut self,
        command: &Command,
        reported_line: &Value,
    ) -> Result<Option<Output>, ModuleError> {
        if !self.observes_command() {
            return self.run_and_record(command);
        }
        self.require_startable(command)?;
        let line = command.command_line();
        let Some(output) = self.observe(command, reported_line, &line) else {
            return self.run_and_record(command);
        };
        // The command has no effects for later tasks to allow for.
        self.record_change(Change::new(Action::Run, Kind::Command, line));
        Ok(Some(output))
    }

    pub(crate) fn observes_command(&self) -> bool {
        !self.live && self.run.observes_command
    }

    /// Returns the output that the apply will get from a command, or warns why it is unknown.
    /// `source` is the command's line or script.
    pub(crate) fn observe(
        &mut self,
        command: &Command,
        reported_line: &Value,
        source: &str,
    ) -> Option<Output> {
        let result = self.certain_output(command, reported_line, source);
        tracing::debug!(is_certain = result.is_ok(), "observed a command");
        result
            .map_err(|reason| {
                // Nobody expects a plan to have the result of a command that is meant to make changes.
                let is_expected = !self.run.is_declared_read_only
                    && (self.has_observed_write() || self.overlay.may_change_anything());
                if !self.is_result_unused() && !is_expected {
                    self.warn(format!("the command's result is known after apply: {reason}"));
                }
            })
            .ok()
    }

    fn certain_output(
        &mut self,
        command: &Command,
        reported_line: &Value,
        source: &str,
    ) -> Result<Output, String> {
        if self.overlay.may_change_anything() {
            return Err("an earlier task may change what it reads".into());
        }
        // The service that this query starts would still report the old time zone to the apply.
        if source.contains("timedatectl")
            && self.may_change_input(Path::new("/etc/localtime"), Extent::Path)
        {
            return Err("an earlier task may change /etc/localtime".into());
        }
        let (first, needs_scratch) = match self.run_sandboxed(command, false, Duration::ZERO) {
            Err(Hindrance::Write(path)) if self.is_default_temporary_file(&path, source) => {
                (self.run_sandboxed(command, true, Duration::ZERO), true)
            }
            result => (result, false),
        };
        let first = first.map_err(|why| self.handle_hindrance(&why, command, source))?;
        self.require_stable_inputs(&first, source)?;
        // Programs read the clock and random numbers whether or not their output depends on them.
        let second = self
            .run_sandboxed(command, needs_scratch, CLOCK_OFFSET)
            .map_err(|why| self.handle_hindrance(&why, command, source))?;
        if (first.code, &first.stdout, &first.stderr)
            != (second.code, &second.stdout, &second.stderr)
        {
            return Err("its output changes with time or from run to run".into());
        }
        self.require_stable_inputs(&second, source)?;
        if self.may_disclose_file(&first, reported_line, source) {
            return Err("its output may disclose a private file".into());
        }
        Ok(Output { code: first.code, stdout: first.stdout, stderr: first.stderr, cut: false })
    }

    /// Runs a command once. With `has_scratch`, its `TMPDIR` is a private directory.
    fn run_sandboxed(
        &self,
        command: &Command,
        has_scratch: bool,
        clock_offset: Duration,
    ) -> Result<Observation, Hindrance> {
        let mut process = crate::command::process_for(command, &self.programs.command_context())
            .or(Err(Hindrance::NotStarted))?;
        let defaults = Options::default();
        let limit = if self.is_result_unused() { UNUSED_RESULT_TIMEOUT } else { defaults.timeout };
        let timeout = self.time_left().map_or(limit, |left| left.min(limit));
        let options = Options { stdin: command.stdin.clone(), clock_offset, timeout, ..defaults };
        if !has_scratch {
            return sandbox::observe(process, &options);
        }
        let unavailable = || Hindrance::Unavailable("a scratch directory cannot be created".into());
        let directory = PrivateDirectory::new().map_err(|_| unavailable())?;
        let scratch = directory.path().canonicalize().map_err(|_| unavailable())?;
        process.env("TMPDIR", &scratch);
        let observation =
            sandbox::observe(process, &Options { scratch: Some(scratch.clone()), ..options })?;
        if scratch.read_dir().is_ok_and(|mut entries| entries.next().is_none()) {
            Ok(observation)
        } else {
            Err(Hindrance::Action("leave a temporary file behind"))
        }
    }

    /// Returns true if a command chose the name of a new file in its temporary directory, so that
    /// it would accept another directory.
    fn is_default_temporary_file(&self, path: &Path, source: &str) -> bool {
        let directory = PathBuf::from(self.env_var("TMPDIR").unwrap_or_else(|| "/tmp".into()));
        // A file without a name is opened through its directory.
        directory.canonicalize().is_ok_and(|directory| {
            path == directory
                || path.parent() == Some(&directory) && !is_named_or_present(path, source)
        })
    }

    /// Records where a hindered command writes, and returns the reason for the plan.
    fn handle_hindrance(
        &mut self,
        hindrance: &Hindrance,
        command: &Command,
        source: &str,
    ) -> String {
        if let Hindrance::Write(path) = hindrance {
            // It was stopped at its first write. A name of its own choice is a temporary file beside
            // the real target.
            let directory = path.parent().filter(|_| !is_named_or_present(path, source));
            self.task.observed_writes.push(directory.unwrap_or(path).to_path_buf());
            let working_dir = self.working_directory(command.cwd.as_deref());
            for named in super::effects::predict_for_command(&command.argv, &working_dir).paths {
                let resolved = self.files().resolve_symlinks(&named).unwrap_or(named);
                self.task.observed_writes.push(resolved);
            }
        }
        match hindrance.path() {
            // The command may have built this name from a secret.
            Some(path) if !is_named_or_present(path, source) => {
                let directory = path.ancestors().find(|at| at.exists()).unwrap_or(Path::new("/"));
                format!("it tried to create a file in {}", directory.display())
            }
            _ => hindrance.to_string(),
        }
    }

    fn may_change_input(&self, path: &Path, extent: Extent) -> bool {
        self.overlay.may_affect(Read::Input(path, extent)).is_some()
    }

    /// Fails with the reason if something that a command read may differ in the apply.
    fn require_stable_inputs(&self, seen: &Observation, source: &str) -> Result<(), String> {
        let changes_units =
            |directory: &&str| self.may_change_input(Path::new(directory), Extent::Tree);
        if seen.reads.contains_key(Path::new(sandbox::SYSTEMD_STATE))
            && UNIT_DIRECTORIES.iter().any(changes_units)
        {
            return Err("an earlier task may change a systemd unit".into());
        }
        // Every program reads the linker's cache, but this one prints it.
        if self.overlay.installs_packages()
            && seen.reads.keys().any(|path| path.ends_with("ldconfig"))
        {
            return Err("an earlier package may add a library".into());
        }
        let opened = seen
            .reads
            .iter()
            .filter(|(path, access)| **access == Access::Content && path.is_file());
        let opened: HashSet<_> = opened.filter_map(|(path, _)| path.file_name()).collect();
        for (path, access) in &seen.reads {
            let extent = if *access == Access::Entries { Extent::Entries } else { Extent::Path };
            // A search for a program or library tries other directories first.
            let is_found_elsewhere =
                !path.exists() && path.file_name().is_some_and(|name| opened.contains(name));
            if self.may_change_input(path, extent)
                || self.overlay.new_package_may_change(path, extent, is_found_elsewhere)
            {
                return Err(if is_named_or_present(path, source) {
                    format!("an earlier task may change {}", path.display())
                } else {
                    "an earlier task may create a file that it looks for".into()
                });
            }
        }
        volatility::volatile_source(seen, source)
            .map_or(Ok(()), |what| Err(format!("it depends on {what}")))
    }

    /// Returns true if a command has printed anything after reading a file that reports hide. It may have
    /// encoded that file in any way.
    /// Such output is unknown instead of redacted, because the apply would not redact it, and a saved
    /// plan compares secret and plain values differently.
    fn may_disclose_file(
        &mut self,
        seen: &Observation,
        reported_line: &Value,
        source: &str,
    ) -> bool {
        let output =
            String::from_utf8_lossy(&[&seen.stdout[..], &seen.stderr].join(&b'\n')).into_owned();
        let stdout = Value::str(String::from_utf8_lossy(&seen.stdout));
        let mut returns =
            Map::from_iter([("cmd".into(), reported_line.clone()), ("stdout".into(), stdout)]);
        self.redact_output(&mut returns);
        let is_redacted = returns.values().skip(1).any(Value::has_secret) && seen.stderr.is_empty();
        if is_redacted || output.trim().is_empty() {
            return false;
        }
        // systemd has read the unit's file on the command's behalf.
        let shows_setting = |word: &&str| output.contains(word) || source.contains(word);
        if seen.reads.contains_key(Path::new(sandbox::SYSTEMD_STATE))
            && SECRET_UNIT_SETTINGS.iter().any(shows_setting)
        {
            return true;
        }
        let mut files = seen.reads.iter().filter(|(path, access)| {
            **access == Access::Content && !path.starts_with("/proc") && path.is_file()
        });
        // The sandbox reports resolved paths.
        let project = self.run.project_directory.as_ref().and_then(|it| it.canonicalize().ok());
        files.any(|(path, _)| {
            // The copy of a task's script is private, but its text is not.
            let is_source =
                || std::fs::read(path).is_ok_and(|text| source.as_bytes().ends_with(&text));
            self.holds_secret(path)
                || self.is_private_beyond(path, project.as_deref()) && !is_source()
        })
    }
}

/// Returns true if a path exists or `source` contains its name, so that a message may name it.
fn is_named_or_present(path: &Path, source: &str) -> bool {
    path.symlink_metadata().is_ok()
        || path.file_name().and_then(|name| name.to_str()).is_some_and(|name| source.contains(name))
}

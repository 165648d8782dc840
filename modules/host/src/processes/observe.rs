//! Runs a task's command in a sandbox during a plan, and decides how far the plan may rely on its
//! answer: it is certain, only expected, or unknown.

mod volatility;

use crate::Host;
use crate::command::{Command, Output};
use crate::overlay::Overlay;
use crate::overlay::footprint::{self, Read};
use crate::overlay::influence::{Extent, Influence};
use crate::state_files::private_directory::PrivateDirectory;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use sandbox::{Access, Hindrance, Observation, Options};
use std::cell::LazyCell;
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How far the clock is set ahead for a command's second run: a day, an hour, a minute and a second.
const CLOCK_OFFSET: Duration = Duration::from_secs(90_061);

/// The time for a command that is observed only to find out whether it changes anything.
const UNUSED_RESULT_TIMEOUT: Duration = Duration::from_secs(2);

const UNKNOWN_STEP_REASON: &str = "an earlier task may change what it reads";

/// What systemd's answers depend on, apart from the state of its units.
const UNIT_DIRECTORIES: [&str; 5] =
    ["/etc/init.d", "/etc/systemd", "/lib/systemd", "/run/systemd", "/usr/lib/systemd"];

/// Parts of the names of the unit properties that may hold secrets.
const SECRET_UNIT_SETTINGS: [&str; 5] =
    ["Credential", "Environment", "ExecReload", "ExecStart", "ExecStop"];

/// The directories of the files that a program writes for itself, even if it only answers a question.
const HOUSEKEEPING_DIRECTORIES: [&str; 3] = ["/run/lock", "/var/cache", "/var/log"];

/// What the sandbox has found out about the command of the current module run.
#[derive(Default)]
pub(crate) struct Findings {
    /// The paths at or below which it writes.
    writes: Vec<PathBuf>,
    /// True if it tried to write something else than its own log, lock or cache.
    changes_host: bool,
    /// True if it ran to its end.
    is_complete: bool,
    /// True if it did not, and may do more than read.
    may_hide_effects: bool,
    /// True if its answer may differ in the apply, or must not be shown.
    is_answer_expected: bool,
    answer_digest: Option<String>,
}

impl Host {
    /// Restores the overlay from before a task with `changed_when: false`, but keeps the writes that
    /// observing its command has revealed.
    pub fn restore_overlay_after_read_only_task(&mut self, overlay: Overlay) {
        self.overlay = overlay;
        let Findings { writes, may_hide_effects, .. } = &self.task.observed;
        self.overlay.pending.undeclared_writes.extend(writes.iter().cloned());
        self.overlay.pending.has_unobserved_query |= *may_hide_effects && !self.run.is_check_only;
    }

    /// Returns true if the sandbox has stopped the current module run's command at a change.
    pub fn has_observed_write(&self) -> bool {
        self.task.observed.changes_host
    }

    /// Returns true if the answer of the current module run's command may only decide conditions.
    pub fn is_answer_expected(&self) -> bool {
        self.task.observed.is_answer_expected
    }

    /// Returns the digest of that answer, if a plan may use it.
    pub fn answer_digest(&self) -> Option<&str> {
        self.task.observed.answer_digest.as_deref()
    }

    /// Like `run_and_record`, for the command that a task names, whose result has `reported_line` as
    /// `cmd`. A plan returns its output if it can observe the command.
    pub fn run_task_command(
        &mut self,
        command: &Command,
        reported_line: &Value,
    ) -> Result<Option<Output>, ModuleError> {
        if self.observes_command() {
            self.require_startable(command)?;
            let line = command.command_line();
            if let Some(output) = self.observe(command, reported_line, &line) {
                // The command has no effects for later tasks to allow for.
                self.record_change(Change::new(Action::Run, Kind::Command, line));
                return Ok(Some(output));
            }
        }
        if !self.live {
            let directory = self.working_directory(command.cwd.as_deref());
            if super::effects::may_modify(&command.argv, &directory) {
                self.record_unanswered_command();
            }
        }
        self.run_and_record(command)
    }

    /// Records that a plan has no answer from a command that may do more than read.
    pub(crate) fn record_unanswered_command(&mut self) {
        self.task.observed.may_hide_effects = !self.task.observed.is_complete;
    }

    pub(crate) fn observes_command(&self) -> bool {
        !self.live && self.run.observed_command.is_some()
    }

    /// Returns a command's answer, unless it is unknown. With `--observe`, a warning then gives the
    /// reason. `source` is the command's line or script.
    pub(crate) fn observe(
        &mut self,
        command: &Command,
        reported_line: &Value,
        source: &str,
    ) -> Option<Output> {
        let result = self.answer(command, reported_line, source);
        let is_expected = self.is_answer_expected();
        tracing::debug!(is_known = result.is_ok(), is_expected, "observed a command");
        result
            .map_err(|reason| {
                // Nobody expects a plan to have the result of a command that is meant to make changes.
                let is_obvious = !self.run.is_declared_read_only
                    && (self.has_observed_write() || self.overlay.may_change_anything());
                if self.observes() && !self.is_result_unused() && !is_obvious {
                    self.warn(format!("the command's result is known after apply: {reason}"));
                }
            })
            .ok()
    }

    fn answer(
        &mut self,
        command: &Command,
        reported_line: &Value,
        source: &str,
    ) -> Result<Output, String> {
        let settings = self.run.observed_command.clone().unwrap_or_default();
        let record = settings.owner.as_ref().zip(self.run.was_applied);
        let is_settled = LazyCell::new(|| {
            settings.may_expect_answer
                && record.is_some_and(|(owner, was_applied)| was_applied(owner))
        });
        let follows_unknown_step =
            settings.follows_unseen_step || self.overlay.may_change_anything();
        if follows_unknown_step && !*is_settled {
            return Err(UNKNOWN_STEP_REASON.into());
        }
        // The service that this query starts would still report the old time zone to the apply.
        let zone = Read::Input(Path::new("/etc/localtime"), Extent::Path);
        if source.contains("timedatectl")
            && (follows_unknown_step || self.overlay.may_affect(zone).is_some())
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
        self.task.observed.is_complete = true;
        let first_may_change = self.judge_inputs(&first, source, &is_settled)?;
        // Programs read the clock and random numbers whether or not their output depends on them.
        let second = self
            .run_sandboxed(command, needs_scratch, CLOCK_OFFSET)
            .map_err(|why| self.handle_hindrance(&why, command, source))?;
        if (first.code, &first.stdout, &first.stderr)
            != (second.code, &second.stdout, &second.stderr)
        {
            return Err("its output changes with time or from run to run".into());
        }
        let may_change = self.judge_inputs(&second, source, &is_settled)? || first_may_change;
        let is_private = self.may_disclose_file(&first, reported_line, source);
        if is_private && !settings.may_expect_answer {
            return Err("its output may disclose a private file".into());
        }
        let Observation { code, stdout, stderr, .. } = first;
        let text = [&code.to_le_bytes()[..], &stdout, &stderr].join(&0);
        self.task.observed.answer_digest = Some(formats::digest::content_hash(&text));
        self.task.observed.is_answer_expected = follows_unknown_step || may_change || is_private;
        Ok(Output { code, stdout, stderr, cut: false })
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
            self.task.observed.writes.push(directory.unwrap_or(path).to_path_buf());
            self.task.observed.changes_host = !is_housekeeping(path, source);
            let working_dir = self.working_directory(command.cwd.as_deref());
            for named in super::effects::predict_for_command(&command.argv, &working_dir).paths {
                let resolved = self.files().resolve_symlinks(&named).unwrap_or(named);
                self.task.observed.writes.push(resolved);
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

    /// Returns true if a step with unknown effects may change what a command has read.
    ///
    /// # Errors
    /// Gives the reason if the answer is unknown. On a host that is not settled, any doubt suffices.
    fn judge_inputs(
        &self,
        seen: &Observation,
        source: &str,
        is_settled: &LazyCell<bool, impl FnOnce() -> bool>,
    ) -> Result<bool, String> {
        let mut may_change = false;
        let mut is_unknown = |influence: Influence| {
            may_change |= influence == Influence::Possible;
            influence == Influence::Planned || influence == Influence::Possible && !**is_settled
        };
        if seen.reads.contains_key(Path::new(sandbox::SYSTEMD_STATE))
            && is_unknown(self.influence_on_units(source))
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
            let influence = self.overlay.influence_on(path, extent, is_found_elsewhere);
            if is_unknown(influence) {
                return Err(if influence == Influence::Possible {
                    UNKNOWN_STEP_REASON.into()
                } else if is_named_or_present(path, source) {
                    format!("an earlier task may change {}", path.display())
                } else {
                    "an earlier task may create a file that it looks for".into()
                });
            }
        }
        volatility::volatile_source(seen, source)
            .map_or(Ok(may_change), |what| Err(format!("it depends on {what}")))
    }

    /// Returns how the earlier tasks bear on systemd's answer to a command.
    fn influence_on_units(&self, source: &str) -> Influence {
        let is_named = |(unit, _): (&str, &Value)| source.contains(footprint::unit_stem(unit));
        if self.overlay.states_of(Kind::Unit.name()).any(is_named) {
            return Influence::Planned;
        }
        let on_directory = |it| self.overlay.influence_on(Path::new(it), Extent::Tree, false);
        UNIT_DIRECTORIES.into_iter().map(on_directory).fold(Influence::None, Influence::max)
    }

    /// Returns true if a command has printed anything after reading a file that reports hide. It may have
    /// encoded that file in any way.
    /// Such output gets a placeholder instead of being redacted, because the apply would not redact it,
    /// and a saved plan compares secret and plain values differently.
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

/// Returns true for a log, lock or cache that a program opens by itself, as `nginx -t` and `ufw status` do.
fn is_housekeeping(path: &Path, source: &str) -> bool {
    let is_lock = path.starts_with("/run") && path.extension().is_some_and(|it| it == "lock");
    (is_lock || HOUSEKEEPING_DIRECTORIES.iter().any(|directory| path.starts_with(directory)))
        && !is_named(path, source)
}

fn is_named(path: &Path, source: &str) -> bool {
    path.file_name().and_then(|name| name.to_str()).is_some_and(|name| source.contains(name))
}

/// Returns true if a path exists or `source` contains its name, so that a message may name it.
fn is_named_or_present(path: &Path, source: &str) -> bool {
    path.symlink_metadata().is_ok() || is_named(path, source)
}

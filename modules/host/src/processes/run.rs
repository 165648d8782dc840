//! Runs programs for modules, either as read-only queries or to make changes.

use crate::Host;
use crate::command::gate::{ApprovalGate, GateOutcome};
use crate::command::{CachedQuery, Command, Output, QUERY_CACHE_TTL};
use crate::files::{FileKind, Stat};
use crate::overlay::creators::HostObject;
use crate::overlay::footprint::Footprint;
use formats::command_line::candidate_names;
use protocol::change::Change;
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};
use std::time::Instant;

impl Host {
    /// Runs a read-only program, in plans too.
    ///
    /// # Errors
    /// Fails if the program cannot be started. A non-zero exit code is not an error; see
    /// [`Output::require_success`].
    pub fn query(&mut self, command: &Command) -> Result<Output, ModuleError> {
        self.run(command)
    }

    /// Like `query`, but a plan caches the output for `QUERY_CACHE_TTL`. Intended for slow
    /// commands.
    ///
    /// # Errors
    /// See [`Host::query`].
    pub fn query_cached(&mut self, command: &Command) -> Result<Output, ModuleError> {
        let uses_cache = !self.live;
        self.memory.query_outputs.retain(|entry| entry.cached_at.elapsed() < QUERY_CACHE_TTL);
        let is_same = |entry: &&CachedQuery| {
            entry.command == *command && entry.environment == self.programs.environment
        };
        if let Some(cached) = self.memory.query_outputs.iter().find(is_same).filter(|_| uses_cache)
        {
            return Ok(cached.output.clone());
        }
        let output = self.run(command)?;
        if uses_cache {
            let (command, environment) = (command.clone(), self.programs.environment.clone());
            self.memory.query_outputs.push(CachedQuery {
                command,
                environment,
                cached_at: Instant::now(),
                output: output.clone(),
            });
        }
        Ok(output)
    }

    /// Runs a command, and warns if its output was truncated (`cut`). In a plan, the result is
    /// unknown if an earlier task has yet to create the working directory.
    fn run(&mut self, command: &Command) -> Result<Output, ModuleError> {
        self.require_program(command)?;
        if let Some(directory) =
            command.cwd.as_ref().filter(|directory| !self.live && !directory.is_dir())
            && self.files().stat_followed(directory)?.is_some()
        {
            return Err(ModuleError::Unknown(format!(
                "the directory {} has not been created yet",
                directory.display()
            )));
        }
        let output = crate::command::run(command, &self.programs.command_context())?;
        if output.cut {
            let program = command.argv.first().map_or("", String::as_str);
            self.warn(format!(
                "`{program}` printed more than {} MiB: the output was truncated",
                crate::command::MAX_OUTPUT_BYTES >> 20
            ));
        }
        Ok(output)
    }

    /// Runs a program that may change anything, and records a `command` change named after its
    /// command line.
    ///
    /// A plan does not run the program and returns `None`. From then on, missing objects that the
    /// program may create are *unknown* instead of absent.
    pub fn run_and_record(&mut self, command: &Command) -> Result<Option<Output>, ModuleError> {
        let change =
            Change::new(protocol::change::Action::Run, Kind::Command, command.command_line());
        // A plan has no entry for a command that cannot start. The apply must report that failure
        // instead of refusing an unapproved change.
        if !self.live || self.needs_approval(&change) {
            self.require_startable(command)?;
        }
        self.record_change(change);
        if !self.live {
            self.record_possible_effects(command);
        }
        let result = self.run_mutating(command);
        self.drop_change_if_not_started(&result);
        result
    }

    /// In a plan, fails as the apply would if the program or its working directory is missing and
    /// no earlier task may create it.
    pub(crate) fn require_startable(&mut self, command: &Command) -> Result<(), ModuleError> {
        let Some(program) = command.argv.first().filter(|_| !self.allows_assumptions()) else {
            return Ok(());
        };
        let is_directory = |stat: Stat| stat.kind == FileKind::Directory;
        let lacks_directory = match &command.cwd {
            Some(directory) => self
                .files()
                .stat_followed(directory)
                .is_ok_and(|found| !found.is_some_and(is_directory)),
            None => false,
        };
        if !lacks_directory && !self.lacks_program(program, command.cwd.as_deref()) {
            return Ok(());
        }
        Err(crate::command::start_error(
            command,
            &self.programs.command_context(),
            program,
            &std::io::ErrorKind::NotFound.into(),
        ))
    }

    /// In a plan, returns true if a program is certain to be missing.
    fn lacks_program(&mut self, program: &str, working_dir: Option<&Path>) -> bool {
        if program.contains('/') {
            let path = working_dir.unwrap_or(&self.programs.initial_dir.clone()).join(program);
            return matches!(self.files().stat_followed(&path), Ok(None));
        }
        // Also check the overlay, because programs that the plan installs are not on disk yet.
        let directories: Vec<PathBuf> =
            self.env_var("PATH").unwrap_or_default().split(':').map(PathBuf::from).collect();
        !self.has_program(program)
            && self.pending_creator(HostObject::Program(program)).is_none()
            && directories.iter().all(|directory| {
                matches!(self.files().stat_followed(&directory.join(program)), Ok(None))
            })
    }

    /// Returns the absolute directory in which a command with this `chdir` runs.
    pub(crate) fn working_directory(&self, chdir: Option<&Path>) -> PathBuf {
        let current = std::env::current_dir().unwrap_or_else(|_| self.programs.initial_dir.clone());
        chdir.map_or(current.clone(), |directory| current.join(directory))
    }

    /// Records in the overlay what a command that the plan does not run may create, so that later
    /// tasks treat that as unknown.
    fn record_possible_effects(&mut self, command: &Command) {
        let directory = self.working_directory(command.cwd.as_deref());
        if crate::processes::effects::may_modify(&command.argv, &directory) {
            self.record_modified_paths(command, &directory);
        }
        let effects = crate::processes::effects::predict_for_command(&command.argv, &directory);
        let paths: std::collections::BTreeSet<PathBuf> = effects
            .paths
            .into_iter()
            .map(|path| self.files().resolve_symlinks(&path).unwrap_or(path))
            .collect();
        let line = command.command_line();
        let description = format!("`{line}`");
        self.overlay.mark_stopped_units_unknown(&line, &description);
        // Some of the paths in these programs' arguments are only read.
        if !candidate_names(&line)
            .any(|word| matches!(word, "git" | "ln" | "openssl" | "tar" | "touch" | "unzip"))
        {
            for path in &paths {
                if self
                    .files()
                    .stat_resolved(path)
                    .is_ok_and(|stat| stat.is_some_and(|stat| stat.kind == FileKind::File))
                {
                    self.overlay.unknown_content.insert(path.clone(), description.clone());
                }
            }
        }
        if effects.anything {
            self.overlay.add_step(description, Footprint::Anything);
        } else if effects.starts || effects.others || !paths.is_empty() {
            self.overlay
                .add_step(description, Footprint::Only { paths, has_objects: effects.others });
        }
    }

    /// Records which inputs of later commands a planned command may change.
    fn record_modified_paths(&mut self, command: &Command, directory: &Path) {
        let Some(paths) = crate::processes::effects::modified_paths(&command.argv, directory)
        else {
            return self.overlay.pending.add_command();
        };
        for path in paths {
            // The command may act on a link or on its target.
            let parent = self.files().resolve_symlinks(path.parent().unwrap_or(&path));
            let (Ok(parent), Ok(target)) = (parent, self.files().resolve_symlinks(&path)) else {
                return self.overlay.pending.add_command();
            };
            let entry = parent.join(path.file_name().unwrap_or_default());
            for path in [entry, target] {
                self.overlay.settled.remove(&path);
                self.overlay.pending.undeclared_writes.insert(path);
            }
        }
    }

    /// Removes the last recorded change if `result` shows that its command could not be started.
    pub(crate) fn drop_change_if_not_started<T>(&mut self, result: &Result<T, ModuleError>) {
        if matches!(result, Err(ModuleError::Failed(failure)) if failure.is_before_start) {
            self.discard_last_change();
        }
    }

    /// Runs a modifying command whose change the caller records. A plan does not run it and returns
    /// `None`. Unlike with `run_and_record`, nothing becomes unknown, because the caller updates
    /// the overlay itself.
    pub fn run_mutating(&mut self, command: &Command) -> Result<Option<Output>, ModuleError> {
        if !self.live {
            return Ok(None);
        }
        self.require_approval()?;
        self.memory.query_outputs.clear();
        self.snapshot_login_state_before_command();
        self.persist_before_first_change();
        self.run(command).map(Some)
    }

    /// In an apply, prepares for a change that the caller sends to a server and records itself.
    ///
    /// # Errors
    /// Fails if the reviewed plan does not permit the change.
    pub fn begin_server_change(&mut self) -> Result<(), ModuleError> {
        self.require_approval()?;
        self.memory.query_outputs.clear();
        self.persist_before_first_change();
        Ok(())
    }

    /// In an apply, runs an uninterruptible command that pauses at `gate` before it changes
    /// anything. `decide` receives the command's report, records the changes, and returns whether
    /// it may continue.
    pub(crate) fn run_mutating_with_gate(
        &mut self,
        gate: ApprovalGate,
        command: &Command,
        decide: impl FnOnce(&mut Host, &str) -> Result<bool, ModuleError>,
    ) -> Result<(GateOutcome, Output), ModuleError> {
        self.require_not_refused()?;
        self.require_program(command)?;
        self.snapshot_login_state_before_command();
        let paused = gate.start(command, &self.programs.command_context())?;
        let approval = paused.report.as_ref().map_or(Ok(false), |report| decide(self, report));
        let approval = self.require_not_refused().and(approval);
        if matches!(approval, Ok(true)) {
            self.memory.query_outputs.clear();
            self.persist_before_first_change();
        }
        let result =
            paused.finish(matches!(approval, Ok(true)), command, &self.programs.command_context());
        approval.and(result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ModuleRun;

    #[test]
    fn plan_queries_once_and_apply_each_time() {
        let mut harness = crate::test_support::TestHost::new();
        let counter = harness.path("counter").display().to_string();
        let command = Command::new(["sh", "-c", "echo x >>\"$0\"; grep -c x \"$0\"", &counter]);
        let mut asked = |live: bool| {
            harness.host.begin_module_run(ModuleRun::new(live, Vec::new()));
            harness.host.query_cached(&command).unwrap().stdout_text().trim().to_owned()
        };
        assert_eq!([asked(false), asked(false)], ["1", "1"]);
        assert_eq!([asked(true), asked(true)], ["2", "3"]);
        assert_eq!(
            [asked(false), asked(false)],
            ["4", "4"],
            "what an apply has done since may show"
        );
    }

    #[test]
    fn only_a_plan_reuses_the_answer_to_a_query() {
        let mut harness = crate::test_support::TestHost::new();
        let counter = harness.path("counter").display().to_string();
        let command = Command::new(["sh", "-c", "echo x >>\"$0\"; grep -c x \"$0\"", &counter]);
        let ask = |is_live: bool| {
            harness.host.begin_module_run(ModuleRun::new(is_live, Vec::new()));
            harness.host.query_cached(&command).unwrap().stdout_text().trim().to_owned()
        };
        assert_eq!([true, true, false, false, true].map(ask), ["1", "2", "3", "3", "4"]);
    }

    #[test]
    fn a_plan_refuses_what_cannot_even_start() {
        let mut harness = crate::test_support::TestHost::new();
        let directory = harness.dir.path().to_path_buf();
        let in_directory =
            |name: &str| Command { cwd: Some(directory.join(name)), ..Command::new(["true"]) };
        let tool = |name: &str| Command::new([directory.join(name).to_string_lossy().into_owned()]);
        let host = &mut harness.host;
        let refused = |host: &mut Host, command: &Command| {
            let refused = host.require_startable(command).is_err();
            assert_eq!(refused, host.run_and_record(command).is_err());
            host.clear_overlay();
            refused
        };
        for command in
            [in_directory("none"), tool("none"), Command::new(["engine-no-such-program"])]
        {
            assert!(refused(host, &command), "{command:?}");
        }
        assert!(!refused(host, &in_directory("")) && !refused(host, &Command::new(["true"])));
        // An earlier planned command or mount may provide the missing path.
        for command in [in_directory("data/none"), tool("data/none")] {
            host.run_and_record(&Command::new(["true"])).expect("planned");
            host.run_and_record(&Command::new(["sh", "-c", "make"])).expect("planned");
            assert!(!refused(host, &command), "{command:?}");
            host.replace_directory(&directory.join("data"), Some("the mount")).expect("planned");
            assert!(!refused(host, &command), "{command:?}");
        }
    }
}

//! The context of a task's programs: environment variables, home directories, transferred scripts
//! and the host's time zone.

use crate::overlay::footprint::Footprint;
pub use crate::state_files::private_directory::PrivateDirectory;
use crate::state_files::private_directory::write_private_executable;
use crate::{Command, Host, Output};
use formats::shell::{needs_quotes, quoted};
use jiff::tz::TimeZone;
use protocol::arguments::PathExpansionContext;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::name_service::{self, Key};
use protocol::outcome::ModuleError;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

impl Host {
    /// Returns an environment variable as the task's programs see it.
    pub fn env_var(&self, name: &str) -> Option<String> {
        self.programs
            .environment
            .iter()
            .rev()
            .find(|(n, _)| n == name)
            .map(|(_, v)| v.clone())
            .or_else(|| {
                let is_absent = crate::command::absent_variables::get().iter().any(|it| it == name);
                std::env::var(name).ok().filter(|_| !is_absent)
            })
    }

    /// Returns the task's environment variables and the home directories of users that this plan
    /// creates or changes, for expanding `$VAR` and `~user` in paths.
    pub fn path_expansion_context(&mut self) -> PathExpansionContext {
        self.path_expansion()
    }

    pub(super) fn path_expansion(&self) -> PathExpansionContext {
        let variables = self.programs.environment.clone();
        let homes = if self.is_live() { Vec::new() } else { self.overlay.homes() };
        PathExpansionContext { variables, homes }
    }

    /// Splits a colon-separated environment variable into paths, with `~` expanded. Returns `None`
    /// if it is unset or empty. Relative paths are resolved against the agent's initial directory,
    /// unless the task itself sets the variable.
    pub fn env_var_paths(&self, name: &str) -> Option<Vec<PathBuf>> {
        let list = self.env_var(name).filter(|list| !list.is_empty())?;
        let is_set_by_task =
            self.programs.environment.iter().any(|(variable_name, _)| variable_name == name);
        let directory = if is_set_by_task { Path::new("") } else { &self.programs.initial_dir };
        Some(
            list.split(':')
                .filter(|path| !path.is_empty())
                .map(|path| directory.join(self.expand_home(path)))
                .collect(),
        )
    }

    /// Returns the state that this plan's overlay predicts for a resource; `None` if it has none,
    /// or in an apply.
    pub fn planned_state(&mut self, kind: &str, name: &str) -> Option<protocol::value::Value> {
        if self.is_live() { None } else { self.overlay().state(kind, name).cloned() }
    }

    /// Returns true if this user may read a path. A path that exists only in the plan counts as
    /// readable.
    pub fn may_read(&self, path: &Path) -> bool {
        use rustix::fs::{Access, AtFlags, CWD, accessat};
        !matches!(
            accessat(CWD, path, Access::READ_OK, AtFlags::EACCESS),
            Err(rustix::io::Errno::ACCESS)
        )
    }

    /// Expands a leading `~` or `~user` in a path to the home directory.
    pub fn expand_home(&self, path: &str) -> PathBuf {
        let expanded = protocol::home::expand_home_with(path, |user| {
            if user.is_empty() {
                let uid = rustix::process::geteuid().as_raw();
                self.env_var("HOME").or_else(|| name_service::user(Key::Id(uid)).map(|u| u.home))
            } else {
                let planned = self.overlay.home_of(user).map(str::to_string);
                planned.or_else(|| name_service::user(Key::Name(user)).map(|u| u.home))
            }
        });
        std::ffi::OsString::from_vec(protocol::byte_text::to_raw_bytes(&expanded)).into()
    }

    /// Runs an uploaded script from a private directory. `interpreter` and `arguments` are code for
    /// `shell`, which runs them as one line with the script's path between them.
    pub fn execute_script_in_shell(
        &mut self,
        shell: &str,
        (name, blob): (&str, &str),
        interpreter: &str,
        arguments: &str,
        cwd: Option<PathBuf>,
    ) -> Result<Option<Output>, ModuleError> {
        let command_line = format!("{name} {arguments}").trim_end().to_owned();
        if !self.is_live() {
            // Only the shell can resolve an expansion or an assignment.
            let first_word = interpreter.split_whitespace().next();
            let program = first_word.filter(|word| !needs_quotes(word) && !word.contains('='));
            let command = Command::new([program.unwrap_or(shell)]);
            self.require_startable(&Command { cwd: cwd.clone(), ..command })?;
        }
        self.record_change(Change::new(
            Action::Run,
            Kind::Command,
            format!("script {command_line}"),
        ));
        let output = if self.is_live() || self.observes_command() {
            let content = self.fetch_content(blob)?;
            let directory = PrivateDirectory::for_programs()?;
            let file =
                directory.path().join(Path::new(name).file_name().unwrap_or("script".as_ref()));
            write_private_executable(&file, &content)?;
            let line = format!("{interpreter} {} {arguments}", quoted(&file.to_string_lossy()));
            let command = Command { cwd, ..Command::new([shell, "-c", &line]) };
            if self.is_live() {
                return self.run_mutating(&command);
            }
            let source = format!("{command_line}\n{}", String::from_utf8_lossy(&content));
            // The apply runs the script from another directory.
            let location = directory.path().to_string_lossy();
            self.observe(&command, &command_line.as_str().into(), &source).filter(|output| {
                !(output.stdout_text() + &output.stderr_text()).contains(&*location)
            })
        } else {
            None
        };
        if output.is_none() {
            self.record_unanswered_command();
            self.overlay().add_step(format!("the script `{command_line}`"), Footprint::Anything);
        }
        Ok(output)
    }

    /// Writes `content` to a temporary file that only this user can read, calls `work` with its
    /// path, and removes it. Intended for secrets that a program has to read from a file.
    pub fn with_private_file<T>(
        &mut self,
        name: &str,
        content: &[u8],
        work: impl FnOnce(&mut Host, &Path) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        let directory = PrivateDirectory::new()?;
        let file = directory.path().join(name);
        write_private_executable(&file, content)?;
        work(self, &file)
    }

    /// Records a change and runs the commands that implement it, each of which must succeed. A plan
    /// runs none of them. It then treats anything missing at the change's path as unknown or, if
    /// the change names no path, any missing object that is not a file.
    pub fn apply_with_commands(
        &mut self,
        change: Change,
        commands: &[Command],
    ) -> Result<(), ModuleError> {
        if !self.is_live() && !commands.is_empty() {
            let path = Path::new(&change.name);
            let footprint = if path.is_absolute() {
                let resolved = self.files().resolve_symlinks(path);
                Footprint::of_path(resolved.unwrap_or_else(|_| path.to_path_buf()))
            } else {
                Footprint::OBJECTS
            };
            self.overlay().add_step(format!("the {} {}", change.kind, change.name), footprint);
        }
        self.record_change(change);
        self.run_unrecorded(commands)
    }

    /// Runs uninterruptible commands without recording a change, because it is recorded elsewhere
    /// or there is none. Each must succeed. A plan runs none of them.
    pub fn run_unrecorded(&mut self, commands: &[Command]) -> Result<(), ModuleError> {
        for command in commands {
            if let Some(output) = self.run_mutating(&command.clone().uninterruptible())? {
                output.require_success(&format!("`{}` failed", command.command_line()))?;
            }
        }
        Ok(())
    }

    /// Returns the time zone of the task: that of `TZ`, or else of the host. Like the C library, falls
    /// back on UTC. `TimeZone::system` would miss a change by an earlier task.
    pub fn time_zone(&self) -> TimeZone {
        let name = self.env_var("TZ").unwrap_or_else(|| "/etc/localtime".to_owned());
        let file = Path::new("/usr/share/zoneinfo").join(name.trim_start_matches(':'));
        let zone = match std::fs::read(file) {
            Ok(data) => TimeZone::tzif(&name, &data),
            Err(_) => TimeZone::posix(&name),
        };
        zone.unwrap_or(TimeZone::UTC)
    }
}

//! Replaces a container. The old one is kept under another name until the new one is running.

use super::container::{Args, container_command, create_command, remove_command};
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::time::{Duration, Instant};

/// How long to watch the replacement of a running container. A container that cannot read its
/// configuration or data exits immediately.
const STARTUP_WATCH_TIME: Duration = Duration::from_secs(2);

/// Returns the temporary name of the old container during a replacement: `NAME.replaced`.
pub(super) fn old_container_name(name: &str) -> String {
    format!("{name}.replaced")
}

/// The inputs for replacing a container.
pub(super) struct Replacement<'a> {
    pub(super) args: &'a Args,
    pub(super) image: &'a str,
    /// The old container's current name. After an interrupted run, it may already be the temporary
    /// name.
    pub(super) current_name: &'a str,
    /// True if the old container is running.
    pub(super) was_running: bool,
    /// True if the new container should be started.
    pub(super) should_run: bool,
    /// Anonymous volumes to carry over, in `--volume` syntax.
    pub(super) volumes: Vec<String>,
}

impl Replacement<'_> {
    fn name(&self) -> &str {
        &self.args.module_args.name
    }

    /// Returns the Podman commands in three phases: rename the old container aside; create the new
    /// one, stop the old and start the new; remove the old.
    fn phases(&self) -> [Vec<Command>; 3] {
        let (name, backup_name) = (self.name(), old_container_name(self.name()));
        let rename_old = (self.current_name != backup_name)
            .then(|| container_command(self.args, ["rename", name, &backup_name]));
        let mut create_commands = vec![create_command(self.args, self.image, &self.volumes)];
        if self.was_running {
            let module_args = &self.args.module_args;
            let time = module_args
                .delete_time
                .as_ref()
                .or(module_args.stop_time.as_ref())
                .map(|time| format!("--time={time}"));
            create_commands.push(container_command(
                self.args,
                ["stop".to_string()].into_iter().chain(time).chain([backup_name.clone()]),
            ));
        }
        create_commands
            .extend(self.should_run.then(|| container_command(self.args, ["start", name])));
        [
            rename_old.into_iter().collect(),
            create_commands,
            vec![remove_command(self.args, &backup_name)],
        ]
    }

    /// Returns the command lines of all phases, for `podman_actions`.
    pub(super) fn command_lines(&self) -> Vec<String> {
        self.phases().iter().flatten().map(Command::command_line).collect()
    }

    /// Replaces the container, and rolls back to the old one if that fails.
    pub(super) fn execute(&self, host: &mut Host) -> Result<(), ModuleError> {
        let [set_aside, create_new, remove_old] = self.phases();
        host.run_unrecorded(&set_aside)?;
        let result = host
            .run_unrecorded(&create_new)
            .and_then(|()| self.watch_startup(host))
            .and_then(|()| host.run_unrecorded(&remove_old));
        let Err(ModuleError::Failed(mut failure)) = result else { return result };
        match self.roll_back(host) {
            Ok(()) => {
                host.discard_last_change();
                failure.message += &format!("; the container {} was restored", self.name());
            }
            Err(ModuleError::Failed(rollback_error)) => {
                let backup_name = old_container_name(self.name());
                failure.message += &format!(
                    "; the old container, now called {backup_name}, could not be restored: {}",
                    rollback_error.message
                );
            }
            Err(rollback_error) => return Err(rollback_error),
        }
        Err(ModuleError::Failed(failure))
    }

    /// Removes the new container, restores the old one's name, and starts it if it was running.
    fn roll_back(&self, host: &mut Host) -> Result<(), ModuleError> {
        let (name, backup_name) = (self.name(), old_container_name(self.name()));
        // Ignore failure: the new container may never have been created.
        let _ =
            host.run_mutating(&container_command(self.args, ["rm", "--force", "--volumes", name]))?;
        let mut commands = vec![container_command(self.args, ["rename", &backup_name, name])];
        commands.extend(self.was_running.then(|| container_command(self.args, ["start", name])));
        host.run_unrecorded(&commands)
    }

    /// Fails if the new container exits with an error or restarts right after starting.
    fn watch_startup(&self, host: &mut Host) -> Result<(), ModuleError> {
        let deadline = Instant::now() + STARTUP_WATCH_TIME;
        while self.was_running && self.should_run && Instant::now() < deadline {
            let output = host.query(&container_command(self.args, ["inspect", self.name()]))?;
            let inspection: Json = serde_json::from_slice(&output.stdout).unwrap_or_default();
            let (state, has_restarted) =
                (&inspection[0]["State"], inspection[0]["RestartCount"].as_i64().unwrap_or(0) > 0);
            let exit_code = state["ExitCode"].as_i64().unwrap_or(0);
            if has_restarted || state["Running"] == false && exit_code != 0 {
                let logs =
                    host.query(&container_command(self.args, ["logs", "--tail=10", self.name()]))?;
                let logs = format!("{}{}", logs.stdout_text(), logs.stderr_text());
                let message = format!(
                    "the new container {} exited immediately with status {exit_code}: {}",
                    self.name(),
                    logs.trim()
                );
                return Err(Failure::new(message).with("status", exit_code).into());
            }
            if state["Running"] != true {
                return Ok(());
            }
            host.sleep(Duration::from_millis(200))?;
        }
        Ok(())
    }
}

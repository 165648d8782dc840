//! Manages OpenRC and sysvinit services through their init scripts.

use crate::overlay::creators::HostObject;
use crate::services::systemd::RunState;
use crate::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

/// An init system other than systemd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InitSystem {
    /// `rc-service`, `rc-update`.
    Openrc,
    /// `/etc/init.d`, `update-rc.d` or `chkconfig`.
    Sysvinit,
}

const KIND: &str = Kind::Service.name();

impl InitSystem {
    /// Returns `Openrc` if the host has `openrc-run`, and `Sysvinit` otherwise.
    pub fn detect() -> InitSystem {
        if Path::new("/sbin/openrc-run").exists() || Path::new("/usr/sbin/openrc-run").exists() {
            InitSystem::Openrc
        } else {
            InitSystem::Sysvinit
        }
    }

    /// Builds the command that runs an action such as `start` or `status` on a service.
    fn control_command(self, name: &str, verb: &str) -> Command {
        match self {
            InitSystem::Openrc => Command::new(["rc-service", "--", name, verb]),
            // On systemd hosts, `service` delegates to systemd, which only tracks the script
            // actions that it ran itself.
            InitSystem::Sysvinit
                if is_installed("service") && !Path::new("/run/systemd/system").exists() =>
            {
                Command::new(["service", name, verb])
            }
            InitSystem::Sysvinit => Command::new([format!("/etc/init.d/{name}"), verb.to_string()]),
        }
    }

    /// Builds the commands that enable or disable a service at boot in these runlevels.
    fn enable_commands(self, name: &str, enabled: bool, runlevels: &[String]) -> Vec<Command> {
        let with_runlevels = |words: &[&str]| {
            Command::new(words.iter().copied().chain(runlevels.iter().map(String::as_str)))
        };
        match self {
            InitSystem::Openrc => {
                vec![with_runlevels(&["rc-update", if enabled { "add" } else { "delete" }, name])]
            }
            // `update-rc.d enable` only toggles existing links, so create them first.
            InitSystem::Sysvinit if is_installed("update-rc.d") && enabled => {
                vec![
                    Command::new(["update-rc.d", name, "defaults"]),
                    with_runlevels(&["update-rc.d", name, "enable"]),
                ]
            }
            InitSystem::Sysvinit if is_installed("update-rc.d") => {
                vec![with_runlevels(&["update-rc.d", name, "disable"])]
            }
            InitSystem::Sysvinit => {
                let level_options = ["--level".to_string(), runlevels.concat()]
                    .into_iter()
                    .filter(|_| !runlevels.is_empty());
                let args = [name.to_string(), if enabled { "on" } else { "off" }.to_string()];
                vec![Command::new(
                    std::iter::once("chkconfig".to_string()).chain(level_options).chain(args),
                )]
            }
        }
    }
}

/// Returns true if a program of this name is in one of the standard `bin` and `sbin` directories.
fn is_installed(name: &str) -> bool {
    ["/usr/sbin", "/sbin", "/usr/bin", "/bin"]
        .iter()
        .any(|directory| Path::new(directory).join(name).exists())
}

/// A service's state: whether it is running, and whether it starts at boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ServiceState {
    running: bool,
    enabled: bool,
}

/// The desired state of a service.
#[derive(Debug, Clone)]
pub struct DesiredService {
    /// The init system.
    pub init: InitSystem,
    /// The service name.
    pub name: String,
    /// The desired run state.
    pub run: Option<RunState>,
    /// Whether it starts at boot.
    pub enabled: Option<bool>,
    /// The runlevels in which it starts; by default, those in the script. OpenRC requires one.
    pub runlevels: Vec<String>,
    /// A string to look for in process command lines, if the script cannot report its status.
    pub pattern: Option<String>,
    /// Extra arguments for the script.
    pub arguments: Vec<String>,
    /// Seconds between stop and start of a restart; `None` leaves the restart to the script.
    pub pause: Option<u64>,
}

impl Host {
    /// Converges the run state and boot setting of an OpenRC or sysvinit service.
    pub fn converge_service(&mut self, service: &DesiredService) -> Result<(), ModuleError> {
        let DesiredService { init, name, run, enabled, .. } = service;
        if name.starts_with('-') || name.contains('/') {
            return Err(ModuleError::failed(format!("`{name}` cannot be the name of a service")));
        }
        let mut state = self.service_state(service)?;
        if let Some(enabled) = enabled.filter(|e| *e != state.enabled) {
            self.record_change(Change::new(Action::Update, Kind::Service, name).field(
                "enabled",
                state.enabled,
                enabled,
            ));
            let error_context =
                format!("cannot {} {name}", if enabled { "enable" } else { "disable" });
            for command in init.enable_commands(name, enabled, &service.runlevels) {
                self.run_service_command(command, &error_context)?;
            }
            state.enabled = enabled;
        }
        let (verb, after) = match run {
            None => ("", ""),
            Some(RunState::Started) if state.running => ("", ""),
            Some(RunState::Stopped) if !state.running => ("", ""),
            Some(RunState::Stopped) => ("stop", "stopped"),
            Some(RunState::Restarted) => ("restart", "restarted"),
            Some(RunState::Reloaded) if state.running => ("reload", "reloaded"),
            Some(RunState::Started | RunState::Reloaded) => ("start", "started"),
        };
        if !verb.is_empty() {
            let before = if state.running { "running" } else { "stopped" };
            self.record_change(
                Change::new(Action::Update, Kind::Service, name).field("state", before, after),
            );
            let pause = service.pause.filter(|_| verb == "restart" && state.running);
            let verbs = if pause.is_some() { vec!["stop", "start"] } else { vec![verb] };
            for verb in verbs {
                let mut command = init.control_command(name, verb);
                command.argv.extend(service.arguments.iter().cloned());
                self.run_service_command(command, &format!("cannot {verb} {name}"))?;
                if verb == "stop" && pause.is_some() {
                    self.sleep_if_live(std::time::Duration::from_secs(pause.unwrap_or_default()))?;
                }
            }
            state.running = *run != Some(RunState::Stopped);
        }
        if !self.is_live() {
            let value =
                Value::map([("running", state.running.into()), ("enabled", state.enabled.into())]);
            self.overlay().set_state(KIND, name, value);
            return Ok(());
        }
        let now = self.service_state(service)?;
        // The process that matches a pattern may not have started yet.
        if now.enabled != state.enabled || service.pattern.is_none() && now.running != state.running
        {
            return Err(ModuleError::failed(format!(
                "the service {name} did not converge: its script reported no error, but the service is not in the requested state"
            )));
        }
        Ok(())
    }

    /// Runs a modifying command, except in a plan, and fails with the message `error_context` if it
    /// does not succeed.
    fn run_service_command(
        &mut self,
        command: Command,
        error_context: &str,
    ) -> Result<(), ModuleError> {
        self.run_mutating(&command)?
            .map(|o| o.require_success(error_context))
            .transpose()
            .map(|_| ())
    }

    fn service_state(&mut self, service: &DesiredService) -> Result<ServiceState, ModuleError> {
        let DesiredService { init, name, runlevels, .. } = service;
        if let Some(state) = self.planned_state(KIND, name) {
            let flag = |key: &str| state.get(key).and_then(Value::as_bool).unwrap_or_default();
            return Ok(ServiceState { running: flag("running"), enabled: flag("enabled") });
        }
        if self.files().stat_unless_packaged(&Path::new("/etc/init.d").join(name))?.is_none() {
            return Err(match self.pending_creator(HostObject::Unit(name)) {
                Some(why) => ModuleError::Unknown(format!("the service {name} ({why})")),
                None => Failure::new(format!(
                    "Could not find the requested service {name}: there is no /etc/init.d/{name}"
                ))
                .hint("is its package installed?")
                .into(),
            });
        }
        let running = match &service.pattern {
            Some(pattern) => has_matching_process(pattern),
            None => self.query(&init.control_command(name, "status"))?.success(),
        };
        let enabled = match init {
            InitSystem::Sysvinit if runlevels.is_empty() => {
                RUNLEVELS.iter().any(|level| starts_in_runlevel(level, name))
            }
            _ => {
                let starts = |level: &String| match init {
                    InitSystem::Openrc => Path::new("/etc/runlevels")
                        .join(level)
                        .join(name)
                        .symlink_metadata()
                        .is_ok(),
                    InitSystem::Sysvinit => starts_in_runlevel(level, name),
                };
                // The service must be enabled in all of the runlevels, or in none.
                if service.enabled == Some(false) {
                    runlevels.iter().any(starts)
                } else {
                    runlevels.iter().all(starts)
                }
            }
        };
        Ok(ServiceState { running, enabled })
    }
}

/// Returns true if a process has this string in its command line.
fn has_matching_process(pattern: &str) -> bool {
    let Ok(entries) = std::fs::read_dir("/proc") else { return false };
    let own_pid = std::process::id().to_string();
    entries.flatten().map(|e| e.file_name().to_string_lossy().into_owned()).any(|pid| {
        let line = || std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let is_process = pid.bytes().all(|b| b.is_ascii_digit()) && pid != own_pid;
        is_process && String::from_utf8_lossy(&line()).replace('\0', " ").contains(pattern)
    })
}

/// The runlevels in which sysvinit services run. Debian starts those of `S` early in every boot.
const RUNLEVELS: [&str; 5] = ["S", "2", "3", "4", "5"];

/// Returns true if a runlevel has a start link (`S01name`) for the service.
fn starts_in_runlevel(level: &str, name: &str) -> bool {
    let Ok(entries) = std::fs::read_dir(format!("/etc/rc{level}.d")) else { return false };
    let starts = |file: &str| {
        // The position has two digits, and the name may begin with another.
        let position = file.strip_prefix('S').and_then(|file| file.strip_suffix(name));
        position.is_some_and(|digits| digits.len() == 2 && digits.parse::<u8>().is_ok())
    };
    entries.flatten().any(|e| starts(&e.file_name().to_string_lossy()))
}

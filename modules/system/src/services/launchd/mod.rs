//! The `launchd` module: manages macOS services.

mod property_list;

use contract::{arguments, module};
use host::files::{Content, DesiredPath, Entry};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! {
    pub enum State {
        Reloaded = "reloaded", Restarted = "restarted", Started = "started", Stopped = "stopped", Unloaded = "unloaded",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The service's label.
        name: String,
        /// The desired state. `reloaded` reloads the plist on every run; `restarted` also starts
        /// the service.
        state: Option<State>,
        /// If true, start the service at boot or at login.
        enabled: Option<bool>,
        /// If true, `state: stopped` also turns off `KeepAlive`, so that launchd does not restart
        /// the service.
        force_stop: bool = false,
        /// The name of the service's plist file, if it is not `NAME.plist`.
        plist: Option<String>,
    }
}

module! {
    name: "launchd", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Service, "{name}").updated(),
    doc: "Manages macOS services. Tested against a mock `launchctl`, not on a Mac.",
    examples: [r#"{"name": "org.memcached", "state": "started", "enabled": true}"#, r#"{"name": "com.openssh.sshd", "plist": "ssh.plist", "state": "restarted"}"#],
}

/// The directories that contain job plists, in search order (`man launchd`).
const PLIST_DIRS: [&str; 5] = [
    "~/Library/LaunchAgents",
    "/Library/LaunchAgents",
    "/Library/LaunchDaemons",
    "/System/Library/LaunchAgents",
    "/System/Library/LaunchDaemons",
];

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state.is_none() && args.enabled.is_none() {
        return Err(ModuleError::failed("one of the following is required: state, enabled"));
    }
    if !host.has_program("launchctl") {
        return Err(host.missing_program_error("launchctl", "it is only available on macOS"));
    }
    let plist = find_plist(args, host)?;
    let plist_changed = update_plist(args, &plist, host)?;
    let setting = Setting { kind: "service", name: &args.name, field: "state" };
    let previous = Job::find(&args.name, host)?;
    let before = host.read_setting(setting, |_| Ok(previous.state()))?;
    let transition = state_transition(
        args,
        before.as_str().unwrap_or_default(),
        plist_changed,
        &plist.display().to_string(),
    );
    if let Some(wanted) = transition.new_state.clone() {
        run_launchctl(args, host, &before, &wanted, &transition.commands)?;
    }
    let is_predicted = !host.is_live() && transition.new_state.is_some();
    let current =
        if is_predicted { transition.new_state.unwrap_or_default() } else { before.clone() };
    let mut status = vec![
        ("previous_state", before),
        ("previous_pid", previous.pid()),
        ("error", Value::str("")),
    ];
    if is_predicted {
        let is_running =
            current.as_str() != Some("stopped") && current.as_str() != Some("unloaded");
        let pid = if is_running { Value::unknown("the service's PID") } else { Value::str("-") };
        status.extend([
            ("current_state", current),
            ("current_pid", pid),
            ("status_code", Value::unknown("the service's last exit status")),
        ]);
    } else {
        let current_job = Job::find(&args.name, host)?;
        status.extend([
            ("current_state", current_job.state()),
            ("current_pid", current_job.pid()),
            ("status_code", current_job.status.map_or(Value::Null, Value::from)),
        ]);
    }
    Ok(Outcome::new().with("name", args.name.as_str()).with("status", Value::map(status)))
}

/// The `launchctl` commands to run and the resulting state. Empty if nothing has to change.
#[derive(Default)]
struct Transition {
    new_state: Option<Value>,
    commands: Vec<[String; 2]>,
}

/// Returns the `launchctl` commands that lead from the state `before` to the wanted one, and the
/// resulting state. `plist_changed` is true if the plist changed and has to be reloaded.
fn state_transition(args: &Args, before: &str, plist_changed: bool, file: &str) -> Transition {
    let (loaded, is_running) = (before != "unloaded", before == "started");
    let (wanted, needs_load, final_verb) = match args.state {
        Some(State::Started) if !is_running => ("started", plist_changed || !loaded, Some("start")),
        Some(State::Stopped) if is_running || loaded && plist_changed => {
            ("stopped", plist_changed, Some("stop"))
        }
        Some(State::Unloaded) if loaded => ("unloaded", false, None),
        Some(State::Restarted) => ("started", true, Some("start")),
        Some(State::Reloaded) => ("", true, None),
        _ => return Transition::default(),
    };
    let mut commands = Vec::new();
    if loaded && (needs_load || wanted == "unloaded") {
        commands.push(["unload".to_owned(), file.to_owned()]);
    }
    if needs_load {
        commands.push(["load".to_owned(), file.to_owned()]);
    }
    commands.extend(final_verb.map(|verb| [verb.to_owned(), args.name.clone()]));
    // Whether the service runs after a reload depends on its plist.
    let wanted = if wanted.is_empty() {
        Value::unknown("whether it starts by itself")
    } else {
        Value::str(wanted)
    };
    Transition { new_state: Some(wanted), commands }
}

/// Runs the `launchctl` commands and records the change of state; a plan only records it.
fn run_launchctl(
    args: &Args,
    host: &mut Host,
    before: &Value,
    wanted: &Value,
    commands: &[[String; 2]],
) -> Result<(), ModuleError> {
    let Some((last, preceding)) = commands.split_last() else { return Ok(()) };
    let command = |[verb, operand]: &[String; 2]| Command::new(["launchctl", verb, operand]);
    let error_context =
        |[verb, operand]: &[String; 2]| format!("`launchctl {verb} {operand}` failed");
    for step in preceding {
        host.run_mutating(&command(step).uninterruptible())?
            .map(|output| output.require_success(&error_context(step)))
            .transpose()?;
    }
    if let Some(state @ (State::Restarted | State::Reloaded)) = args.state {
        // These states run their commands every time.
        host.record_change(Change::new(Action::Run, Kind::Service, args.name.as_str()).field(
            "state",
            Value::Null,
            Value::str(state.word()),
        ));
        host.run_mutating(&command(last).uninterruptible())?
            .map(|output| output.require_success(&error_context(last)))
            .transpose()?;
    } else {
        let state_change = (args.name.clone(), before.clone(), wanted.clone());
        host.converge_batch(
            ("service", "state"),
            &[state_change],
            &command(last),
            &error_context(last),
        )?;
    }
    Ok(())
}

/// Returns the path of the service's plist, searching `PLIST_DIRS` in order; fails if there is
/// none.
fn find_plist(args: &Args, host: &mut Host) -> Result<PathBuf, ModuleError> {
    let name = args.plist.clone().unwrap_or_else(|| format!("{}.plist", args.name));
    for dir in PLIST_DIRS {
        let path = host.expand_home(dir).join(&name);
        if host.files().stat_followed(&path)?.is_some() {
            return Ok(path);
        }
    }
    let failure =
        Failure::new(format!("Unable to find the plist file {name} for service {}", args.name));
    Err(failure.hint(format!("searched in {}", PLIST_DIRS.join(", "))).into())
}

/// Sets `RunAtLoad` and `KeepAlive` in the plist as `enabled` and `force_stop` ask. Returns true if
/// the file changed.
fn update_plist(args: &Args, plist: &Path, host: &mut Host) -> Result<bool, ModuleError> {
    let is_stopping = args.state == Some(State::Stopped);
    if args.enabled.is_none() && !is_stopping {
        return Ok(false);
    }
    let bytes = host.files().read(plist)?.unwrap_or_default();
    let mut text = String::from_utf8_lossy(&bytes).into_owned();
    if is_stopping && !args.force_stop && property_list::is_enabled(&text, "KeepAlive") {
        host.warn(format!(
            "launchd starts {} again because of its `KeepAlive` setting; `force_stop: true` changes that",
            args.name
        ));
    }
    let keep_alive_edit =
        (is_stopping && args.force_stop && property_list::is_enabled(&text, "KeepAlive"))
            .then_some(("KeepAlive", false));
    let run_at_load_edit = args
        .enabled
        .filter(|on| property_list::is_enabled(&text, "RunAtLoad") != *on)
        .map(|on| ("RunAtLoad", on));
    for (key, on) in keep_alive_edit.into_iter().chain(run_at_load_edit) {
        text = property_list::with_boolean(&text, key, on).ok_or_else(|| {
            let failure = Failure::new(format!("{} is not an XML property list", plist.display()));
            ModuleError::from(failure.hint("convert it with `plutil -convert xml1 FILE`"))
        })?;
    }
    if keep_alive_edit.is_none() && run_at_load_edit.is_none() {
        return Ok(false);
    }
    let entry = Entry::File(Content::of(text.into_bytes()));
    host.files().converge(plist, &DesiredPath { entry: Some(entry), ..DesiredPath::default() })
}

/// A service's entry in `launchctl list`.
#[derive(Default)]
struct Job {
    loaded: bool,
    pid: Option<Value>,
    status: Option<String>,
}

impl Job {
    /// Looks up the service in `launchctl list`; one that is not listed is returned as not loaded.
    fn find(name: &str, host: &mut Host) -> Result<Job, ModuleError> {
        let listed = host
            .query(&Command::new(["launchctl", "list"]))?
            .require_success("launchctl cannot list the services")?
            .stdout_text();
        // Each line has three columns: the PID or `-`, the last exit status, and the label.
        let found = listed.lines().find_map(|line| {
            let mut columns = line.splitn(3, '\t');
            let (pid, status, label) = (columns.next()?, columns.next()?, columns.next()?);
            (label.trim() == name).then(|| (pid.trim().to_owned(), status.trim().to_owned()))
        });
        let (pid, status) = found.map_or((None, None), |(pid, status)| (Some(pid), Some(status)));
        Ok(Job {
            loaded: pid.is_some(),
            pid: pid.filter(|pid| pid != "-").map(Value::from),
            status,
        })
    }

    fn pid(&self) -> Value {
        self.pid.clone().unwrap_or_else(|| Value::str("-"))
    }

    fn state(&self) -> Value {
        Value::str(match (self.loaded, &self.pid) {
            (false, _) => "unloaded",
            (true, None) => "stopped",
            (true, Some(_)) => "started",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    /// A mock `launchctl` that keeps a file with the PID for each loaded service.
    const LAUNCHCTL: &str = r#"#!/bin/sh
here=$(dirname "$0")
[ "$1" = list ] || echo "$*" >>"$here/said"
case "$1" in
  list) printf 'PID\tStatus\tLabel\n'; for job in "$here"/*.job; do [ ! -e "$job" ] || { cat "$job"; basename "$job" .job; }; done ;;
  load) name=$(basename "$2" .plist); tr -d '\n\t' <"$2" | grep -q 'RunAtLoad</key><true' && pid=41 || pid=-; printf '%s\t0\t' $pid >"$here/$name.job" ;;
  unload) rm "$here/$(basename "$2" .plist).job" ;;
  start) printf '42\t0\t' >"$here/$2.job" ;;
  stop) printf -- '-\t0\t' >"$here/$2.job" ;;
esac
"#;

    const JOB: &str =
        "<plist version=\"1.0\">\n<dict>\n\t<key>KeepAlive</key>\n\t<true/>\n</dict>\n</plist>\n";

    fn of(more: serde_json::Value) -> serde_json::Value {
        merge_arguments(json!({"name": "org.shop", "plist": "/scratch/org.shop.plist"}), &more)
    }

    #[test]
    fn services_start_and_stop_once() {
        let mut harness = ModuleHarness::new();
        harness.install_program("launchctl", LAUNCHCTL);
        harness.write("org.shop.plist", JOB);
        let mut run_task = |args: serde_json::Value| {
            let (outcome, _) = harness.assert_converges(&MODULE, of(args));
            let call_log = harness
                .read("said")
                .unwrap_or_default()
                .replace(&harness.path("").display().to_string(), "");
            harness.write("said", "");
            (call_log, return_value_text(&outcome, "status"))
        };
        let (steps, status) = run_task(json!({"state": "started"}));
        assert_eq!(steps, "load org.shop.plist\nstart org.shop\n");
        assert_eq!(
            status,
            "{'previous_state': 'unloaded', 'previous_pid': '-', 'error': '', 'current_state': 'started', 'current_pid': '42', 'status_code': '0'}"
        );
        assert_eq!(run_task(json!({"state": "stopped"})).0, "stop org.shop\n");
        assert_eq!(run_task(json!({"state": "started"})).0, "start org.shop\n");
        let (steps, _) = run_task(json!({"state": "stopped", "force_stop": true, "enabled": true}));
        assert_eq!(steps, "unload org.shop.plist\nload org.shop.plist\nstop org.shop\n");
        assert_eq!(run_task(json!({"state": "unloaded"})).0, "unload org.shop.plist\n");
        assert_eq!(run_task(json!({"state": "stopped"})).0, "");
        let file = JOB.replace("<true/>\n", "<false/>\n\t<key>RunAtLoad</key>\n\t<true/>\n");
        assert_eq!(harness.read("org.shop.plist"), Some(file));
    }

    #[test]
    fn restart_rereads_the_file() {
        let mut harness = ModuleHarness::new();
        harness.install_program("launchctl", LAUNCHCTL);
        harness.write("org.shop.plist", JOB);
        for (state, steps) in [
            ("restarted", "load org.shop.plist\nstart org.shop\n"),
            ("restarted", "unload org.shop.plist\nload org.shop.plist\nstart org.shop\n"),
            ("reloaded", "unload org.shop.plist\nload org.shop.plist\n"),
        ] {
            let planned = harness.run(false, &MODULE, of(json!({"state": state}))).changes;
            harness.write("said", "");
            let (_, changes) = harness.apply(&MODULE, of(json!({"state": state})));
            assert_eq!(planned, changes);
            assert_eq!(
                harness.read("said").unwrap().replace(&harness.path("").display().to_string(), ""),
                steps
            );
        }
    }

    #[test]
    fn errors_are_explained() {
        let mut harness = ModuleHarness::new();
        harness.install_program("launchctl", LAUNCHCTL);
        assert!(
            harness.expect_failure(&MODULE, json!({"name": "org.shop"})).contains("state, enabled")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"name": "org.shop", "state": "started"}))
                .contains("Unable to find the plist file org.shop.plist")
        );
        harness.write("org.shop.plist", "bplist00");
        assert!(
            harness
                .expect_failure(&MODULE, of(json!({"enabled": true})))
                .contains("is not an XML property list")
        );
    }
}

//! The `supervisorctl` module: manages programs that supervisord runs.

use contract::{arguments, module};
use formats::python_ini;
use host::overlay::creators::HostObject;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

choices! {
    pub enum State {
        Present = "present", Started = "started", Stopped = "stopped", Restarted = "restarted", Absent = "absent",
        Signalled = "signalled",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "signal"];
        /// The name of a program, the name of a group followed by `:`, or `all` for every program.
        name: String,
        /// The desired state. `restarted` and `signalled` take effect on every run.
        state: State,
        /// The supervisord configuration file.
        config: Option<PathBuf>,
        /// The URL that supervisord listens on.
        server_url: Option<String>,
        /// The user name for supervisord.
        username: Option<String>,
        /// The password for supervisord.
        password: Option<String>,
        /// The path of the `supervisorctl` executable.
        supervisorctl_path: Option<PathBuf>,
        /// The signal to send.
        signal: Option<String>,
        /// If true, stop the program before removing it.
        stop_before_removing: bool = false,
    }
}

module! {
    name: "supervisorctl", collection: "community.general", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| {
        let program = task.resources(Kind::Program, "{name}");
        if task.is("state", &["present", "absent"]) { program } else { program.updated() }
    },
    doc: "Adds, removes, starts, stops and restarts supervisord programs and groups.",
    examples: [r#"{"name": "my_app", "state": "started"}"#, r#"{"name": "my_apps:", "state": "restarted", "config": "/etc/s.conf"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state == State::Signalled && args.signal.is_none() {
        return Err(ModuleError::failed(
            "state is signalled but all of the following are missing: signal",
        ));
    }
    let program = args
        .supervisorctl_path
        .as_ref()
        .map_or_else(|| "supervisorctl".to_string(), |p| p.display().to_string());
    if !program.contains('/') && !host.has_program(&program) {
        return Err(host.missing_program_error(&program, "install `supervisor`"));
    }
    let server = resolve_server_url(args, host)?;
    let supervisorctl =
        |arguments: &[&str]| supervisorctl_command(args, &program, server.as_deref(), arguments);
    let status = |host: &mut Host| -> Result<Vec<(String, String)>, ModuleError> {
        let output = host.query(&supervisorctl(&["status"]))?;
        let found = parse_status(&output.stdout_text());
        // The exit code is also non-zero if a listed program is not running.
        if found.is_empty() {
            host.require_answer(output, "supervisorctl cannot list the programs")?;
        }
        Ok(found.into_iter().filter(|(name, _)| name_matches(&args.name, name)).collect())
    };
    let setting = Setting { kind: "program", name: &args.name, field: "state" };
    match args.state {
        State::Present | State::Absent => {
            let present_value = Value::str("present");
            let wanted =
                if args.state == State::Present { present_value.clone() } else { Value::Null };
            let observe = |host: &mut Host| {
                Ok(if status(host)?.is_empty() { Value::Null } else { present_value.clone() })
            };
            let build_commands = |_: &Value| match args.state {
                State::Present => {
                    vec![supervisorctl(&["reread"]), supervisorctl(&["add", &args.name])]
                }
                _ if args.stop_before_removing => {
                    vec![
                        supervisorctl(&["reread"]),
                        supervisorctl(&["stop", &args.name]),
                        supervisorctl(&["remove", &args.name]),
                    ]
                }
                _ => vec![supervisorctl(&["reread"]), supervisorctl(&["remove", &args.name])],
            };
            host.converge_setting(setting, &wanted, observe, build_commands)?;
        }
        State::Started | State::Stopped => {
            require_program(args, host, status)?;
            let should_run = args.state == State::Started;
            let state_name = |on: bool| Value::str(if on { "started" } else { "stopped" });
            let is_running = |state: &str| matches!(state, "RUNNING" | "STARTING");
            let observe = |host: &mut Host| {
                Ok(state_name(if should_run {
                    status(host)?.iter().all(|(_, s)| is_running(s))
                } else {
                    status(host)?.iter().any(|(_, s)| is_running(s))
                }))
            };
            let build_commands = |_: &Value| {
                vec![supervisorctl(&[if should_run { "start" } else { "stop" }, &args.name])]
            };
            host.converge_setting(setting, &state_name(should_run), observe, build_commands)?;
        }
        State::Restarted => {
            require_program(args, host, status)?;
            host.run_and_record(&supervisorctl(&["update", args.name.trim_end_matches(':')]))?;
            host.run_and_record(&supervisorctl(&["restart", &args.name]))?
                .map(|o| o.require_success("supervisorctl restart failed"))
                .transpose()?;
        }
        State::Signalled => {
            require_program(args, host, status)?;
            let signal = args.signal.as_deref().unwrap_or_default();
            host.run_and_record(&supervisorctl(&["signal", signal, &args.name]))?
                .map(|o| o.require_success("supervisorctl signal failed"))
                .transpose()?;
        }
    }
    Ok(Outcome::new().with("name", args.name.as_str()).with("state", args.state.word()))
}

/// Fails unless `status` lists the task's program or group; returns `ModuleError::Unknown` if an
/// earlier task of the plan may still add it.
fn require_program(
    args: &Args,
    host: &mut Host,
    status: impl Fn(&mut Host) -> Result<Vec<(String, String)>, ModuleError>,
) -> Result<(), ModuleError> {
    if !status(host)?.is_empty() {
        return Ok(());
    }
    Err(match host.pending_creator(HostObject::Other) {
        Some(reason) => ModuleError::Unknown(format!("the program {} ({reason})", args.name)),
        None => Failure::new(format!("ERROR (no such process): {}", args.name))
            .hint("`state: present` makes supervisord read it")
            .into(),
    })
}

/// supervisord's configuration files, in supervisorctl's search order.
const CONFIG_FILES: [&str; 4] = [
    "/etc/supervisord.conf",
    "/etc/supervisor/supervisord.conf",
    "supervisord.conf",
    "etc/supervisord.conf",
];

/// Returns the server URL: the task's or, if the task has a password, the one in the configuration
/// file.
fn resolve_server_url(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    if args.password.is_none() || args.server_url.is_some() {
        return Ok(args.server_url.clone());
    }
    let default_paths = CONFIG_FILES.iter().map(PathBuf::from).filter(|_| args.config.is_none());
    for path in args.config.iter().cloned().chain(default_paths) {
        if let Some(bytes) = host.files().read(&path)? {
            return Ok(parse_server_url(&String::from_utf8_lossy(&bytes)));
        }
    }
    Ok(None)
}

/// Returns `serverurl` from the section `[supervisorctl]` of a configuration's text.
fn parse_server_url(text: &str) -> Option<String> {
    python_ini::parse(text, &[';', '#'])
        .remove(&("supervisorctl".to_owned(), "serverurl".to_owned()))
}

/// Builds a `supervisorctl` command. A password is passed in the environment, which other users
/// cannot read. supervisorctl only reads it from there if its configuration says so, so such a
/// configuration is passed on standard input.
fn supervisorctl_command(
    args: &Args,
    program: &str,
    server: Option<&str>,
    arguments: &[&str],
) -> Command {
    let mut argv = vec![program.to_string()];
    let mut command = Command::default();
    if let Some(password) = &args.password {
        argv.extend(["-c".to_string(), "/dev/stdin".to_string()]);
        let mut config = "[supervisorctl]\npassword=%(ENV_SUPERVISOR_PASSWORD)s\n".to_string();
        command.environment.push(("SUPERVISOR_PASSWORD".into(), password.clone()));
        if let Some(user) = &args.username {
            config.push_str("username=%(ENV_SUPERVISOR_USERNAME)s\n");
            command.environment.push(("SUPERVISOR_USERNAME".into(), user.clone()));
        }
        config.extend(server.map(|url| format!("serverurl={url}\n")));
        command.stdin = Some(config.into_bytes());
    } else {
        for (flag, value) in [
            ("-c", args.config.as_ref().map(|c| c.display().to_string())),
            ("-u", args.username.clone()),
        ] {
            argv.extend(value.into_iter().flat_map(|v| [flag.to_string(), v]));
        }
        argv.extend(server.into_iter().flat_map(|url| ["-s".to_string(), url.to_string()]));
    }
    argv.extend(arguments.iter().map(|w| w.to_string()));
    Command { argv, ..command }
}

/// Returns true if the task's name `wanted` selects the program that supervisorctl lists as `name`.
fn name_matches(wanted: &str, name: &str) -> bool {
    match wanted.strip_suffix(':').or_else(|| wanted.strip_suffix(":*")) {
        Some(group) => name.split_once(':').is_some_and(|(g, _)| g == group) || name == group,
        None => wanted == "all" || name == wanted,
    }
}

/// Parses the lines `NAME  STATE  …` of `supervisorctl status` into names and states.
fn parse_status(text: &str) -> Vec<(String, String)> {
    const STATES: [&str; 8] =
        ["STOPPED", "STARTING", "RUNNING", "BACKOFF", "STOPPING", "EXITED", "FATAL", "UNKNOWN"];
    let parse_line = |line: &str| {
        let mut words = line.split_whitespace();
        let (name, state) = (words.next()?, words.next()?);
        STATES.contains(&state).then(|| (name.to_string(), state.to_string()))
    };
    text.lines().filter_map(parse_line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};

    #[test]
    fn password_is_not_passed_as_an_argument() {
        let mut harness = ModuleHarness::new();
        let call_log = harness.path("said").display().to_string();
        let ask = "cat >> SAID; echo \"$@ $SUPERVISOR_PASSWORD\" >> SAID; echo 'x RUNNING pid 1'"
            .replace("SAID", &call_log);
        harness.install_program("ctl", format!("#!/bin/sh\n{ask}\n"));
        harness.write("s.conf", "[supervisorctl]\nserverurl = http://h:9001 ; where\n");
        let args = serde_json::json!({
            "name": "x", "state": "started", "username": "u", "password": "pa%s", "config": "/scratch/s.conf", "supervisorctl_path": "/scratch/ctl",
        });
        harness.apply(&MODULE, args);
        let call_log = harness.read("said").unwrap();
        assert!(call_log.contains("password=%(ENV_SUPERVISOR_PASSWORD)s\nusername=%(ENV_SUPERVISOR_USERNAME)s\nserverurl=http://h:9001\n"));
        assert!(call_log.contains("-c /dev/stdin status pa%s\n"), "{call_log}");
    }

    #[test]
    fn programs_are_signalled_and_stopped_before_removal() {
        let mut harness = ModuleHarness::new();
        let ctl = r#"#!/bin/sh
[ "$3" = status ] || echo "$@" >>"$0.said"
[ "$3" = remove ] && touch "$0.gone"
[ -e "$0.gone" ] || echo 'x RUNNING pid 1'
"#;
        harness.install_program("ctl", ctl);
        let args = |more: serde_json::Value| {
            merge_arguments(
                serde_json::json!({"name": "x", "server_url": "http://h:9001", "supervisorctl_path": "/scratch/ctl"}),
                &more,
            )
        };
        harness.apply(&MODULE, args(serde_json::json!({"state": "signalled", "signal": "HUP"})));
        harness.apply(
            &MODULE,
            args(serde_json::json!({"state": "absent", "stop_before_removing": true})),
        );
        let expected = ["signal HUP x", "reread", "stop x", "remove x"]
            .map(|words| format!("-s http://h:9001 {words}\n"))
            .concat();
        assert_eq!(harness.read("ctl.said"), Some(expected));
    }

    #[test]
    fn address_is_read_from_its_section() {
        let text = "[supervisord]\nserverurl=no\n[supervisorctl]\nserverurl = unix:///run/s.sock ; where\n";
        assert_eq!(parse_server_url(text).as_deref(), Some("unix:///run/s.sock"));
        assert_eq!(parse_server_url("[supervisord]\nserverurl=no"), None);
    }

    #[test]
    fn parses_status_output() {
        let found = parse_status(
            "web:a   RUNNING   pid 1, uptime 0:01\nweb:b   STOPPED   Not started\njob   FATAL   Exited\nunix:///x no such file\n",
        );
        assert_eq!(found.len(), 3);
        let names = |wanted: &str| {
            found
                .iter()
                .filter(|(n, _)| name_matches(wanted, n))
                .map(|(n, _)| n.as_str())
                .collect::<Vec<_>>()
        };
        assert_eq!(
            (names("web:"), names("job"), names("all").len(), names("web").len()),
            (vec!["web:a", "web:b"], vec!["job"], 3, 0)
        );
    }
}

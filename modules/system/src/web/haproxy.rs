//! The `haproxy` module: enables, disables and drains HAProxy backend servers.

use contract::{arguments, module};
use host::Host;
use host::processes::wait::PollSettings;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;

const KIND: &str = Kind::HaproxyServer.name();
/// The timeout for HAProxy's replies.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_WEIGHT: u64 = 256;

// The values of `show servers state`; see HAProxy's management guide.
/// In `srv_admin_state`: the server itself was put into maintenance.
const FORCED_MAINTENANCE: u32 = 0x01;
/// In `srv_admin_state`: the server itself was drained.
const FORCED_DRAIN: u32 = 0x08;
/// In `srv_op_state`: the server is down or in maintenance.
const STOPPED: u32 = 0;
/// In `srv_check_state` and `srv_agent_state`.
const CHECK_CONFIGURED: u32 = 0x02;
const CHECK_ENABLED: u32 = 0x04;

choices! { pub enum State { Enabled = "enabled", Disabled = "disabled", Drain = "drain" } }

arguments! {
    pub struct Args {
        /// Name of the server in HAProxy's configuration.
        host: String,
        /// Whether the server should receive requests. `drain` keeps its existing sessions but
        /// sends it no new ones.
        state: State,
        /// Backend of the server. Defaults to every backend that has a server with this name.
        backend: Option<String>,
        /// Weight of the server: a number, or a percentage of the configured weight, such as `50%`.
        weight: Option<String>,
        /// Path of HAProxy's stats socket, which needs `level admin`.
        socket: PathBuf = PathBuf::from("/var/run/haproxy.sock"),
        /// Fail if no such server exists.
        fail_on_not_found: bool = false,
        /// Enable or disable health checks together with the server.
        health: bool = false,
        /// Enable or disable agent checks together with the server.
        agent: bool = false,
        /// Terminate the server's sessions when disabling it.
        shutdown_sessions: bool = false,
        /// Wait until the server has no sessions before disabling it.
        drain: bool = false,
        /// Wait until an enabled server is up. With `drain`, wait until a drained server has no
        /// sessions.
        wait: bool = false,
        /// Maximum number of checks while waiting.
        wait_retries: u64 = 25,
        /// Seconds between checks.
        wait_interval: u64 = 5,
    }
}

module! {
    name: "haproxy", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::HaproxyServer, "{backend=*}/{host}").updated(),
    doc: "Manages the state and weight of HAProxy backend servers through the stats socket. \
          Changes are lost when HAProxy restarts. A server that is already in the requested state \
          is left unchanged.",
    examples: [
        r#"{"host": "web1", "backend": "www", "state": "disabled", "wait": true}"#,
        r#"{"host": "web1", "state": "enabled", "weight": "50%"}"#,
    ],
}

/// A server's state, as HAProxy reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Server {
    /// `BACKEND/SERVER`.
    name: String,
    /// The state that was set on the server itself, whatever its health.
    state: State,
    is_up: bool,
    /// Whether each check is enabled; `None` if it is not configured.
    health_check: Option<bool>,
    agent_check: Option<bool>,
    weight: String,
    /// The text that HAProxy displays, in which one condition hides another. It is only returned.
    status: String,
    sessions: String,
}

impl Server {
    fn to_value(&self) -> Value {
        Value::map(
            [("status", &self.status), ("weight", &self.weight), ("scur", &self.sessions)]
                .map(|(key, text)| (key, Value::str(text))),
        )
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let servers = selected_servers(args, host)?;
    if servers.is_empty() {
        let name = format!("{}/{}", args.backend.as_deref().unwrap_or("*"), args.host);
        if args.fail_on_not_found {
            return Err(host.defer_failure(Failure::new(format!(
                "The specified backend '{name}' was not found!"
            ))));
        }
        return Ok(Outcome::new()
            .with("state_before", Value::Null)
            .with("state_after", Value::Null));
    }
    let before = Value::list(servers.iter().map(Server::to_value));
    let (mut commands, mut replies) = (Vec::new(), Vec::new());
    for server in servers {
        let exchange = converge_server(args, &server, host)?;
        commands.extend(exchange.as_ref().map(|(line, _)| Value::str(line)));
        replies.extend(exchange.map(|(_, answer)| Value::from(answer)));
    }
    let after = Value::list(selected_servers(args, host)?.iter().map(Server::to_value));
    Ok(Outcome::new()
        .with("command", commands)
        .with("output", replies)
        .with("state_before", before)
        .with("state_after", after))
}

/// Sends one command line to HAProxy's admin socket and returns the reply.
fn send_command(args: &Args, line: &str, host: &mut Host) -> Result<String, ModuleError> {
    host.query_socket(&args.socket, line, TIMEOUT).map_err(|reason| {
        let failure = Failure::new(format!(
            "HAProxy is not responding on {}: {reason}",
            args.socket.display()
        ));
        host.defer_failure(failure.hint(
            "is HAProxy running, and does its configuration have `stats socket … level admin`?",
        ))
    })
}

/// Returns the servers that the task selects, including the changes of earlier tasks in a plan.
fn selected_servers(args: &Args, host: &mut Host) -> Result<Vec<Server>, ModuleError> {
    let states = send_command(args, "show servers state", host)?;
    let mut servers = parse_servers(&states, &send_command(args, "show stat", host)?);
    servers.retain(|server| {
        let (backend, name) = server.name.split_once('/').unwrap_or_default();
        name == args.host && args.backend.as_ref().is_none_or(|wanted| wanted == backend)
    });
    for server in &mut servers {
        if let Some(planned) = host.planned_state(KIND, &server.name) {
            let text = |key: &str| planned.get(key).map(ToString::to_string).unwrap_or_default();
            (server.status, server.weight) = (text("status"), text("weight"));
            let mut states = [State::Enabled, State::Disabled, State::Drain].into_iter();
            server.state =
                states.find(|state| state.word() == text("state")).unwrap_or(server.state);
        }
    }
    Ok(servers)
}

/// Parses the rows of a table, whose columns are named by the line that starts with `#`.
fn parse_table(text: &str, separator: char) -> Vec<HashMap<&str, &str>> {
    let mut lines = text.lines();
    let Some(header) = lines.find_map(|line| line.strip_prefix("# ")) else { return Vec::new() };
    lines.map(|line| header.split(separator).zip(line.split(separator)).collect()).collect()
}

/// Joins the outputs of `show servers state` and `show stat`.
fn parse_servers(states: &str, statistics: &str) -> Vec<Server> {
    let statistics: HashMap<_, _> = parse_table(statistics, ',')
        .into_iter()
        .filter_map(|row| Some(((*row.get("pxname")?, *row.get("svname")?), row)))
        .collect();
    let server = |row: &HashMap<&str, &str>| {
        let (backend, name) = (*row.get("be_name")?, *row.get("srv_name")?);
        let displayed = statistics.get(&(backend, name))?;
        let number = |column: &str| row.get(column)?.parse::<u32>().ok();
        let check = |column: &str| {
            let flags = number(column).filter(|flags| flags & CHECK_CONFIGURED != 0)?;
            Some(flags & CHECK_ENABLED != 0)
        };
        Some(Server {
            name: format!("{backend}/{name}"),
            state: match number("srv_admin_state")? {
                flags if flags & FORCED_MAINTENANCE != 0 => State::Disabled,
                flags if flags & FORCED_DRAIN != 0 => State::Drain,
                _ => State::Enabled,
            },
            is_up: number("srv_op_state")? != STOPPED,
            health_check: check("srv_check_state"),
            agent_check: check("srv_agent_state"),
            weight: row.get("srv_uweight")?.to_string(),
            status: displayed.get("status")?.to_string(),
            sessions: displayed.get("scur")?.to_string(),
        })
    };
    parse_table(states, ' ').iter().filter_map(server).collect()
}

/// Converges one server's state, its health and agent checks, and its weight. Returns the command
/// line and HAProxy's reply; `None` if nothing had to change.
fn converge_server(
    args: &Args,
    server: &Server,
    host: &mut Host,
) -> Result<Option<(String, String)>, ModuleError> {
    let name = &server.name;
    let weight = match &args.weight {
        Some(requested) => Some(absolute_weight(
            requested,
            &send_command(args, &format!("get weight {name}"), host)?,
        )?),
        None => None,
    };
    let state_changes = server.state != args.state;
    let checks = checks_to_toggle(args, server, state_changes);
    let new_weight = weight.as_ref().filter(|weight| **weight != server.weight);
    if !state_changes && checks.is_empty() && new_weight.is_none() {
        // On a retry, the server is enabled already but may still be down.
        return wait_if_requested(args, name, host).map(|()| None);
    }
    let mut change = Change::new(Action::Update, Kind::HaproxyServer, name.as_str());
    if state_changes {
        change = change.field("state", server.state.word(), args.state.word());
    }
    for check in checks.iter().filter(|_| !state_changes) {
        let state_name = |on: bool| if on { "enabled" } else { "disabled" };
        change = change.field(
            &format!("{check} checks"),
            state_name(args.state != State::Enabled),
            state_name(args.state == State::Enabled),
        );
    }
    if let Some(weight) = new_weight {
        change = change.field("weight", server.weight.as_str(), weight.as_str());
    }
    let status = match args.state {
        _ if !state_changes => server.status.as_str(),
        State::Enabled => "no check",
        State::Disabled => "MAINT",
        State::Drain => "DRAIN",
    };
    let planned = Value::map([
        ("state", Value::str(args.state.word())),
        ("status", Value::str(status)),
        ("weight", Value::str(weight.as_ref().unwrap_or(&server.weight))),
    ]);
    let line = state_commands(args, name, state_changes, &checks, new_weight.map(String::as_str));
    let mut reply = String::new();
    host.perform_change(change, planned, |host| {
        if args.drain && args.state == State::Disabled && state_changes {
            send_command(args, &format!("set server {name} state drain"), host)?;
            wait_for_no_sessions(args, name, host)?;
        }
        reply = send_command(args, &line, host)?.trim().to_string();
        let is_converged = |current: &Server| {
            current.name == *name
                && current.state == args.state
                && new_weight.is_none_or(|weight| *weight == current.weight)
        };
        if !selected_servers(args, host)?.iter().any(is_converged) {
            return Err(ModuleError::failed(format!(
                "{name} did not converge: HAProxy replied: {reply}"
            )));
        }
        wait_if_requested(args, name, host)
    })?;
    Ok(Some((line, reply)))
}

/// With `wait`, waits in an apply until the server's state has taken effect.
fn wait_if_requested(args: &Args, name: &str, host: &mut Host) -> Result<(), ModuleError> {
    match args.state {
        _ if !args.wait || !host.is_live() => Ok(()),
        State::Enabled => wait_for_server(args, name, host, "is not up", |server| server.is_up),
        State::Drain if args.drain => wait_for_no_sessions(args, name, host),
        State::Drain | State::Disabled => Ok(()),
    }
}

fn wait_for_no_sessions(args: &Args, name: &str, host: &mut Host) -> Result<(), ModuleError> {
    wait_for_server(args, name, host, "still has sessions", |server| server.sessions == "0")
}

/// Returns which of the requested checks, `agent` and `health`, must be toggled: all if the
/// server's state changes (`state_changes`), otherwise those that disagree with its state. Empty
/// for `drain`.
fn checks_to_toggle(args: &Args, server: &Server, state_changes: bool) -> Vec<&'static str> {
    let disagrees =
        |is_on: Option<bool>| is_on.is_some_and(|on| on != (args.state == State::Enabled));
    [("agent", args.agent, server.agent_check), ("health", args.health, server.health_check)]
        .into_iter()
        .filter(|(_, is_requested, _)| *is_requested && args.state != State::Drain)
        .filter(|(_, _, is_on)| state_changes || disagrees(*is_on))
        .map(|(word, ..)| word)
        .collect()
}

/// Builds the `;`-separated socket commands that switch a server's checks, its state if
/// `state_changes` is true, and its weight.
fn state_commands(
    args: &Args,
    name: &str,
    state_changes: bool,
    checks: &[&str],
    weight: Option<&str>,
) -> String {
    let verb = if args.state == State::Enabled { "enable" } else { "disable" };
    let mut commands: Vec<String> =
        checks.iter().map(|check| format!("{verb} {check} {name}")).collect();
    if state_changes && args.state == State::Drain {
        commands.push(format!("set server {name} state drain"));
    } else if state_changes {
        commands.push(format!("{verb} server {name}"));
        let ends_sessions = args.shutdown_sessions && args.state == State::Disabled && !args.drain;
        commands.extend(ends_sessions.then(|| format!("shutdown sessions server {name}")));
    }
    commands.extend(weight.map(|weight| format!("set weight {name} {weight}")));
    commands.join("; ")
}

/// Polls until `is_ready` holds for the server, for `wait_retries` times `wait_interval`; then
/// fails with the message `timeout_message`.
fn wait_for_server(
    args: &Args,
    name: &str,
    host: &mut Host,
    timeout_message: &str,
    is_ready: impl Fn(&Server) -> bool,
) -> Result<(), ModuleError> {
    let interval = Duration::from_secs(args.wait_interval);
    let retry_policy = PollSettings {
        delay: Duration::ZERO,
        timeout: interval * u32::try_from(args.wait_retries).unwrap_or(u32::MAX),
        interval,
    };
    let found = host.wait_until(retry_policy, name, |host| {
        Ok(selected_servers(args, host)?
            .into_iter()
            .find(|current| current.name == name && is_ready(current)))
    })?;
    found.map(drop).ok_or_else(|| {
        ModuleError::failed(format!("{name} {timeout_message} after {} checks", args.wait_retries))
    })
}

/// Converts a weight given as a percentage into a number, by the initial weight in HAProxy's
/// `reply`, such as `5 (initial 10)`. A plain number is returned as it is.
fn absolute_weight(weight: &str, reply: &str) -> Result<String, ModuleError> {
    let invalid = || {
        ModuleError::failed(format!(
            "weight: `{weight}` is neither a number from 0 to {MAX_WEIGHT} nor a percentage"
        ))
    };
    let Some(percent) = weight.strip_suffix('%') else {
        let number = weight.trim().parse::<u64>().ok().filter(|number| *number <= MAX_WEIGHT);
        return number.map(|number| number.to_string()).ok_or_else(invalid);
    };
    let percent: u64 = percent.trim().parse().map_err(|_| invalid())?;
    let initial = reply
        .split_once("(initial ")
        .and_then(|(_, rest)| rest.trim().trim_end_matches(')').parse::<u64>().ok())
        .ok_or_else(|| {
            ModuleError::failed(format!(
                "HAProxy did not report the server's weight: {}",
                reply.trim()
            ))
        })?;
    Ok((initial.saturating_mul(percent) / 100).min(MAX_WEIGHT).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_decide_the_state() {
        let states = "1\n# be_name srv_name srv_op_state srv_admin_state srv_uweight srv_check_state srv_agent_state\n\
            www down 0 8 10 6 18\nwww idle 2 0 0 0 0\nwww tracks 0 2 1 0 0\nwww off 0 5 1 0 0\n\n";
        let statistics = "# pxname,svname,scur,status,\nwww,down,3,DOWN,\nwww,idle,0,DRAIN,\n\
            www,tracks,0,MAINT (via www/off),\nwww,off,0,MAINT,\nwww,BACKEND,0,UP,\n\n";
        let servers = parse_servers(states, statistics);
        assert_eq!(
            Vec::from_iter(servers.iter().map(|server| server.state)),
            [State::Drain, State::Enabled, State::Enabled, State::Disabled]
        );
        let Server { is_up, health_check, agent_check, sessions, .. } = servers[0].clone();
        assert_eq!(
            (is_up, health_check, agent_check, &*sessions),
            (false, Some(true), Some(false), "3")
        );
        assert_eq!((servers[1].is_up, servers[1].health_check), (true, None));
    }

    #[test]
    fn percentage_weights_are_numbers() {
        let known = "10 (initial 10)\n\n";
        assert_eq!(
            (absolute_weight("50%", known).unwrap(), absolute_weight("7", known).unwrap()),
            ("5".into(), "7".into())
        );
        assert_eq!(["200%", "9000%"].map(|it| absolute_weight(it, known).unwrap()), ["20", "256"]);
        assert!(["257", "ten", "-5%"].iter().all(|it| absolute_weight(it, known).is_err()));
        assert!(absolute_weight("50%", "No such server.").is_err());
    }
}

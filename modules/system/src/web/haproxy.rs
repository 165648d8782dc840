//! The `haproxy` module: enables, disables and drains HAProxy backend servers.

use contract::{arguments, module};
use host::Host;
use host::processes::wait::PollSettings;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;
use std::time::Duration;

const KIND: &str = Kind::HaproxyServer.name();
/// The timeout for HAProxy's replies.
const TIMEOUT: Duration = Duration::from_secs(10);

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
        /// Wait until HAProxy reports the new state.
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
    status: String,
    weight: String,
    sessions: String,
}

impl Server {
    fn state(&self) -> State {
        match &self.status {
            status if status.starts_with("MAINT") => State::Disabled,
            status if status.starts_with("DRAIN") => State::Drain,
            _ => State::Enabled,
        }
    }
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
    let mut servers = parse_stats(&send_command(args, "show stat", host)?);
    servers.retain(|server| {
        let (backend, name) = server.name.split_once('/').unwrap_or_default();
        name == args.host && args.backend.as_ref().is_none_or(|wanted| wanted == backend)
    });
    for server in &mut servers {
        if let Some(planned) = host.planned_state(KIND, &server.name) {
            let text = |key: &str| planned.get(key).map(ToString::to_string).unwrap_or_default();
            (server.status, server.weight) = (text("status"), text("weight"));
        }
    }
    Ok(servers)
}

/// Parses the CSV output of `show stat`, whose first line names the columns.
fn parse_stats(text: &str) -> Vec<Server> {
    let mut lines = text.lines();
    let columns: Vec<&str> =
        lines.next().unwrap_or_default().trim_start_matches("# ").split(',').collect();
    let row = |line: &str| {
        let cells: Vec<&str> = line.split(',').collect();
        let cell = |name: &str| {
            columns
                .iter()
                .position(|header| *header == name)
                .and_then(|at| cells.get(at))
                .map(|cell| (*cell).to_string())
        };
        let name = format!("{}/{}", cell("pxname")?, cell("svname")?);
        Some(Server {
            name,
            status: cell("status")?,
            weight: cell("weight")?,
            sessions: cell("scur")?,
        })
    };
    lines.filter_map(row).collect()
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
    let state_changes = server.state() != args.state;
    let checks = checks_to_toggle(args, name, state_changes, host)?;
    let new_weight = weight.as_ref().filter(|weight| **weight != server.weight);
    if !state_changes && checks.is_empty() && new_weight.is_none() {
        return Ok(None);
    }
    let mut change = Change::new(Action::Update, Kind::HaproxyServer, name.as_str());
    if state_changes {
        change = change.field("state", server.state().word(), args.state.word());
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
        ("status", Value::str(status)),
        ("weight", Value::str(weight.as_ref().unwrap_or(&server.weight))),
    ]);
    let line = state_commands(args, name, state_changes, &checks, new_weight.map(String::as_str));
    let mut reply = String::new();
    host.perform_change(change, planned, |host| {
        if args.drain && args.state == State::Disabled && state_changes {
            send_command(args, &format!("set server {name} state drain"), host)?;
            wait_for_server(args, name, host, "still has sessions", |server| {
                server.sessions == "0"
            })?;
        }
        reply = send_command(args, &line, host)?.trim().to_string();
        let is_in_desired_state =
            |server: &Server| server.state() == args.state && !server.status.starts_with("DOWN");
        if args.wait || args.drain {
            return wait_for_server(
                args,
                name,
                host,
                "is not in its new state",
                is_in_desired_state,
            );
        }
        match selected_servers(args, host)?.iter().find(|current| current.name == *name) {
            Some(current) if current.state() == args.state => Ok(()),
            _ => Err(Failure::new(format!(
                "{name} did not become {}: HAProxy replied: {reply}",
                args.state.word()
            ))
            .into()),
        }
    })?;
    Ok(Some((line, reply)))
}

/// Returns which of the requested checks, `agent` and `health`, must be toggled: all if the
/// server's state changes (`state_changes`), otherwise those that disagree with its state. Empty
/// for `drain`.
fn checks_to_toggle(
    args: &Args,
    name: &str,
    state_changes: bool,
    host: &mut Host,
) -> Result<Vec<&'static str>, ModuleError> {
    let mut checks =
        vec![("agent", "srv_agent_state", args.agent), ("health", "srv_check_state", args.health)];
    checks.retain(|(_, _, is_requested)| *is_requested && args.state != State::Drain);
    if !state_changes && !checks.is_empty() {
        let table = send_command(args, "show servers state", host)?;
        checks.retain(|(_, column, _)| {
            is_check_enabled(&table, name, column)
                .is_some_and(|on| on != (args.state == State::Enabled))
        });
    }
    Ok(checks.into_iter().map(|(word, ..)| word).collect())
}

/// Returns whether a server's check is enabled, from the output of `show servers state`. Returns
/// `None` if the check is not configured.
fn is_check_enabled(table: &str, name: &str, column: &str) -> Option<bool> {
    let columns: Vec<&str> =
        table.lines().find_map(|line| line.strip_prefix("# "))?.split_whitespace().collect();
    let index_of = |column: &str| columns.iter().position(|header| *header == column);
    let (backend, server, state) = (index_of("be_name")?, index_of("srv_name")?, index_of(column)?);
    let mut rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let row = rows.find(|row| {
        name.split_once('/') == row.get(backend).copied().zip(row.get(server).copied())
    })?;
    // HAProxy's flags CHK_ST_CONFIGURED and CHK_ST_ENABLED.
    let flags: u32 = row.get(state)?.parse().ok()?;
    (flags & 2 != 0).then_some(flags & 4 != 0)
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
    let Some(percent) = weight.strip_suffix('%') else { return Ok(weight.to_string()) };
    let initial = reply
        .split_once("(initial ")
        .and_then(|(_, rest)| rest.trim().trim_end_matches(')').parse::<u64>().ok());
    match (percent.trim().parse::<u64>(), initial) {
        (Ok(percent), Some(initial)) if percent <= 100 => Ok((initial * percent / 100).to_string()),
        (Ok(_), None) => Err(ModuleError::failed(format!(
            "HAProxy did not report the server's weight: {}",
            reply.trim()
        ))),
        _ => Err(ModuleError::failed(format!(
            "weight: `{weight}` is not a percentage from 0% to 100%"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_are_parsed_by_header() {
        let text = "# pxname,svname,scur,status,weight,\nwww,web1,3,MAINT (via a/b),10,\nwww,BACKEND,0,UP,10,\n\n";
        let servers = parse_stats(text);
        assert_eq!(
            (
                servers.len(),
                servers[0].name.as_str(),
                servers[0].state(),
                servers[0].sessions.as_str()
            ),
            (2, "www/web1", State::Disabled, "3")
        );
    }

    #[test]
    fn states_show_which_checks_are_enabled() {
        let table = "1\n# be_id be_name srv_id srv_name srv_check_state srv_agent_state\n3 www 1 web1 6 18\n3 www 2 web2 0 0\n";
        let of = |name: &str, column: &str| is_check_enabled(table, name, column);
        assert_eq!(
            (of("www/web1", "srv_check_state"), of("www/web1", "srv_agent_state")),
            (Some(true), Some(false))
        );
        assert_eq!(
            (of("www/web2", "srv_check_state"), of("www/web3", "srv_check_state")),
            (None, None)
        );
    }

    #[test]
    fn percentage_weights_are_numbers() {
        let known = "10 (initial 10)\n\n";
        assert_eq!(
            (absolute_weight("50%", known).unwrap(), absolute_weight("7", known).unwrap()),
            ("5".into(), "7".into())
        );
        assert!(
            absolute_weight("500%", known).is_err()
                && absolute_weight("50%", "No such server.").is_err()
        );
    }
}

//! The `wait_for` module: waits for a port, a file or a fixed time.

use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::processes::wait::PollSettings;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::cell::RefCell;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long a port may stay closed before the services that the run has started are checked.
const SERVICE_CHECK_DELAY: Duration = Duration::from_secs(2);

protocol::choices! {
    pub enum State {
        Started = "started",
        Stopped = "stopped",
        Present = "present",
        Absent = "absent",
        Drained = "drained",
    }
}

contract::arguments! {
    pub struct Args {
        /// The host name or IP address to connect to.
        host: String = "127.0.0.1".to_string(),
        /// How many seconds to wait before failing. Without `port` and `path`, how long to pause.
        timeout: u64 = 300,
        /// The timeout for each connection attempt, in seconds.
        connect_timeout: u64 = 5,
        /// How many seconds to wait before the first check.
        delay: u64 = 0,
        /// The TCP port to check.
        port: Option<u16>,
        /// The TCP connection states that count as active for `drained`.
        active_connection_states: Vec<String> = ["ESTABLISHED", "FIN_WAIT1", "FIN_WAIT2", "SYN_RECV", "SYN_SENT", "TIME_WAIT"].map(String::from).to_vec(),
        /// The state to wait for. A port can be open (`started`, `present`), closed (`stopped`,
        /// `absent`) or without connections (`drained`). A file can exist (`present`, `started`) or
        /// be missing (`absent`).
        state: State = State::Started,
        /// The file to check.
        path: Option<PathBuf>,
        /// A regular expression that must match the file's content or the data received from the
        /// port.
        search_regex: Option<String>,
        /// Host names or IP addresses whose connections are ignored for `drained`.
        exclude_hosts: Option<Vec<String>>,
        /// How many seconds to wait between checks.
        sleep: u64 = 1,
        /// The error message to use on timeout.
        msg: Option<String>,
    }
}

contract::module! {
    name: "wait_for", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Reads,
    traits: [declares_nothing, is_health_check, not_journalled, only_runs_program],
    doc: "Waits for a port to open, close or drain, for a file to appear, contain a string or \
          disappear, or for a fixed time. A plan checks once; if the condition is not met yet, \
          the result is known after apply. A wait for a port on 127.0.0.1 ends early, with their last log \
          lines, if all systemd services that the run has just started have failed.",
    examples: [r#"{"path": "/etc/passwd", "search_regex": "^root:"}"#, r#"{"path": "/scratch/none", "state": "absent", "timeout": 5}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let started_at = Instant::now();
    validate_args(args)?;
    let groups = RefCell::new(CaptureGroups::default());
    if args.port.is_none() && args.path.is_none() {
        host.sleep_if_live(Duration::from_secs(args.delay.saturating_add(args.timeout)))?;
    } else {
        let pattern = args
            .search_regex
            .as_deref()
            .map(|source| Pattern::new(source, Flags { multiline: true, ..Flags::default() }));
        let pattern = pattern.transpose().map_err(ModuleError::failed)?;
        let retry_policy = PollSettings {
            delay: Duration::from_secs(args.delay),
            timeout: Duration::from_secs(args.timeout),
            interval: Duration::from_secs(args.sleep),
        };
        let poll = |host: &mut Host| -> Result<Option<()>, ModuleError> {
            let is_ready = match (&args.path, args.port) {
                (Some(path), _) => file_is_ready(args, host, path, pattern.as_ref(), &groups)?,
                (None, port) => {
                    port_is_ready(args, host, port.unwrap_or_default(), pattern.as_ref(), &groups)?
                }
            };
            if !is_ready
                && awaits_open_port(args)
                && started_at.elapsed() >= SERVICE_CHECK_DELAY
                && let Some(dead) = host.dead_services_at(&args.host).filter(|dead| dead.is_final)
            {
                let summary = format!("stopped waiting until {}", describe_condition(args));
                return Err(wait_error(args, summary + &dead.report, started_at));
            }
            Ok(is_ready.then_some(()))
        };
        if host
            .wait_until(retry_policy, &format!("whether {}", describe_condition(args)), poll)?
            .is_none()
        {
            let dead = awaits_open_port(args).then(|| host.dead_services_at(&args.host)).flatten();
            let report = dead.map(|dead| dead.report).unwrap_or_default();
            return Err(wait_error(args, failure_message(args) + &report, started_at));
        }
    }
    build_outcome(args, host, &groups.into_inner(), started_at)
}

fn awaits_open_port(args: &Args) -> bool {
    args.port.is_some() && matches!(args.state, State::Started | State::Present)
}

fn failure_message(args: &Args) -> String {
    args.msg.clone().unwrap_or_else(|| timeout_message(args))
}

/// Returns the failure of a wait. Its registered `msg` is Ansible's, whatever `message` adds.
fn wait_error(args: &Args, message: String, started_at: Instant) -> ModuleError {
    let failure = Failure::new(message).with("msg", failure_message(args));
    failure.with("elapsed", started_at.elapsed().as_secs()).into()
}

/// The capture groups of `search_regex`, for the result.
#[derive(Default)]
struct CaptureGroups {
    positional: Vec<Value>,
    named: Vec<(String, Value)>,
}

fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let reject = |message: &str| Err(ModuleError::failed(message));
    match (&args.path, args.port, args.state) {
        (Some(_), Some(_), _) => {
            reject("port and path parameter can not both be passed to wait_for")
        }
        (Some(_), _, State::Stopped) => {
            reject("state=stopped should only be used for checking a port in the wait_for module")
        }
        (Some(_), _, State::Drained) => {
            reject("state=drained should only be used for checking a port in the wait_for module")
        }
        _ if args.exclude_hosts.is_some() && args.state != State::Drained => {
            reject("exclude_hosts should only be with state=drained")
        }
        _ => Ok(()),
    }
}

/// Returns `host:port`, for messages.
fn host_and_port(args: &Args) -> String {
    format!("{}:{}", args.host, args.port.unwrap_or_default())
}

/// Describes the awaited condition for messages, e.g. `/run/app.pid is there`.
fn describe_condition(args: &Args) -> String {
    match &args.path {
        Some(path) => format!(
            "{} is {}",
            path.display(),
            if args.state == State::Absent { "gone" } else { "there" }
        ),
        None => format!("{} is {}", host_and_port(args), args.state.word()),
    }
}

/// Returns the default failure message for a timeout, worded as in Ansible.
fn timeout_message(args: &Args) -> String {
    match (&args.path, &args.search_regex, args.state) {
        (Some(path), _, State::Absent) => {
            format!("Timeout when waiting for {} to be absent.", path.display())
        }
        (Some(path), Some(regex), _) => {
            format!("Timeout when waiting for search string {regex} in {}", path.display())
        }
        (Some(path), None, _) => format!("Timeout when waiting for file {}", path.display()),
        (None, _, State::Absent | State::Stopped) => {
            format!("Timeout when waiting for {} to stop.", host_and_port(args))
        }
        (None, _, State::Drained) => {
            format!("Timeout when waiting for {} to drain", host_and_port(args))
        }
        (None, Some(regex), _) => {
            format!("Timeout when waiting for search string {regex} in {}", host_and_port(args))
        }
        (None, None, _) => format!("Timeout when waiting for {}", host_and_port(args)),
    }
}

/// Returns true if the pattern matches in `text`, and then stores its capture groups in `groups`.
fn search_and_capture(pattern: &Pattern, text: &str, groups: &RefCell<CaptureGroups>) -> bool {
    let Some(found) = pattern.search(text) else {
        return false;
    };
    let text_of =
        |group: Option<fancy_regex::Match<'_>>| Value::from(group.map(|m| m.as_str().to_string()));
    *groups.borrow_mut() = CaptureGroups {
        positional: (1..found.len()).map(|number| text_of(found.get(number))).collect(),
        named: pattern
            .group_names()
            .map(|name| (name.to_string(), text_of(found.name(name))))
            .collect(),
    };
    true
}

/// Returns true if the file is in the awaited state: absent, or present and matching the pattern,
/// if there is one.
fn file_is_ready(
    args: &Args,
    host: &mut Host,
    path: &Path,
    pattern: Option<&Pattern>,
    groups: &RefCell<CaptureGroups>,
) -> Result<bool, ModuleError> {
    let exists = host.files().stat_followed(path)?.is_some();
    if args.state == State::Absent || !exists {
        return Ok(exists != (args.state == State::Absent));
    }
    let Some(pattern) = pattern else { return Ok(true) };
    let bytes = host.files().read_large(path)?.unwrap_or_default();
    Ok(search_and_capture(pattern, &String::from_utf8_lossy(&bytes), groups))
}

/// Returns true if the port is in the awaited state: closed, drained, or open and sending text that
/// matches the pattern, if there is one.
fn port_is_ready(
    args: &Args,
    host: &mut Host,
    port: u16,
    pattern: Option<&Pattern>,
    groups: &RefCell<CaptureGroups>,
) -> Result<bool, ModuleError> {
    let timeout = Duration::from_secs(args.connect_timeout);
    Ok(match (args.state, pattern) {
        (State::Absent | State::Stopped, _) => !host.is_port_open(&args.host, port, timeout),
        (State::Drained, _) => count_connections(args, host, port)? == 0,
        (_, None) => host.is_port_open(&args.host, port, timeout),
        (_, Some(pattern)) => {
            let matches = |received: &[u8]| {
                search_and_capture(pattern, &String::from_utf8_lossy(received), groups)
            };
            host.read_tcp_banner(&args.host, port, timeout, matches)
                .is_some_and(|received| matches(&received))
        }
    })
}

/// Counts the connections that keep a local port from being drained, from `/proc/net/tcp` and
/// `tcp6`.
fn count_connections(args: &Args, host: &mut Host, port: u16) -> Result<usize, ModuleError> {
    let mut excluded = Vec::new();
    for name in args.exclude_hosts.iter().flatten() {
        match host.resolve_hostname(name) {
            // A missing exclusion can only make the wait longer, so do not fail.
            Err(ModuleError::Failed(failure)) => {
                host.warn(format!("`exclude_hosts`: {}", failure.message))
            }
            found => excluded.extend(found?),
        }
    }
    let mut count = 0;
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let bytes = host.files().read(Path::new(table))?.unwrap_or_default();
        count += count_active(
            &String::from_utf8_lossy(&bytes),
            port,
            &args.active_connection_states,
            &excluded,
        );
    }
    Ok(count)
}

/// Counts the rows of a `/proc/net/tcp` table with this local port, one of these states and a peer
/// not in `excluded`.
fn count_active(table: &str, port: u16, states: &[String], excluded: &[IpAddr]) -> usize {
    const TCP_STATE_NAMES: [&str; 11] = [
        "ESTABLISHED",
        "SYN_SENT",
        "SYN_RECV",
        "FIN_WAIT1",
        "FIN_WAIT2",
        "TIME_WAIT",
        "CLOSE",
        "CLOSE_WAIT",
        "LAST_ACK",
        "LISTEN",
        "CLOSING",
    ];
    let is_active = |line: &&str| -> Option<bool> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let local = u16::from_str_radix(fields.get(1)?.rsplit_once(':')?.1, 16).ok()?;
        let remote = parse_address(fields.get(2)?.rsplit_once(':')?.0)?;
        let state =
            TCP_STATE_NAMES.get(usize::from_str_radix(fields.get(3)?, 16).ok()?.checked_sub(1)?)?;
        Some(local == port && states.iter().any(|s| s == state) && !excluded.contains(&remote))
    };
    table.lines().skip(1).filter(|line| is_active(line).unwrap_or(false)).count()
}

/// Parses an address as `/proc/net/tcp` and `tcp6` write it: words of 32 bits in hex, each in the
/// host's byte order. An IPv4 peer of an IPv6 socket is returned as IPv4.
fn parse_address(hex: &str) -> Option<IpAddr> {
    let word = |at: usize| Some(u32::from_str_radix(hex.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..hex.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let address = <[u8; 4]>::try_from(&bytes[..])
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from));
    Some(address.ok()?.to_canonical())
}

/// Builds the return values of a successful wait, with the file's attributes if `path` is given.
fn build_outcome(
    args: &Args,
    host: &mut Host,
    groups: &CaptureGroups,
    started_at: Instant,
) -> Result<Outcome, ModuleError> {
    let path = args.path.as_ref().map(|path| path.display().to_string());
    let outcome = Outcome::new()
        .with("state", args.state.word())
        .with("port", args.port.map(i64::from))
        .with("search_regex", args.search_regex.clone())
        .with("match_groups", Value::list(groups.positional.clone()))
        .with("match_groupdict", Value::map(groups.named.clone()))
        .with("path", path)
        .with("elapsed", started_at.elapsed().as_secs());
    match &args.path {
        Some(path) => host.with_path_info(path, outcome),
        None => Ok(outcome),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;
    use std::io::Write;
    use std::net::TcpListener;

    #[test]
    fn waits_for_files() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "port = 80\n");
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/f", "search_regex": r"^port = (?P<n>\d+)$"}),
        );
        assert_eq!(
            (
                return_value_text(&outcome, "match_groups"),
                return_value_text(&outcome, "match_groupdict")
            ),
            ("['80']".into(), "{'n': '80'}".into())
        );
        harness.assert_converges(&MODULE, json!({"path": "/scratch/no", "state": "absent"}));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/no", "timeout": 0}))
                .starts_with("Timeout when waiting for file ")
        );
        assert!(matches!(
            harness.run(false, &MODULE, json!({"path": "/scratch/no"})).result,
            Err(ModuleError::Unknown(_))
        ));
    }

    #[test]
    fn waits_for_a_time_after_the_delay() {
        let (outcome, _) = ModuleHarness::new().apply(&MODULE, json!({"delay": 1, "timeout": 0}));
        assert_eq!(return_value_text(&outcome, "elapsed"), "1");
    }

    #[test]
    fn waits_for_ports() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut harness = ModuleHarness::new();
        harness.assert_converges(&MODULE, json!({"port": port}));
        assert_eq!(
            harness
                .expect_failure(&MODULE, json!({"port": port, "state": "stopped", "timeout": 0})),
            format!("Timeout when waiting for 127.0.0.1:{port} to stop.")
        );
        let greeter = std::thread::spawn(move || {
            for stream in listener.incoming().take(6).flatten() {
                let mut stream = stream;
                let _ = stream.write_all(b"SSH-2.0-x\r\n");
            }
        });
        let (outcome, _) = harness
            .apply(&MODULE, json!({"port": port, "search_regex": "SSH-(.*)-", "timeout": 20}));
        assert_eq!(return_value_text(&outcome, "match_groups"), "['2.0']");
        drop(greeter);
    }

    #[test]
    fn counts_connections() {
        let table = "  sl  local_address rem_address   st\n   0: 0100007F:270F 0100007F:8000 01 x\n   1: 00000000:270F 00000000:0000 0A x\n   2: 0100007F:0050 0200007F:1 01\n";
        let states = ["ESTABLISHED".to_string()];
        assert_eq!(count_active(table, 9999, &states, &[]), 1);
        assert_eq!(count_active(table, 9999, &states, &["127.0.0.1".parse().unwrap()]), 0);
        assert_eq!(count_active(table, 81, &states, &[]), 0);
        for (hex, address) in [
            ("00000000000000000000000001000000", "::1"),
            ("0000000000000000FFFF00000200007F", "127.0.0.2"),
        ] {
            assert_eq!(parse_address(hex), address.parse().ok());
        }
    }

    #[test]
    fn hosts_are_excluded_by_name_too() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let _both_ends =
            (std::net::TcpStream::connect(address).unwrap(), listener.accept().unwrap());
        let mut harness = ModuleHarness::new();
        let drained = |excluded: &str| json!({"port": address.port(), "state": "drained", "timeout": 1, "exclude_hosts": [excluded]});
        harness.apply(&MODULE, drained("localhost"));
        assert!(harness.expect_failure(&MODULE, drained("::1")).contains("to drain"));
        // This name is rejected without a DNS query.
        assert!(
            harness.expect_failure(&MODULE, drained("no\0name")).contains("to drain"),
            "the wait goes on without it"
        );
    }
}

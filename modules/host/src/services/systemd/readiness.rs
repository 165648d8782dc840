//! Checks whether a service answers. The task that defines a unit declares the check and notes it on the
//! host, so that a handler or an undo that restarts the unit waits for it too.

use super::{Scope, Unit};
use crate::clients::http::Request;
use crate::notes::{read_all_notes, read_note, write_note};
use crate::{Command, Host};
use formats::digest::content_hash;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::name_service::resolve_host;
use protocol::outcome::{Failure, ModuleError};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

/// A command may watch the service for a while, as for the next block.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// A service that was ready counts as hung if it keeps failing its check for this long.
const HANG_CONFIRMATION: Duration = Duration::from_secs(5);

/// How long a plan reuses the result of a check.
const MAX_RESULT_AGE: Duration = Duration::from_secs(30);

/// The state of a unit in a drift report.
const NOT_READY: &str = "not ready";

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const MAX_ANSWER_BYTES: u64 = 1 << 20;
/// An undo may go back to any recent version of a unit's file, which may listen elsewhere.
const MAX_NOTED_VERSIONS: usize = 20;

/// What a service must answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Probe {
    /// A TCP connection to this host and port.
    Port(String, u16),
    /// A request for this URL, with a status of 2xx and a match for the regular expression.
    Url(String, Option<String>),
    /// A shell command that succeeds, with output that matches the regular expression.
    Command(String, Option<String>),
}

/// The check that a service passes when it is ready.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Readiness {
    /// What it must answer.
    pub probe: Probe,
    /// How long it may take to become ready.
    pub timeout_seconds: u64,
}

/// The result of checking a running service that a task leaves alone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    /// It passes the check.
    Ready,
    /// It has passed this check since it started, and now fails it for this reason.
    Hung(String),
    /// It fails the check for this reason, and may still be starting.
    NotReady(String),
    /// The check is a command that no apply has recorded, which only an apply may run.
    Unchecked,
}

/// What each version of a unit declares, by the hash of its file, oldest first.
type Note = Vec<(String, Option<Readiness>)>;

/// The checks of this run that have a secret, and are therefore not noted, by their subject.
#[derive(Default)]
struct SecretChecks(HashMap<String, Readiness>);

/// The last result of each unit's check, by its subject.
#[derive(Default)]
struct RecentResults(HashMap<String, RecentResult>);

struct RecentResult {
    probe: Probe,
    invocation: String,
    time: Instant,
    result: Result<(), String>,
}

impl Probe {
    /// Creates a request for a URL.
    ///
    /// # Errors
    /// The URL or the pattern is invalid.
    pub fn of_url(url: &str, pattern: Option<&str>) -> Result<Probe, ModuleError> {
        if !url.starts_with("http://") && !url.starts_with("https://") {
            return Err(ModuleError::failed("`ready_url` must start with http:// or https://"));
        }
        Ok(Probe::Url(url.to_owned(), valid_pattern(pattern)?))
    }

    /// Creates a probe that runs a shell command.
    ///
    /// # Errors
    /// The command is blank, or the pattern is invalid.
    pub fn of_command(command: &str, pattern: Option<&str>) -> Result<Probe, ModuleError> {
        if command.trim().is_empty() {
            return Err(ModuleError::failed("`ready_command` is empty"));
        }
        Ok(Probe::Command(command.to_owned(), valid_pattern(pattern)?))
    }

    fn has_secret(&self, host: &Host) -> bool {
        match self {
            Probe::Port(address, _) => host.may_be_secret(address),
            Probe::Url(url, _) if url.contains('@') => true,
            Probe::Url(text, pattern) | Probe::Command(text, pattern) => {
                protocol::url_passwords::is_in(text)
                    || pattern.iter().chain([text]).any(|it| host.may_be_secret(it))
            }
        }
    }
}

fn valid_pattern(pattern: Option<&str>) -> Result<Option<String>, ModuleError> {
    if let Some(Err(error)) = pattern.map(regex::bytes::Regex::new) {
        return Err(ModuleError::failed(format!("`ready_pattern` is invalid: {error}")));
    }
    Ok(pattern.map(str::to_owned))
}

impl Readiness {
    /// Checks once. The error gives the reason why the service is not ready.
    pub(crate) fn check(&self, host: &mut Host, unit: &Unit) -> Result<(), String> {
        match &self.probe {
            Probe::Port(host, port) => {
                let addresses = resolve_host(host, *port).map_err(|e| format!("{host}: {e}"))?;
                let is_open = addresses
                    .iter()
                    .any(|it| TcpStream::connect_timeout(it, PROBE_TIMEOUT).is_ok());
                is_open.then_some(()).ok_or_else(|| format!("nothing listens on {host}:{port}"))
            }
            Probe::Url(url, pattern) => check_url(host, url, pattern.as_deref()),
            Probe::Command(command, pattern) => {
                check_command(host, unit, command, pattern.as_deref())
            }
        }
    }

    /// Checks a running unit without waiting for it to start.
    ///
    /// # Errors
    /// The task's timeout has passed.
    pub fn health(
        &self,
        host: &mut Host,
        scope: Scope,
        name: &str,
        unit: &Unit,
    ) -> Result<Health, ModuleError> {
        let is_recorded = |host: &mut Host| {
            read(host, scope, name)
                .pop()
                .and_then(|(_, check)| check)
                .is_some_and(|it| it.probe == self.probe)
        };
        if matches!(self.probe, Probe::Command(..)) && !host.is_live() && !is_recorded(host) {
            return Ok(Health::Unchecked);
        }
        // A check may take seconds, and a plan asks several times. An apply always checks, because an earlier
        // task may have broken the service, and so does the drift check at its end.
        let max_age =
            if host.is_live() || host.is_drift_check() { Duration::ZERO } else { MAX_RESULT_AGE };
        let recent =
            host.memory.agent.get::<RecentResults>().and_then(|it| it.0.get(&subject(scope, name)));
        let recent = recent.filter(|it| {
            it.probe == self.probe
                && it.invocation == unit.invocation()
                && it.time.elapsed() < max_age
        });
        match recent.map(|recent| recent.result.clone()) {
            Some(result) => Ok(self.judge(host, scope, name, unit, result)),
            None => self.examine(host, scope, name, unit),
        }
    }

    /// Like `health`, but always runs the check.
    pub(super) fn examine(
        &self,
        host: &mut Host,
        scope: Scope,
        name: &str,
        unit: &Unit,
    ) -> Result<Health, ModuleError> {
        let began = Instant::now();
        let mut result = self.check(host, unit);
        while result.is_err()
            && began.elapsed() < HANG_CONFIRMATION
            && self.has_passed(host, scope, name, unit)
        {
            host.sleep(POLL_INTERVAL)?;
            result = self.check(host, unit);
        }
        let (probe, invocation) = (self.probe.clone(), unit.invocation());
        let recent =
            RecentResult { probe, invocation, time: Instant::now(), result: result.clone() };
        host.memory.agent.get_or_default::<RecentResults>().0.insert(subject(scope, name), recent);
        Ok(self.judge(host, scope, name, unit, result))
    }

    fn judge(
        &self,
        host: &mut Host,
        scope: Scope,
        name: &str,
        unit: &Unit,
        result: Result<(), String>,
    ) -> Health {
        match result {
            Ok(()) => {
                self.note_pass(host, scope, name, unit);
                Health::Ready
            }
            Err(reason) if self.has_passed(host, scope, name, unit) => Health::Hung(reason),
            Err(reason) => Health::NotReady(reason),
        }
    }

    /// In an apply, waits until the unit is ready, unless its wave is awaited later.
    ///
    /// # Errors
    /// It fails or stops, or is not ready in time.
    pub fn wait(&self, host: &mut Host, scope: Scope, name: &str) -> Result<(), ModuleError> {
        if host.wave().is_some_and(|wave| wave.deferred_units.iter().any(|unit| unit == name)) {
            return Ok(());
        }
        let began = Instant::now();
        while host.is_live() {
            let unit = host.units(scope).systemctl_show(name)?;
            let Err(reason) = self.check(host, &unit) else {
                self.note_pass(host, scope, name, &unit);
                break;
            };
            if unit.has_failed() || began.elapsed().as_secs() >= self.timeout_seconds {
                let (seconds, log) =
                    (began.elapsed().as_secs(), host.units(scope).recent_log(name));
                let message = format!("{name} is not ready after {seconds} s: {reason}\n{log}");
                let hint = format!("see `journalctl -u {name}` on the host");
                return Err(Failure::new(message.trim_end()).hint(hint).into());
            }
            host.sleep(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Returns true if the unit has passed this check since it started. If its whole group is down, an
    /// earlier start counts too, because restarting the members is the only repair that is left.
    fn has_passed(&self, host: &mut Host, scope: Scope, name: &str, unit: &Unit) -> bool {
        let Some(last) = read_note(host, &passed_subject(scope, name)) else { return false };
        let current = self.pass_mark(host, scope, name, unit);
        let is_same_check = last.rsplit(' ').next() == current.rsplit(' ').next();
        last == current || is_same_check && host.wave().is_some_and(|wave| wave.is_group_down)
    }

    /// Identifies a pass of this check during the unit's current start.
    fn pass_mark(&self, host: &mut Host, scope: Scope, name: &str, unit: &Unit) -> String {
        let is_noted = read(host, scope, name)
            .iter()
            .flat_map(|(_, check)| check)
            .any(|it| it.probe == self.probe);
        // A digest would let the secret in a check be guessed.
        let probe =
            is_noted.then(|| content_hash(serde_json::json!(self.probe).to_string().as_bytes()));
        format!("{} {}", unit.invocation(), probe.unwrap_or_default())
    }

    fn note_pass(&self, host: &mut Host, scope: Scope, name: &str, unit: &Unit) {
        if host.is_live() {
            let mark = self.pass_mark(host, scope, name, unit);
            write_note(host, &passed_subject(scope, name), Some(mark));
        }
    }

    /// In an apply, notes the check of the unit with this file, or that it has none. A check with a
    /// secret is kept only for this run.
    pub fn note(check: Option<&Readiness>, host: &mut Host, scope: Scope, name: &str, file: &str) {
        if !host.is_live() {
            return;
        }
        let secret = check.filter(|check| check.probe.has_secret(host));
        let secret_checks = &mut host.memory.agent.get_or_default::<SecretChecks>().0;
        secret_checks.remove(&subject(scope, name));
        secret_checks.extend(secret.map(|check| (subject(scope, name), check.clone())));

        let (mut note, version) = (read(host, scope, name), content_hash(file.as_bytes()));
        note.retain(|(other, _)| *other != version);
        note.push((version, check.filter(|_| secret.is_none()).cloned()));
        note.drain(..note.len().saturating_sub(MAX_NOTED_VERSIONS));
        let has_checks = note.iter().any(|(_, check)| check.is_some());
        write_note(
            host,
            &subject(scope, name),
            has_checks.then(|| serde_json::json!(note).to_string()),
        );
    }

    /// Returns the check that was declared for the file which the unit has now.
    pub(crate) fn noted(
        host: &mut Host,
        scope: Scope,
        name: &str,
        unit: &Unit,
    ) -> Option<Readiness> {
        let version = file_version(unit)?;
        read(host, scope, name).into_iter().find(|(other, _)| *other == version)?.1
    }

    /// Returns the unit's check. An edit of its file by another module leaves the last one in force.
    pub fn of_unit(host: &mut Host, scope: Scope, name: &str, unit: &Unit) -> Option<Readiness> {
        let secret_checks = host.memory.agent.get::<SecretChecks>();
        if let Some(check) = secret_checks.and_then(|checks| checks.0.get(&subject(scope, name))) {
            return Some(check.clone());
        }
        let (note, version) = (read(host, scope, name), file_version(unit));
        let current = note.iter().find(|(other, _)| Some(other) == version.as_ref());
        current.or(note.last())?.1.clone()
    }

    /// Returns true if the check of any unit is a request, which needs the HTTP client.
    pub fn any_has_url() -> bool {
        let notes = read_all_notes().filter_map(|text| serde_json::from_str::<Note>(&text).ok());
        let mut checks = notes.flatten().filter_map(|(_, check)| check);
        checks.any(|check| matches!(check.probe, Probe::Url(..)))
    }

    /// Returns the change by which a drift check reports a unit that fails its check.
    pub fn drift(name: &str) -> Change {
        Change::new(Action::Update, Kind::Unit, name).field("state", NOT_READY, "ready")
    }
}

/// Returns true for a change from [`Readiness::drift`].
pub(crate) fn reports_unready_service(change: &Change) -> bool {
    change.kind.get() == Kind::Unit
        && change.fields.iter().any(|field| field.before.as_str() == Some(NOT_READY))
}

fn file_version(unit: &Unit) -> Option<String> {
    Some(content_hash(&std::fs::read(Path::new(unit.property("FragmentPath"))).ok()?))
}

fn passed_subject(scope: Scope, name: &str) -> String {
    format!("last pass of the {}", subject(scope, name))
}

fn subject(scope: Scope, name: &str) -> String {
    format!("readiness of {} unit {name}", if scope == Scope::System { "system" } else { "user" })
}

fn read(host: &mut Host, scope: Scope, name: &str) -> Note {
    let text = read_note(host, &subject(scope, name));
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

fn check_url(host: &Host, url: &str, pattern: Option<&str>) -> Result<(), String> {
    let shown = crate::clients::http::without_credentials(url);
    let request = Request {
        timeout: PROBE_TIMEOUT,
        idle_timeout: PROBE_TIMEOUT,
        use_proxy: false,
        // A service's own certificate rarely names the loopback address.
        trusts_loopback: true,
        limit: MAX_ANSWER_BYTES,
        ..Request::get(url)
    };
    let response =
        (host.http_client.send)(&request).map_err(|error| format!("{shown}: {error}"))?;
    if let Some(status) = response.status.filter(|status| !(200..300).contains(status)) {
        return Err(format!("{shown} answers with status {status}"));
    }
    require_match(pattern, &response.body, &format!("the answer of {shown}"))
}

/// Runs the command as the unit's user, in its working directory.
fn check_command(
    host: &mut Host,
    unit: &Unit,
    line: &str,
    pattern: Option<&str>,
) -> Result<(), String> {
    let mut command = Command::new(["/bin/sh", "-c", line]);
    let is_dynamic = unit.property("DynamicUser") == "yes";
    let user = match unit.property("User") {
        "" if is_dynamic => unit.property("Id").trim_end_matches(".service"),
        user => user,
    };
    if !user.is_empty() && rustix::process::geteuid().is_root() {
        // `runuser` takes only a name.
        let name = user
            .parse()
            .map_or_else(|_| Ok(user.to_owned()), |uid| host.account_lookup().user_name(uid));
        let name = name.map_err(|_| format!("the user {user} cannot be looked up"))?;
        command.argv.splice(..0, ["runuser", "-u", &name, "--"].map(String::from));
    }
    command.cwd = Some(unit.working_directory().unwrap_or("/").into());
    command.timeout = Some(COMMAND_TIMEOUT);
    let output =
        host.query(&command).and_then(|output| output.require_success("`ready_command` fails"));
    match output {
        Ok(output) => require_match(pattern, &output.stdout, "the output of `ready_command`"),
        Err(ModuleError::Failed(failure)) => Err(failure.message),
        Err(ModuleError::Unknown(reason)) => Err(reason),
    }
}

fn require_match(pattern: Option<&str>, text: &[u8], label: &str) -> Result<(), String> {
    let Some(pattern) = pattern else { return Ok(()) };
    let regex = regex::bytes::Regex::new(pattern).map_err(|error| error.to_string())?;
    regex.is_match(text).then_some(()).ok_or_else(|| format!("{label} does not match `{pattern}`"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Read, Write};
    use std::net::TcpListener;

    fn check(probe: Probe) -> Result<(), String> {
        Readiness { probe, timeout_seconds: 0 }
            .check(&mut crate::test_support::TestHost::new().host, &Unit::default())
    }

    #[test]
    fn a_service_is_ready_only_with_the_right_answer() {
        for (status, pattern, expected) in [
            ("200 OK", None, None),
            ("200 OK", Some("height: [1-9]"), Some("does not match")),
            ("200 OK", Some("height: 0"), None),
            ("503 Busy", None, Some("status 503")),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let address = listener.local_addr().unwrap();
            let server = std::thread::spawn(move || {
                let (mut stream, _) = listener.accept().unwrap();
                assert!(stream.read(&mut [0; 4096]).unwrap() > 0);
                write!(stream, "HTTP/1.1 {status}\r\nContent-Length: 9\r\n\r\nheight: 0").unwrap();
            });
            let result = check(Probe::Url(format!("http://{address}/"), pattern.map(Into::into)));
            server.join().unwrap();
            match (expected, &result) {
                (None, Ok(())) => {}
                (Some(part), Err(reason)) if reason.contains(part) => {}
                _ => panic!("{status} {pattern:?}: {result:?}"),
            }
        }
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        assert_eq!(
            check(Probe::Port("localhost".into(), listener.local_addr().unwrap().port())),
            Ok(())
        );
    }
}

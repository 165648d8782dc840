//! Checks that `engine` can still log in to a host whose firewall, sshd, keys or accounts the run may
//! have changed. The check uses a new connection, because an existing one survives such changes. It
//! precedes whatever gives up that connection, which is needed to roll them back.

mod boot;
mod other_accounts;

use super::Run;
use super::connection_options::Target;
use super::progress::HostExit;
use super::records::queries::Login;
use crate::vars::HostScope;
use futures::future::BoxFuture;
use host::RollbackState;
use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use language::template::{Binding, Scope};
use protocol::arguments::FromValue;
use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use transport::{Become, Connection, ConnectionKind, is_permission_denied};

/// How long to retry logging in before a host is considered locked out. Its sshd may just be
/// restarting.
const LOGIN_RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for each login attempt, and for each request over the existing connection.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(40);
/// The delay between attempts.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Prints the ports that sshd listens on.
const LIST_SSH_PORTS: &str =
    "PATH=$PATH:/usr/sbin:/sbin; sshd -T 2>/dev/null | sed -n 's/^port //p'";

/// The variable that disables the lockout guard for a host.
const ALLOW_LOCKOUT: &str = "engine_allow_lockout";

/// A login check started while the run continues. Yields an error if the host has rolled back the
/// run's changes.
type EarlyCheck = JoinHandle<Option<Diagnostic>>;

/// The logins used to make changes that may cause a lockout.
#[derive(Default)]
pub(crate) struct AccessChanges {
    unchecked: Mutex<Vec<Login>>,
    early_checks: Mutex<Vec<EarlyCheck>>,
    /// The logins whose backups are kept for a reboot.
    kept_for_boot: Mutex<Vec<Login>>,
    /// The hosts on which a task had `ALLOW_LOCKOUT` set.
    lockout_allowed_hosts: Mutex<HashSet<String>>,
    /// The lockouts found so far. Held locked during a check, because a signal can start a second
    /// check.
    lockouts: tokio::sync::Mutex<Vec<Diagnostic>>,
}

impl AccessChanges {
    /// Records that a change which may cause a lockout was made over this connection and `become`
    /// user, to be checked later.
    pub(crate) fn record(&self, connection: &Connection, user: Option<&Become>) {
        let mut unchecked = lock(&self.unchecked);
        if !unchecked.iter().any(|(other_connection, other_user)| {
            other_connection == connection && other_user.as_ref() == user
        }) {
            unchecked.push((connection.clone(), user.cloned()));
        }
    }

    pub(crate) fn allow_lockout(&self, host: &str) {
        lock(&self.lockout_allowed_hosts).insert(host.to_owned());
    }

    /// Removes and returns all unchecked logins, grouped by host.
    fn take_all(&self) -> Vec<(String, Vec<Login>)> {
        let mut hosts: Vec<(String, Vec<Login>)> = Vec::new();
        for login in std::mem::take(&mut *lock(&self.unchecked)) {
            match hosts.iter_mut().find(|(host, _)| *host == login.0.host) {
                Some((_, logins)) => logins.push(login),
                None => hosts.push((login.0.host.clone(), vec![login])),
            }
        }
        hosts
    }

    /// Removes and returns the unchecked logins of one host.
    fn take_for_host(&self, host: &str) -> Vec<Login> {
        lock(&self.unchecked).extract_if(.., |(connection, _)| connection.host == host).collect()
    }
}

impl Run {
    /// Returns the ID under which a host keeps rollback data for changes that may cause a lockout,
    /// or `None` if the connection needs no login.
    pub(crate) fn lockout_rollback_id(&self, connection: &Connection) -> Option<String> {
        needs_login(connection).then(|| self.access_rollback_id())
    }

    /// Returns true if `ALLOW_LOCKOUT` is set in a scope.
    pub(crate) fn allows_lockout(&self, scope: &HostScope) -> Result<bool, Box<Diagnostic>> {
        let value = match scope.lookup(ALLOW_LOCKOUT) {
            Some(Binding::Value(value)) => value,
            Some(Binding::Source(node)) => {
                self.templates.render_value(&node, &scope.template_scope())?
            }
            _ => return Ok(false),
        };
        bool::from_value(&value)
            .map_err(|reason| Box::new(Diagnostic::input(format!("`{ALLOW_LOCKOUT}` {reason}"))))
    }

    /// Schedules a login check if a `raw` command, for which the host keeps no rollback data, may
    /// affect SSH access. Devices without a shell, where no agent works, are not checked.
    pub(in crate::apply) fn record_raw_command(
        &self,
        connection: &Connection,
        user: Option<&Become>,
        command_line: &str,
    ) {
        let has_shell = || {
            user.is_some()
                || self
                    .remotes
                    .agent_targets(&connection.host)
                    .iter()
                    .any(|(agent_connection, _)| agent_connection == connection)
        };
        if self.lockout_rollback_id(connection).is_some()
            && host::rollback::access::may_affect_logins(command_line)
            && has_shell()
        {
            self.access_changes.record(connection, user);
        }
    }

    /// Returns this run's ID for the rollback of changes that may cause a lockout.
    fn access_rollback_id(&self) -> String {
        format!("{} access", self.records.started.id())
    }

    /// For each host whose login access the run may have changed, checks that it still accepts a
    /// new connection. A host that does not rolls those changes back.
    ///
    /// # Errors
    /// Returns an error for each host that the run has locked out, or would have locked out.
    pub async fn verify_login_access(&self) -> Result<(), Vec<Diagnostic>> {
        self.check_access(true).await
    }

    /// Like `verify_login_access`, for a run that is aborted. An agent may still be busy with a task, so
    /// no firewall port is opened.
    pub async fn check_access_before_abort(&self) -> Result<(), Vec<Diagnostic>> {
        self.check_access(false).await
    }

    /// Checks a new login before a step that ends the working connection to a machine, such as a
    /// reboot. If the machine was locked out, returns the step's error; the run reports the details.
    pub(crate) fn verify_login_before_disconnecting<'a>(
        &'a self,
        target: &'a Target,
    ) -> BoxFuture<'a, Option<&'static str>> {
        Box::pin(async move {
            let host = &target.connection.host;
            let is_connected = |(open, _): &Login| *open == target.connection;
            // The step may be the first to use another port or user, which leaves the old connection open.
            if !self.mode.is_apply() || !self.remotes.agent_targets(host).iter().any(is_connected) {
                return None;
            }
            let logins = self.access_changes.take_for_host(host);
            if logins.is_empty() {
                return None;
            }
            self.keep_backups_for_boot(&logins).await;
            let lockout = self.check_logins(host, &logins, true).await?;
            self.access_changes.lockouts.lock().await.push(lockout);
            Some("not run, because the host refused a new login after this run's changes")
        })
    }

    /// Returns true if the run has made changes that may cause a lockout, and has not checked them
    /// yet.
    pub fn has_unchecked_access(&self) -> bool {
        !lock(&self.access_changes.unchecked).is_empty()
    }

    /// Checks new logins on every host with unchecked access changes, and returns all lockouts as
    /// errors. If `may_open_port` is true, a firewall that blocks SSH is opened.
    fn check_access(&self, may_open_port: bool) -> BoxFuture<'_, Result<(), Vec<Diagnostic>>> {
        Box::pin(async move {
            let mut lockouts = self.access_changes.lockouts.lock().await;
            let early_checks = std::mem::take(&mut *lock(&self.access_changes.early_checks));
            let early_checks = futures::future::join_all(early_checks).await;
            let hosts = self.access_changes.take_all();
            let login_checks = futures::future::join_all(
                hosts.iter().map(|(host, logins)| self.check_logins(host, logins, may_open_port)),
            )
            .await;
            lockouts.extend(
                early_checks.into_iter().filter_map(Result::ok).chain(login_checks).flatten(),
            );
            if lockouts.is_empty() { Ok(()) } else { Err(lockouts.clone()) }
        })
    }

    /// If the error means a lost connection during apply, starts a background login check for that
    /// host. A new login cancels any rollback that the host has scheduled. The run may continue for
    /// hours on other hosts, so the check cannot wait until the end.
    pub(crate) fn check_login_if_connection_lost(self: &Arc<Self>, host: &str, error: &Diagnostic) {
        if !self.mode.is_apply() || error.kind != Kind::Unreachable {
            return;
        }
        let logins = self.access_changes.take_for_host(host);
        if logins.is_empty() {
            return;
        }
        let (run, host) = (self.clone(), host.to_string());
        let check = async move {
            match run.try_new_login(&logins, None).await {
                Ok(rolled_back) if rolled_back.is_empty() => None,
                Ok(rolled_back) => Some(run.fail_locked_out_host(&host, &rolled_back, None)),
                Err(_) => {
                    // The host may be rebooting. Check again at the end of the run.
                    logins.iter().for_each(|(connection, user)| {
                        run.access_changes.record(connection, user.as_ref())
                    });
                    None
                }
            }
        };
        lock(&self.access_changes.early_checks).push(tokio::spawn(check));
    }

    /// At the end of a plan, warns about hosts whose firewall would refuse new logins.
    pub fn warn_about_lockouts(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let hosts = self.access_changes.take_all();
            let predict_lockout = async |logins: &[Login]| {
                // The agent that planned last has seen all planned changes.
                let (connection, user) = logins.last()?;
                tokio::time::timeout(
                    ATTEMPT_TIMEOUT,
                    self.remotes.predicted_lockout(connection, user.as_ref()),
                )
                .await
                .ok()?
                .ok()?
            };
            let lockout_reasons =
                futures::future::join_all(hosts.iter().map(|(_, logins)| predict_lockout(logins)))
                    .await;
            for ((host, _), reason) in hosts.iter().zip(lockout_reasons) {
                if let Some(reason) = reason {
                    let warning = Diagnostic::input(format!(
                        "all logins to {host} would be blocked: {reason}, because no firewall rule allows it"
                    ));
                    self.warn(warning.hint("add a task that opens the SSH port; otherwise an apply leaves it open or rolls the change back"));
                }
            }
        })
    }

    /// Checks that a host still accepts new logins. If not, tries opening its firewall for SSH,
    /// then sshd's other ports, then rolls the changes back. Returns an error if the host was
    /// locked out, and otherwise `None`, possibly after a warning.
    async fn check_logins(
        &self,
        host: &str,
        logins: &[Login],
        may_open_port: bool,
    ) -> Option<Diagnostic> {
        if lock(&self.access_changes.lockout_allowed_hosts).contains(host) {
            let restored = self.cancel_rollback(logins).await;
            return (!restored.is_empty())
                .then(|| self.fail_locked_out_host(host, &restored, None));
        }
        let login_error = match self.try_new_login(logins, None).await {
            Ok(rolled_back) if rolled_back.is_empty() => return None,
            // The host detected that it was cut off and has already rolled back the changes.
            Ok(rolled_back) => return Some(self.fail_locked_out_host(host, &rolled_back, None)),
            Err(login_error) => login_error,
        };
        // A host that does not respond at all is down or rebooting, which does not mean that the
        // changes locked it out.
        let open_logins = self.remotes.agent_targets(host);
        let logins: Vec<Login> = logins
            .iter()
            .filter(|login| open_logins.iter().any(|(connection, _)| *connection == login.0))
            .cloned()
            .collect();
        if logins.is_empty() {
            let warning = Diagnostic::input(format!(
                "{host} no longer responds: it is unknown whether this run caused a lockout"
            ));
            self.warn(warning.note(login_error.summary.clone()));
            return None;
        }
        let logins = logins.as_slice();
        // Another port or account does not help a host that connects to the message bus itself.
        let uses_ssh = logins.iter().any(|(connection, _)| connection.kind.ssh().is_some());
        if may_open_port
            && uses_ssh
            && let Some(opened_port) = self.open_firewall_for_ssh(logins).await
            && self.try_new_login(logins, None).await.is_ok()
        {
            let warning = Diagnostic::input(format!(
                "the firewall of {host} would have blocked all logins: {opened_port} was left open for ssh"
            ));
            self.warn(warning.hint("add a task that opens it before the firewall is turned on"));
            return None;
        }
        // sshd listens on these ports but rejects this user, or the user cannot become root.
        let mut refusing_ports: Vec<Option<u16>> =
            (uses_ssh && is_refused_by_sshd(&login_error)).then_some(None).into_iter().collect();
        for port in self.other_ssh_ports(logins).await {
            match self.try_new_login(logins, Some(port)).await {
                Ok(rolled_back) if !rolled_back.is_empty() => {
                    return Some(self.fail_locked_out_host(host, &rolled_back, None));
                }
                Ok(_) => {
                    let warning = Diagnostic::input(format!(
                        "{host} refuses logins on the port that this run used, but accepts them on port {port}"
                    ));
                    self.warn(warning.hint(format!("set `ansible_port: {port}` for it")));
                    return None;
                }
                Err(login_error) => {
                    refusing_ports.extend(is_refused_by_sshd(&login_error).then_some(Some(port)))
                }
            }
        }
        if let Some((user, port)) = self.find_other_admin_account(logins, &refusing_ports).await {
            let restored = self.cancel_rollback(logins).await;
            if !restored.is_empty() {
                return Some(self.fail_locked_out_host(host, &restored, None));
            }
            let warning = Diagnostic::input(format!(
                "{host} no longer accepts the login that this run used, but `{user}` can log in"
            ));
            let port = port.map(|port| format!(" and `ansible_port: {port}`")).unwrap_or_default();
            self.warn(warning.hint(format!("set `ansible_user: {user}`{port} for later runs")));
            return None;
        }
        // A busy host may only have been slow, and the checks above have given it time.
        if !is_permission_denied(&login_error)
            && let Ok(restored) = self.try_new_login(logins, None).await
        {
            return (!restored.is_empty())
                .then(|| self.fail_locked_out_host(host, &restored, None));
        }
        let rollback_id = self.access_rollback_id();
        let mut rolled_back = Vec::new();
        for (connection, user) in logins {
            if let Ok(Ok(RollbackState::PutBack(resources))) = tokio::time::timeout(
                ATTEMPT_TIMEOUT,
                self.remotes.roll_back_access(connection, user.as_ref(), &rollback_id),
            )
            .await
            {
                rolled_back.extend(resources);
            }
        }
        let last_login = self.try_new_login(logins, None).await;
        let remaining_error = last_login.is_err().then_some(login_error.summary.as_str());
        // A rollback may have finished after its request timed out.
        if let Ok(restored) = last_login
            && rolled_back.is_empty()
        {
            rolled_back = restored;
        }
        Some(self.fail_locked_out_host(host, &rolled_back, remaining_error))
    }

    /// Logs in over a new connection, on `port` if given, as every user who made a change, retrying
    /// for up to `LOGIN_RETRY_TIMEOUT`. Returns what the host has rolled back in the meantime, or
    /// the login error.
    async fn try_new_login(
        &self,
        logins: &[Login],
        port: Option<u16>,
    ) -> Result<Vec<String>, Box<Diagnostic>> {
        let mut connections: Vec<Connection> = Vec::new();
        // The run itself may have switched to another port or user.
        let agent_logins = logins
            .first()
            .map(|(connection, _)| self.remotes.agent_targets(&connection.host))
            .unwrap_or_default();
        for (connection, _) in logins.iter().chain(&agent_logins) {
            let mut new_connection = connection.with_own_master();
            if let (Some(ssh), Some(_)) = (new_connection.kind.ssh_mut(), port) {
                ssh.port = port;
            }
            if needs_login(&new_connection) && !connections.contains(&new_connection) {
                connections.push(new_connection);
            }
        }
        let started_at = Instant::now();
        loop {
            let mut first_error = None;
            for connection in &connections {
                let login_result = self.log_in_and_cancel_rollback(connection, logins).await;
                // Each attempt needs a new connection.
                self.remotes.reset(connection).await;
                match login_result {
                    Ok(rolled_back) => return Ok(rolled_back),
                    Err(error) => first_error = first_error.or(Some(error)),
                }
            }
            // A denied login will be denied again, and sshd blocks clients that retry too often.
            let is_final = first_error.as_ref().is_none_or(|error| is_permission_denied(error));
            if is_final || started_at.elapsed() >= LOGIN_RETRY_TIMEOUT {
                return Err(first_error.unwrap_or_else(|| {
                    Box::new(Diagnostic::new(
                        Kind::Unreachable,
                        "no connection to the host is known",
                    ))
                }));
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Logs in over this connection as each user of `logins` and cancels the pending rollback.
    /// Returns what the host has rolled back already.
    async fn log_in_and_cancel_rollback(
        &self,
        connection: &Connection,
        logins: &[Login],
    ) -> Result<Vec<String>, Box<Diagnostic>> {
        let (rollback_id, mut rolled_back) = (self.access_rollback_id(), Vec::new());
        for (_, user) in logins {
            let cancellation =
                self.remotes.rollback_timer_state(connection, user.as_ref(), &rollback_id, true);
            let timeout_error = |_| {
                Box::new(Diagnostic::new(
                    Kind::Unreachable,
                    format!("{} does not answer", connection.host),
                ))
            };
            if let RollbackState::PutBack(resources) =
                tokio::time::timeout(ATTEMPT_TIMEOUT, cancellation)
                    .await
                    .map_err(timeout_error)??
            {
                rolled_back.extend(resources);
            }
        }
        Ok(rolled_back)
    }

    /// Cancels the pending rollback over the existing connections. Returns what the host has rolled
    /// back already.
    async fn cancel_rollback(&self, logins: &[Login]) -> Vec<String> {
        let mut restored = Vec::new();
        for login in logins.iter().filter(|login| {
            self.remotes
                .agent_targets(&login.0.host)
                .iter()
                .any(|(connection, _)| *connection == login.0)
        }) {
            match self.log_in_and_cancel_rollback(&login.0, std::slice::from_ref(login)).await {
                Ok(resources) => restored.extend(resources),
                Err(error) => tracing::debug!(
                    host = login.0.host,
                    error = error.summary,
                    "the rollback was not cancelled"
                ),
            }
        }
        restored
    }

    /// Opens the firewall for SSH. Returns a description of the port and firewall.
    async fn open_firewall_for_ssh(&self, logins: &[Login]) -> Option<String> {
        let rollback_id = self.access_rollback_id();
        for (connection, user) in logins {
            let request = self.remotes.open_ssh_port(connection, user.as_ref(), &rollback_id);
            if let Ok(Ok(Some(opened_port))) = tokio::time::timeout(ATTEMPT_TIMEOUT, request).await
            {
                return Some(opened_port);
            }
        }
        None
    }

    /// Returns the ports that sshd now listens on, except the one already tried.
    async fn other_ssh_ports(&self, logins: &[Login]) -> Vec<u16> {
        let mut ports = Vec::new();
        for (connection, user) in logins {
            let Some(ssh) = connection.kind.ssh() else { continue };
            let Ok(Ok(output)) = tokio::time::timeout(
                ATTEMPT_TIMEOUT,
                self.remotes.run_raw(connection, user.as_ref(), LIST_SSH_PORTS),
            )
            .await
            else {
                continue;
            };
            let text = output.stdout_text();
            ports.extend(
                text.lines()
                    .filter_map(|line| line.trim().parse::<u16>().ok())
                    .filter(|port| *port != ssh.port.unwrap_or(22)),
            );
        }
        ports.sort_unstable();
        ports.dedup();
        ports
    }

    /// Marks a host that refused new logins as failed, and returns the error. `rolled_back` lists
    /// what was rolled back. `remaining_error` is the login error if logins fail even after the
    /// rollback.
    fn fail_locked_out_host(
        &self,
        host: &str,
        rolled_back: &[String],
        remaining_error: Option<&str>,
    ) -> Diagnostic {
        self.progress.update_counts(host, |counts| counts.failed += 1);
        self.progress.remove_from_play(host, HostExit::Failed);
        let rollback_outcome = match (rolled_back, remaining_error) {
            ([], None) => {
                "but accepts them again; run a plan to see whether anything was rolled back"
            }
            ([], Some(_)) => "and they could not be rolled back",
            (_, Some(_)) => "and still refuses them although the changes were rolled back",
            (_, None) => "and they were rolled back",
        };
        let error = Diagnostic::new(
            Kind::Failed,
            format!("{host} refused all logins after this run's changes, {rollback_outcome}"),
        );
        let error = rolled_back
            .iter()
            .fold(error, |error, resource| error.note(format!("restored: {resource}")));
        let error = remaining_error
            .iter()
            .fold(error, |error, reason| error.note(format!("a new connection failed: {reason}")));
        let uses_bus = self
            .connection_and_user(host)
            .is_ok_and(|(connection, _)| matches!(connection.kind, ConnectionKind::Bus(_)));
        let hint = if uses_bus {
            "check that the changes allow new connections from the host to the message bus, and do not revoke the login user's privileges"
        } else {
            "check that the changes allow the login user to connect over SSH from the controller"
        };
        error.hint(hint).hint(format!(
            "if the lockout is intended, set `{ALLOW_LOCKOUT}: true` for the host or the play, or pass `-e {ALLOW_LOCKOUT}=true`"
        ))
    }
}

/// Returns true if changes to the host can make it refuse this connection.
fn needs_login(connection: &Connection) -> bool {
    connection.kind.ssh().is_some() || matches!(connection.kind, ConnectionKind::Bus(_))
}

/// Returns true if sshd responded, in which case another account may be able to log in. For an
/// account that is expired or has no shell, sshd closes the session.
fn is_refused_by_sshd(error: &Diagnostic) -> bool {
    let is_network_error = |line: &String| {
        ["timed out", "Connection refused", "No route"].iter().any(|phrase| line.contains(phrase))
    };
    is_permission_denied(error) || !error.notes.iter().any(is_network_error)
}

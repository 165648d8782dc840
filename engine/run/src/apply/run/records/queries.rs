//! Sends queries to the hosts' ledgers, along with the details of the run that only the controller
//! has.

use crate::apply::run::Run;
use crate::apply::run::connection_options::Target;
use data_encoding::HEXLOWER;
use host::ledger::{Inspection, Query, RunReport, ledger_query};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use protocol::change::{Action, Change};
use protocol::hash_map::{HashMap, IndexMap};
use protocol::wire::{Mode, Operation, PendingHandler, Permission, Request, Response};
use remote::SentRequest;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::sync::Mutex;
use transport::{Become, Connection, ConnectionKind};

/// A connection and the user to become. Each user has a separate ledger.
pub(crate) type Login = (Connection, Option<Become>);

/// Where the tasks of each host have declared resources.
#[derive(Default)]
pub(crate) struct LedgerUsage {
    hosts: Mutex<HashMap<String, Box<HostUsage>>>,
    /// The names of tasks, once for all hosts. Locked after `hosts`.
    task_names: Mutex<IndexMap<String, ()>>,
}

#[derive(Default)]
struct HostUsage {
    logins: Vec<Login>,
    /// The tasks that ran without `become`, as ascending indices of `task_names`.
    login_tasks: Vec<usize>,
    delegated_tasks: BTreeSet<String>,
    delegates: BTreeSet<String>,
    /// The number of changes made by tasks that were delegated to this host; `None` without such tasks.
    received_changes: Option<usize>,
    plays: BTreeSet<String>,
    /// The tasks that an undo cannot revert, each with the reason.
    irreversible: IndexSet<(String, String)>,
    /// The tasks that have run commands.
    commands: IndexSet<String>,
    /// The digests of the commands among the irreversible changes, by task.
    command_digests: HashMap<String, BTreeSet<String>>,
    /// The notifications that the running handler answers.
    current_notifications: Vec<PendingHandler>,
    unrepeatable_handlers: IndexSet<PendingHandler>,
}

impl LedgerUsage {
    pub(crate) fn record_play(&self, host: &str, play: &str) {
        lock(&self.hosts).entry(host.to_owned()).or_default().plays.insert(play.to_owned());
    }

    /// Returns true if any play has selected the host.
    pub(crate) fn has_play(&self, host: &str) -> bool {
        lock(&self.hosts).get(host).is_some_and(|usage| !usage.plays.is_empty())
    }

    /// Records that a task of `host` may declare resources on `target`.
    pub(crate) fn record_task(&self, host: &str, task: &str, target: &Target) {
        let mut hosts = lock(&self.hosts);
        let Some(usage) = hosts.get_mut(host) else { return };
        if target.user.is_none() {
            let mut names = lock(&self.task_names);
            let index = names
                .get_index_of(task)
                .unwrap_or_else(|| names.insert_full(task.to_owned(), ()).0);
            if let Err(position) = usage.login_tasks.binary_search(&index) {
                usage.login_tasks.insert(position, index);
            }
        }
        if target.connection.host != host {
            usage.delegated_tasks.insert(task.to_owned());
            usage.delegates.insert(target.connection.host.clone());
        } else if !usage
            .logins
            .iter()
            .any(|(connection, user)| *connection == target.connection && *user == target.user)
        {
            // Most hosts have one login.
            usage.logins.reserve_exact(1);
            usage.logins.push((target.connection.clone(), target.user.clone()));
        }
    }

    /// Returns the names of the tasks that have run on a host without `become`.
    pub(super) fn login_tasks(&self, host: &str) -> BTreeSet<String> {
        let (hosts, names) = (lock(&self.hosts), lock(&self.task_names));
        let indices = hosts.get(host).into_iter().flat_map(|usage| &usage.login_tasks);
        indices.filter_map(|index| Some(names.get_index(*index)?.0.clone())).collect()
    }

    /// Records that another host's task has run on `delegate`.
    pub(crate) fn record_received_task(&self, delegate: &str, has_changed: bool) {
        let mut hosts = lock(&self.hosts);
        *hosts.entry(delegate.to_owned()).or_default().received_changes.get_or_insert(0) +=
            usize::from(has_changed);
    }

    pub(super) fn received_changes(&self, host: &str) -> Option<usize> {
        lock(&self.hosts).get(host)?.received_changes
    }

    /// Returns the hosts that have received tasks.
    pub(super) fn delegates(&self) -> BTreeSet<String> {
        lock(&self.hosts)
            .iter()
            .filter(|(_, usage)| usage.received_changes.is_some())
            .map(|(host, _)| host.clone())
            .collect()
    }

    pub(crate) fn record_irreversible(&self, host: &str, task: String, reason: String) {
        lock(&self.hosts).entry(host.to_owned()).or_default().irreversible.insert((task, reason));
    }

    /// Records which commands make a task irreversible. Their texts must be redacted.
    pub(crate) fn record_command_lines(&self, host: &str, task: String, changes: &[Change]) {
        let commands = changes.iter().filter(|change| change.action == Action::Run);
        let digests = commands.map(|change| HEXLOWER.encode(&Sha256::digest(&change.name)[..6]));
        let mut hosts = lock(&self.hosts);
        let usage = hosts.entry(host.to_owned()).or_default();
        usage.command_digests.entry(task).or_default().extend(digests);
    }

    pub(crate) fn record_command(&self, host: &str, task: String) {
        lock(&self.hosts).entry(host.to_owned()).or_default().commands.insert(task);
    }

    /// Records a handler that has run. The tasks that a handler includes have no `notifications` of
    /// their own.
    pub(crate) fn record_handler(
        &self,
        host: &str,
        notifications: Vec<PendingHandler>,
        is_unrepeatable: bool,
    ) {
        let mut hosts = lock(&self.hosts);
        let usage = hosts.entry(host.to_owned()).or_default();
        if !notifications.is_empty() {
            usage.current_notifications = notifications;
        }
        if is_unrepeatable {
            usage.unrepeatable_handlers.extend(usage.current_notifications.iter().cloned());
        }
    }

    /// Records work that an undo of this run must leave pending.
    pub(crate) fn record_unrepeatable_handler(&self, host: &str, handler: PendingHandler) {
        lock(&self.hosts).entry(host.to_owned()).or_default().unrepeatable_handlers.insert(handler);
    }

    /// Adds the tasks that an undo cannot revert to the report of a host.
    pub(crate) fn add_irreversible(&self, host: &str, report: &mut RunReport) {
        let hosts = lock(&self.hosts);
        let Some(usage) = hosts.get(host) else { return };
        let listed: BTreeSet<&String> = usage.irreversible.iter().map(|(task, _)| task).collect();
        report.irreversible = usage.irreversible.iter().cloned().collect();
        if listed.iter().all(|task| usage.command_digests.contains_key(*task)) {
            report.scope.commands = usage.command_digests.values().flatten().cloned().collect();
        }
        report.scope.unrepeatable_handlers = usage.unrepeatable_handlers.iter().cloned().collect();
        report.unreported =
            usage.commands.iter().filter(|task| !listed.contains(task)).cloned().collect();
    }

    pub(crate) fn logins(&self, host: &str) -> Vec<Login> {
        lock(&self.hosts).get(host).map(|usage| usage.logins.clone()).unwrap_or_default()
    }
}

/// Returns true if the connection is local, and the user has chosen another state directory. Root's
/// records then belong to it only if it names root.
pub(crate) fn has_separate_state(connection: &Connection) -> bool {
    let path = |variable| std::env::var_os(variable).map(std::path::PathBuf::from);
    let default = path("HOME").map(|home| home.join(".local/state"));
    connection.kind == ConnectionKind::Local
        && path("XDG_STATE_HOME")
            .is_some_and(|chosen| chosen.is_absolute() && Some(chosen) != default)
}

/// Extracts the answer to a query from a host's response.
pub(crate) fn parse_answer<T: DeserializeOwned>(host: &str, response: &Response) -> Result<T> {
    response.ledger_answer().map_err(|reason| remote::unreadable_ledger_error(host, &reason))
}

/// Waits for the inspections of one host, one for each agent. A ledger that cannot be read is
/// reported when the run is recorded.
pub(crate) async fn await_inspections(host: &str, pending: Vec<SentRequest>) -> Vec<Inspection> {
    let mut inspections: Vec<Inspection> = Vec::new();
    for response in pending {
        match response.wait().await.and_then(|response| parse_answer::<Inspection>(host, &response))
        {
            Ok(inspection) => inspections.push(inspection),
            Err(error) => {
                tracing::debug!(host, error = error.summary, "a ledger was not inspected")
            }
        }
    }
    inspections
}

impl Run {
    /// Returns the host whose record a task belongs to: the machine that it changes. A delegate
    /// outside the inventory has no record that other commands could find.
    pub(crate) fn recording_host<'a>(&self, host: &str, target: &'a Target) -> Option<&'a str> {
        let machine = target.connection.host.as_str();
        (machine == host
            || language::locks::read(&self.fleet.inventory).hosts.contains_key(machine))
        .then_some(machine)
    }

    /// Returns the names of the plays that have selected a host, or may do so in another run.
    pub(crate) fn plays_of(&self, host: &str) -> BTreeSet<String> {
        let omitted = self.records.partial_plays.add_skipped_tasks(host, &mut Default::default());
        let hosts = lock(&self.records.ledger_usage.hosts);
        hosts.get(host).into_iter().flat_map(|usage| usage.plays.clone()).chain(omitted).collect()
    }

    /// Returns the report of this run on one host, or `None` if the run is not recorded there.
    pub(crate) fn run_report(&self, host: &str) -> Option<RunReport> {
        let mut report = RunReport::of(self.ledger_run_for_host(host)?);
        *report.scope = self.scope_on(host);
        if self.progress.counts_of(host).is_none() {
            // The host is only a delegate.
            return Some(report);
        }
        let mut skipped = self.progress.declared_tasks(host);
        lock(&self.compiler.left_out).iter().for_each(|task| skipped.add_omitted_task(task));
        self.records.partial_plays.add_skipped_tasks(host, &mut skipped);
        (report.skipped, report.is_interrupted) = (skipped.0, self.is_stopped());
        if let Some(usage) = lock(&self.records.ledger_usage.hosts).get(host) {
            report.users = usage
                .logins
                .iter()
                .filter_map(|(_, user)| Some(user.as_ref()?.user.clone()))
                .collect();
            report.delegated_tasks.clone_from(&usage.delegated_tasks);
            report.scope.delegates.clone_from(&usage.delegates);

            report.has_several_connections =
                usage.logins.iter().any(|(connection, _)| *connection != usage.logins[0].0);
            if report.has_several_connections {
                let unescalated = usage.logins.iter().filter(|(_, user)| user.is_none());
                report.scope.logins = unescalated
                    .filter_map(|(connection, _)| match &connection.kind {
                        ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
                            ssh.user.clone()
                        }
                        ConnectionKind::Bus(bus) => Some(bus.user.clone()),
                        _ => None,
                    })
                    .collect();
            }
        }
        Some(report)
    }

    /// Builds the request for a query. In a plan, the answer reflects the planned changes.
    pub(crate) fn ledger_request(&self, query: &Query, permission: Permission) -> Request {
        let mode = if self.mode.is_apply() { Mode::Apply } else { Mode::PLAN };
        let operation = Operation::QueryLedger(ledger_query(query));
        Request::new(self.new_request_id(), operation, mode, permission)
    }

    /// Sends a query to one user's agent, which is started if necessary, and waits for the answer.
    pub(crate) async fn query_ledger<T: DeserializeOwned>(
        &self,
        (connection, user): &Login,
        query: &Query,
    ) -> Result<T> {
        let _permit = self.limits.forks.acquire().await;
        let mut request = self.ledger_request(query, Permission::ReadOnly);
        if matches!(connection.kind, ConnectionKind::Local) {
            // The directories above the project do not make a file private.
            request.process.directory = std::env::current_dir().ok();
        }
        let response = self.remotes.run_request(connection, user.as_ref(), request).await?;
        parse_answer(&connection.host, &response)
    }

    /// Sends a query to every running agent of a host, without waiting for the answers.
    pub(crate) async fn query_running_agents(&self, host: &str, query: &Query) -> Vec<SentRequest> {
        self.remotes
            .send_to_running_agents(host, &self.ledger_request(query, Permission::ReadOnly))
            .await
    }

    /// Returns the login for the ledger of a `become` user of earlier tasks.
    pub(crate) fn login_as(&self, connection: &Connection, user: &str) -> Result<Login> {
        if user.starts_with('-') {
            return Err(Box::new(Diagnostic::new(
                Kind::Failed,
                format!("`{user}` is not the name of a user"),
            )));
        }
        Ok((
            connection.clone(),
            Some(Become {
                user: user.to_owned(),
                ..self.configured_become_user(&connection.host)?
            }),
        ))
    }
}

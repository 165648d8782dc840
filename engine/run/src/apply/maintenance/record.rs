//! Finds all parts of a machine's record. Each user that has run tasks there keeps one part.

use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::records::queries::{Login, has_separate_state};
use futures::future::BoxFuture;
use host::ledger::{DeploymentSummary, Generation, PartSummary, Query};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::read;
use std::collections::{BTreeSet, HashSet};
use std::path::Path;
use transport::{Become, Connection, ConnectionKind};

/// What a machine has recorded.
#[derive(Default)]
pub(crate) struct MachineRecord {
    /// Root is last, because it may remove the other users and their directories.
    pub(crate) parts: Vec<RecordPart>,
    pub(crate) unread: Vec<UnreadPart>,
    /// The host's name in the inventory.
    pub(crate) host: String,
    /// The host's name in the record. It differs from a rename until the next apply.
    pub(crate) recorded_name: String,
}

/// One user's part of the record.
pub(crate) struct RecordPart {
    pub(crate) user: String,
    pub(crate) login: Login,
    pub(crate) summary: PartSummary,
    /// True if this command would use the login anyway.
    is_own_login: bool,
}

/// A part that exists or may exist, and could not be read.
pub(crate) struct UnreadPart {
    pub(crate) user: String,
    pub(crate) error: Box<Diagnostic>,
}

/// How a recorded run relates to the current one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relation {
    /// It has the same repository, playbooks and inventory.
    Own,
    /// It applied another playbook, which shares plays with this one.
    Sibling,
    /// It belongs to another owner.
    Foreign,
}

impl RecordPart {
    pub(super) fn is_in_home(&self, path: &Path) -> bool {
        self.summary.home.as_ref().is_some_and(|home| path.starts_with(home))
    }
}

impl MachineRecord {
    pub(super) fn summaries(&self) -> impl Iterator<Item = &PartSummary> {
        self.parts.iter().map(|part| &part.summary)
    }

    /// Returns the host's deployments of one project, or of all.
    pub(super) fn deployments<'a>(
        &'a self,
        project: Option<&'a str>,
    ) -> impl Iterator<Item = &'a DeploymentSummary> {
        self.summaries().flat_map(|summary| &summary.deployments).filter(move |deployment| {
            deployment.owner.host == self.recorded_name
                && project.is_none_or(|name| name == deployment.owner.project)
        })
    }

    /// Returns true if a project, or any project, is known to have run tasks as this user.
    pub(crate) fn has_used(&self, project: Option<&str>, user: &str) -> bool {
        self.deployments(project)
            .any(|used| used.users.contains(user) || used.other_users.contains(user))
    }

    /// Returns true if the part exists only because somebody else logs in as its user.
    pub(super) fn is_other_operator(&self, project: Option<&str>, part: &RecordPart) -> bool {
        !part.is_own_login && !self.has_used(project, &part.user)
    }

    /// Returns the host's runs, oldest first.
    pub(crate) fn generations(&self) -> Vec<&Generation> {
        let all = self.summaries().flat_map(|summary| &summary.generations);
        let mut generations: Vec<&Generation> =
            all.filter(|run| run.host == self.recorded_name).collect();
        generations.sort_by_key(|run| run.number);
        let mut seen = HashSet::new();
        generations.retain(|run| seen.insert(&run.id));
        generations
    }

    pub(super) fn warn_about_unread_parts(&self, warnings: &GroupedWarnings) {
        for UnreadPart { user, error } in &self.unread {
            let text = format!("{user}'s ledger could not be read: {}", error.summary);
            warnings.add_with_hints(&self.host, text, error.hints.clone());
        }
    }

    fn has_part(&self, user: &str) -> bool {
        self.parts.iter().any(|part| part.user == user)
    }
}

impl Run {
    /// Reads the parts of all users on a host. Fails if the part of the login user, or of the
    /// requested `become` user, cannot be read.
    pub(crate) fn read_record<'a>(&'a self, host: &'a str) -> BoxFuture<'a, Result<MachineRecord>> {
        Box::pin(async move {
            let mut record = MachineRecord {
                host: host.to_owned(),
                recorded_name: host.to_owned(),
                ..MachineRecord::default()
            };
            let connection = self.read_own_parts(&mut record).await?;
            record.parts.iter_mut().for_each(|part| part.is_own_login = true);
            let mut tried = BTreeSet::new();
            while let Some(user) = self
                .users_with_parts(&record, &connection)
                .into_iter()
                .find(|user| !tried.contains(user) && !record.has_part(user))
            {
                match self.read_part_of(&mut record, &connection, &user).await {
                    // The part of a deleted user has gone with the account.
                    Err(error) if error.kind != Kind::NoUser => {
                        record.unread.push(UnreadPart { user: user.clone(), error })
                    }
                    _ => {}
                }
                tried.insert(user);
            }
            record.parts.sort_by_key(|part| (part.user == "root", part.user.clone()));
            self.find_former_inventories(host, &record.summaries().collect::<Vec<_>>());
            if let Some(name) = self.former_host_name(&record) {
                record.recorded_name = name;
            }
            Ok(record)
        })
    }

    /// Reads the parts of the running agents, the login user and the `become` user. Returns a
    /// connection that works.
    async fn read_own_parts(&self, record: &mut MachineRecord) -> Result<Connection> {
        let (default, become_user) = self.connection_and_user(&record.host)?;
        let running = self.remotes.agent_targets(&record.host);
        let mut connection = running.first().map_or(default, |(connection, _)| connection.clone());
        for login in running {
            self.read_part(record, login).await?;
        }
        if let Err(error) = self.read_part(record, (connection.clone(), None)).await {
            if error.kind != Kind::Unreachable {
                return Err(error);
            }
            let mut connections = self.play_connections(&record.host).into_iter();
            connection = loop {
                let Some(connection) = connections.next() else { return Err(error) };
                if self.read_part(record, (connection.clone(), None)).await.is_ok() {
                    break connection;
                }
            };
        }
        self.read_part(record, (connection.clone(), become_user)).await?;
        Ok(connection)
    }

    /// Returns the users that the parts read so far point to.
    fn users_with_parts(
        &self,
        record: &MachineRecord,
        connection: &Connection,
    ) -> IndexSet<String> {
        let mut users = IndexSet::new();
        let is_in_inventory = |name: &str| read(&self.fleet.inventory).hosts.contains_key(name);
        // On the controller, root and the other users serve unrelated projects. If this user has
        // applied here, the user's own part names the others.
        let is_self_contained = connection.kind == ConnectionKind::Local
            && record.deployments(self.options.project.as_deref()).next().is_some();
        if is_in_inventory(&record.host)
            && !is_self_contained
            && !has_separate_state(connection)
            && record.summaries().all(|summary| summary.root_has_records)
        {
            users.extend(
                self.configured_become_user(&record.host).map(|configured| configured.user),
            );
            users.insert("root".to_owned());
        }
        let logins = self.records.ledger_usage.logins(&record.host);
        users.extend(logins.into_iter().filter_map(|(_, user)| Some(user?.user)));
        for summary in record.summaries() {
            for DeploymentSummary { owner, users: current, other_users } in &summary.deployments {
                let is_own_project =
                    self.options.project.as_ref().is_none_or(|name| *name == owner.project);
                if owner.host == record.host && (is_own_project || is_in_inventory(&record.host))
                    || is_own_project
                        && !is_in_inventory(&owner.host)
                        && connection.kind != ConnectionKind::Local
                {
                    users.extend(current.union(other_users).cloned());
                }
            }
            if connection.kind != ConnectionKind::Local {
                users.extend(summary.other_users.iter().cloned());
            }
        }
        users
    }

    /// Reads a user's part by becoming that user, or else over the login of a play.
    async fn read_part_of(
        &self,
        record: &mut MachineRecord,
        connection: &Connection,
        user: &str,
    ) -> Result<()> {
        let login = self.login_as(connection, user)?;
        let error = match self.read_part(record, login.clone()).await {
            Err(error) if error.kind != Kind::NoUser => error,
            result => return result,
        };
        let mut alternatives: Vec<Login> =
            self.play_connections(&record.host).into_iter().map(|other| (other, None)).collect();
        // A host that is managed as root need not have sudo.
        if record
            .parts
            .iter()
            .any(|part| part.user == "root" && part.login == (connection.clone(), None))
        {
            let su =
                login.1.map(|user| Become { method: "su".into(), exe: None, flags: None, ..user });
            alternatives.push((login.0, su));
        }
        for login in alternatives {
            if self.read_part(record, login).await.is_ok() && record.has_part(user) {
                return Ok(());
            }
        }
        Err(error)
    }

    async fn read_part(&self, record: &mut MachineRecord, login: Login) -> Result<()> {
        if record.parts.iter().any(|part| part.login == login)
            || login.1.as_ref().is_some_and(|user| record.has_part(&user.user))
        {
            return Ok(());
        }
        let summary: PartSummary = self.query_ledger(&login, &Query::Summary).await?;
        let user = summary.user.clone();
        if !record.has_part(&user) {
            record.parts.push(RecordPart { user, login, summary, is_own_login: false });
        }
        Ok(())
    }

    /// Returns the name that the record has for a renamed host, if only one name is possible.
    fn former_host_name(&self, record: &MachineRecord) -> Option<String> {
        let (scope, project) = (self.scope_on(&record.host), self.options.project.as_ref());
        let runs = record.summaries().flat_map(|summary| &summary.generations);
        let names: BTreeSet<&String> = runs
            .filter(|run| {
                project.is_none_or(|name| {
                    *name == run.project && scope.covers_inventory(&run.inventory)
                })
            })
            .map(|run| &run.host)
            .collect();
        let inventory = read(&self.fleet.inventory);
        if names.contains(&record.host) || !inventory.hosts.contains_key(&record.host) {
            return None;
        }
        let mut unused = names
            .into_iter()
            .filter(|name| !inventory.hosts.contains_key(*name) && *name != "localhost");
        unused.next().filter(|_| unused.next().is_none()).cloned()
    }

    /// Warns if the record has the host under a former name.
    pub(super) fn warn_if_renamed(&self, record: &MachineRecord) {
        let MachineRecord { host, recorded_name, .. } = record;
        if host != recorded_name
            && let Some(last) = record.generations().last()
        {
            self.warn(Diagnostic::input(format!(
                "{host} was known as {recorded_name} until {}: resources applied under that name belong to this host", last.began
            )));
        }
    }

    /// Returns how a recorded run relates to this one.
    pub(crate) fn relation_to(&self, record: &MachineRecord, run: &Generation) -> Relation {
        let scope = self.scope_on(&record.host);
        let clones = run.clone_id.as_ref().zip(self.options.clone_id.as_ref());
        if clones.is_some_and(|(theirs, ours)| theirs != ours)
            || !scope.covers_inventory(&run.inventory)
        {
            Relation::Foreign
        } else if self.options.project.as_ref() == Some(&run.project) {
            Relation::Own
        } else if scope.playbooks.contains(&run.project)
            || !scope.playbooks.is_disjoint(&run.playbooks)
        {
            Relation::Sibling
        } else {
            Relation::Foreign
        }
    }
}

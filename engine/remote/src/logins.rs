//! Remembers how agents were started, so that they can be restarted after a reboot or a reset.

use super::agent::{Account, Agent};
use language::locks::lock;
use std::collections::HashMap;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use transport::{Become, Connection};

/// The connection and `become` user that reach an account.
#[derive(Clone)]
pub(crate) struct AccountLogin {
    pub(crate) account: Account,
    pub(crate) connection: Connection,
    pub(crate) user: Option<Become>,
}

/// By host, the latest login of each account whose state files the run uses.
#[derive(Default)]
pub(crate) struct Logins(Mutex<HashMap<String, Vec<AccountLogin>>>);

impl Logins {
    pub(crate) fn record(&self, agent: &Agent, connection: &Connection, user: Option<&Become>) {
        if agent.is_login_recorded.swap(true, Ordering::Relaxed) {
            return;
        }
        let (account, mut hosts) = (agent.account(), lock(&self.0));
        let logins = hosts.entry(account.host.clone()).or_default();
        logins.retain(|login| login.account != account);
        logins.push(AccountLogin { account, connection: connection.clone(), user: user.cloned() });
    }

    pub(crate) fn of_host(&self, host: &str) -> Vec<AccountLogin> {
        lock(&self.0).get(host).cloned().unwrap_or_default()
    }
}

//! What an upgrade test needs to know about its hosts: their addresses and their failed units.

use crate::apply::run::Run;
use crate::apply::run::allowed_hosts::AllowedHosts;
use futures::future::{BoxFuture, try_join_all};
use language::diagnostic::{Diagnostic, Kind, Result};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A service that keeps crashing never counts as failed if it waits long enough between restarts.
const LIST_FAILED_UNITS: &str = "sh -c 'test -d /run/systemd/system || exit 0; \
    systemctl list-units --state=failed,auto-restart --plain --full --no-legend --no-pager'";

/// The hosts of a test.
pub struct TestHosts<'a> {
    run: Arc<Run>,
    names: &'a [String],
}

impl<'a> TestHosts<'a> {
    /// Reads the variables and logins of the playbooks.
    ///
    /// # Errors
    /// Fails if a variable file is invalid.
    pub fn new(
        run: Arc<Run>,
        playbooks: &[PathBuf],
        names: &'a [String],
    ) -> Result<TestHosts<'a>, Vec<Diagnostic>> {
        for playbook in playbooks {
            let directory = playbook.parent().unwrap_or(Path::new(""));
            run.fleet.enter_playbook_dir(directory, run.templates.vault())?;
        }
        run.note_playbooks(playbooks);
        Ok(TestHosts { run, names })
    }

    /// Returns the addresses of the hosts.
    ///
    /// # Errors
    /// Fails if a host's connection settings are invalid.
    pub fn addresses(&self) -> Result<AllowedHosts> {
        let mut allowed = AllowedHosts::default();
        for host in self.names {
            allowed.insert(&self.run.connection_and_user(host)?.0);
        }
        Ok(allowed)
    }

    /// Returns the host and the name of each failed system unit.
    ///
    /// # Errors
    /// Fails if a host or its systemd does not answer.
    pub fn failed_units(&self) -> BoxFuture<'_, Result<BTreeSet<(String, String)>>> {
        Box::pin(async move {
            let units =
                try_join_all(self.names.iter().map(|host| self.failed_units_on(host))).await;
            self.run.remotes.close().await;
            Ok(units?.into_iter().flatten().collect())
        })
    }

    async fn failed_units_on(&self, host: &str) -> Result<Vec<(String, String)>> {
        let (connection, _) = self.run.connection_and_user(host)?;
        let mut output = self.run.remotes.run_raw(&connection, None, LIST_FAILED_UNITS).await;
        for connection in self.run.play_connections(host) {
            if output.is_err() {
                output = self.run.remotes.run_raw(&connection, None, LIST_FAILED_UNITS).await;
            }
        }
        let output = output?;
        if !output.success() {
            let error = Diagnostic::new(Kind::Failed, format!("cannot list the units on {host}"));
            return Err(Box::new(error.note(output.stderr_text())));
        }
        let listing = String::from_utf8_lossy(&output.stdout);
        let units = listing.lines().filter_map(|line| line.split_whitespace().next());
        Ok(units.map(|unit| (host.to_owned(), unit.to_owned())).collect())
    }
}

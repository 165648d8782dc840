//! The options of the commands that read the hosts' records without running a playbook.

use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::playbooks::default_playbook;
use crate::cli::setup::session::Session;
use language::diagnostic::Diagnostic;
use plan::event::Observer;
use run::apply::Run;
use std::sync::Arc;

#[derive(Debug, clap::Args)]
pub(super) struct RecordOptions {
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    pub(super) extra_vars: Vec<String>,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    pub(super) hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    pub(super) connection: ConnectionOptions,
}

impl RecordOptions {
    pub(super) fn open_session(&self) -> Result<Session, Vec<Diagnostic>> {
        let options =
            PlaybookOptions { extra_vars: self.extra_vars.clone(), ..PlaybookOptions::default() };
        Session::for_project(&self.hosts, &options, &self.connection)
    }
}

/// Creates a run that can also log in as the users of the default playbook's plays, if there is such
/// a playbook.
pub(super) fn new_reading_run(
    session: &Session,
    observer: Arc<dyn Observer>,
) -> Result<Arc<Run>, Vec<Diagnostic>> {
    let run = session.new_run(false, observer)?;
    run.note_playbooks(default_playbook(&session.inventory_sources).ok().as_slice());
    Ok(run)
}

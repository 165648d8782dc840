//! `engine facts`: gathers and prints host facts.

use crate::cli::exit::CommandResult;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use plan::event::{Event, Observer, Observers, Status};
use report::live::ProgressDisplay;
use run::apply::Run;
use std::sync::{Arc, Mutex};
use terminal::output::{eprint, print_json};

/// Gather facts from hosts and print them as JSON.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Facts {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN", default_value = "all")]
    pattern: String,
    /// Show only facts whose names match, such as `ansible_memtotal_mb` or `ansible_*_mb`
    /// (repeatable)
    #[arg(long, value_name = "GLOB")]
    filter: Vec<String>,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

impl Facts {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let text = serde_json::json!([{
            "name": "facts", "hosts": self.pattern, "gather_facts": false,
            "tasks": [{"name": "Gathering Facts", "setup": {"filter": self.filter}}],
        }]);
        // Use a single-task playbook, so that facts are gathered the same way as in any run.
        let directory = tempfile::tempdir().map_err(|e| {
            vec![
                language::diagnostic::Diagnostic::input("cannot create a temporary directory")
                    .note(e.to_string()),
            ]
        })?;
        let path = directory.path().join("facts.yaml");
        std::fs::write(&path, text.to_string()).map_err(|e| {
            vec![
                language::diagnostic::Diagnostic::input("cannot write a temporary file")
                    .note(e.to_string()),
            ]
        })?;
        let playbook = PlaybookOptions { playbooks: vec![path], ..PlaybookOptions::default() };
        let session = Session::open(&self.hosts, &playbook, &self.connection, false)?;
        let (collector, progress) =
            (Arc::new(FactCollector::default()), Arc::new(ProgressDisplay::new(0, true)));
        let run = session
            .new_run(false, Arc::new(Observers(vec![collector.clone(), progress.clone()])))?;
        runtime()?.block_on(async {
            let outcome = run.run_playbooks(&session.playbooks).await;
            run.remotes.close().await;
            outcome
        })?;
        print_json(&*language::locks::lock(&collector.0));
        eprint(&progress.failure_report());
        Ok(exit_code(&run))
    }
}

fn exit_code(run: &Run) -> u8 {
    crate::cli::plan::run_exit_code(run)
}

/// Collects the gathered facts by host.
#[derive(Default)]
struct FactCollector(Mutex<serde_json::Map<String, serde_json::Value>>);

impl Observer for FactCollector {
    fn observe(&self, event: &Event) {
        if let Event::TaskDone { host, result, .. } = event
            && result.status == Status::Ok
        {
            let facts = result.value.get("ansible_facts").map(protocol::value::Value::to_json);
            language::locks::lock(&self.0).insert(host.clone(), facts.unwrap_or_default());
        }
    }
}

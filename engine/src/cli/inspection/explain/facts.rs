//! Gathers the facts that an explanation depends on. Nothing else in `engine explain` contacts a
//! host.

use crate::cli::setup::session::Session;
use indexmap::IndexMap;
use language::diagnostic::Diagnostic;
use language::locks::lock;
use plan::event::{Event, Observer};
use protocol::value::{Map, Value};
use report::plan::text::format_hosts;
use std::sync::{Arc, Mutex};
use terminal::output::eprint;
use terminal::paint::Paint;

/// Facts by host.
pub(super) type HostFacts = IndexMap<String, Map>;

/// Plans a play that only gathers facts. Prints a warning if hosts do not report any.
pub(super) async fn gather(
    session: &Session,
    hosts: &[String],
) -> Result<HostFacts, Vec<Diagnostic>> {
    let host_names: Vec<&str> = hosts.iter().map(String::as_str).collect();
    eprint(&format!(
        "Gathering facts from {}; `--facts never` skips this\n",
        format_hosts(&host_names)
    ));
    let collector = Arc::new(Collector::default());
    let run = session.new_plan_run(collector.clone())?;
    // The variables next to the playbook may be needed to connect.
    let path = session.playbooks.first().cloned().unwrap_or_default().with_file_name("(facts)");
    let play = serde_json::json!([{"name": "facts", "hosts": hosts, "gather_facts": true}]);
    run.compiler.loader.add_virtual_file(&path, &play.to_string())?;
    let outcome = run.run_playbooks(&[path]).await;
    run.remotes.close().await;
    outcome?;
    let failures = std::mem::take(&mut *lock(&collector.failures));
    if let Some((_, reason)) = failures.first() {
        let failed: Vec<&str> = failures.iter().map(|(host, _)| host.as_str()).collect();
        let summary =
            format!("cannot gather facts from {}, so they are unknown", format_hosts(&failed));
        let warning = Diagnostic::input(summary).note(reason.clone());
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
    Ok(std::mem::take(&mut *lock(&collector.facts)))
}

#[derive(Default)]
struct Collector {
    facts: Mutex<HostFacts>,
    /// Hosts, each with the reason.
    failures: Mutex<Vec<(String, String)>>,
}

impl Observer for Collector {
    fn observe(&self, event: &Event) {
        let Event::TaskDone { host, result, .. } = event else { return };
        if result.is_failure() {
            lock(&self.failures).push((host.clone(), result.reason().to_owned()));
        } else if let Some(facts) = result.value.get("ansible_facts").and_then(Value::as_map) {
            lock(&self.facts).entry(host.clone()).or_default().extend(facts.clone());
        }
    }
}

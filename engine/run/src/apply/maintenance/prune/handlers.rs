//! Runs the handlers that the tasks of pruned resources notified, so that a service stops using a
//! removed file.

use crate::apply::play;
use crate::apply::run::Run;
use crate::apply::run::batch::Batch;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use crate::apply::run::progress::HostExit;
use crate::graph::Step;
use host::ledger::Orphan;
use indexmap::{IndexMap, IndexSet};
use language::locks::lock;
use protocol::hash_map::HashMap;
use protocol::wire::PendingHandler;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// The handlers that removals have notified.
pub(super) struct Notifications {
    /// The batches that have run, each with the step that flushes its handlers.
    batches: Vec<(Arc<Batch>, Arc<Step>)>,
    batches_by_host: HashMap<String, Vec<usize>>,
    /// True while a play is running. Its next flush then runs the handlers.
    pub(super) is_in_play: bool,
    /// The notified names, by the index of the batch and then by host.
    notified: Mutex<BTreeMap<usize, IndexMap<String, IndexSet<String>>>>,
}

/// Prepares the handlers of the plays that declared these orphans, and that the host has left.
pub(super) fn prepare_former_plays<'o>(
    run: &Run,
    host: &str,
    orphans: impl Iterator<Item = &'o Orphan>,
) {
    let Some(run) = run.to_arc() else { return };
    let notifying =
        orphans.filter(|orphan| orphan.retention.is_none() && !orphan.handlers.is_empty());
    let keys: IndexSet<&String> =
        notifying.filter_map(|orphan| Some(&orphan.stage()?.play)).collect();
    for (key, started) in lock(&run.pruning.started_plays).iter() {
        if keys.contains(key)
            && !started.hosts.contains(host)
            && play::prepare_for_former_host(&run, started, host).is_err()
        {
            // `notify` then warns about each handler.
            tracing::debug!(host, "a play that the host has left cannot be prepared for it");
        }
    }
}

impl Notifications {
    /// Takes the run's finished batches and indexes them by host.
    pub(super) fn of(run: &Run) -> Notifications {
        let batches = std::mem::take(&mut *lock(&run.pruning.finished_batches));
        let mut batches_by_host: HashMap<String, Vec<usize>> = HashMap::default();
        for (index, (batch, _)) in batches.iter().enumerate() {
            batch
                .instance
                .batch
                .iter()
                .for_each(|host| batches_by_host.entry(host.clone()).or_default().push(index));
        }
        Notifications { batches, batches_by_host, is_in_play: false, notified: Mutex::default() }
    }

    /// Prepares to notify the handlers of a running batch, if the host has a `flush` ahead of it.
    pub(super) fn in_play(
        host: &str,
        batch: &Arc<Batch>,
        flush: Option<&Arc<Step>>,
    ) -> Notifications {
        Notifications {
            batches: flush.map(|flush| (batch.clone(), flush.clone())).into_iter().collect(),
            batches_by_host: flush.map(|_| (host.to_owned(), vec![0])).into_iter().collect(),
            is_in_play: true,
            notified: Mutex::default(),
        }
    }

    /// Returns the host's batch that defines a handler. Prefers the play that notified it, but that
    /// play may have been renamed since.
    fn find_handler_batch(
        &self,
        run: &Run,
        host: &str,
        (play, handler): &(String, String),
    ) -> Option<usize> {
        let host_batches = self.batches_by_host.get(host)?.iter().copied();
        let with_handler = host_batches
            .filter(|index| !self.batches[*index].0.handlers_notified_by(run, handler).is_empty());
        with_handler.max_by_key(|index| {
            let batch = &self.batches[*index].0;
            (!batch.is_for_former_host(), batch.instance.name == *play)
        })
    }

    /// Returns the handlers that the host must record before it removes these orphans, in case the
    /// run is interrupted.
    pub(super) fn handlers_to_record(
        &self,
        run: &Run,
        host: &str,
        orphans: &[Orphan],
    ) -> Vec<PendingHandler> {
        let handlers: IndexSet<&(String, String)> = orphans
            .iter()
            .filter(|_| run.mode.is_apply())
            .flat_map(|orphan| &orphan.handlers)
            .collect();
        let pending = |handler: &(String, String)| {
            let play =
                self.batches[self.find_handler_batch(run, host, handler)?].0.instance.name.clone();
            Some(PendingHandler {
                host: host.to_owned(),
                play,
                handler: handler.1.clone(),
                run: run.journal_run_id().to_owned(),
            })
        };
        handlers.into_iter().filter_map(pending).collect()
    }

    /// Notifies the handlers of a removed orphan, and warns about those that no longer exist.
    pub(super) fn notify(
        &self,
        run: &Run,
        host: &str,
        orphan: &Orphan,
        warnings: &GroupedWarnings,
    ) {
        for handler in &orphan.handlers {
            let (_, name) = handler;
            if let Some(destroy) = &run.options.destroy {
                let text = format!(
                    "the handler `{name}` does not run: if its service remains installed, restart or reload it"
                );
                destroy.leftovers.add(host, text);
                continue;
            }
            match self.find_handler_batch(run, host, handler) {
                Some(index) if self.is_in_play => {
                    let handlers = self.batches[index].0.handlers_notified_by(run, name);
                    run.progress.notify(host, name, &handlers, true);
                }
                None if self.is_in_play => {
                    let mut orphan = orphan.clone();
                    orphan.handlers = vec![handler.clone()];
                    run.pruning.with_host(host, |state| state.unnotified.push(orphan));
                }
                Some(index) => {
                    lock(&self.notified).entry(index).or_default().entry(host.to_owned()).or_default().insert(name.clone());
                }
                None => warnings.add_with_hints(
                    host,
                    format!("the handler `{name}` does not run for the pruned resources that notified it, because no play of this host has it"),
                    vec!["restart or reload the affected service yourself".into()],
                ),
            }
        }
    }

    /// Runs the notified handlers, batch by batch. On a failed host they stay pending.
    pub(super) async fn run_handlers(self, run: &Run) {
        let Some(run) = run.to_arc() else { return };
        let notified = std::mem::take(&mut *lock(&self.notified));
        for (index, mut hosts) in notified {
            let (batch, flush) = &self.batches[index];
            hosts.retain(|host, _| {
                !run.is_stopped()
                    && matches!(run.progress.exit_reason(host), None | Some(HostExit::Ended))
            });
            hosts.sort_keys();
            if !hosts.is_empty() {
                play::run_handlers(&run, batch, flush, &hosts).await;
            }
        }
    }
}

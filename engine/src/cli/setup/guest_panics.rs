//! Fails a command once a virtual machine that it uses has a kernel panic.

use super::runtime::runtime;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use machines::{Cluster, PanicWatch};
use run::apply::Run;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The panics that this process has seen. A command may have many runs, and not all return errors.
static PANICS: Mutex<Vec<Diagnostic>> = Mutex::new(Vec::new());

/// Watches the machines of these clusters for as long as a run exists.
///
/// # Errors
/// A guest has panicked during an earlier run of the command, or a console log cannot be read.
pub(super) fn watch(clusters: &[Arc<Cluster>], run: &Arc<Run>) -> Result<(), Vec<Diagnostic>> {
    add_to(Ok(()))?;
    let mut watches = Vec::new();
    for cluster in clusters {
        watches.extend(PanicWatch::start(&cluster.store)?);
    }
    if !watches.is_empty() {
        // Stopping a run needs a runtime, and a command starts its own later.
        let (run, runtime) = (Arc::downgrade(run), runtime()?);
        std::thread::spawn(move || runtime.block_on(poll(watches, &run)));
    }
    Ok(())
}

/// Turns a command's outcome into a failure if a guest has panicked.
pub(in crate::cli) fn add_to<T>(outcome: Result<T, Vec<Diagnostic>>) -> Result<T, Vec<Diagnostic>> {
    let panics = lock(&PANICS).clone();
    if panics.is_empty() {
        return outcome;
    }
    let mut others = outcome.err().unwrap_or_default();
    others.retain(|error| panics.iter().all(|panic| panic.summary != error.summary));
    Err([panics, others].concat())
}

async fn poll(mut unused: Vec<PanicWatch>, run: &Weak<Run>) {
    let mut used = Vec::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(run) = run.upgrade() else { return };
        used.extend(unused.extract_if(.., |watch| run.remotes.has_contacted(watch.name())));
        used.retain_mut(|watch| match watch.find_panic() {
            Ok(None) => true,
            Ok(Some(panic)) => {
                report(&run, watch, panic);
                false
            }
            Err(error) => {
                run.warn(*error);
                false
            }
        });
    }
}

fn report(run: &Run, watch: &PanicWatch, panic: Diagnostic) {
    // The command must not exit before the machine has stopped.
    let mut panics = lock(&PANICS);
    run.stop_for_lost_machine(panic.clone());
    if panics.iter().any(|known| known.summary == panic.summary) {
        return;
    }
    run.warn(Diagnostic::input(format!("{}; no new tasks start", panic.summary)));
    panics.push(panic);
    panics.extend(watch.stop_machine().err().map(|error| *error));
}

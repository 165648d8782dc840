//! Handles Ctrl-C and SIGTERM while hosts run tasks.

use super::summary::print_summary;
use language::diagnostic::{Diagnostic, EXIT_INTERRUPTED};
use report::live::ProgressDisplay;
use run::apply::Run;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use terminal::output::eprint;
use tokio::signal::unix::{SignalKind, signal};

/// Handles signals during an apply. After the first Ctrl-C, no further task starts. A second one,
/// or SIGTERM, checks for a lockout, prints the summary and exits the process. The caller must lock
/// `shutdown_lock` before it ends the run itself, or it could cut that check short.
pub(super) async fn handle_signals(
    run: Arc<Run>,
    progress: Arc<ProgressDisplay>,
    interrupted: Arc<AtomicBool>,
    shutdown_lock: Arc<tokio::sync::Mutex<()>>,
) {
    let signal_message = tokio::select! {
        () = wait_for_sigterm() => "Terminated by SIGTERM.\n",
        () = wait_for_second_ctrl_c(&run, &interrupted) => "",
    };
    let _finishing = shutdown_lock.lock().await;
    run.stop();
    // A deliberately stopped run must not be resumed by a standby controller. The timeout covers an
    // unreachable bus.
    let _ =
        tokio::time::timeout(std::time::Duration::from_secs(2), run.remove_takeover_record()).await;
    // Hosts keep access changes when the controller goes away, so this is the last chance to undo a
    // lockout.
    if run.has_unchecked_access() {
        eprint("Checking that hosts still accept logins. Interrupt again to skip the check.\n");
    }
    let skipped_warning = "The login check was skipped: changes to SSH access stay in place, even if they lock you out.\n";
    tokio::select! {
        checked = run.check_access_before_abort() => checked.unwrap_or_else(|lockouts| crate::cli::exit::print_errors(&lockouts)),
        () = wait_for_sigterm() => eprint(skipped_warning),
        Ok(()) = tokio::signal::ctrl_c() => eprint(skipped_warning),
    }
    // The terminal may already be closed.
    eprint(signal_message);
    print_summary(&run, &progress);
    // Package managers and similar programs still finish.
    run.remotes.abort().await;
    std::process::exit(EXIT_INTERRUPTED.into());
}

/// Runs playbooks for a command that ends at the first Ctrl-C or SIGTERM. Its running tasks end with it.
pub(in crate::cli) async fn run_until_signal(
    run: &Arc<Run>,
    playbooks: &[PathBuf],
) -> Result<(), Vec<Diagnostic>> {
    // The caller's thread may be blocked in a prompt.
    let stopped_run = run.clone();
    tokio::spawn(async move {
        let signal = tokio::select! {
            () = wait_for_sigterm() => libc::SIGTERM,
            Ok(()) = tokio::signal::ctrl_c() => libc::SIGINT,
        };
        stopped_run.stop();
        let _exiting = EXITING.lock().await;
        stopped_run.remotes.abort().await;
        // SAFETY: both calls take plain numbers. A shell stops its script only if the signal itself has
        // ended the program.
        unsafe {
            libc::signal(signal, libc::SIG_DFL);
            libc::raise(signal);
        }
    });
    let outcome = run.run_playbooks(playbooks).await;
    // Otherwise the aborted tasks would end the command first, as unreachable hosts.
    drop(EXITING.lock().await);
    outcome
}

static EXITING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Returns on the second Ctrl-C. The first sets `interrupted` and stops the run from starting new
/// tasks.
async fn wait_for_second_ctrl_c(run: &Arc<Run>, interrupted: &AtomicBool) {
    if tokio::signal::ctrl_c().await.is_err() {
        return std::future::pending().await;
    }
    interrupted.store(true, Ordering::Relaxed);
    run.stop();
    let stopped_run = run.clone();
    tokio::spawn(async move { stopped_run.remove_takeover_record().await });
    eprint(
        "Interrupted: waiting for running tasks; no new tasks will start. Interrupt again to exit immediately.\n",
    );
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending().await
    }
}

/// Waits for SIGTERM, which CI systems and service managers use to stop a program.
async fn wait_for_sigterm() {
    match signal(SignalKind::terminate()) {
        Ok(mut signal) => drop(signal.recv().await),
        Err(_) => std::future::pending().await,
    }
}

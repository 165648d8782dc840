//! The async runtime.

use language::diagnostic::Diagnostic;

/// The thread stack size. Only the pages that are used take up memory.
const THREAD_STACK_BYTES: usize = 64 << 20;
/// The maximum number of worker threads. More would not help, because a run mostly waits.
const MAX_WORKER_THREADS: usize = 8;

/// Builds the async runtime for a command.
pub(crate) fn runtime() -> Result<tokio::runtime::Runtime, Vec<Diagnostic>> {
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores.clamp(2, MAX_WORKER_THREADS))
        // Templates can nest deeply, and the renderer is recursive.
        .thread_stack_size(THREAD_STACK_BYTES)
        .enable_all()
        .build()
        .map_err(|e| {
            vec![
                Diagnostic::new(
                    language::diagnostic::Kind::System,
                    "cannot start the async runtime",
                )
                .note(e.to_string()),
            ]
        })
}

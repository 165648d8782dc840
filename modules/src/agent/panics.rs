//! Panic handling. The agent that is uploaded to hosts is built without unwinding, which would make
//! the upload a fifth larger, so a panic terminates it. The running task fails, and the controller
//! starts a new agent for the following tasks.

use protocol::outcome::Failure;
use std::panic::set_hook;
use std::thread;

/// True if a panic terminates this process.
pub(super) const ABORTS_PROCESS: bool = cfg!(panic = "abort");

/// Installs a panic hook that passes the message of each panic in another thread to `on_panic`. If
/// panics abort, that thread is then parked for ever, so that the process lives on to report it.
pub(super) fn install_hook(on_panic: impl Fn(String) + Send + Sync + 'static) {
    let installing_thread = thread::current().id();
    install_hook_for_all_threads(move |message| {
        if thread::current().id() == installing_thread {
            return;
        }
        on_panic(message);
        // If the hook returned, the process would abort immediately.
        while ABORTS_PROCESS {
            thread::park();
        }
    });
}

/// Installs a panic hook that prints each panic and passes its message to `on_panic`, in the
/// panicking thread.
pub(super) fn install_hook_for_all_threads(on_panic: impl Fn(String) + Send + Sync + 'static) {
    set_hook(Box::new(move |panic| {
        eprintln!("engine agent: {panic}");
        on_panic(panic.payload_as_str().unwrap_or("no reason given").to_owned());
    }));
}

/// Builds the failure for a module that panicked.
pub(super) fn failure(module: &str, message: &str) -> Failure {
    Failure::new(format!("the module `{module}` crashed: {message}"))
        .hint("this is a bug in engine: please report it")
}

//! Panic handling. The agent that is uploaded to hosts is built without unwinding, which would make
//! the upload a fifth larger, so a panic terminates it. The running task fails, and the controller
//! starts a new agent for the following tasks.

use protocol::outcome::Failure;
use std::panic::set_hook;
use std::thread;

/// True if a panic terminates this process.
pub(super) const END_ALL: bool = cfg!(panic = "abort");

/// Installs a panic hook that passes the message of each panic in another thread to `tell`. If
/// panics abort, that thread is then parked for ever, so that the process lives on to report it.
pub(super) fn hear(tell: impl Fn(String) + Send + Sync + 'static) {
    let own = thread::current().id();
    hear_all(move |said| {
        if thread::current().id() == own {
            return;
        }
        tell(said);
        // If the hook returned, the process would abort immediately.
        while END_ALL {
            thread::park();
        }
    });
}

/// Installs a panic hook that prints each panic and passes its message to `tell`, in the panicking
/// thread.
pub(super) fn hear_all(tell: impl Fn(String) + Send + Sync + 'static) {
    set_hook(Box::new(move |panic| {
        eprintln!("engine agent: {panic}");
        tell(panic.payload_as_str().unwrap_or("no reason given").to_owned());
    }));
}

/// Builds the failure for a module that panicked.
pub(super) fn failure(module: &str, said: &str) -> Failure {
    Failure::new(format!("the module `{module}` broke off: {said}"))
        .hint("this is an error in engine: please report it")
}

//! The agent's debug log: one line per event on standard error, which the controller adds to its
//! own log.
//!
//! This is a minimal subscriber because agents are uploaded to every host, and the controller
//! already does the filtering and timestamps.

use std::fmt::{Debug, Write as _};
use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

/// The command-line flag that enables the log.
pub const FLAG: &str = "--log";
/// Distinguishes log lines from other output on standard error.
pub const LINE_PREFIX: &str = "ENGINE-LOG ";

static IS_STARTED: AtomicBool = AtomicBool::new(false);
static IS_MUTED: AtomicBool = AtomicBool::new(false);

/// Starts logging to standard error.
pub fn start() {
    IS_STARTED.store(tracing::subscriber::set_global_default(StderrLog).is_ok(), Ordering::Relaxed);
}

pub(super) fn is_started() -> bool {
    IS_STARTED.load(Ordering::Relaxed)
}

/// Discards events while a module works with secrets, when even the name of a server may be one.
pub(super) fn set_muted(is_muted: bool) {
    IS_MUTED.store(is_muted, Ordering::Relaxed);
}

struct StderrLog;

impl Subscriber for StderrLog {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let is_from_our_crates = matches!(
            metadata.target().split("::").next(),
            Some("certificates" | "containers" | "databases" | "host" | "modules" | "system")
        );
        metadata.is_event() && *metadata.level() <= Level::DEBUG && is_from_our_crates
    }

    fn event(&self, event: &Event<'_>) {
        if IS_MUTED.load(Ordering::Relaxed) {
            return;
        }
        let mut line = format!("{LINE_PREFIX}{}:", event.metadata().target());
        event.record(&mut |field: &Field, value: &dyn Debug| {
            // Writing to a string cannot fail.
            let _ = if field.name() == "message" {
                write!(line, " {value:?}")
            } else {
                write!(line, " {field}={value:?}")
            };
        });
        line.push('\n');
        // A closed standard error must not interrupt a task.
        let _ = std::io::stderr().write_all(line.as_bytes());
    }

    // Spans are never enabled.
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

//! The debug log that `ENGINE_LOG` enables.
//!
//! Events may name hosts, users, modules, source locations and servers. They must never contain
//! arguments, variables, results, command lines, or the path or query of a URL, because any of
//! those can be a secret.

use language::diagnostic::Diagnostic;
use std::io;
use terminal::output::eprint_with_colours;
use tracing::Metadata;
use tracing_subscriber::filter::{EnvFilter, filter_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// The targets that are logged. Dependencies are left out, since they may log credentials and
/// payloads.
const OWN_TARGETS: &[&str] = &[
    "agent",
    "engine",
    "galaxy",
    "host",
    "inventory",
    "language",
    "machines",
    "modules",
    "plan",
    "playbook",
    "remote",
    "report",
    "run",
    "services",
    "system",
    "transport",
];

/// Starts logging to standard error if `ENGINE_LOG` is set.
///
/// # Errors
/// The value is not a valid filter.
pub(super) fn start() -> Result<(), Box<Diagnostic>> {
    let Some(directives) = std::env::var_os("ENGINE_LOG").filter(|value| !value.is_empty()) else {
        return Ok(());
    };
    let filter = EnvFilter::builder().parse(directives.to_string_lossy()).map_err(|error| {
        let invalid =
            Diagnostic::input("`ENGINE_LOG` is not a valid log filter").note(error.to_string());
        Box::new(
            invalid.hint("use `debug`, or targets with levels such as `remote=debug,agent=debug`"),
        )
    })?;
    let output = tracing_subscriber::fmt::layer().with_writer(|| EscapedStderr);
    // A program that embeds this crate may have installed its own subscriber, which then receives
    // the events.
    let _ = tracing_subscriber::registry()
        .with(filter)
        .with(filter_fn(is_own_target))
        .with(output)
        .try_init();
    Ok(())
}

fn is_own_target(metadata: &Metadata<'_>) -> bool {
    metadata.target().split("::").next().is_some_and(|name| OWN_TARGETS.contains(&name))
}

/// Standard error, with control characters escaped: agents on untrusted hosts supply part of the
/// log.
struct EscapedStderr;

impl io::Write for EscapedStderr {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        eprint_with_colours(&String::from_utf8_lossy(line), false);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

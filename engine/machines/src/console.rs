//! Recognises a kernel panic in a machine's console log.
//!
//! QEMU's own panic device needs a driver, which most images load only after they have mounted their
//! root file system. Many panics come before that.

use crate::error::{io_error, log_tail};
use crate::qemu::CONSOLE_LOG;
use crate::state::{Instance, Store};
use crate::{network, process};
use language::diagnostic::{Diagnostic, Kind, Result};
use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const PANIC: &str = "Kernel panic - not syncing: ";
/// Linux ends its report with this line, unless it reboots.
const HALTED: &str = "---[ end Kernel panic";
/// A guest that reboots after a panic may recover. Some Ubuntu images first try to boot without an
/// initramfs, and do so again if `cloud_init` reboots them.
const MAX_PANICS_WITH_REBOOT: usize = 2;
/// The reason of that panic.
const MISSING_ROOT: &str = "VFS: Unable to mount root fs";
/// How long a kernel may take to write its report.
const REPORT_TIME: Duration = Duration::from_secs(1);
const CONSOLE_LINES: usize = 25;

/// The console log of a running machine. QEMU empties the file when it starts.
pub(crate) struct Console {
    path: PathBuf,
    file: File,
    output: Vec<u8>,
    panic: Option<String>,
}

impl Console {
    pub(crate) fn open(path: PathBuf) -> Result<Console> {
        let file = File::open(&path).map_err(io_error("open", &path))?;
        Ok(Console { path, file, output: Vec::new(), panic: None })
    }

    /// Reads the new output, and returns the reason of a panic from which the guest does not recover.
    pub(crate) fn fatal_panic(&mut self) -> Result<Option<&str>> {
        if self.file.read_to_end(&mut self.output).map_err(io_error("read", &self.path))? > 0 {
            self.panic = find_fatal_panic(&String::from_utf8_lossy(&self.output));
        }
        Ok(self.panic.as_deref())
    }
}

/// Watches a machine that has booted.
pub struct PanicWatch {
    store: Store,
    instance: Instance,
    console: Console,
    /// When a panic was first seen whose report has not ended with a halt.
    panic_seen_at: Option<Instant>,
}

impl PanicWatch {
    /// Starts to watch the running machines of a store. Earlier panics count only if the guest is
    /// still halted.
    ///
    /// # Errors
    /// Fails if the store or a console log cannot be read.
    pub fn start(store: &Store) -> Result<Vec<PanicWatch>> {
        let mut watches = Vec::new();
        for instance in store.instances()? {
            if !instance.is_running()? {
                continue;
            }
            let path = instance.directory.join(CONSOLE_LOG);
            let mut console = Console::open(path.clone())?;
            console.fatal_panic()?;
            if !log_tail(&path, CONSOLE_LINES).contains(HALTED) {
                console = Console { output: Vec::new(), panic: None, ..console };
            }
            watches.push(PanicWatch {
                store: store.clone(),
                instance,
                console,
                panic_seen_at: None,
            });
        }
        Ok(watches)
    }

    /// Returns the machine's name.
    pub fn name(&self) -> &str {
        self.instance.name()
    }

    /// Returns the error that reports the guest's panic, if it has had one.
    ///
    /// # Errors
    /// Fails if the console log cannot be read.
    pub fn find_panic(&mut self) -> Result<Option<Diagnostic>> {
        let mut reason = self.console.fatal_panic()?.map(str::to_owned);
        if reason.is_none() {
            // Even if the guest reboots by itself, it has lost the tasks that it was running.
            let output = String::from_utf8_lossy(&self.console.output);
            let last = panic_reasons(&output).pop().filter(|it| !it.starts_with(MISSING_ROOT));
            let seen_at = last.map(|_| *self.panic_seen_at.get_or_insert_with(Instant::now));
            reason = last
                .filter(|_| seen_at.is_some_and(|time| time.elapsed() > REPORT_TIME))
                .map(str::to_owned);
        }
        Ok(reason
            .map(|reason| with_console_end(panic_error(&self.instance, &reason), &self.instance)))
    }

    /// Cuts the machine's power. That closes its connections, which a halted guest leaves hanging.
    ///
    /// # Errors
    /// Fails if another process is changing the machines, or QEMU does not exit.
    pub fn stop_machine(&self) -> Result<()> {
        let _lock = self.store.lock()?;
        process::quit(&self.instance.directory)?;
        network::stop_if_unused(&self.store)
    }
}

pub(crate) fn panic_error(instance: &Instance, reason: &str) -> Diagnostic {
    let summary = format!("machine `{}` had a kernel panic", instance.name());
    Diagnostic::new(Kind::Unreachable, summary).note(reason)
}

/// Adds the end of a machine's console log to an error.
pub(crate) fn with_console_end(error: Diagnostic, instance: &Instance) -> Diagnostic {
    let path = instance.directory.join(CONSOLE_LOG);
    let end = log_tail(&path, CONSOLE_LINES);
    error.note(format!("the end of its console log, {}:\n{end}", path.display()))
}

/// Returns the lines that QEMU has written whole.
fn complete_lines(output: &str) -> &str {
    output.rsplit_once('\n').map_or("", |(lines, _)| lines)
}

fn panic_reasons(output: &str) -> Vec<&str> {
    let lines = complete_lines(output).lines().filter(|line| !line.contains(HALTED));
    lines.filter_map(|line| Some(line.split_once(PANIC)?.1.trim())).collect()
}

pub(crate) fn find_fatal_panic(output: &str) -> Option<String> {
    let reasons = panic_reasons(output);
    let is_fatal =
        complete_lines(output).contains(HALTED) || reasons.len() > MAX_PANICS_WITH_REBOOT;
    reasons.last().filter(|_| is_fatal).map(|reason| (*reason).to_owned())
}

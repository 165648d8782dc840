//! Recognises a kernel panic in a machine's console log.
//!
//! QEMU's own panic device needs a driver, which most images load only after they have mounted their
//! root file system. Many panics come before that.

use crate::error::io_error;
use language::diagnostic::Result;
use std::fs::File;
use std::io::Read;
use std::path::PathBuf;

const PANIC: &str = "Kernel panic - not syncing: ";
/// Linux ends its report with this line, unless it reboots.
const HALTED: &str = "---[ end Kernel panic";
/// A guest that reboots after a panic may recover. Some Ubuntu images first try to boot without an
/// initramfs, and do so again if `cloud_init` reboots them.
const MAX_PANICS_WITH_REBOOT: usize = 2;

/// The console log of a machine that is booting. QEMU empties the file when it starts.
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

pub(crate) fn find_fatal_panic(output: &str) -> Option<String> {
    // The last line may be incomplete.
    let (lines, _) = output.rsplit_once('\n')?;
    let reasons: Vec<&str> = lines
        .lines()
        .filter(|line| !line.contains(HALTED))
        .filter_map(|line| Some(line.split_once(PANIC)?.1.trim()))
        .collect();
    let is_fatal = lines.contains(HALTED) || reasons.len() > MAX_PANICS_WITH_REBOOT;
    reasons.last().filter(|_| is_fatal).map(|reason| (*reason).to_owned())
}

//! Tests whether KVM runs guests at a usable speed.
//!
//! In some nested virtual machines, `/dev/kvm` accepts a guest and then hangs, or interprets each
//! instruction. QEMU reports such a guest as running, and a healthy guest may be silent for long, so
//! only a guest whose run time is known can tell them apart.

use crate::accelerator::Accelerator;
use crate::error::{io_error, log_tail};
use crate::spec::Arch;
use crate::{interrupt, presets, process};
use language::diagnostic::Result;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A processor needs a few hundredths of a second for these, and an interpreter about a minute.
const LOOP_ITERATIONS: u32 = 1 << 26;
const TIMEOUT: Duration = Duration::from_secs(8);
const DISK_FILE: &str = "disk.img";
const SERIAL_FILE: &str = "serial.log";
const FINISHED: u8 = b'!';

/// Returns a disk whose boot sector counts down, writes `FINISHED` to the serial port and resets the
/// machine.
fn boot_disk() -> Vec<u8> {
    // mov ecx, LOOP_ITERATIONS
    let mut disk = vec![0x66, 0xb9];
    disk.extend(LOOP_ITERATIONS.to_le_bytes());
    // again: dec ecx; jnz again
    disk.extend([0x66, 0x49, 0x75, 0xfc]);
    // mov dx, 0x3f8; mov al, FINISHED; out dx, al
    disk.extend([0xba, 0xf8, 0x03, 0xb0, FINISHED, 0xee]);
    // mov dx, 0xcf9; mov al, 6; out dx, al; hlt
    disk.extend([0xba, 0xf9, 0x0c, 0xb0, 0x06, 0xee, 0xf4]);
    disk.resize(510, 0);
    disk.extend([0x55, 0xaa]);
    // The BIOS does not boot from a disk that is smaller than one cylinder.
    disk.resize(1 << 20, 0);
    disk
}

/// Boots a small x86-64 guest with KVM. Returns the problem if the guest does not finish in time.
pub(crate) fn find_kvm_problem(program: &Path) -> Result<Option<String>> {
    let directory = tempfile::tempdir().map_err(io_error("write to", &std::env::temp_dir()))?;
    let [disk, serial, log_path] =
        [DISK_FILE, SERIAL_FILE, process::LOG_FILE].map(|name| directory.path().join(name));
    std::fs::write(&disk, boot_disk()).map_err(io_error("write", &disk))?;
    let log = File::create(&log_path).map_err(io_error("create", &log_path))?;
    let mut qemu = Command::new(program)
        .args(["-nodefaults", "-no-user-config", "-display", "none", "-no-reboot"])
        .args(["-machine", "q35", "-m", "32M", "-accel", Accelerator::Kvm.option()])
        .args(["-cpu", Accelerator::Kvm.cpu(Arch::Amd64, presets::DEFAULT)])
        .args(["-serial", &format!("file:{SERIAL_FILE}")])
        .args(["-drive", &format!("if=virtio,format=raw,file={DISK_FILE}")])
        .current_dir(directory.path())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .map_err(io_error("run", program))?;
    let started_at = Instant::now();
    while qemu.try_wait().map_err(io_error("wait for", program))?.is_none() {
        if started_at.elapsed() > TIMEOUT || interrupt::check().is_err() {
            qemu.kill().and_then(|()| qemu.wait()).map_err(io_error("stop", program))?;
            interrupt::check()?;
            let seconds = TIMEOUT.as_secs();
            return Ok(Some(format!("a test guest did not finish within {seconds} seconds")));
        }
        std::thread::sleep(process::POLL_INTERVAL);
    }
    // Ctrl-C also ends QEMU.
    interrupt::check()?;
    tracing::debug!(elapsed = ?started_at.elapsed(), "the test guest has ended");
    // QEMU may fail before it creates the file.
    if std::fs::read(serial).is_ok_and(|output| output.ends_with(&[FINISHED])) {
        return Ok(None);
    }
    Ok(Some(format!("a test guest failed: {}", log_tail(&log_path, 5))))
}

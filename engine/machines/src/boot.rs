//! Starts a machine's QEMU process, and waits until the machine accepts a login.

use crate::error::{io_error, log_tail};
use crate::progress::Progress;
use crate::qemu::{self, Accelerator, CONSOLE_LOG, Qemu};
use crate::state::Instance;
use crate::{disks, interrupt, process, resources, ssh};
use language::diagnostic::{Diagnostic, Kind, Result};
use serde_json::json;
use std::fs::File;
use std::process::Stdio;
use std::time::{Duration, Instant};

const LOGIN_LOG: &str = "ssh.log";
const RETRY_DELAY: Duration = Duration::from_millis(200);
const ACCELERATED_BOOT_TIMEOUT: Duration = Duration::from_secs(300);
const EMULATED_BOOT_TIMEOUT: Duration = Duration::from_secs(1200);
const EMULATION_HINT: &str = "to use emulation, set `ENGINE_ACCELERATOR=tcg`";
const CONSOLE_LINES: usize = 25;

/// Starts a stopped machine. If an accelerator that the user did not choose fails, `qemu` falls back
/// to emulation.
pub(crate) fn start(instance: &mut Instance, qemu: &mut Qemu, progress: &Progress) -> Result<()> {
    let spec = instance.record.spec.clone();
    disks::grow(&instance.directory, &spec.disk_bytes)?;
    let port = resources::choose_ssh_port(instance.name(), spec.ssh_port, instance.record.port)?;
    instance.record.port = Some(port);
    instance.record.ready = false;
    instance.record.connected = false;
    instance.save()?;
    ssh::write_config(instance, port)?;
    let launch = |qemu: &Qemu| {
        let arguments = qemu.arguments(instance.name(), &spec, port);
        process::launch(&qemu.program, &arguments, &instance.directory).map(drop)
    };
    let Err(mut error) = launch(qemu) else { return Ok(()) };
    if qemu.accelerator != Accelerator::Tcg && !qemu.is_forced {
        let emulator = Qemu { accelerator: Accelerator::Tcg, ..qemu.clone() };
        if launch(&emulator).is_ok() {
            let mut warning = qemu::emulation_warning(spec.arch);
            warning.notes.append(&mut error.notes);
            progress.warn(&warning);
            *qemu = emulator;
            return Ok(());
        }
    }
    Err(Box::new((*error).note(format!("while starting machine `{}`", instance.name()))))
}

/// Waits until a login succeeds with the pre-generated keys. cloud-init has then configured the
/// user and the network.
pub(crate) fn wait_for_login(
    instance: &Instance,
    accelerator: Accelerator,
    timeout: Option<Duration>,
) -> Result<()> {
    // QEMU accepts a connection even while the guest has no network, and then retries only rarely.
    // Short attempts notice the guest sooner, but an emulated SSH server is slow to respond.
    let (default_timeout, connect_timeout) = match accelerator {
        Accelerator::Tcg => (EMULATED_BOOT_TIMEOUT, "ConnectTimeout=15"),
        Accelerator::Kvm | Accelerator::Hvf => (ACCELERATED_BOOT_TIMEOUT, "ConnectTimeout=3"),
    };
    let timeout = timeout.unwrap_or(default_timeout);
    let deadline = Instant::now() + timeout;
    let log = |file: &str, lines: usize| log_tail(&instance.directory.join(file), lines);
    let failure = loop {
        if try_login(instance, connect_timeout, deadline)? {
            return Ok(());
        }
        interrupt::check()?;
        let failure = |why: &str| {
            Diagnostic::new(Kind::Unreachable, format!("machine `{}` {why}", instance.name()))
        };
        if !instance.is_running()? {
            let mut error = failure("stopped while booting")
                .note(format!("QEMU's log: {}", log(process::LOG_FILE, 5)));
            // A broken hypervisor can abort QEMU after it has started.
            error
                .hints
                .extend((accelerator != Accelerator::Tcg).then(|| EMULATION_HINT.to_owned()));
            break error;
        }
        // If the monitor does not respond, a later check or the timeout reports the problem.
        let status = process::execute(&instance.directory, "query-status", &json!({}));
        match status.as_ref().ok().and_then(|status| status["status"].as_str()) {
            Some("internal-error") => {
                break failure("crashed in the hypervisor").hint(EMULATION_HINT);
            }
            Some("io-error") => {
                break failure("cannot write to its disk").hint("check the free disk space");
            }
            _ => {}
        }
        if Instant::now() > deadline {
            break failure(&format!("did not accept a login within {} seconds", timeout.as_secs()))
                .note(format!("ssh: {}", log(LOGIN_LOG, 1)))
                .hint("the image must include cloud-init and an SSH server; for a slow machine, raise `boot_timeout`");
        }
        std::thread::sleep(RETRY_DELAY);
    };
    let path = instance.directory.join(CONSOLE_LOG);
    let console = log(CONSOLE_LOG, CONSOLE_LINES);
    Err(Box::new(
        failure.note(format!("the end of its console log, {}:\n{console}", path.display())),
    ))
}

/// Makes one SSH login attempt and returns true if it succeeds. Kills `ssh` at the deadline or
/// after an interrupt.
fn try_login(instance: &Instance, connect_timeout: &str, deadline: Instant) -> Result<bool> {
    let log = instance.directory.join(LOGIN_LOG);
    let mut command = instance.ssh_command(&["BatchMode=yes", connect_timeout]);
    command.arg("true").stdin(Stdio::null()).stdout(Stdio::null());
    command.stderr(File::create(&log).map_err(io_error("create", &log))?);
    let mut attempt = || -> std::io::Result<bool> {
        let mut child = command.spawn()?;
        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(status.success());
            }
            if Instant::now() > deadline || interrupt::check().is_err() {
                child.kill()?;
                return child.wait().map(|_| false);
            }
            std::thread::sleep(process::POLL_INTERVAL);
        }
    };
    attempt().map_err(io_error("run", std::path::Path::new("ssh")))
}

//! Starts a machine's QEMU process, and waits until the machine accepts a login.

use crate::accelerator::{Accelerator, emulation_warning};
use crate::console::{Console, panic_error, with_console_end};
use crate::error::{io_error, log_tail};
use crate::progress::Progress;
use crate::qemu::{CONSOLE_LOG, Qemu};
use crate::state::Instance;
use crate::{disks, interrupt, network, process, resources, seed, ssh};
use language::diagnostic::{Diagnostic, Kind, Result};
use serde_json::json;
use std::fs::File;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const LOGIN_LOG: &str = "ssh.log";
const RETRY_DELAY: Duration = Duration::from_millis(200);
const ACCELERATED_BOOT_TIMEOUT: Duration = Duration::from_secs(300);
const EMULATED_BOOT_TIMEOUT: Duration = Duration::from_secs(1200);
const EMULATION_HINT: &str = "to use emulation, set `ENGINE_ACCELERATOR=tcg`";
const SLOW_CONNECT_TIMEOUT: &str = "ConnectTimeout=15";
const CLOUD_INIT_WAIT: &str = "sudo -n cloud-init status --wait --long";
const CLOUD_INIT_LINES: usize = 15;
/// The exit code of `cloud-init status` after a boot with only warnings.
const CLOUD_INIT_WARNINGS: i32 = 2;
const SSH_FAILED: i32 = 255;

/// Starts a stopped machine. If an accelerator that the user did not choose fails, `qemu` falls back
/// to emulation. SSH avoids the `reserved_ports`, unless the machine declares its port.
pub(crate) fn start(
    instance: &mut Instance,
    qemu: &mut Qemu,
    reserved_ports: &[u16],
    progress: &Progress,
) -> Result<()> {
    let spec = instance.record.spec.clone();
    disks::grow(&instance.directory, &spec.disk_bytes)?;
    seed::write_image(&instance.directory)?;
    network::remove_legacy_socket(&instance.directory)?;
    let port = match spec.ssh_port {
        Some(port) => port,
        None => resources::choose_ssh_port(instance.name(), instance.record.port, reserved_ports)?,
    };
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
            let mut warning = emulation_warning(spec.arch);
            warning.notes.append(&mut error.notes);
            progress.warn(&warning);
            *qemu = emulator;
            return Ok(());
        }
    }
    Err(Box::new((*error).note(format!("while starting machine `{}`", instance.name()))))
}

/// How the wait for a machine ended, if the machine did not fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Boot {
    Ready,
    /// Another guest has panicked, so the command fails without waiting for this one.
    Abandoned,
}

/// Waits until a login succeeds with the pre-generated keys. cloud-init has then configured the
/// user and the network. If the machine declares `cloud_init`, also waits until that is applied.
///
/// `any_panicked` is shared by the machines that boot together.
pub(crate) fn wait_for_login(
    instance: &Instance,
    accelerator: Accelerator,
    timeout: Option<Duration>,
    any_panicked: &AtomicBool,
) -> Result<Boot> {
    // QEMU accepts a connection even while the guest has no network, and then retries only rarely.
    // Short attempts notice the guest sooner, but an emulated SSH server is slow to respond.
    let (default_timeout, connect_timeout) = match accelerator {
        Accelerator::Tcg => (EMULATED_BOOT_TIMEOUT, SLOW_CONNECT_TIMEOUT),
        Accelerator::Kvm | Accelerator::Hvf { .. } => {
            (ACCELERATED_BOOT_TIMEOUT, "ConnectTimeout=3")
        }
    };
    let timeout = timeout.unwrap_or(default_timeout);
    let deadline = Instant::now() + timeout;
    let log = |file: &str, lines: usize| log_tail(&instance.directory.join(file), lines);
    let mut console = Console::open(instance.directory.join(CONSOLE_LOG))?;
    let mut has_logged_in = false;
    let failure = loop {
        let failure = |why: &str| {
            Diagnostic::new(Kind::Unreachable, format!("machine `{}` {why}", instance.name()))
        };
        // `ssh` does not notice that the guest has halted.
        let mut should_stop = || {
            Ok(Instant::now() > deadline
                || interrupt::check().is_err()
                || any_panicked.load(Ordering::Relaxed)
                || console.fatal_panic()?.is_some())
        };
        if run_remote(instance, "true", connect_timeout, &mut should_stop)? == Some(0) {
            if instance.record.spec.cloud_init.is_none() {
                return Ok(Boot::Ready);
            }
            has_logged_in = true;
            match run_remote(instance, CLOUD_INIT_WAIT, SLOW_CONNECT_TIMEOUT, &mut should_stop)? {
                Some(0 | CLOUD_INIT_WARNINGS) => return Ok(Boot::Ready),
                // The cloud-config may reboot the machine.
                None | Some(SSH_FAILED) => {}
                Some(_) => {
                    break failure("could not apply its `cloud_init`")
                        .note(log(LOGIN_LOG, CLOUD_INIT_LINES))
                        .hint("only the first boot applies it; to try again, run `engine machines reset`");
                }
            }
        }
        interrupt::check()?;
        if let Some(reason) = console.fatal_panic()? {
            any_panicked.store(true, Ordering::Relaxed);
            break panic_error(instance, reason);
        }
        if any_panicked.load(Ordering::Relaxed) {
            return Ok(Boot::Abandoned);
        }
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
        if Instant::now() > deadline && has_logged_in {
            let seconds = timeout.as_secs();
            break failure(&format!("did not apply its `cloud_init` within {seconds} seconds"))
                .hint("raise `boot_timeout`");
        }
        if Instant::now() > deadline {
            break failure(&format!("did not accept a login within {} seconds", timeout.as_secs()))
                .note(format!("ssh: {}", log(LOGIN_LOG, 1)))
                .hint("the image must include cloud-init and an SSH server; for a slow machine, raise `boot_timeout`");
        }
        std::thread::sleep(RETRY_DELAY);
    };
    Err(Box::new(with_console_end(failure, instance)))
}

/// Logs in once to run `remote_command`, and returns the exit code of `ssh`. Kills `ssh` and returns
/// `None` as soon as `should_stop` returns true.
fn run_remote(
    instance: &Instance,
    remote_command: &str,
    connect_timeout: &str,
    should_stop: &mut impl FnMut() -> Result<bool>,
) -> Result<Option<i32>> {
    let path = instance.directory.join(LOGIN_LOG);
    let log = File::create(&path).map_err(io_error("create", &path))?;
    let mut command = instance.ssh_command(&["BatchMode=yes", connect_timeout]);
    command.arg(remote_command).stdin(Stdio::null());
    command.stdout(log.try_clone().map_err(io_error("open", &path))?).stderr(log);
    let program = std::path::Path::new("ssh");
    let mut child = command.spawn().map_err(io_error("run", program))?;
    loop {
        if let Some(status) = child.try_wait().map_err(io_error("wait for", program))? {
            return Ok(status.code());
        }
        let stop = should_stop();
        if !matches!(stop, Ok(false)) {
            child.kill().and_then(|()| child.wait()).map_err(io_error("stop", program))?;
            return stop.map(|_| None);
        }
        std::thread::sleep(process::POLL_INTERVAL);
    }
}

//! Applies plans and stops machines.

use crate::accelerator::{Accelerator, emulation_warning};
use crate::boot::Boot;
use crate::declaration::{Cluster, Machine};
use crate::error::system_error;
use crate::images::{Cache, Image};
use crate::interrupt::{self, Interrupts};
use crate::plan::{Action, Plan, Selection};
use crate::progress::Progress;
use crate::qemu::Qemu;
use crate::spec::{Arch, GIB};
use crate::state::{Instance, Lock, RECORD_VERSION, Record, Store};
use crate::{boot, disks, host_names, network, probe, process, resources, seed, ssh};
use language::diagnostic::{Diagnostic, Result};
use serde_json::json;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

/// Disks are sparse, so this is only the space for a first boot and a few packages.
const MIN_FREE_BYTES_PER_NEW_MACHINE: u64 = GIB;
const STATUS_INTERVAL: Duration = Duration::from_secs(5);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(180);
/// A guest that is still booting ignores the power button, so it is pressed repeatedly.
const POWER_BUTTON_INTERVAL: Duration = Duration::from_secs(10);

/// How the application of a plan ended, if it did not fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// All changes were made.
    Done,
    /// A signal arrived. The machines that were still booting have been stopped, and removed if
    /// they were new.
    Interrupted,
}

impl Plan<'_> {
    /// Makes the planned changes, and returns when the machines accept logins. The caller must have
    /// obtained confirmation for a destructive plan.
    ///
    /// # Errors
    /// Fails if the machines have changed since the plan was made, a prerequisite is missing, or a
    /// machine does not boot. Such a machine is stopped, and kept so that its logs can be read.
    pub fn apply(&self) -> Result<Outcome, Vec<Diagnostic>> {
        let _interrupts = Interrupts::defer();
        let lock = self.store.lock()?;
        if self.compute_changes()? != self.changes {
            let error = system_error("the machines have changed since the plan was shown");
            return Err(vec![error.note("nothing was changed").hint("run the command again")]);
        }
        let mut run = Run {
            plan: self,
            lock,
            progress: Progress::start(),
            emulators: BTreeMap::new(),
            images: Vec::new(),
            booting: Vec::new(),
            abandoned: Vec::new(),
        };
        let mut errors = run.execute().err().unwrap_or_default();
        // A plan that only removes machines runs to its end, because it may be the cleanup itself.
        let is_interrupted = Interrupts::received() && self.boots_machines();
        if is_interrupted {
            tracing::debug!(
                count = errors.len(),
                "discarding the errors that the interruption caused"
            );
            errors.clear();
        }
        errors.extend(run.clean_up(is_interrupted));
        if !errors.is_empty() {
            return Err(errors);
        }
        Ok(if is_interrupted { Outcome::Interrupted } else { Outcome::Done })
    }
}

/// The state of a plan that is being applied.
struct Run<'a> {
    plan: &'a Plan<'a>,
    lock: Lock,
    progress: Progress,
    emulators: BTreeMap<Arch, Qemu>,
    /// The verified images and their paths in the cache.
    images: Vec<(&'a Image, PathBuf)>,
    /// The machines that this run has begun to boot and that have not accepted a login yet.
    booting: Vec<(Action, &'a Machine)>,
    /// The names of the booting machines that were not awaited, because another guest panicked.
    abandoned: Vec<String>,
}

impl<'a> Run<'a> {
    /// Checks the prerequisites, removes or shuts down machines as planned, then boots the planned
    /// machines, waits until they accept logins, and updates the host names.
    fn execute(&mut self) -> Result<(), Vec<Diagnostic>> {
        let plan = self.plan;
        let to_boot: Vec<(Action, &'a Machine)> =
            plan.declared_changes().filter(|(action, _)| action.boots()).collect();
        // Check everything that can be checked before a machine is stopped or deleted.
        self.check_resources(&to_boot)?;
        self.prepare(&to_boot)?;
        self.take_down()?;
        let Some(cluster) = plan.cluster() else { return Ok(()) };
        for (action, machine) in to_boot {
            interrupt::check()?;
            self.start(action, machine, cluster)?;
        }
        self.wait()?;
        let names = cluster.host_names();
        for (_, machine) in plan.declared_changes() {
            interrupt::check()?;
            host_names::update(&mut self.instance(&machine.name)?, &names)?;
        }
        Ok(())
    }

    /// Fails unless there are enough memory, disk space and ports for the machines to boot. Memory
    /// and ports that the plan frees are treated as available.
    fn check_resources(&self, to_boot: &[(Action, &Machine)]) -> Result<()> {
        let (mut freed_bytes, mut freed_ports) = (0, Vec::new());
        for instance in self.plan.store.instances()? {
            let action = self.planned_action(&instance);
            if action.is_some_and(|action| action != Action::Update) && instance.is_running()? {
                freed_bytes += instance.record.spec.memory_bytes;
                freed_ports.extend(instance.record.port);
                freed_ports.extend(instance.record.spec.host_ports());
            }
        }
        let memory_bytes: u64 = to_boot.iter().map(|(_, machine)| machine.spec.memory_bytes).sum();
        resources::check_memory(memory_bytes.saturating_sub(freed_bytes))?;
        for (_, machine) in to_boot {
            for port in machine.spec.host_ports().filter(|port| !freed_ports.contains(port)) {
                resources::check_port(&machine.name, port)?;
            }
        }
        let new_count =
            to_boot.iter().filter(|(action, _)| *action == Action::Create).count() as u64;
        resources::check_disk(
            &self.plan.store.directory,
            new_count * MIN_FREE_BYTES_PER_NEW_MACHINE,
        )
    }

    /// Finds QEMU, and then fetches the images.
    fn prepare(&mut self, to_boot: &[(Action, &'a Machine)]) -> Result<()> {
        for (_, machine) in to_boot {
            if let Entry::Vacant(entry) = self.emulators.entry(machine.spec.arch) {
                entry.insert(choose_qemu(machine.spec.arch, &self.progress)?);
            }
        }
        for &(action, machine) in to_boot {
            if action.creates_disks() {
                self.image(&machine.image)?;
            }
            interrupt::check()?;
        }
        Ok(())
    }

    /// Returns the path of a verified image, and fetches each image only once.
    fn image(&mut self, image: &'a Image) -> Result<PathBuf> {
        if let Some((_, path)) = self.images.iter().find(|(cached, _)| *cached == image) {
            return Ok(path.clone());
        }
        let path = Cache::of_user()?.get(image, &self.progress)?;
        self.images.push((image, path.clone()));
        Ok(path)
    }

    /// Returns the planned action for an existing machine, if there is one.
    fn planned_action(&self, instance: &Instance) -> Option<Action> {
        let change = self.plan.changes.iter().find(|change| change.name == instance.name());
        change.map(|change| change.action)
    }

    fn instance(&self, name: &str) -> Result<Instance> {
        let found =
            self.plan.store.instances()?.into_iter().find(|instance| instance.name() == name);
        found.ok_or_else(|| {
            Box::new(system_error(format!("machine `{name}` was deleted by another program")))
        })
    }

    /// Deletes the machines to replace or remove, and shuts down those to restart.
    fn take_down(&self) -> Result<()> {
        let mut to_restart = Vec::new();
        for instance in self.plan.store.instances()? {
            match self.planned_action(&instance) {
                Some(action) if action.deletes_disks() => self.remove(&instance)?,
                Some(Action::Restart) => to_restart.push(instance),
                _ => {}
            }
        }
        shut_down(to_restart, &self.progress)
    }

    fn remove(&self, instance: &Instance) -> Result<()> {
        process::quit(&instance.directory)?;
        self.lock.delete(instance)?;
        self.progress.println(&format!("{}: removed", instance.name()));
        Ok(())
    }

    /// Creates and boots a machine as `action` requires, and connects it to the private network.
    /// Does not wait for the boot to finish.
    fn start(&mut self, action: Action, machine: &'a Machine, cluster: &Cluster) -> Result<()> {
        self.progress.set_status(&format!("starting {}", machine.name));
        let mut instance = if action.creates_disks() {
            let image = self.image(&machine.image)?;
            create(&self.lock, machine, cluster, &image)?
        } else {
            self.instance(&machine.name)?
        };
        self.booting.push((action, machine));
        let emulator = match self.emulators.entry(machine.spec.arch) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Qemu::find(machine.spec.arch)?),
        };
        if action != Action::Reconnect {
            instance.record.spec = machine.spec.clone();
            let reserved_ports: Vec<u16> =
                cluster.machines.iter().flat_map(|other| other.spec.host_ports()).collect();
            boot::start(&mut instance, emulator, &reserved_ports, &self.progress)?;
            self.progress.println(&format!("{}: booting", machine.name));
        }
        network::connect_all(self.plan.store, &emulator.program)
    }

    /// Waits for all booting machines in parallel, and returns an error for each one that fails.
    /// A kernel panic ends the wait for all of them.
    fn wait(&mut self) -> Result<(), Vec<Diagnostic>> {
        let started_at = Instant::now();
        let mut pending: Vec<&'a Machine> =
            self.booting.iter().map(|(_, machine)| *machine).collect();
        let (mut ready, mut abandoned, mut errors) = (Vec::new(), Vec::new(), Vec::new());
        let (run, any_panicked) = (&*self, &AtomicBool::new(false));
        std::thread::scope(|scope| {
            let (sender, receiver) = std::sync::mpsc::channel();
            for machine in pending.iter().copied() {
                let sender = sender.clone();
                // The receiver outlives the threads, so sending cannot fail.
                scope.spawn(move || {
                    sender.send((machine, run.wait_for(machine, any_panicked))).is_ok()
                });
            }
            drop(sender);
            loop {
                let names: Vec<&str> =
                    pending.iter().map(|machine| machine.name.as_str()).collect();
                run.progress.set_status(&format!("waiting for {} to boot", names.join(", ")));
                let (machine, result) = match receiver.recv_timeout(STATUS_INTERVAL) {
                    Ok(finished) => finished,
                    Err(RecvTimeoutError::Timeout) => continue,
                    Err(RecvTimeoutError::Disconnected) => break,
                };
                pending.retain(|other| other.name != machine.name);
                match result {
                    Ok(Boot::Abandoned) => abandoned.push(machine.name.clone()),
                    Ok(Boot::Ready) => {
                        let seconds = started_at.elapsed().as_secs_f64();
                        run.progress
                            .println(&format!("{}: ready after {seconds:.1}s", machine.name));
                        ready.push(machine.name.clone());
                    }
                    Err(error) => errors.push(*error),
                }
            }
        });
        self.abandoned = abandoned;
        self.booting.retain(|(_, machine)| !ready.contains(&machine.name));
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }

    /// Waits until a machine accepts a login, and records that it is ready.
    fn wait_for(&self, machine: &Machine, any_panicked: &AtomicBool) -> Result<Boot> {
        let mut instance = self.instance(&machine.name)?;
        let emulator = self.emulators.get(&machine.spec.arch);
        let accelerator = emulator.map_or(Accelerator::Tcg, |emulator| emulator.accelerator);
        let boot =
            boot::wait_for_login(&instance, accelerator, machine.boot_timeout, any_panicked)?;
        if boot == Boot::Ready {
            instance.record.ready = true;
            instance.save()?;
        }
        Ok(boot)
    }

    /// Stops the machines that this run started but did not finish booting, and an unused network.
    /// A new machine whose boot was cut short is removed, because cloud-init would not repeat its steps.
    fn clean_up(&self, is_interrupted: bool) -> Vec<Diagnostic> {
        let mut results = Vec::new();
        for (action, machine) in
            self.booting.iter().filter(|(action, _)| *action != Action::Reconnect)
        {
            results.push(self.instance(&machine.name).and_then(|instance| {
                let is_cut_short = is_interrupted || self.abandoned.contains(&machine.name);
                if is_cut_short && action.creates_disks() {
                    return self.remove(&instance);
                }
                process::quit(&instance.directory)?;
                self.progress.println(&format!("{}: stopped", machine.name));
                Ok(())
            }));
        }
        results.push(network::stop_if_unused(self.plan.store));
        results.into_iter().filter_map(|result| result.err().map(|error| *error)).collect()
    }
}

/// Finds QEMU, and selects emulation with a warning if no hypervisor works.
fn choose_qemu(arch: Arch, progress: &Progress) -> Result<Qemu> {
    let mut qemu = Qemu::find(arch)?;
    if qemu.is_forced {
        return Ok(qemu);
    }
    if qemu.accelerator == Accelerator::Tcg {
        progress.warn(&emulation_warning(arch));
    } else if qemu.accelerator == Accelerator::Kvm && arch == Arch::Amd64 {
        progress.set_status("testing KVM");
        if let Some(problem) = probe::find_kvm_problem(&qemu.program)? {
            progress.warn(&emulation_warning(arch).note(problem));
            qemu.accelerator = Accelerator::Tcg;
        }
    }
    Ok(qemu)
}

/// Creates a machine's keys, seed and root disk.
fn create(lock: &Lock, machine: &Machine, cluster: &Cluster, image: &Path) -> Result<Instance> {
    let names = cluster.host_names();
    let record = Record {
        version: RECORD_VERSION,
        name: machine.name.clone(),
        inventory: cluster.inventory.to_string_lossy().into_owned(),
        spec: machine.spec.clone(),
        port: None,
        ready: false,
        connected: false,
        host_names: Some(names.clone()),
    };
    lock.create(record, |directory| {
        let keys = ssh::generate_keys(directory, &machine.name)?;
        seed::write(directory, machine, &names, &keys)?;
        disks::create_root(directory, image)
    })
}

/// How [`stop`] ends a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopMode {
    /// The guest shuts down.
    ShutDown,
    /// The guest gets no notice, and loses the data that it has not written to its disks.
    CutPower,
}

/// Stops the selected machines and keeps their disks.
///
/// # Errors
/// Fails if another process is changing the machines, or QEMU does not exit.
pub fn stop(store: &Store, selection: &Selection, mode: StopMode) -> Result<Outcome> {
    let _interrupts = Interrupts::defer();
    let _lock = store.lock()?;
    let mut running = Vec::new();
    for instance in store.instances()? {
        if selection.contains(instance.name()) && instance.is_running()? {
            running.push(instance);
        }
    }
    let progress = Progress::start();
    let result = match mode {
        StopMode::ShutDown => shut_down(running, &progress),
        StopMode::CutPower => cut_power(&running, &progress),
    };
    network::stop_if_unused(store)?;
    if Interrupts::received() { Ok(Outcome::Interrupted) } else { result.map(|()| Outcome::Done) }
}

fn cut_power(running: &[Instance], progress: &Progress) -> Result<()> {
    for instance in running {
        process::quit(&instance.directory)?;
        progress.println(&format!("{}: power cut", instance.name()));
    }
    Ok(())
}

/// Asks running guests to shut down, and cuts the power of those that do not do so in time.
fn shut_down(mut running: Vec<Instance>, progress: &Progress) -> Result<()> {
    let started_at = Instant::now();
    let mut next_press = started_at;
    while !running.is_empty() {
        interrupt::check()?;
        let should_press = Instant::now() >= next_press;
        if should_press {
            next_press += POWER_BUTTON_INTERVAL;
        }
        for instance in std::mem::take(&mut running) {
            let name = instance.name();
            if started_at.elapsed() > SHUTDOWN_TIMEOUT && instance.is_running()? {
                progress.warn(&system_error(format!(
                    "machine `{name}` did not shut down, so its power is cut"
                )));
                process::quit(&instance.directory)?;
            }
            if !instance.is_running()? {
                progress.println(&format!("{name}: stopped"));
                continue;
            }
            progress.set_status(&format!("waiting for {name} to shut down"));
            if should_press
                && let Err(error) =
                    process::execute(&instance.directory, "system_powerdown", &json!({}))
            {
                // The machine may have just stopped. Otherwise the timeout applies.
                tracing::debug!(?error, "cannot press the power button");
            }
            running.push(instance);
        }
        std::thread::sleep(process::POLL_INTERVAL);
    }
    Ok(())
}

//! The run lock: only one run per user may change this host at a time, so that runs cannot
//! conflict.
//!
//! `lock.json` in the state directory lists the processes of the run that holds the lock. There can
//! be several if multiple inventory hosts are the same machine. A process that has exited, was
//! killed or predates the last boot does not hold the lock. Neither does one whose connection has
//! silently died, for example because the controller lost its network: the next run that needs the
//! lock kills it.
//!
//! Processes are identified through `/proc`. If that is unreadable, each process shows that it is
//! alive by binding a socket named after its run.

use crate::calls::abstract_socket_address;
use crate::state_files::store;
use protocol::wire::{LockResponse, OrphanedAgent, RunIdentity};
use rustix::process::Pid;
use serde::{Deserialize, Serialize};
use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Seconds without a heartbeat after which a run is considered dead. It sends one every
/// [`protocol::wire::LOCK_HEARTBEAT_INTERVAL`].
const HEARTBEAT_TIMEOUT_SECS: u64 = 60;
/// Another user's process can neither record heartbeats in this user's file nor be killed by this
/// user, so its hold must end by itself in case its connection has silently died.
const MAX_LOAN_SECS: u64 = 600;

/// A process that holds the lock. Holders are stored in `lock.json`, so the serialised keys cannot
/// change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct LockHolder {
    /// The run that the process belongs to.
    #[serde(rename = "claim")]
    identity: RunIdentity,
    /// The PID.
    #[serde(rename = "process")]
    pid: u32,
    /// The process's start time in ticks since boot, because PIDs are reused.
    #[serde(rename = "began")]
    start_ticks: u64,
    /// The kernel's boot ID; empty if it could not be read.
    #[serde(rename = "boot")]
    boot_id: String,
    /// The time of the run's last heartbeat, in seconds since boot. Older versions send no
    /// heartbeats.
    #[serde(default = "never_expires")]
    #[serde(rename = "heard")]
    last_heartbeat: u64,
    /// The uninterruptible program that keeps the lock held until it finishes, even if its run is
    /// gone or its agent is killed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "doing")]
    running_program: Option<String>,
    /// True for an agent that finishes a request after losing its connection. Unlike an
    /// uninterruptible program, it may be terminated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_orphaned: bool,
    /// The PID of the agent that started that program; 0 for agents themselves.
    #[serde(default)]
    agent: u32,
    /// If the process holds the lock for a suspended agent: until when, in seconds since boot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    lent_until: Option<u64>,
}

/// A process's details from `/proc`.
struct Process {
    parent: u32,
    start_time: u64,
    dead: bool,
}

/// The path of the proc file system.
#[derive(Clone, Copy)]
struct ProcFs<'a>(&'a Path);

const PROC_PATH: &str = "/proc";
/// The environment variable that passes ancestor PIDs to a task's programs if `/proc` is
/// unavailable.
const ANCESTORS_VARIABLE: &str = "ENGINE_AROUND";
/// The sockets that show that this process is alive, one for each run that it serves.
static LIVENESS_SOCKETS: Mutex<Vec<(String, UnixDatagram)>> = Mutex::new(Vec::new());

/// Returns the abstract socket address that shows that a process of a run is alive; it vanishes
/// with the process.
fn liveness_address(run: &str, process: u32) -> io::Result<SocketAddr> {
    abstract_socket_address(format!(
        "engine {} {process}",
        run.chars().take(40).collect::<String>()
    ))
}

/// Binds an abstract socket by which others can see, without `/proc`, that this process is alive
/// and works for `run`.
pub fn bind_liveness_socket(run: &str) {
    let mut sockets = LIVENESS_SOCKETS.lock().unwrap_or_else(PoisonError::into_inner);
    if sockets.iter().all(|(known, _)| known != run) {
        // If binding fails, other processes must rely on `/proc`.
        let socket = liveness_address(run, std::process::id())
            .and_then(|name| UnixDatagram::bind_addr(&name));
        sockets.extend(socket.ok().map(|socket| (run.to_owned(), socket)));
    }
}

fn lock_file_path() -> Option<PathBuf> {
    store::volatile_state_file_path("lock.json")
}

/// Takes the lock for a run until [`release`]. If another run holds it, the answer names that run
/// and any program that it is finishing (`doing`). An error is returned in `trouble`.
pub fn acquire(identity: &RunIdentity) -> LockResponse {
    match lock_file_path()
        .map_or(Ok(None), |file| acquire_in(&file, identity, ProcFs(Path::new(PROC_PATH))))
    {
        Ok(Some(LockHolder { identity: holder_identity, running_program: doing, .. })) => {
            LockResponse {
                holder: Some(holder_identity),
                running_program: doing,
                ..LockResponse::default()
            }
        }
        Ok(None) => LockResponse::default(),
        Err(why) => LockResponse { write_error: Some(why), ..LockResponse::default() },
    }
}

/// Releases this process's hold on the lock.
pub fn release() {
    if let Some(file) = lock_file_path().filter(|file| file.exists()) {
        // A leftover entry is recognised as belonging to a dead process.
        let _ = update_lock_file(&file, |holders| {
            holders.retain(|holder| holder.pid != std::process::id())
        });
    }
}

/// Passes this process's hold to the agent `pid`, until the run starts this user's next agent.
pub fn lend_to(pid: u32) {
    update_if_exists(|holders| {
        for holder in holders.iter_mut().filter(|holder| holder.pid == std::process::id()) {
            // Without a start time, its socket is used. `/proc` may hide other users' processes.
            (holder.pid, holder.start_ticks, holder.last_heartbeat) = (pid, 0, never_expires());
            holder.lent_until = Some(monotonic_secs() + MAX_LOAN_SECS);
        }
    });
}

/// Edits the lock file's entries if it exists, ignoring errors.
fn update_if_exists(update: impl FnOnce(&mut Vec<LockHolder>)) {
    if let Some(file) = lock_file_path().filter(|file| file.exists()) {
        // If the file is not writable, the lock could not have been taken either.
        let _ = update_lock_file(&file, update);
    }
}

/// Refreshes the time of this process's last heartbeat in the lock file.
pub fn record_heartbeat() {
    update_if_exists(|holders| {
        holders
            .iter_mut()
            .filter(|holder| holder.pid == std::process::id())
            .for_each(|holder| holder.last_heartbeat = monotonic_secs())
    });
}

/// Marks this process's lock entry as exempt from the heartbeat timeout, so that it can finish its
/// work although its controller is gone.
pub fn disable_heartbeat_timeout() {
    let own_pid = std::process::id();
    update_if_exists(|holders| {
        let running_program = holders
            .iter()
            .find(|holder| holder.pid != own_pid && holder.agent == own_pid)
            .and_then(|holder| holder.running_program.clone());
        for holder in holders.iter_mut().filter(|holder| holder.pid == own_pid) {
            (holder.last_heartbeat, holder.running_program) =
                (never_expires(), running_program.clone());
        }
    });
}

/// Keeps the lock while this process finishes `program` without a controller.
pub fn hold_as_orphan(program: &str) {
    update_if_exists(|holders| {
        for holder in holders.iter_mut().filter(|holder| holder.pid == std::process::id()) {
            (holder.last_heartbeat, holder.is_orphaned) = (never_expires(), true);
            holder.running_program = Some(program.to_owned());
        }
    });
}

/// Returns the agent that holds the lock only to finish a program which may be terminated.
pub fn orphaned_holder() -> Option<OrphanedAgent> {
    let (processes, mut found) = (ProcFs(Path::new(PROC_PATH)), None);
    update_if_exists(|holders| {
        let is_uninterruptible =
            |agent: &LockHolder| holders.iter().any(|it| it.agent == agent.pid);
        found = holders.iter().filter(|holder| !is_uninterruptible(holder)).find_map(|holder| {
            // An agent does not notice a connection that has died silently.
            let program = if holder.is_orphaned {
                holder.running_program.clone()
            } else if has_missed_heartbeats(holder) {
                processes.live_child(holder.pid).and_then(|child| processes.name_of(child))
            } else {
                None
            };
            Some(OrphanedAgent { pid: holder.pid, program: program? })
        });
    });
    found
}

fn has_missed_heartbeats(holder: &LockHolder) -> bool {
    monotonic_secs().saturating_sub(holder.last_heartbeat) > HEARTBEAT_TIMEOUT_SECS
}

/// Adds the child process `id`, which must not be interrupted, to the lock file, so that it holds
/// the lock even if this agent is killed.
pub(crate) fn add_child_holder(id: u32, program: &str) {
    let own_pid = std::process::id();
    update_if_exists(|holders| {
        if let Some(holder) = holders.iter().find(|holder| holder.pid == own_pid).cloned() {
            let start_time = process_start_time(id).unwrap_or_default();
            holders.push(LockHolder {
                pid: id,
                start_ticks: start_time,
                last_heartbeat: never_expires(),
                running_program: Some(program.to_owned()),
                is_orphaned: false,
                agent: own_pid,
                ..holder
            });
        }
    });
}

/// Removes the child process `id`, which has exited, from the lock file.
pub(crate) fn remove_child_holder(id: u32) {
    update_if_exists(|holders| holders.retain(|holder| holder.pid != id));
}

/// Returns the heartbeat time that never expires.
fn never_expires() -> u64 {
    u64::MAX
}

/// Returns the seconds since boot, excluding time spent suspended.
pub(crate) fn monotonic_secs() -> u64 {
    rustix::time::clock_gettime(rustix::time::ClockId::Monotonic).tv_sec.unsigned_abs()
}

/// Kills a lock holder whose last heartbeat is over `HEARTBEAT_TIMEOUT_SECS` seconds old, and
/// returns true if it did. A holder with a running child is spared, because its controller may only
/// be suspended.
fn kill_if_stale(holder: &LockHolder, processes: ProcFs<'_>) -> bool {
    let stale_pid = to_pid(holder.pid)
        .filter(|_| holder.pid != std::process::id() && has_missed_heartbeats(holder));
    let stale_pid =
        stale_pid.filter(|_| processes.is_readable() && processes.live_child(holder.pid).is_none());
    stale_pid
        .is_some_and(|id| rustix::process::kill_process(id, rustix::process::Signal::KILL).is_ok())
}

/// Takes the lock in `file` for a run, after dropping dead and stale holders. Returns the entry of
/// another run that holds it, or `None` on success.
fn acquire_in(
    file: &Path,
    identity: &RunIdentity,
    processes: ProcFs<'_>,
) -> Result<Option<LockHolder>, String> {
    let own_pid = std::process::id();
    let boot_id = boot_id();
    let mut blocker = None;
    bind_liveness_socket(&identity.run);
    update_lock_file(file, |holders| {
        // Either process may have been unable to read the boot ID.
        holders.retain(|holder| {
            (holder.boot_id == boot_id || holder.boot_id.is_empty() || boot_id.is_empty())
                && processes.is_alive(holder)
                && holder
                    .lent_until
                    .is_none_or(|end| monotonic_secs() < end && holder.identity.run != identity.run)
        });
        // A task may apply playbooks itself. A nested run does not wait for the outer one.
        let ancestor_ids = processes.ancestors_of(own_pid);
        let is_same_run = |holder: &&LockHolder| {
            (&holder.identity.run, &holder.identity.by) == (&identity.run, &identity.by)
                || ancestor_ids.contains(&holder.pid)
        };
        holders.retain(|holder| is_same_run(&holder) || !kill_if_stale(holder, processes));
        blocker = holders.iter().find(|holder| !is_same_run(holder)).cloned();
        if blocker.is_none() && !holders.iter().any(|holder| holder.pid == own_pid) {
            let start_time = processes.find(own_pid).map_or(0, |process| process.start_time);
            holders.push(LockHolder {
                identity: identity.clone(),
                pid: own_pid,
                start_ticks: start_time,
                boot_id,
                last_heartbeat: monotonic_secs(),
                running_program: None,
                is_orphaned: false,
                agent: 0,
                lent_until: None,
            });
        }
    })?;
    Ok(blocker)
}

fn update_lock_file(file: &Path, update: impl FnOnce(&mut Vec<LockHolder>)) -> Result<(), String> {
    store::edit_volatile(file, update, Vec::is_empty)
}

/// Returns the kernel's boot id; empty if it cannot be read.
pub(crate) fn boot_id() -> String {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id")
        .map(|id| id.trim().to_owned())
        .unwrap_or_default()
}

/// Converts a process id to a `Pid`; `None` if it is out of range.
fn to_pid(id: u32) -> Option<Pid> {
    i32::try_from(id).ok().and_then(Pid::from_raw)
}

impl ProcFs<'_> {
    /// Reads a process's state, parent and start time: fields 3, 4 and 22 of `/proc/PID/stat`
    /// (proc(5)). They follow the name, which may contain any character.
    fn find(self, id: u32) -> Option<Process> {
        let stat = std::fs::read_to_string(self.0.join(id.to_string()).join("stat")).ok()?;
        let fields: Vec<&str> = stat.get(stat.rfind(')')? + 1..)?.split_whitespace().collect();
        Some(Process {
            parent: fields.get(1)?.parse().ok()?,
            start_time: fields.get(19)?.parse().ok()?,
            dead: matches!(fields.first(), Some(&("Z" | "X"))),
        })
    }

    /// Returns true if `/proc` is readable and shows this process.
    fn is_readable(self) -> bool {
        self.find(std::process::id()).is_some()
    }

    /// Returns true if the process of a lock entry is still alive. Its start time must match,
    /// because PIDs are reused.
    fn is_alive(self, holder: &LockHolder) -> bool {
        match self.find(holder.pid) {
            Some(now) if holder.start_ticks != 0 => {
                !now.dead && now.start_time == holder.start_ticks
            }
            None if holder.start_ticks != 0 && self.is_readable() => false,
            // A program that must not be interrupted was started in its own session.
            _ if holder.agent != 0 => {
                to_pid(holder.pid).is_some_and(|id| rustix::process::getsid(Some(id)) == Ok(id))
            }
            _ => {
                let connect = |name| UnixDatagram::unbound()?.connect_addr(&name);
                liveness_address(&holder.identity.run, holder.pid).and_then(connect).is_ok()
            }
        }
    }

    /// Returns a live child of the process.
    fn live_child(self, id: u32) -> Option<u32> {
        let all = std::fs::read_dir(self.0).into_iter().flatten().flatten();
        let mut ids = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        ids.find(|other| self.find(*other).is_some_and(|other| other.parent == id && !other.dead))
    }

    /// Returns the name of a process. Its arguments may be secret.
    fn name_of(self, id: u32) -> Option<String> {
        let name = std::fs::read_to_string(self.0.join(id.to_string()).join("comm")).ok()?;
        Some(name.trim_end().to_owned())
    }

    /// Returns the ancestors of a process, parent first; without `/proc`, those that the variable
    /// `ANCESTORS_VARIABLE` lists.
    fn ancestors_of(self, id: u32) -> Vec<u32> {
        if !self.is_readable() {
            let inherited = std::env::var(ANCESTORS_VARIABLE).unwrap_or_default();
            return inherited.split(',').filter_map(|id| id.parse().ok()).collect();
        }
        let parent =
            |id: &u32| self.find(*id).map(|process| process.parent).filter(|parent| *parent > 0);
        std::iter::successors(parent(&id), parent).collect()
    }
}

/// Returns a process's start time in ticks since boot; `None` if it has exited.
pub(crate) fn process_start_time(id: u32) -> Option<u64> {
    ProcFs(Path::new(PROC_PATH))
        .find(id)
        .filter(|process| !process.dead)
        .map(|process| process.start_time)
}

pub(crate) fn ancestor_pids(id: u32) -> Vec<u32> {
    ProcFs(Path::new(PROC_PATH)).ancestors_of(id)
}

/// Returns the environment variable that lists this process and its ancestors for a task's
/// programs; `None` if they can read `/proc` instead.
pub(crate) fn ancestor_processes_variable() -> Option<(&'static str, String)> {
    let (own_pid, processes) = (std::process::id(), ProcFs(Path::new(PROC_PATH)));
    let all = || {
        std::iter::once(own_pid)
            .chain(processes.ancestors_of(own_pid))
            .map(|id| id.to_string())
            .collect::<Vec<_>>()
    };
    (!processes.is_readable()).then(|| (ANCESTORS_VARIABLE, all().join(",")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(run: &str) -> RunIdentity {
        RunIdentity {
            run: run.into(),
            project: "shop".into(),
            by: "me@here".into(),
            since: "now".into(),
        }
    }

    fn held(run: &str, pid: u32, start_time: u64, boot: &str) -> LockHolder {
        LockHolder {
            identity: claim(run),
            pid,
            start_ticks: start_time,
            boot_id: boot.into(),
            last_heartbeat: monotonic_secs(),
            running_program: None,
            agent: 0,
            lent_until: None,
            is_orphaned: false,
        }
    }

    fn acquire_in(file: &Path, claim: &RunIdentity) -> Result<Option<RunIdentity>, String> {
        super::acquire_in(file, claim, ProcFs(Path::new(PROC_PATH)))
            .map(|held| held.map(|held| held.identity))
    }

    fn process(id: u32) -> Option<Process> {
        ProcFs(Path::new(PROC_PATH)).find(id)
    }

    fn works(id: u32) -> bool {
        ProcFs(Path::new(PROC_PATH)).live_child(id).is_some()
    }

    fn child_of(id: u32) -> rustix::process::Pid {
        let all = std::fs::read_dir("/proc").expect("there").flatten();
        let mut ids = all.filter_map(|entry| entry.file_name().to_str()?.parse::<i32>().ok());
        let child =
            ids.find(|other| process(other.unsigned_abs()).is_some_and(|other| other.parent == id));
        child.and_then(rustix::process::Pid::from_raw).expect("a child")
    }

    #[test]
    fn lock_is_exclusive_and_dead_runs_hold_nothing() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("engine/lock.json");
        assert_eq!(acquire_in(&file, &claim("one")), Ok(None));
        assert_eq!(acquire_in(&file, &claim("one")), Ok(None), "another agent of the same run");
        assert_eq!(acquire_in(&file, &claim("two")), Ok(Some(claim("one"))));
        let mut child = std::process::Command::new("sleep").arg("60").spawn().expect("a process");
        let start_time = |id| process(id).expect("it runs").start_time;
        let write = |held: &LockHolder| {
            std::fs::write(&file, serde_json::to_string(&[held]).expect("json")).expect("written")
        };
        let alive = held("other", child.id(), start_time(child.id()), &boot_id());
        write(&alive);
        assert_eq!(acquire_in(&file, &claim("two")), Ok(Some(claim("other"))));
        for gone in [
            LockHolder { boot_id: "another".into(), ..alive.clone() },
            LockHolder { start_ticks: alive.start_ticks + 1, ..alive.clone() },
        ] {
            write(&gone);
            assert_eq!(acquire_in(&file, &claim("two")), Ok(None), "{gone:?}");
        }
        let mut busy = std::process::Command::new("sh")
            .args(["-c", "sleep 60 & wait"])
            .spawn()
            .expect("a process");
        while !works(busy.id()) {
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        write(&LockHolder {
            last_heartbeat: 0,
            ..held("busy", busy.id(), start_time(busy.id()), &boot_id())
        });
        assert_eq!(
            acquire_in(&file, &claim("two")),
            Ok(Some(claim("busy"))),
            "its run may only sleep"
        );
        rustix::process::kill_process(child_of(busy.id()), rustix::process::Signal::KILL)
            .expect("there");
        busy.wait().expect("ended");
        write(&LockHolder { last_heartbeat: 0, ..alive.clone() });
        assert_eq!(
            acquire_in(&file, &claim("two")),
            Ok(None),
            "its run is gone, though it does not know"
        );
        child.wait().expect("ended");
        write(&alive);
        assert_eq!(acquire_in(&file, &claim("two")), Ok(None), "its process was killed");
        let around = ancestor_pids(std::process::id())[0];
        write(&held("outer", around, start_time(around), &boot_id()));
        assert_eq!(acquire_in(&file, &claim("inner")), Ok(None), "a run within the run");
    }

    #[test]
    fn runs_detect_each_other_without_process_information() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("engine/lock.json");
        let nothing = ProcFs(dir.path());
        let acquire_in = |run: &str| {
            super::acquire_in(&file, &claim(run), nothing)
                .map(|held| held.map(|held| held.identity))
        };
        let write = |held: &LockHolder| {
            std::fs::write(&file, serde_json::to_string(&[held]).expect("json")).expect("written")
        };
        assert_eq!(acquire_in("one"), Ok(None));
        let all: Vec<LockHolder> = store::read(&file).expect("written");
        assert_eq!((all.len(), all[0].start_ticks), (1, 0), "when it began is not known");

        let mut other = std::process::Command::new("sleep").arg("60").spawn().expect("a process");
        let held = |start_time| held("other", other.id(), start_time, &boot_id());
        let socket =
            UnixDatagram::bind_addr(&liveness_address("other", other.id()).expect("a name"))
                .expect("free");
        for start_time in [0, process(other.id()).expect("it runs").start_time] {
            write(&held(start_time));
            assert_eq!(
                acquire_in("two"),
                Ok(Some(claim("other"))),
                "whether or not it could read when it began"
            );
        }
        write(&LockHolder { last_heartbeat: 0, ..held(0) });
        assert_eq!(
            acquire_in("two"),
            Ok(Some(claim("other"))),
            "what it does is not known, so it is not ended"
        );
        drop(socket);
        write(&held(0));
        assert_eq!(acquire_in("two"), Ok(None), "it is gone, and its number may be another's");
        other.kill().expect("it runs");
        other.wait().expect("ended");
    }
}

//! Reloads a manager's unit files if something may have changed since its last reload.
//!
//! A reload runs every generator and reads every unit. That takes a tenth of a second of CPU time,
//! more than the rest of starting a service. So the system manager is asked when its last reload
//! began (`UnitsLoadTimestampMonotonic`, systemd 250), and the reload is skipped if nothing that it
//! or its generators read is newer. If in doubt, it is reloaded.

use super::{Command, DesiredUnit, KIND, Scope, Unit, Units, dbus};
use crate::calls::device_of;
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, Stat, statat};
use std::ffi::CStr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Generator inputs and unit files, in addition to the manager's own `UnitPath`.
const INPUT_PATHS: [&str; 8] = [
    "/etc",
    "/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/usr/lib/systemd/system-generators",
    "/usr/local/lib/systemd",
    "/run/containers/systemd",
    "/usr/share/containers/systemd",
    "/boot/loader",
];
/// Large directories of certificates and program links, which no generator reads.
const IGNORED_PATHS: [&str; 3] = ["/etc/alternatives", "/etc/pki", "/etc/ssl"];
/// Paths that the manager and its generators write.
const GENERATED_PATHS: [&str; 2] = ["/run/systemd/generator", "/run/systemd/transient"];
/// Checking more entries than this takes as long as a reload.
const MAX_ENTRIES: usize = 20_000;
/// The manager properties to query. The first two are used for facts.
const MANAGER_PROPERTIES: [&str; 5] =
    ["Version", "Features", "UnitsLoadTimestamp", "UnitsLoadTimestampMonotonic", "UnitPath"];
/// The resolution of file timestamps in seconds: one tick of the kernel's clock.
const TICK_SECS: f64 = 0.012;

/// The cached properties of the systemd manager.
#[derive(Clone)]
struct CachedManagerProperties(Option<Unit>);

impl Units<'_> {
    /// Runs `daemon-reload`, unless nothing that systemd reads has changed since the last one. No
    /// change is recorded, as the host's state stays the same.
    pub fn daemon_reload_if_needed(&mut self) -> Result<(), ModuleError> {
        if self.is_reload_unnecessary()? { Ok(()) } else { self.force_daemon_reload() }
    }

    /// Runs `daemon-reload` if needed before a unit is converged, first enabling the unit if it is
    /// disabled and is to be enabled.
    ///
    /// Enabling normally ends with its own reload, so this avoids reloading twice. The reload
    /// starts one tick after the links are created, so that the next check sees them as already
    /// loaded.
    pub fn daemon_reload_for_unit(
        &mut self,
        name: &str,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        if self.is_reload_unnecessary()? {
            return Ok(());
        }
        let is_plain_enable =
            desired.enabled == Some(true) && desired.masked.is_none() && !desired.force;
        // `is-enabled` reads the files, not the manager's loaded state.
        if self.host.is_live()
            && is_plain_enable
            && self.query_systemctl(&["is-enabled", name])?.stdout_text().trim() == "disabled"
        {
            self.host.record_change(
                Change::new(Action::Update, KIND, name).field("enabled", false, true),
            );
            self.run_systemctl_checked(
                &["enable", "--no-reload", name],
                &format!("cannot enable {name}"),
            )?;
            std::thread::sleep(Duration::from_secs_f64(TICK_SECS));
        }
        self.force_daemon_reload()
    }

    /// Runs `systemctl daemon-reload` unconditionally, except in a plan.
    pub(super) fn force_daemon_reload(&mut self) -> Result<(), ModuleError> {
        // The global scope has no manager.
        if self.scope == Scope::Global {
            return Ok(());
        }
        self.run_systemctl_checked(&["daemon-reload"], "cannot reload the manager's unit files")
    }

    /// Returns true if this is the system manager, and nothing that it reads has changed since its
    /// last reload began.
    fn is_reload_unnecessary(&mut self) -> Result<bool, ModuleError> {
        if !self.host.is_live() || self.scope != Scope::System {
            return Ok(false);
        }
        // The cached time is either still correct or errs towards a reload, so query again before
        // reloading.
        let cached_manager = self
            .host
            .memory
            .agent
            .get::<CachedManagerProperties>()
            .cloned()
            .and_then(|CachedManagerProperties(manager)| manager);
        Ok(cached_manager.is_some_and(|manager| is_unchanged_since_reload(&manager))
            || self.query_manager()?.is_some_and(|manager| is_unchanged_since_reload(&manager)))
    }

    /// Queries and caches the system manager's properties in `MANAGER_PROPERTIES`, such as its
    /// version and last reload time. Returns `None` if no manager is running or it is too old to
    /// report them.
    pub(crate) fn query_manager(&mut self) -> Result<Option<Unit>, ModuleError> {
        let manager = match dbus::read_properties(
            dbus::MANAGER_OBJECT_PATH,
            "Manager",
            &MANAGER_PROPERTIES,
        ) {
            Ok(mut manager) => {
                // D-Bus returns microseconds; `systemctl` prints seconds.
                let reload_time =
                    manager.property("UnitsLoadTimestamp").parse::<u64>().unwrap_or_default();
                manager
                    .properties
                    .insert("UnitsLoadTimestamp".into(), format!("@{}", reload_time as f64 / 1e6));
                manager
            }
            Err(_) => self.query_with_systemctl()?,
        };
        let manager = Some(manager).filter(|manager| !manager.property("Version").is_empty());
        self.host.memory.agent.set(CachedManagerProperties(manager.clone()));
        Ok(manager)
    }

    /// Reads the manager's properties in `MANAGER_PROPERTIES` with `systemctl show`; empty if that
    /// fails.
    fn query_with_systemctl(&mut self) -> Result<Unit, ModuleError> {
        let mut command = Command::new(["systemctl", "show", "--timestamp=unix"]);
        command.argv.extend(MANAGER_PROPERTIES.iter().map(|name| format!("--property={name}")));
        command.environment.push(("LC_ALL".into(), "C".into()));
        let output = self.host.query(&command)?;
        Ok(if output.success() { Unit::parse(&output.stdout_text()) } else { Unit::default() })
    }
}

/// Returns true if nothing that a manager reads has changed since its last reload began.
fn is_unchanged_since_reload(manager: &Unit) -> bool {
    let Some(reload_time) = last_reload_time(manager) else { return false };
    let input_paths = manager
        .property("UnitPath")
        .split_whitespace()
        .map(Path::new)
        .chain(INPUT_PATHS.iter().map(Path::new));
    // Many of these are identical or nested: `/lib/systemd` is `/usr/lib/systemd`.
    let mut directories: Vec<PathBuf> = input_paths
        .filter(|directory| !is_generated(directory))
        .filter_map(|directory| directory.canonicalize().ok())
        .collect();
    directories.sort();
    directories.dedup_by(|directory, before| directory.starts_with(before));
    let proc_device = Path::new("/proc").metadata().map_or(0, |proc| proc.dev());
    let skipped_directories = IGNORED_PATHS
        .iter()
        .filter_map(|directory| Path::new(directory).metadata().ok())
        .map(|directory| (directory.dev(), directory.ino()))
        .collect();
    let mut search = ChangeSearch {
        cutoff: reload_time - TICK_SECS,
        proc_device,
        skipped_directories,
        entries_left: MAX_ENTRIES,
    };
    directories.iter().all(|directory| search.is_older(directory))
}

/// Returns true if the manager or its generators write to this path.
fn is_generated(path: &Path) -> bool {
    GENERATED_PATHS
        .iter()
        .any(|prefix| path.as_os_str().as_encoded_bytes().starts_with(prefix.as_bytes()))
}

/// Returns the Unix time at which the manager's last reload began; `None` if it is not reported, or
/// the clock has been set since.
///
/// A clock adjustment of under a second is indistinguishable from a timestamp in whole seconds, so
/// the earlier time is used.
fn last_reload_time(manager: &Unit) -> Option<f64> {
    let since_boot = Duration::from_micros(
        manager.property("UnitsLoadTimestampMonotonic").parse().ok().filter(|&at| at > 0)?,
    );
    let reported_time: f64 =
        manager.property("UnitsLoadTimestamp").strip_prefix('@')?.parse().ok()?;
    let clock = |id| {
        let t = rustix::time::clock_gettime(id);
        t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
    };
    let age = clock(rustix::time::ClockId::Monotonic) - since_boot.as_secs_f64();
    let reload_time = clock(rustix::time::ClockId::Realtime) - age;
    (reported_time - 0.1..reported_time + 1.1)
        .contains(&reload_time)
        .then_some(reload_time.min(reported_time))
}

/// A search for files that changed since a given time.
struct ChangeSearch {
    cutoff: f64,
    /// The device of `/proc`. Its files are generated on access and are not configuration, but
    /// `/etc/mtab` links there.
    proc_device: u64,
    /// The device and inode numbers of the directories to skip.
    skipped_directories: Vec<(u64, u64)>,
    /// The number of entries that may still be checked.
    entries_left: usize,
}

impl ChangeSearch {
    /// Returns true if a directory and everything below it was last changed before `self.cutoff`.
    /// Links are followed.
    fn is_older(&mut self, directory: &Path) -> bool {
        let Ok(opened) = open_directory(CWD, directory) else { return false };
        rustix::fs::fstat(&opened).is_ok_and(|stat| ctime(&stat) < self.cutoff)
            && self.are_entries_older(opened, 0)
    }

    /// Returns true if everything in an open directory, recursively, was last changed before
    /// `self.cutoff`.
    fn are_entries_older(&mut self, directory: OwnedFd, depth: u32) -> bool {
        let Ok(mut listing) = Dir::new(directory) else { return false };
        let entries = listing.by_ref().filter(|entry| {
            !entry.as_ref().is_ok_and(|entry| [c".", c".."].contains(&entry.file_name()))
        });
        let (Ok(entries), Ok(directory)) =
            (entries.take(self.entries_left + 1).collect::<Result<Vec<_>, _>>(), listing.fd())
        else {
            return false;
        };
        entries.iter().all(|entry| self.is_entry_older(directory, entry.file_name(), depth + 1))
    }

    /// Returns true if a directory entry or its link target, and everything below it, was last
    /// changed before `self.cutoff`. Returns false if the search limits are hit. It takes an open
    /// directory so that paths are not resolved from the root each time.
    ///
    /// A link's own time is ignored: a link can only be replaced, which changes its directory.
    fn is_entry_older(&mut self, directory: BorrowedFd<'_>, name: &CStr, depth: u32) -> bool {
        if self.entries_left == 0 || depth > 12 {
            return false;
        }
        self.entries_left -= 1;
        // For a dangling link, or one to `/dev/null`, only the link itself matters.
        let Ok(target) = statat(directory, name, AtFlags::empty()) else { return true };
        match FileType::from_raw_mode(target.st_mode) {
            _ if device_of(&target) == self.proc_device => true,
            FileType::Directory
                if self.skipped_directories.contains(&(device_of(&target), target.st_ino)) =>
            {
                true
            }
            FileType::Directory if only_names_matter(name.to_bytes()) => {
                ctime(&target) < self.cutoff
            }
            FileType::RegularFile => ctime(&target) < self.cutoff,
            FileType::Directory => {
                ctime(&target) < self.cutoff
                    && open_directory(directory, name)
                        .is_ok_and(|opened| self.are_entries_older(opened, depth))
            }
            _ => true,
        }
    }
}

/// Returns true for a directory of links of which only the names are read, so that its own time is
/// sufficient: the dependencies of a unit (systemd.unit(5)), and the scripts of a runlevel
/// (systemd-sysv-generator(8)).
fn only_names_matter(directory: &[u8]) -> bool {
    let is_runlevel = matches!(directory, [b'r', b'c', b'0'..=b'6' | b'S', b'.', b'd']);
    is_runlevel
        || [".wants", ".requires", ".upholds"]
            .iter()
            .any(|suffix| directory.ends_with(suffix.as_bytes()))
}

fn open_directory(
    directory: impl AsFd,
    name: impl rustix::path::Arg,
) -> rustix::io::Result<OwnedFd> {
    rustix::fs::openat(
        directory,
        name,
        OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC,
        Mode::empty(),
    )
}

/// Returns the ctime in seconds since 1970, which no program can set.
fn ctime(stat: &Stat) -> f64 {
    stat.st_ctime as f64 + stat.st_ctime_nsec as f64 / 1e9
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now() -> f64 {
        let t = rustix::time::clock_gettime(rustix::time::ClockId::Realtime);
        t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
    }

    #[test]
    fn what_changed_below_a_folder_is_seen() {
        let dir = tempfile::tempdir().unwrap();
        let (units, elsewhere) = (dir.path().join("units"), dir.path().join("elsewhere"));
        std::fs::create_dir_all(units.join("a.service.d")).unwrap();
        std::fs::create_dir(&elsewhere).unwrap();
        std::os::unix::fs::symlink(&elsewhere, units.join("b.service.d")).unwrap();
        std::os::unix::fs::symlink(dir.path().join("nowhere"), units.join("c.service")).unwrap();
        // Use a new process, whose `/proc` entries have not been accessed yet.
        let mut other = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let pause = || std::thread::sleep(Duration::from_millis(30));
        let proc_device = Path::new("/proc").metadata().unwrap().dev();
        let look = |cutoff, entries_left| {
            ChangeSearch { cutoff, proc_device, skipped_directories: Vec::new(), entries_left }
                .is_older(&units)
        };
        let unchanged = |time| look(time, 100);
        pause();
        let start = now();
        assert!(unchanged(start - TICK_SECS));
        let mounts = format!("/proc/{}/mounts", other.id());
        std::os::unix::fs::symlink(mounts, units.join("mtab")).unwrap();
        pause();
        let start = now();
        assert!(unchanged(start - TICK_SECS), "the kernel's own");
        other.kill().unwrap();
        other.wait().unwrap();
        assert!(!look(start, 2), "too many to look at");
        pause();
        std::fs::write(elsewhere.join("x.conf"), "").unwrap();
        assert!(!unchanged(start), "a file behind a link");
        pause();
        let start = now();
        assert!(unchanged(start - TICK_SECS));
        pause();
        std::fs::remove_file(units.join("c.service")).unwrap();
        assert!(!unchanged(start), "something is gone");
        pause();
        let start = now();
        assert!(unchanged(start - TICK_SECS));
        pause();
        std::os::unix::fs::symlink("/dev/null", dir.path().join("new")).unwrap();
        std::fs::rename(dir.path().join("new"), units.join("a.service.d/masked.conf")).unwrap();
        assert!(!unchanged(start), "a link to something old has come");
        std::fs::create_dir(units.join("b.target.wants")).unwrap();
        pause();
        let start = now();
        assert!(unchanged(start - TICK_SECS));
        pause();
        std::os::unix::fs::symlink("../a.service", units.join("b.target.wants/a.service")).unwrap();
        assert!(!unchanged(start), "a unit is enabled");
    }

    #[test]
    fn clock_changes_are_not_trusted() {
        let uptime = {
            let t = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
            t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
        };
        let manager = |reported: f64| {
            let text = format!(
                "UnitsLoadTimestamp=@{reported}\nUnitsLoadTimestampMonotonic={}",
                ((uptime - 0.01) * 1e6) as u64
            );
            last_reload_time(&Unit::parse(&text))
        };
        assert!(manager(now() - 0.01).is_some_and(|read| (0.01..0.5).contains(&(now() - read))));
        let earlier = now() - 0.5;
        assert_eq!(
            manager(earlier),
            Some(earlier),
            "told in whole seconds, or the clock was set by half of one"
        );
        assert_eq!(manager(now() - 60.0), None);
        assert_eq!(manager(now() + 60.0), None);
        assert_eq!(
            last_reload_time(&Unit::parse("UnitsLoadTimestampMonotonic=0")),
            None,
            "an older systemd"
        );
    }
}

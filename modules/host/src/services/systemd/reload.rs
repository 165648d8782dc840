//! Lets a manager read its unit files again, where something may have changed since it last did.
//!
//! A reload runs every generator and reads every unit: a tenth of a second of processor time, more than all else that starting a
//! service takes. So the system's manager is asked when it last began one (`UnitsLoadTimestampMonotonic`, systemd 250), and left
//! alone if nothing that it or its generators read is newer. Whatever is in doubt leads to a reload.

use super::{Command, DesiredUnit, KIND, Scope, Unit, Units, bus};
use crate::calls::device_of;
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, Stat, statat};
use std::ffi::CStr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// What generators read, and unit files, besides the manager's own list of folders.
const READ: [&str; 8] = [
    "/etc",
    "/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/usr/lib/systemd/system-generators",
    "/usr/local/lib/systemd",
    "/run/containers/systemd",
    "/usr/share/containers/systemd",
    "/boot/loader",
];
/// Many certificates and links to programs, which are no generator's business.
const ASIDE: [&str; 3] = ["/etc/alternatives", "/etc/pki", "/etc/ssl"];
/// Written by the manager itself and its generators.
const WRITTEN: [&str; 2] = ["/run/systemd/generator", "/run/systemd/transient"];
/// More entries than this take as long to look at as a reload.
const MOST: usize = 20_000;
/// What the manager is asked of itself: facts tell the first two.
const ASKED: [&str; 5] = ["Version", "Features", "UnitsLoadTimestamp", "UnitsLoadTimestampMonotonic", "UnitPath"];
/// A file's time is that of the last tick of the kernel's clock.
const TICK: f64 = 0.012;

/// What systemd last said of itself.
#[derive(Clone)]
struct Manager(Option<Unit>);

impl Units<'_> {
    /// Runs `daemon-reload`, unless nothing that systemd reads has changed since the last one. No change is recorded, as the host's state
    /// stays the same.
    pub fn reload_manager(&mut self) -> Result<(), ModuleError> {
        if self.is_up_to_date()? { Ok(()) } else { self.read_anew() }
    }

    /// Runs `daemon-reload` if needed before a unit is converged, first enabling the unit if it is disabled and is to be enabled.
    ///
    /// Enabling ends with the same: a unit that is to be enabled is not read twice. The reload comes a tick after the links, so that
    /// the next look at them tells that they have been read.
    pub fn reload_manager_for(&mut self, name: &str, desired: &DesiredUnit) -> Result<(), ModuleError> {
        if self.is_up_to_date()? {
            return Ok(());
        }
        let plainly = desired.enabled == Some(true) && desired.masked.is_none() && !desired.force;
        // What `is-enabled` says comes from the files, not from what the manager has read.
        if self.host.is_live() && plainly && self.systemctl(&["is-enabled", name])?.text().trim() == "disabled" {
            self.host.record(Change::new(Action::Update, KIND, name).field("enabled", false, true));
            self.act(&["enable", "--no-reload", name], &format!("cannot enable {name}"))?;
            std::thread::sleep(Duration::from_secs_f64(TICK));
        }
        self.read_anew()
    }

    /// Runs `systemctl daemon-reload` unconditionally, except in a plan.
    pub(super) fn read_anew(&mut self) -> Result<(), ModuleError> {
        self.act(&["daemon-reload"], "cannot reload the manager's unit files")
    }

    /// Whether the manager is the system's, and nothing that it reads changed since it last began to read.
    fn is_up_to_date(&mut self) -> Result<bool, ModuleError> {
        if !self.host.is_live() || self.scope != Scope::System {
            return Ok(false);
        }
        // What was heard of it earlier in this run is true still, or errs towards a reload: ask again before that.
        let heard = self.host.kept.get::<Manager>().cloned().and_then(|Manager(manager)| manager);
        Ok(heard.is_some_and(|manager| has_read_all(&manager)) || self.ask_manager()?.is_some_and(|manager| has_read_all(&manager)))
    }

    /// Queries and caches the system manager's properties in `ASKED`, such as its version and last reload time. Returns `None` if none runs
    /// or it is too old to tell.
    pub fn ask_manager(&mut self) -> Result<Option<Unit>, ModuleError> {
        let manager = match bus::ask(bus::MANAGER, "Manager", &ASKED) {
            Ok(mut manager) => {
                // In microseconds; `systemctl` says it in seconds.
                let read = manager.property("UnitsLoadTimestamp").parse::<u64>().unwrap_or_default();
                manager.properties.insert("UnitsLoadTimestamp".into(), format!("@{}", read as f64 / 1e6));
                manager
            }
            Err(_) => self.ask_by_systemctl()?,
        };
        let manager = Some(manager).filter(|manager| !manager.property("Version").is_empty());
        self.host.kept.set(Manager(manager.clone()));
        Ok(manager)
    }

    /// Reads the manager's properties in `ASKED` with `systemctl show`; empty if that fails.
    fn ask_by_systemctl(&mut self) -> Result<Unit, ModuleError> {
        let mut command = Command::new(["systemctl", "show", "--timestamp=unix"]);
        command.argv.extend(ASKED.iter().map(|name| format!("--property={name}")));
        command.environment.push(("LC_ALL".into(), "C".into()));
        let output = self.host.query(&command)?;
        Ok(if output.success() { Unit::parse(&output.text()) } else { Unit::default() })
    }
}

/// Whether nothing that a manager reads changed since it last began to read.
fn has_read_all(manager: &Unit) -> bool {
    let Some(read) = last_read(manager) else { return false };
    let named = manager.property("UnitPath").split_whitespace().map(Path::new).chain(READ.iter().map(Path::new));
    // Many of them are the same, or within each other: `/lib/systemd` is `/usr/lib/systemd`.
    let mut folders: Vec<PathBuf> = named.filter(|folder| !is_written(folder)).filter_map(|folder| folder.canonicalize().ok()).collect();
    folders.sort();
    folders.dedup_by(|folder, before| folder.starts_with(before));
    let shown = Path::new("/proc").metadata().map_or(0, |proc| proc.dev());
    let aside = ASIDE.iter().filter_map(|folder| Path::new(folder).metadata().ok()).map(|folder| (folder.dev(), folder.ino())).collect();
    let mut look = Look { time: read - TICK, shown, aside, left: MOST };
    folders.iter().all(|folder| look.is_older(folder))
}

/// Whether the manager and its generators write there themselves.
fn is_written(path: &Path) -> bool {
    WRITTEN.iter().any(|own| path.as_os_str().as_encoded_bytes().starts_with(own.as_bytes()))
}

/// When the manager last began to read, in seconds of this host's clock; `None` if it does not say, or the clock was set since.
///
/// A clock that was set by less than a second cannot be told from one that is only told in whole seconds, so the earlier time counts.
fn last_read(manager: &Unit) -> Option<f64> {
    let since_boot = Duration::from_micros(manager.property("UnitsLoadTimestampMonotonic").parse().ok().filter(|&at| at > 0)?);
    let told: f64 = manager.property("UnitsLoadTimestamp").strip_prefix('@')?.parse().ok()?;
    let clock = |id| {
        let t = rustix::time::clock_gettime(id);
        t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
    };
    let age = clock(rustix::time::ClockId::Monotonic) - since_boot.as_secs_f64();
    let read = clock(rustix::time::ClockId::Realtime) - age;
    (told - 0.1..told + 1.1).contains(&read).then_some(read.min(told))
}

/// A look for what changed since a time.
struct Look {
    time: f64,
    /// The device of /proc. What the kernel shows there is made when it is looked at, and is nobody's configuration: /etc/mtab leads there.
    shown: u64,
    /// Folders that do not matter: their devices and numbers.
    aside: Vec<(u64, u64)>,
    /// How many more entries it may see.
    left: usize,
}

impl Look {
    /// Whether a folder, and all below it, was last changed before the time; links are followed.
    fn is_older(&mut self, folder: &Path) -> bool {
        let Ok(opened) = open(CWD, folder) else { return false };
        rustix::fs::fstat(&opened).is_ok_and(|own| changed(&own) < self.time) && self.holds_older(opened, 0)
    }

    /// Returns true if everything in an open folder, recursively, was last changed before `self.time`.
    fn holds_older(&mut self, folder: OwnedFd, depth: u32) -> bool {
        let Ok(mut listing) = Dir::new(folder) else { return false };
        let entries = listing.by_ref().filter(|entry| !entry.as_ref().is_ok_and(|entry| [c".", c".."].contains(&entry.file_name())));
        let (Ok(entries), Ok(folder)) = (entries.take(self.left + 1).collect::<Result<Vec<_>, _>>(), listing.fd()) else { return false };
        entries.iter().all(|entry| self.is_entry_older(folder, entry.file_name(), depth + 1))
    }

    /// Returns true if an entry of a folder, or what it leads to, and all below it were last changed before `self.time`; false too if the
    /// search limits are hit. It takes an open folder so that paths are not resolved from the root each time.
    ///
    /// A link's own time is not looked at: it cannot be changed, only replaced, which changes its folder.
    fn is_entry_older(&mut self, folder: BorrowedFd<'_>, name: &CStr, depth: u32) -> bool {
        if self.left == 0 || depth > 12 {
            return false;
        }
        self.left -= 1;
        // A link to nowhere, or to /dev/null, says all it has to say itself.
        let Ok(target) = statat(folder, name, AtFlags::empty()) else { return true };
        match FileType::from_raw_mode(target.st_mode) {
            _ if device_of(&target) == self.shown => true,
            FileType::Directory if self.aside.contains(&(device_of(&target), target.st_ino)) => true,
            FileType::Directory if holds_only_names(name.to_bytes()) => changed(&target) < self.time,
            FileType::RegularFile => changed(&target) < self.time,
            FileType::Directory => changed(&target) < self.time && open(folder, name).is_ok_and(|opened| self.holds_older(opened, depth)),
            _ => true,
        }
    }
}

/// Returns true for a folder of links of which only the names are read, so that its own time tells all: the dependencies of a unit
/// (systemd.unit(5)), and the scripts of a runlevel (systemd-sysv-generator(8)).
fn holds_only_names(folder: &[u8]) -> bool {
    let is_runlevel = matches!(folder, [b'r', b'c', b'0'..=b'6' | b'S', b'.', b'd']);
    is_runlevel || [".wants", ".requires", ".upholds"].iter().any(|ending| folder.ends_with(ending.as_bytes()))
}

fn open(folder: impl AsFd, name: impl rustix::path::Arg) -> rustix::io::Result<OwnedFd> {
    rustix::fs::openat(folder, name, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())
}

/// Returns the ctime in seconds since 1970, which no program can set.
fn changed(stat: &Stat) -> f64 {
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
        // Of another process: nobody may have looked at it before.
        let mut other = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let pause = || std::thread::sleep(Duration::from_millis(30));
        let shown = Path::new("/proc").metadata().unwrap().dev();
        let look = |time, left| Look { time, shown, aside: Vec::new(), left }.is_older(&units);
        let unchanged = |time| look(time, 100);
        pause();
        let start = now();
        assert!(unchanged(start - TICK));
        let mounts = format!("/proc/{}/mounts", other.id());
        std::os::unix::fs::symlink(mounts, units.join("mtab")).unwrap();
        pause();
        let start = now();
        assert!(unchanged(start - TICK), "the kernel's own");
        other.kill().unwrap();
        other.wait().unwrap();
        assert!(!look(start, 2), "too many to look at");
        pause();
        std::fs::write(elsewhere.join("x.conf"), "").unwrap();
        assert!(!unchanged(start), "a file behind a link");
        pause();
        let start = now();
        assert!(unchanged(start - TICK));
        pause();
        std::fs::remove_file(units.join("c.service")).unwrap();
        assert!(!unchanged(start), "something is gone");
        pause();
        let start = now();
        assert!(unchanged(start - TICK));
        pause();
        std::os::unix::fs::symlink("/dev/null", dir.path().join("new")).unwrap();
        std::fs::rename(dir.path().join("new"), units.join("a.service.d/masked.conf")).unwrap();
        assert!(!unchanged(start), "a link to something old has come");
        std::fs::create_dir(units.join("b.target.wants")).unwrap();
        pause();
        let start = now();
        assert!(unchanged(start - TICK));
        pause();
        std::os::unix::fs::symlink("../a.service", units.join("b.target.wants/a.service")).unwrap();
        assert!(!unchanged(start), "a unit is enabled");
    }

    #[test]
    fn a_clock_that_was_set_is_not_believed() {
        let uptime = {
            let t = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
            t.tv_sec as f64 + t.tv_nsec as f64 / 1e9
        };
        let manager = |told: f64| {
            let text = format!("UnitsLoadTimestamp=@{told}\nUnitsLoadTimestampMonotonic={}", ((uptime - 0.01) * 1e6) as u64);
            last_read(&Unit::parse(&text))
        };
        assert!(manager(now() - 0.01).is_some_and(|read| (0.01..0.5).contains(&(now() - read))));
        let earlier = now() - 0.5;
        assert_eq!(manager(earlier), Some(earlier), "told in whole seconds, or the clock was set by half of one");
        assert_eq!(manager(now() - 60.0), None);
        assert_eq!(manager(now() + 60.0), None);
        assert_eq!(last_read(&Unit::parse("UnitsLoadTimestampMonotonic=0")), None, "an older systemd");
    }
}

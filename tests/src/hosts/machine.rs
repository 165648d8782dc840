//! A single machine: its overlay, boot and teardown.

use super::{Error, io_error, run_program};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

const BOOT_SECONDS: u64 = 90;

/// The address of a set's bridge.
pub(super) fn gateway(set: u8) -> String {
    format!("10.213.{set}.1")
}

/// One host of a set.
pub(super) struct Machine {
    set: u8,
    index: usize,
    node: String,
    directory: PathBuf,
    root: PathBuf,
    lower_dirs: String,
}

impl Machine {
    pub(super) fn new(set: u8, index: usize, directory: &Path, lower_dirs: &str) -> Machine {
        let node = format!("node-{index}");
        let directory = directory.join(&node);
        Machine {
            set,
            index,
            root: directory.join("root"),
            node,
            directory,
            lower_dirs: lower_dirs.to_owned(),
        }
    }

    pub(super) fn index(&self) -> usize {
        self.index
    }

    /// Its inventory name and hostname.
    pub(super) fn node(&self) -> &str {
        &self.node
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// Its system-wide name, kept short because network interfaces are named after it.
    fn name(&self) -> String {
        format!("e{}-{}", self.set, self.index)
    }

    /// The name of the outer end of its veth pair.
    pub(super) fn veth_name(&self) -> String {
        format!("vb-{}", self.name())
    }

    fn address_of(&self, index: usize) -> String {
        format!("10.213.{}.{}", self.set, 10 + index)
    }

    pub(super) fn address(&self) -> String {
        self.address_of(self.index)
    }

    /// Mounts a fresh overlay and boots it in the background.
    pub(super) fn start(&self, count: usize, bridge: &str) -> Result<(), Error> {
        for part in ["upper", "work", "root"] {
            let path = self.directory.join(part);
            std::fs::create_dir_all(&path).map_err(io_error(&path))?;
        }
        let (directory, root) = (self.directory.display(), self.root.to_string_lossy());
        let options = format!(
            "lowerdir={},upperdir={directory}/upper,workdir={directory}/work",
            self.lower_dirs
        );
        run_program("mount", &["-t", "overlay", "overlay", "-o", &options, &root])?;
        self.write_identity(count)?;
        let propagate = Path::new("/run/systemd/nspawn/propagate");
        std::fs::create_dir_all(propagate).map_err(io_error(propagate))?;
        let path = self.directory.join("console.log");
        let console = std::fs::File::create(&path).map_err(io_error(&path))?;
        let errors = console.try_clone().map_err(io_error(&path))?;
        let mut boot = Command::new("setsid");
        boot.args(["sh", "-c", include_str!("machine.sh"), "machine", &self.name(), &root, bridge]);
        boot.stdin(Stdio::null())
            .stdout(console)
            .stderr(errors)
            .spawn()
            .map_err(io_error(Path::new("setsid")))?;
        Ok(())
    }

    /// Writes the files that are unique to this host.
    fn write_identity(&self, count: usize) -> Result<(), Error> {
        let write = |name: &str, text: String| {
            let path = self.root.join(name);
            std::fs::write(&path, text).map_err(io_error(&path))
        };
        let names: String =
            (0..count).map(|i| format!("{} node-{i}\n", self.address_of(i))).collect();
        write("etc/hostname", format!("{}\n", self.node))?;
        write("etc/hosts", format!("127.0.0.1 localhost\n{names}"))?;
        write("etc/resolv.conf", String::new())?;
        write(
            "etc/systemd/network/10-host0.network",
            format!(
                "[Match]\nName=host0\n[Network]\nAddress={}/24\nGateway={}\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n",
                self.address(),
                gateway(self.set)
            ),
        )?;
        let id = std::fs::read_to_string("/proc/sys/kernel/random/uuid")
            .map_err(io_error(Path::new("/proc/sys/kernel/random/uuid")))?;
        write("etc/machine-id", id.replace('-', ""))
    }

    /// Waits until the host reports that it has booted.
    pub(super) fn wait_for_boot(
        &self,
        query_state: impl Fn() -> std::io::Result<Output>,
    ) -> Result<(), Error> {
        let deadline = Instant::now() + Duration::from_secs(BOOT_SECONDS);
        while Instant::now() < deadline {
            let output = query_state().map_err(io_error(Path::new("ssh")))?.stdout;
            // A unit that cannot run in a container leaves the host `degraded` but booted.
            if output.starts_with(b"running") || output.starts_with(b"degraded") {
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(200));
        }
        let console = std::fs::read(self.directory.join("console.log")).unwrap_or_default();
        let console = String::from_utf8_lossy(&console);
        let from = console.lines().count().saturating_sub(20);
        let console = console.lines().skip(from).collect::<Vec<_>>().join("\n");
        Err(Error::Boot { name: self.name(), seconds: BOOT_SECONDS, console })
    }

    /// The machine's CPU time since it was created.
    pub(super) fn cpu_time(&self) -> Duration {
        cpu_cgroup().map_or(Duration::ZERO, |cpu_cgroup| cpu_time(&cpu_cgroup.join(self.name())))
    }

    /// Its cgroup in every hierarchy.
    fn cgroups(&self) -> Vec<PathBuf> {
        let mounts = std::fs::read_to_string("/proc/mounts").unwrap_or_default();
        let rows = mounts.lines().map(|row| row.split(' ').collect::<Vec<_>>());
        let hierarchies = rows
            .filter(|row| row.get(2).is_some_and(|kind| *kind == "cgroup" || *kind == "cgroup2"));
        let groups =
            hierarchies.map(|row| Path::new(row[1]).join("engine-tests").join(self.name()));
        groups.filter(|group| group.exists()).collect()
    }
}

/// Returns the cgroup directory that accounts for CPU time, if there is one.
pub(super) fn cpu_cgroup() -> Option<PathBuf> {
    let mounts = std::fs::read_to_string("/proc/mounts").unwrap_or_default();
    let rows: Vec<Vec<&str>> = mounts.lines().map(|row| row.split(' ').collect()).collect();
    let find_mount = |kind: &str, option: &str| {
        rows.iter().find(|row| {
            row.get(2) == Some(&kind)
                && row.get(3).is_some_and(|options| options.split(',').any(|o| o == option))
        })
    };
    find_mount("cgroup", "cpuacct")
        .or_else(|| find_mount("cgroup2", "rw"))
        .map(|row| Path::new(row[1]).join("engine-tests"))
}

/// Returns the CPU time of a cgroup and its descendants.
pub(super) fn cpu_time(group: &Path) -> Duration {
    let read = |name: &str| std::fs::read_to_string(group.join(name));
    if let Some(nanoseconds) = read("cpuacct.usage").ok().and_then(|text| text.trim().parse().ok())
    {
        return Duration::from_nanos(nanoseconds);
    }
    let parse_usage =
        |text: String| text.lines().find_map(|line| line.strip_prefix("usage_usec ")?.parse().ok());
    read("cpu.stat").ok().and_then(parse_usage).map_or(Duration::ZERO, Duration::from_micros)
}

/// Lists a cgroup and its descendants, deepest first.
fn descendant_cgroups(group: &Path) -> Vec<PathBuf> {
    let children = std::fs::read_dir(group)
        .into_iter()
        .flatten()
        .flatten()
        .filter(|e| e.file_type().is_ok_and(|t| t.is_dir()));
    let mut all: Vec<PathBuf> = children.flat_map(|e| descendant_cgroups(&e.path())).collect();
    all.push(group.to_owned());
    all
}

/// Kills machines without a clean shutdown and removes their file systems.
pub(super) fn remove_all(machines: &[Machine]) -> Result<(), Error> {
    let groups: Vec<PathBuf> = machines.iter().flat_map(Machine::cgroups).collect();
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        let all = groups.iter().flat_map(|g| descendant_cgroups(g));
        let lists = all.filter_map(|g| std::fs::read_to_string(g.join("cgroup.procs")).ok());
        let mut pids: Vec<String> =
            lists.flat_map(|l| l.lines().map(str::to_owned).collect::<Vec<_>>()).collect();
        pids.sort();
        pids.dedup();
        if pids.is_empty() {
            break;
        }
        if Instant::now() > deadline {
            return Err(Error::Failed {
                operation: "stopping test hosts".into(),
                message: format!("processes {} are still running", pids.join(" ")),
            });
        }
        // `kill` fails for a process that has already exited; the next iteration checks again.
        let _ = Command::new("kill").arg("-KILL").args(&pids).stderr(Stdio::null()).status();
        std::thread::sleep(Duration::from_millis(50));
    }
    for group in groups.iter().flat_map(|g| descendant_cgroups(g)) {
        // If an empty cgroup is briefly still busy, the next machine with this name reuses it.
        let _ = std::fs::remove_dir(group);
    }
    for machine in machines {
        let root = machine.root.to_string_lossy().into_owned();
        let mounts = std::fs::read_to_string("/proc/mounts").unwrap_or_default();
        for _ in mounts.lines().filter(|row| row.split(' ').nth(1) == Some(&root)) {
            run_program("umount", &["-l", &root])?;
        }
        if Path::new("/sys/class/net").join(machine.veth_name()).exists() {
            // The interface disappears with its peer, which may happen at any moment.
            let _ = run_program("ip", &["link", "delete", &machine.veth_name()]);
        }
        if machine.directory.exists() {
            std::fs::remove_dir_all(&machine.directory).map_err(io_error(&machine.directory))?;
        }
    }
    Ok(())
}

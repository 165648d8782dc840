//! Real test hosts: systemd-nspawn machines with systemd and sshd but no Python, each an overlay on
//! one Debian image.
//!
//! Each set of hosts has a number that determines its names, bridge and network, so that suites can
//! run in parallel. A file lock reserves the number. If a run is killed, the next run to take its
//! number first removes the leftovers.

mod cloud_image;
mod image;
mod machine;
mod sites;
mod transport;

use crate::program::repository;
use machine::Machine;
use std::fs::{File, TryLockError};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use transport::BusTransport;

pub use cloud_image::cloud_image;
pub use image::{CAROLS_PASSWORD, prepare};
pub use sites::Partition;

/// How many sets of hosts may exist at once.
const SETS: u8 = 16;

/// Docker, GlusterFS, PostgreSQL, Vagrant and the ingredients of test images, as one layer shared
/// by all tests that need any of them.
pub const SERVICES: [&str; 10] = [
    "docker.io",
    "glusterfs-server",
    "glusterfs-client",
    "postgresql-15",
    "pgpool2",
    "nginx-light",
    "busybox-static",
    "iputils-arping",
    "openssl",
    "vagrant",
];

/// An error while setting up test hosts.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// nspawn, overlays and bridges require root.
    #[error(
        "test hosts need root; as another user set ENGINE_TESTS=local to run only the tests that need no hosts"
    )]
    NotRoot,
    /// A program is missing.
    #[error(
        "test hosts need `{0}`: apt-get install systemd-container mmdebstrap openssh-client iproute2 mount"
    )]
    Missing(&'static str),
    /// A command failed.
    #[error("{operation}: {message}")]
    Failed {
        /// The operation that was attempted.
        operation: String,
        /// The command's output.
        message: String,
    },
    /// An I/O error.
    #[error("{path}: {cause}")]
    Io {
        /// The affected path.
        path: PathBuf,
        /// The underlying error.
        cause: std::io::Error,
    },
    /// All sets are in use.
    #[error(
        "all {SETS} sets of test hosts are in use; `cargo run -p tests --bin hosts -- down` removes those left running by `hosts up`"
    )]
    Full,
    /// A host did not boot in time.
    #[error("{name} did not boot within {seconds} seconds; the end of its console:\n{console}")]
    Boot {
        /// The machine's name.
        name: String,
        /// The timeout.
        seconds: u64,
        /// The last lines of its console.
        console: String,
    },
}

fn io(path: &Path) -> impl FnOnce(std::io::Error) -> Error + '_ {
    |cause| Error::Io { path: path.to_owned(), cause }
}

/// Runs a program to completion and returns its stdout.
fn call(program: &'static str, args: &[&str]) -> Result<String, Error> {
    let output = Command::new(program).args(args).stdin(Stdio::null()).output().map_err(
        |cause| match cause.kind() {
            std::io::ErrorKind::NotFound => Error::Missing(program),
            _ => Error::Io { path: program.into(), cause },
        },
    )?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let message = format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Err(Error::Failed {
        operation: format!("{program} {}", args.join(" ")),
        message: message.trim_end().to_owned(),
    })
}

/// The directory for images, layers and running sets: `$ENGINE_TEST_CACHE`, or
/// `/var/cache/engine-tests` by default.
pub fn cache() -> PathBuf {
    std::env::var_os("ENGINE_TEST_CACHE")
        .map_or_else(|| PathBuf::from("/var/cache/engine-tests"), PathBuf::from)
}

/// A set's number, reserved until this value is dropped.
struct SetNumber {
    number: u8,
    folder: PathBuf,
    _lock: File,
}

impl SetNumber {
    /// Reserves this number unless another process holds it.
    fn take(number: u8) -> Result<Option<SetNumber>, Error> {
        let run = cache().join("run");
        std::fs::create_dir_all(&run).map_err(io(&run))?;
        let path = run.join(format!("{number}.lock"));
        let lock = File::create(&path).map_err(io(&path))?;
        match lock.try_lock() {
            Ok(()) => {
                Ok(Some(SetNumber { number, folder: run.join(number.to_string()), _lock: lock }))
            }
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(cause)) => Err(Error::Io { path, cause }),
        }
    }

    /// The marker file that keeps the hosts running without an owning process. It names the
    /// checkout that kept them.
    fn marker(&self) -> PathBuf {
        self.folder.join("kept")
    }

    /// Whether the hosts are kept running without an owning process.
    fn kept(&self) -> bool {
        self.marker().exists()
    }

    /// Whether the number is in use by another cache directory. Bridge and machine names are
    /// system-wide.
    fn is_used_by_another_cache(&self) -> bool {
        !self.folder.exists() && Path::new("/sys/class/net").join(self.bridge()).exists()
    }

    /// Whether this checkout kept the hosts. Hosts kept by other checkouts must be left alone.
    fn kept_here(&self) -> bool {
        std::fs::read_to_string(self.marker()).is_ok_and(|by| Path::new(&by) == repository())
    }

    /// Reserves the lowest free number and removes anything that a killed run left behind.
    fn free() -> Result<SetNumber, Error> {
        for number in 0..SETS {
            if let Some(number) =
                SetNumber::take(number)?.filter(|n| !n.kept() && !n.is_used_by_another_cache())
            {
                number.clear()?;
                std::fs::create_dir_all(&number.folder).map_err(io(&number.folder))?;
                return Ok(number);
            }
        }
        Err(Error::Full)
    }

    /// Returns the sets that were kept manually from this checkout.
    fn all_kept() -> Result<Vec<SetNumber>, Error> {
        let taken: Result<Vec<_>, _> = (0..SETS).map(SetNumber::take).collect();
        Ok(taken?.into_iter().flatten().filter(SetNumber::kept_here).collect())
    }

    fn bridge(&self) -> String {
        format!("et{}", self.number)
    }

    fn machine(&self, index: usize, lower: &str) -> Machine {
        Machine::new(self.number, index, &self.folder, lower)
    }

    /// Removes every host, the bridge and the set's directory.
    fn clear(&self) -> Result<(), Error> {
        if self.folder.exists() {
            let entries = std::fs::read_dir(&self.folder).map_err(io(&self.folder))?;
            let names = entries
                .flatten()
                .filter_map(|e| e.file_name().to_str()?.strip_prefix("node-")?.parse().ok());
            let machines: Vec<Machine> = names.map(|index| self.machine(index, "")).collect();
            machine::remove_all(&machines)?;
        }
        if Path::new("/sys/class/net").join(self.bridge()).exists() {
            call("ip", &["link", "delete", &self.bridge()])?;
        }
        if self.folder.exists() {
            std::fs::remove_dir_all(&self.folder).map_err(io(&self.folder))?;
        }
        Ok(())
    }
}

/// Running test hosts, `node-0` to `node-N`, which are removed on drop.
///
/// Each has the users `root`, `ubuntu` (passwordless sudo) and `carol` (sudo with
/// [`CAROLS_PASSWORD`]), all of which accept [`Hosts::key`].
pub struct Hosts {
    number: SetNumber,
    machines: Vec<Machine>,
    keep: bool,
    /// The bus that replaces SSH in this test, if any.
    transport: Option<BusTransport>,
}

impl Hosts {
    /// Boots `count` hosts.
    ///
    /// # Errors
    /// If the caller is not root, a required program is missing, the image cannot be built or a
    /// host does not boot.
    pub fn start(count: usize) -> Result<Hosts, Error> {
        Hosts::start_with(count, &[])
    }

    /// Boots `count` hosts with these additional Debian packages.
    ///
    /// # Errors
    /// See [`Hosts::start`].
    pub fn start_with(count: usize, packages: &[&str]) -> Result<Hosts, Error> {
        Hosts::start_with_sets(count, &[packages])
    }

    /// Boots hosts with several package sets. Each set is a layer, so earlier sets are shared with
    /// hosts whose later sets differ.
    ///
    /// # Errors
    /// See [`Hosts::start`].
    pub fn start_with_sets(count: usize, packages: &[&[&str]]) -> Result<Hosts, Error> {
        Hosts::start_with_files(count, packages, None)
    }

    /// Like [`Hosts::start_with_sets`], with the directory `files` overlaid on each host's file
    /// system, even after a reset. The directory is neither copied nor modified.
    ///
    /// # Errors
    /// See [`Hosts::start`].
    pub fn start_with_files(
        count: usize,
        packages: &[&[&str]],
        files: Option<&Path>,
    ) -> Result<Hosts, Error> {
        if call("id", &["-u"])?.trim() != "0" {
            return Err(Error::NotRoot);
        }
        for program in ["systemd-nspawn", "mmdebstrap", "ssh", "ip", "mount"] {
            call("which", &[program]).map_err(|_| Error::Missing(program))?;
        }
        let image = image::lower(packages)?;
        let lower =
            files.map_or_else(|| image.clone(), |files| format!("{}:{image}", files.display()));
        let number = SetNumber::free()?;
        let bridge = number.bridge();
        call("ip", &["link", "add", &bridge, "type", "bridge"])?;
        call(
            "ip",
            &["address", "add", &format!("{}/24", machine::gateway(number.number)), "dev", &bridge],
        )?;
        call("ip", &["link", "set", &bridge, "up"])?;
        let machines = (0..count).map(|index| number.machine(index, &lower)).collect();
        let hosts = Hosts { number, machines, keep: false, transport: None };
        hosts.write_ssh_files(&lower)?;
        hosts.boot(&hosts.machines)?;
        Ok(hosts)
    }

    /// Boots the hosts for a test. Returns `None` if `ENGINE_TESTS=local` is set to skip such
    /// tests.
    ///
    /// # Panics
    /// If the hosts cannot be started, because a test that did not run must not appear to pass.
    pub fn for_test(count: usize, packages: &[&str]) -> Option<Hosts> {
        if std::env::var_os("ENGINE_TESTS").is_some_and(|v| v == "local") {
            eprintln!("not run: ENGINE_TESTS=local skips tests on real hosts");
            return None;
        }
        match Hosts::start_with(count, packages) {
            Ok(mut hosts) => {
                hosts.transport = BusTransport::start_if_selected(&hosts);
                Some(hosts)
            }
            Err(error) => panic!("{error}"),
        }
    }

    fn boot(&self, machines: &[Machine]) -> Result<(), Error> {
        for machine in machines {
            machine.start(self.machines.len(), &self.number.bridge())?;
        }
        // The previous user of this number may have exited while its hosts were partitioned.
        self.remove_partition();
        machines.iter().try_for_each(|machine| {
            machine.wait(|| self.run(machine.index(), "systemctl is-system-running --wait"))
        })
    }

    /// Gives every host a fresh file system and boots it again.
    ///
    /// # Errors
    /// If a host does not boot.
    pub fn reset(&self) -> Result<(), Error> {
        self.recreate(&self.machines)
    }

    /// Kills a host and boots a new one with the same name and address.
    ///
    /// # Errors
    /// If the new host does not boot.
    pub fn replace(&self, index: usize) -> Result<(), Error> {
        self.recreate(&self.machines[index..=index])
    }

    fn recreate(&self, machines: &[Machine]) -> Result<(), Error> {
        for machine in machines {
            let _ = call(
                "ssh",
                &["-F", &self.ssh_config().to_string_lossy(), "-O", "exit", machine.node()],
            );
        }
        machine::remove_all(machines)?;
        self.boot(machines)?;
        if let Some(transport) = &self.transport {
            machines.iter().for_each(|machine| transport.prepare_host(self, machine.index()));
        }
        Ok(())
    }

    /// Leaves the hosts running after this process exits. `Hosts::remove_kept` removes them.
    ///
    /// # Errors
    /// If the marker file cannot be written.
    pub fn keep(mut self) -> Result<PathBuf, Error> {
        let marker = self.number.marker();
        std::fs::write(&marker, repository().to_string_lossy().as_bytes()).map_err(io(&marker))?;
        self.keep = true;
        Ok(self.number.folder.clone())
    }

    /// Removes all hosts that were kept from this checkout, and returns the number of sets.
    ///
    /// # Errors
    /// If a set cannot be removed.
    pub fn remove_kept() -> Result<usize, Error> {
        let kept = SetNumber::all_kept()?;
        kept.iter().try_for_each(SetNumber::clear)?;
        Ok(kept.len())
    }

    /// Returns the directories of the kept sets. Each contains `ssh_config` and `inventory.yaml`.
    ///
    /// # Errors
    /// If the sets cannot be listed.
    pub fn kept() -> Result<Vec<PathBuf>, Error> {
        Ok(SetNumber::all_kept()?.into_iter().map(|n| n.folder).collect())
    }

    /// The total CPU time of the hosts and of commands started with [`Hosts::metered_command`].
    pub fn cpu_time(&self) -> Duration {
        self.machines.iter().map(Machine::cpu_time).sum::<Duration>() + self.controller_cpu_time()
    }

    /// The CPU time of only the commands started with [`Hosts::metered_command`].
    pub fn controller_cpu_time(&self) -> Duration {
        self.cpu_cgroup().map_or(Duration::ZERO, |group| machine::cpu_time(&group))
    }

    /// Builds a command whose CPU time, including its descendants', is counted by
    /// [`Hosts::cpu_time`].
    pub fn metered_command(&self, program: &str) -> Command {
        let Some(group) = self.cpu_cgroup().filter(|group| std::fs::create_dir_all(group).is_ok())
        else {
            return Command::new(program);
        };
        let mut command = Command::new("sh");
        command.args(["-c", "echo $$ >\"$0/cgroup.procs\"; exec \"$@\""]).arg(group).arg(program);
        command
    }

    fn cpu_cgroup(&self) -> Option<PathBuf> {
        Some(machine::cpu_cgroup()?.join(format!("e{}", self.number.number)))
    }

    /// The number of hosts.
    pub fn count(&self) -> usize {
        self.machines.len()
    }

    /// A host's IPv4 address.
    pub fn address(&self, index: usize) -> String {
        self.machines[index].address()
    }

    /// This machine's address in the hosts' network.
    pub fn gateway(&self) -> String {
        machine::gateway(self.number.number)
    }

    /// The path of a host's root directory on this machine.
    pub fn root(&self, index: usize) -> &Path {
        self.machines[index].root()
    }

    /// A directory for the test's own files, removed with the hosts.
    pub fn folder(&self) -> &Path {
        &self.number.folder
    }

    /// The private key that is authorized for every user.
    pub fn key(&self) -> PathBuf {
        image::key()
    }

    /// The `known_hosts` file with the hosts' keys.
    pub fn known_hosts(&self) -> PathBuf {
        self.number.folder.join("known_hosts")
    }

    /// An ssh configuration that lists the hosts by name and logs in as root.
    pub fn ssh_config(&self) -> PathBuf {
        self.number.folder.join("ssh_config")
    }

    /// Runs a shell command on a host, with a tar archive of the Debian base image plus these
    /// packages on its stdin.
    ///
    /// # Errors
    /// If the packages are unavailable or the command fails.
    pub fn pipe_image_to(
        &self,
        index: usize,
        packages: &[&str],
        line: &str,
    ) -> Result<String, Error> {
        // The hosts' network cannot reach any package mirror.
        let script = "
            tree=$1
            case $1 in *:*) tree=/mnt && mount -t overlay overlay -o \"ro,lowerdir=$1\" /mnt || exit ;; esac
            tar -C $tree --exclude=./proc/* --exclude=./sys/* --exclude=./dev/* --exclude=./etc/apt/sources.list -c . | ssh -F \"$2\" \"$3\" \"$4\"";
        let (lower, config, node) =
            (image::lower(&[packages])?, self.ssh_config(), self.machines[index].node());
        // A private mount namespace makes the mount disappear with the script.
        call(
            "unshare",
            &["--mount", "sh", "-c", script, "feed", &lower, &config.to_string_lossy(), node, line],
        )
    }

    /// Polls `port` on the first `count` hosts while `work` runs. Returns the lowest number of
    /// hosts that accepted connections, and the number of polls.
    pub fn min_listening_during(
        &self,
        count: usize,
        port: u16,
        work: impl FnOnce() + Send,
    ) -> (usize, usize) {
        let addresses: Vec<SocketAddr> = (0..count)
            .filter_map(|index| format!("{}:{port}", self.address(index)).parse().ok())
            .collect();
        // The timeout is long because a busy host responds late, whereas a closed port refuses
        // immediately.
        let answers = |address: &&SocketAddr| {
            TcpStream::connect_timeout(address, Duration::from_secs(10)).is_ok()
        };
        let (mut least, mut polls) = (count, 0);
        std::thread::scope(|scope| {
            let working = scope.spawn(work);
            while !working.is_finished() {
                least = least.min(addresses.iter().filter(answers).count());
                polls += 1;
                std::thread::sleep(Duration::from_millis(10));
            }
        });
        (least, polls)
    }

    /// Takes a host's network link down.
    ///
    /// # Errors
    /// If the interface does not exist.
    pub fn unplug(&self, index: usize) -> Result<(), Error> {
        call("ip", &["link", "set", &self.machines[index].veth_name(), "down"]).map(|_| ())
    }

    /// Brings a host's network link back up.
    ///
    /// # Errors
    /// If the interface does not exist.
    pub fn plug(&self, index: usize) -> Result<(), Error> {
        call("ip", &["link", "set", &self.machines[index].veth_name(), "up"]).map(|_| ())
    }

    /// Runs a shell command on a host as root.
    pub fn run(&self, index: usize, line: &str) -> std::io::Result<Output> {
        let mut ssh = Command::new("ssh");
        ssh.arg("-F").arg(self.ssh_config()).arg(self.machines[index].node()).arg("--").arg(line);
        ssh.stdin(Stdio::null()).output()
    }

    /// Runs a shell command on a host as root and returns its stdout.
    ///
    /// # Panics
    /// If the command fails.
    pub fn sh(&self, index: usize, line: &str) -> String {
        match self.run(index, line) {
            Ok(output) if output.status.success() => {
                String::from_utf8_lossy(&output.stdout).into_owned()
            }
            Ok(output) => panic!(
                "node-{index}: `{line}`: {}: {}",
                output.status,
                String::from_utf8_lossy(&output.stderr)
            ),
            Err(error) => panic!("ssh: {error}"),
        }
    }

    /// Removes Debian's package sources from a host that does not need them, because apt takes a
    /// second to read their lists each time.
    pub fn remove_debian_sources(&self, index: usize) {
        self.sh(index, "rm -f /etc/apt/sources.list /var/lib/apt/lists/*_dists_*");
    }

    /// Returns the variables that `engine` needs to reach these hosts, indented for the `vars` of a
    /// top-level inventory group.
    pub fn connection_variables(&self) -> String {
        let connection = if self.are_outbound() { "    ansible_connection: bus\n" } else { "" };
        format!(
            "{connection}    ansible_ssh_private_key_file: {}\n    \
             ansible_ssh_common_args: -o UserKnownHostsFile={}\n",
            self.key().display(),
            self.known_hosts().display()
        )
    }

    /// Returns an inventory of these hosts that logs in as `user`.
    pub fn inventory(&self, user: &str) -> String {
        let variables = self.connection_variables();
        let mut text = format!("all:\n  vars:\n    ansible_user: {user}\n{variables}  hosts:\n");
        for machine in &self.machines {
            text +=
                &format!("    {}:\n      ansible_host: {}\n", machine.node(), machine.address());
        }
        text
    }

    fn write_ssh_files(&self, lower: &str) -> Result<(), Error> {
        let public = image::host_key(lower)?;
        let addresses: Vec<String> = self.machines.iter().map(Machine::address).collect();
        let known = self.known_hosts();
        std::fs::write(&known, format!("{} {public}\n", addresses.join(",")))
            .map_err(io(&known))?;
        let folder = self.number.folder.display();
        let mut config = String::new();
        for machine in &self.machines {
            config += &format!("Host {}\n  HostName {}\n", machine.node(), machine.address());
        }
        config += &format!(
            "Host *\n  User root\n  IdentityFile {}\n  IdentitiesOnly yes\n  UserKnownHostsFile {}\n  BatchMode yes\n  ConnectTimeout 3\n  ServerAliveInterval 1\n  ServerAliveCountMax 3\n  LogLevel ERROR\n  ControlMaster auto\n  ControlPersist 60\n  ControlPath {folder}/%h.ctl\n",
            self.key().display(),
            known.display()
        );
        let path = self.ssh_config();
        std::fs::write(&path, config).map_err(io(&path))?;
        let inventory = self.number.folder.join("inventory.yaml");
        std::fs::write(&inventory, self.inventory("root")).map_err(io(&inventory))
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        if self.keep {
            return;
        }
        if let Err(error) = self.number.clear() {
            eprintln!("cannot remove the test hosts: {error}");
        }
    }
}

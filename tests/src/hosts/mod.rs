//! Real test hosts: systemd-nspawn machines with systemd and sshd but no Python, each an overlay on
//! a Debian image. A [`Kind`] adds what companies' hosts have.
//!
//! Each set of hosts has a number that determines its names, bridge and network, so that suites can
//! run in parallel. A file lock reserves the number. If a run is killed, the next run to take its
//! number first removes the leftovers.

mod cloud_image;
mod image;
mod installed_agent;
mod kind;
mod machine;
mod partition;
mod selinux_guest;
mod transport;

use crate::program::repository_root;
use machine::Machine;
use std::fs::{File, TryLockError};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use transport::BusTransport;

pub use cloud_image::cloud_image;
pub use image::{CAROLS_PASSWORD, prepare};
pub use kind::Kind;
pub use partition::Partition;
pub use selinux_guest::SelinuxGuest;

/// How many sets of hosts may exist at once.
const MAX_SETS: u8 = 16;

/// Docker, GlusterFS, PostgreSQL, Vagrant and the ingredients of test images, as one layer shared
/// by all tests that need any of them.
pub const SERVICE_PACKAGES: [&str; 10] = [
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
    #[error("test hosts need root; `tests/run` without arguments runs the tests that need none")]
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
        "all {MAX_SETS} sets of test hosts are in use; `cargo run -p tests --bin hosts -- down` removes those left running by `hosts up`"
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

fn io_error(path: &Path) -> impl FnOnce(std::io::Error) -> Error + '_ {
    |cause| Error::Io { path: path.to_owned(), cause }
}

/// Runs a program to completion and returns its stdout.
fn run_program(program: &'static str, args: &[&str]) -> Result<String, Error> {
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
pub fn cache_dir() -> PathBuf {
    std::env::var_os("ENGINE_TEST_CACHE")
        .map_or_else(|| PathBuf::from("/var/cache/engine-tests"), PathBuf::from)
}

/// A set's number, reserved until this value is dropped.
struct SetNumber {
    number: u8,
    directory: PathBuf,
    _lock: File,
}

impl SetNumber {
    /// Reserves this number unless another process holds it.
    fn try_reserve(number: u8) -> Result<Option<SetNumber>, Error> {
        let run = cache_dir().join("run");
        std::fs::create_dir_all(&run).map_err(io_error(&run))?;
        let path = run.join(format!("{number}.lock"));
        let lock = File::create(&path).map_err(io_error(&path))?;
        match lock.try_lock() {
            Ok(()) => {
                Ok(Some(SetNumber { number, directory: run.join(number.to_string()), _lock: lock }))
            }
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(cause)) => Err(Error::Io { path, cause }),
        }
    }

    /// The marker file that keeps the hosts running without an owning process. It names the
    /// checkout that kept them.
    fn keep_marker(&self) -> PathBuf {
        self.directory.join("kept")
    }

    /// Whether the hosts are kept running without an owning process.
    fn is_kept(&self) -> bool {
        self.keep_marker().exists()
    }

    /// Whether the number is in use by another cache directory. Bridge and machine names are
    /// system-wide.
    fn is_used_by_another_cache(&self) -> bool {
        !self.directory.exists() && Path::new("/sys/class/net").join(self.bridge()).exists()
    }

    /// Whether this checkout kept the hosts. Hosts kept by other checkouts must be left alone.
    fn is_kept_by_this_checkout(&self) -> bool {
        std::fs::read_to_string(self.keep_marker())
            .is_ok_and(|by| Path::new(&by) == repository_root())
    }

    /// Reserves the lowest free number and removes anything that a killed run left behind.
    fn reserve_free() -> Result<SetNumber, Error> {
        for number in 0..MAX_SETS {
            if let Some(number) = SetNumber::try_reserve(number)?
                .filter(|n| !n.is_kept() && !n.is_used_by_another_cache())
            {
                number.clear()?;
                std::fs::create_dir_all(&number.directory).map_err(io_error(&number.directory))?;
                return Ok(number);
            }
        }
        Err(Error::Full)
    }

    /// Returns the sets that were kept manually from this checkout.
    fn all_kept() -> Result<Vec<SetNumber>, Error> {
        let taken: Result<Vec<_>, _> = (0..MAX_SETS).map(SetNumber::try_reserve).collect();
        Ok(taken?.into_iter().flatten().filter(SetNumber::is_kept_by_this_checkout).collect())
    }

    fn bridge(&self) -> String {
        format!("et{}", self.number)
    }

    fn machine(&self, index: usize, lower_dirs: &str) -> Machine {
        Machine::new(self.number, index, &self.directory, lower_dirs)
    }

    /// Removes every host, the bridge and the set's directory.
    fn clear(&self) -> Result<(), Error> {
        if self.directory.exists() {
            let entries = std::fs::read_dir(&self.directory).map_err(io_error(&self.directory))?;
            let names = entries
                .flatten()
                .filter_map(|e| e.file_name().to_str()?.strip_prefix("node-")?.parse().ok());
            let machines: Vec<Machine> = names.map(|index| self.machine(index, "")).collect();
            machine::remove_all(&machines)?;
        }
        if Path::new("/sys/class/net").join(self.bridge()).exists() {
            run_program("ip", &["link", "delete", &self.bridge()])?;
        }
        if self.directory.exists() {
            std::fs::remove_dir_all(&self.directory).map_err(io_error(&self.directory))?;
        }
        Ok(())
    }
}

/// Running test hosts, `node-0` to `node-N`, which are removed on drop.
///
/// Each has the users `root`, `ubuntu` (passwordless sudo) and `carol` (sudo with
/// [`CAROLS_PASSWORD`]), all of which accept [`Hosts::key`].
pub struct Hosts {
    kind: Kind,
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
        Hosts::create(Kind::Plain, count, packages, files)
    }

    /// Like [`Hosts::start_with_sets`], for any kind of host.
    ///
    /// # Errors
    /// See [`Hosts::start`]. Also if the kind's setup script fails.
    pub fn start_kind(kind: Kind, count: usize, packages: &[&[&str]]) -> Result<Hosts, Error> {
        Hosts::create(kind, count, packages, None)
    }

    fn create(
        kind: Kind,
        count: usize,
        packages: &[&[&str]],
        files: Option<&Path>,
    ) -> Result<Hosts, Error> {
        if run_program("id", &["-u"])?.trim() != "0" {
            return Err(Error::NotRoot);
        }
        for program in ["systemd-nspawn", "mmdebstrap", "ssh", "ip", "mount"] {
            run_program("which", &[program]).map_err(|_| Error::Missing(program))?;
        }
        let image =
            image::ensure_lower_dirs(kind.release(), &[packages, &[kind.packages()]].concat())?;
        let lower_dirs =
            files.map_or_else(|| image.clone(), |files| format!("{}:{image}", files.display()));
        let number = SetNumber::reserve_free()?;
        let bridge = number.bridge();
        run_program("ip", &["link", "add", &bridge, "type", "bridge"])?;
        run_program(
            "ip",
            &["address", "add", &format!("{}/24", machine::gateway(number.number)), "dev", &bridge],
        )?;
        run_program("ip", &["link", "set", &bridge, "up"])?;
        let machines = (0..count).map(|index| number.machine(index, &lower_dirs)).collect();
        let hosts = Hosts { kind, number, machines, keep: false, transport: None };
        hosts.write_ssh_files(&lower_dirs)?;
        hosts.boot(&hosts.machines)?;
        Ok(hosts)
    }

    /// Boots the hosts for a test, which must be marked `#[ignore = "needs test hosts"]`.
    ///
    /// # Panics
    /// If the hosts cannot be started, because a test that did not run must not appear to pass.
    pub fn for_test(count: usize, packages: &[&str]) -> Hosts {
        Hosts::for_test_on(Kind::Plain, count, packages)
    }

    /// Like [`Hosts::for_test`], for any kind of host.
    ///
    /// # Panics
    /// If the hosts cannot be started.
    pub fn for_test_on(kind: Kind, count: usize, packages: &[&str]) -> Hosts {
        // Hardened hosts exist to make the agent's delivery difficult.
        let agent = if kind == Kind::Hardened { None } else { installed_agent::select() };
        Hosts::for_test_with(kind, count, packages, agent.as_deref())
    }

    /// Like [`Hosts::for_test`], for tests of how the agent reaches a host.
    ///
    /// # Panics
    /// If the hosts cannot be started.
    pub fn for_test_without_agent(count: usize, packages: &[&str]) -> Hosts {
        Hosts::for_test_with(Kind::Plain, count, packages, None)
    }

    fn for_test_with(kind: Kind, count: usize, packages: &[&str], files: Option<&Path>) -> Hosts {
        match Hosts::create(kind, count, &[packages], files) {
            Ok(mut hosts) => {
                hosts.transport = BusTransport::start_if_selected(&hosts);
                hosts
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
            machine.wait_for_boot(|| {
                self.run(machine.index(), "systemctl is-system-running --wait")
            })?;
            self.run_setup_script(machine.index())
        })
    }

    fn run_setup_script(&self, index: usize) -> Result<(), Error> {
        let Some(path) = self.kind.setup_script() else { return Ok(()) };
        let script = std::fs::read_to_string(&path).map_err(io_error(&path))?;
        let output = self.run(index, &script).map_err(io_error(Path::new("ssh")))?;
        if output.status.success() {
            return Ok(());
        }
        Err(Error::Failed {
            operation: path.display().to_string(),
            message: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        })
    }

    /// The kind of these hosts.
    pub fn kind(&self) -> Kind {
        self.kind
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
            let _ = run_program(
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
        let marker = self.number.keep_marker();
        std::fs::write(&marker, repository_root().to_string_lossy().as_bytes())
            .map_err(io_error(&marker))?;
        self.keep = true;
        Ok(self.number.directory.clone())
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
    pub fn kept_directories() -> Result<Vec<PathBuf>, Error> {
        Ok(SetNumber::all_kept()?.into_iter().map(|n| n.directory).collect())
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
    pub fn directory(&self) -> &Path {
        &self.number.directory
    }

    /// The private key that is authorized for every user.
    pub fn key(&self) -> PathBuf {
        image::private_key_path()
    }

    /// The `known_hosts` file with the hosts' keys.
    pub fn known_hosts(&self) -> PathBuf {
        self.number.directory.join("known_hosts")
    }

    /// An ssh configuration that lists the hosts by name and logs in as root.
    pub fn ssh_config(&self) -> PathBuf {
        self.number.directory.join("ssh_config")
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
        command: &str,
    ) -> Result<String, Error> {
        // The hosts' network cannot reach any package mirror.
        let script = "
            tree=$1
            case $1 in *:*) tree=/mnt && mount -t overlay overlay -o \"ro,lowerdir=$1\" /mnt || exit ;; esac
            tar -C $tree --exclude=./proc/* --exclude=./sys/* --exclude=./dev/* --exclude=./etc/apt/sources.list -c . | ssh -F \"$2\" \"$3\" \"$4\"";
        let (lower, config, node) = (
            image::ensure_lower_dirs(self.kind.release(), &[packages])?,
            self.ssh_config(),
            self.machines[index].node(),
        );
        // A private mount namespace makes the mount disappear with the script.
        run_program(
            "unshare",
            &[
                "--mount",
                "sh",
                "-c",
                script,
                "feed",
                &lower,
                &config.to_string_lossy(),
                node,
                command,
            ],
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
        let is_listening = |address: &&SocketAddr| {
            TcpStream::connect_timeout(address, Duration::from_secs(10)).is_ok()
        };
        let (mut min_listening, mut polls) = (count, 0);
        std::thread::scope(|scope| {
            let working = scope.spawn(work);
            while !working.is_finished() {
                min_listening = min_listening.min(addresses.iter().filter(is_listening).count());
                polls += 1;
                std::thread::sleep(Duration::from_millis(10));
            }
        });
        (min_listening, polls)
    }

    /// Takes a host's network link down.
    ///
    /// # Errors
    /// If the interface does not exist.
    pub fn unplug(&self, index: usize) -> Result<(), Error> {
        run_program("ip", &["link", "set", &self.machines[index].veth_name(), "down"]).map(|_| ())
    }

    /// Brings a host's network link back up, and waits until an outbound-only host is on the bus.
    ///
    /// # Errors
    /// If the interface does not exist.
    pub fn plug(&self, index: usize) -> Result<(), Error> {
        run_program("ip", &["link", "set", &self.machines[index].veth_name(), "up"])?;
        // The old connection recovers only at TCP's next retransmission, whose delay has grown.
        self.reconnect_if_outbound(index);
        Ok(())
    }

    /// Runs a shell command on a host as root.
    pub fn run(&self, index: usize, command: &str) -> std::io::Result<Output> {
        let mut ssh = Command::new("ssh");
        ssh.arg("-F")
            .arg(self.ssh_config())
            .arg(format!("-oIPQoS={}", partition::HARNESS_DSCP))
            .arg(self.machines[index].node())
            .arg("--")
            .arg(command);
        ssh.stdin(Stdio::null()).output()
    }

    /// Runs a shell command on a host as root and returns its stdout.
    ///
    /// # Panics
    /// If the command fails.
    pub fn sh(&self, index: usize, command: &str) -> String {
        match self.run(index, command) {
            Ok(output) if output.status.success() => {
                String::from_utf8_lossy(&output.stdout).into_owned()
            }
            Ok(output) => panic!(
                "node-{index}: `{command}`: {}: {}",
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

    fn write_ssh_files(&self, lower_dirs: &str) -> Result<(), Error> {
        let public = image::host_key(lower_dirs)?;
        let addresses: Vec<String> = self.machines.iter().map(Machine::address).collect();
        let known_hosts = self.known_hosts();
        std::fs::write(&known_hosts, format!("{} {public}\n", addresses.join(",")))
            .map_err(io_error(&known_hosts))?;
        let directory = self.number.directory.display();
        let mut config = String::new();
        for machine in &self.machines {
            config += &format!("Host {}\n  HostName {}\n", machine.node(), machine.address());
        }
        config += &format!(
            "Host *\n  User root\n  IdentityFile {}\n  IdentitiesOnly yes\n  UserKnownHostsFile {}\n  BatchMode yes\n  ConnectTimeout 10\n  ServerAliveInterval 1\n  ServerAliveCountMax 10\n  LogLevel ERROR\n  ControlMaster auto\n  ControlPersist 60\n  ControlPath {directory}/%h.ctl\n",
            self.key().display(),
            known_hosts.display()
        );
        let path = self.ssh_config();
        std::fs::write(&path, config).map_err(io_error(&path))?;
        let inventory = self.number.directory.join("inventory.yaml");
        std::fs::write(&inventory, self.inventory(self.kind.login())).map_err(io_error(&inventory))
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

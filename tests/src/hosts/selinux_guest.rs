//! An emulated machine that enforces SELinux. A container cannot, because it shares this machine's
//! kernel. The guest has no outside network, and its writes are discarded.

use super::image::{self, Release};
use super::{Error, cache_dir, io_error, run_program};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const PACKAGES: &str = "linux-image-cloud-amd64 tiny-initramfs udev selinux-policy-default \
    policycoreutils policycoreutils-python-utils selinux-utils python3-selinux nginx-light \
    fapolicyd acl attr libcap2-bin";
const DISK_SCRIPT: &str = include_str!("selinux_disk.sh");
/// NVMe and ext4 are built into the kernel, so it needs no initrd. Rate limiting would hide denials.
const KERNEL_ARGUMENTS: &str = "root=/dev/nvme0n1 rootwait rw console=ttyS0 security=selinux \
    mitigations=off quiet systemd.default_timeout_start_sec=600 sysctl.kernel.printk_ratelimit=0 \
    log_buf_len=8M";
const BOOT_SECONDS: u64 = 900;

/// A running guest with the users of the other test hosts. It is stopped on drop.
pub struct SelinuxGuest {
    qemu: Child,
    directory: tempfile::TempDir,
}

/// Returns the directory with the guest's kernel and disk, and builds it unless it is cached.
fn ensure_disk(lower_dirs: &str) -> Result<PathBuf, Error> {
    let name = format!("selinux-{}", image::digest(&format!("{lower_dirs} {DISK_SCRIPT}")));
    let _lock = image::lock(&name)?;
    let directory = cache_dir().join(name);
    if !directory.exists() {
        let staging = directory.with_extension("new");
        if staging.exists() {
            std::fs::remove_dir_all(&staging).map_err(io_error(&staging))?;
        }
        let output = staging.to_string_lossy();
        run_program("unshare", &["--mount", "sh", "-c", DISK_SCRIPT, "disk", lower_dirs, &output])?;
        std::fs::rename(&staging, &directory).map_err(io_error(&directory))?;
    }
    Ok(directory)
}

impl SelinuxGuest {
    /// Boots a guest.
    ///
    /// # Errors
    /// If QEMU is missing, the disk cannot be built or the guest does not boot.
    pub fn start() -> Result<SelinuxGuest, Error> {
        let packages: Vec<&str> = PACKAGES.split(' ').collect();
        let lower_dirs = image::ensure_lower_dirs(Release::Bookworm, &[&packages])?;
        let disk = ensure_disk(&lower_dirs)?;
        let directory = tempfile::tempdir().map_err(io_error(&std::env::temp_dir()))?;
        let address = TcpListener::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
        let port = address.map_err(io_error(Path::new("127.0.0.1")))?.port();
        let config = format!(
            "HostName 127.0.0.1\nPort {port}\nUser root\nIdentityFile {}\nIdentitiesOnly yes\n\
             UserKnownHostsFile {}/known_hosts\nBatchMode yes\nConnectTimeout 120\nLogLevel ERROR\n",
            image::private_key_path().display(),
            directory.path().display()
        );
        let known_host = format!("[127.0.0.1]:{port} {}\n", image::host_key(&lower_dirs)?);
        for (name, text) in [("ssh_config", config), ("known_hosts", known_host)] {
            let path = directory.path().join(name);
            std::fs::write(&path, text).map_err(io_error(&path))?;
        }
        let console = directory.path().join("console");
        let qemu = Command::new("qemu-system-x86_64")
            .args("-accel tcg -m 1536 -display none -monitor none -snapshot".split(' '))
            .args(["-serial", &format!("file:{}", console.display())])
            .args(["-kernel", "kernel", "-append", KERNEL_ARGUMENTS])
            .args(["-drive", "file=disk,format=raw,if=none,id=d"])
            .args(["-device", "nvme,drive=d,serial=1", "-nic"])
            .arg(format!("user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:{port}-:22"))
            .current_dir(disk)
            .stdin(Stdio::null())
            .spawn()
            .map_err(io_error(Path::new("qemu-system-x86_64")))?;
        let mut guest = SelinuxGuest { qemu, directory };
        let has_booted = crate::poll_for(Duration::from_secs(BOOT_SECONDS), || {
            if !matches!(guest.qemu.try_wait(), Ok(None)) {
                return Some(false);
            }
            let state = guest.run_as("root", "systemctl is-system-running --wait; getenforce");
            Some(state.ok()?.ends_with("Enforcing\n"))
        });
        if has_booted == Some(true) {
            return Ok(guest);
        }
        let console = std::fs::read_to_string(&console).map_err(io_error(&console))?;
        Err(Error::Boot { name: "the SELinux guest".into(), seconds: BOOT_SECONDS, console })
    }

    fn ssh_config(&self) -> String {
        self.directory.path().join("ssh_config").display().to_string()
    }

    /// Returns an inventory whose only host, `guest`, logs in as `user`.
    pub fn inventory(&self, user: &str) -> String {
        format!(
            "all:\n  hosts:\n    guest:\n      ansible_user: {user}\n      \
             ansible_ssh_timeout: 120\n      ansible_ssh_common_args: -F {}\n",
            self.ssh_config()
        )
    }

    /// Logs in as `user`, runs a shell command and returns its stdout.
    ///
    /// # Errors
    /// If the login or the command fails.
    pub fn run_as(&self, user: &str, command: &str) -> Result<String, Error> {
        run_program("ssh", &["-F", &self.ssh_config(), "-l", user, "guest", "--", command])
    }

    /// Runs a shell command as root and returns its stdout.
    ///
    /// # Panics
    /// If the command fails.
    #[track_caller]
    pub fn sh(&self, command: &str) -> String {
        self.run_as("root", command).unwrap_or_else(|error| panic!("{error}"))
    }
}

impl Drop for SelinuxGuest {
    fn drop(&mut self) {
        if let Err(error) = self.qemu.kill().and_then(|()| self.qemu.wait()) {
            eprintln!("cannot stop the SELinux guest: {error}");
        }
    }
}

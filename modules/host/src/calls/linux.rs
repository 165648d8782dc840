//! Linux implementations of the system call wrappers.

use rustix::fs::{
    AtFlags, CWD, FallocateFlags, IFlags, MemfdFlags, Mode, OFlags, ResolveFlags, SealFlags,
    StatxAttributes, StatxFlags,
};
use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, sendto,
    socket_with,
};
use rustix::process::{Pid, PidfdFlags, Signal};
use std::ffi::CStr;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::num::NonZeroU64;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::os::unix::net::SocketAddr;
use std::path::Path;

/// Opens a pidfd, which becomes readable when the process exits. Returns `None` on failure, such as
/// before Linux 5.3; callers must then poll.
pub(crate) fn open_pidfd(process: u32) -> Option<OwnedFd> {
    let process = i32::try_from(process).ok().and_then(Pid::from_raw)?;
    rustix::process::pidfd_open(process, PidfdFlags::empty()).ok()
}

/// Arranges for this process to be killed when its parent exits. Safe to call between fork and
/// exec.
pub(crate) fn kill_on_parent_exit() -> io::Result<()> {
    Ok(rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?)
}

/// Creates a memfd, falling back to a temporary file on disk.
pub(crate) fn memory_file() -> io::Result<File> {
    let memory =
        rustix::fs::memfd_create("engine", MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING);
    memory.map(File::from).or_else(|_| tempfile::tempfile())
}

/// Punches a hole in a file: frees the range, which then reads as zeros. Returns true on success.
pub(crate) fn punch_hole(file: &File, from: u64, length: u64) -> bool {
    rustix::fs::fallocate(
        file,
        FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE,
        from,
        length,
    )
    .is_ok()
}

/// Seals a memfd so that it cannot grow. Ignores errors.
pub(crate) fn seal_against_growth(file: &File) {
    let _ = rustix::fs::fcntl_add_seals(file, SealFlags::GROW);
}

/// Returns the `open` flag `O_NOATIME`, which leaves a file's access time unchanged.
pub(crate) fn no_atime_flag() -> i32 {
    OFlags::NOATIME.bits().cast_signed()
}

/// Creates an unnamed file in a directory (`O_TMPFILE`). Returns `None` if the file system does not
/// support that.
pub(crate) fn open_unnamed_file(directory: &Path) -> Option<File> {
    let tmpfile_flag = OFlags::TMPFILE.bits().cast_signed();
    OpenOptions::new()
        .write(true)
        .read(true)
        .mode(0o600)
        .custom_flags(tmpfile_flag)
        .open(directory)
        .ok()
}

/// Starts asynchronous writeback of a file range, using `POSIX_FADV_DONTNEED`.
pub(crate) fn start_writeback(file: &File, from: u64, length: NonZeroU64) {
    let _ = rustix::fs::fadvise(file, from, Some(length), rustix::fs::Advice::DontNeed);
}

/// Flushes the whole file system that holds `file` to disk (`syncfs`).
pub(crate) fn sync_file_system(file: &File) -> io::Result<()> {
    Ok(rustix::fs::syncfs(file)?)
}

/// Sets the mode of `path` without following a symlink, even if one replaces the path concurrently.
pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    let handle =
        rustix::fs::open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
    match fs::set_permissions(
        format!("/proc/self/fd/{}", handle.as_raw_fd()),
        fs::Permissions::from_mode(mode),
    ) {
        // `/proc` is not mounted, for example in a chroot.
        Err(error) if error.kind() == io::ErrorKind::NotFound => set_mode_without_proc(path, mode),
        result => result,
    }
}

/// Sets the mode without /proc, by opening the path. Accepts only readable files and directories,
/// since opening anything else may have side effects.
fn set_mode_without_proc(path: &Path, mode: u32) -> io::Result<()> {
    let kind = fs::symlink_metadata(path)?.file_type();
    if !kind.is_file() && !kind.is_dir() {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "its mode can only be set if /proc is mounted",
        ));
    }
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    Ok(rustix::fs::fchmod(
        rustix::fs::open(path, flags, Mode::empty())?,
        Mode::from_raw_mode(mode),
    )?)
}

/// Returns the `statx` attributes of a path without following a symlink, or none on an error.
fn attributes(path: &Path) -> StatxAttributes {
    let found = rustix::fs::statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::empty());
    found.map_or(StatxAttributes::empty(), |found| found.stx_attributes)
}

/// Returns true if the path is immutable or append-only (`chattr +i`, `+a`), so that nobody can
/// remove it or its entries.
pub(crate) fn is_immutable_or_append_only(path: &Path) -> bool {
    attributes(path).intersects(StatxAttributes::IMMUTABLE | StatxAttributes::APPEND)
}

/// Returns true if the path itself is a mount point, such as a single file that a container engine
/// has bind-mounted. Requires Linux 5.8.
pub(crate) fn is_mounted(path: &Path) -> bool {
    attributes(path).contains(StatxAttributes::MOUNT_ROOT)
}

/// Opens a subdirectory. Fails with `XDEV` if it is a mount point. Also fails if it is a symlink.
pub(crate) fn open_subdirectory_on_same_mount(
    parent: BorrowedFd<'_>,
    name: &CStr,
) -> rustix::io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    match rustix::fs::openat2(
        parent,
        name,
        flags,
        Mode::empty(),
        ResolveFlags::NO_XDEV | ResolveFlags::NO_SYMLINKS,
    ) {
        // `openat2` is unavailable before Linux 5.6, and under container engines that do not
        // support it.
        Err(Errno::NOSYS | Errno::PERM) => {
            let directory = rustix::fs::openat(parent, name, flags, Mode::empty())?;
            let is_same_device =
                rustix::fs::fstat(&directory)?.st_dev == rustix::fs::fstat(parent)?.st_dev;
            if is_same_device { Ok(directory) } else { Err(Errno::XDEV) }
        }
        opened => opened,
    }
}

/// Returns the `chattr` attributes of an open file.
pub(crate) fn flags(file: &File) -> io::Result<u32> {
    Ok(rustix::fs::ioctl_getflags(file)?.bits())
}

/// Sets the `chattr` attributes of an open file.
pub(crate) fn set_flags(file: &File, flags: u32) -> io::Result<()> {
    Ok(rustix::fs::ioctl_setflags(file, IFlags::from_bits_retain(flags))?)
}

/// Returns the address of an abstract Unix socket, which has no file and disappears when its
/// process exits.
pub fn abstract_socket_address(name: String) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(name)
}

/// Returns true if the directory is on a file system that is not mounted `noexec`.
pub(crate) fn allows_exec(directory: &Path) -> bool {
    rustix::fs::statvfs(directory)
        .is_ok_and(|system| !system.f_flag.contains(rustix::fs::StatVfsMountFlags::NOEXEC))
}

/// Opens the master side of a new pseudo-terminal, with close-on-exec.
pub(crate) fn new_terminal() -> rustix::io::Result<OwnedFd> {
    use rustix::pty::OpenptFlags;
    rustix::pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC)
}

/// Builds a device number from its major and minor parts.
pub(crate) fn device_number(major: u32, minor: u32) -> u64 {
    rustix::fs::makedev(major, minor)
}

/// Splits a device number into its major and minor parts.
pub(crate) fn device_parts(number: u64) -> (u32, u32) {
    (rustix::fs::major(number), rustix::fs::minor(number))
}

/// Returns the number of the device that contains a file.
pub(crate) fn device_of(file: &rustix::fs::Stat) -> u64 {
    file.st_dev
}

/// Sends an rtnetlink(7) request and passes each reply to `on_reply` until that returns true.
pub(crate) fn route_netlink_request(
    request: &[u8],
    mut on_reply: impl FnMut(&[u8]) -> bool,
) -> io::Result<()> {
    // The default protocol, 0, is `NETLINK_ROUTE`.
    let socket = socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, None)?;
    sendto(&socket, request, SendFlags::empty(), &netlink::SocketAddrNetlink::new(0, 0))?;
    let mut buffer = vec![0; 64 << 10];
    loop {
        let (length, _) = recv(&socket, &mut buffer[..], RecvFlags::empty())?;
        if length == 0 || on_reply(&buffer[..length]) {
            return Ok(());
        }
    }
}

/// Sends a netfilter netlink request, which needs root, and returns the start of the first reply,
/// or `None` on an error or timeout.
pub(crate) fn netfilter_request(request: &[u8]) -> Option<Vec<u8>> {
    netlink_request(netlink::NETFILTER, request)
}

/// Sends a `sock_diag` netlink request and returns the start of the first reply, or `None` on an
/// error or timeout.
pub(crate) fn sock_diag_request(request: &[u8]) -> Option<Vec<u8>> {
    netlink_request(netlink::SOCK_DIAG, request)
}

/// Sends one netlink request and returns up to 256 bytes of the first reply. Returns `None` on an
/// error or after one second.
fn netlink_request(protocol: rustix::net::Protocol, request: &[u8]) -> Option<Vec<u8>> {
    use rustix::net::sockopt::{Timeout, set_socket_timeout};
    let socket =
        socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(protocol))
            .ok()?;
    set_socket_timeout(&socket, Timeout::Recv, Some(std::time::Duration::from_secs(1))).ok()?;
    rustix::net::send(&socket, request, SendFlags::empty()).ok()?;
    let mut reply = vec![0; 256];
    let (length, _) = recv(&socket, &mut reply[..], RecvFlags::empty()).ok()?;
    reply.truncate(length);
    Some(reply)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modes_are_set_where_proc_is_not_mounted() {
        let directory = tempfile::tempdir().unwrap();
        let [file, below, link] = ["file", "below", "link"].map(|name| directory.path().join(name));
        fs::write(&file, "").unwrap();
        fs::create_dir(&below).unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        for path in [&file, &below] {
            set_mode_without_proc(path, 0o2710).unwrap();
            assert_eq!(
                fs::metadata(path).unwrap().permissions().mode() & 0o7777,
                0o2710,
                "{}",
                path.display()
            );
        }
        assert!(
            set_mode_without_proc(&link, 0o600).is_err(),
            "nothing is done to what a link leads to"
        );
    }
}

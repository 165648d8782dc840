//! macOS implementations of the system call wrappers, with fallbacks for Linux-only features.

use rustix::fs::{AtFlags, CWD, Mode, OFlags};
use rustix::io::Errno;
use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::SocketAddr;
use std::path::Path;

/// Returns the error for an operation that only Linux supports.
fn linux_only_error() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "this operation is only supported on Linux")
}

/// Returns `None`: macOS has no pidfd, so callers poll for process exit.
pub(crate) fn open_pidfd(_process: u32) -> Option<OwnedFd> {
    None
}

/// Does nothing: macOS has no parent-death signal, so the child processes of a killed agent run to
/// completion.
pub(crate) fn kill_on_parent_exit() -> io::Result<()> {
    Ok(())
}

/// Creates a temporary file on disk that is deleted when it is closed.
pub(crate) fn memory_file() -> io::Result<File> {
    tempfile::tempfile()
}

/// Returns false without punching a hole: the space is freed only when the file is deleted.
pub(crate) fn punch_hole(_file: &File, _from: u64, _length: u64) -> bool {
    false
}

/// Does nothing: macOS cannot seal files, so a daemon left running may keep writing.
pub(crate) fn seal_against_growth(_file: &File) {}

/// Returns no `open` flag: macOS has no `O_NOATIME`.
pub(crate) fn no_atime_flag() -> i32 {
    0
}

/// Returns `None`: macOS has no `O_TMPFILE`.
pub(crate) fn open_unnamed_file(_directory: &Path) -> Option<File> {
    None
}

/// Does nothing: writeback is left to the system.
pub(crate) fn start_writeback(_file: &File, _from: u64, _length: NonZeroU64) {}

/// Flushes all file systems to disk (`sync`).
pub(crate) fn sync_file_system(_file: &File) -> io::Result<()> {
    rustix::fs::sync();
    Ok(())
}

/// Sets the mode of `path` without following symlinks. For a symlink, sets the mode of the link
/// itself.
pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    let mode = Mode::from_raw_mode(
        mode.try_into().map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))?,
    );
    Ok(rustix::fs::chmodat(CWD, path, mode, AtFlags::SYMLINK_NOFOLLOW)?)
}

/// Returns true if the path is immutable or append-only, so that nobody can remove it or its
/// entries: the `uchg`, `uappnd`, `schg` and `sappnd` flags of chflags(1).
pub(crate) fn is_immutable_or_append_only(path: &Path) -> bool {
    std::fs::symlink_metadata(path)
        .is_ok_and(|meta| std::os::macos::fs::MetadataExt::st_flags(&meta) & 0x0006_0006 != 0)
}

/// Returns false: on macOS only directories can be mount points, and their device numbers identify
/// them.
pub(crate) fn is_mounted(_path: &Path) -> bool {
    false
}

/// Opens a subdirectory. Fails with `XDEV` if it is a mount point. Also fails if it is a symlink.
pub(crate) fn open_subdirectory_on_same_mount(
    parent: BorrowedFd<'_>,
    name: &CStr,
) -> rustix::io::Result<OwnedFd> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let directory = rustix::fs::openat(parent, name, flags, Mode::empty())?;
    let is_same_device = rustix::fs::fstat(&directory)?.st_dev == rustix::fs::fstat(parent)?.st_dev;
    if is_same_device { Ok(directory) } else { Err(Errno::XDEV) }
}

/// Fails as unsupported: only Linux has `chattr` attributes.
pub(crate) fn flags(_file: &File) -> io::Result<u32> {
    Err(linux_only_error())
}

/// Fails as unsupported: only Linux has `chattr` attributes.
pub(crate) fn set_flags(_file: &File, _flags: u32) -> io::Result<()> {
    Err(linux_only_error())
}

/// Fails as unsupported: macOS has no abstract Unix sockets.
pub fn abstract_socket_address(_name: String) -> io::Result<SocketAddr> {
    Err(linux_only_error())
}

/// Returns true if the directory is on a file system without the `MNT_NOEXEC` flag of statfs(2).
pub(crate) fn allows_exec(directory: &Path) -> bool {
    rustix::fs::statfs(directory).is_ok_and(|system| system.f_flags & 0x4 == 0)
}

/// Opens the master side of a new pseudo-terminal, with close-on-exec.
pub(crate) fn new_terminal() -> rustix::io::Result<OwnedFd> {
    use rustix::pty::OpenptFlags;
    let master = rustix::pty::openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY)?;
    rustix::io::fcntl_setfd(&master, rustix::io::FdFlags::CLOEXEC)?;
    Ok(master)
}

/// Builds a device number from its major and minor parts.
pub(crate) fn device_number(major: u32, minor: u32) -> u64 {
    widen_device_number(rustix::fs::makedev(major, minor))
}

/// Splits a device number into its major and minor parts.
pub(crate) fn device_parts(number: u64) -> (u32, u32) {
    let number = number as i32;
    (rustix::fs::major(number), rustix::fs::minor(number))
}

/// Returns the number of the device that contains a file.
pub(crate) fn device_of(file: &rustix::fs::Stat) -> u64 {
    widen_device_number(file.st_dev)
}

/// Converts a 32-bit device number to `u64` with sign extension, as the standard library does.
fn widen_device_number(number: i32) -> u64 {
    number as u64
}

/// Fails as unsupported: macOS has no rtnetlink, so callers run programs instead.
pub(crate) fn route_netlink_request(
    _request: &[u8],
    _on_message: impl FnMut(&[u8]) -> bool,
) -> io::Result<()> {
    Err(linux_only_error())
}

/// Returns `None`: macOS has no netfilter.
pub(crate) fn netfilter_request(_request: &[u8]) -> Option<Vec<u8>> {
    None
}

/// Returns `None`: macOS has no `sock_diag` netlink.
pub(crate) fn sock_diag_request(_request: &[u8]) -> Option<Vec<u8>> {
    None
}

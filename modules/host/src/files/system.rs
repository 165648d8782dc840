//! Low-level file operations on the real file system: plain reads, and crash-safe atomic writes.

use super::metadata::setgid::{SETGID, is_root_or_member};
use super::metadata::xattrs::{Target, Xattrs};
use super::syncing::{keep_spare_name, may_defer_sync, sync_later, take_spare_name};
use super::{ChattrFlags, FileKind, Stat};
use crate::calls;
use crate::calls::io_error_message;
use crate::state_files::leftovers;
use crate::state_files::leftovers::TempFileRegistration;
use protocol::outcome::{Failure, ModuleError};
use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::num::NonZeroU64;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, SystemTime};

/// The owner, group, permission bits and times to apply.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Attributes {
    pub(super) uid: u32,
    pub(super) gid: u32,
    pub(super) mode: u32,
    /// The access and modification times to set.
    pub(super) times: (Option<f64>, Option<f64>),
    /// If true, the file may be written in place when it cannot be replaced atomically.
    pub(super) in_place: bool,
    /// The `chattr` attributes.
    pub(super) flags: Option<ChattrFlags>,
    /// If true, new content gets holes in place of its blocks of zeros.
    pub(super) is_sparse: bool,
}

/// Builds the error for a failed file operation, with the action, the OS error and a hint.
pub(super) fn io_failure(action: &str, path: &Path, error: &io::Error) -> ModuleError {
    let failure = Failure::new(format!(
        "cannot {action} {}: {}",
        super::display_path(path),
        io_error_message(error)
    ));
    let hint = match error.kind() {
        io::ErrorKind::PermissionDenied if error.raw_os_error() == Some(1) => {
            "the operation is not permitted for this user: does it need `become: true`? Or is the file immutable (see `lsattr`)?"
        }
        io::ErrorKind::PermissionDenied => "permission denied: does it need `become: true`?",
        io::ErrorKind::StorageFull => "the disk is full; the existing file is unchanged",
        io::ErrorKind::QuotaExceeded => {
            "the disk quota is exceeded; the existing file is unchanged"
        }
        io::ErrorKind::ReadOnlyFilesystem => "the file system is mounted read-only",
        io::ErrorKind::ResourceBusy => "the path is a mount point or is in use",
        io::ErrorKind::NotADirectory => "a part of the path is a file, not a directory",
        io::ErrorKind::InvalidFilename => "the name is too long for the file system",
        io::ErrorKind::NotFound => "does the directory exist? Create it first",
        _ => return failure.into(),
    };
    failure.hint(hint).into()
}

/// Returns a path's metadata without following a final symlink, or `None` if it does not exist.
pub(super) fn stat(path: &Path) -> io::Result<Option<Stat>> {
    metadata(path)?.map(|meta| to_stat(path, &meta)).transpose()
}

/// Like `stat`, in the standard library's form.
pub(super) fn metadata(path: &Path) -> io::Result<Option<fs::Metadata>> {
    match fs::symlink_metadata(path) {
        Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Ok(None)
        }
        found => found.map(Some),
    }
}

/// Converts the metadata of `path`, and reads the target of a symlink.
pub(super) fn to_stat(path: &Path, meta: &fs::Metadata) -> io::Result<Stat> {
    let file_type = meta.file_type();
    let kind = match file_type {
        _ if file_type.is_file() => FileKind::File,
        _ if file_type.is_dir() => FileKind::Directory,
        _ if file_type.is_symlink() => FileKind::Link,
        _ if file_type.is_char_device() => FileKind::CharDevice,
        _ if file_type.is_block_device() => FileKind::BlockDevice,
        _ if file_type.is_fifo() => FileKind::Fifo,
        _ => FileKind::Socket,
    };
    let seconds = |whole: i64, nanos: i64| whole as f64 + nanos as f64 / 1e9;
    Ok(Stat {
        kind,
        mode: meta.mode() & 0o7777,
        uid: meta.uid(),
        gid: meta.gid(),
        size: meta.size(),
        inode: meta.ino(),
        device: meta.dev(),
        device_type: meta.rdev(),
        blocks: (meta.blocks(), meta.blksize()),
        links: meta.nlink(),
        times: (
            seconds(meta.atime(), meta.atime_nsec()),
            seconds(meta.mtime(), meta.mtime_nsec()),
            seconds(meta.ctime(), meta.ctime_nsec()),
        ),
        target: if kind == FileKind::Link { Some(fs::read_link(path)?) } else { None },
    })
}

/// Reads a small regular file with one system call. Returns `None` if that fails, or if the file
/// does not have exactly `size` bytes.
pub fn read_with_size(mut file: &File, size: u64) -> Option<Vec<u8>> {
    let size = usize::try_from(size).ok()?;
    let mut content = vec![0; size + 1];
    let length = file.read(&mut content).ok()?;
    content.truncate(size);
    (length == size).then_some(content)
}

/// Opens a file for reading, without updating its access time if the system allows that.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    match OpenOptions::new().read(true).custom_flags(calls::no_atime_flag()).open(path) {
        // Only a file's owner may use `O_NOATIME`.
        Err(e) if e.raw_os_error() == Some(1) => File::open(path),
        other => other,
    }
}

/// Returns the raw names of a directory's entries.
pub(super) fn list(path: &Path) -> io::Result<Vec<OsString>> {
    let mut names = Vec::new();
    for entry in rustix::fs::Dir::new(open(path)?)? {
        let entry = entry?;
        let name = entry.file_name().to_bytes();
        if name != b"." && name != b".." {
            names.push(OsString::from_vec(name.to_vec()));
        }
    }
    Ok(names)
}

/// Returns this process's umask. It is cached, since the process never changes it.
pub fn umask() -> u32 {
    UMASK.load(Ordering::Relaxed)
}

/// Sets the process's umask.
pub(crate) fn set_umask(mask: u32) {
    UMASK.store(mask, Ordering::Relaxed);
    // `RawMode` has 16 bits on macOS, and a umask needs only nine.
    rustix::process::umask(rustix::fs::Mode::from_bits_truncate(mask as rustix::fs::RawMode));
}

/// The system call cannot read the umask without changing it, for all threads.
static UMASK: LazyLock<AtomicU32> = LazyLock::new(|| {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("Umask:"));
    line.and_then(|octal| u32::from_str_radix(octal.trim(), 8).ok()).unwrap_or(0o022).into()
});

/// Writeback of a large file is started after every this many bytes.
const WRITEBACK_CHUNK_BYTES: u64 = 16 << 20;

/// A private temporary file, open for writing. It is removed on drop unless it has been renamed.
pub(super) struct TemporaryFile {
    pub(super) path: PathBuf,
    pub(super) file: File,
    is_persisted: bool,
    /// Records the file for cleanup until it is renamed, in case this process is killed.
    registration: TempFileRegistration,
}

impl TemporaryFile {
    /// Creates a temporary file in `directory`, with a name derived from `name`.
    pub(super) fn create_in(directory: &Path, name: &str) -> io::Result<TemporaryFile> {
        let create = |path: &Path| {
            OpenOptions::new().write(true).read(true).create_new(true).mode(0o600).open(path)
        };
        // If another user has taken the name in the meantime, a new one is chosen.
        if let Some((path, registration)) = take_spare_name(directory)
            && let Ok(file) = create(&path)
        {
            return Ok(TemporaryFile { path, file, is_persisted: false, registration });
        }
        let (path, file, registration) = create_unique(directory, name, create)?;
        Ok(TemporaryFile { path, file, is_persisted: false, registration })
    }

    /// Links an unnamed file into `directory` under a hidden temporary name derived from `name`.
    /// Copies the file if it cannot be linked.
    fn link_unnamed(mut file: File, directory: &Path, name: &str) -> io::Result<TemporaryFile> {
        use rustix::fs::{AtFlags, CWD, linkat};
        let by_handle = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&file));
        match create_unique(directory, name, |path| {
            Ok(linkat(CWD, &by_handle, CWD, path, AtFlags::SYMLINK_FOLLOW)?)
        }) {
            Ok((path, (), registration)) => {
                Ok(TemporaryFile { path, file, is_persisted: false, registration })
            }
            // Linking can fail, for example in a chroot without `/proc`.
            Err(_) => {
                let mut copy = TemporaryFile::create_in(directory, name)?;
                file.rewind()?;
                io::copy(&mut file, &mut copy.file)?;
                Ok(copy)
            }
        }
    }

    /// Atomically renames the file to its destination.
    fn rename(&mut self, to: &Path) -> io::Result<()> {
        fs::rename(&self.path, to)?;
        self.is_persisted = true;
        Ok(())
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        if !self.is_persisted {
            // There is no way to recover if the removal fails.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Calls `create` with a hidden random path in `directory`, derived from `name`, and retries if
/// that path exists. Returns the path, the result of `create`, and the record used to clean it up
/// after a crash.
fn create_unique<T>(
    directory: &Path,
    name: &str,
    create: impl Fn(&Path) -> io::Result<T>,
) -> io::Result<(PathBuf, T, TempFileRegistration)> {
    // Leave room for the prefix and suffix within the 255-byte limit on file names.
    let name: String = name.chars().take(50).collect();
    let mut tries = 0;
    loop {
        let path = directory.join(OsString::from(format!(".{name}.engine-{:08x}", random())));
        let registration = leftovers::register_temp_file(&path);
        match create(&path) {
            Ok(created) => return Ok((path, created, registration)),
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists && tries < 100 => tries += 1,
            Err(e) => return Err(e),
        }
    }
}

fn random() -> u32 {
    use std::hash::{BuildHasher, Hasher};
    // The standard library seeds each `RandomState` from the system's source of randomness.
    std::collections::hash_map::RandomState::new().build_hasher().finish() as u32
}

/// Writes a file atomically: `path` always has either the old or the new content, and never the
/// wrong permissions.
///
/// Refuses to replace a device, because a regular file at `/dev/null`, for example, would break the
/// whole host.
///
/// With `in_place`, falls back to overwriting the file if it cannot be replaced, as when a
/// container engine has bind-mounted it.
pub(super) fn write(
    path: &Path,
    content: &[u8],
    attributes: &Attributes,
    xattrs: &Xattrs,
) -> io::Result<()> {
    refuse_device(path)?;
    match replace(path, content, attributes, xattrs) {
        Err(e) if attributes.in_place && is_replacement_refused(&e) && path.is_file() => {
            // Do not follow a symlink that has replaced the file in the meantime.
            let nofollow_flag = rustix::fs::OFlags::NOFOLLOW.bits() as i32;
            let mut file = OpenOptions::new()
                .write(true)
                .truncate(true)
                .custom_flags(nofollow_flag)
                .open(path)?;
            file.write_all(content)?;
            file.sync_all()?;
            // A user may be able to write a file without owning it. Its attributes are then left
            // unchanged.
            let user = rustix::process::geteuid();
            let may_set_attributes = user.is_root() || file.metadata()?.uid() == user.as_raw();
            if may_set_attributes {
                set_attributes(path, attributes, xattrs, false)
            } else {
                Ok(())
            }
        }
        written => written,
    }
}

/// Returns true if the error means that a file cannot be replaced but may still be writable.
fn is_replacement_refused(error: &io::Error) -> bool {
    use rustix::io::Errno;
    [Errno::BUSY, Errno::PERM, Errno::ACCESS, Errno::XDEV, Errno::TXTBSY]
        .into_iter()
        .any(|e| error.raw_os_error() == Some(e.raw_os_error()))
}

/// Atomically writes a file at `path`.
pub(super) fn replace(
    path: &Path,
    content: &[u8],
    attributes: &Attributes,
    xattrs: &Xattrs,
) -> io::Result<()> {
    let (directory, name) = split_path(path);
    let mut temporary = TemporaryFile::create_in(directory, &name)?;
    if attributes.is_sparse {
        crate::large_content::append_with_holes(&mut temporary.file, content)?;
    } else {
        temporary.file.write_all(content)?;
    }
    move_into_place(temporary, path, attributes, xattrs)
}

/// An unnamed temporary file on the destination's file system. It is deleted when closed.
pub(super) struct UnnamedFile {
    file: File,
    length: u64,
    /// The number of bytes for which writeback has been started.
    writeback_offset: u64,
}

impl UnnamedFile {
    /// Creates an unnamed file in the directory of `path`, or returns `None` if the file system
    /// does not support that.
    pub(super) fn new(path: &Path) -> Option<UnnamedFile> {
        calls::open_unnamed_file(split_path(path).0).map(|file| UnnamedFile {
            file,
            length: 0,
            writeback_offset: 0,
        })
    }

    /// Moves the file to `path`, with the same guarantees as [`write`].
    pub(super) fn move_into_place(
        self,
        path: &Path,
        attributes: &Attributes,
        xattrs: &Xattrs,
    ) -> io::Result<()> {
        refuse_device(path)?;
        let (directory, name) = split_path(path);
        move_into_place(
            TemporaryFile::link_unnamed(self.file, directory, &name)?,
            path,
            attributes,
            xattrs,
        )
    }
}

impl Write for UnnamedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.length += written as u64;
        let unflushed_bytes = self.length - self.writeback_offset;
        if let Some(length) =
            NonZeroU64::new(unflushed_bytes).filter(|_| unflushed_bytes >= WRITEBACK_CHUNK_BYTES)
        {
            // Overlap writing to disk with receiving the rest of the content.
            calls::start_writeback(&self.file, self.writeback_offset, length);
            self.writeback_offset = self.length;
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Splits a path into its parent directory and file name.
fn split_path(path: &Path) -> (&Path, String) {
    (
        path.parent().unwrap_or(Path::new("/")),
        path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default(),
    )
}

/// Gives a written temporary file its owner, mode, times and extended attributes, syncs it
/// unless that can be deferred, renames it to `path`, and sets its `chattr` attributes.
fn move_into_place(
    mut temporary: TemporaryFile,
    path: &Path,
    attributes: &Attributes,
    xattrs: &Xattrs,
) -> io::Result<()> {
    let temporary_metadata = temporary.file.metadata()?;
    if (temporary_metadata.uid(), temporary_metadata.gid()) != (attributes.uid, attributes.gid) {
        std::os::unix::fs::fchown(&temporary.file, Some(attributes.uid), Some(attributes.gid))?;
    }
    Target::Open(&temporary.file).set_all(xattrs)?;
    temporary.file.set_permissions(fs::Permissions::from_mode(attributes.mode))?;
    let replaced = metadata(path)?;
    if let Some(replaced) = &replaced {
        ensure_newer(&temporary.file, &temporary_metadata, replaced)?;
    }
    set_times(&temporary.file, attributes.times)?;
    let is_deferred = may_defer_sync(path, &temporary_metadata, replaced.as_ref());
    if !is_deferred {
        temporary.file.sync_all()?;
    }
    temporary.rename(path)?;
    if is_deferred {
        // Syncing the file system includes its directories.
        keep_spare_name(
            std::mem::take(&mut temporary.path),
            std::mem::take(&mut temporary.registration),
        );
    } else {
        sync_later(split_path(path).0);
    }
    // Set the attributes last, because an immutable file cannot be replaced or renamed.
    attributes.flags.map_or(Ok(()), |flags| flags.apply_to_path(path))
}

fn refuse_device(path: &Path) -> io::Result<()> {
    let is_device = |kind: fs::FileType| kind.is_char_device() || kind.is_block_device();
    match fs::symlink_metadata(path) {
        Ok(metadata) if is_device(metadata.file_type()) => {
            Err(io::Error::other("it is a device, which cannot be replaced by a file"))
        }
        _ => Ok(()),
    }
}

/// Ensures that a file is newer than the one it replaces. File system clocks are coarse, and tools
/// that compare only timestamps, such as `make` or a backup program, would otherwise miss the
/// change.
fn ensure_newer(
    file: &File,
    new_metadata: &fs::Metadata,
    replaced: &fs::Metadata,
) -> io::Result<()> {
    let times_of = |file_metadata: &fs::Metadata| {
        Ok::<_, io::Error>((file_metadata.accessed()?, file_metadata.modified()?))
    };
    let (now, before) = (SystemTime::now(), times_of(replaced));
    let (accessed, modified) = times_of(new_metadata)?;
    match before {
        Ok(before)
            if (accessed <= before.0 || modified <= before.1) && before.0.max(before.1) < now =>
        {
            file.set_times(fs::FileTimes::new().set_accessed(now).set_modified(now))
        }
        _ => Ok(()),
    }
}

fn set_times(file: &File, (accessed, modified): (Option<f64>, Option<f64>)) -> io::Result<()> {
    if accessed.is_none() && modified.is_none() {
        return Ok(());
    }
    let mut times = fs::FileTimes::new();
    if let Some(seconds) = accessed {
        times = times.set_accessed(to_system_time(seconds));
    }
    if let Some(seconds) = modified {
        times = times.set_modified(to_system_time(seconds));
    }
    file.set_times(times)
}

/// Converts seconds since 1970, possibly negative, to a `SystemTime`. Returns the epoch if they are
/// out of range.
fn to_system_time(seconds: f64) -> SystemTime {
    let distance = Duration::try_from_secs_f64(seconds.abs()).unwrap_or_default();
    let time = if seconds < 0.0 {
        SystemTime::UNIX_EPOCH.checked_sub(distance)
    } else {
        SystemTime::UNIX_EPOCH.checked_add(distance)
    };
    time.unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Creates a directory with the given attributes.
pub(super) fn make_directory(
    path: &Path,
    attributes: &Attributes,
    xattrs: &Xattrs,
) -> io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    // Keep the directory private until it has its owner and mode. If the user is not in its group,
    // that group is inherited, and chmod(2) would clear the inherited setgid bit.
    let must_avoid_chmod = attributes.mode & SETGID != 0
        && !is_root_or_member(attributes.gid)
        && fs::metadata(split_path(path).0)
            .is_ok_and(|parent| parent.mode() & SETGID != 0 && parent.gid() == attributes.gid);
    let initial_mode = if must_avoid_chmod { attributes.mode & 0o777 } else { 0o700 };
    match fs::DirBuilder::new().mode(initial_mode).create(path) {
        // Several inventory hosts may be this same machine, and create the same parent
        // concurrently.
        Err(error)
            if error.kind() == io::ErrorKind::AlreadyExists
                && fs::symlink_metadata(path).is_ok_and(|meta| meta.is_dir()) => {}
        other => other?,
    }
    set_attributes(path, attributes, xattrs, false)
}

/// Creates a symlink, replacing any existing link or file.
pub(super) fn make_link(path: &Path, target: &Path) -> io::Result<()> {
    replace_with_link(path, |link_path| std::os::unix::fs::symlink(target, link_path))
}

/// Creates a hard link, replacing any existing file.
pub(super) fn make_hard_link(path: &Path, source: &Path) -> io::Result<()> {
    replace_with_link(path, |link_path| fs::hard_link(source, link_path))
}

/// Creates a link at `path` with `create`. Replaces an existing file or link atomically, and also
/// replaces an empty directory. Refuses to replace a device.
fn replace_with_link(path: &Path, create: impl Fn(&Path) -> io::Result<()>) -> io::Result<()> {
    refuse_device(path)?;
    match create(path) {
        Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
        other => return other,
    }
    if fs::symlink_metadata(path)?.is_dir() {
        // `remove_dir` fails unless the directory is empty.
        fs::remove_dir(path)?;
        return create(path);
    }
    let (directory, name) = split_path(path);
    let (temporary_path, (), _registration) = create_unique(directory, &name, create)?;
    fs::rename(&temporary_path, path).inspect_err(|_| {
        let _ = fs::remove_file(&temporary_path);
    })?;
    sync_later(directory);
    Ok(())
}

/// Returns true if `time`, in seconds since 1970, is within two seconds of the present.
fn is_now(time: Option<f64>) -> bool {
    let now =
        SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs_f64();
    time.is_some_and(|time| (time - now).abs() < 2.0)
}

/// Sets the owner, group, mode, times and attributes of an existing path. A symlink's mode cannot
/// be set.
pub(super) fn set_attributes(
    path: &Path,
    attributes: &Attributes,
    xattrs: &Xattrs,
    is_link: bool,
) -> io::Result<()> {
    let current = fs::symlink_metadata(path)?;
    if (current.uid(), current.gid()) != (attributes.uid, attributes.gid) {
        std::os::unix::fs::lchown(path, Some(attributes.uid), Some(attributes.gid))?;
    }
    Target::Path(path).set_all(xattrs)?;
    // Set the mode after the owner, because `chown` clears the setuid and setgid bits.
    if !is_link && fs::symlink_metadata(path)?.mode() & 0o7777 != attributes.mode {
        calls::set_mode(path, attributes.mode)?;
    }
    let (accessed, modified) = attributes.times;
    if accessed.is_some() || modified.is_some() {
        let to_timespec = |time: Option<f64>| match time {
            Some(seconds) => rustix::fs::Timespec {
                tv_sec: seconds.floor() as i64,
                tv_nsec: ((seconds - seconds.floor()) * 1e9) as _,
            },
            None => rustix::fs::Timespec { tv_sec: 0, tv_nsec: rustix::fs::UTIME_OMIT as _ },
        };
        let times = rustix::fs::Timestamps {
            last_access: to_timespec(accessed),
            last_modification: to_timespec(modified),
        };
        let set = |times| {
            rustix::fs::utimensat(
                rustix::fs::CWD,
                path,
                times,
                rustix::fs::AtFlags::SYMLINK_NOFOLLOW,
            )
        };
        match set(&times) {
            // A user who can write a file but does not own it may set its times only to the current
            // time.
            Err(rustix::io::Errno::PERM) if is_now(accessed) && is_now(modified) => {
                let now = rustix::fs::Timespec { tv_sec: 0, tv_nsec: rustix::fs::UTIME_NOW as _ };
                set(&rustix::fs::Timestamps { last_access: now, last_modification: now })?;
            }
            other => other?,
        }
    }
    attributes.flags.map_or(Ok(()), |flags| flags.apply_to_path(path))
}

//! Decides on the system calls that the seccomp filter passes to the tracer.

#![expect(non_upper_case_globals, reason = "the names of system calls are those of C")]

use super::paths::{OTHER_PROCESS, Reads, Target};
use super::queries::{self, Query, SYSTEMD_SOCKETS};
use super::tracee::{SystemCall, Tracee};
use crate::{Access, FIREWALL_STATE, Hindrance, NETWORK_STATE, SYSTEMD_STATE};
use libc::*;
use std::ffi::CString;
use std::io::Read;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// The devices that a command may read. Of these, it may write only to the first.
pub(super) const HARMLESS_DEVICES: [&str; 4] =
    ["/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"];

/// Regular files, and directories of them, for which reading consumes data or has another effect.
const CONSUMED_BY_READING: [&str; 5] = [
    "/proc/kmsg",
    "/proc/sys/vm/stat_refresh",
    "/sys/class/zram-control",
    "/sys/kernel/debug",
    "/sys/kernel/tracing",
];

/// The name service cache. Without it, the C library looks names up itself.
const NSCD_SOCKET: &[u8] = b"/var/run/nscd/socket";

/// The subcommands that update git's index only if they can, to speed up later commands.
const GIT_QUERIES: [&[u8]; 3] = [b"describe", b"diff", b"status"];

/// The kernel reads this much of a script to find its interpreter.
const MAX_SHEBANG_BYTES: u64 = 256;
const FCHMODAT2: i64 = 452;
/// The calls that Linux has added since 6.4, or will add. They have the same numbers on all processors.
const RECENT_CALLS: std::ops::Range<i64> = 451..512;
const GET_AUXV: c_int = 0x4155_5856;

/// What happens to a system call that does not hinder the command.
pub(super) enum Verdict {
    /// The kernel executes it.
    Continue,
    /// It is not executed, and returns this value.
    Return(i64),
}

fn fail(errno: c_int) -> Result<Verdict, Hindrance> {
    Ok(Verdict::Return(-i64::from(errno)))
}

/// The rules for one command, and what it has read.
pub(super) struct Policy {
    pub(super) scratch: Option<PathBuf>,
    pub(super) clock_offset: Duration,
    pub(super) reads: Reads,
}

/// A path argument: a directory descriptor, and the address of a name that is relative to it.
#[derive(Clone, Copy)]
struct PathArgument(u64, u64);

const CWD: u64 = AT_FDCWD as u64;

impl Policy {
    /// Decides on a call, and records what it reads.
    pub(super) fn decide(
        &mut self,
        tracee: Tracee,
        call: &SystemCall,
    ) -> Result<Verdict, Hindrance> {
        self.decide_for_any_program(tracee, call).or_else(|hindrance| {
            match queries::of_process(tracee) {
                Some(query) => self.decide_for_query(query, call, hindrance),
                None => Err(hindrance),
            }
        })
    }

    /// Allows a call that would hinder another program, if the query needs it.
    fn decide_for_query(
        &mut self,
        query: Query,
        call: &SystemCall,
        hindrance: Hindrance,
    ) -> Result<Verdict, Hindrance> {
        let [family, _, protocol, ..] = call.arguments.map(|argument| argument as c_int);
        let state = match (query, call.number, &hindrance) {
            // These affect only the process and its own sockets. Landlock refuses to bind to a path.
            (_, SYS_setsockopt | SYS_bind | SYS_capset, _) => return Ok(Verdict::Continue),
            // systemctl checks for a chroot, which only root may do.
            (Query::Systemd | Query::Settings(_) | Query::RunLevel, ..)
                if hindrance == OTHER_PROCESS =>
            {
                return fail(EACCES);
            }
            // The C library locks the login records. A real lock would block logins.
            (Query::RunLevel, SYS_fcntl, _) => return Ok(Verdict::Return(0)),
            (Query::Systemd | Query::Settings(_), SYS_connect, Hindrance::Connection(path))
                if SYSTEMD_SOCKETS.iter().any(|socket| path == Path::new(socket)) =>
            {
                if let Query::Settings(files) = query {
                    for file in files {
                        self.reads.record(Path::new(file), Access::Content)?;
                    }
                }
                SYSTEMD_STATE
            }
            (Query::Network, SYS_socket, _)
                if (family, protocol) == (AF_NETLINK, NETLINK_ROUTE) =>
            {
                NETWORK_STATE
            }
            // Rules name interfaces by their numbers, which only the routing family resolves.
            (Query::Firewall, SYS_socket, _)
                if family == AF_NETLINK
                    && [NETLINK_NETFILTER, NETLINK_ROUTE].contains(&protocol) =>
            {
                FIREWALL_STATE
            }
            _ => return Err(hindrance),
        };
        self.reads.record(Path::new(state), Access::Entries).map(|()| Verdict::Continue)
    }

    fn decide_for_any_program(
        &mut self,
        tracee: Tracee,
        call: &SystemCall,
    ) -> Result<Verdict, Hindrance> {
        let (number, [a, b, c, d, ..]) = with_directory_argument(call);
        let (plain, at, descriptor) =
            (PathArgument(CWD, a), PathArgument(a, b), PathArgument(a, 0));
        let follows = |flags: u64| flags as c_int & AT_SYMLINK_NOFOLLOW == 0;
        match number {
            SYS_openat => self.open(tracee, at, c as c_int),
            SYS_execve => self.execute(tracee, plain),
            SYS_execveat => self.execute(tracee, at),
            SYS_newfstatat | SYS_faccessat2 => self.inspect(tracee, at, follows(d)),
            SYS_faccessat => self.inspect(tracee, at, true),
            SYS_readlinkat => self.inspect(tracee, at, false),
            SYS_chdir | SYS_statfs | SYS_getxattr | SYS_listxattr => {
                self.inspect(tracee, plain, true)
            }
            SYS_lgetxattr | SYS_llistxattr => self.inspect(tracee, plain, false),
            SYS_statx => {
                let target = self.resolve(tracee, at, follows(c))?;
                let changes_with_entries = STATX_MTIME | STATX_CTIME | STATX_NLINK | STATX_SIZE;
                let is_directory = target.metadata.as_ref().is_some_and(|found| found.is_dir());
                let reads_entries = is_directory && d as c_uint & changes_with_entries != 0;
                self.read(&target, if reads_entries { Access::Entries } else { Access::Metadata })
            }
            SYS_getdents64 => {
                let target = self.resolve(tracee, descriptor, true)?;
                self.read(&target, Access::Entries)
            }
            SYS_uname => {
                self.reads.record(Path::new("/proc/sys/kernel/hostname"), Access::Content)?;
                Ok(Verdict::Continue)
            }

            SYS_mkdirat => self.make_directory(tracee, at),
            SYS_unlinkat => self.remove(tracee, at),
            RENAMEAT | SYS_renameat2 => self.rename(tracee, at, PathArgument(c, d)),
            SYS_fchmod => self.change_mode(tracee, descriptor, b),
            SYS_fchmodat | FCHMODAT2 => self.change_mode(tracee, at, c),
            SYS_fchownat | SYS_utimensat | SYS_mknodat => self.refuse_write(tracee, at),
            SYS_fchown | SYS_fsetxattr | SYS_fremovexattr | SYS_fallocate => {
                self.refuse_write(tracee, descriptor)
            }
            SYS_truncate | SYS_setxattr | SYS_lsetxattr | SYS_removexattr | SYS_lremovexattr => {
                self.refuse_write(tracee, plain)
            }
            SYS_symlinkat => self.refuse_write(tracee, PathArgument(b, c)),
            SYS_linkat => self.refuse_write(tracee, PathArgument(c, d)),

            // Libraries ask as they start. Outside the sandbox, the flag is not set.
            SYS_prctl if a as c_int == PR_GET_NO_NEW_PRIVS => Ok(Verdict::Return(0)),
            SYS_prctl if (a as c_int, b as c_int) == (PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET) => {
                Ok(Verdict::Continue)
            }
            SYS_prctl if a as c_int == GET_AUXV => self.write_auxiliary_vector(tracee, b, c),
            SYS_connect => self.connect(tracee, b, c),
            // The command has a session of its own, so its process groups contain nothing else.
            SYS_kill if a as pid_t == 0 => Ok(Verdict::Continue),
            SYS_kill | SYS_tkill | SYS_tgkill
                if Tracee((a as pid_t).wrapping_abs()).is_traced() =>
            {
                Ok(Verdict::Continue)
            }
            // A child that has ended is no longer traced, and a signal has no effect on it.
            SYS_kill if is_ended_child(Tracee(a as pid_t)) => Ok(Verdict::Return(0)),
            SYS_clock_gettime => self.write_time(tracee, b, 1),
            SYS_gettimeofday => self.write_time(tracee, a, 1000),
            #[cfg(target_arch = "x86_64")]
            SYS_time => {
                let seconds = self.now().as_secs();
                if a != 0 {
                    tracee.write(a, &[seconds]).or(Err(Hindrance::Opaque))?;
                }
                Ok(Verdict::Return(seconds.cast_signed()))
            }
            // These cannot be checked. Programs fall back to older calls, as on an older kernel.
            SYS_clone3 | SYS_openat2 | SYS_pidfd_open | SYS_io_uring_setup => fail(ENOSYS),
            _ if RECENT_CALLS.contains(&number) => fail(ENOSYS),
            _ => {
                Err(describe_call(number).map_or(Hindrance::SystemCall(number), Hindrance::Action))
            }
        }
    }

    /// Checks the program that a thread has just started, and records it.
    pub(super) fn check_program(&mut self, tracee: Tracee) -> Result<(), Hindrance> {
        let link = tracee.entry("exe");
        let (Ok(path), Ok(metadata)) = (link.read_link(), link.metadata()) else {
            return Err(Hindrance::Opaque);
        };
        let is_setuid = metadata.mode() & S_ISUID != 0;
        if is_setuid || metadata.mode() & S_ISGID != 0 || has_capabilities(&link) {
            // The sandbox grants no privileges, which makes no difference only for root.
            let is_root = tracee.status("Uid").is_ok_and(|uid| uid == "0");
            if !is_root || is_setuid && metadata.uid() != 0 {
                return Err(Hindrance::Privileged(path));
            }
        }
        if !self.clock_offset.is_zero() {
            tracee.hide_vdso().or(Err(Hindrance::Opaque))?;
        }
        self.reads.record(&path, Access::Content)
    }

    fn resolve(
        &mut self,
        tracee: Tracee,
        PathArgument(directory, address): PathArgument,
        follows_link: bool,
    ) -> Result<Target, Hindrance> {
        let name = tracee.read_path(address).or(Err(Hindrance::Opaque))?;
        self.reads.resolve(tracee, directory as c_int, &name, follows_link)
    }

    fn is_scratch(&self, path: &Path) -> bool {
        self.scratch.as_ref().is_some_and(|scratch| path.starts_with(scratch))
    }

    fn read(&mut self, target: &Target, access: Access) -> Result<Verdict, Hindrance> {
        if !target.is_own_stream && !self.is_scratch(&target.path) {
            self.reads.record(&target.path, access)?;
        }
        Ok(Verdict::Continue)
    }

    fn inspect(
        &mut self,
        tracee: Tracee,
        path: PathArgument,
        follows_link: bool,
    ) -> Result<Verdict, Hindrance> {
        let target = self.resolve(tracee, path, follows_link)?;
        self.read(&target, Access::Metadata)
    }

    fn open(
        &mut self,
        tracee: Tracee,
        path: PathArgument,
        flags: c_int,
    ) -> Result<Verdict, Hindrance> {
        let is_exclusive = flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL;
        let target = self.resolve(tracee, path, flags & O_NOFOLLOW == 0 && !is_exclusive)?;
        let is_read_only = flags & O_ACCMODE == O_RDONLY;
        // Landlock checks truncation only since Linux 6.2.
        if is_read_only && flags & O_TRUNC != 0 {
            return Err(Hindrance::Write(target.path));
        }
        if flags & O_PATH != 0 || target.is_own_stream {
            return self.read(&target, Access::Metadata);
        }
        if target.path == Path::new("/dev/tty") {
            // As in an apply, the command has no controlling terminal.
            return fail(ENXIO);
        }
        if !is_read_only || flags & O_CREAT != 0 {
            return if self.is_scratch(&target.path) || target.path == Path::new("/dev/null") {
                Ok(Verdict::Continue)
            } else if target.metadata.is_none() && flags & O_CREAT == 0 {
                self.read(&target, Access::Metadata).and_then(|_| fail(ENOENT))
            } else {
                refuse_unless_cache(tracee, target.path)
            };
        }
        match &target.metadata {
            Some(found) if found.is_dir() || found.is_symlink() => {
                self.read(&target, Access::Metadata)
            }
            // The kernel opens nothing else with this flag.
            Some(_) if flags & O_DIRECTORY != 0 => self.read(&target, Access::Metadata),
            Some(found) if !is_harmless_to_read(&target.path, found) => {
                Err(Hindrance::SpecialFile(target.path))
            }
            // These programs look at processes only to detect a container.
            _ if target.path.starts_with("/proc")
                && matches!(queries::of_process(tracee), Some(Query::Settings(_))) =>
            {
                Ok(Verdict::Continue)
            }
            _ => self.read(&target, Access::Content),
        }
    }

    /// Records a program, and the interpreter that the kernel opens for a script.
    fn execute(&mut self, tracee: Tracee, path: PathArgument) -> Result<Verdict, Hindrance> {
        let target = self.resolve(tracee, path, true)?;
        if target
            .metadata
            .as_ref()
            .is_some_and(|found| found.is_file() && found.mode() & 0o111 != 0)
            && let Some(interpreter) = interpreter_of(&target.path)
        {
            let interpreter = self.reads.resolve(tracee, AT_FDCWD, &interpreter, true)?;
            self.read(&interpreter, Access::Content)?;
        }
        self.read(&target, Access::Content)
    }

    fn make_directory(&mut self, tracee: Tracee, path: PathArgument) -> Result<Verdict, Hindrance> {
        let target = self.resolve(tracee, path, false)?;
        if self.is_scratch(&target.path) {
            Ok(Verdict::Continue)
        } else if target.metadata.is_some() {
            self.read(&target, Access::Metadata).and_then(|_| fail(EEXIST))
        } else {
            refuse_unless_cache(tracee, target.path)
        }
    }

    fn remove(&mut self, tracee: Tracee, path: PathArgument) -> Result<Verdict, Hindrance> {
        let target = self.resolve(tracee, path, false)?;
        if target.path.parent().is_some_and(|parent| self.is_scratch(parent)) {
            Ok(Verdict::Continue)
        } else {
            Err(Hindrance::Write(target.path))
        }
    }

    /// Allows renaming within one scratch directory. Before Linux 5.19, Landlock refuses any other.
    fn rename(
        &mut self,
        tracee: Tracee,
        from: PathArgument,
        to: PathArgument,
    ) -> Result<Verdict, Hindrance> {
        let (from, to) = (self.resolve(tracee, from, false)?, self.resolve(tracee, to, false)?);
        match to.path.parent() {
            Some(parent) if self.is_scratch(parent) && from.path.parent() == Some(parent) => {
                Ok(Verdict::Continue)
            }
            _ => Err(Hindrance::Write(to.path)),
        }
    }

    /// Landlock does not check modes, so the call is never executed. Bash sets the mode that its
    /// file for a here-document already has, and another after removing the file.
    fn change_mode(
        &mut self,
        tracee: Tracee,
        path: PathArgument,
        mode: u64,
    ) -> Result<Verdict, Hindrance> {
        let target = self.resolve(tracee, path, true)?;
        let is_immaterial = target
            .metadata
            .is_some_and(|found| found.mode() & 0o7777 == mode as u32 || found.nlink() == 0);
        if is_immaterial && self.is_scratch(&target.path) {
            Ok(Verdict::Return(0))
        } else {
            Err(Hindrance::Write(target.path))
        }
    }

    fn refuse_write(&mut self, tracee: Tracee, path: PathArgument) -> Result<Verdict, Hindrance> {
        Err(Hindrance::Write(self.resolve(tracee, path, false)?.path))
    }

    /// Never connects. The command continues only if the connection would have failed anyway, or
    /// is optional.
    fn connect(&mut self, tracee: Tracee, address: u64, length: u64) -> Result<Verdict, Hindrance> {
        let mut bytes = vec![0; (length as socklen_t as usize).min(size_of::<sockaddr_un>())];
        tracee.read(address, &mut bytes).or(Err(Hindrance::Opaque))?;
        let name = bytes.get(size_of::<sa_family_t>()..).unwrap_or_default();
        match name.split(|byte| *byte == 0).next().unwrap_or_default() {
            [] => Err(Hindrance::Action("connect to a socket")),
            NSCD_SOCKET => fail(ENOENT),
            name => {
                let target = self.reads.resolve(tracee, AT_FDCWD, name, true)?;
                match target.path.symlink_metadata() {
                    Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                        self.read(&target, Access::Metadata).and_then(|_| fail(ENOENT))
                    }
                    _ => Err(Hindrance::Connection(target.path)),
                }
            }
        }
    }

    /// Answers `PR_GET_AUXV`. The kernel's copy would reveal the vDSO, and with it the real clock.
    fn write_auxiliary_vector(
        &self,
        tracee: Tracee,
        address: u64,
        max_bytes: u64,
    ) -> Result<Verdict, Hindrance> {
        let bytes = std::fs::read(tracee.entry("auxv")).or(Err(Hindrance::Opaque))?;
        let mut words: Vec<u64> =
            bytes.as_chunks().0.iter().map(|word| u64::from_ne_bytes(*word)).collect();
        if !self.clock_offset.is_zero() {
            let keys = words.iter_mut().step_by(2);
            keys.filter(|key| **key == AT_SYSINFO_EHDR).for_each(|key| *key = AT_IGNORE);
        }
        words.truncate(max_bytes as usize / size_of::<u64>());
        tracee.write(address, &words).or(Err(Hindrance::Opaque))?;
        Ok(Verdict::Return(bytes.len() as i64))
    }

    fn now(&self) -> Duration {
        SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default() + self.clock_offset
    }

    /// Returns the time to the thread, as seconds and a fraction in units of `unit_nanos`.
    fn write_time(
        &self,
        tracee: Tracee,
        address: u64,
        unit_nanos: u32,
    ) -> Result<Verdict, Hindrance> {
        let now = self.now();
        if address != 0 {
            let words = [now.as_secs(), (now.subsec_nanos() / unit_nanos).into()];
            tracee.write(address, &words).or(Err(Hindrance::Opaque))?;
        }
        Ok(Verdict::Return(0))
    }
}

const RENAMEAT: i64 = if cfg!(target_arch = "x86_64") { 264 } else { 38 };

/// Returns a call's number and arguments. An older call is converted to its successor, which takes
/// a directory descriptor.
#[cfg(target_arch = "x86_64")]
fn with_directory_argument(call: &SystemCall) -> (i64, [u64; 4]) {
    const NOFOLLOW: u64 = AT_SYMLINK_NOFOLLOW as u64;
    let [a, b, c, d, ..] = call.arguments;
    let on_path = |number| (number, [CWD, a, b, 0]);
    match call.number {
        SYS_open => on_path(SYS_openat),
        SYS_creat => (SYS_openat, [CWD, a, (O_CREAT | O_WRONLY | O_TRUNC) as u64, 0]),
        SYS_stat => on_path(SYS_newfstatat),
        SYS_lstat => (SYS_newfstatat, [CWD, a, b, NOFOLLOW]),
        SYS_access => on_path(SYS_faccessat),
        SYS_readlink => on_path(SYS_readlinkat),
        SYS_getdents => (SYS_getdents64, [a, b, c, d]),
        SYS_mkdir => on_path(SYS_mkdirat),
        SYS_mknod => on_path(SYS_mknodat),
        SYS_unlink | SYS_rmdir => on_path(SYS_unlinkat),
        SYS_chmod => on_path(SYS_fchmodat),
        SYS_chown | SYS_lchown => on_path(SYS_fchownat),
        SYS_utime | SYS_utimes => on_path(SYS_utimensat),
        SYS_rename => (RENAMEAT, [CWD, a, CWD, b]),
        SYS_link => (SYS_linkat, [CWD, a, CWD, b]),
        SYS_symlink => (SYS_symlinkat, [a, CWD, b, 0]),
        number => (number, [a, b, c, d]),
    }
}

/// Returns a call's number and arguments.
#[cfg(target_arch = "aarch64")]
fn with_directory_argument(call: &SystemCall) -> (i64, [u64; 4]) {
    let [a, b, c, d, ..] = call.arguments;
    (call.number, [a, b, c, d])
}

/// Returns a verb phrase for a forbidden call that ordinary commands make.
fn describe_call(number: i64) -> Option<&'static str> {
    Some(match number {
        SYS_socket | SYS_socketpair | SYS_bind | SYS_listen | SYS_setsockopt => "use a socket",
        SYS_kill | SYS_tkill | SYS_tgkill | SYS_rt_sigqueueinfo | SYS_pidfd_send_signal => {
            "signal another process"
        }
        SYS_ioctl => "control a device or file system",
        SYS_flock | SYS_fcntl => "lock a file",
        SYS_sync | SYS_syncfs | SYS_fsync | SYS_fdatasync => "flush data to disk",
        SYS_mount | SYS_umount2 | SYS_fsopen | SYS_open_tree | SYS_move_mount => "change a mount",
        SYS_clone | SYS_unshare | SYS_setns | SYS_chroot => "change a namespace",
        SYS_sethostname | SYS_setdomainname => "set the host's name",
        SYS_clock_settime | SYS_settimeofday | SYS_adjtimex | SYS_clock_adjtime => "set the clock",
        SYS_add_key | SYS_request_key | SYS_keyctl => "use a keyring",
        SYS_shmget | SYS_semget | SYS_msgget | SYS_shmctl | SYS_semctl | SYS_msgctl
        | SYS_mq_open => "use an IPC object",
        SYS_setpriority | SYS_ioprio_set | SYS_sched_setaffinity | SYS_sched_setscheduler => {
            "change a process's scheduling"
        }
        SYS_prctl => "change a process's attributes",
        SYS_prlimit64 => "access a resource limit",
        SYS_ptrace | SYS_process_vm_readv | SYS_process_vm_writev => "inspect another process",
        _ => return None,
    })
}

fn is_ended_child(process: Tracee) -> bool {
    let parent = process.status("PPid").ok().and_then(|id| id.parse().ok());
    process.status("State").is_ok_and(|state| state == "Z")
        && parent.is_some_and(|id| Tracee(id).is_traced())
}

fn is_harmless_to_read(path: &Path, metadata: &std::fs::Metadata) -> bool {
    if metadata.file_type().is_char_device() {
        return HARMLESS_DEVICES.iter().any(|device| path == Path::new(device));
    }
    // These are in `/proc/net/rpc`, which each process has at a path of its own.
    let is_rpc_channel = path.starts_with("/proc") && path.ends_with("channel");
    metadata.is_file()
        && (!path.starts_with("/dev") || path.starts_with("/dev/shm"))
        && !is_rpc_channel
        && !CONSUMED_BY_READING.iter().any(|consumed| path.starts_with(consumed))
}

/// Refuses a write. The command continues only if the path is a cache that its program updates if
/// it can, with the same output either way.
fn refuse_unless_cache(tracee: Tracee, path: PathBuf) -> Result<Verdict, Hindrance> {
    let program = tracee.entry("exe").read_link().or(Err(Hindrance::Opaque))?;
    let program = program.file_name().unwrap_or_default().as_bytes();
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // Python writes bytecode to `NAME.pyc.NUMBER`, and then renames it.
    let is_bytecode = name == "__pycache__"
        || name.contains(".pyc.") && path.parent().is_some_and(|at| at.ends_with("__pycache__"));
    let is_python = program.starts_with(b"python") || program.starts_with(b"platform-python");
    if is_python && is_bytecode || program == b"git" && name == "index.lock" && is_git_query(tracee)
    {
        fail(EACCES)
    } else {
        Err(Hindrance::Write(path))
    }
}

fn is_git_query(tracee: Tracee) -> bool {
    let Ok(line) = std::fs::read(tracee.entry("cmdline")) else { return false };
    let mut words = line.split(|byte| *byte == 0).skip(1);
    while let Some(word) = words.next() {
        match word {
            b"-C" | b"-c" | b"--git-dir" | b"--work-tree" | b"--namespace" => drop(words.next()),
            [b'-', ..] => {}
            subcommand => return GIT_QUERIES.contains(&subcommand),
        }
    }
    false
}

/// Returns the program in a script's `#!` line.
fn interpreter_of(script: &Path) -> Option<Vec<u8>> {
    let file = std::fs::File::options().read(true).custom_flags(O_NONBLOCK).open(script).ok()?;
    let mut start = Vec::new();
    file.take(MAX_SHEBANG_BYTES).read_to_end(&mut start).ok()?;
    let mut words = start.strip_prefix(b"#!")?.split(u8::is_ascii_whitespace);
    words.find(|word| !word.is_empty()).map(<[u8]>::to_vec)
}

fn has_capabilities(program: &Path) -> bool {
    CString::new(program.as_os_str().as_bytes()).is_ok_and(|path| {
        let name = c"security.capability";
        // SAFETY: both strings are terminated, and a size of 0 only asks for the value's length.
        unsafe { getxattr(path.as_ptr(), name.as_ptr(), std::ptr::null_mut(), 0) > 0 }
    })
}

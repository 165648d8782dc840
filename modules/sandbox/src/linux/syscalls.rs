//! The system calls that an observed command may make without being stopped.

use super::rules::{self, Calls};
use libc::*;
use seccompiler::SeccompCmpOp::{self, Eq, MaskedEq, Ne};
use seccompiler::{BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompRule};
use std::io;

/// Calls that affect only the process itself and the descriptors that it was allowed to open.
#[rustfmt::skip]
const HARMLESS: &[i64] = &[
    // Descriptors.
    SYS_read, SYS_readv, SYS_pread64, SYS_preadv, SYS_preadv2, SYS_write, SYS_writev, SYS_pwrite64,
    SYS_pwritev, SYS_pwritev2, SYS_lseek, SYS_close, SYS_close_range, SYS_dup, SYS_dup3, SYS_pipe2,
    SYS_fstat, SYS_fstatfs, SYS_fgetxattr, SYS_flistxattr, SYS_ftruncate, SYS_splice, SYS_tee,
    SYS_copy_file_range, SENDFILE, FADVISE, SYS_getcwd, SYS_fchdir, SYS_umask, SYS_eventfd2,
    SYS_signalfd4, SYS_memfd_create,
    // Sockets, which are connected to each other or were allowed for a query.
    SYS_sendto, SYS_sendmsg, SYS_recvfrom, SYS_recvmsg, SYS_shutdown, SYS_getsockname,
    SYS_getpeername, SYS_getsockopt,
    // Memory.
    SYS_brk, SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_mincore, SYS_msync, SYS_membarrier,
    SYS_get_mempolicy, SYS_pkey_alloc, SYS_pkey_free, SYS_pkey_mprotect,
    // Waiting and timers.
    SYS_ppoll, SYS_pselect6, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, SYS_epoll_pwait2,
    SYS_futex, SYS_nanosleep, SYS_clock_nanosleep, SYS_clock_getres, SYS_sched_yield, SYS_wait4,
    SYS_waitid, SYS_getitimer, SYS_setitimer, SYS_timer_create, SYS_timer_settime,
    SYS_timer_gettime, SYS_timer_delete, SYS_timerfd_create, SYS_timerfd_settime,
    SYS_timerfd_gettime, SYS_restart_syscall,
    // Its own signals, threads and identity.
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigsuspend, SYS_rt_sigpending,
    SYS_rt_sigtimedwait, SYS_sigaltstack, SYS_exit, SYS_exit_group, SYS_set_tid_address,
    SYS_set_robust_list, SYS_rseq, SYS_setsid, SYS_setpgid, SYS_setuid, SYS_setgid, SYS_setreuid,
    SYS_setregid, SYS_setresuid, SYS_setresgid, SYS_setfsuid, SYS_setfsgid, SYS_setgroups,
    // Queries.
    SYS_getpid, SYS_getppid, SYS_gettid, SYS_getpgid, SYS_getsid, SYS_getuid, SYS_geteuid,
    SYS_getgid, SYS_getegid, SYS_getresuid, SYS_getresgid, SYS_getgroups, SYS_capget,
    SYS_getpriority, SYS_getrusage, SYS_times, SYS_sysinfo, SYS_getcpu, SYS_getrandom,
    SYS_sched_getaffinity, SYS_sched_getparam, SYS_sched_getscheduler, SYS_sched_get_priority_min,
    SYS_sched_get_priority_max,
];

/// The older forms of harmless calls, which newer architectures lack.
#[cfg(target_arch = "x86_64")]
#[rustfmt::skip]
const HARMLESS_LEGACY: &[i64] = &[
    SYS_dup2, SYS_pipe, SYS_poll, SYS_select, SYS_epoll_create, SYS_epoll_wait, SYS_eventfd,
    SYS_pause, SYS_alarm, SYS_fork, SYS_vfork, SYS_getpgrp, SYS_arch_prctl,
];
#[cfg(target_arch = "aarch64")]
const HARMLESS_LEGACY: &[i64] = &[];

// The `libc` crate lacks these numbers for some ARM64 targets.
const SENDFILE: i64 = if cfg!(target_arch = "x86_64") { 40 } else { 71 };
const FADVISE: i64 = if cfg!(target_arch = "x86_64") { 221 } else { 223 };

/// Takes no locks, which would block other processes, and names no process to signal.
#[rustfmt::skip]
const FCNTL_COMMANDS: &[c_int] = &[
    F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_GETPIPE_SZ, F_SETPIPE_SZ,
    F_GET_SEALS, F_ADD_SEALS,
];

/// Queries of terminals and files, flags of descriptors, and copying into a writable file.
#[rustfmt::skip]
const IOCTL_REQUESTS: &[Ioctl] = &[
    TCGETS, TCGETS2, TIOCGWINSZ, TIOCGPGRP, FIONREAD, FIONBIO, FIOCLEX, FIONCLEX, FS_IOC_GETFLAGS,
    FICLONE,
];

#[rustfmt::skip]
const PRCTL_OPTIONS: &[c_int] = &[
    PR_SET_NAME, PR_GET_NAME, PR_CAPBSET_READ, PR_GET_DUMPABLE, PR_SET_PDEATHSIG, PR_GET_SECUREBITS,
    PR_GET_KEEPCAPS, PR_SET_VMA, PR_SET_TIMERSLACK,
];

/// Advice that concerns only the process's own pages.
#[rustfmt::skip]
const MADVISE_ADVICE: &[c_int] = &[
    MADV_NORMAL, MADV_RANDOM, MADV_SEQUENTIAL, MADV_WILLNEED, MADV_DONTNEED, MADV_FREE,
    MADV_DONTFORK, MADV_DOFORK, MADV_HUGEPAGE, MADV_NOHUGEPAGE, MADV_DONTDUMP, MADV_DODUMP,
    MADV_WIPEONFORK, MADV_GUARD_INSTALL,
];
/// The C library uses this for the stacks of threads.
const MADV_GUARD_INSTALL: c_int = 102;

/// The flags with which a new process would leave the tracer's view.
const ESCAPING_CLONE_FLAGS: c_int = CLONE_UNTRACED
    | CLONE_PARENT
    | CLONE_NEWNS
    | CLONE_NEWCGROUP
    | CLONE_NEWUTS
    | CLONE_NEWIPC
    | CLONE_NEWUSER
    | CLONE_NEWPID
    | CLONE_NEWNET;

/// The bits of a socket's type that are not flags.
const SOCKET_TYPE_MASK: u64 = 0xf;

/// Compiles the filter for an observed command. A call that it does not allow stops the process
/// for the tracer, and fails if there is no tracer.
pub(super) fn filter(traces_clock: bool) -> io::Result<BpfProgram> {
    let one_of = |index: u8, values: &[c_int]| -> io::Result<Vec<SeccompRule>> {
        values.iter().map(|value| rule(&[(index, Eq, *value)])).collect()
    };
    // A datagram socket could send to any address without connecting.
    let stream_sockets = [SOCK_STREAM, SOCK_SEQPACKET]
        .into_iter()
        .map(|kind| rule(&[(0, Eq, AF_UNIX), (1, MaskedEq(SOCKET_TYPE_MASK), kind)]))
        .collect::<io::Result<Vec<_>>>()?;
    let requests: Vec<c_int> = IOCTL_REQUESTS.iter().map(|request| *request as c_int).collect();
    let clone_mask = MaskedEq(ESCAPING_CLONE_FLAGS.cast_unsigned().into());
    let mut calls: Calls = rules::any_arguments(&[HARMLESS, HARMLESS_LEGACY].concat());
    calls.extend([
        (SYS_fcntl, one_of(1, FCNTL_COMMANDS)?),
        (SYS_ioctl, one_of(1, &requests)?),
        (SYS_prctl, one_of(0, PRCTL_OPTIONS)?),
        (SYS_madvise, one_of(2, MADVISE_ADVICE)?),
        (SYS_socket, stream_sockets.clone()),
        (SYS_socketpair, stream_sockets),
        (SYS_clone, vec![rule(&[(0, clone_mask, 0)])?]),
        // The sandbox sets the file size limit, so its value would be a wrong answer.
        (SYS_prlimit64, vec![rule(&[(0, Eq, 0), (1, Ne, RLIMIT_FSIZE as c_int)])?]),
    ]);
    if traces_clock {
        let other_clocks = rule(&[(0, Ne, CLOCK_REALTIME), (0, Ne, CLOCK_REALTIME_COARSE)])?;
        calls.push((SYS_clock_gettime, vec![other_clocks]));
    } else {
        calls.extend(rules::any_arguments(&[SYS_clock_gettime, SYS_gettimeofday]));
        #[cfg(target_arch = "x86_64")]
        calls.push((SYS_time, Vec::new()));
    }
    rules::compile(calls, SeccompAction::Allow, SeccompAction::Trace(0))
}

/// Returns a rule that compares the low 32 bits of arguments, given by index, with values.
fn rule(comparisons: &[(u8, SeccompCmpOp, c_int)]) -> io::Result<SeccompRule> {
    let condition = |(index, operator, value): &(u8, SeccompCmpOp, c_int)| {
        let value = value.cast_unsigned().into();
        SeccompCondition::new(*index, SeccompCmpArgLen::Dword, operator.clone(), value)
    };
    let conditions: Result<Vec<_>, _> = comparisons.iter().map(condition).collect();
    conditions.and_then(SeccompRule::new).map_err(io::Error::other)
}

//! The sandbox in which an untrusted revision is evaluated.
//!
//! This is the one place that enforces the safety of `engine diff`. The evaluator does not attempt
//! what is forbidden here, but a lookup, plugin or module that did would only get an error.

use language::diagnostic::{Diagnostic, Kind, Result};
use std::path::PathBuf;

/// The files that the evaluator itself needs. They contain nothing private.
const SYSTEM_FILES: [&str; 3] = ["/dev/urandom", "/etc/localtime", "/usr/share/zoneinfo"];

/// Irrevocably keeps this process from starting programs, opening sockets, writing files and reading
/// any but the `readable` ones. It must not have other threads yet.
///
/// # Errors
/// Fails if the kernel cannot enforce this.
pub(super) fn enter(readable: &[PathBuf]) -> Result<()> {
    let mut readable: Vec<PathBuf> =
        readable.iter().filter_map(|path| path.canonicalize().ok()).collect();
    language::confinement::confine(readable.clone());
    readable.extend(SYSTEM_FILES.map(PathBuf::from));
    kernel::restrict(&readable).map_err(|error| {
        let summary = "cannot create the sandbox in which revisions are evaluated";
        Box::new(Diagnostic::new(Kind::System, summary).note(error.to_string()))
    })
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
mod kernel {
    pub(super) fn restrict(_readable: &[std::path::PathBuf]) -> std::io::Result<()> {
        Err(std::io::Error::other("it needs Linux on x86-64 or ARM64"))
    }
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod kernel {
    use libc::{c_long, c_ulong, sock_filter, sock_fprog};
    use std::fs::File;
    use std::io;
    use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
    use std::path::PathBuf;

    /// The system calls that start programs, reach the network or act through another process.
    const FORBIDDEN_SYSCALLS: [c_long; 9] = [
        libc::SYS_execve,
        libc::SYS_execveat,
        libc::SYS_socket,
        libc::SYS_connect,
        libc::SYS_io_uring_setup,
        libc::SYS_ptrace,
        libc::SYS_process_vm_readv,
        libc::SYS_process_vm_writev,
        libc::SYS_pidfd_getfd,
    ];

    /// `AUDIT_ARCH_X86_64` or `AUDIT_ARCH_AARCH64`.
    const ARCHITECTURE: u32 = if cfg!(target_arch = "x86_64") { 0xc000_003e } else { 0xc000_00b7 };
    /// The numbers of the x32 ABI start here.
    const FIRST_X32_SYSCALL: u32 = 0x4000_0000;

    // Classic BPF instructions, and the offsets of the fields of `struct seccomp_data`.
    const LOAD_WORD: u16 = 0x20;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const JUMP_IF_AT_LEAST: u16 = 0x35;
    const RETURN: u16 = 0x06;
    const SYSCALL_NUMBER_OFFSET: u32 = 0;
    const ARCHITECTURE_OFFSET: u32 = 4;

    // From `linux/landlock.h`. `ALL_ACCESS` holds the rights of the first version of the interface.
    const READ_FILE: u64 = 1 << 2;
    const READ_DIRECTORY: u64 = 1 << 3;
    const ALL_ACCESS: u64 = (1 << 13) - 1;
    const RULE_PATH_BENEATH: c_ulong = 1;

    /// Unused arguments must be zero in all their bits.
    const NONE: c_ulong = 0;

    #[repr(C, packed)]
    struct PathBeneath {
        allowed_access: u64,
        parent_fd: i32,
    }

    fn check(result: c_long) -> io::Result<c_long> {
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
    }

    pub(super) fn restrict(readable: &[PathBuf]) -> io::Result<()> {
        const ENABLE: c_ulong = 1;
        // SAFETY: the call takes only integers.
        check(unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, ENABLE, NONE, NONE, NONE) }.into())?;
        restrict_files(readable)?;
        restrict_syscalls()
    }

    /// Uses Landlock, if the kernel has it. Otherwise only the evaluator's own checks apply to files.
    fn restrict_files(readable: &[PathBuf]) -> io::Result<()> {
        let handled = ALL_ACCESS;
        // SAFETY: the first field of `struct landlock_ruleset_attr` is a `u64`, and the size says
        // that there are no others.
        let created = check(unsafe {
            libc::syscall(
                libc::SYS_landlock_create_ruleset,
                &raw const handled,
                size_of::<u64>(),
                NONE,
            )
        });
        let ruleset = match created {
            // SAFETY: the call has returned a new descriptor.
            Ok(descriptor) => unsafe { OwnedFd::from_raw_fd(descriptor as i32) },
            Err(error) => {
                tracing::debug!(%error, "Landlock is not available");
                return Ok(());
            }
        };
        let descriptor = c_long::from(ruleset.as_raw_fd());
        for file in readable.iter().filter_map(|path| File::open(path).ok()) {
            let is_directory = file.metadata()?.is_dir();
            let allowed_access = if is_directory { READ_FILE | READ_DIRECTORY } else { READ_FILE };
            let rule = PathBeneath { allowed_access, parent_fd: file.as_raw_fd() };
            // SAFETY: `rule` has the layout of `struct landlock_path_beneath_attr`.
            check(unsafe {
                libc::syscall(
                    libc::SYS_landlock_add_rule,
                    descriptor,
                    RULE_PATH_BENEATH,
                    &raw const rule,
                    NONE,
                )
            })?;
        }
        // SAFETY: the call takes only integers.
        check(unsafe { libc::syscall(libc::SYS_landlock_restrict_self, descriptor, NONE) })
            .map(drop)
    }

    /// Installs a seccomp filter that makes the forbidden calls fail.
    fn restrict_syscalls() -> io::Result<()> {
        let statement = |code, k| sock_filter { code, jt: 0, jf: 0, k };
        let refuse = statement(RETURN, libc::SECCOMP_RET_ERRNO | libc::EPERM.cast_unsigned());
        let refuse_if = |code, k| [sock_filter { code, jt: 0, jf: 1, k }, refuse];
        let mut filter = vec![
            statement(LOAD_WORD, ARCHITECTURE_OFFSET),
            sock_filter { code: JUMP_IF_EQUAL, jt: 1, jf: 0, k: ARCHITECTURE },
            refuse,
            statement(LOAD_WORD, SYSCALL_NUMBER_OFFSET),
        ];
        filter.extend(refuse_if(JUMP_IF_AT_LEAST, FIRST_X32_SYSCALL));
        filter.extend(
            FORBIDDEN_SYSCALLS.iter().flat_map(|call| refuse_if(JUMP_IF_EQUAL, *call as u32)),
        );
        filter.push(statement(RETURN, libc::SECCOMP_RET_ALLOW));
        let program = sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
        let mode = c_ulong::from(libc::SECCOMP_MODE_FILTER);
        // SAFETY: `program` points to `filter`, which outlives the call. The kernel copies it.
        check(unsafe { libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program) }.into())
            .map(drop)
    }

    #[cfg(test)]
    mod tests {
        use std::io::ErrorKind::PermissionDenied;
        use std::net::{TcpListener, TcpStream};
        use std::process::Command;

        #[test]
        fn the_kernel_refuses_programs_and_connections() {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let address = listener.local_addr().unwrap();
            // The restrictions apply to one thread, so the other tests are not affected.
            let attempts = std::thread::spawn(move || {
                let attempt = || {
                    let started = Command::new("/bin/true").status().map(drop);
                    [started, TcpStream::connect(address).map(drop)]
                        .map(|result| result.map_err(|error| error.kind()))
                };
                let before = attempt();
                super::restrict(&["/".into()]).unwrap();
                (before, attempt())
            });
            assert_eq!(attempts.join().unwrap(), ([Ok(()); 2], [Err(PermissionDenied); 2]));
        }
    }
}

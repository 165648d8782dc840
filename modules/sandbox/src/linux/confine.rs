//! Confines the calling thread to computing and reading some files.

use super::rules;
use landlock::{ABI, Access, AccessFs, Ruleset, RulesetAttr, RulesetError, RulesetStatus};
use seccompiler::SeccompAction;
use std::io;
use std::path::PathBuf;

/// The system calls that start programs, reach the network or act through another process.
const FORBIDDEN: [i64; 9] = [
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

/// The bit that marks the calls of the x32 ABI, which the filter cannot tell from x86-64.
const X32_BIT: i64 = 0x4000_0000;
/// The calls that the x32 ABI numbers differently, which include some of the forbidden ones.
const X32_OWN_CALLS: std::ops::RangeInclusive<i64> = 512..=547;

/// Irrevocably keeps this thread and its future threads from starting programs and opening sockets.
/// If the kernel has Landlock, they also cannot write files or read any but the `readable` ones.
///
/// # Errors
/// Fails if the kernel refuses a restriction.
pub fn confine(readable: &[PathBuf]) -> io::Result<()> {
    if restrict_files(readable).map_err(io::Error::other)? == RulesetStatus::NotEnforced {
        tracing::debug!("Landlock is not available");
    }
    let x32 = FORBIDDEN.into_iter().chain(X32_OWN_CALLS).map(|number| number | X32_BIT);
    let calls = rules::any_arguments(&x32.chain(FORBIDDEN).collect::<Vec<_>>());
    let refuse = SeccompAction::Errno(libc::EPERM.cast_unsigned());
    seccompiler::apply_filter(&rules::compile(calls, refuse, SeccompAction::Allow)?)
        .map_err(io::Error::other)
}

fn restrict_files(readable: &[PathBuf]) -> Result<RulesetStatus, RulesetError> {
    let mut ruleset = Ruleset::default().handle_access(AccessFs::from_all(ABI::V3))?.create()?;
    for path in readable {
        ruleset = rules::grant(ruleset, path, AccessFs::ReadFile | AccessFs::ReadDir)?;
    }
    Ok(ruleset.restrict_self()?.ruleset)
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
            super::confine(&["/".into()]).unwrap();
            (before, attempt())
        });
        assert_eq!(attempts.join().unwrap(), ([Ok(()); 2], [Err(PermissionDenied); 2]));
    }

    #[test]
    fn landlock_limits_files_if_the_kernel_has_it() {
        let directory = tempfile::tempdir().unwrap();
        let [open, closed] = ["open", "closed"].map(|name| directory.path().join(name));
        [&open, &closed].into_iter().for_each(|path| std::fs::write(path, "x").unwrap());
        let is_allowed = std::thread::spawn(move || {
            super::confine(std::slice::from_ref(&open)).unwrap();
            let can_read = |path| std::fs::read(path).is_ok();
            [can_read(&open), can_read(&closed), std::fs::write(&open, "y").is_ok()]
        });
        let is_unenforced = !crate::linux::tests::has_landlock();
        assert_eq!(is_allowed.join().unwrap(), [true, is_unenforced, is_unenforced]);
    }
}

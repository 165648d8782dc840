//! Reads and changes the state of a thread that is stopped for its tracer.

use super::check;
use libc::{c_int, c_long, c_void, iovec, pid_t};
use std::io;
use std::path::PathBuf;

/// The smallest page size. A read that stays within such a block succeeds or fails as a whole.
const BLOCK_BYTES: u64 = 4096;
const WORD_BYTES: u64 = 8;

/// A traced thread.
#[derive(Debug, Clone, Copy)]
pub(super) struct Tracee(pub(super) pid_t);

/// The kernel's `struct ptrace_syscall_info`, as it is filled at a seccomp stop.
#[repr(C)]
#[derive(Default)]
pub(super) struct SystemCall {
    _operation_and_architecture: [u32; 2],
    _instruction_pointer: u64,
    stack_pointer: u64,
    pub(super) number: i64,
    pub(super) arguments: [u64; 6],
}

impl Tracee {
    /// Makes a ptrace request that takes only integers.
    fn control(self, request: c_long, address: usize, data: usize) -> io::Result<()> {
        // SAFETY: the callers' requests do not treat the integers as pointers into this process.
        unsafe { self.request(request, address, std::ptr::without_provenance_mut(data)) }
    }

    /// # Safety
    /// `data` must be valid for what `request` reads or writes.
    unsafe fn request(self, request: c_long, address: usize, data: *mut c_void) -> io::Result<()> {
        let pid = c_long::from(self.0);
        // SAFETY: guaranteed by the caller.
        check(unsafe { libc::syscall(libc::SYS_ptrace, request, pid, address, data) }).map(drop)
    }

    /// Traces all descendants and their seccomp stops too, and has them killed if the tracer ends.
    pub(super) fn follow_descendants(self) -> io::Result<()> {
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACEEXEC
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEVFORK
            | libc::PTRACE_O_TRACECLONE;
        self.control(libc::PTRACE_SETOPTIONS.into(), 0, options as usize)
    }

    /// Lets the thread continue, and delivers `signal` unless that is 0.
    pub(super) fn resume(self, signal: c_int) -> io::Result<()> {
        self.control(libc::PTRACE_CONT.into(), 0, signal as usize)
    }

    /// Kills the thread's process. A system call at which it is stopped is not executed.
    pub(super) fn kill(self) {
        // SAFETY: the call takes only integers. It fails only if the process has already ended.
        unsafe { libc::kill(self.0, libc::SIGKILL) };
    }

    /// After `execve`, returns the ID that the thread had before.
    pub(super) fn former_id(self) -> io::Result<pid_t> {
        let mut id: libc::c_ulong = 0;
        // SAFETY: the request writes one `c_ulong`.
        unsafe { self.request(libc::PTRACE_GETEVENTMSG.into(), 0, (&raw mut id).cast()) }?;
        Ok(id as pid_t)
    }

    /// Returns the system call at which the thread is stopped.
    pub(super) fn system_call(self) -> io::Result<SystemCall> {
        const GET_SYSCALL_INFO: c_long = 0x420e;
        let mut call = SystemCall::default();
        // SAFETY: the request writes at most the given size, and any bytes are valid for the type.
        unsafe { self.request(GET_SYSCALL_INFO, size_of::<SystemCall>(), (&raw mut call).cast()) }?;
        Ok(call)
    }

    /// Makes the current system call return `result` without being executed.
    pub(super) fn skip_call(self, result: i64) -> io::Result<()> {
        self.replace_call(result)?;
        match self.system_call()?.number as i32 {
            -1 => Ok(()),
            _ => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    #[cfg(target_arch = "x86_64")]
    fn replace_call(self, result: i64) -> io::Result<()> {
        let set = |register: c_int, value: i64| {
            self.control(libc::PTRACE_POKEUSER.into(), register as usize * 8, value as usize)
        };
        set(libc::ORIG_RAX, -1).and_then(|()| set(libc::RAX, result))
    }

    #[cfg(target_arch = "aarch64")]
    fn replace_call(self, result: i64) -> io::Result<()> {
        const NT_PRSTATUS: usize = 1;
        const NT_ARM_SYSTEM_CALL: usize = 0x404;
        let set = |registers: usize, bytes: &mut [u8]| {
            let mut vector = iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
            let request = libc::PTRACE_SETREGSET.into();
            // SAFETY: `vector` describes `bytes`. A short set leaves the other registers unchanged.
            unsafe { self.request(request, registers, (&raw mut vector).cast()) }
        };
        set(NT_ARM_SYSTEM_CALL, &mut (-1_i32).to_ne_bytes())?;
        set(NT_PRSTATUS, &mut result.to_ne_bytes())
    }

    /// Fills `buffer` from the thread's memory.
    pub(super) fn read(self, address: u64, buffer: &mut [u8]) -> io::Result<()> {
        let local = iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: buffer.len() };
        let remote = iovec { iov_base: address as *mut c_void, iov_len: buffer.len() };
        // SAFETY: `local` describes `buffer`, and the kernel checks `remote`.
        let count = unsafe { libc::process_vm_readv(self.0, &local, 1, &remote, 1, 0) };
        require_length(count, buffer.len())
    }

    /// Writes 64-bit words to the thread's memory.
    pub(super) fn write(self, address: u64, words: &[u64]) -> io::Result<()> {
        let length = size_of_val(words);
        let local = iovec { iov_base: words.as_ptr().cast_mut().cast(), iov_len: length };
        let remote = iovec { iov_base: address as *mut c_void, iov_len: length };
        // SAFETY: `local` describes `words`, which is only read, and the kernel checks `remote`.
        require_length(unsafe { libc::process_vm_writev(self.0, &local, 1, &remote, 1, 0) }, length)
    }

    /// Reads a path from the thread's memory. A null pointer is read as an empty path.
    pub(super) fn read_path(self, mut address: u64) -> io::Result<Vec<u8>> {
        let (mut path, mut block) = (Vec::new(), [0; BLOCK_BYTES as usize]);
        while address != 0 {
            let block = &mut block[..(BLOCK_BYTES - address % BLOCK_BYTES) as usize];
            self.read(address, block)?;
            let end = block.iter().position(|byte| *byte == 0);
            path.extend_from_slice(&block[..end.unwrap_or(block.len())]);
            if end.is_some() {
                break;
            }
            if path.len() > libc::PATH_MAX as usize {
                return Err(io::ErrorKind::InvalidFilename.into());
            }
            address += block.len() as u64;
        }
        Ok(path)
    }

    /// After `execve`, hides the vDSO from the new program, which then needs a system call to read
    /// the clock.
    pub(super) fn hide_vdso(self) -> io::Result<()> {
        let word = |address: u64| {
            let mut bytes = [0; WORD_BYTES as usize];
            self.read(address, &mut bytes).map(|()| u64::from_ne_bytes(bytes))
        };
        // The stack holds the argument count, two null-terminated lists, and the auxiliary vector.
        let mut address = self.system_call()?.stack_pointer;
        address = address.saturating_add(word(address)?.saturating_add(2).saturating_mul(8));
        while word(address)? != 0 {
            address += WORD_BYTES;
        }
        address += WORD_BYTES;
        loop {
            match word(address)? {
                libc::AT_NULL => return Ok(()),
                libc::AT_SYSINFO_EHDR => return self.write(address, &[libc::AT_IGNORE]),
                _ => address += 2 * WORD_BYTES,
            }
        }
    }

    /// Returns the path of an entry in the thread's directory in `/proc`.
    pub(super) fn entry(self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }

    /// Returns the first word of a field in the thread's `status` file.
    pub(super) fn status(self, field: &str) -> io::Result<String> {
        let status = std::fs::read(self.entry("status"))?;
        String::from_utf8_lossy(&status)
            .lines()
            .find_map(|line| line.strip_prefix(field)?.strip_prefix(':')?.split_whitespace().next())
            .map(str::to_owned)
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Returns true if the calling thread traces this one.
    pub(super) fn is_traced(self) -> bool {
        // SAFETY: the call takes no arguments.
        let tracer = unsafe { libc::syscall(libc::SYS_gettid) };
        self.status("TracerPid").is_ok_and(|id| id == tracer.to_string())
    }
}

fn require_length(count: isize, length: usize) -> io::Result<()> {
    if check(count as c_long)? as usize == length {
        Ok(())
    } else {
        Err(io::ErrorKind::UnexpectedEof.into())
    }
}

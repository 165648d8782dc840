//! The agent's stdin and stdout, which are encrypted if sudo may log them.

use formats::sealed_stream::{DECLINED, KeyPair, StreamKey, record_buffer};
use std::io::{self, Cursor, Read, Write};
use std::os::fd::AsFd;
use std::sync::OnceLock;

/// Set if the streams are encrypted.
pub(super) static KEY: OnceLock<StreamKey> = OnceLock::new();

/// Replies to the controller's public key. Call it before any other output.
///
/// # Errors
/// The key is malformed, or stdout is closed.
pub fn negotiate_encryption(controller_key: &str) -> io::Result<()> {
    if is_from_login_session(io::stdin()) && is_from_login_session(io::stdout()) {
        return UnbufferedStdout.write_all(&DECLINED);
    }
    tracing::debug!("sudo may log the streams; encrypting them");
    let pair = KeyPair::generate()?;
    let reply = pair.public;
    let key = pair.agree_with_argument(controller_key)?;
    KEY.get_or_init(|| key);
    UnbufferedStdout.write_all(&reply)
}

/// Returns true if sudo has certainly passed on a stream as it was. To log a stream, it substitutes
/// a pipe that belongs to root or to the target user.
fn is_from_login_session(stream: impl AsFd) -> bool {
    let login_uid = std::env::var("SUDO_UID").ok().and_then(|uid| uid.parse::<u32>().ok());
    let own_uid = rustix::process::geteuid().as_raw();
    rustix::fs::fstat(stream)
        .is_ok_and(|stat| Some(stat.st_uid) == login_uid && ![0, own_uid].contains(&stat.st_uid))
}

/// The controller's frames. Each has a record of its own, so nothing is read ahead of a handover.
pub(super) struct Input<R> {
    source: R,
    frame: Cursor<Vec<u8>>,
}

impl<R> Input<R> {
    pub(super) fn new(source: R) -> Input<R> {
        Input { source, frame: Cursor::default() }
    }
}

impl<R: Read> Read for Input<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(key) = KEY.get() else { return self.source.read(buffer) };
        if self.frame.position() == self.frame.get_ref().len() as u64 {
            let mut length = [0; 4];
            self.source.read_exact(&mut length)?;
            let mut record = record_buffer(length)?;
            self.source.read_exact(&mut record)?;
            self.frame = Cursor::new(key.open(record)?);
        }
        self.frame.read(buffer)
    }
}

/// The frames to the controller.
pub(super) struct Output;

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(key) = KEY.get() else { return UnbufferedStdout.write(bytes) };
        UnbufferedStdout.write_all(&key.seal("", bytes)?)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Stdout without the line buffer of [`io::stdout`], which would write each frame in two parts.
struct UnbufferedStdout;

impl Write for UnbufferedStdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(rustix::io::write(io::stdout(), bytes)?)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

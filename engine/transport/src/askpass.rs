//! Supplies passwords to ssh. `engine` acts as its own askpass helper and fetches the password over
//! a private socket.
//!
//! The password never appears in a file, argument or environment variable; the helper only gets the
//! socket's path (<https://man.openbsd.org/ssh#ENVIRONMENT>, `SSH_ASKPASS`).

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use tokio::io::AsyncWriteExt;
use tokio::net::UnixListener;

/// The environment variable that passes the socket's path to the helper.
const SOCKET_VARIABLE: &str = "ENGINE_ASKPASS";

/// Serves the password to the askpass helpers of one ssh process until dropped.
#[derive(Debug)]
pub(crate) struct AskpassServer {
    socket: PathBuf,
    accept_task: tokio::task::JoinHandle<()>,
}

impl AskpassServer {
    /// Listens on `socket`, in a private directory, and sends the password to each process of the
    /// same user that connects.
    pub(crate) fn open(socket: PathBuf, password: String) -> io::Result<AskpassServer> {
        let _ = std::fs::remove_file(&socket);
        let listener = UnixListener::bind(&socket)?;
        let own_uid = rustix::process::getuid().as_raw();
        let accept_task = tokio::spawn(async move {
            while let Ok((mut helper_stream, _)) = listener.accept().await {
                if helper_stream.peer_cred().is_ok_and(|peer| peer.uid() == own_uid) {
                    let _ = helper_stream.write_all(password.as_bytes()).await;
                }
            }
        });
        Ok(AskpassServer { socket, accept_task })
    }

    /// Returns the environment variables that make ssh run `program` as its askpass helper with
    /// this socket.
    pub(crate) fn environment(&self, program: &Path) -> Vec<(&'static str, PathBuf)> {
        let display = std::env::var_os("DISPLAY").unwrap_or_else(|| ":".into());
        vec![
            (SOCKET_VARIABLE, self.socket.clone()),
            ("SSH_ASKPASS", program.to_owned()),
            ("SSH_ASKPASS_REQUIRE", "force".into()),
            ("DISPLAY", display.into()),
        ]
    }
}

impl Drop for AskpassServer {
    fn drop(&mut self) {
        self.accept_task.abort();
        let _ = std::fs::remove_file(&self.socket);
    }
}

/// Acts as ssh's askpass helper if this process was started as one: prints the password and returns
/// the exit code. Returns `None` otherwise. Must be called before anything else.
pub fn run_if_helper() -> Option<ExitCode> {
    let socket = std::env::var_os(SOCKET_VARIABLE)?;
    let prompt = std::env::args().nth(1).unwrap_or_default();
    if !is_password_prompt(&prompt) {
        return Some(ExitCode::FAILURE);
    }
    let fetch = || -> io::Result<()> {
        let mut password = Vec::new();
        std::os::unix::net::UnixStream::connect(&socket)?.read_to_end(&mut password)?;
        password.push(b'\n');
        io::stdout().write_all(&password)
    };
    Some(if fetch().is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns true if an ssh prompt asks for the login password, rather than a key's passphrase or
/// confirmation of a host key.
fn is_password_prompt(prompt: &str) -> bool {
    let prompt = prompt.to_lowercase();
    !["(yes/no", "passphrase", "fingerprint", "pin for", "confirm user presence"]
        .iter()
        .any(|other| prompt.contains(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_password_prompts_are_answered() {
        assert!(is_password_prompt("deploy@web1's password: "));
        assert!(is_password_prompt("(deploy@web1) Password: "));
        assert!(!is_password_prompt("Enter passphrase for key '/home/me/.ssh/id': "));
        assert!(!is_password_prompt(
            "Are you sure you want to continue connecting (yes/no/[fingerprint])? "
        ));
    }
}

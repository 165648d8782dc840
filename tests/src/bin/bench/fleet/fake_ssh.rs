//! Simulated hosts reached through a fake `ssh`. Logins are instant, because one socket acts as the
//! control master for all hosts. It implements OpenSSH's `PROTOCOL.mux`.

use super::simulate_host;
use ::tests::Failure;
use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};
use std::fs;
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::UnixStream;
use tokio::net::unix::pipe;

const VERSION: u32 = 4;
const HELLO: u32 = 0x1;
const NEW_SESSION: u32 = 0x1000_0002;
const ALIVE_CHECK: u32 = 0x1000_0004;
const EXIT_MESSAGE: u32 = 0x8000_0004;
const ALIVE: u32 = 0x8000_0005;
const SESSION_OPENED: u32 = 0x8000_0006;

/// The file name of the shared control socket.
pub(crate) const MASTER_SOCKET: &str = "master";

/// The startup output of a host that already has the agent.
pub(super) const STARTUP_OUTPUT: &str = "\nENGINE-AGENT begun\nENGINE-AGENT have x86_64\n";

/// Writes a fake `ssh` to `directory`. It links each host's control socket to [`MASTER_SOCKET`] in
/// the caller's home directory.
pub(crate) fn write_script(directory: &Path) -> io::Result<PathBuf> {
    let program = directory.join("ssh");
    // It is called with `-M -N -f -S SOCKET` to connect, and with `-S SOCKET -O exit` to
    // disconnect.
    fs::write(
        &program,
        format!("#!/bin/sh\n[ \"$1\" != -M ] || exec ln -s \"$HOME/{MASTER_SOCKET}\" \"$5\"\n"),
    )?;
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;
    Ok(program)
}

/// Serves the shared control socket until the process exits.
pub(crate) fn listen(socket: &Path) -> Result<(), Failure> {
    super::serve(socket, serve_mux_client)
}

async fn serve_mux_client(mut client: UnixStream) -> io::Result<()> {
    loop {
        let length = client.read_u32().await?;
        let mut packet = vec![0; length as usize];
        client.read_exact(&mut packet).await?;
        let u32_at = |at: usize| {
            packet
                .get(at..at + 4)
                .and_then(|part| part.try_into().ok())
                .map_or(0, u32::from_be_bytes)
        };
        match u32_at(0) {
            HELLO => send_packet(&mut client, &[HELLO, VERSION]).await?,
            ALIVE_CHECK => {
                send_packet(&mut client, &[ALIVE, u32_at(4), std::process::id()]).await?
            }
            NEW_SESSION => {
                let (input, output) = (receive_fd(&client).await?, receive_fd(&client).await?);
                // The third descriptor is stderr, which is unused.
                drop(receive_fd(&client).await?);
                send_packet(&mut client, &[SESSION_OPENED, u32_at(4), 0]).await?;
                let (input, mut output) =
                    (pipe::Receiver::from_owned_fd(input)?, pipe::Sender::from_owned_fd(output)?);
                output.write_all(STARTUP_OUTPUT.as_bytes()).await?;
                // The session ends when the client disconnects.
                let _ = simulate_host(input, output, protocol::wire::VERSION.to_owned()).await;
                return send_packet(&mut client, &[EXIT_MESSAGE, 0, 0]).await;
            }
            other => return Err(io::Error::other(format!("unknown mux message type {other:#x}"))),
        }
    }
}

async fn send_packet(client: &mut UnixStream, numbers: &[u32]) -> io::Result<()> {
    let length = (numbers.len() * 4) as u32;
    let packet: Vec<u8> =
        [&[length], numbers].concat().iter().flat_map(|number| number.to_be_bytes()).collect();
    client.write_all(&packet).await
}

/// Receives the file descriptor that is passed with the next byte.
async fn receive_fd(client: &UnixStream) -> io::Result<OwnedFd> {
    let receive = || {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let (mut byte, mut control) = ([0], RecvAncillaryBuffer::new(&mut space));
        recvmsg(client, &mut [IoSliceMut::new(&mut byte)], &mut control, RecvFlags::CMSG_CLOEXEC)?;
        let files = control.drain().filter_map(|message| match message {
            RecvAncillaryMessage::ScmRights(files) => Some(files),
            _ => None,
        });
        files.flatten().next().ok_or_else(|| io::Error::other("no file descriptor was received"))
    };
    client.async_io(Interest::READABLE, receive).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::tests::Program;

    #[test]
    fn engine_plans_for_a_simulated_host() {
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path();
        listen(&home.join(MASTER_SOCKET)).unwrap();
        let ssh = format!("ansible_ssh_executable={}", write_script(home).unwrap().display());
        let task = "file: {path: /srv/simulated, state: directory}";
        let playbook = format!("- {{hosts: all, gather_facts: false, tasks: [{task}]}}");
        fs::write(home.join("site.yaml"), playbook).unwrap();

        let arguments = ["plan", "-i", "node.invalid,", "site.yaml", "-e", &ssh];
        let run = Program::engine(arguments, home, home).run().expect_exit(0);
        insta::assert_snapshot!(run.out, @"Plan: 1 host, no changes.");
    }
}

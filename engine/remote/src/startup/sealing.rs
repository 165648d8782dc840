//! The controller's side of the encryption that keeps secrets out of sudo's I/O log.

use super::bootstrap::AgentProcess;
use formats::sealed_stream::{DECLINED, KeyPair, StreamKey, record_buffer};
use protocol::value::Value;
use protocol::wire::{Operation, ToAgent};
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

const BUFFER_BYTES: usize = 64 << 10;
/// Larger frames are nearly always file content, which is not worth decoding for the log.
const MAX_LOGGED_FRAME_BYTES: usize = 64 << 10;

/// Reads the agent's reply to `keys`. Returns the key if the agent wants encryption, and replaces
/// its stdout with the decrypted stream.
pub(crate) async fn negotiate(
    agent: &mut AgentProcess,
    keys: KeyPair,
) -> io::Result<Option<StreamKey>> {
    let mut reply = DECLINED;
    match agent.stdout.read_exact(&mut reply).await {
        // The caller finds the end of the stream too, and reports why the agent has exited.
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        result => result?,
    };
    if reply == DECLINED {
        return Ok(None);
    }
    let key = keys.agree(&reply)?;
    let (reader, writer) = tokio::io::duplex(BUFFER_BYTES);
    let sealed = std::mem::replace(&mut agent.stdout, Box::new(reader));
    tokio::spawn(async move {
        let Err(error) = decrypt(key, sealed, writer).await;
        tracing::debug!(%error, "the agent's encrypted output has ended");
    });
    Ok(Some(key))
}

async fn decrypt(
    key: StreamKey,
    mut sealed: impl AsyncRead + Unpin,
    mut plain: impl AsyncWrite + Unpin,
) -> io::Result<std::convert::Infallible> {
    loop {
        let mut length = [0; 4];
        sealed.read_exact(&mut length).await?;
        let mut record = record_buffer(length)?;
        sealed.read_exact(&mut record).await?;
        plain.write_all(&key.open(record)?).await?;
    }
}

/// Encrypts a frame if there is a key. The empty frame, which closes stdin, stays empty.
pub(crate) fn seal(key: Option<&StreamKey>, frame: Vec<u8>) -> io::Result<Vec<u8>> {
    match key {
        Some(key) if !frame.is_empty() => key.seal(&log_line(&frame).unwrap_or_default(), &frame),
        _ => Ok(frame),
    }
}

/// Describes a module call, so that the host's audit log still shows what was done.
fn log_line(mut frame: &[u8]) -> Option<String> {
    if frame.len() > MAX_LOGGED_FRAME_BYTES {
        return None;
    }
    let ToAgent::Run(request) = ToAgent::read_frame(&mut frame).ok()?? else { return None };
    if !matches!(request.operation, Operation::RunModule | Operation::StartJob(_)) {
        return None;
    }
    let verb = if request.is_live() { "apply" } else { "plan" };
    // Only tasks are checked for secrets, and only built-in modules declare which arguments have any.
    let is_checked = !request.recording.task_id.is_empty()
        && !modules::registry::traits(&request.module).runs_external_module;
    let arguments = if request.secrecy.has_secrets || !is_checked {
        "(redacted)".to_owned()
    } else {
        Value::from(request.args).to_json().to_string()
    };
    Some(format!("engine {verb}: {} {arguments}", request.module.escape_debug()))
}

//! The streams of a command that runs at the other end of a tunnel.

use super::tunnel::MAX_CHUNK_BYTES;
use futures::channel::mpsc;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::AsyncWrite;

/// The flow-control window: how many unconsumed bytes of a stream may be in flight.
pub(super) const STREAM_WINDOW_BYTES: usize = 2 << 20;

/// A command's stdin. Writes arrive at the receiver as chunks, and identical writes produce
/// identical chunks.
pub(super) struct RemoteStdin(mpsc::Sender<Vec<u8>>);

impl RemoteStdin {
    pub(super) fn new() -> (RemoteStdin, mpsc::Receiver<Vec<u8>>) {
        let (sender, receiver) = mpsc::channel(4);
        (RemoteStdin(sender), receiver)
    }
}

impl AsyncWrite for RemoteStdin {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        let broken_pipe = |_| io::Error::from(io::ErrorKind::BrokenPipe);
        ready!(self.0.poll_ready(cx)).map_err(broken_pipe)?;
        let length = data.len().min(MAX_CHUNK_BYTES);
        self.0.start_send(data[..length].to_vec()).map_err(broken_pipe)?;
        Poll::Ready(Ok(length))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.close_channel();
        Poll::Ready(Ok(()))
    }
}

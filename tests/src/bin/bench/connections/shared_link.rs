//! Relays on loopback that stand for the controller's one link to everything else.

use super::latency::forward_delayed;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

const CHUNK_BYTES: usize = 16 << 10;

/// An uplink whose rate all connections share. Like a real one, it makes senders wait.
pub(super) struct Uplink {
    bits_per_second: f64,
    free_at: Mutex<Instant>,
    sent_bytes: AtomicUsize,
}

impl Uplink {
    pub(super) fn new(bits_per_second: f64) -> Arc<Uplink> {
        Arc::new(Uplink { bits_per_second, free_at: Instant::now().into(), sent_bytes: 0.into() })
    }

    /// Returns a port on loopback that leads to `target` over this link.
    pub(super) fn port_for(self: &Arc<Self>, target: String) -> io::Result<u16> {
        let link = self.clone();
        listen(target, move |client, server| {
            let (mut from, mut to) = (server.try_clone()?, client.try_clone()?);
            thread::spawn(move || io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
            link.forward(client, server)
        })
    }

    /// Returns the bytes that were sent since the last call.
    pub(super) fn take_sent_bytes(&self) -> usize {
        self.sent_bytes.swap(0, Ordering::Relaxed)
    }

    fn forward(&self, mut from: TcpStream, mut to: TcpStream) -> io::Result<()> {
        let mut chunk = [0; CHUNK_BYTES];
        while let length @ 1.. = from.read(&mut chunk)? {
            let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
            let duration = Duration::from_secs_f64(length as f64 * 8.0 / self.bits_per_second);
            let due = (*free_at).max(Instant::now()) + duration;
            *free_at = due;
            drop(free_at);
            thread::sleep(due.saturating_duration_since(Instant::now()));
            self.sent_bytes.fetch_add(length, Ordering::Relaxed);
            to.write_all(&chunk[..length])?;
        }
        to.shutdown(Shutdown::Write)
    }
}

/// Returns a port on loopback that leads to `target` with this round-trip time.
pub(super) fn delayed_port_for(target: String, round_trip: Duration) -> io::Result<u16> {
    listen(target, move |client, server| {
        let (from, to) = (server.try_clone()?, client.try_clone()?);
        thread::spawn(move || forward_delayed(from, to, round_trip / 2, None, None));
        forward_delayed(client, &server, round_trip / 2, None, None);
        server.shutdown(Shutdown::Both)
    })
}

/// Calls `relay` with each client and a new connection to `target`. The client notices any error.
fn listen(
    target: String,
    relay: impl Fn(TcpStream, TcpStream) -> io::Result<()> + Clone + Send + 'static,
) -> io::Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let port = listener.local_addr()?.port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let (target, relay) = (target.clone(), relay.clone());
            thread::spawn(move || {
                let server = TcpStream::connect(target)?;
                client.set_nodelay(true).and(server.set_nodelay(true))?;
                relay(client, server)
            });
        }
    });
    Ok(port)
}

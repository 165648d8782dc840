//! Stops an apply at a known point, in a way that tells `engine` nothing about what happens meanwhile.

use std::net::TcpListener;
use std::time::Duration;
use tests::Run;

pub(super) struct Pause(TcpListener);

impl Pause {
    /// The address must be one of this machine that the command can reach.
    pub(super) fn new(address: &str) -> Pause {
        Pause(TcpListener::bind((address, 0)).unwrap())
    }

    /// Returns the command that waits, for a task or a policy.
    pub(super) fn command(&self) -> String {
        let address = self.0.local_addr().unwrap();
        format!("bash -c 'cat </dev/tcp/{}/{}'", address.ip(), address.port())
    }

    /// Calls `run`, and calls `meanwhile` while the command waits for the first time.
    ///
    /// # Panics
    /// If the command is not run.
    pub(super) fn during(&self, run: impl FnOnce() -> Run + Send, meanwhile: impl FnOnce()) -> Run {
        let mut meanwhile = Some(meanwhile);
        let result = self.serve(run, || meanwhile.take().into_iter().for_each(|call| call()));
        assert!(meanwhile.is_none(), "the apply did not pause:\n{}", result.err);
        result
    }

    /// Calls `run`, and lets the command end at once.
    pub(super) fn without_waiting(&self, run: impl FnOnce() -> Run + Send) -> Run {
        self.serve(run, || ())
    }

    fn serve(&self, run: impl FnOnce() -> Run + Send, mut on_pause: impl FnMut()) -> Run {
        self.0.set_nonblocking(true).unwrap();
        std::thread::scope(|scope| {
            let running = scope.spawn(run);
            while !running.is_finished() {
                match self.0.accept() {
                    Ok(_waiting) => on_pause(),
                    Err(_) => std::thread::sleep(Duration::from_millis(5)),
                }
            }
            running.join().unwrap()
        })
    }
}

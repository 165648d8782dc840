//! Reports the new lines of a program's output while it runs.

use super::{ChildProcesses, Command, MAX_OUTPUT_BYTES};
use protocol::value::{SECRET_PLACEHOLDER, private_keys};
use protocol::wire::{LiveOutput, OutputLines};
use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

/// The time before the first report, so that a quick program causes none, and between reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// The earlier output that is searched for the first line of a private key.
const MAX_KEY_BYTES: usize = 64 << 10;

/// Where the output of the current request's programs is reported.
#[derive(Clone)]
pub(super) struct Subscription {
    settings: LiveOutput,
    send: Arc<dyn Fn(OutputLines) + Send + Sync>,
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.settings.fmt(f)
    }
}

impl ChildProcesses {
    /// Sends the output of later programs to `send`, or with `None` nowhere.
    pub fn report_output(
        &self,
        settings: Option<LiveOutput>,
        send: impl Fn(OutputLines) + Send + Sync + 'static,
    ) {
        *self.subscription.lock().unwrap_or_else(PoisonError::into_inner) =
            settings.map(|settings| Subscription { settings, send: Arc::new(send) });
    }

    /// Returns true if the current request's output is reported.
    pub(crate) fn reports_output(&self) -> bool {
        self.subscription.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    /// Returns the follower for a program that starts now, if its output is to be reported.
    pub(super) fn follower_for(&self, command: &Command) -> Option<Follower> {
        let subscription =
            self.subscription.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        (subscription.settings.includes_all_programs || command.whole).then(|| Follower {
            subscription,
            offsets: [0; 2],
            due_at: Instant::now() + REPORT_INTERVAL,
            is_slow: false,
        })
    }
}

/// Tracks how much of a program's stdout and stderr has been reported.
pub(super) struct Follower {
    subscription: Subscription,
    offsets: [usize; 2],
    due_at: Instant,
    is_slow: bool,
}

impl Follower {
    pub(super) fn time_until_due(&self) -> Duration {
        self.due_at.saturating_duration_since(Instant::now())
    }

    /// Reports the new complete lines of the `captured` streams, if a report is due.
    pub(super) fn update(&mut self, captured: [&[u8]; 2]) {
        if self.time_until_due().is_zero() {
            (self.due_at, self.is_slow) = (Instant::now() + REPORT_INTERVAL, true);
            self.report(captured, false);
        }
    }

    /// Reports the remaining lines of a slow program that has exited.
    pub(super) fn finish(&mut self, captured: [&[u8]; 2]) {
        if self.is_slow && !self.subscription.settings.is_latest_only {
            self.report(captured, true);
        }
    }

    fn report(&mut self, captured: [&[u8]; 2], has_exited: bool) {
        let new = [0, 1].map(|stream| {
            let (all, offset) = (captured[stream], &mut self.offsets[stream]);
            let rest = &all[*offset..];
            // Truncated output may end within a secret.
            let length = if has_exited && all.len() < MAX_OUTPUT_BYTES {
                rest.len()
            } else {
                rest.iter().rposition(|byte| b"\r\n".contains(byte)).map_or(0, |at| at + 1)
            };
            let start = std::mem::replace(offset, *offset + length);
            without_private_keys(&all[..start + length], start)
        });
        let output = last_lines([&new[0], &new[1]], self.subscription.settings);
        if output != OutputLines::default() {
            (self.subscription.send)(output);
        }
    }
}

/// Returns the output after `start`. The controller could not recognise a key's data in it, because
/// the key's first line may have been left out.
fn without_private_keys(output: &[u8], start: usize) -> Cow<'_, [u8]> {
    let (window_start, new) = (start.saturating_sub(MAX_KEY_BYTES), &output[start..]);
    let window = String::from_utf8_lossy(&output[window_start..]);
    if new.is_empty() || !private_keys::is_in(&window) {
        return new.into();
    }
    let earlier_lines = output[window_start..start].split(|byte| *byte == b'\n').count() - 1;
    let masked = private_keys::mask_lines(&window, SECRET_PLACEHOLDER);
    masked.split_inclusive('\n').skip(earlier_lines).collect::<String>().into_bytes().into()
}

/// Returns the last lines that fit into one message.
fn last_lines(streams: [&[u8]; 2], settings: LiveOutput) -> OutputLines {
    let lines = streams.into_iter().flat_map(|text| text.split_inclusive(|byte| *byte == b'\n'));
    let (mut output, mut room) = (OutputLines::default(), settings.max_bytes);
    for line in lines.rev() {
        // A progress bar overwrites its line.
        let line = line.trim_ascii_end().rsplit(|byte| *byte == b'\r').next().unwrap_or_default();
        if line.len() >= room {
            output.skipped += 1;
            room = 0;
        } else if !line.is_empty() || !settings.is_latest_only {
            room -= line.len() + 1;
            output.lines.push(String::from_utf8_lossy(line).into_owned());
        }
        if settings.is_latest_only && (room == 0 || !output.lines.is_empty()) {
            return OutputLines { skipped: 0, ..output };
        }
    }
    output.lines.reverse();
    output
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    const ALL: LiveOutput =
        LiveOutput { includes_all_programs: true, is_latest_only: false, max_bytes: 12 };

    #[test]
    fn a_message_has_the_last_lines_that_fit() {
        let output = last_lines([b"one\ntwo\n1%\r99%\r\n", b"err\n"], ALL);
        assert_eq!((output.skipped, output.lines.join(",")), (1, "two,99%,err".into()));
        let latest = last_lines([b"one\ntwo\n\n", b""], LiveOutput { is_latest_only: true, ..ALL });
        assert_eq!(latest, OutputLines { skipped: 0, lines: vec!["two".into()] });
    }

    #[test]
    fn a_line_is_reported_only_when_it_is_complete() {
        let (children, received) = (ChildProcesses::default(), Arc::new(Mutex::new(Vec::new())));
        let sink = received.clone();
        children.report_output(Some(ALL), move |output| sink.lock().unwrap().extend(output.lines));
        let mut follower = children.follower_for(&Command::default()).unwrap();
        follower.finish([b"quick\n", b""]);
        follower.report([b"a\nsec", b""], false);
        assert_eq!(*received.lock().unwrap(), ["a"]);
        follower.report([b"a\nsecret", b""], true);
        assert_eq!(*received.lock().unwrap(), ["a", "secret"]);
    }
}

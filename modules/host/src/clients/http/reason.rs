//! Captures the server's reason phrase, so that users see it instead of the standard phrase that
//! the HTTP library substitutes. Also enforces the idle timeout.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use ureq::Error;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, NextTimeout, Transport};

/// Records the reason phrase from a response's status line.
#[derive(Debug, Clone)]
pub(super) struct ReasonPhraseRecorder {
    reason_phrase: Arc<Mutex<Option<String>>>,
    timeout: Duration,
}

impl ReasonPhraseRecorder {
    /// Creates a recorder of the response's reason phrase that also limits each read to `timeout`.
    pub(super) fn with_timeout(timeout: Duration) -> ReasonPhraseRecorder {
        ReasonPhraseRecorder { reason_phrase: Arc::default(), timeout }
    }

    /// Returns the reason phrase of the response's status line, if one was seen.
    pub(super) fn recorded(&self) -> Option<String> {
        self.reason_phrase.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Clears the recorded reason phrase before the next request.
    pub(super) fn clear(&self) {
        self.reason_phrase.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}

impl<In: Transport> Connector<In> for ReasonPhraseRecorder {
    type Out = StatusLineTransport<In>;

    fn connect(
        &self,
        _: &ConnectionDetails<'_>,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        Ok(chained.map(|inner| StatusLineTransport { inner, recorder: self.clone() }))
    }
}

/// A transport that inspects incoming data for the status line.
#[derive(Debug)]
pub(super) struct StatusLineTransport<In> {
    inner: In,
    recorder: ReasonPhraseRecorder,
}

impl<In: Transport> Transport for StatusLineTransport<In> {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.inner.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.inner.transmit_output(amount, timeout)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        let after = (*timeout.after).min(self.recorder.timeout).into();
        let has_input = self.inner.await_input(NextTimeout { after, ..timeout })?;
        let mut reason_phrase =
            self.recorder.reason_phrase.lock().unwrap_or_else(PoisonError::into_inner);
        if reason_phrase.is_none() {
            *reason_phrase = parse_reason_phrase(self.inner.buffers().input());
        }
        Ok(has_input)
    }

    fn is_open(&mut self) -> bool {
        self.inner.is_open()
    }

    fn is_tls(&self) -> bool {
        self.inner.is_tls()
    }
}

/// Extracts the reason phrase from a status line such as `HTTP/1.1 404 Nothing here`. Returns
/// `None` for an incomplete line or a 1xx status.
fn parse_reason_phrase(input: &[u8]) -> Option<String> {
    let end = input.iter().position(|byte| *byte == b'\n')?;
    let line = String::from_utf8_lossy(&input[..end]);
    let mut words = line.trim_end().strip_prefix("HTTP/1.")?.splitn(3, ' ');
    let code = words.nth(1)?;
    (!code.starts_with('1')).then(|| words.next().unwrap_or_default().to_string())
}

#[cfg(test)]
mod tests {
    use super::parse_reason_phrase;

    #[test]
    fn reason_phrases() {
        for (input, received) in [
            ("HTTP/1.1 404 Nothing here\r\nServer: x\r\n", Some("Nothing here")),
            ("HTTP/1.0 200\r\n", Some("")),
            ("HTTP/1.1 100 Continue\r\n\r\n", None),
            ("HTTP/1.1 404 Noth", None),
            ("<html>\n", None),
        ] {
            assert_eq!(parse_reason_phrase(input.as_bytes()).as_deref(), received, "{input}");
        }
    }
}

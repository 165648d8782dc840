//! Moves an agent's log lines from its standard error into the controller's log.

use modules::agent::log::LINE_PREFIX;
use tokio::io::AsyncRead;
use transport::{STDERR_TAIL_BYTES, Tail};

/// Returns true if the log filter accepts events from agents.
pub(super) fn is_enabled() -> bool {
    tracing::enabled!(target: "agent", tracing::Level::DEBUG)
}

/// Reads an agent's standard error in the background. Log lines are not kept, so they do not end up
/// in error messages.
pub(super) fn capture_stderr(host: &str, stderr: impl AsyncRead + Send + Unpin + 'static) -> Tail {
    if !is_enabled() {
        return Tail::follow(stderr, STDERR_TAIL_BYTES);
    }
    let host = host.to_owned();
    Tail::follow_filtered(stderr, STDERR_TAIL_BYTES, move |text| {
        take_log_lines(text)
            .iter()
            .for_each(|line| tracing::debug!(target: "agent", host, "{line}"));
    })
}

/// Removes the complete log lines from `text` and returns them. A log line may follow a password
/// prompt, which has no line break.
fn take_log_lines(text: &mut Vec<u8>) -> Vec<String> {
    let mut lines = Vec::new();
    while let Some(start) =
        text.windows(LINE_PREFIX.len()).position(|window| window == LINE_PREFIX.as_bytes())
        && let Some(length) = text[start..].iter().position(|byte| *byte == b'\n')
    {
        lines.push(
            String::from_utf8_lossy(&text[start + LINE_PREFIX.len()..start + length])
                .trim_end()
                .to_owned(),
        );
        text.drain(start..=start + length);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_output_and_incomplete_lines_are_kept() {
        let mut text =
            b"Password: ENGINE-LOG one\r\nwarning\nENGINE-LOG two\nENGINE-LOG thr".to_vec();
        assert_eq!(take_log_lines(&mut text), ["one", "two"]);
        text.extend(b"ee\n");
        assert_eq!(take_log_lines(&mut text), ["three"]);
        assert_eq!(text, b"Password: warning\n");
    }
}

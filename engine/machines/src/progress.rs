//! Progress on stderr: a line for each step, and a status. A terminal shows the current status, and a
//! log gets it as a line from time to time.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use std::io::IsTerminal;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use terminal::escape;
use terminal::output::eprint;
use terminal::paint::Paint;
use terminal::prompt::ProgressTarget;

/// CI systems kill jobs that are silent for too long.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct Progress {
    bar: ProgressBar,
    /// When the status was last logged. `None` on a terminal.
    last_logged: Option<Mutex<Instant>>,
}

impl Progress {
    pub(crate) fn start() -> Progress {
        if !std::io::stderr().is_terminal() {
            let last_logged = Some(Mutex::new(Instant::now()));
            return Progress { bar: ProgressBar::hidden(), last_logged };
        }
        let target = ProgressDrawTarget::term_like_with_hz(Box::new(ProgressTarget::default()), 20);
        let bar = ProgressBar::with_draw_target(None, target);
        if let Ok(style) = ProgressStyle::with_template("{spinner} {elapsed} {wide_msg}") {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        Progress { bar, last_logged: None }
    }

    /// Updates the status line. Without a terminal, prints it at most once per `LOG_INTERVAL`.
    pub(crate) fn set_status(&self, text: &str) {
        let text = escape::escape_single_line(text).into_owned();
        let Some(last_logged) = &self.last_logged else { return self.bar.set_message(text) };
        let mut last_logged = lock(last_logged);
        if last_logged.elapsed() >= LOG_INTERVAL {
            *last_logged = Instant::now();
            self.println(&text);
        }
    }

    pub(crate) fn println(&self, text: &str) {
        self.bar.suspend(|| eprint(&format!("{text}\n")));
    }

    pub(crate) fn warn(&self, warning: &Diagnostic) {
        self.bar.suspend(|| eprint(&warning.render_warning(Paint::stderr().colour)));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

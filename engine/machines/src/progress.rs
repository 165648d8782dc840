//! Progress on stderr: a line for each step, and on a terminal also an updating status line.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use language::diagnostic::Diagnostic;
use std::io::IsTerminal;
use std::time::Duration;
use terminal::legible;
use terminal::output::eprint;
use terminal::paint::Paint;
use terminal::prompt::Screen;

pub(crate) struct Progress(ProgressBar);

impl Progress {
    pub(crate) fn start() -> Progress {
        if !std::io::stderr().is_terminal() {
            return Progress(ProgressBar::hidden());
        }
        let target = ProgressDrawTarget::term_like_with_hz(Box::new(Screen::default()), 20);
        let bar = ProgressBar::with_draw_target(None, target);
        if let Ok(style) = ProgressStyle::with_template("{spinner} {elapsed} {wide_msg}") {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        Progress(bar)
    }

    pub(crate) fn status(&self, text: &str) {
        self.0.set_message(legible::line(text).to_string());
    }

    pub(crate) fn line(&self, text: &str) {
        self.0.suspend(|| eprint(&format!("{text}\n")));
    }

    pub(crate) fn warn(&self, warning: &Diagnostic) {
        self.0.suspend(|| eprint(&warning.render_warning(Paint::stderr().colour)));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

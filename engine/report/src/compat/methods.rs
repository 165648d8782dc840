//! Methods under the names that released versions had. Do not use them here.

use crate::ansible::{AnsibleOutput, Console, JobEvents, Listener};
use crate::live::ProgressDisplay;
use crate::minimal::MinimalOutput;
use crate::plan::html::{TaskTimings, Timeline};
use crate::profile::Profile;
use indexmap::IndexMap;
use plan::event::Counts;
use protocol::value::Map;
use std::collections::HashMap;
use std::path::Path;
use terminal::paint::Paint;

#[doc(hidden)]
impl AnsibleOutput {
    /// Alias for `with_results_only`.
    pub fn with_results_alone(self, results: MinimalOutput) -> AnsibleOutput {
        self.with_results_only(results)
    }

    /// Alias for `print_recap`.
    pub fn recap(&self, counts: &[(String, Counts)]) {
        self.print_recap(counts);
    }

    /// Alias for `print_recap_with_stats`.
    pub fn recap_with(&self, counts: &[(String, Counts)], stats: &IndexMap<Option<String>, Map>) {
        self.print_recap_with_stats(counts, stats);
    }

    /// Alias for `print_custom_stats`.
    pub fn statistics(&self, stats: &IndexMap<Option<String>, Map>) {
        self.print_custom_stats(stats);
    }

    /// Alias for `finish`.
    pub fn end(&self) {
        self.finish();
    }

    /// Alias for `set_host_patterns`.
    pub fn know_patterns(&self, patterns: impl FnOnce() -> HashMap<String, String>) {
        self.set_host_patterns(patterns);
    }
}

#[doc(hidden)]
impl JobEvents {
    /// Alias for `start_if_under_runner`.
    pub fn wanted(playbook: &str) -> Option<JobEvents> {
        Self::start_if_under_runner(playbook)
    }

    /// Alias for `runner_listener`.
    pub fn runner() -> Option<Box<dyn Listener>> {
        Self::runner_listener()
    }

    /// Alias for `start_with_listeners`.
    pub fn heard_by(playbook: &str, listeners: Vec<Box<dyn Listener>>) -> Option<JobEvents> {
        Self::start_with_listeners(playbook, listeners)
    }
}

#[doc(hidden)]
impl Console {
    /// Alias for `with_log_file`.
    pub fn logging(path: &Path) -> std::io::Result<Console> {
        Self::with_log_file(path)
    }
}

#[doc(hidden)]
impl ProgressDisplay {
    /// Alias for `failure_report`.
    pub fn failures(&self) -> String {
        self.failure_report()
    }
}

#[doc(hidden)]
impl Timeline {
    /// Alias for `start`.
    pub fn starting() -> Timeline {
        Self::start()
    }

    /// Alias for `snapshot`.
    pub fn timed(&self) -> TaskTimings {
        self.snapshot()
    }
}

#[doc(hidden)]
impl Profile {
    /// Alias for `render_text`.
    pub fn text(&self, paint: Paint) -> String {
        self.render_text(paint)
    }

    /// Alias for `to_trace_json`.
    pub fn trace(&self) -> String {
        self.to_trace_json()
    }
}

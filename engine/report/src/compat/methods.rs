//! Methods under the names that released versions had. Do not use them here.

use crate::ansible::{AnsibleOutput, JobEvents, Listener};
use std::collections::HashMap;

#[doc(hidden)]
impl AnsibleOutput {
    /// Alias for `set_host_patterns`.
    pub fn know_patterns(&self, patterns: impl FnOnce() -> HashMap<String, String>) {
        self.set_host_patterns(patterns);
    }
}

#[doc(hidden)]
impl JobEvents {
    /// Alias for `start_with_listeners`.
    pub fn heard_by(playbook: &str, listeners: Vec<Box<dyn Listener>>) -> Option<JobEvents> {
        Self::start_with_listeners(playbook, listeners)
    }
}

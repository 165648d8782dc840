//! The `timer` callback: reports the playbook's run time.

use super::{JobEvent, Listener};
use std::time::Instant;
use terminal::output::print;

/// Prints the elapsed time when the run ends.
pub struct Timer(pub Instant);

/// Formats a duration as the `timer` callback does.
fn format_run_time(seconds: u64) -> String {
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    format!(
        "Playbook run took {days} days, {hours} hours, {minutes} minutes, {} seconds",
        seconds % 60
    )
}

impl Listener for Timer {
    /// Handles a job event: prints the elapsed time when the run ends.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        if event.name == "playbook_on_stats" {
            print(&format!("{}\n", format_run_time(self.0.elapsed().as_secs())));
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn duration_is_split_into_units() {
        assert_eq!(
            super::format_run_time(93_784),
            "Playbook run took 1 days, 2 hours, 3 minutes, 4 seconds"
        );
    }
}

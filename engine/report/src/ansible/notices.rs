//! Formats the notices that Ansible prints in addition to task results.

use super::banner;
use plan::event::{Notice, Status};
use terminal::escape::escape_single_line;

/// Returns Ansible's output for a notice (`ASYNC …`, `NO MORE HOSTS LEFT`), or `None` if it prints
/// nothing for it.
pub(super) fn format_notice(notice: &Notice) -> Option<String> {
    match notice {
        Notice::Background { host, job, status, .. } => {
            let state = match status {
                None => {
                    return Some(format!(
                        "ASYNC POLL on {}: jid={job} started=True finished=False",
                        escape_single_line(host)
                    ));
                }
                Some(Status::Failed) => "FAILED",
                Some(_) => "OK",
            };
            Some(format!("ASYNC {state} on {}: jid={job}", escape_single_line(host)))
        }
        Notice::TooManyFailed => Some(format!("\n{}", banner("NO MORE HOSTS LEFT"))),
        Notice::UnstoredPassword { host, text } => {
            Some(crate::program_output::labelled_text(host, text))
        }
        _ => None,
    }
}

//! Commands and resources hidden by `no_log`. A host may mention them again when a later task in a
//! plan depends on them.

use language::locks::lock;
use language::vault::REDACTED;
use protocol::change::{Action, Change};
use std::collections::BTreeSet;
use std::sync::Mutex;

/// Global to the process, so that a name stays hidden once it has been hidden.
static HIDDEN_NAMES: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Registers a change's command line, or its resource as messages name it (`the package nginx`),
/// for redaction in all later messages.
pub(crate) fn redact_in_later_messages(change: &Change) {
    if !change.name.is_empty() && change.name != REDACTED {
        let hidden_name = if change.action == Action::Run {
            change.name.clone()
        } else {
            format!("the {} {}", change.kind, change.name)
        };
        lock(&HIDDEN_NAMES).insert(hidden_name);
    }
}

/// Redacts all hidden names in a string.
pub(crate) fn redact_hidden_names(text: &str) -> String {
    lock(&HIDDEN_NAMES).iter().rev().fold(text.to_owned(), |text, hidden_name| {
        if hidden_name.contains(|c: char| c.is_whitespace() || c == '/') {
            text.replace(hidden_name.as_str(), REDACTED)
        } else {
            // Messages quote a command. Elsewhere, a single word such as `postfix` is unrelated.
            text.replace(&format!("`{hidden_name}`"), &format!("`{REDACTED}`"))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::kind::Kind;

    #[test]
    fn hidden_line_is_never_shown() {
        redact_in_later_messages(&Change::new(
            Action::Run,
            Kind::Command,
            "/bin/sh -c 'echo unseen-word'",
        ));
        assert_eq!(
            redact_hidden_names("may be made by `/bin/sh -c 'echo unseen-word'`"),
            "may be made by `(sensitive)`"
        );
        assert_eq!(redact_hidden_names("/bin/sh"), "/bin/sh");
        redact_in_later_messages(&Change::new(Action::Create, Kind::Package, "unseen-package"));
        assert_eq!(
            redact_hidden_names("may come from the package unseen-package"),
            "may come from (sensitive)"
        );
    }

    #[test]
    fn a_hidden_word_stays_visible_in_other_names() {
        redact_in_later_messages(&Change::new(Action::Run, "mysql_db", "wordy"));
        assert_eq!(
            redact_hidden_names("the package wordy, or `wordy`"),
            "the package wordy, or `(sensitive)`"
        );
    }
}

//! Commands and resources that `no_log` hides. A host may mention them again when a later task of a plan depends on them.

use crate::vars::lock;
use crate::vault::COVER;
use modules::change::{Action, Change};
use std::collections::BTreeSet;
use std::sync::Mutex;

/// Kept for the whole process: what is hidden once stays hidden.
static LINES: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Registers a change's command line, or its resource as messages name it (`the package nginx`), for redaction in all later messages.
pub(crate) fn hide(change: &Change) {
    if !change.name.is_empty() && change.name != COVER {
        let line = if change.action == Action::Run { change.name.clone() } else { format!("the {} {}", change.kind, change.name) };
        lock(&LINES).insert(line);
    }
}

/// Removes all hidden names from a text.
pub(crate) fn covered(text: &str) -> String {
    lock(&LINES).iter().rev().fold(text.to_owned(), |text, line| text.replace(line.as_str(), COVER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_line_is_told_nowhere() {
        hide(&Change::new(Action::Run, "command", "/bin/sh -c 'echo unseen-word'"));
        assert_eq!(covered("may be made by `/bin/sh -c 'echo unseen-word'`"), "may be made by `(sensitive)`");
        assert_eq!(covered("/bin/sh"), "/bin/sh");
        hide(&Change::new(Action::Create, "package", "unseen-package"));
        assert_eq!(covered("may come from the package unseen-package"), "may come from (sensitive)");
    }
}

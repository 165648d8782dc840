//! Keeps text out of the ledger that may be secret although nothing marks it: what a task writes into a
//! private file, passwords in URLs, and values from the controller's environment. The ledger would
//! otherwise keep it after it was deleted from the host.

use super::{Declaration, TrackedTask};
use crate::Host;
use crate::records::ledger::access::is_grant_list;
use crate::records::ledger::encoding::MASK;
use crate::records::ledger::environment_values::EnvironmentValues;
use crate::records::ledger::ids::locate_part;
use crate::records::ledger::model::DriftCheck;
use protocol::kind::Kind;
use protocol::model::resource::{FilePartKind, ResourceId};
use protocol::url_passwords;
use protocol::value::{Map, Value};

/// The arguments with the text that a module writes into a file, or removes from it.
const TEXT_ARGUMENTS: [&str; 10] = [
    "content",
    "line",
    "block",
    "value",
    "values",
    "job",
    "replace",
    "regexp",
    "search_string",
    "set",
];

fn is_text_argument(name: &Value) -> bool {
    name.as_str().is_some_and(|name| TEXT_ARGUMENTS.contains(&name))
}

/// Public keys and sudo rules are not secret, and a prune must show whose access it ends.
fn has_private_text(host: &mut Host, id: &ResourceId) -> bool {
    match id.path() {
        Some(path) => !is_grant_list(&path) && host.is_private_file(&path),
        None => id.named_kind() == Some(Kind::Crontab),
    }
}

impl TrackedTask {
    /// Hides the names of the lines in private files. Returns true if the task writes text into such a
    /// file. Call it after the module, which may have created the file or changed its mode.
    pub(super) fn hide_private_text(&mut self, host: &mut Host, args: &Map) -> bool {
        if self.declaration.owner.is_none() || !args.keys().any(is_text_argument) {
            return false;
        }
        let is_container = |kind: &str| matches!(Kind::of(kind), Kind::File | Kind::Crontab);
        let private: Vec<(ResourceId, String)> = (self.findings.iter())
            .filter(|(id, finding)| id.part.is_none() && is_container(&finding.kind))
            .filter(|(id, _)| has_private_text(host, id))
            .map(|(id, finding)| (id.clone(), finding.name.clone()))
            .collect();
        for (id, finding) in &mut self.findings {
            if let Some((container, FilePartKind::Lines(_), _)) = locate_part(id)
                && let Some((_, name)) = private.iter().find(|(file, _)| *file == container)
            {
                finding.name = format!("{MASK} in {name}");
            }
        }
        !private.is_empty()
    }
}

impl Declaration {
    /// Returns the arguments that may be recorded; `None` if the task would then mean something else.
    pub(super) fn public_arguments(
        &mut self,
        args: &Map,
        environment_values: &EnvironmentValues,
        has_private_text: bool,
    ) -> Option<Map> {
        let may_be_secret =
            |value: &Value| environment_values.occur_in(value) || url_passwords::is_in_value(value);
        let mut public = args.clone();
        public.retain(|name, value| {
            !(has_private_text && is_text_argument(name) || may_be_secret(value))
        });
        self.omits_text = public.len() < args.len();
        let variable_count = self.task.environment.len();
        self.task.environment.retain(|(_, value)| !may_be_secret(&Value::str(value)));
        let is_whole = !self.omits_text && self.task.environment.len() == variable_count;
        (is_whole || self.task.check == DriftCheck::StateOnly).then_some(public)
    }
}

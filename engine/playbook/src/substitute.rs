//! The task that a tolerant process puts in place of a role, file or task that it cannot load.

use super::{Action, Item, Task};
use language::confinement::Identity;
use language::offline::{self, Cause, CauseKind, marker_identity};
use language::source::SourceLocation;
use language::yaml::{Data, Node};
use std::path::Path;
use std::sync::Arc;

const MODULE: &str = "(not loaded)";

/// Returns a task that stands for the content with this identity, whose cause must be recorded.
pub fn task(identity: &Identity, location: &SourceLocation) -> Item {
    let literal = |text: String| {
        Node::new(
            location.clone(),
            Data::Unsafe(Node::new(location.clone(), Data::Str(text.into()))),
        )
    };
    Item::Task(Arc::new(Task {
        action: Action {
            place: location.clone(),
            module: MODULE.to_owned(),
            args: Vec::new(),
            free_form: Some(literal(identity.label())),
            templates: Vec::new(),
            local: false,
            stray: false,
        },
        place: location.clone(),
        path: location.source.path().to_owned(),
        name: Some(Node::new(location.clone(), Data::Str("not loaded".into()))),
        keywords: Arc::default(),
        looped: None,
        loop_control: None,
        register: None,
        projections: Arc::default(),
        reads_own_results: false,
        until: None,
        retries: None,
        delay: None,
        changed_when: None,
        failed_when: None,
        notify: None,
        listen: None,
        background: None,
        poll: None,
        own: true,
    }))
}

/// If a task comes from [`task`], returns why its content was not loaded, and that content's identity.
pub fn content_of(task: &Task) -> Option<(Cause, Identity)> {
    let label =
        task.action.free_form.as_ref().filter(|_| task.own && task.action.module == MODULE)?;
    let identity = Identity::of_label(label.raw_value().as_str()?);
    Some((Cause::of_identity(&identity)?, identity))
}

/// Returns the identity of the encrypted file that a document stands for, if it does.
pub(crate) fn encrypted_file(document: &Node) -> Option<Identity> {
    let [(name, value)] = document.as_map()? else { return None };
    marker_identity(name.as_str()?, value)
}

/// In a tolerant process, returns why the playbook that `name` resolves to is not available, unless it
/// is or the name is wrong.
pub fn playbook_cause(name: &str, file: &Path) -> Option<Cause> {
    if !language::confinement::may_read(file) || offline::is_private(file) {
        return Some(Cause::of_file(CauseKind::PrivateFile, file));
    }
    let [namespace, collection, playbook] = name.splitn(3, '.').collect::<Vec<_>>()[..] else {
        return None;
    };
    let is_file_name = name.contains('/') || matches!(playbook, "yml" | "yaml");
    let is_missing = offline::is_tolerant()
        && !is_file_name
        && !file.is_file()
        && super::library::collection_install_hint(name, file).is_some();
    is_missing.then(|| Cause::new(CauseKind::Collection, format!("{namespace}.{collection}")))
}

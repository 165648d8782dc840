//! The `diff` key of results: the content before and after a change, in Ansible's format.

use protocol::change::{Action as ChangeAction, Change};
use protocol::value::Value;

/// Converts changes to `before` and `after` entries.
pub(crate) fn diff(module: &str, changes: &[Change]) -> Value {
    let entry = |change: &Change| {
        let text = |pick: fn(&protocol::change::Field) -> &Value| -> Value {
            let content = change.fields.iter().find(|f| f.name == "content").map(pick);
            match content {
                Some(Value::Null) | None if change.fields.iter().any(|f| f.name == "content") => {
                    "".into()
                }
                Some(value) => value.clone(),
                None => {
                    Value::map(change.fields.iter().map(|f| (f.name.as_str(), pick(f).clone())))
                }
            }
        };
        let before = (change.action != ChangeAction::Create)
            .then(|| ("before_header", Value::str(&change.name)));
        let entries = [
            ("before", text(|f| f.before.disclosed())),
            ("after", text(|f| f.after.disclosed())),
            ("after_header", Value::str(&change.name)),
        ];
        Value::map(entries.into_iter().chain(before))
    };
    match changes {
        [change] if !playbook::controller_actions::traits(module).diff_is_list => entry(change),
        changes => Value::list(changes.iter().map(entry)),
    }
}

//! Decides what a task with `no_log` shows: which resource it changes, and that resource's state,
//! permissions and ownership. Any local user of the host could look those up. A value that is secret
//! for another reason stays secret.

use host::files::Mode;
use language::vault::REDACTED;
use protocol::arguments::{Argument, FromValue};
use protocol::change::{Action, Change, Field};
use protocol::kind::Kind;
use protocol::value::Value;

/// Arguments that identify a task's resource.
const IDENTIFYING_ARGUMENTS: [&str; 3] = ["path", "dest", "name"];
/// The attributes of an account that are in `/etc/passwd` and `/etc/group`, without personal data.
const ACCOUNT_ATTRIBUTES: [&str; 6] = ["uid", "gid", "group", "groups", "home", "shell"];

/// Returns the declaration of a built-in module's argument, given its name or an alias.
pub(crate) fn declared_argument(module: &str, name: &str) -> Option<&'static Argument> {
    // `template` is a controller action that passes its other arguments to `copy`.
    let module = modules::registry::find(if module == "template" { "copy" } else { module })?;
    let mut declared = (module.arguments)().iter();
    declared.find(|argument| argument.name == name || argument.aliases.contains(&name))
}

/// Returns true if `no_log` leaves an argument of a built-in module visible.
pub(crate) fn is_public_argument(module: &str, name: &str, value: &Value) -> bool {
    declared_argument(module, name).is_some_and(|argument| {
        argument.kind == Mode::KIND
            || argument.kind == bool::KIND && bool::from_value(value).is_ok()
            || value.as_str().is_some_and(|text| argument.choices.contains(&text))
            || argument.name == "owner"
            || IDENTIFYING_ARGUMENTS.contains(&argument.name)
            || ACCOUNT_ATTRIBUTES.contains(&argument.name)
    }) || IDENTIFYING_ARGUMENTS.contains(&name)
}

/// Returns true if `no_log` leaves both values of a field visible.
fn is_public_field(change: &Change, field: &Field) -> bool {
    let (kind, name) = (change.resource_kind(), field.name.as_str());
    let is_public = match kind {
        // If a plan cannot simulate a task, it lists the arguments under the module's name.
        _ if change.action == Action::Run => is_public_argument(&change.kind, name, &field.after),
        Kind::Other | Kind::External => false,
        Kind::User | Kind::Group => name == "state" || ACCOUNT_ATTRIBUTES.contains(&name),
        Kind::Package => matches!(name, "version" | "installed"),
        _ if kind.is_path() => matches!(name, "state" | "mode" | "owner" | "group"),
        _ if kind.is_service() => matches!(name, "state" | "enabled" | "masked"),
        _ => name == "state",
    };
    is_public && !field.before.has_secret() && !field.after.has_secret()
}

/// Returns true if `no_log` hides a change's name, because it is or may be a command line.
pub(crate) fn hides_name(change: &Change) -> bool {
    let is_path = change.name.starts_with('/') && !change.name.contains(char::is_whitespace);
    // A task that a plan cannot simulate is listed under its module, with its `name` if it has one.
    let declares = |argument| declared_argument(&change.kind, argument).is_some();
    let is_resource_name = || {
        declares("name")
            && !["url", "src", "cmd"].into_iter().any(declares)
            && !change.name.contains("://")
    };
    change.resource_kind() == Kind::Command
        || change.action == Action::Run && !is_path && !is_resource_name()
}

/// Returns a change as `no_log` shows it, with `hide` applied to the values that are not public.
pub(crate) fn hide_change(change: &Change, hide: fn(Value) -> Value) -> Change {
    let mut hidden = change.clone();
    for field in hidden.fields.iter_mut().filter(|field| !is_public_field(change, field)) {
        hide_field(field, hide);
    }
    if hides_name(change) {
        hidden.name = REDACTED.into();
    }
    hidden
}

/// Applies `hide` to both values of a field.
pub(crate) fn hide_field(field: &mut Field, hide: fn(Value) -> Value) {
    (field.before, field.after) =
        (hide(std::mem::take(&mut field.before)), hide(std::mem::take(&mut field.after)));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visible_fields(change: &Change) -> Vec<String> {
        let fields = hide_change(change, Value::into_secret).fields.into_iter();
        fields.filter(|field| !field.after.has_secret()).map(|field| field.name).collect()
    }

    #[test]
    fn only_metadata_stays_visible() {
        let change = |action, kind: &str, fields: &[(&str, &str)]| {
            let change = Change::new(action, kind, "x");
            fields
                .iter()
                .fold(change, |change, (name, value)| change.field(name, Value::Null, *value))
        };
        let user = [("groups", "sudo"), ("password", "x"), ("comment", "x"), ("state", "absent")];
        assert_eq!(visible_fields(&change(Action::Update, "user", &user)), ["groups", "state"]);
        assert_eq!(visible_fields(&change(Action::Run, "user", &user)), ["groups", "state"]);
        assert!(visible_fields(&change(Action::Update, "Secret", &user)).is_empty());
        assert!(visible_fields(&change(Action::Run, "some.python.module", &user)).is_empty());
        assert!(visible_fields(&change(Action::Run, "user", &[("state", "no choice")])).is_empty());

        let file = [("content", "x"), ("mode", "0600"), ("target", "x")];
        assert_eq!(visible_fields(&change(Action::Run, "template", &file)), ["mode"]);
        let vaulted = Value::str("ann").into_secret();
        let file = change(Action::Update, "file", &file).field("owner", vaulted, "bob");
        assert_eq!(visible_fields(&file), ["mode"]);
    }
}

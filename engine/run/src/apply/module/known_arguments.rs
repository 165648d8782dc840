//! Checks the known arguments of a call whose result is known only after apply.

use contract::module::Module;
use formats::python_regex::{Flags, Pattern};
use host::clients::http::require_valid_url;
use protocol::arguments::{Argument, ArgumentError, FromValue};
use protocol::value::{Map, UNKNOWN_PLACEHOLDER, Value};
use std::path::PathBuf;

/// Returns an error that the call has, whatever the host and its unknown arguments turn out to be.
pub(super) fn error(module: &Module, args: &Map) -> Option<ArgumentError> {
    declaration_error(module, args).or_else(|| syntax_error(module, args))
}

/// Checks the arguments that modules parse only after they have examined their host.
fn syntax_error(module: &Module, args: &Map) -> Option<ArgumentError> {
    let known = |name: &str| args.get(name).filter(|it| !it.has_secret())?.as_str();
    let (name, problem) = match module.name {
        "get_url" | "uri" => ("url", require_valid_url(known("url")?).err()?.message),
        "lineinfile" | "replace" => {
            ("regexp", Pattern::new(known("regexp")?, Flags::default()).err()?)
        }
        _ => return None,
    };
    let message = format!("`{name}`: {problem}");
    Some(ArgumentError { argument: Some(name.into()), message, hint: None, ansible_message: None })
}

fn declaration_error(module: &Module, args: &Map) -> Option<ArgumentError> {
    let is_unknown = |value: &Value| value.first_unknown().is_some();
    let unknown = args.iter().filter(|(_, value)| is_unknown(value));
    let unknown: Vec<&str> = unknown.filter_map(|(name, _)| name.as_str()).collect();
    if unknown.is_empty() {
        return (module.check)(args).err();
    }
    let mut sample = args.clone();
    for name in &unknown {
        let is_named = |it: &&Argument| it.name == *name || it.aliases.contains(name);
        let declared = (module.arguments)().iter().find(is_named)?;
        let is_text =
            [String::KIND, PathBuf::KIND, String::KIND.into_list()].contains(&declared.kind);
        if is_text && declared.choices.is_empty() {
            sample.insert(Value::str(name), UNKNOWN_PLACEHOLDER.into());
        } else {
            sample.shift_remove(*name);
        }
    }
    (module.check)(&sample).err().filter(|error| {
        error.argument.as_deref().and_then(|name| args.get(name)).is_some_and(|it| !is_unknown(it))
            && !unknown.iter().any(|name| error.message.contains(&format!("`{name}")))
    })
}

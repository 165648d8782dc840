//! Reads from an original's documentation which arguments it accepts.

use super::cache::Cache;
use language::source::Source;
use language::yaml;
use protocol::value::{Map, Value};
use std::path::Path;

/// Returns false if the documentation of the module at `path` rules out an argument or its value.
pub(super) fn may_accept(path: &Path, name: &str, value: &Value) -> bool {
    static OPTIONS: Cache<Option<Value>> = Cache::new();
    let options = OPTIONS.get_or_insert_with("", path, || read_options(path));
    options.is_none_or(|options| allows(&options, name, value))
}

/// Returns the options of a module and of the documentation fragments in its collection.
fn read_options(path: &Path) -> Option<Value> {
    let documentation = read_variable(path, "DOCUMENTATION")?;
    let plugins = path.ancestors().find(|directory| directory.ends_with("plugins"));
    let read_fragment = |name: &Value| {
        let mut parts = name.as_str()?.split('.').skip(2);
        let file = plugins?.join("doc_fragments").join(parts.next()?).with_extension("py");
        read_variable(&file, &parts.next().unwrap_or("documentation").to_uppercase())
    };
    let fragments = documentation.get("extends_documentation_fragment").map_or(&[][..], items);
    let mut options = Map::default();
    for part in fragments.iter().filter_map(read_fragment).chain([documentation.clone()]) {
        options.extend(part.get("options").and_then(Value::as_map).cloned().unwrap_or_default());
    }
    Some(options.into())
}

/// Parses the YAML in the triple-quoted string that a Python file assigns to a variable.
fn read_variable(path: &Path, variable: &str) -> Option<Value> {
    let code = std::fs::read_to_string(path).ok()?;
    let (start, _) = code
        .match_indices(&format!("{variable} = "))
        .find(|(at, _)| *at == 0 || code[..*at].ends_with([' ', '\n']))?;
    let literal = &code[start + code[start..].find(['"', '\''])?..];
    let (quotes, rest) = literal.split_at_checked(3)?;
    let (text, _) = rest.split_once(quotes)?;
    Some(yaml::parse(&Source::new(path, text)).ok()?.nodes.first()?.raw_value())
}

fn items(value: &Value) -> &[Value] {
    value.as_list().unwrap_or(std::slice::from_ref(value))
}

fn allows(options: &Value, name: &str, value: &Value) -> bool {
    options.as_map().into_iter().flatten().any(|(key, option)| {
        let aliases = option.get("aliases").map_or(&[][..], items);
        std::iter::once(key).chain(aliases).any(|key| key.as_str() == Some(name))
            && items(value.reveal()).iter().all(|item| allows_item(option, item.reveal()))
    })
}

fn allows_item(option: &Value, item: &Value) -> bool {
    if let Some((suboptions, entries)) = option.get("suboptions").zip(item.as_map()) {
        return entries.iter().all(|(name, value)| allows(suboptions, &name.to_string(), value));
    }
    let Some(choices) = option.get("choices") else { return true };
    // Choices are a list, or a dictionary with a description of each.
    let described = choices.as_map().into_iter().flat_map(|choices| choices.keys());
    let text = item.to_string();
    matches!(item, Value::Null | Value::Unknown(_) | Value::Bool(_))
        || items(choices).iter().chain(described).any(|choice| choice.to_string() == text)
}

//! Filters from and to YAML.

use super::json::{excerpt, flag};
use super::vaults::as_wanted;
use crate::source::Source;
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter};
use crate::template::values::errors::refuse;
use crate::template::values::node_values::plain;
use crate::yaml::writer;
use minijinja::{Error, Value as JinjaValue};
use modules::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("from_yaml", |v, _| match v {
        Value::Str(s) => Ok(read_yaml(s)?.into_iter().next().unwrap_or_default()),
        other => Ok(other.clone()),
    }),
    ("from_yaml_all", |v, _| match v {
        Value::Str(s) => read_yaml(s).map(Value::list),
        Value::Null => Ok(Value::list([])),
        other => Ok(other.clone()),
    }),
];

/// Those that may keep encrypted texts as they are.
pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[
    ("to_yaml", |_, c| {
        let block = c.flag_or_none(usize::MAX, "default_flow_style")?.map(|flow| !flow);
        yaml_text(c, &layout(c, 2, block)?)
    }),
    ("to_nice_yaml", |_, c| {
        let indent = c.int(0, "indent")?.unwrap_or(4);
        yaml_text(c, &layout(c, indent, Some(true))?)
    }),
];

/// What PyYAML's dumper takes.
const OF_YAML: [&str; 13] = [
    "indent",
    "width",
    "sort_keys",
    "default_flow_style",
    "default_style",
    "canonical",
    "explicit_start",
    "explicit_end",
    "allow_unicode",
    "line_break",
    "encoding",
    "version",
    "tags",
];

fn yaml_text(call: &Call, layout: &writer::Layout) -> Result<JinjaValue, Error> {
    if let Some((name, _)) = call.named.iter().find(|(name, _)| !OF_YAML.contains(&name.as_str()) && name != "vault_behavior") {
        return Err(refuse(format!("there is no argument '{name}': got an unexpected keyword argument")));
    }
    let value = as_wanted(&call.value, call.text(usize::MAX, "vault_behavior")?.as_deref())?;
    Ok(JinjaValue::from(if flag(call, "canonical", false)? { writer::canonical(&value) } else { layout.text(&value) }))
}

/// Builds the YAML output style from the call's PyYAML arguments; `indent` is the default indentation.
fn layout(call: &Call, indent: i64, block: Option<bool>) -> Result<writer::Layout, Error> {
    let indent = call.int(usize::MAX, "indent")?.unwrap_or(indent);
    Ok(writer::Layout {
        indent: usize::try_from(indent).ok().filter(|i| (2..10).contains(i)).unwrap_or(2),
        width: call.int(usize::MAX, "width")?.and_then(|w| usize::try_from(w).ok()).unwrap_or(80),
        sorted: flag(call, "sort_keys", true)?,
        block,
        style: call.text(usize::MAX, "default_style")?.and_then(|s| s.chars().next()),
        lines: false,
        start: flag(call, "explicit_start", false)?,
        end: flag(call, "explicit_end", false)?,
    })
}

/// Reads the documents of a YAML text, as data.
fn read_yaml(text: &str) -> Result<Vec<Value>, Error> {
    let documents = crate::yaml::parse(&Source::new("from_yaml", text));
    documents
        .map(|d| d.nodes.iter().map(plain).collect())
        .map_err(|e| refuse(format!("this is not YAML: {}: {}", e.summary, excerpt(text))))
}

//! Filters that parse and serialise YAML.

use super::json::{excerpt, keyword_flag};
use super::vaults::with_vault_behaviour;
use super::yaml_aliases;
use crate::source::Source;
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter};
use crate::template::values::errors::template_error;
use crate::template::values::node_values::unrendered_value;
use crate::yaml::writer;
use libyaml_safer::{Break, VersionDirective};
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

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

/// The filters that can keep vault-encrypted strings encrypted.
pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[
    ("to_yaml", |_, c| dump_yaml(c, 2, None)),
    ("to_nice_yaml", |_, c| dump_yaml(c, c.int(0, "indent")?.unwrap_or(4), Some(false))),
    ("community.general.to_yaml", |_, c| dump_yaml_community_general(c, None)),
    ("community.general.to_nice_yaml", |_, c| dump_yaml_community_general(c, Some(false))),
];

/// The keyword arguments of PyYAML's dumper.
const DUMPER_ARGUMENTS: [&str; 13] = [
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

/// Serialises the filter's input. `indent` and `flow_style` are the filter's defaults.
fn dump_yaml(call: &Call, indent: i64, flow_style: Option<bool>) -> Result<JinjaValue, Error> {
    if let Some((name, _)) = call
        .named
        .iter()
        .find(|(name, _)| !DUMPER_ARGUMENTS.contains(&name.as_str()) && name != "vault_behavior")
    {
        return Err(template_error(format!(
            "there is no argument '{name}': got an unexpected keyword argument"
        )));
    }
    let mut value =
        with_vault_behaviour(&call.value, call.text(usize::MAX, "vault_behavior")?.as_deref())?;
    let layout = writer::DumpOptions {
        indent: call.int(usize::MAX, "indent")?.unwrap_or(indent).try_into().unwrap_or(2),
        width: call.int(usize::MAX, "width")?.unwrap_or(80).try_into().unwrap_or(-1),
        sort_keys: keyword_flag(call, "sort_keys", true)?,
        flow_style: call
            .data(usize::MAX, "default_flow_style")?
            .map_or(flow_style, |given| (given != Value::Null).then(|| given.truthy())),
        scalar_style: call
            .text(usize::MAX, "default_style")?
            .and_then(|style| style.chars().next()),
        literal_multiline: false,
        explicit_start: keyword_flag(call, "explicit_start", false)?,
        explicit_end: keyword_flag(call, "explicit_end", false)?,
        canonical: keyword_flag(call, "canonical", false)?,
        line_break: match call.text(usize::MAX, "line_break")?.as_deref() {
            Some("\r") => Break::Cr,
            Some("\r\n") => Break::CrLn,
            _ => Break::Ln,
        },
        version: version_directive(call)?,
        shared: yaml_aliases::share_repeated(&call.value, &mut value),
    };
    Ok(JinjaValue::from(layout.dump(&value)))
}

/// Implements the filters of `community.general`, which indent by two and have
/// `redact_sensitive_values` instead of `vault_behavior`.
fn dump_yaml_community_general(call: &Call, flow_style: Option<bool>) -> Result<JinjaValue, Error> {
    const REDACT: &str = "redact_sensitive_values";
    let mut named: Vec<_> = call.named.iter().filter(|(name, _)| name != REDACT).cloned().collect();
    if keyword_flag(call, REDACT, false)? {
        named.insert(0, ("vault_behavior".to_owned(), JinjaValue::from("redact")));
    }
    dump_yaml(&Call { value: call.value.clone(), positional: Vec::new(), named }, 2, flow_style)
}

/// Converts the `version` argument to a `%YAML` directive.
fn version_directive(call: &Call) -> Result<Option<VersionDirective>, Error> {
    let Some(given) = call.data(usize::MAX, "version")?.filter(Value::truthy) else {
        return Ok(None);
    };
    let minor = match given.as_list() {
        Some([Value::Int(1), Value::Int(1)]) => 1,
        Some([Value::Int(1), Value::Int(2)]) => 2,
        _ => {
            return Err(template_error(format!(
                "the YAML version must be (1, 1) or (1, 2), not {given}"
            )));
        }
    };
    // The type cannot be constructed outside its crate, so the parser creates it.
    let source = format!("%YAML 1.{minor}\n---\n");
    let mut input = source.as_bytes();
    let mut parser = libyaml_safer::Parser::new();
    parser.set_input_string(&mut input);
    Ok(libyaml_safer::Document::load(&mut parser)
        .map_err(|e| template_error(e.to_string()))?
        .version_directive)
}

/// Parses a YAML stream into one value per document.
fn read_yaml(text: &str) -> Result<Vec<Value>, Error> {
    let documents = crate::yaml::parse(&Source::new("from_yaml", text));
    documents
        .map(|d| d.nodes.iter().map(unrendered_value).collect())
        .map_err(|e| template_error(format!("this is not YAML: {}: {}", e.summary, excerpt(text))))
}

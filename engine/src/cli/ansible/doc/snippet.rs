//! `ansible-doc --snippet`: generates a playbook snippet for a module or plugin.

use super::{page, paragraphs};
use serde_json::Value as Json;
use std::fmt::Write;

/// The column in which comments begin.
const COMMENT_COLUMN: usize = 30;
/// The maximum width of a comment.
const COMMENT_WIDTH: usize = 50;

/// Returns a snippet that uses a plugin with all its options: a commented task for a module, a
/// `lookup(…)` call for a lookup, or else a commented `plugin:` configuration.
pub(super) fn render(kind: &str, name: &str, documentation: &Json) -> String {
    let doc = &documentation["doc"];
    let option_specs = doc["options"].as_object();
    if kind == "lookup" {
        let options: String = option_specs
            .into_iter()
            .flatten()
            .filter(|(option, _)| *option != "_terms")
            .map(|(option, _)| format!(", {option}=…"))
            .collect();
        return format!("lookup('{name}', 'term'{options})\n");
    }
    let (header, indent) = match kind {
        "module" => (
            format!(
                "- name: {}\n  {name}:\n",
                paragraphs(&doc["short_description"]).join(" ").replace(": ", " - ")
            ),
            6,
        ),
        _ => (format!("plugin: {}\n", doc["plugin_name"].as_str().unwrap_or(name)), 0),
    };
    let mut out = header;
    for (option, spec) in option_specs
        .into_iter()
        .flatten()
        .filter(|(option, _)| *option != "plugin" || kind == "module")
    {
        let required = if spec["required"] == Json::Bool(true) { "(required) " } else { "" };
        let text = format!("{required}{}", paragraphs(&spec["description"]).join(" "));
        let key = format!("{:indent$}{option}:", "");
        for (number, part) in page::word_wrap(&text, COMMENT_WIDTH).iter().enumerate() {
            let _ = writeln!(
                out,
                "{:COMMENT_COLUMN$} # {part}",
                if number == 0 { key.as_str() } else { "" }
            );
        }
    }
    out
}

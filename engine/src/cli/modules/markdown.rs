//! Renders the module reference as Markdown, for websites and repositories.

use crate::cli::markdown::escape_prose;
use serde_json::Value;
use std::fmt::{Display, Write};

/// Renders a module's page from its JSON reference.
pub(super) fn page(module: &Value) -> String {
    let text = |key: &str| module[key].as_str().unwrap_or_default();
    let description = escape_prose(text("description"));
    let mut out = format!("# {}.{}\n\n{description}\n", text("collection"), text("name"));
    let aliases = code_span_list(&module["aliases"]);
    if !aliases.is_empty() {
        let _ = write!(out, "\nAlso {aliases}.\n");
    }
    let arguments = module["arguments"].as_array().map(Vec::as_slice).unwrap_or_default();
    if !arguments.is_empty() {
        out.push_str(
            "\n## Arguments\n\n| Argument | Type | Default | Description |\n|---|---|---|---|\n",
        );
    }
    write_argument_rows(arguments, "", &mut out);
    let examples = module["examples"].as_array().map(Vec::as_slice).unwrap_or_default();
    if !examples.is_empty() {
        let tasks: Vec<Value> = examples
            .iter()
            .map(|arguments| serde_json::json!({ text("name"): arguments }))
            .collect();
        let _ = write!(
            out,
            "\n## Examples\n\n```yaml\n{}```\n",
            serde_yaml::to_string(&tasks).unwrap_or_default()
        );
    }
    if let Some(notes) = module["implementation"]["notes"].as_array() {
        out.push_str("\n## Implementation\n\n");
        for note in notes.iter().filter_map(Value::as_str) {
            let _ = writeln!(out, "- {note}");
        }
    }
    out
}

/// Appends a table row for each argument, followed by rows for its suboptions, named
/// `argument.option`.
fn write_argument_rows(arguments: &[Value], path: &str, out: &mut String) {
    for argument in arguments {
        let text = |key: &str| argument[key].as_str().unwrap_or_default();
        let name = format!("{path}{}", text("name"));
        let mut names = format!("`{name}`");
        let aliases = code_span_list(&argument["aliases"]);
        if !aliases.is_empty() {
            let _ = write!(names, "<br>{aliases}");
        }
        let default = match (&argument["required"], &argument["default"]) {
            (Value::Bool(true), _) => "**required**".to_string(),
            (_, Value::String(default)) if !default.is_empty() => {
                format!("`{}`", escape_cell(default))
            }
            _ => String::new(),
        };
        let choices = code_span_list(&argument["choices"]);
        let choices = if choices.is_empty() { choices } else { format!(" One of {choices}.") };
        let support = match text("support") {
            "" | "implemented" => String::new(),
            limitation => format!(" **Support: {limitation}.**"),
        };
        let _ = writeln!(
            out,
            "| {names} | {} | {default} | {}{choices}{support} |",
            escape_cell(text("type")),
            escape_cell(&escape_prose(text("description")))
        );
        write_argument_rows(
            argument["options"].as_array().map_or(&[], Vec::as_slice),
            &format!("{name}."),
            out,
        );
    }
}

/// Renders an index of modules with links to their pages.
pub(super) fn index(modules: impl Iterator<Item = (impl Display, String)>) -> String {
    modules.fold(
        "# Modules\n\n| Module | Purpose |\n|---|---|\n".to_string(),
        |mut out, (name, summary)| {
            let _ =
                writeln!(out, "| [{name}]({name}.md) | {} |", escape_cell(&escape_prose(&summary)));
            out
        },
    )
}

/// Formats a JSON list of strings as Markdown code spans, separated by commas.
fn code_span_list(list: &Value) -> String {
    let words = list.as_array().into_iter().flatten().filter_map(Value::as_str);
    words.map(|word| format!("`{}`", escape_cell(word))).collect::<Vec<_>>().join(", ")
}

/// Escapes a string for a Markdown table cell: joins its lines and escapes `|`.
fn escape_cell(text: &str) -> String {
    text.lines().map(str::trim).collect::<Vec<_>>().join(" ").replace('|', "\\|")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_arguments_and_examples() {
        let module = serde_json::json!({
            "name": "x", "collection": "a.b", "aliases": ["y"], "description": "Does it.",
            "arguments": [
                {"name": "path", "aliases": ["dest"], "type": "path", "required": true, "choices": [], "description": "Where | to."},
                {"name": "state", "aliases": [], "type": "text", "required": false, "default": "on", "choices": ["on", "off"], "description": "How\nit is.",
                 "options": [{"name": "by", "aliases": [], "type": "text", "required": false, "choices": [], "description": "<Who> `<a>`.", "support": "ignored"}]},
            ],
            "examples": [{"path": "/a"}],
        });
        let page = page(&module);
        for line in [
            "# a.b.x",
            "Also `y`.",
            "| `path`<br>`dest` | path | **required** | Where \\| to. |",
            "| `state` | text | `on` | How it is. One of `on`, `off`. |",
            "| `state.by` | text |  | \\<Who> `<a>`. **Support: ignored.** |",
            "    path: /a",
        ] {
            assert!(page.lines().any(|l| l == line), "{line}\n{page}");
        }
        assert_eq!(
            index([("x", "Does it.".to_string())].into_iter()).lines().last(),
            Some("| [x](x.md) | Does it. |")
        );
    }
}

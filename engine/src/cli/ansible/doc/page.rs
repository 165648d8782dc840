//! Renders documentation as human-readable pages in the layout of `ansible-doc`.

use super::paragraphs;
use serde_json::Value as Json;
use std::fmt::Write;
use terminal::escape::{escape_multiline, escape_single_line};

/// The maximum page width, also used if the terminal width is unknown.
const MAX_WIDTH: usize = 80;

/// Renders the page for a module or plugin.
pub(super) fn render_plugin(kind: &str, documentation: &Json) -> String {
    let doc = &documentation["doc"];
    let text = |name: &str| escape_single_line(doc[name].as_str().unwrap_or_default()).into_owned();
    let mut out =
        format!("> {} {} ({})\n\n", kind.to_uppercase(), text("plugin_name"), text("filename"));
    let description =
        if doc["description"].is_null() { &doc["short_description"] } else { &doc["description"] };
    paragraphs(description).iter().for_each(|part| write_wrapped(part, 2, &mut out));
    if let Some(deprecation) = doc.get("deprecated") {
        let _ = writeln!(out, "\nDEPRECATED: {}", one_line(&deprecation["why"]));
        let _ = writeln!(
            out,
            "  instead: {}",
            one_line(
                deprecation
                    .get("alternative")
                    .or(deprecation.get("alternatives"))
                    .unwrap_or(&Json::Null)
            )
        );
    }
    if doc["options"].as_object().is_some_and(|all| !all.is_empty()) {
        out.push_str("\nOPTIONS (= indicates it is required):\n\n");
        write_options(&doc["options"], 0, &mut out);
    }
    for (title, name) in [("NOTES", "notes"), ("REQUIREMENTS", "requirements")] {
        let all = paragraphs(&doc[name]);
        if !all.is_empty() {
            let _ = writeln!(out, "\n{title}:");
            all.iter().for_each(|part| write_wrapped(&format!("* {part}"), 2, &mut out));
        }
    }
    let see_also: Vec<String> =
        doc["seealso"].as_array().into_iter().flatten().map(format_see_also).collect();
    if !see_also.is_empty() {
        let _ = writeln!(out, "\nSEE ALSO:");
        see_also.iter().for_each(|part| write_wrapped(&format!("* {part}"), 2, &mut out));
    }
    let authors = paragraphs(&doc["author"]);
    if !authors.is_empty() {
        let _ = writeln!(out, "\nAUTHOR: {}", authors.join(", "));
    }
    match &documentation["examples"] {
        Json::Null => {}
        Json::String(text) => {
            _ = writeln!(out, "\nEXAMPLES:\n{}", escape_multiline(text.trim_matches('\n')))
        }
        other => {
            _ = writeln!(
                out,
                "\nEXAMPLES:\n{}",
                escape_multiline(serde_yaml::to_string(other).unwrap_or_default().trim_end())
            )
        }
    }
    if documentation["return"].as_object().is_some_and(|all| !all.is_empty()) {
        out.push_str("\nRETURN VALUES:\n\n");
        write_options(&documentation["return"], 0, &mut out);
    }
    out.push('\n');
    out
}

/// Renders the page for a role.
pub(super) fn render_role(name: &str, documentation: &Json) -> String {
    let mut out = format!(
        "> ROLE: {} ({})\n",
        escape_single_line(name),
        escape_single_line(documentation["path"].as_str().unwrap_or_default())
    );
    for (entry_point, spec) in documentation["entry_points"].as_object().into_iter().flatten() {
        let _ = writeln!(
            out,
            "\nENTRY POINT: {} - {}\n",
            escape_single_line(entry_point),
            one_line(&spec["short_description"])
        );
        paragraphs(&spec["description"]).iter().for_each(|part| write_wrapped(part, 2, &mut out));
        if spec["options"].is_object() {
            out.push_str("\nOPTIONS (= indicates it is required):\n\n");
            write_options(&spec["options"], 0, &mut out);
        }
    }
    out.push('\n');
    out
}

/// Appends options or return values to the page `out`, recursing into their suboptions.
fn write_options(options: &Json, indent: usize, out: &mut String) {
    for (name, spec) in options.as_object().into_iter().flatten() {
        let marker = if spec["required"] == Json::Bool(true) { '=' } else { '-' };
        let _ = writeln!(out, "{:indent$}{marker} {}", "", escape_single_line(name));
        let inner_indent = indent + 6;
        paragraphs(&spec["description"])
            .iter()
            .for_each(|part| write_wrapped(part, inner_indent, out));
        let mut properties: Vec<(&String, &Json)> =
            spec.as_object().into_iter().flatten().collect();
        properties.sort_by_key(|(name, _)| name.as_str());
        for (name, value) in properties {
            if !matches!(
                name.as_str(),
                "description"
                    | "required"
                    | "options"
                    | "suboptions"
                    | "contains"
                    | "version_added_collection"
            ) {
                write_wrapped(&format!("{name}: {}", one_line(value)), inner_indent + 2, out);
            }
        }
        for nested_key in
            ["options", "suboptions", "contains"].iter().filter(|name| spec[**name].is_object())
        {
            let _ = writeln!(out, "{:inner_indent$}{nested_key}:\n", "");
            write_options(&spec[*nested_key], inner_indent + 2, out);
        }
        out.push('\n');
    }
}

/// Formats one `seealso` entry as a line of text.
fn format_see_also(entry: &Json) -> String {
    let text = |name: &str| one_line(&entry[name]);
    let rest = if entry["description"].is_null() {
        String::new()
    } else {
        format!(": {}", text("description"))
    };
    match (entry.get("module"), entry.get("plugin")) {
        (Some(_), _) => format!("Module {}{rest}", text("module")),
        (None, Some(_)) => format!("{} plugin {}{rest}", text("plugin_type"), text("plugin")),
        _ if entry.get("link").is_some() => format!("{} <{}>{rest}", text("name"), text("link")),
        _ => format!("{}{rest}", text("name")),
    }
}

/// Formats a value on one line, as it could be written in a task.
fn one_line(value: &Json) -> String {
    let text = match value {
        Json::String(text) => super::markup::strip_markup(text),
        Json::Array(items) if items.iter().all(|item| !item.is_object() && !item.is_array()) => {
            format!("[{}]", items.iter().map(one_line).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    };
    escape_single_line(text.trim()).into_owned()
}

fn write_wrapped(text: &str, indent: usize, out: &mut String) {
    let width = terminal::paint::terminal_width().unwrap_or(MAX_WIDTH).min(MAX_WIDTH);
    for part in word_wrap(text, width.saturating_sub(indent).max(20)) {
        let _ = writeln!(out, "{:indent$}{part}", "");
    }
}

/// Word-wraps `text` to lines of at most `width` characters. Longer words are not broken.
pub(super) fn word_wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let last = lines.last_mut().filter(|last| {
            last.is_empty() || last.chars().count() + 1 + word.chars().count() <= width
        });
        match last {
            Some(last) if last.is_empty() => last.push_str(word),
            Some(last) => last.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn pages_show_options_and_suboptions() {
        let documented = json!({
            "doc": {"plugin_name": "a.b.c", "filename": "/x.py", "description": ["Does C(it)."], "notes": ["Once."], "author": "N",
                "options": {"name": {"required": true, "type": "str", "description": "Who."},
                    "more": {"type": "dict", "description": ["What."], "suboptions": {"x": {"type": "int", "default": 1, "description": "X."}}}}},
            "examples": "\n- a.b.c:\n    name: x\n", "return": {"rc": {"description": "Its code.", "returned": "always"}},
        });
        let page = render_plugin("module", &documented);
        for part in [
            "> MODULE a.b.c (/x.py)\n\n  Does `it'.\n",
            "= name\n      Who.\n        type: str\n",
            "      suboptions:\n\n        - x\n              X.\n                default: 1\n",
            "NOTES:\n  * Once.\n",
            "EXAMPLES:\n- a.b.c:\n    name: x\n",
            "- rc\n      Its code.\n        returned: always\n",
        ] {
            assert!(page.contains(part), "{part}\n---\n{page}");
        }
        assert_eq!(word_wrap("one two three", 8), ["one two", "three"]);
    }
}

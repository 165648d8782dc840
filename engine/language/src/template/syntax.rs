//! How templates are written: Jinja's delimiters, and the rewriting that gives a template in the engine the meaning that it has in Jinja.

mod apart;
pub(crate) mod delimiters;
pub(crate) mod free_variables;
mod literal;
mod repair;
pub(crate) mod rewrite;
mod tags;
pub(crate) mod template_name;
pub(crate) mod truth_values;
mod walk;

/// Functions that templates can call without anybody having defined them.
pub(crate) const FUNCTIONS: [&str; 11] =
    ["range", "dict", "cycler", "joiner", "now", "undef", "lookup", "query", "q", "namespace", "debug"];

/// Returns true if a text holds a template and has to be rendered.
pub(crate) fn is_template(text: &str) -> bool {
    text.contains('{') && text.as_bytes().windows(2).any(|w| matches!(w, b"{{" | b"{%" | b"{#")) || delimiters::has_header(text)
}

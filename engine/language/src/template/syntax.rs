//! Template syntax: Jinja's delimiters, and the source rewriting that gives MiniJinja the semantics
//! of Jinja.

pub(crate) mod delimiters;
pub(crate) mod free_variables;
mod isolated_imports;
pub(crate) mod literal;
pub(crate) mod non_boolean;
mod repair;
pub(crate) mod rewrite;
mod tags;
pub(crate) mod template_name;
mod walk;

/// The built-in global functions.
pub(crate) const FUNCTIONS: [&str; 11] = [
    "range",
    "dict",
    "cycler",
    "joiner",
    "now",
    "undef",
    "lookup",
    "query",
    "q",
    "namespace",
    "debug",
];

/// Returns true if a string contains a template and needs rendering.
pub(crate) fn is_template(text: &str) -> bool {
    text.contains('{') && text.as_bytes().windows(2).any(|w| matches!(w, b"{{" | b"{%" | b"{#"))
        || delimiters::has_header(text)
}

//! Jinja's delimiters, and the `#jinja2:` header that lets a template override them.

use minijinja::syntax::SyntaxConfig;
use minijinja::{Error, ErrorKind};
use std::borrow::Cow;

/// The prefix of a first line that sets template options.
const HEADER_PREFIX: &str = "#jinja2:";

/// Returns true if the text starts with a complete `#jinja2:` line.
pub(crate) fn has_header(text: &str) -> bool {
    text.starts_with(HEADER_PREFIX) && text.contains('\n')
}

type Text = Cow<'static, str>;

/// A template's delimiters and whitespace handling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Syntax {
    trim_blocks: bool,
    lstrip_blocks: bool,
    block: (Text, Text),
    variable: (Text, Text),
    comment: (Text, Text),
    line_statement: Text,
    line_comment: Text,
    /// The line ending.
    pub(crate) newline: Text,
}

impl Default for Syntax {
    fn default() -> Syntax {
        Syntax {
            trim_blocks: true,
            lstrip_blocks: false,
            block: ("{%".into(), "%}".into()),
            variable: ("{{".into(), "}}".into()),
            comment: ("{#".into(), "#}".into()),
            line_statement: Text::default(),
            line_comment: Text::default(),
            newline: "\n".into(),
        }
    }
}

impl Syntax {
    /// Parses a template's `#jinja2:` header, if it has one. Returns the syntax, the text after the
    /// header, and the number of header lines (0 or 1).
    ///
    /// # Errors
    /// An option is unknown or has no value.
    pub(crate) fn from_header(text: &str) -> std::result::Result<(Syntax, &str, usize), Error> {
        Syntax::default().with_header(text)
    }

    /// Applies a template's `#jinja2:` header to this syntax, keeping what it does not set. Returns
    /// the syntax, the text after the header, and the number of header lines.
    pub(crate) fn with_header(
        mut self,
        text: &str,
    ) -> std::result::Result<(Syntax, &str, usize), Error> {
        let Some(header) = text.strip_prefix(HEADER_PREFIX) else { return Ok((self, text, 0)) };
        let (header, body) = header.split_once('\n').unwrap_or((header, ""));
        for option in header.split(',') {
            let missing = || {
                header_error(format!(
                    "Missing key-value separator `:` in the template's header: {}",
                    option.trim()
                ))
            };
            let (name, value) = option.split_once(':').ok_or_else(missing)?;
            if !self.set(name.trim(), value.trim().trim_matches(['"', '\''])) {
                return Err(header_error(format!(
                    "a template's header has no option `{}`",
                    name.trim()
                )));
            }
        }
        Ok((self, body, 1))
    }

    /// Returns true if only the handling of whitespace differs from the default.
    pub(crate) fn has_default_delimiters(self) -> bool {
        let Syntax { trim_blocks, lstrip_blocks, newline, .. } = Syntax::default();
        Syntax { trim_blocks, lstrip_blocks, newline, ..self } == Syntax::default()
    }

    /// Replaces every line ending in a template with `newline_sequence`, as Jinja's lexer does.
    pub(crate) fn normalize_newlines<'t>(&self, text: &'t str) -> Cow<'t, str> {
        if self.newline == "\n" && !text.contains('\r') {
            return Cow::Borrowed(text);
        }
        Cow::Owned(text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', &self.newline))
    }

    /// Sets an option by its Jinja name; returns false if there is no such option.
    pub(crate) fn set(&mut self, name: &str, value: &str) -> bool {
        let truth = matches!(value.to_ascii_lowercase().as_str(), "true" | "yes" | "1");
        match name {
            "trim_blocks" => self.trim_blocks = truth,
            "lstrip_blocks" => self.lstrip_blocks = truth,
            "block_start_string" => self.block.0 = value.to_owned().into(),
            "block_end_string" => self.block.1 = value.to_owned().into(),
            "variable_start_string" => self.variable.0 = value.to_owned().into(),
            "variable_end_string" => self.variable.1 = value.to_owned().into(),
            "comment_start_string" => self.comment.0 = value.to_owned().into(),
            "comment_end_string" => self.comment.1 = value.to_owned().into(),
            "line_statement_prefix" => self.line_statement = value.to_owned().into(),
            "line_comment_prefix" => self.line_comment = value.to_owned().into(),
            "newline_sequence" => {
                self.newline = value.replace("\\r", "\r").replace("\\n", "\n").into()
            }
            "keep_trailing_newline" => {}
            _ => return false,
        }
        true
    }

    /// Converts the syntax to MiniJinja's `SyntaxConfig`.
    ///
    /// # Errors
    /// The delimiters are ambiguous.
    pub(crate) fn config(&self) -> std::result::Result<SyntaxConfig, Error> {
        let mut builder = SyntaxConfig::builder();
        if !self.line_statement.is_empty() {
            builder.line_statement_prefix(self.line_statement.clone());
        }
        if !self.line_comment.is_empty() {
            builder.line_comment_prefix(self.line_comment.clone());
        }
        builder
            .trim_blocks(self.trim_blocks)
            .lstrip_blocks(self.lstrip_blocks)
            .keep_trailing_newline(true)
            .block_delimiters(self.block.0.clone(), self.block.1.clone())
            .variable_delimiters(self.variable.0.clone(), self.variable.1.clone())
            .comment_delimiters(self.comment.0.clone(), self.comment.1.clone())
            .build()
    }
}

fn header_error(message: String) -> Error {
    Error::new(ErrorKind::InvalidOperation, message)
}

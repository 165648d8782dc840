//! Renders errors and warnings with a source snippet.

use super::Diagnostic;
use crate::printable;
use crate::source::SourceLocation;
use anstyle::{AnsiColor, Style};
use std::fmt::Write;

/// Maximum columns shown of a source line. Longer lines are truncated around the highlighted text.
const MAX_LINE_COLUMNS: usize = 160;
/// Columns kept before the highlighted text when a line is truncated.
const CONTEXT_COLUMNS: usize = 60;
/// The spaces that a tab expands to.
const TAB: &str = "    ";

const BOLD: Style = Style::new().bold();
const FRAME: Style = AnsiColor::Blue.on_default().bold();
const ERROR: Style = AnsiColor::Red.on_default().bold();
const WARNING: Style = AnsiColor::Yellow.on_default().bold();
const HINT: Style = AnsiColor::Cyan.on_default().bold();

impl Diagnostic {
    /// Renders the diagnostic as a multi-line error, with a trailing newline.
    pub fn render(&self, colour: bool) -> String {
        Renderer { out: String::new(), colour, severity_style: ERROR }.draw("error", self)
    }

    /// Like `render`, but with the heading and colour of a warning.
    pub fn render_warning(&self, colour: bool) -> String {
        Renderer { out: String::new(), colour, severity_style: WARNING }.draw("warning", self)
    }
}

/// Renders errors separated by blank lines, omitting duplicates.
pub fn render_all(diagnostics: &[Diagnostic], colour: bool) -> String {
    let mut rendered: Vec<String> = Vec::with_capacity(diagnostics.len());
    for text in diagnostics.iter().map(|d| d.render(colour)) {
        if !rendered.contains(&text) {
            rendered.push(text);
        }
    }
    rendered.join("\n")
}

struct Renderer {
    out: String,
    colour: bool,
    severity_style: Style,
}

impl Renderer {
    fn draw(mut self, level: &str, diagnostic: &Diagnostic) -> String {
        self.write_styled(self.severity_style, level);
        self.write_styled(
            BOLD,
            &format!(": {}", escape_control_chars(&diagnostic.summary).trim_end()),
        );
        self.out.push('\n');
        match &diagnostic.place {
            Some(location) => self.write_snippet(location, diagnostic.label.as_deref()),
            None => diagnostic
                .label
                .iter()
                .for_each(|label| self.write_labelled_line(BOLD, "note", label)),
        }
        diagnostic.notes.iter().for_each(|note| self.write_labelled_line(BOLD, "note", note));
        diagnostic.hints.iter().for_each(|hint| self.write_labelled_line(HINT, "hint", hint));
        protocol::value::private_keys::redact_in_place(&mut self.out);
        self.out
    }

    fn write_styled(&mut self, style: Style, text: &str) {
        let reset = style.render_reset();
        // Writing into a String cannot fail.
        let _ = if self.colour {
            write!(self.out, "{}{text}{reset}", style.render())
        } else {
            write!(self.out, "{text}")
        };
    }

    /// Writes a `name: text` line such as `note: …`, indenting continuation lines.
    fn write_labelled_line(&mut self, style: Style, name: &str, text: &str) {
        self.write_styled(style, name);
        let text = escape_control_chars(text);
        for (index, line) in text.trim_end().lines().enumerate() {
            self.out.push_str(if index == 0 { ": " } else { "      " });
            self.out.push_str(line);
            self.out.push('\n');
        }
        if text.trim_end().is_empty() {
            self.out.push_str(":\n");
        }
    }

    /// Writes the location and its source line, with carets and the label below. The line is
    /// omitted if the source is secret.
    fn write_snippet(&mut self, location: &SourceLocation, label: Option<&str>) {
        self.write_styled(FRAME, "  -->");
        let _ = writeln!(self.out, " {}", escape_control_chars(&location.to_string()));
        let Some(line) =
            location.source.line(location.line).filter(|_| !location.source.is_secret())
        else {
            return label.iter().for_each(|label| self.write_labelled_line(BOLD, "note", label));
        };
        let line = protocol::url_passwords::mask(line);
        let snippet = SnippetLine::new(&line, location.column as usize, location.length as usize);
        let number = location.line.to_string();
        self.write_styled(FRAME, &format!("   {number} |"));
        let _ = writeln!(self.out, " {}", snippet.text.trim_end());
        self.write_styled(FRAME, &format!("   {:width$} |", "", width = number.len()));
        let _ = write!(self.out, " {}", " ".repeat(snippet.start));
        let carets = "^".repeat(snippet.width);
        let label = label.map(escape_control_chars).unwrap_or_default();
        let label = label.trim_end();
        self.write_styled(
            self.severity_style,
            if label.is_empty() {
                carets
            } else {
                format!("{carets} {}", label.replace('\n', " "))
            }
            .as_str(),
        );
        self.out.push('\n');
    }
}

/// A source line formatted for the terminal, and the position of its highlighted text.
struct SnippetLine {
    text: String,
    start: usize,
    width: usize,
}

impl SnippetLine {
    /// Formats a line. `column` is 1-based and counts characters; positions past the end of the
    /// line are clamped to it.
    fn new(line: &str, column: usize, length: usize) -> SnippetLine {
        let line = line.trim_end_matches(['\r', '\n']);
        let first = column.saturating_sub(1);
        let (mut text, mut start, mut end) = (String::new(), None, None);
        let (mut columns, mut previous_char) = (0, None);
        for (index, character) in line.chars().enumerate() {
            if index == first {
                start = Some(columns);
            }
            if index == first.saturating_add(length) {
                end = Some(columns);
            }
            let length_before = text.len();
            match character {
                '\t' => text.push_str(TAB),
                c => printable::push_escaped(&mut text, previous_char, c),
            }
            columns += text[length_before..].chars().count();
            previous_char = Some(character);
        }
        let start = start.unwrap_or(columns);
        let width = end.unwrap_or(columns).saturating_sub(start).max(1);
        SnippetLine { text, start, width }.truncate_around_highlight()
    }

    /// Truncates a line longer than `MAX_LINE_COLUMNS` columns around the highlighted text, marking
    /// each cut with `…`.
    fn truncate_around_highlight(self) -> SnippetLine {
        let columns = self.text.chars().count();
        if columns <= MAX_LINE_COLUMNS {
            return self;
        }
        let skipped = if self.start + self.width <= MAX_LINE_COLUMNS {
            0
        } else {
            self.start.saturating_sub(CONTEXT_COLUMNS)
        };
        let lead = if skipped > 0 { "… " } else { "" };
        let kept: String = self.text.chars().skip(skipped).take(MAX_LINE_COLUMNS).collect();
        let tail = if skipped + MAX_LINE_COLUMNS < columns { " …" } else { "" };
        let start = self.start - skipped + lead.chars().count();
        SnippetLine {
            text: format!("{lead}{kept}{tail}"),
            start,
            width: self.width.min(MAX_LINE_COLUMNS.saturating_sub(self.start - skipped)).max(1),
        }
    }
}

/// Escapes terminal control characters in text that comes from files or hosts.
fn escape_control_chars(text: &str) -> String {
    printable::escape_multiline(text).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Source;

    fn place(text: &str, line: u32, column: u32, length: u32) -> SourceLocation {
        SourceLocation { source: Source::new("site.yaml", text), line, column, length }
    }

    #[test]
    fn the_line_is_shown_and_marked() {
        let text = format!("{}      owners: root\n", "\n".repeat(13));
        let error = Diagnostic::input("unknown argument for `file`")
            .at(&place(&text, 14, 7, 6))
            .label("`file` has no argument `owners`")
            .note("in role `web`\nincluded from site.yaml:3")
            .hint("did you mean `owner`?");
        insta::assert_snapshot!(error.render(false), @r"
        error: unknown argument for `file`
          --> site.yaml:14:7
           14 |       owners: root
              |       ^^^^^^ `file` has no argument `owners`
        note: in role `web`
              included from site.yaml:3
        hint: did you mean `owner`?
        ");
        assert!(
            error
                .render_warning(false)
                .starts_with("warning: unknown argument for `file`\n  --> site.yaml:14:7\n")
        );
    }

    #[test]
    fn colours_do_not_change_the_text() {
        let error =
            Diagnostic::input("bad").at(&place("a: b", 1, 4, 1)).label("here").hint("fix it");
        let coloured = error.render(true);
        assert!(coloured.starts_with("\u{1b}[1m\u{1b}[31merror\u{1b}[0m"), "{coloured:?}");
        let plain =
            regex::Regex::new("\u{1b}\\[[0-9;]*m").unwrap().replace_all(&coloured, "").into_owned();
        assert_eq!(plain, error.render(false));
    }

    #[test]
    fn unusual_locations_are_rendered() {
        let drawn = |text: &str, line, column, length| {
            let lines = Diagnostic::input("x")
                .at(&place(text, line, column, length))
                .label("l")
                .render(false);
            lines.lines().skip(2).map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(drawn("a: b", 1, 4, 1), ["   1 | a: b", "     |    ^ l"]);
        assert_eq!(drawn("a: b", 1, 99, 99), ["   1 | a: b", "     |     ^ l"]);
        assert_eq!(drawn("a: b", 1, 0, 0), ["   1 | a: b", "     | ^ l"]);
        assert_eq!(drawn("a: b", 1, u32::MAX, u32::MAX), ["   1 | a: b", "     |     ^ l"]);
        assert_eq!(drawn("a: b", 9, 1, 1), ["note: l"]);
        assert_eq!(drawn("a: b", 0, 0, 0), ["note: l"]);
        assert_eq!(drawn("", 1, 1, 0), ["note: l"]);
        assert_eq!(drawn("ä: öü", 1, 4, 2), ["   1 | ä: öü", "     |    ^^ l"]);
        assert_eq!(drawn("\ta:\tb", 1, 5, 1), ["   1 |     a:    b", "     |           ^ l"]);
        assert_eq!(
            drawn("a: \u{1b}[2Jb\r\n", 1, 4, 1),
            ["   1 | a: \\u{1b}[2Jb", "     |    ^^^^^^ l"]
        );
        let long = format!("{}x: y{}", "ä".repeat(500), "b".repeat(500));
        let lines = drawn(&long, 1, 501, 1);
        assert_eq!(
            lines[1].chars().position(|c| c == '^'),
            lines[0].chars().position(|c| c == 'x')
        );
        assert!(lines[0].chars().count() < 180);
    }

    #[test]
    fn errors_are_separated_and_deduplicated() {
        let error = Diagnostic::input("one");
        let other = Diagnostic::input("two\u{7}").label("why").note("");
        insta::assert_snapshot!(render_all(&[error.clone(), other, error], false), @r"
        error: one

        error: two\u{7}
        note: why
        note:
        ");
    }
}

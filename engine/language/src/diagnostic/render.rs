//! Renders errors and warnings with a source snippet.

use super::Diagnostic;
use crate::printable;
use crate::source::SourceLocation;
use annotate_snippets::{AnnotationKind, Group, Level, Snippet};
use anstyle::{AnsiColor, Style};
use std::fmt::Write;

/// Longer source lines are truncated around the highlighted text.
const MAX_LINE_COLUMNS: usize = 160;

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
        let Some(line) =
            location.source.line(location.line).filter(|_| !location.source.is_secret())
        else {
            self.write_styled(FRAME, "  -->");
            let _ = writeln!(self.out, " {}", escape_control_chars(&location.to_string()));
            return label.iter().for_each(|label| self.write_labelled_line(BOLD, "note", label));
        };
        let line = protocol::url_passwords::mask(line);
        let (line, span) = escape_line(&line, location.column as usize, location.length as usize);
        let label = label.map(|label| escape_control_chars(label).trim_end().replace('\n', " "));
        let snippet = Snippet::source(line)
            .path(escape_control_chars(&location.source.path().to_string_lossy()))
            .line_start(location.line as usize)
            .annotation(AnnotationKind::Primary.span(span).label(label));
        let mut renderer = annotate_snippets::Renderer::plain().term_width(MAX_LINE_COLUMNS);
        if self.colour {
            renderer = renderer.line_num(FRAME).error(self.severity_style);
        }
        self.out += &renderer.render(&[Group::with_level(Level::ERROR).element(snippet)]);
        self.out.push('\n');
    }
}

/// Escapes the control characters in a source line, and returns the highlighted bytes of the result.
/// `column` starts at 1, and both it and `length` count characters.
fn escape_line(line: &str, column: usize, length: usize) -> (String, std::ops::Range<usize>) {
    let (mut text, mut offsets, mut previous) = (String::new(), Vec::new(), None);
    for character in line.trim_end_matches(['\r', '\n']).chars() {
        offsets.push(text.len());
        match character {
            '\t' => text.push(character),
            _ => printable::push_escaped(&mut text, previous, character),
        }
        previous = Some(character);
    }
    let offset = |index: usize| offsets.get(index).copied().unwrap_or(text.len());
    let first = column.saturating_sub(1);
    let span = offset(first)..offset(first.saturating_add(length));
    (text, span)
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
           |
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
            lines
                .lines()
                .skip(2)
                .filter(|line| *line != "  |")
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        assert_eq!(drawn("a: b", 1, 4, 1), ["1 | a: b", "  |    ^ l"]);
        assert_eq!(drawn("a: b", 1, 99, 99), ["1 | a: b", "  |     ^ l"]);
        assert_eq!(drawn("a: b", 1, 0, 0), ["1 | a: b", "  | ^ l"]);
        assert_eq!(drawn("a: b", 1, u32::MAX, u32::MAX), ["1 | a: b", "  |     ^ l"]);
        assert_eq!(drawn("a: b", 9, 1, 1), ["note: l"]);
        assert_eq!(drawn("a: b", 0, 0, 0), ["note: l"]);
        assert_eq!(drawn("", 1, 1, 0), ["note: l"]);
        assert_eq!(drawn("ä: öü", 1, 4, 2), ["1 | ä: öü", "  |    ^^ l"]);
        assert_eq!(drawn("\ta:\tb", 1, 5, 1), ["1 |     a:    b", "  |           ^ l"]);
        assert_eq!(drawn("a: \u{1b}[2Jb\r\n", 1, 4, 1), ["1 | a: \\u{1b}[2Jb", "  |    ^^^^^^ l"]);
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

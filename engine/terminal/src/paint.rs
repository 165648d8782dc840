//! Terminal colours. `NO_COLOR` disables them; `FORCE_COLOR` and `CLICOLOR_FORCE` enable them even
//! without a terminal.

use anstyle::{AnsiColor, Style};
use std::io::IsTerminal;

/// Colours text, or leaves it plain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Paint {
    /// Whether to use colours.
    pub colour: bool,
}

impl Paint {
    /// Returns a painter that uses colours if stdout and the environment allow them.
    pub fn stdout() -> Paint {
        Paint {
            colour: use_colour(std::io::stdout().is_terminal(), |name| std::env::var(name).ok()),
        }
    }
    /// Returns a painter that uses colours if stderr and the environment allow them.
    pub fn stderr() -> Paint {
        Paint {
            colour: use_colour(std::io::stderr().is_terminal(), |name| std::env::var(name).ok()),
        }
    }
    fn apply_style(self, style: Style, text: &str) -> String {
        if self.colour { format!("{style}{text}{style:#}") } else { text.to_string() }
    }
    /// Colours text green, used for creations.
    pub fn green(self, text: &str) -> String {
        self.apply_style(AnsiColor::Green.on_default(), text)
    }
    /// Colours text yellow, used for changes.
    pub fn yellow(self, text: &str) -> String {
        self.apply_style(AnsiColor::Yellow.on_default(), text)
    }
    /// Colours text red, used for removals and failures.
    pub fn red(self, text: &str) -> String {
        self.apply_style(AnsiColor::Red.on_default(), text)
    }
    /// Colours text cyan, used for commands and diff hunk headers.
    pub fn cyan(self, text: &str) -> String {
        self.apply_style(AnsiColor::Cyan.on_default(), text)
    }
    /// Dims text that is less important.
    pub fn dim(self, text: &str) -> String {
        self.apply_style(Style::new().dimmed(), text)
    }
    /// Makes text bold, used for headings.
    pub fn bold(self, text: &str) -> String {
        self.apply_style(Style::new().bold(), text)
    }
}

/// Returns the length in bytes of the ANSI code that `text` begins with, if it is one that this
/// program emits, else 0.
pub(super) fn own_colour_code_len(text: &str) -> usize {
    // Underline is for the headings of clap's help.
    let colours = "[0m [1m [2m [4m [31m [32m [33m [34m [36m".split(' ');
    let sequence = text
        .strip_prefix('\u{1b}')
        .and_then(|rest| colours.into_iter().find(|colour| rest.starts_with(colour)));
    sequence.map_or(0, |sequence| sequence.len() + 1)
}

/// Returns the terminal width, if stdout is a terminal.
pub fn terminal_width() -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?;
    (size.ws_col > 0).then_some(size.ws_col.into())
}

/// Returns true if colours are to be used: never with `NO_COLOR`, else with `FORCE_COLOR` or
/// `CLICOLOR_FORCE`, or on a terminal that is not `dumb`.
fn use_colour(terminal: bool, variable: impl Fn(&str) -> Option<String>) -> bool {
    let is_set = |name| variable(name).is_some_and(|value| !value.is_empty());
    let is_on =
        |name| variable(name).is_some_and(|value| !["", "0", "false"].contains(&value.as_str()));
    if is_set("NO_COLOR") {
        return false;
    }
    is_on("FORCE_COLOR")
        || is_on("CLICOLOR_FORCE")
        || terminal && variable("TERM").is_none_or(|terminal| terminal != "dumb")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colour_setting_precedence() {
        for (terminal, variables, expected) in [
            (true, &[][..], true),
            (false, &[], false),
            (true, &[("TERM", "dumb")], false),
            (true, &[("NO_COLOR", "1")], false),
            (true, &[("NO_COLOR", "")], true),
            (false, &[("FORCE_COLOR", "1")], true),
            (false, &[("FORCE_COLOR", "0")], false),
            (false, &[("CLICOLOR_FORCE", "1")], true),
            (false, &[("FORCE_COLOR", "1"), ("NO_COLOR", "1")], false),
        ] {
            let variable = |name: &str| {
                variables
                    .iter()
                    .find(|(known, _)| *known == name)
                    .map(|(_, value)| (*value).to_owned())
            };
            assert_eq!(use_colour(terminal, variable), expected, "{terminal} {variables:?}");
        }
    }
}

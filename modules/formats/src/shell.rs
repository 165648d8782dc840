//! POSIX shell quoting and word splitting, and formatting of I/O errors for users.

/// Returns true if a word is empty or contains a character that may be special to a shell.
pub fn needs_quotes(word: &str) -> bool {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "_@%+=:,./-".contains(c);
    word.is_empty() || !word.chars().all(is_safe)
}

/// Quotes a word for a POSIX shell, unless it contains only safe characters.
pub fn quoted(word: &str) -> String {
    if needs_quotes(word) { single_quoted(word) } else { word.to_owned() }
}

/// Quotes a word for a POSIX shell, even if it contains only safe characters.
pub fn single_quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// The rules by which [`split`] reads a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// Only ASCII whitespace separates words, and a backslash before a newline joins the lines.
    Posix,
    /// For options such as `ssh_args`: any whitespace separates words, and lines are not joined.
    Options,
    /// Like `Options`, but a backslash does not escape `$` or a backtick inside double quotes, as
    /// in Python's `shlex`.
    Shlex,
}

/// The reason why a line cannot be split into words.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SplitError {
    /// A single quote is not closed.
    UnclosedSingleQuote,
    /// A double quote is not closed.
    UnclosedDoubleQuote,
    /// The line ends with a backslash.
    TrailingBackslash,
}

/// Splits a line into words, honouring and removing quotes and backslashes. Nothing is expanded.
///
/// # Errors
/// Fails on an unclosed quote or a trailing backslash.
pub fn split(line: &str, dialect: Dialect) -> Result<Vec<String>, SplitError> {
    let is_posix = dialect == Dialect::Posix;
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            c if c.is_ascii_whitespace() || (!is_posix && c.is_whitespace()) => {
                words.extend(word.take());
            }
            '\'' => {
                let (inside, rest) =
                    chars.as_str().split_once('\'').ok_or(SplitError::UnclosedSingleQuote)?;
                word.get_or_insert_default().push_str(inside);
                chars = rest.chars();
            }
            '"' => read_double_quoted(&mut chars, word.get_or_insert_default(), dialect)
                .ok_or(SplitError::UnclosedDoubleQuote)?,
            '\\' => match chars.next().ok_or(SplitError::TrailingBackslash)? {
                '\n' if is_posix => {}
                c => word.get_or_insert_default().push(c),
            },
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    Ok(words)
}

/// Appends the characters up to the closing double quote to `word`; `None` if there is none.
fn read_double_quoted(
    chars: &mut std::str::Chars<'_>,
    word: &mut String,
    dialect: Dialect,
) -> Option<()> {
    loop {
        match chars.next()? {
            '"' => return Some(()),
            '\\' => match chars.next()? {
                c @ ('"' | '\\') => word.push(c),
                c @ ('$' | '`') if dialect != Dialect::Shlex => word.push(c),
                '\n' if dialect == Dialect::Posix => {}
                c => word.extend(['\\', c]),
            },
            c => word.push(c),
        }
    }
}

/// Splits a command line into words as a POSIX shell would, without expanding anything.
///
/// # Errors
/// Fails on an unclosed quote or a trailing backslash.
pub fn split_words(line: &str) -> Result<Vec<String>, String> {
    split(line, Dialect::Posix).map_err(|error| {
        String::from(match error {
            SplitError::UnclosedSingleQuote => "a single quote is not closed",
            SplitError::UnclosedDoubleQuote => "a double quote is not closed",
            SplitError::TrailingBackslash => "nothing follows the last backslash",
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dialects_differ_in_escapes_and_whitespace() {
        let line = "\"\\$a\" b\\\nc d\u{a0}e";
        assert_eq!(split(line, Dialect::Posix).unwrap(), ["$a", "bc", "d\u{a0}e"]);
        assert_eq!(split(line, Dialect::Options).unwrap(), ["$a", "b\nc", "d", "e"]);
        assert_eq!(split(line, Dialect::Shlex).unwrap(), ["\\$a", "b\nc", "d", "e"]);
    }
}

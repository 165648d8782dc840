//! Splits a command line into words as a POSIX shell does, without expanding anything.

use formats::shell::{self, Dialect, SplitError};

/// Splits a line into words. Quotes and backslashes are honoured and removed, and nothing is
/// expanded.
///
/// # Errors
/// Fails on an unclosed quote or a trailing backslash.
pub fn split(line: &str) -> Result<Vec<String>, String> {
    shell::split(line, Dialect::Shlex).map_err(|error| {
        String::from(match error {
            SplitError::UnclosedSingleQuote => "a single quote is not closed",
            SplitError::UnclosedDoubleQuote => "a double quote is not closed",
            SplitError::TrailingBackslash => "it ends with a backslash",
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_as_a_shell() {
        for (line, words) in [
            ("", vec![]),
            ("  ls   -l ", vec!["ls", "-l"]),
            ("echo 'a b' \"c d\"e", vec!["echo", "a b", "c de"]),
            (r#"a\ b "q\"x\n" '\n'"#, vec!["a b", "q\"x\\n", "\\n"]),
            ("x '' \"\"", vec!["x", "", ""]),
            ("a#b # c", vec!["a#b", "#", "c"]),
        ] {
            assert_eq!(split(line).unwrap(), words, "{line}");
        }
        assert!(split("echo 'a").is_err());
        assert!(split("echo \"a").is_err());
        assert!(split("echo \\").is_err());
    }
}

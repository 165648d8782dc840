//! Estimates the effects of a shell command line: those of its commands, plus the files that it
//! redirects output to.

use super::CommandEffects;
use std::path::Path;

/// A token of a shell command line.
enum Token {
    Word(String),
    /// An output redirection. The next word is the target file.
    OutputRedirect,
    /// A command separator.
    Separator,
}

/// Predicts what a shell command line may create when it runs in `working_dir`. A line that cannot
/// be parsed may create anything.
pub(super) fn predict_effects(line: &str, working_dir: &Path) -> CommandEffects {
    let (mut effects, mut working_dir) = (CommandEffects::default(), working_dir.to_path_buf());
    let Some(tokens) = tokenize(line, &working_dir, &mut effects) else {
        return CommandEffects::anything();
    };
    for command in tokens.split(|part| matches!(part, Token::Separator)) {
        let (mut words, mut is_redirect_target) = (Vec::new(), false);
        for part in command {
            match part {
                Token::Word(file) if std::mem::take(&mut is_redirect_target) => {
                    effects.add_written_path(file, &working_dir)
                }
                Token::Word(word) => words.push(word.clone()),
                Token::OutputRedirect => is_redirect_target = true,
                Token::Separator => {}
            }
        }
        // Skip the shell keywords that precede a command.
        let is_keyword = |word: &String| {
            matches!(word.as_str(), "if" | "then" | "else" | "elif" | "while" | "do" | "!" | "{")
        };
        let words: Vec<String> = words.into_iter().skip_while(is_keyword).collect();
        match words.first().map(String::as_str) {
            None | Some("fi" | "done" | "}" | "set" | "exit" | ":" | "for" | "shopt") => {}
            Some("cd") => match words.get(1) {
                Some(to) if !to.contains(['$', '~', '*']) && to != "-" => {
                    working_dir = working_dir.join(to)
                }
                _ => return CommandEffects::anything(),
            },
            _ => effects.merge(super::predict_for_command(&words, &working_dir)),
        }
    }
    effects
}

/// Splits a line into its simple commands. Returns `None` if it expands variables or commands, or
/// cannot be parsed.
pub(super) fn literal_commands(line: &str) -> Option<Vec<Vec<String>>> {
    let is_expansion =
        |rest: &str| rest.starts_with(|c: char| c.is_alphabetic() || "_({$".contains(c));
    if line.split('$').skip(1).any(is_expansion) || line.contains("$$") {
        return None;
    }
    let tokens = tokenize(line, Path::new(""), &mut CommandEffects::default())?;
    let words = |command: &[Token]| -> Vec<String> {
        let word =
            |token: &Token| if let Token::Word(word) = token { Some(word.clone()) } else { None };
        command.iter().filter_map(word).collect()
    };
    let commands = tokens.split(|token| matches!(token, Token::Separator)).map(words);
    Some(commands.filter(|words| words.first().is_some_and(|first| first != "set")).collect())
}

/// Tokenises a shell line into words, output redirections and command ends, and adds the effects of
/// `$(…)` to `effects`. Returns `None` for background jobs, subshells, backticks, here-documents
/// and unclosed quotes.
fn tokenize(line: &str, working_dir: &Path, effects: &mut CommandEffects) -> Option<Vec<Token>> {
    let (mut tokens, mut word) = (Vec::new(), None::<String>);
    let mut rest = line;
    while let Some(c) = rest.chars().next() {
        let after = &rest[c.len_utf8()..];
        if let Some(tail) = rest.strip_prefix("&>").or_else(|| rest.strip_prefix('>')) {
            // A preceding number is the redirection's file descriptor.
            tokens.extend(
                word.take()
                    .filter(|word| !word.chars().all(|c| c.is_ascii_digit()))
                    .map(Token::Word),
            );
            rest = match tail.strip_prefix('&') {
                Some(other) => other.trim_start_matches(|c: char| c.is_ascii_digit() || c == '-'),
                None => {
                    tokens.push(Token::OutputRedirect);
                    tail.trim_start_matches(['>', '|'])
                }
            };
            continue;
        }
        rest = after;
        match c {
            '\'' => {
                let (quoted, tail) = after.split_once('\'')?;
                word.get_or_insert_default().push_str(quoted);
                rest = tail;
            }
            '"' => {
                rest =
                    read_double_quoted(after, word.get_or_insert_default(), working_dir, effects)?
            }
            '\\' => {
                let next = after.chars().next()?;
                word.get_or_insert_default().push(next);
                rest = &after[next.len_utf8()..];
            }
            '$' if after.starts_with('(') => {
                rest = read_command_substitution(after, working_dir, effects)?;
                word.get_or_insert_default().push('$');
            }
            '`' | '(' | ')' => return None,
            '&' if !after.starts_with('&') => return None,
            '<' if after.starts_with(['<', '(']) => return None,
            '#' if word.is_none() => rest = after.find('\n').map_or("", |end| &after[end..]),
            '|' | '&' | ';' | '\n' => {
                tokens.extend(word.take().map(Token::Word));
                tokens.push(Token::Separator);
                rest = after.strip_prefix(c).unwrap_or(after);
            }
            c if c.is_whitespace() || c == '<' => tokens.extend(word.take().map(Token::Word)),
            c => word.get_or_insert_default().push(c),
        }
    }
    tokens.extend(word.map(Token::Word));
    Some(tokens)
}

/// Appends the text up to the closing `"` to `word` and returns the rest of the line. Returns
/// `None` if the quote is unclosed or contains a backtick.
fn read_double_quoted<'a>(
    mut rest: &'a str,
    word: &mut String,
    working_dir: &Path,
    effects: &mut CommandEffects,
) -> Option<&'a str> {
    loop {
        let c = rest.chars().next()?;
        rest = &rest[c.len_utf8()..];
        match c {
            '"' => return Some(rest),
            '`' => return None,
            '$' if rest.starts_with('(') => {
                rest = read_command_substitution(rest, working_dir, effects)?;
                word.push('$');
            }
            '\\' => {
                let next = rest.chars().next()?;
                word.push(next);
                rest = &rest[next.len_utf8()..];
            }
            c => word.push(c),
        }
    }
}

/// Adds the effects of the command substitution `(LINE)` that starts `text` to `effects`, and
/// returns the text after it; `None` if it is unclosed.
fn read_command_substitution<'a>(
    text: &'a str,
    working_dir: &Path,
    effects: &mut CommandEffects,
) -> Option<&'a str> {
    let mut depth = 0;
    for (at, c) in text.char_indices() {
        depth += i32::from(c == '(') - i32::from(c == ')');
        if depth == 0 {
            effects.merge(predict_effects(&text[1..at], working_dir));
            return Some(&text[at + 1..]);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    fn left(line: &str) -> CommandEffects {
        predict_effects(line, Path::new("/srv"))
    }

    #[test]
    fn read_only_lines() {
        for line in [
            "cat /etc/passwd | grep -c root",
            "docker ps -q 2>/dev/null || true",
            "set -o pipefail; id app >/dev/null 2>&1 && echo yes",
            "if [ -e /x ]; then echo yes; fi",
            "echo \"$(uname -r)\" # tells > the kernel",
            "grep 'a > b' f",
            "test -e /x &> /dev/null",
            "echo wrong >&2",
        ] {
            assert!(left(line).creates_nothing(), "{line}: {:?}", left(line));
        }
    }

    #[test]
    fn lines_that_write_files() {
        for (line, paths) in [
            ("cat a > b", &["/srv/b"] as &[&str]),
            ("cd /etc && echo x >>x.conf", &["/etc/x.conf"]),
            ("echo x 2>/tmp/log | tee b", &["/srv/b", "/tmp/log"]),
        ] {
            let expected = CommandEffects {
                paths: paths.iter().map(PathBuf::from).collect(),
                ..CommandEffects::default()
            };
            assert_eq!(left(line), expected, "{line}");
        }
    }

    #[test]
    fn lines_that_may_create_anything() {
        for line in [
            "id; loom init",
            "echo $(loom init)",
            "echo \"`loom init`\"",
            "sleep 9 &",
            "cat <(loom init)",
            "if id x; then loom init; fi",
            "cat <<END > x\nEND",
            "echo x > $FILE",
            "'unfinished",
        ] {
            assert!(left(line).anything, "{line}: {:?}", left(line));
        }
    }
}

//! Finds options of `engine run` that follow its command. They would become a part of that command, which
//! would then run without `--check`, and on more hosts than `--limit` names.

use formats::shell::quoted;
use language::diagnostic::{Diagnostic, Kind};

/// The words of a command line after its host pattern.
pub(super) struct Words<'a> {
    pub(super) words: &'a [String],
    /// True if the words must be `name=value` pairs.
    pub(super) are_pairs: bool,
}

impl Words<'_> {
    /// Returns an error if some words are plainly options of `command`. Most are not: `ls -l /tmp`.
    pub(super) fn check(
        &self,
        command: &clap::Command,
        selects_host: impl Fn(&str) -> bool,
    ) -> Result<(), Box<Diagnostic>> {
        let arguments: Vec<String> =
            std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()).collect();
        let before = &arguments[..arguments.len().saturating_sub(self.words.len())];
        if before.last().is_some_and(|word| word == "--") {
            return Ok(());
        }
        let Some(start) = self.first_option(command, selects_host) else { return Ok(()) };
        let (own, options) = self.words.split_at(start);
        let line = |parts: &[&[String]]| {
            parts.concat().iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
        };
        let error = Diagnostic::new(
            Kind::Usage,
            format!("`{}` follows the command, so it would be a part of it", options[0]),
        );
        Err(Box::new(
            error
                .note("nothing was run")
                .hint(format!(
                    "if it is an option of `engine run`: `engine {}`",
                    line(&[before, options, own])
                ))
                .hint(format!(
                    "if it belongs to the command: `engine {}`",
                    line(&[before, &["--".to_owned()], self.words])
                )),
        ))
    }

    /// Returns the index of the first of the options that are plainly ours.
    fn first_option(
        &self,
        command: &clap::Command,
        selects_host: impl Fn(&str) -> bool,
    ) -> Option<usize> {
        let is_ours = |word: &str| match word.strip_prefix("--") {
            Some(long) => {
                let name = long.split('=').next();
                command.get_arguments().any(|option| {
                    option.get_long() == name
                        || option.get_all_aliases().into_iter().flatten().any(|it| Some(it) == name)
                })
            }
            None => {
                let letter = word.strip_prefix('-').and_then(|letters| letters.chars().next());
                letter.is_some()
                    && command.get_arguments().any(|option| option.get_short() == letter)
            }
        };
        let options = || (1..self.words.len()).filter(|at| is_ours(&self.words[*at]));
        let is_quoted_command = self.words.first()?.contains(char::is_whitespace);
        if is_quoted_command || self.are_pairs {
            return options().next();
        }
        let limits_to_host = |at: &usize| {
            let pattern = match self.words[*at].as_str() {
                "-l" | "--limit" => self.words.get(at + 1).map(String::as_str),
                word => word.strip_prefix("--limit=").or_else(|| word.strip_prefix("-l")),
            };
            pattern.is_some_and(&selects_host)
        };
        let limit = options().find(limits_to_host)?;
        // Earlier options that adjoin it are probably ours too.
        (1..=limit).rev().take_while(|at| is_ours(&self.words[*at])).last()
    }
}

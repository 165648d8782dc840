//! Recognises sed scripts that may write files or run programs.

use super::has_any_option;

/// Returns true if the scripts among sed's arguments may do more than edit its input.
pub(super) fn has_side_effects(args: &[&str]) -> bool {
    let (mut scripts, mut operands, mut words) = (Vec::new(), Vec::new(), args.iter().copied());
    while let Some(word) = words.next() {
        if let Some(script) = word.strip_prefix("--expression=") {
            scripts.push(script);
        } else if word == "--expression" || has_any_option(&[word], "-e") {
            let attached = word.split_once('e').map(|(_, script)| script);
            let attached = attached.filter(|script| !script.is_empty() && word != "--expression");
            scripts.extend(attached.or_else(|| words.next()));
        } else if !word.starts_with('-') {
            operands.push(word);
        }
    }
    if scripts.is_empty() {
        scripts.extend(operands.first());
    }
    has_any_option(args, "-f, --file") || !scripts.iter().all(|script| only_edits(script).is_some())
}

/// Returns `Some` if a script consists only of commands that are known to be harmless.
fn only_edits(script: &str) -> Option<()> {
    let mut rest = script;
    while let Some(command) = rest.chars().next() {
        rest = &rest[command.len_utf8()..];
        match command {
            '/' => rest = after_delimiter(rest, '/')?,
            's' | 'y' | '\\' => {
                let delimiter = rest.chars().next()?;
                rest = after_delimiter(&rest[delimiter.len_utf8()..], delimiter)?;
                if command != '\\' {
                    // The flags `e` and `w` remain, and are refused as commands.
                    rest = after_delimiter(rest, delimiter)?.trim_start_matches(|flag: char| {
                        flag.is_ascii_digit() || "gpiImM".contains(flag)
                    });
                }
            }
            // The rest of the line is text.
            'a' | 'c' | 'i' | '#' => rest = rest.split_once('\n').map_or("", |(_, next)| next),
            _ if command.is_ascii_digit()
                || " \t\n;,!$+~{}=IMdDgGhHlnNpPqQxz".contains(command) => {}
            _ => return None,
        }
    }
    Some(())
}

/// Returns the text after the first `delimiter` that is not escaped.
fn after_delimiter(text: &str, delimiter: char) -> Option<&str> {
    let mut characters = text.chars();
    loop {
        match characters.next()? {
            '\\' => drop(characters.next()),
            found if found == delimiter => return Some(characters.as_str()),
            _ => {}
        }
    }
}

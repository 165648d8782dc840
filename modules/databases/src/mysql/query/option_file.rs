//! Reads the client's settings from option files.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

const CLIENT_GROUPS: [&str; 5] =
    ["client", "mysql", "client-server", "client-mariadb", "mariadb-client"];
/// The client's own limit.
const MAX_INCLUDE_DEPTH: usize = 10;

/// Values by option name, which is written with dashes. An option without a value is empty.
pub(super) type Options = BTreeMap<String, String>;

pub(super) fn parse(text: &str) -> io::Result<Options> {
    let mut options = Options::new();
    add_options(text, 0, &mut options)?;
    Ok(options)
}

fn add_options(text: &str, depth: usize, options: &mut Options) -> io::Result<()> {
    let mut is_client_group = false;
    for line in text.lines().map(|line| without_comment(line).trim()) {
        if let Some(directive) = line.strip_prefix("!include") {
            if depth < MAX_INCLUDE_DEPTH {
                for text in read_included(directive)? {
                    add_options(&text, depth + 1, options)?;
                }
            }
        } else if let Some(group) = line.strip_prefix('[') {
            is_client_group =
                CLIENT_GROUPS.contains(&group.to_lowercase().trim_end_matches(']').trim());
        } else if is_client_group && !line.is_empty() && !line.starts_with(';') {
            let (name, value) = line.split_once('=').unwrap_or((line, ""));
            let name = name.trim().replace('_', "-");
            options.insert(name.trim_start_matches("loose-").to_owned(), unquote(value.trim()));
        }
    }
    Ok(())
}

/// Reads the files that `!include` or `!includedir` names. `directive` follows `!include`.
#[expect(clippy::disallowed_methods, reason = "the client reads the real files, even in a plan")]
fn read_included(directive: &str) -> io::Result<Vec<String>> {
    let mut paths: Vec<PathBuf> = Vec::new();
    if let Some(directory) = directive.strip_prefix("dir") {
        for entry in Path::new(directory.trim()).read_dir()? {
            paths.push(entry?.path());
        }
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "cnf"));
        paths.sort();
    } else {
        paths.push(directive.trim().into());
    }
    paths.iter().map(std::fs::read_to_string).collect()
}

fn without_comment(line: &str) -> &str {
    let (mut quote, mut chars) = (None, line.char_indices());
    while let Some((at, c)) = chars.next() {
        match (c, quote) {
            ('#', None) => return &line[..at],
            ('\'' | '"', None) => quote = Some(c),
            ('\\', Some(_)) => _ = chars.next(),
            _ if quote == Some(c) => quote = None,
            _ => {}
        }
    }
    line
}

fn unquote(value: &str) -> String {
    let inner =
        ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote));
    let (mut out, mut chars) = (String::new(), inner.unwrap_or(value).chars());
    while let Some(c) = chars.next() {
        match if c == '\\' { chars.next() } else { None } {
            None => out.push(c),
            Some('n') => out.push('\n'),
            Some('r') => out.push('\r'),
            Some('t') => out.push('\t'),
            Some('b') => out.push('\u{8}'),
            Some('s') => out.push(' '),
            Some(escaped @ ('\\' | '"' | '\'')) => out.push(escaped),
            Some(other) => out.extend([c, other]),
        }
    }
    out
}

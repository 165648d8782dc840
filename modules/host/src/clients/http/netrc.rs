//! Reads `.netrc` as Python does. The crates for this format are no longer maintained.

use super::Request;
use super::environment::env_var;
use std::path::{Path, PathBuf};

/// Returns the credentials for the URL's host from the file that `NETRC` names, or else `~/.netrc`.
pub(super) fn credentials(request: &Request) -> Option<(String, String)> {
    if !request.use_netrc {
        return None;
    }
    let path = env_var(request, "NETRC").map(PathBuf::from);
    let path =
        path.or_else(|| env_var(request, "HOME").map(|home| Path::new(&home).join(".netrc")))?;
    let text = formats::text::decode_lossy(&std::fs::read(path).ok()?);
    find_credentials(&text, super::parse_url(&request.url).ok()?.host_str()?)
}

/// Returns the credentials of the host's last `machine` entry, or else those of the `default` entry.
fn find_credentials(text: &str, host: &str) -> Option<(String, String)> {
    /// The machine, which is `None` for the default, the user and the password.
    type Entry = (Option<String>, String, Option<String>);
    let text = text.replace("\r\n", "\n");
    let (mut rest, mut entries) = (text.as_str(), Vec::<Entry>::new());
    while let Some(word) = next_word(&mut rest) {
        match (word.as_str(), entries.last_mut()) {
            ("machine", _) => entries.push((Some(next_word(&mut rest)?), String::new(), None)),
            ("default", _) => entries.push(Entry::default()),
            ("login" | "user", Some(entry)) => entry.1 = next_word(&mut rest)?,
            ("password", Some(entry)) => entry.2 = next_word(&mut rest),
            ("account", _) => _ = next_word(&mut rest),
            // An FTP macro ends at an empty line.
            ("macdef", _) => rest = rest.split_once("\n\n").map_or("", |(_, after)| after),
            _ if word.starts_with('#') => {
                rest = rest.split_once('\n').map_or("", |(_, after)| after)
            }
            _ => {}
        }
    }
    let host = host.trim_matches(['[', ']']);
    let is_own = |entry: &&Entry| entry.0.as_ref().is_some_and(|it| it.eq_ignore_ascii_case(host));
    let entry = entries.iter().rfind(is_own).or(entries.iter().rfind(|it| it.0.is_none()))?;
    Some((entry.1.clone(), entry.2.clone()?))
}

/// Removes the first word from `text`. It may be in double quotes, and a backslash escapes any character.
fn next_word(text: &mut &str) -> Option<String> {
    let start = text.trim_start();
    let quoted = start.strip_prefix('"');
    let is_end = |c: char| if quoted.is_some() { c == '"' } else { c.is_whitespace() };
    let (mut word, mut chars) = (String::new(), quoted.unwrap_or(start).chars());
    while let Some(c) = chars.clone().next().filter(|c| !is_end(*c)) {
        chars.next();
        word.extend(if c == '\\' { chars.next() } else { Some(c) });
    }
    *text = quoted.and(chars.as_str().strip_prefix('"')).unwrap_or(chars.as_str());
    (!start.is_empty()).then_some(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_have_the_meaning_that_python_gives_them() {
        let text = "# machine a login no\ndefault login any password z\r\nmachine a login ann password #x\n\
                    macdef init\nmachine a\n\nmachine b\n  user bob\n  account q\n  password \"y \\\"1\"\n";
        for (host, user, password) in [("a", "ann", "#x"), ("b", "bob", "y \"1"), ("c", "any", "z")]
        {
            assert_eq!(find_credentials(text, host), Some((user.into(), password.into())));
        }
        assert_eq!(find_credentials("machine a login b\n", "a"), None);
        assert_eq!(find_credentials("", "a"), None);
    }
}

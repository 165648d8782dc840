//! Expands `~` and `~USER` at the start of a path, as Python's `os.path.expanduser` does.

use crate::name_service::{self, Key};
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// Replaces a leading `~` or `~USER` with `home_of(USER)`, where the empty name is the current user.
/// If that returns `None`, the text stays as it is.
pub fn expand_home_with(text: &str, home_of: impl FnOnce(&str) -> Option<String>) -> Cow<'_, str> {
    let Some(rest) = text.strip_prefix('~') else { return text.into() };
    let (user, tail) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    match home_of(user) {
        Some(home) if home == "/" && tail.is_empty() => home.into(),
        Some(home) => format!("{}{tail}", home.trim_end_matches('/')).into(),
        None => text.into(),
    }
}

/// Expands a path for the user of this process.
pub fn expand_home(path: impl AsRef<Path>) -> PathBuf {
    let home = |user: &str| {
        if user.is_empty() {
            std::env::var("HOME").ok()
        } else {
            Some(name_service::user(Key::Name(user))?.home)
        }
    };
    let path = path.as_ref();
    path.to_str().map_or_else(|| path.into(), |text| expand_home_with(text, home).as_ref().into())
}

#[cfg(test)]
mod tests {
    use super::expand_home_with;

    #[test]
    fn only_a_leading_tilde_of_a_known_user_is_expanded() {
        let home = |user: &str| match user {
            "" => Some("/home/me/".to_owned()),
            "daemon" => Some("/".to_owned()),
            _ => None,
        };
        for (text, expected) in [
            ("~", "/home/me"),
            ("~/a/", "/home/me/a/"),
            ("~daemon", "/"),
            ("~daemon/a", "/a"),
            ("~nobody/a", "~nobody/a"),
            ("a/~/b~", "a/~/b~"),
        ] {
            assert_eq!(expand_home_with(text, home), expected);
        }
    }
}

//! Shell patterns with `*`, `?` and `[…]`, as in Python's `fnmatch`. Only `!` negates a set.
//!
//! The crates `glob` and `globset` reject patterns that Ansible accepts, such as `[x` or `a**b`, or
//! let `^` negate a set.

/// Returns true if a pattern matches the whole name. `*` also matches slashes.
pub fn matches(pattern: &str, name: &str) -> bool {
    let (mut pattern, mut name) = (pattern, name);
    // The backtracking point: the pattern after the last `*`, and the part of the name that the `*`
    // has not consumed.
    let mut star: Option<(&str, &str)> = None;
    while let Some(c) = name.chars().next() {
        if let Some(rest) = pattern.strip_prefix('*') {
            star = Some((rest, name));
            pattern = rest;
        } else if let Some(rest) = match_first_element(pattern, c) {
            (pattern, name) = (rest, &name[c.len_utf8()..]);
        } else if let Some((rest, left)) = star {
            let left = &left[left.chars().next().map_or(0, char::len_utf8)..];
            star = Some((rest, left));
            (pattern, name) = (rest, left);
        } else {
            return false;
        }
    }
    pattern.chars().all(|c| c == '*')
}

/// Like [`matches`], for a pattern in which only `*` is special.
pub fn matches_stars(pattern: &str, name: &str) -> bool {
    if !pattern.contains(['[', '?']) {
        return matches(pattern, name);
    }
    matches(&pattern.replace('[', "[[]").replace('?', "[?]"), name)
}

/// Like [`matches`], for a path: no wildcard matches a slash, or the dot that starts a name.
pub fn matches_path(pattern: &str, path: &str) -> bool {
    let is_match = |(pattern, name): (&str, &str)| {
        (pattern.starts_with('.') || !name.starts_with('.')) && matches(pattern, name)
    };
    pattern.split('/').count() == path.split('/').count()
        && pattern.split('/').zip(path.split('/')).all(is_match)
}

/// Returns the rest of a pattern if its first element matches this character; otherwise `None`.
fn match_first_element(pattern: &str, c: char) -> Option<&str> {
    let first = pattern.chars().next()?;
    let rest = &pattern[first.len_utf8()..];
    match first {
        '?' => Some(rest),
        '[' => match parse_set(rest) {
            Some((inverted, set, rest)) => (set_contains(set, c) != inverted).then_some(rest),
            None => (c == '[').then_some(rest),
        },
        first => (first == c).then_some(rest),
    }
}

/// Parses a bracket expression from just after its `[`. Returns whether it is negated, its members,
/// and the rest of the pattern; `None` if it is unclosed.
fn parse_set(text: &str) -> Option<(bool, &str, &str)> {
    let members = text.strip_prefix('!');
    let (inverted, members) = (members.is_some(), members.unwrap_or(text));
    // A `]` at the very start is a member of the set.
    let first = members.chars().next()?.len_utf8();
    let end = first + members[first..].find(']')?;
    Some((inverted, &members[..end], &members[end + 1..]))
}

/// Returns true if a character is in a set such as `a-z_`.
fn set_contains(set: &str, c: char) -> bool {
    let mut members = set.chars();
    while let Some(from) = members.next() {
        let mut after = members.clone();
        match (after.next(), after.next()) {
            (Some('-'), Some(to)) => {
                if (from..=to).contains(&c) {
                    return true;
                }
                members = after;
            }
            _ if from == c => return true,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_and_plain_stars() {
        assert!(matches_path("/a/*/.b*", "/a/x/.bc") && !matches_path("/a/*", "/a/x/y"));
        assert!(!matches_path("*", ".hidden"));
        assert!(matches_stars("[a]?*", "[a]?.yml") && !matches_stars("[a]?*", "ab.yml"));
    }

    #[test]
    fn patterns() {
        for (pattern, name, expected) in [
            ("*.txt", "a/b.txt", true),
            ("a?c", "abc", true),
            ("[ab]x", "bx", true),
            ("[!ab]x", "bx", false),
            ("[!ab]x", "cx", true),
            ("[^a]*.log", "a1.log", true),
            ("[^a]*.log", "b1.log", false),
            ("a**b", "axb", true),
            ("a!", "a!", true),
            ("a.c", "abc", false),
            ("*.json", "genesis.json", true),
            ("*.json", "genesis.jsonx", false),
            ("[!a]b", "ab", false),
            ("[!a]b", "cb", true),
            ("[x", "[x", true),
            ("*a*b", "xaxbxb", true),
            ("*a*b", "xaxbx", false),
            ("[a-c]1", "b1", true),
            ("[a-c]1", "d1", false),
            ("*", "", true),
            ("", "x", false),
            ("[]x]b", "]b", true),
            ("[!]x]b", "]b", false),
            ("[a-]b", "-b", true),
            ("hé*é?", "hélloé你", true),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
    }
}

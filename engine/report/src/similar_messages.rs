//! Normalises messages that differ between hosts only in host name and address.

use std::borrow::Cow;

/// Replaces a host's name in text that covers several hosts. Template syntax would look like a variable
/// that somebody forgot to render.
pub(crate) const HOSTNAME_PLACEHOLDER: &str = "‹host›";
/// Replaces IP addresses when messages are compared.
const ADDRESS_PLACEHOLDER: &str = "(address)";
/// Replaces the host's name when messages are compared.
const GENERIC_HOST: &str = "the host";

/// Replaces the host's name, as a whole word, with `‹host›`. Returns `None` if
/// the name does not occur, or if the text already contains that placeholder, which would be
/// ambiguous.
pub(crate) fn replace_host_name(text: &str, host: &str) -> Option<String> {
    if host.is_empty() || text.contains(HOSTNAME_PLACEHOLDER) {
        return None;
    }
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find(host) {
        let (before, after) = (&rest[..at], &rest[at + host.len()..]);
        let is_word_char = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
        let is_whole_word =
            !before.chars().next_back().or(out.chars().next_back()).is_some_and(is_word_char)
                && !after.chars().next().is_some_and(is_word_char);
        out.push_str(before);
        out.push_str(if is_whole_word { HOSTNAME_PLACEHOLDER } else { host });
        rest = after;
    }
    let found = out.contains(HOSTNAME_PLACEHOLDER);
    out.push_str(rest);
    found.then_some(out)
}

/// Replaces the host's name and all IPv4 addresses in a message with placeholders, so that messages
/// of several hosts can be grouped.
pub(crate) fn normalize_for_grouping(text: &str, host: &str) -> String {
    // In an error message, template syntax would look like a variable that failed to render.
    let generalize = |text: String| {
        text.replace(&format!(" of {HOSTNAME_PLACEHOLDER}"), "")
            .replace(HOSTNAME_PLACEHOLDER, GENERIC_HOST)
    };
    let text =
        replace_host_name(text, host).map_or(Cow::Borrowed(text), |text| generalize(text).into());
    let is_address =
        |word: &str| word.split('.').count() == 4 && word.parse::<std::net::Ipv4Addr>().is_ok();
    let mut out = String::with_capacity(text.len());
    let mut word = String::new();
    for c in text.chars().chain(['\n']) {
        if c.is_ascii_digit() || c == '.' {
            word.push(c);
            continue;
        }
        let address = word.trim_end_matches('.');
        match is_address(address) {
            true => {
                out.push_str(ADDRESS_PLACEHOLDER);
                out.push_str(&word[address.len()..]);
            }
            false => out.push_str(&word),
        }
        word.clear();
        out.push(c);
    }
    out.pop();
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_match_the_host_name() {
        for (text, host, expected) in [
            ("/srv/web-1/x", "web-1", Some("/srv/‹host›/x")),
            ("web-1 and web-1.example.org", "web-1", Some("‹host› and ‹host›.example.org")),
            ("web-10 and my-web-1", "web-1", None),
            ("web-1web-1", "web-1", None),
            ("‹host› is web-1", "web-1", None),
            ("nothing", "web-1", None),
        ] {
            assert_eq!(replace_host_name(text, host).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn addresses_are_the_same_in_all_messages() {
        let one = normalize_for_grouping(
            "web-1 refused the connection at 10.0.0.1.\n1.2.3 of 300.1.1.1",
            "web-1",
        );
        assert_eq!(one, "the host refused the connection at (address).\n1.2.3 of 300.1.1.1");
        assert_eq!(
            normalize_for_grouping("at 10.0.0.1", "x"),
            normalize_for_grouping("at 10.0.0.2", "y")
        );
    }
}

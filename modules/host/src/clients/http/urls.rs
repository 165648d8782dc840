//! Parses and compares URLs. Every decision about a request uses the parser that sends it.

use protocol::outcome::{Failure, FailureCause};
use std::cell::Cell;
use url::SyntaxViolation;
pub use url::Url;

/// Parses the URL of a server, without its credentials. As in Python, it may have white space around it.
///
/// # Errors
/// The URL is malformed, or lacks its scheme or host.
pub fn parse_url(text: &str) -> Result<Url, String> {
    let text = without_credentials(text.trim());
    let invalid = |why: &dyn std::fmt::Display| format!("{text:?} is not a valid URL: {why}");
    if text.contains(|c: char| c == ' ' || c.is_control()) {
        return Err(invalid(&"it contains a space or a control character"));
    }
    // A browser would read a backslash as a slash, and the path of `http:///path` as its host.
    let (before_query, query) = text.split_at(text.find('?').unwrap_or(text.len()));
    let lacks_host = Cell::new(false);
    let note = |it| lacks_host.set(lacks_host.get() || it == SyntaxViolation::ExpectedDoubleSlash);
    let options = Url::options().syntax_violation_callback(Some(&note));
    match options.parse(&(before_query.replace('\\', "%5C") + query)) {
        Ok(url) if url.has_host() && !lacks_host.get() => Ok(url),
        Ok(_) | Err(url::ParseError::RelativeUrlWithoutBase | url::ParseError::EmptyHost) => {
            Err(invalid(&"it needs a scheme and a host"))
        }
        Err(error) => Err(invalid(&error)),
    }
}

/// Fails unless a request can be sent to a URL.
///
/// # Errors
/// See [`parse_url`].
pub fn require_valid_url(url: &str) -> Result<(), Failure> {
    match parse_url(url) {
        Err(problem) if !url.starts_with("file://") => {
            Err(Failure::new(problem).with("status", -1).caused_by(FailureCause::InvalidArgument))
        }
        _ => Ok(()),
    }
}

/// Resolves a possibly relative reference against a base URL. An absolute one keeps its spelling.
pub fn join_url(base: &str, reference: &str) -> String {
    let joined = || Some(Url::parse(base.trim()).ok()?.join(reference).ok()?.into());
    parse_url(reference).is_err().then(joined).flatten().unwrap_or_else(|| reference.to_owned())
}

/// Returns true if credentials for the first URL may be sent to the second: it has the same host
/// and port, and either the same scheme or HTTPS.
pub fn may_forward_credentials(first: &str, second: &str) -> bool {
    let (Ok(first), Ok(second)) = (parse_url(first), parse_url(second)) else { return false };
    (first.host(), first.port()) == (second.host(), second.port())
        && (first.scheme() == second.scheme() || second.scheme() == "https")
}

/// Returns true if a URL names this machine.
pub(super) fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(url::Host::Ipv4(address)) => address.is_loopback(),
        Some(url::Host::Ipv6(address)) => address.is_loopback(),
        other => other == Some(url::Host::Domain("localhost")),
    }
}

/// Splits text into its scheme with `://`, its credentials, its host with the port, and the rest.
///
/// [`Url`] cannot do this: messages and records need the user's spelling, also of a malformed URL.
fn split(url: &str) -> Option<(&str, Option<&str>, &str, &str)> {
    let (scheme, rest) = url.split_at(url.find("://")? + "://".len());
    let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    Some(match authority.rsplit_once('@') {
        Some((credentials, host)) => (scheme, Some(credentials), host, rest),
        None => (scheme, None, authority, rest),
    })
}

/// Removes any credentials from a URL, for use in messages.
pub fn without_credentials(url: &str) -> String {
    split(url)
        .map_or_else(|| url.to_owned(), |(scheme, _, host, rest)| [scheme, host, rest].concat())
}

/// Returns the scheme, host and port of a URL, for use in messages.
pub(super) fn url_origin(url: &str) -> String {
    split(url).map_or_else(|| url.to_owned(), |(scheme, _, host, _)| [scheme, host].concat())
}

/// Extracts the user name and password from a URL.
pub fn url_credentials(url: &str) -> Option<(String, String)> {
    let (user, password) = split(url)?.1?.split_once(':')?;
    Some((formats::percent::decode(user), formats::percent::decode(password)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_removed_from_urls() {
        assert_eq!(without_credentials("http://me:p%40ss@host:1/x@y"), "http://host:1/x@y");
        assert_eq!(without_credentials("http://host/x"), "http://host/x");
        assert_eq!(url_origin("https://me:p@host:6443/api?x=//"), "https://host:6443");
        assert_eq!(url_origin("http://host"), "http://host");
        assert_eq!(url_credentials("http://me:p%40ss@host/"), Some(("me".into(), "p@ss".into())));
        assert_eq!(url_credentials("http://host/a:b@c"), None);
    }

    #[test]
    fn urls_are_sent_as_python_would_or_refused() {
        for (text, sent) in [
            (r#"http://a/b?q={"n":[">1","%20"]}"#, "http://a/b?q={%22n%22:[%22%3E1%22,%22%20%22]}"),
            (" http://bücher.example/a\\b\n", "http://xn--bcher-kva.example/a%5Cb"),
            ("http://good\\@evil/", "http://evil/"),
        ] {
            assert_eq!(parse_url(text).unwrap().as_str(), sent);
        }
        for text in ["http://a/?q=\r\nHost: b", "http:///path", "http:/path", "host:80/a", "host"] {
            assert!(parse_url(text).is_err(), "{text}");
        }
    }

    #[test]
    fn credentials_stay_with_their_server() {
        for (second, expected) in [
            ("http://A:80/y", true),
            ("https://a/y", true),
            ("http://a:81/", false),
            ("http://a@b/", false),
            ("http://a\\@b/", false),
        ] {
            assert_eq!(may_forward_credentials("http://a/x", second), expected, "{second}");
        }
    }

    #[test]
    fn relative_references_are_resolved() {
        for (reference, expected) in [
            ("/x/1", "https://h:1/x/1"),
            ("y z", "https://h:1/a/y%20z"),
            ("../y?q=1", "https://h:1/y?q=1"),
            ("?q", "https://h:1/a/b?q"),
            ("//other/z", "https://other/z"),
            ("http://else", "http://else"),
        ] {
            assert_eq!(join_url("https://h:1/a/b?c#d", reference), expected, "{reference}");
        }
    }
}

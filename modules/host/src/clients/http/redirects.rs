//! Follows HTTP redirects, and decides which headers are forwarded.

use super::{RedirectPolicy, Request};

/// The maximum number of redirects to follow.
pub(super) const MAX_REDIRECTS: u32 = 10;

/// Builds the next request for a redirect with this status and `Location`, dropping headers that
/// must not be forwarded. Returns `None` if the redirect should not be followed.
pub(super) fn next_request(
    original: &Request,
    status: u16,
    location: Option<&str>,
) -> Option<Request> {
    let (location, is_get_or_head) =
        (location?, matches!(original.method.as_str(), "GET" | "HEAD"));
    let becomes_get = match (original.redirects, status) {
        (RedirectPolicy::All, 301) => original.method == "POST",
        (RedirectPolicy::All, 302 | 303) => original.method != "HEAD",
        (RedirectPolicy::All, 307 | 308) => false,
        // As in Python's `urllib`, a followed redirect always uses `GET`.
        (RedirectPolicy::Plain, 301..=303) if is_get_or_head || original.method == "POST" => true,
        (RedirectPolicy::Plain, 307 | 308) if is_get_or_head => true,
        _ => return None,
    };
    let mut next = Request { url: join_url(&original.url, location), ..original.clone() };
    if becomes_get && next.method != "GET" {
        next.method = "GET".into();
        next.body = None;
        drop_headers(&mut next, |name| name.starts_with("content-"));
    }
    drop_headers(&mut next, |name| {
        original.unredirected.iter().any(|listed| listed.eq_ignore_ascii_case(name))
    });
    if !may_forward_credentials(&original.url, &next.url) {
        drop_headers(&mut next, |name| !is_safe_to_forward(name));
    }
    Some(next)
}

/// Returns true if a header only describes the requested content, and so may be forwarded to
/// another host. Any other header may hold a token, since services choose their own header names.
fn is_safe_to_forward(name: &str) -> bool {
    let prefixes = ["accept", "content-", "if-"];
    prefixes.iter().any(|start| name.starts_with(start))
        || matches!(name, "user-agent" | "range" | "cache-control" | "pragma")
}

fn drop_headers(request: &mut Request, unwanted: impl Fn(&str) -> bool) {
    request.headers.retain(|(name, _)| !unwanted(&name.to_ascii_lowercase()));
}

/// Returns true if credentials for the first URL may be sent to the second: it has the same host
/// and port, and either the same scheme or HTTPS.
pub fn may_forward_credentials(first: &str, second: &str) -> bool {
    let parts = |url: &str| {
        let (scheme, rest) = url.split_once("://").unwrap_or_default();
        (
            scheme.to_ascii_lowercase(),
            rest.split(['/', '?', '#']).next().unwrap_or_default().to_ascii_lowercase(),
        )
    };
    let ((scheme, host), (to_scheme, to_host)) = (parts(first), parts(second));
    host == to_host && (scheme == to_scheme || to_scheme == "https")
}

/// Resolves a possibly relative reference against a base URL (RFC 3986, 5.2).
pub fn join_url(base: &str, reference: &str) -> String {
    let (scheme, rest) = base.split_once("://").unwrap_or(("http", base));
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let path = path.split(['?', '#']).next().unwrap_or_default();
    if reference.split(['/', '?', '#']).next().is_some_and(|first| first.contains(':')) {
        return reference.to_string();
    }
    if reference.starts_with("//") {
        return format!("{scheme}:{reference}");
    }
    let end = reference.find(['?', '#']).unwrap_or(reference.len());
    let (reference_path, query_and_fragment) = reference.split_at(end);
    let merged_path = match reference_path {
        "" => path.to_string(),
        reference_path if reference_path.starts_with('/') => reference_path.to_string(),
        reference_path => {
            format!("{}/{reference_path}", path.rsplit_once('/').map_or("", |(dir, _)| dir))
        }
    };
    let mut parts: Vec<&str> = Vec::new();
    for part in merged_path.split('/').skip(1) {
        match part {
            "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    let needs_trailing_slash =
        matches!(merged_path.rsplit('/').next(), Some("." | "..")) && !parts.is_empty();
    format!(
        "{scheme}://{authority}/{}{}{query_and_fragment}",
        parts.join("/"),
        if needs_trailing_slash { "/" } else { "" }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_references_are_resolved() {
        for (reference, expected) in [
            ("/x/1", "https://h:1/x/1"),
            ("y", "https://h:1/a/y"),
            ("../y?q=1", "https://h:1/y?q=1"),
            ("?q", "https://h:1/a/b?q"),
            ("//other/z", "https://other/z"),
            ("http://else/", "http://else/"),
        ] {
            assert_eq!(join_url("https://h:1/a/b?c#d", reference), expected, "{reference}");
        }
    }

    #[test]
    fn requests_are_adjusted_on_redirect() {
        let pairs = [("Authorization", "x"), ("Content-Type", "text/plain"), ("X-My", "1")];
        let headers: Vec<(String, String)> =
            pairs.map(|(n, v)| (n.to_owned(), v.to_owned())).into();
        let asked = Request {
            method: "POST".into(),
            body: Some(b"a".to_vec()),
            headers,
            ..Request::get("https://a/x")
        };
        let sent = |request: &Request| {
            request.headers.iter().map(|(n, _)| n.as_str()).collect::<Vec<_>>().join(" ")
        };
        let seen = next_request(&asked, 303, Some("/y")).unwrap();
        assert_eq!(
            (seen.url.as_str(), seen.method.as_str(), seen.body.as_ref()),
            ("https://a/y", "GET", None)
        );
        assert_eq!(sent(&seen), "Authorization X-My");
        let kept = next_request(&asked, 307, Some("http://a/y")).unwrap();
        assert_eq!(
            (kept.method.as_str(), sent(&kept).as_str()),
            ("POST", "Content-Type"),
            "no secret leaves TLS"
        );
        assert_eq!(
            sent(&next_request(&asked, 308, Some("https://b/")).unwrap()),
            "Content-Type",
            "nor goes to another machine"
        );
        let listed =
            Request { unredirected: vec!["x-my".into(), "AUTHORIZATION".into()], ..asked.clone() };
        assert_eq!(sent(&next_request(&listed, 307, Some("/y")).unwrap()), "Content-Type");
        assert!(
            next_request(&asked, 200, Some("/y")).is_none()
                && next_request(&asked, 302, None).is_none()
        );
        assert!(
            next_request(
                &Request { redirects: RedirectPolicy::None, ..asked.clone() },
                302,
                Some("/y")
            )
            .is_none()
        );
        let plain = Request { redirects: RedirectPolicy::Plain, ..asked };
        assert_eq!(next_request(&plain, 301, Some("/y")).unwrap().method, "GET");
        assert!(next_request(&plain, 307, Some("/y")).is_none());
        assert_eq!(
            next_request(&Request { method: "HEAD".into(), ..plain }, 307, Some("/y"))
                .unwrap()
                .method,
            "GET"
        );
    }

    #[test]
    fn plain_redirects_do_not_resend_writes() {
        for method in ["PUT", "DELETE", "PATCH"] {
            let request = Request {
                method: method.into(),
                redirects: RedirectPolicy::Plain,
                ..Request::get("https://a/x")
            };
            for status in [301, 302, 303, 307, 308] {
                assert!(next_request(&request, status, Some("/y")).is_none(), "{method} {status}");
            }
        }
    }
}

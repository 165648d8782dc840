//! Follows HTTP redirects, and decides which headers are forwarded.

use super::{RedirectPolicy, Request, join_url, may_forward_credentials};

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

#[cfg(test)]
mod tests {
    use super::*;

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

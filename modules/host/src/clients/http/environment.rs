//! Request settings from the environment: proxies.

use super::Request;
use ureq::http::Uri;

/// Returns an environment variable from the request, else from this process. An empty value gives
/// `None`.
pub(super) fn env_var(request: &Request, name: &str) -> Option<String> {
    let task_value =
        request.environment.iter().rev().find(|(n, _)| n == name).map(|(_, value)| value.clone());
    task_value.or_else(|| std::env::var(name).ok()).filter(|value| !value.is_empty())
}

/// Returns the request's own proxy, or else the environment's if `use_proxy` is set.
///
/// # Errors
/// Fails if the proxy is invalid, because the request must not bypass it.
pub(super) fn select_proxy(request: &Request, uri: &Uri) -> Result<Option<ureq::Proxy>, String> {
    let Some(proxy_url) = &request.proxy else {
        return if request.use_proxy { proxy_from_environment(request, uri) } else { Ok(None) };
    };
    let proxy = ureq::Proxy::new(proxy_url)
        .ok()
        .filter(|proxy| proxy.protocol() == ureq::ProxyProtocol::Http);
    proxy.map(Some).ok_or_else(|| {
        format!("{} is not the URL of an HTTP proxy", super::without_credentials(proxy_url))
    })
}

/// Returns the environment's proxy for the URL's scheme, unless `no_proxy` matches its host.
fn proxy_from_environment(request: &Request, uri: &Uri) -> Result<Option<ureq::Proxy>, String> {
    let variable_any_case = |name: &str| {
        env_var(request, &name.to_lowercase()).or_else(|| env_var(request, &name.to_uppercase()))
    };
    let Some(scheme) = uri.scheme_str() else { return Ok(None) };
    let port = uri.port_u16().unwrap_or(if scheme == "https" { 443 } else { 80 });
    let bypasses_proxy = variable_any_case("no_proxy")
        .is_some_and(|list| matches_no_proxy(&list, uri.host().unwrap_or_default(), port));
    if bypasses_proxy {
        return Ok(None);
    }
    let name = format!("{scheme}_proxy");
    let Some(url) = variable_any_case(&name) else {
        // Ansible does not use `all_proxy`, so an invalid value must not fail the request.
        return Ok(variable_any_case("all_proxy").and_then(|url| ureq::Proxy::new(&url).ok()));
    };
    // The message omits the value: a password cannot be reliably removed from a malformed URL.
    ureq::Proxy::new(&url)
        .map(Some)
        .map_err(|_| format!("the environment variable {name} is not a valid proxy URL"))
}

/// Returns true if a list in `no_proxy` format matches the host, or this port on the host.
pub fn matches_no_proxy(list: &str, host: &str, port: u16) -> bool {
    let normalize = |host: &str| host.trim_matches(['[', ']']).to_ascii_lowercase();
    let host = normalize(host);
    let matches_entry = |entry: &str| {
        // `host:8080` and `[::1]:8080` match only that port. `::1` has no port.
        let parts =
            entry.rsplit_once(':').filter(|(name, _)| !name.contains(':') || name.ends_with(']'));
        let (name, entry_port) = parts
            .and_then(|(name, port)| Some((name, Some(port.parse::<u16>().ok()?))))
            .unwrap_or((entry, None));
        let name = normalize(name.trim_start_matches('*').trim_start_matches('.'));
        entry_port.is_none_or(|entry_port| entry_port == port)
            && (name.is_empty() || host == name || host.ends_with(&format!(".{name}")))
    };
    list.split(',').map(str::trim).filter(|entry| !entry.is_empty()).any(matches_entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proxies_of_the_task_come_first() {
        let asks = |url: &str, pairs: &[(&str, &str)]| {
            let environment =
                pairs.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect();
            select_proxy(&Request { environment, ..Request::get(url) }, &url.parse().unwrap())
                .unwrap()
                .map(|proxy| proxy.host().to_owned())
        };
        let given = [
            ("http_proxy", "http://p.example:1"),
            ("HTTPS_PROXY", "http://s.example:1"),
            ("no_proxy", "in.example, .lan"),
        ];
        assert_eq!(asks("http://h.example/", &given).as_deref(), Some("p.example"));
        assert_eq!(asks("https://h.example/", &given).as_deref(), Some("s.example"));
        assert_eq!(asks("http://a.in.example/", &given), None);
        assert_eq!(asks("http://a.lan/", &given), None);
        assert_eq!(asks("http://h.example/", &[given[0], ("no_proxy", "*")]), None);
        let own = |address: &str| {
            let request = Request {
                proxy: Some(address.into()),
                use_proxy: false,
                ..Request::get("http://h.example/")
            };
            select_proxy(&request, &request.url.parse().unwrap())
                .map(|proxy| proxy.unwrap().host().to_owned())
        };
        assert_eq!(own("http://q.example:1").as_deref(), Ok("q.example"));
        assert_eq!(
            own("socks5://me:pw@q.example:1").unwrap_err(),
            "socks5://q.example:1 is not the URL of an HTTP proxy"
        );
        let ports = [given[0], ("no_proxy", "h.example:8080,.lan:81,[::1]:82,::2")];
        for url in [
            "http://h.example:8080/",
            "http://a.lan:81/",
            "http://[::1]:82/",
            "http://[::2]/",
            "http://H.Example:8080/",
        ] {
            assert_eq!(asks(url, &ports), None, "{url}");
        }
        for url in ["http://h.example/", "http://a.lan/", "http://[::1]/"] {
            assert_eq!(asks(url, &ports).as_deref(), Some("p.example"), "{url}");
        }
    }

    #[test]
    fn invalid_proxy_is_not_bypassed() {
        let is_proxied = |no_proxy: &str| {
            let pairs = [("http_proxy", "bad://me:pw@p.example"), ("no_proxy", no_proxy)];
            let environment =
                pairs.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect();
            let request = Request { environment, ..Request::get("http://h.example/") };
            select_proxy(&request, &request.url.parse().unwrap()).map(|proxy| proxy.is_some())
        };
        assert_eq!(
            is_proxied("other.example").unwrap_err(),
            "the environment variable http_proxy is not a valid proxy URL"
        );
        assert_eq!(is_proxied("h.example"), Ok(false));
    }
}

//! Fetches wheels from a Python package index (PEP 503) or from a directory.

use super::Wheel;
use crate::fetch;
use crate::servers::Server;
use host::clients::http::{Request, join_url, without_credentials};
use host::files::content::large_content::LargeContent;
use std::path::Path;

/// The size limit of a project's page on an index.
const MAX_PAGE_BYTES: u64 = 32 << 20;

/// Fetches a wheel without verifying it. The error is the reason why it is unavailable.
pub(super) fn fetch(index: &str, wheel: &Wheel) -> Result<LargeContent, String> {
    if !index.starts_with("https://") && !index.starts_with("http://") {
        return fetch::read_archive(&Path::new(index).join(&wheel.file))
            .map_err(|error| error.summary);
    }
    let server = Server::anonymous(index, None);
    let url = format!("{}/{}/", index.trim_end_matches('/'), wheel.name);
    let display_url = without_credentials(&url);
    let request = server.build_request(&url).map_err(|error| error.summary)?;
    let page = server
        .send_with_retries(&Request { limit: MAX_PAGE_BYTES, use_netrc: true, ..request })
        .map_err(|why| format!("{display_url} cannot be read: {why}"))?;
    if page.status != Some(200) {
        let status = page.status.unwrap_or_default();
        return Err(format!(
            "{display_url} cannot be read: the server responded with {status} {}",
            page.reason
        ));
    }
    let link = link_to(&String::from_utf8_lossy(&page.body), &wheel.file)
        .ok_or_else(|| format!("{display_url} does not list {}", wheel.file))?;
    // The final URL has no credentials, which links to the same server need.
    let base = if page.url == display_url { &url } else { &page.url };
    fetch::download(&join_url(base, &link), &server).map_err(|error| error.summary)
}

/// Returns the target of a page's link to a file, without its fragment.
fn link_to(page: &str, file: &str) -> Option<String> {
    page.split("href=").skip(1).find_map(|rest| {
        let quote = rest.chars().next().filter(|c| matches!(c, '"' | '\''))?;
        let url = rest[1..].split([quote, '#']).next()?;
        let name = url.split('?').next()?.rsplit('/').next()?;
        name.eq_ignore_ascii_case(file).then(|| url.replace("&amp;", "&"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_found_by_file_name() {
        let page = r#"<a href="../../p/a-1.0-py3-none-any.whl.metadata">x</a>
            <a data-requires-python="&gt;=3.9" href="../../p/a-1.0-py3-none-any.whl#sha256=00">a</a>
            <a href='https://files.example.org/a-2.0-py3-none-any.whl?t=1&amp;u=2'>a</a>"#;
        let link = |version: &str| link_to(page, &format!("a-{version}-py3-none-any.whl"));
        assert_eq!(link("1.0").as_deref(), Some("../../p/a-1.0-py3-none-any.whl"));
        assert_eq!(
            link("2.0").as_deref(),
            Some("https://files.example.org/a-2.0-py3-none-any.whl?t=1&u=2")
        );
        assert_eq!(link("3.0"), None);
    }
}

//! Resolves the host in a URL through the machine's name service.

use protocol::name_service::resolve_host;
use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

/// The capacity of `ResolvedSocketAddrs`.
const MAX_ADDRESSES: usize = 16;

#[derive(Debug)]
pub(super) struct NameServiceResolver;

impl Resolver for NameServiceResolver {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let (name, default_port) = match (uri.host(), uri.scheme_str()) {
            (Some(name), Some("http")) => (name.to_owned(), 80),
            (Some(name), Some("https")) => (name.to_owned(), 443),
            // This reports what is wrong with the URL.
            _ => return DefaultResolver::default().resolve(uri, config, timeout),
        };
        let port = uri.port_u16().unwrap_or(default_port);
        // A lookup cannot be cancelled, so after a timeout it finishes in the background.
        let (sender, receiver) = std::sync::mpsc::channel();
        std::thread::spawn(move || sender.send(resolve_host(&name, port)).is_ok());
        let found =
            receiver.recv_timeout(*timeout.after).map_err(|_| Error::Timeout(timeout.reason))??;
        let mut addresses = self.empty();
        found.into_iter().take(MAX_ADDRESSES).for_each(|address| addresses.push(address));
        if addresses.is_empty() { Err(Error::HostNotFound) } else { Ok(addresses) }
    }
}

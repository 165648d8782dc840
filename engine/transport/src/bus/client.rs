//! The NATS connection, and the permissions that it needs.

use super::keys::BusFolder;
use async_nats::{Client, ConnectErrorKind, ConnectOptions, ServerAddr};
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Kind, Result};
use percent_encoding::percent_decode_str;
use std::time::Duration;

/// The bus's servers, and the directory with its keys.
#[derive(Debug, Clone)]
pub struct BusAddress {
    /// `nats://HOST:PORT` or `tls://…`. Separate a cluster's servers with commas.
    pub servers: String,
    /// The key directory. It may also contain NATS credentials as `credentials` and a CA
    /// certificate as `ca.pem`.
    pub folder: BusFolder,
}

impl BusAddress {
    /// Connects to NATS with `name` as the client name, using the key directory's credentials and
    /// certificate and any login in the URL.
    /// The future is boxed so that the NATS client is compiled only in this crate.
    pub(super) fn connect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Client>> {
        Box::pin(self.log_in(name))
    }

    async fn log_in(&self, name: &str) -> Result<Client> {
        let refuse = |summary: String, why: String| {
            Box::new(Diagnostic::new(Kind::System, summary).note(why))
        };
        let shown = self.urls_without_credentials();
        tracing::debug!(servers = shown, "connecting to the bus");
        let mut options =
            ConnectOptions::new().name(name).connection_timeout(Duration::from_secs(10));
        let credentials = self.folder.file("credentials");
        if credentials.exists() {
            let read = options.credentials_file(&credentials).await;
            options = read.map_err(|e| {
                refuse(
                    format!("{} contains no NATS credentials", credentials.display()),
                    e.to_string(),
                )
            })?;
        }
        match self.credentials_from_url() {
            Some((user, Some(password))) => options = options.user_and_password(user, password),
            Some((token, None)) => options = options.token(token),
            None => {}
        }
        let certificate = self.folder.file("ca.pem");
        if certificate.exists() {
            options = options.add_root_certificates(certificate);
        }
        let servers: Vec<String> = self
            .servers
            .split(',')
            .map(|server| server.trim().to_owned())
            .filter(|server| !server.is_empty())
            .collect();
        options.connect(servers).await.map_err(|e| {
            let error = refuse(format!("the bus at {shown} cannot be used"), e.to_string());
            Box::new(match e.kind() {
                ConnectErrorKind::ServerParse => {
                    error.hint("write it as `nats://bus.example.org:4222`")
                }
                ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation => {
                    error.hint(format!(
                        "put NATS' credentials into {}, or a user name and password into the URL",
                        credentials.display()
                    ))
                }
                _ => error.hint("is a NATS server there?"),
            })
        })
    }

    /// Returns the user name and password, or the token, from the server URL. async-nats ignores
    /// both.
    fn credentials_from_url(&self) -> Option<(String, Option<String>)> {
        let plain = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        self.servers.split(',').find_map(|server| {
            let server: ServerAddr = server.trim().parse().ok()?;
            Some((plain(server.username()?), server.password().map(plain)))
        })
    }

    /// Returns the server URLs without credentials.
    fn urls_without_credentials(&self) -> String {
        let without = |server: &str| match (server.split_once("://"), server.rsplit_once('@')) {
            (Some((scheme, _)), Some((_, rest))) => format!("{scheme}://{rest}"),
            (None, Some((_, rest))) => rest.to_owned(),
            _ => server.to_owned(),
        };
        self.servers.split(',').map(|server| without(server.trim())).collect::<Vec<_>>().join(", ")
    }
}

/// Returns a sample `authorization` block for nats-server with the least permissions that
/// controllers and workers need.
pub fn permissions() -> &'static str {
    "\
# For the configuration of nats-server. Replace the passwords, or use NKeys or accounts.
authorization {
  users = [
    {
      user: controller, password: CHANGE-ME
      permissions: {
        publish: [
          \"engine.workers\", \"engine.worker.*\", \"engine.tunnel.*.in\"
          # Only for controllers that take over each other's runs. JetStream must be enabled.
          \"$KV.engine-runs.*\", \"$JS.API.INFO\", \"$JS.API.STREAM.INFO.KV_engine-runs\"
          \"$JS.API.STREAM.CREATE.KV_engine-runs\", \"$JS.API.DIRECT.GET.KV_engine-runs.>\"
        ]
        subscribe: [\"_INBOX.>\", \"engine.tunnel.*.out\"]
      }
    }
    {
      # One for each worker and each host: NAME is its own, with %2E for each dot.
      user: NAME, password: CHANGE-ME
      permissions: {
        publish: [\"_INBOX.>\", \"engine.tunnel.*.out\"]
        subscribe: [\"engine.workers\", \"engine.worker.NAME\", \"engine.tunnel.*.in\"]
      }
    }
  ]
}
"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_credentials_are_parsed_and_hidden() {
        let address =
            |servers: &str| BusAddress { servers: servers.into(), folder: BusFolder::new(None) };
        let shown = |servers: &str| address(servers).urls_without_credentials();
        let pair = |user: &str, password: Option<&str>| {
            Some((user.to_owned(), password.map(str::to_owned)))
        };
        assert_eq!(
            address("nats://a:4222, tls://me:s%40cret@b").credentials_from_url(),
            pair("me", Some("s@cret"))
        );
        assert_eq!(address("s3cret@a").credentials_from_url(), pair("s3cret", None));
        assert_eq!(address("a:4222,b").credentials_from_url(), None);
        assert_eq!(shown("nats://me:s3cret@a:4222, tls://b"), "nats://a:4222, tls://b");
        assert_eq!(shown("s3cret@a:4222"), "a:4222");
    }
}

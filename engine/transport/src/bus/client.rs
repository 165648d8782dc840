//! The NATS connection, and the permissions that it needs.

use super::credentials::{self, Login};
use super::keys::BusDirectory;
use super::tunnel::MAX_CHUNK_BYTES;
use async_nats::{Client, ConnectErrorKind, ConnectOptions};
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Kind, Result};
use std::time::Duration;

/// The oldest NATS version that reports a missing subscriber, which tunnels need to detect a dead
/// peer.
const MIN_SERVER_VERSION: (i64, i64) = (2, 2);
/// The size of the largest packet of stream data.
const MAX_PACKET_BYTES: usize = MAX_CHUNK_BYTES + 1000;

/// The bus's servers, and the directory with its keys.
#[derive(Debug, Clone)]
pub struct BusAddress {
    /// `nats://HOST:PORT` or `tls://…`. Separate a cluster's servers with commas.
    pub servers: String,
    /// The key directory. It may also contain NATS credentials and certificates.
    pub folder: BusDirectory,
}

impl BusAddress {
    /// Connects to NATS with `name` as the client name, using the key directory's credentials and
    /// certificate and any login in the URL.
    /// The future is boxed so that the NATS client is compiled only in this crate.
    pub(super) fn connect<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Client>> {
        Box::pin(self.log_in(name))
    }

    async fn log_in(&self, name: &str) -> Result<Client> {
        let system_error = |summary: String, why: String| {
            Box::new(Diagnostic::new(Kind::System, summary).note(why))
        };
        let display_urls = self.urls_without_credentials();
        tracing::debug!(servers = display_urls, "connecting to the bus");
        let options = ConnectOptions::new().name(name).connection_timeout(Duration::from_secs(10));
        let options = credentials::configure(options, &self.folder, self.credentials_from_url())?;
        let servers: Vec<String> = self
            .servers
            .split(',')
            .map(|server| server.trim().to_owned())
            .filter(|server| !server.is_empty())
            .collect();
        let client = options.connect(servers).await.map_err(|e| {
            let error = system_error(format!("the message bus at {display_urls} cannot be used"), e.to_string());
            Box::new(match e.kind() {
                ConnectErrorKind::ServerParse => {
                    error.hint("write it as `nats://bus.example.org:4222`")
                }
                ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation => {
                    error.hint(format!(
                        "put the NATS credentials into the file `login`, `nkey` or `credentials` in {}",
                        self.folder.path().display()
                    ))
                }
                ConnectErrorKind::Tls => error.hint(format!(
                    "check `ca.pem`, `client.pem` and `client-key.pem` in {}",
                    self.folder.path().display()
                )),
                _ => error.hint("check that a NATS server is listening at that address"),
            })
        })?;
        let unusable_error = |why: String| {
            system_error(format!("the message bus at {display_urls} cannot be used"), why)
        };
        require_version(&client, MIN_SERVER_VERSION).map_err(unusable_error)?;
        let max_payload = client.server_info().max_payload;
        if max_payload < MAX_PACKET_BYTES {
            return Err(unusable_error(format!(
                "its `max_payload` is {max_payload} bytes, but at least {MAX_PACKET_BYTES} are needed"
            )));
        }
        Ok(client)
    }

    /// Returns the user name and password, or the token, from the server URL.
    fn credentials_from_url(&self) -> Option<Login> {
        credentials::login_in_urls(&self.servers)
    }

    /// Returns the server URLs without credentials.
    fn urls_without_credentials(&self) -> String {
        credentials::without_credentials(&self.servers).join(", ")
    }
}

/// Fails with the reason if the server is older than this major and minor version.
pub(super) fn require_version(client: &Client, (major, minor): (i64, i64)) -> Result<(), String> {
    if client.is_server_compatible(major, minor, 0) {
        return Ok(());
    }
    let version = client.server_info().version;
    Err(format!("the server is NATS {version}, but {major}.{minor} or newer is needed"))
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
          \"engine.worker.*\", \"engine.tunnel.*.in\"
          # Only for controllers that take over each other's runs. JetStream must be enabled.
          \"$KV.engine-runs.*\", \"$JS.API.INFO\", \"$JS.API.STREAM.INFO.KV_engine-runs\"
          \"$JS.API.STREAM.CREATE.KV_engine-runs\", \"$JS.API.DIRECT.GET.KV_engine-runs.>\"
        ]
        subscribe: [\"_INBOX.>\", \"engine.tunnel.*.out\"]
      }
    }
    {
      # One for each worker and each host: NAME is its own, with %2E for each dot.
      # Enroll each host with its own login. A login that hosts share needs * in place of their name.
      user: NAME, password: CHANGE-ME
      permissions: {
        publish: [\"_INBOX.>\", \"engine.tunnel.*.out\"]
        subscribe: [\"engine.worker.NAME\", \"engine.tunnel.NAME.in\"]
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
            |servers: &str| BusAddress { servers: servers.into(), folder: BusDirectory::new(None) };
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

    /// Connects to a server that introduces itself with this version and limit.
    async fn connect_to(version: &str, max_payload: usize) -> Result<()> {
        use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let servers = listener.local_addr().unwrap().to_string();
        let info = format!("INFO {{\"version\":\"{version}\",\"max_payload\":{max_payload}}}\r\n");
        tokio::spawn(async move {
            let (from, mut to) = listener.accept().await.unwrap().0.into_split();
            to.write_all(info.as_bytes()).await.unwrap();
            let mut lines = BufReader::new(from).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                if line == "PING" {
                    to.write_all(b"PONG\r\n").await.unwrap();
                }
            }
        });
        let directory = tempfile::tempdir().unwrap();
        let directory = BusDirectory::new(Some(directory.path().to_owned()));
        let address = BusAddress { servers, folder: directory };
        address.connect("test").await.map(drop)
    }

    #[tokio::test]
    async fn unsuitable_servers_are_refused_at_connect_time() {
        connect_to("2.2.0", 1 << 16).await.unwrap();
        let old = connect_to("2.1.9", 1 << 20).await.unwrap_err();
        assert_eq!(old.notes, ["the server is NATS 2.1.9, but 2.2 or newer is needed"]);
        let small = connect_to("2.10.0", 1 << 15).await.unwrap_err();
        assert!(small.notes[0].contains("`max_payload` is 32768 bytes"), "{small:?}");
    }
}

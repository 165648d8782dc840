//! Opens a direct connection with the same login as the command-line client, whose output lacks the
//! types of columns.

use super::option_file::{self, Options};
use super::wire::{Connection, Credentials, Error, Stream};
use crate::mysql::{Client, Table};
use host::clients::http::{Request, tls_handshake};
use host::{Command, Host};
use protocol::name_service::resolve_host;
use protocol::outcome::ModuleError;
use rustix::net::sockopt::{Timeout, set_socket_timeout};
use std::io;
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

/// Identifies the server and the account.
const IDENTITY_QUERY: &str =
    "SELECT CONCAT_WS(' ', HEX(CURRENT_USER()), HEX(@@hostname), @@port, HEX(@@datadir)) AS id";
const DEFAULT_PORT: u16 = 3306;

/// The options that a direct connection honours, or that do not affect the session. Any other one
/// may restrict the connection, so it requires the client.
const SUPPORTED_OPTIONS: &str = "user password host port socket protocol database connect-timeout \
    ssl ssl-mode ssl-ca ssl-cert ssl-key ssl-verify-server-cert get-server-public-key server-public-key-path \
    default-character-set character-sets-dir max-allowed-packet local-infile compress auto-rehash \
    prompt pager beep show-warnings comments force reconnect sigint-ignore binary-as-hex";

/// The client's session, as the server describes it.
pub(super) struct ClientSession {
    identity: String,
    user: String,
    server_socket: String,
    collation: String,
    uses_tls: bool,
    pub(super) has_backslash_escapes: bool,
}

impl ClientSession {
    pub(super) fn read(client: &Client, host: &mut Host) -> Result<ClientSession, ModuleError> {
        let sql = format!(
            "{IDENTITY_QUERY}, USER(), @@socket, @@collation_connection, @@sql_mode;\n\
             SHOW SESSION STATUS LIKE 'Ssl_cipher';"
        );
        let tables: Vec<Table> = client.query_tables(&sql, host)?;
        let cell = |table: usize, column: usize| {
            let row = tables.get(table).and_then(|table| table.rows.first());
            row.and_then(|row| row.get(column)?.1.as_deref())
        };
        let text = |column| cell(0, column).unwrap_or_default();
        Ok(ClientSession {
            identity: text(0).into(),
            user: text(1).rsplit_once('@').map_or(text(1), |(user, _)| user).into(),
            server_socket: text(2).into(),
            collation: text(3).into(),
            uses_tls: cell(1, 1) != Some(""),
            has_backslash_escapes: !text(4).contains("NO_BACKSLASH_ESCAPES"),
        })
    }
}

/// A connection whose waiting time can be limited.
pub(super) struct DirectConnection {
    pub(super) connection: Connection,
    socket: OwnedFd,
}

impl DirectConnection {
    /// Connects, and checks that the server and account are those of `session`.
    pub(super) fn open(
        client: &Client,
        session: &ClientSession,
        database: Option<&str>,
        host: &mut Host,
    ) -> Result<DirectConnection, Error> {
        let options = read_options(client, host)?;
        let option = |name: &str| options.get(name).map(String::as_str);
        let server = option("host").filter(|name| !name.is_empty()).unwrap_or("localhost");
        let seconds = option("connect-timeout")
            .and_then(|text| text.parse().ok())
            .filter(|seconds| *seconds > 0);
        let timeout = seconds.map(Duration::from_secs).into_iter().chain(host.time_left()).min();
        let uses_tcp = option("protocol")
            .map_or(server != "localhost", |name| name.eq_ignore_ascii_case("tcp"));
        let (is_local, socket, stream): (bool, OwnedFd, Box<dyn Stream>) = if uses_tcp {
            let port =
                option("port").map_or(Ok(DEFAULT_PORT), str::parse).map_err(io::Error::other)?;
            let stream = connect_tcp(server, port, timeout)?;
            (stream.peer_addr()?.ip().is_loopback(), stream.try_clone()?.into(), Box::new(stream))
        } else {
            let stream = UnixStream::connect(option("socket").unwrap_or(&session.server_socket))?;
            (true, stream.try_clone()?.into(), Box::new(stream))
        };
        set_timeout(&socket, timeout)?;
        let mode = option("ssl-mode").unwrap_or_default().to_uppercase();
        let requires_verification = option("ssl-ca").is_some() || mode.starts_with("VERIFY");
        // Behind a proxy, the server describes the proxy's connection instead of the client's.
        let uses_tls = session.uses_tls
            || !is_local
                && (requires_verification || mode == "REQUIRED" || option("ssl").is_some());
        let start_tls = uses_tls.then_some(|stream: Box<dyn Stream>| {
            let request = Request {
                validate_certs: requires_verification || !is_local && verifies_server(client, host),
                ca_path: option("ssl-ca").map(PathBuf::from),
                client_certificate: option("ssl-cert")
                    .map(|path| (path.into(), option("ssl-key").map(PathBuf::from))),
                ..Request::get("")
            };
            let stream = tls_handshake(&request, server, stream).map_err(io::Error::other)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        });
        let credentials = Credentials {
            user: option("user").unwrap_or(&session.user),
            password: option("password").unwrap_or_default(),
            database: database.or(option("database")).unwrap_or_default(),
        };
        let mut connection = Connection::open(stream, &credentials, start_tls)?;
        let rows = connection.query(IDENTITY_QUERY)?.tables.concat();
        if rows.first().and_then(|row| row.get("id")?.as_str()) != Some(&session.identity) {
            connection.close();
            return Err(Error::Unsupported("this server or account".into()));
        }
        let collation = crate::mysql::quote_literal(&session.collation);
        connection.query(&format!("SET NAMES utf8mb4; SET collation_connection={collation}"))?;
        Ok(DirectConnection { connection, socket })
    }

    pub(super) fn set_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        set_timeout(&self.socket, timeout)
    }
}

/// Returns the client's options, with their defaults from the environment.
fn read_options(client: &Client, host: &mut Host) -> Result<Options, Error> {
    let mut options = option_file::parse(&client.option_file_content)?;
    let is_supported = |name: &str| {
        let negated =
            ["skip-", "disable-", "no-"].into_iter().find_map(|prefix| name.strip_prefix(prefix));
        SUPPORTED_OPTIONS.split(' ').any(|option| option == negated.unwrap_or(name))
    };
    if let Some(name) = options.keys().find(|name| !is_supported(name)) {
        return Err(Error::Unsupported(format!("the option {name}")));
    }
    // This encrypted file overrides the others, and may name another server.
    if client.program == "mysql" && crate::mysql::is_file(&host.expand_home("~/.mylogin.cnf")) {
        return Err(Error::Unsupported("~/.mylogin.cnf".into()));
    }
    for (name, variable) in [
        ("host", "MYSQL_HOST"),
        ("port", "MYSQL_TCP_PORT"),
        ("socket", "MYSQL_UNIX_PORT"),
        ("password", "MYSQL_PWD"),
    ] {
        if let Some(value) = host.env_var(variable) {
            options.entry(name.into()).or_insert(value);
        }
    }
    Ok(options)
}

/// Returns true if the client verifies certificates, or if that is unknown. The default depends on
/// its version.
fn verifies_server(client: &Client, host: &mut Host) -> bool {
    let help = client.with_option_file(host, |host, file| {
        let defaults = format!("--defaults-file={}", file.display());
        host.query(&Command::new([client.program, &defaults, "--help"]))?
            .require_success("cannot list the client's options")
    });
    let is_enabled = |line: &str| line.split_whitespace().eq(["ssl-verify-server-cert", "TRUE"]);
    help.ok().is_none_or(|output| output.stdout_text().lines().any(is_enabled))
}

fn connect_tcp(server: &str, port: u16, timeout: Option<Duration>) -> io::Result<TcpStream> {
    let mut result = Err(io::Error::other("the host name could not be resolved"));
    for address in resolve_host(server, port)? {
        result = result.or_else(|_| match timeout {
            Some(timeout) => TcpStream::connect_timeout(&address, timeout),
            None => TcpStream::connect(address),
        });
    }
    let stream = result?;
    rustix::net::sockopt::set_socket_keepalive(&stream, true)?;
    Ok(stream)
}

fn set_timeout(socket: &OwnedFd, timeout: Option<Duration>) -> io::Result<()> {
    if timeout == Some(Duration::ZERO) {
        return Err(io::ErrorKind::TimedOut.into());
    }
    set_socket_timeout(socket, Timeout::Recv, timeout)?;
    Ok(set_socket_timeout(socket, Timeout::Send, timeout)?)
}

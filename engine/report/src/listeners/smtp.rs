//! Sends email by SMTP (RFC 5321), over TLS if the server supports it (RFC 3207).

use super::DELIVERY_TIMEOUT;
use host::clients::http::{Request, verify_certificate_chain};
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{CertificateStore, SmtpConnection, TlsParameters};
use lettre::transport::smtp::commands::{Auth, Data};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::response::{Response, Severity};
use std::error::Error;

/// The port for implicit TLS (RFC 8314).
const IMPLICIT_TLS_PORT: u16 = 465;

/// Credentials for a mail server.
#[derive(Clone)]
pub struct Login {
    /// The user name.
    pub user: String,
    /// The password, which is sent only over TLS.
    pub password: String,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.user)
    }
}

/// Sends a complete message by SMTP, over TLS on port 465 and with STARTTLS where offered.
///
/// # Errors
/// The connection fails, the server refuses, or a login is given but the server offers no TLS.
pub(super) fn send(
    server: &str,
    port: u16,
    login: Option<&Login>,
    from: &str,
    to: &[&str],
    text: &str,
) -> Result<(), String> {
    let tls_options = Request::get(&format!("https://{server}/"));
    let connection = if login.is_some() || port == IMPLICIT_TLS_PORT {
        connect(server, port, &tls_options)
    } else {
        connect_opportunistically(server, port)
    };
    connection
        .and_then(|connection| deliver(connection, login, from, to, text))
        .map_err(|error| format!("{server}:{port}: {error}"))
}

/// Connects with STARTTLS, falling back to plain text. The certificate is not verified: local
/// servers often use self-signed ones, and the alternative is no encryption at all (RFC 7435).
fn connect_opportunistically(server: &str, port: u16) -> Result<SmtpConnection, Box<dyn Error>> {
    let (tls, client) = (unverified_tls(server)?, client_id());
    let connect_plaintext =
        || SmtpConnection::connect((server, port), Some(DELIVERY_TIMEOUT), &client, None, None);
    let mut connection = connect_plaintext()?;
    if connection.can_starttls() && connection.starttls(&tls, &client).is_err() {
        connection = connect_plaintext()?;
    }
    Ok(connection)
}

/// Returns TLS parameters that check only the handshake's signature.
fn unverified_tls(server: &str) -> Result<TlsParameters, Box<dyn Error>> {
    Ok(TlsParameters::builder(server.to_owned())
        .certificate_store(CertificateStore::None)
        .dangerous_accept_invalid_certs(true)
        .dangerous_accept_invalid_hostnames(true)
        .build()?)
}

/// Connects to a server. If it supports TLS, the connection is encrypted and the server's
/// certificate is verified with `tls_options`.
fn connect(
    server: &str,
    port: u16,
    tls_options: &Request,
) -> Result<SmtpConnection, Box<dyn Error>> {
    // lettre accepts no custom verifier, and its own rejects a trusted certificate made with
    // `openssl req -x509`. So it only checks the handshake's signature, and the certificate is
    // verified below, when nothing but `EHLO` has been sent.
    let tls = unverified_tls(server)?;
    let client = client_id();
    let implicit_tls = (port == IMPLICIT_TLS_PORT).then_some(&tls);
    let mut connection = SmtpConnection::connect(
        (server, port),
        Some(DELIVERY_TIMEOUT),
        &client,
        implicit_tls,
        None,
    )?;
    if connection.can_starttls() {
        connection.starttls(&tls, &client)?;
    }
    if connection.is_encrypted() {
        verify_certificate_chain(tls_options, server, &connection.certificate_chain()?)?;
    }
    Ok(connection)
}

/// Returns the name for `EHLO`: this machine's host name if it is valid, or else `localhost`.
fn client_id() -> ClientId {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let is_valid = !name.is_empty()
        && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-'));
    ClientId::Domain(if is_valid { name } else { "localhost".into() })
}

/// Authenticates if a login is given, sends the envelope and the message, and quits.
fn deliver(
    mut connection: SmtpConnection,
    login: Option<&Login>,
    from: &str,
    to: &[&str],
    text: &str,
) -> Result<(), Box<dyn Error>> {
    let require_success = |reply: Response| require_severity(&reply, Severity::PositiveCompletion);
    if let Some(Login { user, password }) = login {
        if !connection.is_encrypted() {
            return Err("the server does not support TLS, so the password was not sent".into());
        }
        let credentials = Credentials::new(user.clone(), password.clone());
        let server = connection.server_info();
        // Microsoft's servers offer only `LOGIN`.
        let needs_login = server.supports_auth_mechanism(Mechanism::Login)
            && !server.supports_auth_mechanism(Mechanism::Plain);
        require_success(if needs_login {
            connection.auth(&[Mechanism::Login], &credentials)?
        } else {
            connection.command(Auth::new(Mechanism::Plain, credentials, None)?)?
        })?;
    }
    // lettre's `Envelope` rejects addresses without a domain, such as the default recipient `root`.
    require_success(connection.command(format!("MAIL FROM:<{from}>\r\n"))?)?;
    for recipient in to {
        require_success(connection.command(format!("RCPT TO:<{recipient}>\r\n"))?)?;
    }
    require_severity(&connection.command(Data)?, Severity::PositiveIntermediate)?;
    require_success(connection.message(text.as_bytes())?)?;
    // The server has accepted the message, so the reply to `QUIT` does not matter.
    let _ = connection.quit();
    Ok(())
}

/// Fails with the reply's code and text unless it has the `expected` severity.
fn require_severity(reply: &Response, expected: Severity) -> Result<(), String> {
    if reply.code().severity == expected {
        return Ok(());
    }
    Err(format!("{} {}", reply.code(), reply.message().collect::<Vec<_>>().join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair};
    use rustls::pki_types::PrivateKeyDer;
    use rustls::{ServerConfig, ServerConnection, StreamOwned};
    use std::io::{BufRead, BufReader, Read, Write};
    use std::net::TcpListener;
    use std::sync::Arc;

    const BOTH: &str = "AUTH LOGIN PLAIN";

    /// Creates a self-signed CA certificate, as `openssl req -x509` does.
    fn self_signed(name: &str) -> (Certificate, KeyPair) {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        (params.self_signed(&key).unwrap(), key)
    }

    /// Answers commands until `STARTTLS` or the end of the stream, and returns the lines received.
    fn serve(stream: impl Read + Write, extension: &str) -> Vec<String> {
        let greeting = format!("250-mail\r\n250 {extension}\r\n");
        let mut stream = BufReader::new(stream);
        let (mut received, mut in_message) = (Vec::new(), false);
        loop {
            let mut line = String::new();
            if !matches!(stream.read_line(&mut line), Ok(1..)) {
                return received;
            }
            let line = line.trim_end();
            let reply = match line {
                "DATA" => "354 continue\r\n",
                "STARTTLS" => "220 ready\r\n",
                _ if in_message && line != "." => "",
                _ if line.starts_with("EHLO") => greeting.as_str(),
                "AUTH LOGIN" => "334 VXNlcm5hbWU6\r\n",
                "dQ==" => "334 UGFzc3dvcmQ6\r\n",
                _ => "250 ok\r\n",
            };
            in_message = line == "DATA" || (in_message && line != ".");
            stream.get_mut().write_all(reply.as_bytes()).unwrap();
            stream.get_mut().flush().unwrap();
            if line == "STARTTLS" {
                return received;
            }
            received.push(line.to_owned());
        }
    }

    /// Starts a server that offers STARTTLS if it has a certificate, and then `extension`. Returns
    /// its port, and a thread that returns the lines of the last session.
    fn start_server(
        own: Option<&(Certificate, KeyPair)>,
        extension: &'static str,
    ) -> (u16, std::thread::JoinHandle<Vec<String>>) {
        let config = own.map(|(certificate, key)| {
            #[expect(deprecated, reason = "the client uses ring too")]
            let provider = rustls::crypto::ring::default_provider();
            ServerConfig::builder_with_provider(Arc::new(provider))
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_no_client_auth()
                .with_single_cert(
                    vec![certificate.der().clone()],
                    PrivateKeyDer::Pkcs8(key.serialize_der().into()),
                )
                .unwrap()
        });
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            stream.write_all(b"220 ready\r\n").unwrap();
            let received =
                serve(&mut stream, if config.is_some() { "STARTTLS" } else { extension });
            let Some(config) = config else { return received };
            let session = ServerConnection::new(Arc::new(config)).unwrap();
            serve(StreamOwned::new(session, stream), extension)
        });
        (port, server)
    }

    /// Sends a message with a login. Returns whether that succeeded, and the lines after the last
    /// `EHLO` that the server received.
    fn send_with_login(
        own: Option<&(Certificate, KeyPair)>,
        trusted: &Certificate,
        extension: &'static str,
    ) -> (bool, Vec<String>) {
        let (port, server) = start_server(own, extension);
        let ca_file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(ca_file.path(), trusted.pem()).unwrap();
        let mut tls_options = Request::get("https://127.0.0.1/");
        tls_options.ca_path = Some(ca_file.path().to_owned());
        let login = Login { user: "u".into(), password: "p".into() };
        let result = connect("127.0.0.1", port, &tls_options).and_then(|connection| {
            deliver(connection, Some(&login), "a@example.org", &["root"], "x\r\n")
        });
        (result.is_ok(), server.join().unwrap().split_off(1))
    }

    #[test]
    fn credentials_are_sent_only_to_a_trusted_server() {
        let (own, other) = (self_signed("127.0.0.1"), self_signed("mail.example.org"));
        let (is_sent, received) = send_with_login(Some(&own), &own.0, BOTH);
        assert!(is_sent, "{received:?}");
        assert_eq!(
            received[..3],
            ["AUTH PLAIN AHUAcA==", "MAIL FROM:<a@example.org>", "RCPT TO:<root>"]
        );
        let refused = (false, Vec::<String>::new());
        assert_eq!(
            send_with_login(Some(&own), &other.0, BOTH),
            refused,
            "an untrusted certificate"
        );
        assert_eq!(send_with_login(Some(&other), &other.0, BOTH), refused, "a wrong name");
        assert_eq!(send_with_login(None, &own.0, BOTH), refused, "no TLS");
    }

    #[test]
    fn auth_login_is_used_if_plain_is_not_offered() {
        let own = self_signed("127.0.0.1");
        let (is_sent, received) = send_with_login(Some(&own), &own.0, "AUTH LOGIN XOAUTH2");
        assert!(is_sent, "{received:?}");
        assert_eq!(received[..3], ["AUTH LOGIN", "dQ==", "cA=="]);
    }

    #[test]
    fn any_certificate_is_accepted_without_a_login() {
        let (port, server) = start_server(Some(&self_signed("mail.example.org")), BOTH);
        send("127.0.0.1", port, None, "a@example.org", &["root"], "x\r\n").unwrap();
        assert_eq!(server.join().unwrap()[1], "MAIL FROM:<a@example.org>");
    }

    #[test]
    fn emails_are_delivered() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a client");
            let mut lines = BufReader::new(stream.try_clone().expect("the same")).lines();
            let mut received = Vec::new();
            stream.write_all(b"220-here\r\n220 ready\r\n").expect("sent");
            while let Some(Ok(line)) = lines.next() {
                let in_message = received.last().is_some_and(|last: &String| last != ".")
                    && received.contains(&"DATA".to_owned())
                    && !received.contains(&".".to_owned());
                let answer: &[u8] = match line.as_str() {
                    "DATA" => b"354 go on\r\n",
                    _ if in_message && line != "." => b"",
                    _ => b"250 yes\r\n",
                };
                received.push(line);
                stream.write_all(answer).expect("sent");
            }
            received
        });
        send(
            "127.0.0.1",
            port,
            None,
            "a@example.org",
            &["b@example.org"],
            "Subject: x\r\n\r\n.hidden\r\n",
        )
        .expect("it is taken");
        let received = server.join().expect("it ends");
        assert_eq!(
            received[1..],
            [
                "MAIL FROM:<a@example.org>",
                "RCPT TO:<b@example.org>",
                "DATA",
                "Subject: x",
                "",
                "..hidden",
                ".",
                "QUIT"
            ]
        );
    }
}

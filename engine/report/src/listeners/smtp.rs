//! Sends email by SMTP (RFC 5321), over TLS if the server supports it (RFC 3207).

use super::PATIENCE;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use host::clients::http::{Request, secured};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

/// The port for implicit TLS (RFC 8314).
const IMPLICIT_TLS_PORT: u16 = 465;

/// Credentials for a mail server.
#[derive(Clone)]
pub struct Login {
    pub user: String,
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
    let failed = |error: std::io::Error| format!("{server}:{port}: {error}");
    let mut addresses = (server, port).to_socket_addrs().map_err(failed)?;
    let stream = addresses.find_map(|address| TcpStream::connect_timeout(&address, PATIENCE).ok());
    let stream = stream.ok_or_else(|| format!("{server}:{port} does not answer"))?;
    stream
        .set_read_timeout(Some(PATIENCE))
        .and_then(|()| stream.set_write_timeout(Some(PATIENCE)))
        .map_err(failed)?;
    let request = Request::get(&format!("https://{server}/"));
    if port == IMPLICIT_TLS_PORT {
        let mut mail = SmtpSession(BufReader::new(secured(&request, server, stream)?));
        mail.expect('2')?;
        mail.greet()?;
        return mail.deliver(login, from, to, text);
    }
    let mut mail = SmtpSession(BufReader::new(stream));
    mail.expect('2')?;
    if !mail.greet()?.contains("STARTTLS") {
        if login.is_some() {
            return Err(format!("{server}:{port} offers no TLS: the password is not sent"));
        }
        return mail.deliver(None, from, to, text);
    }
    mail.ask("STARTTLS", '2')?;
    let mut mail = SmtpSession(BufReader::new(secured(&request, server, mail.0.into_inner())?));
    mail.greet()?;
    mail.deliver(login, from, to, text)
}

struct SmtpSession<S>(BufReader<S>);

impl<S: Read + Write> SmtpSession<S> {
    /// Reads one SMTP reply, possibly of several lines. Returns it as `Ok` if its code begins with
    /// the digit `kind`, else as `Err`.
    fn expect(&mut self, kind: char) -> Result<String, String> {
        let mut answer = String::new();
        loop {
            let mut line = String::new();
            // Limit the line length, in case the peer never sends a line ending.
            let read =
                (&mut self.0).take(4096).read_line(&mut line).map_err(|error| error.to_string())?;
            if read == 0 {
                return Err("the mail server ended the conversation".into());
            }
            let is_last = line.as_bytes().get(3) != Some(&b'-') || answer.len() > 1 << 16;
            answer.push_str(&line);
            if is_last {
                return if line.starts_with(kind) {
                    Ok(answer)
                } else {
                    Err(answer.trim().to_owned())
                };
            }
        }
    }

    /// Sends one SMTP command and returns the reply, whose code must begin with the digit `kind`.
    fn ask(&mut self, line: &str, kind: char) -> Result<String, String> {
        let sent = write!(self.0.get_mut(), "{line}\r\n").and_then(|()| self.0.get_mut().flush());
        sent.map_err(|error| error.to_string())?;
        self.expect(kind)
    }

    /// Sends `EHLO` and returns the reply, which lists the server's extensions, in upper case.
    fn greet(&mut self) -> Result<String, String> {
        let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let is_name = !name.is_empty()
            && name
                .chars()
                .all(|letter| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-'));
        let name = if is_name { name } else { "localhost".into() };
        self.ask(&format!("EHLO {name}"), '2').map(|answer| answer.to_uppercase())
    }

    /// Authenticates if a login is given, sends the envelope and the message, and quits.
    fn deliver(
        &mut self,
        login: Option<&Login>,
        from: &str,
        to: &[&str],
        text: &str,
    ) -> Result<(), String> {
        if let Some(Login { user, password }) = login {
            self.ask(
                &format!("AUTH PLAIN {}", STANDARD.encode(format!("\0{user}\0{password}"))),
                '2',
            )?;
        }
        self.ask(&format!("MAIL FROM:<{from}>"), '2')?;
        for one in to {
            self.ask(&format!("RCPT TO:<{one}>"), '2')?;
        }
        self.ask("DATA", '3')?;
        // Dot-stuffing: a line with a single dot would end the message.
        let body: String = text
            .split_inclusive("\r\n")
            .map(|line| if line.starts_with('.') { format!(".{line}") } else { line.to_owned() })
            .collect();
        self.ask(&format!("{body}."), '2')?;
        // The server has accepted the message, so the reply to `QUIT` does not matter.
        let _ = self.ask("QUIT", '2');
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    #[test]
    fn letters_are_handed_over() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a client");
            let mut lines = BufReader::new(stream.try_clone().expect("the same")).lines();
            let mut heard = Vec::new();
            stream.write_all(b"220-here\r\n220 ready\r\n").expect("sent");
            while let Some(Ok(line)) = lines.next() {
                let in_letter = heard.last().is_some_and(|last: &String| last != ".")
                    && heard.contains(&"DATA".to_owned())
                    && !heard.contains(&".".to_owned());
                let answer: &[u8] = match line.as_str() {
                    "DATA" => b"354 go on\r\n",
                    _ if in_letter && line != "." => b"",
                    _ => b"250 yes\r\n",
                };
                heard.push(line);
                stream.write_all(answer).expect("sent");
            }
            heard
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
        let heard = server.join().expect("it ends");
        assert_eq!(
            heard[1..],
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

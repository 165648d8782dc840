//! Tests for `http.rs`.

use super::*;

#[test]
fn certificate_errors_use_openssl_wording() {
    use rustls::CertificateError::{NotValidForNameContext, UnknownIssuer};
    let message = |problem| {
        error_message(std::io::Error::other(rustls::Error::InvalidCertificate(problem)).into())
    };
    let expected = "a.example".try_into().unwrap();
    assert_eq!(
        message(NotValidForNameContext { expected, presented: Vec::new() }),
        "certificate verify failed: Hostname mismatch, certificate is not valid for 'a.example'"
    );
    assert_eq!(
        message(UnknownIssuer),
        "certificate verify failed: unable to get local issuer certificate"
    );
}

/// Starts a server that sends `answers` in order. Returns its URL and a thread that yields each
/// request's `Authorization` header.
fn serve(answers: &'static [&'static str]) -> (String, std::thread::JoinHandle<Vec<String>>) {
    use std::io::{BufRead, BufReader, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/x?y=1", listener.local_addr().unwrap());
    let server = std::thread::spawn(move || {
        let serve_request = |answer: &&str| {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(stream.try_clone().unwrap())
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty());
            let sent = lines
                .filter_map(|line| {
                    line.to_lowercase().strip_prefix("authorization: ").map(str::to_owned)
                })
                .collect();
            stream
                .write_all(
                    format!("HTTP/1.1 {answer}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                        .as_bytes(),
                )
                .unwrap();
            sent
        };
        answers.iter().map(serve_request).collect()
    });
    (url, server)
}

#[test]
fn authentication_follows_the_server_challenge() {
    let login = Some(("me".to_owned(), "secret".to_owned()));
    let get_with_login = |url: &str, eager_login| {
        send_request(&Request {
            use_proxy: false,
            login: login.clone(),
            eager_login,
            ..Request::get(url)
        })
        .unwrap()
    };
    let (url, server) = serve(&[
        "401 No\r\nWWW-Authenticate: Digest realm=\"r\", nonce=\"n\", qop=\"auth\"",
        "200 OK",
    ]);
    assert_eq!(get_with_login(&url, false).status, Some(200));
    let sent = server.join().unwrap();
    assert!(
        sent[0].is_empty() && sent[1].starts_with("digest ") && sent[1].contains("uri=\"/x?y=1\""),
        "{sent:?}"
    );
    let (url, server) = serve(&["401 No\r\nWWW-Authenticate: Basic realm=\"r\"", "200 OK"]);
    assert_eq!(get_with_login(&url, false).status, Some(200));
    assert!(server.join().unwrap()[1].starts_with("basic "));
    let (url, server) = serve(&["401 No\r\nWWW-Authenticate: Basic realm=\"r\""]);
    assert_eq!(get_with_login(&url, true).status, Some(401), "a wrong password is not sent twice");
    assert!(server.join().unwrap()[0].starts_with("basic "));
}

#[test]
fn overloaded_service_is_retried() {
    let final_status = |method: &str, answers: &'static [&'static str]| {
        let (url, server) = serve(answers);
        let request = Request { method: method.into(), use_proxy: false, ..Request::get(&url) };
        let answer = crate::test_support::TestHost::new().host.send_read_only(&request).unwrap();
        assert_eq!(server.join().unwrap().len(), answers.len(), "each is answered once");
        answer.status
    };
    assert_eq!(
        final_status("GET", &["500 Oh", "429 Too Many\r\nRetry-After: 0", "503 Later", "200 OK"]),
        Some(200)
    );
    assert_eq!(
        final_status("POST", &["429 Too Many\r\nRetry-After: 0", "500 Oh"]),
        Some(500),
        "it may have been done"
    );
    assert_eq!(final_status("GET", &["404 No"]), Some(404));
    assert_eq!(
        final_status("PATCH", &["500 Oh", "500 Oh", "500 Oh"]),
        Some(500),
        "that does not pass"
    );
}

#[test]
fn truncated_response_is_an_error() {
    use std::io::{Read, Write};
    for answer in [
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\nhel",
        "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhel",
    ] {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let _ = stream.read(&mut [0; 4096]).unwrap();
            stream.write_all(answer.as_bytes()).unwrap();
        });
        let error = send_request(&Request { use_proxy: false, ..Request::get(&url) })
            .unwrap_err()
            .to_string();
        assert!(
            error.starts_with(&format!("HTTP Error while fetching {url}: Incomplete read, ")),
            "{error}"
        );
        server.join().unwrap();
    }
}

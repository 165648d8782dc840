//! Local mock HTTP services for tests.
#![expect(clippy::unwrap_used, reason = "only tests use it")]

use std::io::{BufRead, BufReader, Read, Write};
use std::sync::{Arc, Mutex};

/// Starts a service that responds with `handler(target, body)`. Returns its URL and a log of the
/// requests it receives.
pub fn serve(
    handler: impl Fn(&str, &str) -> (u16, String) + Send + 'static,
) -> (String, Arc<Mutex<Vec<String>>>) {
    serve_with_headers(move |_, target, body| {
        let (status, text) = handler(target, body);
        (status, String::new(), text)
    })
}

/// Like [`serve`], but `handler` also receives the service's URL as its first argument, and returns
/// additional response headers.
pub fn serve_with_headers(
    handler: impl Fn(&str, &str, &str) -> (u16, String, String) + Send + 'static,
) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let requests = Arc::new(Mutex::new(Vec::new()));
    let (request_log, base_url) = (requests.clone(), url.clone());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut lines = BufReader::new(stream.try_clone().unwrap());
            let (mut first, mut length) = (String::new(), 0);
            lines.read_line(&mut first).unwrap();
            loop {
                let mut line = String::new();
                lines.read_line(&mut line).unwrap();
                if line.trim().is_empty() {
                    break;
                }
                if let Some(number) = line.to_lowercase().strip_prefix("content-length:") {
                    length = number.trim().parse().unwrap();
                }
            }
            let mut body = vec![0; length];
            lines.read_exact(&mut body).unwrap();
            let (target, body) =
                (first.split(' ').nth(1).unwrap_or_default(), String::from_utf8(body).unwrap());
            request_log.lock().unwrap().push(format!("{target} {body}"));
            let (status, headers, text) = handler(&base_url, target, &body);
            let length = text.len();
            let head = format!(
                "HTTP/1.1 {status} Said\r\nContent-Length: {length}\r\nRetry-After: 0\r\n{headers}Connection: close\r\n\r\n"
            );
            stream.write_all(format!("{head}{text}").as_bytes()).unwrap();
        }
    });
    (url, requests)
}

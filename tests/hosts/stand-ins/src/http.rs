//! A minimal HTTP server for stand-ins: one request per connection, with JSON responses.

use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

/// The maximum size of a request, including headers.
const MAX_REQUEST_BYTES: u64 = 1 << 20;

/// An HTTP request.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// `GET`, `POST`, …
    pub method: String,
    /// The path, without the query string.
    pub path: String,
    /// The query string, not decoded.
    pub query: String,
    /// The content type, such as `application/json`.
    pub content_type: String,
    /// The request body.
    pub body: Vec<u8>,
}

/// Serves requests forever. `handler` returns the status and the JSON body.
pub fn serve(
    listener: &TcpListener,
    handler: impl Fn(&Request) -> (u16, Value) + Send + Sync + 'static,
) {
    let handler = Arc::new(handler);
    for stream in listener.incoming().flatten() {
        let handler = Arc::clone(&handler);
        thread::spawn(move || {
            // Ignore errors from clients that disconnect early.
            let _ = handle(stream, &*handler);
        });
    }
}

fn handle(
    mut stream: TcpStream,
    handler: &dyn Fn(&Request) -> (u16, Value),
) -> std::io::Result<()> {
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    let (status, document) = handler(&read(&stream)?);
    let body = format!("{document}\n");
    let head = format!(
        "HTTP/1.1 {status} {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        if status == 200 { "OK" } else { "Refused" },
        body.len()
    );
    stream.write_all(head.as_bytes())?;
    stream.write_all(body.as_bytes())
}

fn read(stream: &TcpStream) -> std::io::Result<Request> {
    let mut reader = BufReader::new(stream.try_clone()?).take(MAX_REQUEST_BYTES);
    let mut request_line = String::new();
    reader.read_line(&mut request_line)?;
    let (mut length, mut content_type, mut header) = (0, String::new(), String::new());
    while reader.read_line(&mut header)? > 2 {
        let (name, value) = header.split_once(':').unwrap_or_default();
        match name.to_ascii_lowercase().as_str() {
            "content-length" => length = value.trim().parse().unwrap_or(0),
            "content-type" => content_type = value.trim().to_owned(),
            _ => {}
        }
        header.clear();
    }
    let mut body = Vec::new();
    reader.take(length).read_to_end(&mut body)?;
    let mut words = request_line.split(' ');
    let method = words.next().unwrap_or("GET").to_owned();
    let target = words.next().unwrap_or("/");
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    Ok(Request { method, path: path.to_owned(), query: query.to_owned(), content_type, body })
}

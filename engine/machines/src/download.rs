//! Downloads images and checksum files.

use crate::error::system_error;
use crate::progress::Progress;
use crate::spec::MIB;
use crate::{interrupt, resources};
use host::clients::http::{self, ConnectionPool, Request, Response, without_credentials};
use language::diagnostic::{Diagnostic, Result};
use std::io::Write;
use std::path::Path;
use std::time::Duration;

/// An image is requested in ranges of this size, so that progress is visible and a broken
/// connection loses only one range.
const RANGE_BYTES: u64 = 8 * MIB;
const MAX_TEXT_BYTES: u64 = 4 * MIB;
const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(1);
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// A server that does not support ranges sends the whole image in one response.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(6 * 3600);

fn request(url: &str) -> Request {
    Request { agent: "engine".to_owned(), use_netrc: true, ..Request::get(url) }
}

fn download_error(url: &str, why: impl Into<String>) -> Box<Diagnostic> {
    Box::new(system_error(format!("cannot download {}", without_credentials(url))).note(why))
}

fn unexpected_status_error(url: &str, response: &Response) -> Box<Diagnostic> {
    let status = response.status.unwrap_or_default();
    download_error(url, format!("the server responded with {status} {}", response.reason))
}

/// Downloads a small text file, such as a list of checksums.
pub(crate) fn text(url: &str) -> Result<String> {
    let response = http::send_request(&Request { limit: MAX_TEXT_BYTES, ..request(url) })
        .map_err(|error| download_error(url, error.to_string()))?;
    if response.status != Some(200) {
        return Err(unexpected_status_error(url, &response));
    }
    Ok(String::from_utf8_lossy(&response.body).into_owned())
}

/// Downloads an image into `file`, which is in `directory`.
pub(crate) fn image(
    url: &str,
    name: &str,
    file: &mut impl Write,
    directory: &Path,
    progress: &Progress,
) -> Result<()> {
    let template = Request {
        timeout: IMAGE_TIMEOUT,
        idle_timeout: IDLE_TIMEOUT,
        decompress: false,
        connections: Some(ConnectionPool::default()),
        ..request(url)
    };
    let mut received = 0;
    loop {
        let range = format!("bytes={received}-{}", received + RANGE_BYTES - 1);
        let headers = vec![("Range".to_owned(), range)];
        let response = send_with_retries(&Request { headers, ..template.clone() })?;
        let length = response.body.len() as u64;
        let total = match response.status {
            Some(200) if received == 0 => length,
            Some(206) => response
                .header("content-range")
                .and_then(|range| total_bytes(&range, received))
                .filter(|_| length > 0)
                .ok_or_else(|| {
                    download_error(url, "the server sent a range that was not requested")
                })?,
            _ => return Err(unexpected_status_error(url, &response)),
        };
        if received == 0 {
            resources::check_disk(directory, total)?;
        }
        file.write_all(&response.body).map_err(|error| download_error(url, error.to_string()))?;
        received += length;
        if received >= total {
            return Ok(());
        }
        progress.set_status(&format!(
            "downloading {name}: {} of {} MiB",
            received / MIB,
            total / MIB
        ));
    }
}

fn send_with_retries(request: &Request) -> Result<Response> {
    let mut attempt = 1;
    loop {
        interrupt::check()?;
        match http::send_request(request) {
            Ok(response) if attempt == ATTEMPTS || response.status < Some(500) => {
                return Ok(response);
            }
            Err(error) if attempt == ATTEMPTS => {
                return Err(download_error(&request.url, error.to_string()));
            }
            _ => std::thread::sleep(RETRY_DELAY),
        }
        attempt += 1;
    }
}

/// Returns the total size in a `Content-Range` header, if the range begins at `start`.
fn total_bytes(content_range: &str, start: u64) -> Option<u64> {
    content_range.strip_prefix(&format!("bytes {start}-"))?.split_once('/')?.1.parse().ok()
}

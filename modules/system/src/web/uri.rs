//! The `uri` module: sends HTTP requests.

use crate::web::download_origin::{self, Digests, Origin};
use crate::web::get_url::{MAX_DOWNLOAD_TIME, file_name, http_date};
use base64::Engine;
use formats::digest;
use host::Host;
use host::clients::http;
use host::clients::http::{RedirectPolicy, Request, Response, without_credentials};
use host::files::content::large_content::{LargeContent, require_size};
use host::files::{Content, DesiredPath, FileKind, encoding};
use host::ledger::{Marker, Recovery};
use protocol::byte_text;
use protocol::outcome::{Failure, FailureCause, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::OUTPUT_LIMIT;
use std::path::PathBuf;
use std::time::{Duration, Instant};

protocol::choices! {
    pub enum BodyFormat {
        Raw = "raw",
        Json = "json",
        FormUrlencoded = "form-urlencoded",
        FormMultipart = "form-multipart",
    }
}

protocol::choices! {
    pub enum Follow { Safe = "safe", All = "all" | "yes" | "true" | "True", None = "none" | "no" | "false" | "False", Urllib2 = "urllib2" }
}

contract::arguments! {
    struct Args {
        /// URL to request.
        url: String,
        /// HTTP method. Methods other than `GET`, `HEAD` and `OPTIONS` are sent only during apply,
        /// so their response is unknown in a plan.
        method: String = "GET".to_string(),
        /// Request body.
        body: Option<Value>,
        /// How to encode `body`.
        body_format: BodyFormat = BodyFormat::Raw,
        /// File to send instead of `body`.
        src: Option<PathBuf>,
        /// Read `src` from the host instead of the controller.
        remote_src: bool = false,
        /// Path to save the response body to.
        dest: Option<PathBuf>,
        /// Return the response body as `content`, even if the request fails.
        return_content: bool = false,
        /// Status codes that are treated as success.
        status_code: Vec<i64> = vec![200],
        /// HTTP headers to send.
        headers: Map = Map::default(),
        /// Seconds to wait for the server to respond.
        timeout: u64 = 30,
        /// Which redirects to follow. `safe` follows them only for `GET` and `HEAD`.
        follow_redirects: Follow = Follow::Safe,
        /// Skip the task if this file exists.
        creates: Option<PathBuf>,
        /// Skip the task if this file does not exist.
        removes: Option<PathBuf>,
        /// Bypass caches by sending `Cache-Control: no-cache`.
        force: bool = false,
        /// User name for HTTP authentication.
        url_username ["user"]: Option<String>,
        /// Password for HTTP authentication.
        url_password ["password"]: Option<String>,
        /// Send the credentials with the first request instead of waiting for a challenge.
        force_basic_auth: bool = false,
        /// Path of a TLS client certificate.
        client_cert: Option<PathBuf>,
        /// Path of the client certificate's key, if it is not in `client_cert`.
        client_key: Option<PathBuf>,
        /// Path of CA certificates to trust instead of the system's.
        ca_path: Option<PathBuf>,
        /// Verify the server's TLS certificate. Disabling this is insecure.
        validate_certs: bool = true,
        /// Use the proxies set in the environment.
        use_proxy: bool = true,
        /// Value of the `User-Agent` header.
        http_agent: String = "ansible-httpget".to_string(),
        /// Decompress a compressed response.
        decompress: bool = true,
        /// Ignored. The built-in TLS client uses its own cipher suites.
        ciphers: Option<Vec<String>> => Ignored,
        /// Use matching credentials from `~/.netrc`, or from the file named by `NETRC`.
        use_netrc: bool = true,
        /// Ignored. Kerberos is not supported.
        use_gssapi: bool = false => Ignored,
        /// Headers to omit when following redirects. `Authorization` and `Cookie` are never sent to
        /// another host, or from `https` to `http`.
        unredirected_headers: Vec<String> = Vec::new(),
        /// Path of a Unix socket to send the request through, instead of connecting to the URL's
        /// host.
        unix_socket: Option<PathBuf>,
        /// Internal: the content of `src`, set by the controller.
        blob as "_blob": Option<String>,
        /// Internal: the file name of `src`, set by the controller.
        source_name as "_source_name": Option<String>,
    } with file attributes
}

contract::module! {
    name: "uri", collection: "ansible.builtin", aliases: [], effects: World, foresight: Reads,
    traits: [
        action_arguments = &[("src", None), ("body_format", Some("form-multipart"))],
        declares_nothing,
        is_health_check,
        only_runs_program,
        plan_has_side_effects,
        reads_controller_files,
        runs_partly_on_controller,
        sends_http_request,
        withheld_arguments = &["body", "headers"],
    ],
    doc: "Sends an HTTP request and returns the response. Read-only requests are also sent during \
          a plan.",
    examples: [r#"{"url": "http://127.0.0.1:1/", "creates": "/etc/passwd"}"#],
}

/// Returns why `creates` or `removes` skips the request, if one does.
fn skip_message(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    for (path, skip_if, reason) in
        [(&args.creates, true, "exists"), (&args.removes, false, "does not exist")]
    {
        if let Some(path) = path
            && host.files().stat_followed(path)?.is_some() == skip_if
        {
            return Ok(Some(format!("skipped, since '{}' {reason}", path.display())));
        }
    }
    Ok(None)
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let started_at = Instant::now();
    let message = skip_message(args, host)?;
    let marker = Marker { creates: args.creates.clone(), removes: args.removes.clone() };
    let only_reads = ["GET", "HEAD"].iter().any(|method| args.method.eq_ignore_ascii_case(method));
    let recovery = if only_reads { Recovery::Finish } else { Recovery::Ask };
    let is_done = host.is_guarded_task_done(marker, message.is_some(), recovery)?;
    if let Some(message) = message.filter(|_| is_done) {
        let mut outcome = Outcome::new()
            .with("stdout_lines", Value::list([Value::str(&message)]))
            .with("stdout", message);
        outcome.skipped = true;
        return Ok(outcome);
    }
    let mut http_request = build_request(args, host)?;
    if let Some(socket) = &args.unix_socket {
        http_request.connections = Some(http::ConnectionPool::through_socket(socket.clone()));
        http_request.use_proxy = false;
    }
    let response = match host.fetch(&http_request) {
        Err(ModuleError::Failed(failure)) if args.status_code.contains(&-1) => {
            let outcome = Outcome { returns: failure.returns, ..Outcome::new() };
            return Ok(outcome
                .with("msg", failure.message)
                .with("url", without_credentials(&args.url))
                .with("redirected", false));
        }
        response => response.map_err(|error| connection_failure(error, args, host))?,
    };
    let outcome = response_outcome(args, host, &response, started_at)?;
    let status = i64::from(response.status.unwrap_or(200));
    if !args.status_code.contains(&status) {
        let wanted: Vec<String> = args.status_code.iter().map(ToString::to_string).collect();
        let message = format!(
            "Status code was {status} and not [{}]: HTTP Error {status}: {}",
            wanted.join(", "),
            response.reason
        );
        return Err(host.defer_failure(
            Failure { returns: outcome.returns, ..Failure::new(message) }.hint(url_hint(args)),
        ));
    }
    let outcome = match status {
        ..300 => outcome.with(
            "msg",
            format!(
                "OK ({} bytes)",
                response.header("content-length").unwrap_or_else(|| "unknown".into())
            ),
        ),
        _ => {
            let body = (!args.return_content)
                .then(|| String::from_utf8_lossy(&response.body).into_owned());
            let outcome = outcome.with("msg", format!("HTTP Error {status}: {}", response.reason));
            if let Some(body) = body { outcome.with("body", body) } else { outcome }
        }
    };
    save_to_dest(args, host, response, outcome)
}

/// Returns a hint with the requested URL, without its password, since the URL may point to a
/// different host than the task's.
fn url_hint(args: &Args) -> String {
    format!("the URL was {}", without_credentials(&args.url))
}

/// Rewrites a connection failure as Ansible's "Status code was -1", adding `url` and `redirected`
/// to its result.
fn connection_failure(error: ModuleError, args: &Args, host: &mut Host) -> ModuleError {
    match error {
        ModuleError::Failed(mut failure) => {
            let wanted: Vec<String> = args.status_code.iter().map(ToString::to_string).collect();
            failure.message =
                format!("Status code was -1 and not [{}]: {}", wanted.join(", "), failure.message);
            if let Some(dead) = host.dead_services_at_url(&args.url) {
                failure.hint = Some((url_hint(args) + &dead.report).into());
                if dead.is_final {
                    failure.cause = Some(FailureCause::DeadService);
                }
            }
            let failure = if args.return_content { failure.with("content", "") } else { *failure };
            let failure =
                if failure.hint.is_some() { failure } else { failure.hint(url_hint(args)) };
            failure.with("url", without_credentials(&args.url)).with("redirected", false).into()
        }
        unknown => unknown,
    }
}

/// Builds the task's HTTP request. The `timeout` argument limits the wait for the server
/// (`idle_timeout`), not the whole transfer.
fn build_request(args: &Args, host: &mut Host) -> Result<Request, ModuleError> {
    let mut headers: Vec<(String, String)> =
        args.headers.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let has_content_type =
        headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let (body, content_type) = match (&args.blob, &args.src) {
        (Some(blob), _) => (Some(host.fetch_content(blob)?.into_vec()), None),
        (None, Some(path)) => {
            let bytes = host.files().read(path)?.ok_or_else(|| {
                ModuleError::failed(format!("Unable to open source file {}", path.display()))
            })?;
            (Some(bytes), None)
        }
        (None, None) => encode_body(args, host)?,
    };
    let content_type = content_type.or_else(|| match args.body_format {
        _ if body.is_none() => None,
        BodyFormat::Json => Some("application/json".into()),
        // The default of Python's `urllib`.
        _ => Some("application/x-www-form-urlencoded".into()),
    });
    if let Some(content_type) = content_type.filter(|_| !has_content_type) {
        headers.push(("Content-Type".into(), content_type));
    }
    if args.force {
        headers.push(("Cache-Control".into(), "no-cache".into()));
    } else if let Some(dest) = &args.dest
        && let Some(stat) =
            host.files().stat_followed(dest)?.filter(|stat| stat.kind == FileKind::File)
        && download_origin::of_file(host, dest, &args.url)? != Origin::Other
    {
        headers.push(("If-Modified-Since".into(), http_date(stat.times.1)));
    }
    let method = args.method.to_uppercase();
    let is_safe_method = matches!(method.as_str(), "GET" | "HEAD");
    let redirects = match args.follow_redirects {
        Follow::None => RedirectPolicy::None,
        Follow::Urllib2 => RedirectPolicy::Plain,
        Follow::Safe if !is_safe_method => RedirectPolicy::None,
        _ => RedirectPolicy::All,
    };
    Ok(Request {
        method,
        headers,
        body,
        timeout: MAX_DOWNLOAD_TIME,
        idle_timeout: Duration::from_secs(args.timeout),
        validate_certs: args.validate_certs,
        use_proxy: args.use_proxy,
        redirects,
        login: args
            .url_username
            .clone()
            .map(|user| (user, args.url_password.clone().unwrap_or_default())),
        eager_login: args.force_basic_auth,
        ca_path: args.ca_path.clone(),
        client_certificate: args
            .client_cert
            .clone()
            .map(|certificate| (certificate, args.client_key.clone())),
        agent: args.http_agent.clone(),
        decompress: args.decompress,
        unredirected: args.unredirected_headers.clone(),
        use_netrc: args.use_netrc,
        ..Request::get(&args.url)
    })
}

/// A request's body and its content type.
type Body = (Option<Vec<u8>>, Option<String>);

/// Encodes `body` according to `body_format`. Returns the bytes and the content type, each if there
/// is one.
fn encode_body(args: &Args, host: &mut Host) -> Result<Body, ModuleError> {
    let Some(body) = &args.body else {
        return Ok((None, None));
    };
    Ok(match (args.body_format, body.reveal()) {
        (BodyFormat::Json, Value::Str(text)) => {
            (Some(text.as_bytes().to_vec()), Some("application/json".into()))
        }
        (BodyFormat::Json, body) => {
            (Some(body.reveal_deep().to_json_text().into_bytes()), Some("application/json".into()))
        }
        (BodyFormat::FormUrlencoded, Value::Str(text)) => {
            (Some(text.as_bytes().to_vec()), Some("application/x-www-form-urlencoded".into()))
        }
        (BodyFormat::FormUrlencoded, body) => (
            Some(encode_urlencoded_form(body)?.into_bytes()),
            Some("application/x-www-form-urlencoded".into()),
        ),
        (BodyFormat::FormMultipart, body) => encode_multipart(body, host)?,
        (BodyFormat::Raw, body @ (Value::Map(_) | Value::List(_))) => {
            (Some(body.reveal_deep().to_json_text().into_bytes()), Some("application/json".into()))
        }
        (BodyFormat::Raw, body) => (Some(byte_text::to_raw_bytes(&body.to_string())), None),
    })
}

/// Encodes a dictionary or a list of pairs as `application/x-www-form-urlencoded`; a list value
/// repeats its name.
fn encode_urlencoded_form(body: &Value) -> Result<String, ModuleError> {
    let invalid_form = || {
        let prefix = "failed to parse body as form_urlencoded: too many values to unpack";
        ModuleError::failed(format!("{prefix}; it must be a dictionary, a list of pairs or text"))
    };
    let mut pairs: Vec<(String, Value)> = Vec::new();
    match body {
        Value::Map(map) => pairs.extend(map.iter().map(|(k, v)| (k.to_string(), v.clone()))),
        Value::List(list) => {
            for item in list.iter() {
                let [name, value] = item.as_list().ok_or_else(invalid_form)? else {
                    return Err(invalid_form());
                };
                pairs.push((name.to_string(), value.clone()));
            }
        }
        _ => return Err(invalid_form()),
    }
    let flat = pairs.iter().flat_map(|(name, value)| match value.reveal() {
        Value::List(values) => values.iter().map(|v| (name, v.to_string())).collect(),
        value => vec![(name, value.to_string())],
    });
    Ok(flat
        .map(|(name, value)| format!("{}={}", form_encode(name), form_encode(&value)))
        .collect::<Vec<_>>()
        .join("&"))
}

/// Percent-encodes text for a form: a space becomes `+`, and all but letters, digits and `_.-~`
/// becomes `%XX`.
fn form_encode(text: &str) -> String {
    formats::percent::encode_form(text.as_bytes())
}

/// Encodes a dictionary as `multipart/form-data`, one part per key.
fn encode_multipart(body: &Value, host: &mut Host) -> Result<Body, ModuleError> {
    let map = body
        .as_map()
        .ok_or_else(|| ModuleError::failed("the `body` of form-multipart must be a dictionary"))?;
    // Derive the boundary from the content, so that identical requests are byte-for-byte equal.
    let digest = digest::hex("sha256", body.to_string().as_bytes()).unwrap_or_default();
    let boundary = format!("{:=<15}{}", "", &digest[..24]);
    let mut out = Vec::new();
    for (name, part) in map {
        let text = |key: &str| {
            part.get(key).filter(|value| !matches!(value, Value::Null)).map(ToString::to_string)
        };
        let sanitize = |text: &str| text.replace(['"', '\r', '\n'], "_");
        let mut head = format!(
            "Content-Type: {}\r\n",
            sanitize(&text("mime_type").unwrap_or_else(|| "text/plain".to_string()))
        );
        head +=
            &format!("Content-Disposition: form-data; name=\"{}\"", sanitize(&name.to_string()));
        let content = match part.reveal() {
            Value::Str(plain) => byte_text::to_raw_bytes(plain),
            Value::Map(_) => {
                let path = text("filename");
                if let Some(path) = &path {
                    head += &format!(
                        "; filename=\"{}\"",
                        sanitize(path.rsplit('/').next().unwrap_or_default())
                    );
                }
                match (text("content"), path) {
                    (Some(content), _) => byte_text::to_raw_bytes(&content),
                    (None, Some(path)) => {
                        let file = read_part_file(part, &path, host)?;
                        let (encoding, file) =
                            encode_part(file, text("multipart_encoding").as_deref());
                        head += &format!("\r\nContent-Transfer-Encoding: {encoding}");
                        file
                    }
                    (None, None) => {
                        return Err(ModuleError::failed(format!(
                            "the part {name} of the form has neither `content` nor `filename`"
                        )));
                    }
                }
            }
            other => {
                let kind = other.type_name();
                let prefix = "failed to parse body as form-multipart: value must be a string, or mapping, cannot be type";
                return Err(ModuleError::failed(format!("{prefix} {kind} ({name})")));
            }
        };
        out.extend_from_slice(format!("--{boundary}\r\n{head}\r\n\r\n").as_bytes());
        out.extend_from_slice(&content);
        out.extend_from_slice(b"\r\n");
    }
    out.extend_from_slice(format!("--{boundary}--\r\n").as_bytes());
    Ok((Some(out), Some(format!("multipart/form-data; boundary=\"{boundary}\""))))
}

/// Reads a form part's file: the controller's copy if one was transferred, otherwise the file on
/// the host.
fn read_part_file(part: &Value, path: &str, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
    match part.get("_blob").map(ToString::to_string) {
        Some(blob) => host.fetch_content(&blob).map(LargeContent::into_vec),
        None => host
            .files()
            .read(path.as_ref())?
            .ok_or_else(|| ModuleError::failed(format!("{path} does not exist"))),
    }
}

/// Encodes a file for a multipart body: Base64, or for `7or8bit` with CR LF line endings. Returns
/// the `Content-Transfer-Encoding` and the bytes.
fn encode_part(file: Vec<u8>, encoding: Option<&str>) -> (&'static str, Vec<u8>) {
    if encoding == Some("7or8bit") {
        let name = if file.is_ascii() { "7bit" } else { "8bit" };
        let mut lines = Vec::with_capacity(file.len());
        for byte in file {
            if byte == b'\n' && lines.last() != Some(&b'\r') {
                lines.push(b'\r');
            }
            lines.push(byte);
        }
        return (name, lines);
    }
    ("base64", base64::engine::general_purpose::STANDARD.encode(file).into_bytes())
}

/// Builds the result that every response gives, successful or not: headers, status, URL, cookies,
/// parsed `json` and, if asked for, `content`.
fn response_outcome(
    args: &Args,
    host: &mut Host,
    response: &Response,
    started_at: Instant,
) -> Result<Outcome, ModuleError> {
    let mut outcome = Outcome::new();
    for (name, _) in &response.headers {
        let value = response.header(name).unwrap_or_default();
        let value = if name == "location" { http::join_url(&response.url, &value) } else { value };
        outcome = outcome.with(&name.replace('-', "_"), value);
    }
    let (media_type, charset) = response.content_type();
    let is_json =
        matches!(&*media_type, "application/json" | "text/json") || media_type.ends_with("+json");
    // A large download is not parsed just because of its type.
    if args.return_content || is_json && response.body.len() <= OUTPUT_LIMIT {
        require_size("the response", response.body.len() as u64, OUTPUT_LIMIT)?;
        // Like the bytes of an unknown character set, invalid ones are kept.
        let text = charset.and_then(|name| encoding::decode(&response.body, &name, host).ok());
        let text = text.unwrap_or_else(|| byte_text::decode_lossless(&response.body));
        if is_json && let Ok(json) = Value::parse_json(&text) {
            outcome = outcome.with("json", json);
        }
        if args.return_content {
            outcome = outcome.with("content", text);
        }
    }
    let requested = without_credentials(args.url.trim());
    let redirected = response.url.trim_end_matches('/') != requested.trim_end_matches('/');
    let jar = &response.cookies;
    let jar_text: Vec<String> = jar.iter().map(|(name, value)| format!("{name}={value}")).collect();
    Ok(outcome
        .with("status", response.status.map(i64::from))
        .with("url", response.url.as_str())
        .with("redirected", redirected)
        .with("cookies", Value::map(jar.iter().map(|(name, value)| (name, Value::str(value)))))
        .with("cookies_string", jar_text.join("; "))
        .with("elapsed", started_at.elapsed().as_secs()))
}

/// Saves the response body to `dest` and adds the file's details to the result. Does nothing
/// without `dest` or on status 304.
fn save_to_dest(
    args: &Args,
    host: &mut Host,
    response: Response,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    let Some(dest) = &args.dest else { return Ok(outcome) };
    if response.status == Some(304) {
        download_origin::note(host, dest, &args.url, &Digests::default())?;
        return Ok(outcome);
    }
    let dest_is_directory =
        host.files().stat_followed(dest)?.is_some_and(|stat| stat.kind == FileKind::Directory);
    let path = if dest_is_directory { dest.join(file_name(&response)) } else { dest.clone() };
    if let Some(dir) = path.parent().filter(|dir| !dir.as_os_str().is_empty())
        && host.files().stat_followed(dir)?.is_none()
    {
        let failure =
            Failure::new(format!("Could not replace file: {} does not exist", dir.display()));
        return Err(failure.hint("create the directory first with `file: state=directory`").into());
    }
    // As with `get_url`, a symlink is replaced unless its target has the same content.
    let before = match host.files().stat_followed(&path)? {
        Some(_) => host.files().digest(&path, "sha1")?,
        None => None,
    };
    let after = digest::hex("sha1", &response.body);
    let follow = before == after;
    host.write_file(
        &path,
        Content::of(response.body),
        DesiredPath { follow, ..args.desired() },
        false,
        None,
    )?;
    let digests = Digests { before: before.as_deref(), after: after.as_deref() };
    download_origin::note(host, &path, &args.url, &digests)?;
    host.with_path_info(&path, outcome.with("path", path.display().to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, return_value_text};
    use serde_json::json;

    #[test]
    fn requests_go_through_a_unix_socket() {
        use std::io::{BufRead, BufReader, Write};
        let mut harness = ModuleHarness::new();
        let listener = std::os::unix::net::UnixListener::bind(harness.path("api")).unwrap();
        let server = std::thread::spawn(move || {
            let (stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            (&stream).write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\npong").unwrap();
            head
        });
        let args = json!({"url": "http://localhost:1/ping", "unix_socket": "/scratch/api", "return_content": true});
        let (outcome, _) = harness.apply(&MODULE, args.clone());
        assert_eq!(return_value_text(&outcome, "content"), "pong");
        assert_eq!(server.join().unwrap()[0], "GET /ping HTTP/1.1");
        assert!(harness.expect_failure(&MODULE, args).contains("cannot connect to"));
    }

    #[test]
    fn requests_and_parses_json() {
        let server = Server::start(&[(
            "/j",
            "200 OK\r\nContent-Type: application/json\r\nX-My: 1\r\nSet-Cookie: a=b; Path=/",
            r#"{"a": [1, 2.5]}"#,
        )]);
        let mut harness = ModuleHarness::new();
        let url = format!("{}/j", server.url);
        let (outcome, changes) =
            harness.assert_converges(&MODULE, json!({"url": url, "return_content": true}));
        assert!(changes.is_empty());
        assert_eq!(return_value_text(&outcome, "json"), "{'a': [1, 2.5]}");
        assert_eq!(
            (return_value_text(&outcome, "x_my"), return_value_text(&outcome, "status")),
            ("1".into(), "200".into())
        );
        assert_eq!(
            (return_value_text(&outcome, "cookies"), return_value_text(&outcome, "redirected")),
            ("{'a': 'b'}".into(), "False".into())
        );
        let odd = Server::start(&[("/tea", "418 Short AND stout", "")]);
        let failed = harness.expect_failure(&MODULE, json!({"url": format!("{}/tea", odd.url)}));
        assert!(failed.contains("HTTP Error 418: Short AND stout"), "{failed}");
        let (outcome, _) = harness
            .assert_converges(&MODULE, json!({"url": url, "dest": "/scratch/j", "mode": "0600"}));
        assert!(return_value_text(&outcome, "path").ends_with("/j"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"url": format!("{}/no", server.url)}))
                .starts_with("Status code was 404 and not [200]")
        );
        harness
            .apply(&MODULE, json!({"url": format!("{}/no", server.url), "status_code": "200,404"}));
    }

    #[test]
    fn cookies_follow_redirects_and_headers_ignore_case() {
        let server = Server::start(&[
            ("/login", "302 Found\r\nLocation: /home\r\nSet-Cookie: id=7", ""),
            ("/home", "200 OK\r\nContent-Type: Application/JSON; Charset=ISO-8859-1", "\"é\""),
        ]);
        let args = json!({"url": format!("{}/login\n", server.url), "method": "POST", "body": "a=b", "follow_redirects": "all"});
        let (outcome, _) = ModuleHarness::new().apply(&MODULE, args);
        assert_eq!(return_value_text(&outcome, "cookies_string"), "id=7");
        assert_eq!(return_value_text(&outcome, "json"), "Ã©");
        let requests = server.requests().join("\n").to_lowercase();
        assert!(requests.contains("x-www-form-urlencoded"), "{requests}");
        assert!(requests.contains("cookie: id=7"), "{requests}");
    }

    #[test]
    fn only_apply_sends_modifying_requests() {
        let server = Server::start(&[("/p", "201 Created", "")]);
        let mut harness = ModuleHarness::new();
        let args = json!({"url": format!("{}/p", server.url), "method": "post", "body": {"a": 1}, "body_format": "json", "status_code": [201]});
        assert!(matches!(
            harness.run(false, &MODULE, args.clone()).result,
            Err(ModuleError::Unknown(_))
        ));
        assert_eq!(server.requests().len(), 0);
        let (_, changes) = harness.apply(&MODULE, args);
        assert_eq!(changes, []);
        let seen = server.requests();
        assert!(
            seen[0].contains("application/json") && seen[0].ends_with(r#"{"a":1}"#),
            "{seen:?}"
        );
    }

    #[test]
    fn writes_forms() {
        let value = Value::map([
            ("a", Value::Int(1)),
            ("b", Value::list([Value::str("x"), Value::str("y z&")])),
        ]);
        assert_eq!(encode_urlencoded_form(&value).unwrap(), "a=1&b=x&b=y+z%26");
    }

    #[test]
    fn writes_multipart_forms() {
        let server = Server::start(&[("/p", "200 OK", "")]);
        let mut harness = ModuleHarness::new();
        let (blob, address) = (harness.add_blob(b"a\nb\n"), format!("{}/p", server.url));
        let mut send = |body: serde_json::Value| {
            harness.apply(&MODULE, json!({"url": address, "method": "POST", "body": body, "body_format": "form-multipart"}));
            server.requests().pop().unwrap()
        };
        let text = send(json!({"f": {"content": "hi", "filename": "d/x.txt"}, "t": "plain"}));
        assert!(
            text.contains("multipart/form-data; boundary=")
                && text.contains("name=\"t\"\r\n\r\nplain\r\n"),
            "{text}"
        );
        assert!(text.contains("form-data; name=\"f\"; filename=\"x.txt\"\r\n\r\nhi\r\n"), "{text}");
        let text = send(
            json!({"f": {"filename": "x", "_blob": blob}, "g": {"filename": "x", "_blob": blob, "multipart_encoding": "7or8bit"}}),
        );
        assert!(text.contains("Content-Transfer-Encoding: base64\r\n\r\nYQpiCg==\r\n"), "{text}");
        assert!(text.contains("Content-Transfer-Encoding: 7bit\r\n\r\na\r\nb\r\n\r\n"), "{text}");
        let wrong = json!({"url": address, "method": "POST", "body": {"n": 1}, "body_format": "form-multipart"});
        assert!(harness.expect_failure(&MODULE, wrong).starts_with(
            "failed to parse body as form-multipart: value must be a string, or mapping"
        ));
    }

    #[test]
    fn skips_by_files() {
        let mut harness = ModuleHarness::new();
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"url": "http://127.0.0.1:1/", "creates": "/scratch"}),
        );
        assert!(outcome.skipped && return_value_text(&outcome, "stdout").ends_with("exists"));
        harness.assert_converges(
            &MODULE,
            json!({"url": "http://127.0.0.1:1/", "removes": "/scratch/no"}),
        );
    }
}

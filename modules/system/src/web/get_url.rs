//! The `get_url` module: downloads a file to the host.

use super::download_origin::{self, Digests, Origin};
use formats::digest;
use host::Host;
use host::clients::http::{Request, Response, without_credentials};
use host::files::{Content, DesiredPath, FileKind};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

contract::arguments! {
    pub struct Args {
        /// URL to download, with the scheme `http`, `https` or `file`.
        url: String,
        /// Destination path. If it is a directory, the file name comes from the server's response
        /// or the URL.
        dest: PathBuf,
        /// Download on every run, and replace the file if its content differs. If false, download
        /// only if the local file does not match `checksum`. Without a checksum, download if the
        /// remote file is newer, or if the local file did not come from this URL.
        force: bool = false,
        /// Back up the existing file before replacing it.
        backup: bool = false,
        /// Required checksum, as `ALGORITHM:HEX`, or as `ALGORITHM:URL` of a checksum file. An
        /// existing file that matches is not downloaded again.
        checksum: String = String::new(),
        /// Deprecated: use `checksum`. A SHA-256 digest, which Ansible 2.14 removed and which
        /// causes a warning.
        sha256sum: String = String::new(),
        /// Use the proxies set in the environment.
        use_proxy: bool = true,
        /// Verify the server's TLS certificate. Disabling this is insecure.
        validate_certs: bool = true,
        /// Seconds to wait for the server to respond.
        timeout: u64 = 10,
        /// HTTP headers to send.
        headers: Option<Map>,
        /// User name for HTTP authentication.
        url_username ["username"]: Option<String>,
        /// Password for HTTP authentication.
        url_password ["password"]: Option<String>,
        /// Send the credentials with the first request instead of waiting for a challenge.
        force_basic_auth: bool = false,
        /// Path of a TLS client certificate.
        client_cert: Option<PathBuf>,
        /// Path of the client certificate's key, if it is not in `client_cert`.
        client_key: Option<PathBuf>,
        /// Value of the `User-Agent` header.
        http_agent: String = "ansible-httpget".to_string(),
        /// Must be an existing directory, but is otherwise ignored. Downloads are not staged on
        /// disk.
        tmp_dest: Option<PathBuf> => NoEffect,
        /// Decompress a response that was compressed only for transfer.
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
    } with file attributes
}

contract::module! {
    name: "get_url", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Declares,
    traits: [writes_file_content, downloads_content, manages_paths, owns_files, sets_whole_content],
    doc: "Downloads a file to the host, verifies its checksum and moves it into place atomically.",
    examples: [r#"{"url": "file:///etc/passwd", "dest": "/scratch/passwd", "mode": "0600"}"#],
}

/// The overall time limit for a download that keeps making progress.
pub(crate) const MAX_DOWNLOAD_TIME: Duration = Duration::from_secs(86_400);

/// Builds a GET request for `url` with the task's options. The `timeout` argument limits the wait
/// for the server (`idle_timeout`), not the whole download.
fn build_request(args: &Args, url: &str) -> Request {
    let headers =
        args.headers.iter().flatten().map(|(name, value)| (name.to_string(), value.to_string()));
    Request {
        headers: headers.collect(),
        // A large file can take much longer than `timeout`.
        timeout: MAX_DOWNLOAD_TIME,
        idle_timeout: Duration::from_secs(args.timeout.max(1)),
        validate_certs: args.validate_certs,
        use_proxy: args.use_proxy,
        login: args
            .url_username
            .clone()
            .map(|user| (user, args.url_password.clone().unwrap_or_default())),
        eager_login: args.force_basic_auth,
        client_certificate: args
            .client_cert
            .clone()
            .map(|certificate| (certificate, args.client_key.clone())),
        agent: args.http_agent.clone(),
        decompress: args.decompress,
        unredirected: args.unredirected_headers.clone(),
        use_netrc: args.use_netrc,
        ..Request::get(url)
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let started_at = Instant::now();
    let checksum = Checksum::from_args(args, host)?;
    let dest_is_directory = is_dest_directory(args, host)?;
    let existing = if dest_is_directory { None } else { host.files().stat_followed(&args.dest)? };
    if let Some(dir) = &args.tmp_dest
        && host.files().stat_followed(dir)?.is_none_or(|stat| stat.kind != FileKind::Directory)
    {
        return Err(ModuleError::failed(format!("{} directory does not exist.", dir.display())));
    }
    let outcome = Outcome::new().with("url", without_credentials(&args.url));
    let mut http_request = build_request(args, &args.url);
    let mut origin = Origin::Other;
    if let (Some(stat), false) = (&existing, args.force) {
        match &checksum {
            Some(wanted)
                if host.files().digest(&args.dest, &wanted.algorithm)?.as_deref()
                    == Some(&wanted.hex) =>
            {
                return keep_existing_file(
                    args,
                    host,
                    outcome.with("msg", "file already exists"),
                    started_at,
                );
            }
            // The checksum does not match, so download regardless of the file's age.
            Some(_) => {}
            None => {
                origin = download_origin::of_file(host, &args.dest, &args.url)?;
                if origin != Origin::Other {
                    http_request
                        .headers
                        .push(("If-Modified-Since".into(), http_date(stat.times.1)));
                }
            }
        }
    }
    let response = match host.fetch(&http_request) {
        // If the file does not exist yet, the task will create it whatever the server sends.
        Err(ModuleError::Unknown(_)) if existing.is_none() && !host.is_live() => {
            return plan_download(args, host, dest_is_directory, outcome);
        }
        response => response.map_err(|error| no_response_error(error, args))?,
    };
    if response.status == Some(304) {
        if origin == Origin::UnknownText {
            warn_if_different(args, host)?;
        }
        return keep_existing_file(
            args,
            host,
            outcome.with("msg", "HTTP Error 304: Not Modified").with("status_code", 304),
            started_at,
        );
    }
    if response.status.is_some_and(|status| !(200..300).contains(&status)) {
        return Err(host.defer_failure_in_plan(http_status_error(args, &response)));
    }
    if let Some(wanted) = &checksum {
        wanted.verify(&response.body, &args.url).map_err(|failure| host.defer_failure(failure))?;
    }
    let dest =
        if dest_is_directory { args.dest.join(file_name(&response)) } else { args.dest.clone() };
    save_download(args, host, response, dest, outcome, started_at)
}

/// Warns if a file that is kept for its age is not what the URL serves.
fn warn_if_different(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    let response = host.fetch(&build_request(args, &args.url))?;
    if response.status == Some(200)
        && host.files().digest(&args.dest, "sha1")? != digest::hex("sha1", &response.body)
    {
        host.warn(format!(
            "{} differs from {}, but is newer and may have been edited; to replace it, set `checksum` or `force: true`",
            args.dest.display(),
            without_credentials(&args.url)
        ));
    }
    Ok(())
}

/// Records that the file will be created, with unknown checksums and size, in a plan that cannot
/// reach the server yet.
fn plan_download(
    args: &Args,
    host: &mut Host,
    dest_is_directory: bool,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    let name = file_name(&Response { url: args.url.clone(), ..Response::default() });
    let dest = if dest_is_directory { args.dest.join(name) } else { args.dest.clone() };
    host.plan_unknown_file(
        &dest,
        args.desired(),
        &format!("the answer of {}", without_credentials(&args.url)),
    )?;
    let unknown_fields =
        ["checksum_src", "md5sum", "size"].map(|name| (name, Value::unknown(name)));
    let outcome = outcome.with("dest", dest.display().to_string());
    Ok(unknown_fields.into_iter().fold(outcome, |outcome, (name, value)| outcome.with(name, value)))
}

/// Adds the return values of a request that got no response to its failure.
fn no_response_error(error: ModuleError, args: &Args) -> ModuleError {
    match error {
        ModuleError::Failed(failure) => {
            let response = failure.message.clone();
            failure
                .with("status_code", -1)
                .with("response", response)
                .with("url", without_credentials(&args.url))
                .with("dest", args.dest.display().to_string())
                .into()
        }
        unknown => unknown,
    }
}

/// Returns the failure for a response with an unsuccessful HTTP status.
fn http_status_error(args: &Args, response: &Response) -> Failure {
    let status = response.status.unwrap_or_default();
    Failure::new(format!(
        "Request failed: {} answered {status} {}",
        without_credentials(&args.url),
        response.reason
    ))
    .with("status_code", i64::from(status))
    .with("response", format!("HTTP Error {status}: {}", response.reason))
    .with("url", without_credentials(&args.url))
    .with("dest", args.dest.display().to_string())
}

/// Returns true if `dest` is an existing directory. Fails if the destination's parent directory is
/// missing.
fn is_dest_directory(args: &Args, host: &mut Host) -> Result<bool, ModuleError> {
    if let Some(stat) = host.files().stat_followed(&args.dest)? {
        return Ok(stat.kind == FileKind::Directory);
    }
    let slash = args.dest.as_os_str().as_bytes().ends_with(b"/");
    let parent = if slash { Some(args.dest.as_path()) } else { args.dest.parent() };
    if let Some(parent) = parent.filter(|p| !p.as_os_str().is_empty())
        && host.files().stat_followed(parent)?.is_none()
    {
        return Err(Failure::new(format!("Destination {} does not exist", parent.display()))
            .hint("create the directory first with `file: state=directory`")
            .into());
    }
    Ok(false)
}

/// Finishes the task without a download: only sets the attributes of the existing file, and builds
/// the result.
fn keep_existing_file(
    args: &Args,
    host: &mut Host,
    outcome: Outcome,
    started_at: Instant,
) -> Result<Outcome, ModuleError> {
    host.files().converge(&args.dest, &args.desired())?;
    download_origin::note(host, &args.dest, &args.url, &Digests::default())?;
    let outcome = outcome
        .with("dest", args.dest.display().to_string())
        .with("elapsed", started_at.elapsed().as_secs());
    host.with_path_info(&args.dest, outcome)
}

/// Writes the response body to `dest` and adds status, checksums and file attributes to the result.
fn save_download(
    args: &Args,
    host: &mut Host,
    response: Response,
    dest: PathBuf,
    outcome: Outcome,
    started_at: Instant,
) -> Result<Outcome, ModuleError> {
    let before = match host.files().stat_followed(&dest)? {
        Some(_) => host.files().digest(&dest, "sha1")?,
        None => None,
    };
    let after = digest::hex("sha1", &response.body);
    let outcome = outcome
        .with(
            "msg",
            format!(
                "OK ({} bytes)",
                response
                    .header("content-length")
                    .unwrap_or_else(|| response.body.len().to_string())
            ),
        )
        .with("status_code", response.status.map(i64::from))
        .with("checksum_dest", before.clone())
        .with("checksum_src", after.clone())
        .with("md5sum", digest::hex("md5", &response.body))
        .with("dest", dest.display().to_string())
        .with("elapsed", started_at.elapsed().as_secs());
    // Keep a symlink if its target already has this content; otherwise replace it with the file.
    let follow = before == after;
    let backup_path = host.write_file(
        &dest,
        Content::of(response.body),
        DesiredPath { follow, ..args.desired() },
        args.backup,
        None,
    )?;
    let digests = Digests { before: before.as_deref(), after: after.as_deref() };
    download_origin::note(host, &dest, &args.url, &digests)?;
    let outcome = host.with_backup_file(outcome, backup_path);
    host.with_path_info(&dest, outcome)
}

/// Returns the file name from the `Content-Disposition` header, or else the last segment of the
/// URL.
pub(crate) fn file_name(response: &Response) -> String {
    let header_name = response.suggested_file_name().and_then(|name| {
        // Never let the server choose the directory.
        name.rsplit('/').next().map(str::to_string).filter(|name| !name.is_empty() && name != "..")
    });
    header_name.unwrap_or_else(|| {
        let path = response.url.trim().split(['?', '#']).next().unwrap_or_default();
        let path = path.split_once("://").map_or(path, |(_, rest)| rest);
        match path.rsplit_once('/') {
            Some((_, name)) if !name.is_empty() && name != ".." => name.to_string(),
            _ => "index.html".to_string(),
        }
    })
}

/// The checksum that a file must match.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Checksum {
    algorithm: String,
    hex: String,
}

impl Checksum {
    /// Parses `ALGORITHM:HEX`. Returns `None` for an empty string, and fails on anything else.
    pub(crate) fn parse(text: &str) -> Result<Option<Checksum>, ModuleError> {
        if text.is_empty() {
            return Ok(None);
        }
        let malformed = || {
            Failure::new(format!("the checksum {text:?} does not have the form ALGORITHM:HEX"))
                .hint("for example sha256:9f86d081…")
                .into()
        };
        let (algorithm, hex) = text.split_once(':').ok_or_else(malformed)?;
        let Some(empty_digest) = digest::hex(algorithm, b"") else {
            return Err(ModuleError::failed(format!(
                "unknown checksum algorithm {algorithm:?}: use md5, sha1, sha224, sha256, sha384, sha512, sha3_224 to sha3_512, blake2b or blake2s"
            )));
        };
        // As in Ansible, ignore punctuation and whitespace that were copied along with the digest.
        let hex: String =
            hex.chars().filter(|c| c.is_alphanumeric()).collect::<String>().to_lowercase();
        if hex.len() != empty_digest.len() || !hex.chars().all(|c| c.is_ascii_hexdigit()) {
            return Err(malformed());
        }
        Ok(Some(Checksum { algorithm: algorithm.to_lowercase(), hex }))
    }

    /// Returns the checksum that the task requires, if any. For `ALGORITHM:URL`, downloads that
    /// list and looks up the file's digest in it.
    fn from_args(args: &Args, host: &mut Host) -> Result<Option<Checksum>, ModuleError> {
        if !args.sha256sum.is_empty() {
            host.warn(
                "`sha256sum` was removed from Ansible: write `checksum: sha256:…`".to_string(),
            );
            if args.checksum.is_empty() {
                return Checksum::parse(&format!("sha256:{}", args.sha256sum));
            }
        }
        let Some((algorithm, list_url)) = Checksum::split_list_url(&args.checksum) else {
            return Checksum::parse(&args.checksum);
        };
        let response = host.fetch(&build_request(args, list_url))?;
        if response.status.is_some_and(|status| status != 200) {
            return Err(host.defer_failure(http_status_error(args, &response)));
        }
        Checksum::from_list(algorithm, list_url, &response.body, &args.url)
    }

    /// Splits `ALGORITHM:URL`. Returns `None` for any other text.
    pub(crate) fn split_list_url(text: &str) -> Option<(&str, &str)> {
        text.split_once(':').filter(|(_, rest)| rest.contains("://"))
    }

    /// Looks up the file with the URL or path `source` in the checksum file from `list_url`.
    pub(crate) fn from_list(
        algorithm: &str,
        list_url: &str,
        list: &[u8],
        source: &str,
    ) -> Result<Option<Checksum>, ModuleError> {
        let name = if source.contains("://") {
            file_name(&Response { url: source.to_string(), ..Response::default() })
        } else {
            source.rsplit('/').next().unwrap_or(source).to_string()
        };
        match find_digest(&String::from_utf8_lossy(list), algorithm, source, &name) {
            Some(hex) => Checksum::parse(&format!("{algorithm}:{hex}")),
            None => Err(ModuleError::failed(format!(
                "{} contains no checksum for {name:?}",
                without_credentials(list_url)
            ))),
        }
    }

    /// Fails unless the bytes have this digest. `source` names them in the error message.
    pub(crate) fn verify(&self, bytes: &[u8], source: &str) -> Result<(), Failure> {
        let actual = digest::hex(&self.algorithm, bytes).unwrap_or_default();
        if actual == self.hex {
            return Ok(());
        }
        Err(Failure::new(format!("The checksum for {} did not match {}; it was {actual}.", without_credentials(source), self.hex))
            .hint("either the file changed at its source, or the checksum in the task belongs to another version"))
    }
}

/// Looks up the digest of the file `name` from the URL or path `source`, in a checksum file in
/// `sha256sum` format. A file that holds only one digest needs no file name.
fn find_digest(text: &str, algorithm: &str, source: &str, name: &str) -> Option<String> {
    fn parse(line: &str) -> (&str, &str) {
        // The format of the BSDs and of `sha256sum --tag`: `SHA256 (file) = digest`.
        if let Some((_, rest)) = line.split_once(" (")
            && let Some((file, digest)) = rest.split_once(") = ")
        {
            return (digest.trim(), file);
        }
        let (digest, file) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        (digest, file.trim().trim_start_matches('*').trim_start_matches("./"))
    }
    let entries: Vec<_> =
        text.lines().map(str::trim).filter(|line| !line.is_empty()).map(parse).collect();
    // `sha256sum` names its standard input `-`.
    if let [(digest, "" | "-")] = entries.as_slice() {
        return Some(digest.to_string());
    }
    let length = digest::hex(algorithm, b"").map(|hex| hex.len());
    let source = source.trim().split(['?', '#']).next().unwrap_or(source);
    // A list may have several algorithms, and one name in several directories.
    let fit = |(digest, file): &(&str, &str)| {
        let common_parts = file.rsplit('/').zip(source.rsplit('/')).take_while(|(a, b)| a == b);
        (Some(digest.len()) == length, common_parts.count(), *file == name)
    };
    let named = entries.into_iter().rev().filter(|(_, file)| file.rsplit('/').next() == Some(name));
    named.max_by_key(fit).map(|(digest, _)| digest.to_string())
}

/// Formats a time as an HTTP date, such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110, section
/// 5.6.7).
pub(crate) fn http_date(seconds: f64) -> String {
    let time = jiff::Timestamp::from_second(seconds as i64).unwrap_or_default();
    // No date is better than a wrong one: the server then sends the file.
    jiff::fmt::rfc2822::DateTimePrinter::new()
        .timestamp_to_rfc9110_string(&time)
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, return_value_text};
    use serde_json::json;

    #[test]
    fn dates_of_http() {
        assert_eq!(http_date(784_111_777.0), "Sun, 06 Nov 1994 08:49:37 GMT");
        assert_eq!(http_date(951_782_400.5), "Tue, 29 Feb 2000 00:00:00 GMT");
    }

    #[test]
    fn digests_in_lists() {
        let find_in = |list: &str, source: &str| find_digest(list, "md5", source, "f");
        assert_eq!(find_in("1  arm/f\n2  x86/f\n", "http://h/x86/f?a=b").as_deref(), Some("2"));
        assert_eq!(find_in("3  -\n", "/f").as_deref(), Some("3"));
        let md5 = "4".repeat(32);
        assert_eq!(find_in(&format!("SHA1 (f) = 1\nMD5 (f) = {md5}\n"), "/f"), Some(md5));
        let find_digest = |list: &str, name: &str| find_digest(list, "md5", name, name);
        let list = "aa  ./other\nbb *dir/file.tgz\n";
        assert_eq!(find_digest(list, "file.tgz").as_deref(), Some("bb"));
        let tagged = "SHA256 (a b.tgz) = 11\nSHA256 (file.tgz) = 22.\n";
        assert_eq!(
            (find_digest(tagged, "file.tgz").as_deref(), find_digest(tagged, "a b.tgz").as_deref()),
            (Some("22."), Some("11"))
        );
        assert_eq!(find_digest("cc\n", "x").as_deref(), Some("cc"));
        assert_eq!(find_digest(list, "no"), None);
        let (bare, copied) = (
            Checksum::parse("md5:d41d8cd98f00b204e9800998ecf8427e"),
            Checksum::parse("md5: D41D8CD9-8F00B204E9800998ECF8427E."),
        );
        assert!(bare.is_ok() && bare.ok() == copied.ok());
        assert!(Checksum::parse("sha256:zz").is_err() && Checksum::parse("crc:00").is_err());
    }

    #[test]
    fn legacy_checksum_argument_is_honoured() {
        let mut harness = ModuleHarness::new();
        harness.write("src", "x");
        let of = |sum: &str| json!({"url": "file:///scratch/src", "dest": "/scratch/f", "sha256sum": sum});
        harness.assert_converges(
            &MODULE,
            of("2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"),
        );
        assert_eq!(harness.read("f").as_deref(), Some("x"));
        assert!(
            harness
                .host
                .take_warnings()
                .iter()
                .any(|text| text.contains("`sha256sum` was removed"))
        );
        assert!(harness.expect_failure(&MODULE, of(&"0".repeat(64))).contains("checksum"));
    }

    #[test]
    fn names_of_files() {
        let response = |url: &str, disposition: Option<&str>| Response {
            url: url.into(),
            headers: disposition
                .map(|d| ("content-disposition".to_string(), d.to_string()))
                .into_iter()
                .collect(),
            ..Response::default()
        };
        assert_eq!(file_name(&response("http://h/a/b.tgz?x=1/2", None)), "b.tgz");
        assert_eq!(file_name(&response("http://h/", None)), "index.html");
        assert_eq!(
            file_name(&response("http://h/x", Some("attachment; filename=\"../../etc/y\""))),
            "y"
        );
    }

    #[test]
    fn downloads_once() {
        let server = Server::start(&[
            ("/f.txt", "200 OK", "text"),
            (
                "/sums",
                "200 OK",
                "982d9e3eb996f559e633f4d194def3761d909f5a3b647d1a851fead67c32c9d1  f.txt\n",
            ),
        ]);
        let mut harness = ModuleHarness::new();
        let url = format!("{}/f.txt", server.url);
        let (outcome, changes) =
            harness.assert_converges(&MODULE, json!({"url": url, "dest": "/scratch", "checksum": format!("sha256:{}/sums", server.url)}));
        assert_eq!((harness.read("f.txt").as_deref(), changes.len()), (Some("text"), 1));
        assert_eq!(
            (return_value_text(&outcome, "status_code"), return_value_text(&outcome, "msg")),
            ("200".into(), "OK (4 bytes)".into())
        );
        harness
            .assert_converges(&MODULE, json!({"url": url, "dest": "/scratch/g", "mode": "0600"}));
        let wrong = json!({"url": url, "dest": "/scratch/h", "checksum": format!("sha1:{}", "0".repeat(40))});
        assert!(harness.expect_failure(&MODULE, wrong).contains("did not match 0000"));
        assert!(harness.read("h").is_none());
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"url": format!("{}/no", server.url), "dest": "/scratch/h"})
                )
                .contains("404")
        );
        let refused = json!({"url": "http://127.0.0.1:1/x", "dest": "/scratch/h"});
        assert!(harness.expect_failure(&MODULE, refused.clone()).starts_with("Request failed: "));
        let Err(ModuleError::Failed(failure)) = harness.run(true, &MODULE, refused.clone()).result
        else {
            panic!("the request did not fail")
        };
        assert_eq!(failure.returns["status_code"].to_string(), "-1");
        let planned = harness.run(false, &MODULE, refused);
        let content = planned.changes[0]
            .fields
            .iter()
            .find(|field| field.name == "content")
            .map(|field| field.after.to_string());
        assert_eq!(
            (planned.result.is_ok(), content.as_deref()),
            (true, Some("(known after apply)")),
            "it may answer by then"
        );
        assert_eq!(return_value_text(&outcome, "url"), url);
    }
}

//! A mock Galaxy server on loopback that follows the documented API: v3 for collections and v1 for
//! roles.

use galaxy::archive::{files_below, pack};
use galaxy::manifest;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The ID of a role import on a server with `has_uuid_imports`.
pub(crate) const IMPORT_ID: u128 = 0x0193_a1b2_c3d4_7e5f_8a6b_7c8d_9e0f_1a2b;

/// A server's content and behaviour.
#[derive(Default)]
pub(crate) struct GalaxyConfig {
    collections: BTreeMap<String, BTreeMap<String, Archive>>,
    roles: BTreeMap<String, Vec<(String, Vec<u8>)>>,
    /// If set, every request except downloads requires this token.
    pub(crate) token: Option<String>,
    /// If set, `/token` issues `token` as a bearer token to the client `ci` with this secret.
    pub(crate) client_secret: Option<String>,
    /// How many requests to each URL fail before one succeeds.
    pub(crate) failures: usize,
    /// The delay before each response.
    pub(crate) delay: Duration,
    /// How many requests are waiting for the delay.
    delayed: AtomicUsize,
    /// The most requests that have waited at the same time.
    pub(crate) peak_concurrency: Arc<AtomicUsize>,
    /// Another server to which downloads are redirected.
    pub(crate) download_redirect: Option<String>,
    /// Overrides the archive URL reported for every collection.
    pub(crate) archive_url: Option<String>,
    /// Maps a collection version to the ansible-core versions that it requires.
    pub(crate) requires_ansible: BTreeMap<String, String>,
    /// If true, the ID of an import is its UUID as a 128-bit integer, as in galaxy_ng.
    pub(crate) has_uuid_imports: bool,
    /// If true, reports an incorrect digest for every collection archive.
    pub(crate) wrong_digest: bool,
}

struct Archive {
    bytes: Vec<u8>,
    dependencies: Json,
}

/// Writes files under `directory`.
pub(crate) fn write_files(directory: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        let path = directory.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
}

/// Builds a role archive with a top-level directory, like a repository archive.
pub(crate) fn role_archive(files: &[(&str, &str)]) -> Vec<u8> {
    let directory = tempfile::tempdir().unwrap();
    write_files(&directory.path().join("ansible-role-x-1"), files);
    pack(&files_below(directory.path(), &|_| false).unwrap(), &[]).unwrap()
}

impl GalaxyConfig {
    /// Adds a version of a collection with one module.
    pub(crate) fn collection(
        mut self,
        name: &str,
        version: &str,
        dependencies: &[(&str, &str)],
    ) -> GalaxyConfig {
        let directory = tempfile::tempdir().unwrap();
        let (namespace, short) = name.split_once('.').unwrap();
        let needs: String =
            dependencies.iter().map(|(name, range)| format!("  {name}: '{range}'\n")).collect();
        let galaxy_yml = format!(
            "namespace: {namespace}\nname: {short}\nversion: {version}\nlicense: [MIT]\ndependencies:\n{needs}"
        );
        write_files(
            directory.path(),
            &[
                ("galaxy.yml", galaxy_yml.as_str()),
                ("plugins/modules/hello.py", version),
                ("README.md", "# Hello\n"),
            ],
        );
        let info = manifest::read_galaxy_metadata(directory.path()).unwrap().unwrap();
        let archive = Archive {
            bytes: manifest::build(directory.path(), &info).unwrap(),
            dependencies: json!(info.dependencies),
        };
        self.collections.entry(name.into()).or_default().insert(version.into(), archive);
        self
    }

    /// Adds a version of a role with these dependencies.
    pub(crate) fn role(mut self, name: &str, version: &str, dependencies: &[&str]) -> GalaxyConfig {
        let meta = format!("dependencies: {}\ngalaxy_info: {{author: me}}\n", json!(dependencies));
        let tasks = format!("- debug: {{msg: {name} {version}}}\n");
        let bytes = role_archive(&[("meta/main.yml", &meta), ("tasks/main.yml", &tasks)]);
        self.roles.entry(name.into()).or_default().push((version.into(), bytes));
        self
    }

    /// Serves requests until the test process exits.
    pub(crate) fn start(self) -> Galaxy {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (site, request_log, attempts) = (
            Arc::new(self),
            Arc::new(Mutex::new(Vec::new())),
            Arc::new(Mutex::new(HashMap::new())),
        );
        let requests: Arc<Mutex<Vec<String>>> = request_log.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let (site, request_log, attempts) =
                    (site.clone(), request_log.clone(), attempts.clone());
                // Ignore errors from clients that disconnect early.
                std::thread::spawn(move || drop(site.serve(stream, &request_log, &attempts)));
            }
        });
        Galaxy { url, requests }
    }

    fn serve(
        &self,
        mut stream: TcpStream,
        request_log: &Mutex<Vec<String>>,
        attempts: &Mutex<HashMap<String, usize>>,
    ) -> std::io::Result<()> {
        let mut reader = BufReader::new(stream.try_clone()?);
        let (mut request_line, mut authorization, mut length) = (String::new(), String::new(), 0);
        reader.read_line(&mut request_line)?;
        loop {
            let mut line = String::new();
            reader.read_line(&mut line)?;
            let Some((name, value)) = line.trim().split_once(": ") else { break };
            match name.to_lowercase().as_str() {
                "authorization" => authorization = value.to_owned(),
                "content-length" => length = value.parse().unwrap_or(0),
                _ => {}
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;
        let target = request_line.split(' ').nth(1).unwrap_or_default().to_owned();
        request_log.lock().unwrap().push(format!("{target} {authorization}").trim().to_owned());
        let delayed = self.delayed.fetch_add(1, Ordering::Relaxed) + 1;
        self.peak_concurrency.fetch_max(delayed, Ordering::Relaxed);
        std::thread::sleep(self.delay);
        self.delayed.fetch_sub(1, Ordering::Relaxed);
        let fails = {
            let mut attempts = attempts.lock().unwrap();
            let times = attempts.entry(target.clone()).or_insert(0);
            *times += 1;
            *times <= self.failures
        };
        let is_download = target.starts_with("/download/");
        let scheme = if self.client_secret.is_some() { "Bearer" } else { "Token" };
        let (status, extra_headers, content) = if target == "/token" {
            let form = String::from_utf8_lossy(&body);
            let secret =
                format!("client_secret={}", self.client_secret.as_deref().unwrap_or_default());
            let wanted = ["grant_type=client_credentials", "client_id=ci", secret.as_str()];
            let (status, json) =
                if wanted.iter().all(|field| form.split('&').any(|given| given == *field)) {
                    ("200 OK", json!({"access_token": self.token, "expires_in": 900}))
                } else {
                    ("401 Unauthorized", json!({"error": "invalid_client"}))
                };
            (status, String::new(), json.to_string().into_bytes())
        } else if fails {
            ("503 Busy", "Retry-After: 0\r\n".to_owned(), Vec::new())
        } else if self
            .token
            .as_ref()
            .is_some_and(|token| !is_download && authorization != format!("{scheme} {token}"))
        {
            (
                "401 Unauthorized",
                String::new(),
                json!({"errors": [{"detail": "Invalid token."}]}).to_string().into_bytes(),
            )
        } else if let Some(other) = self.download_redirect.as_ref().filter(|_| is_download) {
            ("302 Found", format!("Location: {other}{target}\r\n"), Vec::new())
        } else {
            match self.response_body(&target, &body) {
                Some(content) => ("200 OK", String::new(), content),
                None => (
                    "404 Not Found",
                    String::new(),
                    json!({"errors": [{"detail": "Not found."}]}).to_string().into_bytes(),
                ),
            }
        };
        let mut head = format!(
            "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n{extra_headers}",
            content.len()
        );
        if !is_download {
            head.push_str("Content-Type: application/json\r\n");
        }
        write!(head, "\r\n").unwrap();
        stream.write_all(head.as_bytes())?;
        stream.write_all(&content)
    }

    fn response_body(&self, target: &str, body: &[u8]) -> Option<Vec<u8>> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let query: HashMap<&str, &str> =
            query.split('&').filter_map(|pair| pair.split_once('=')).collect();
        let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
        let json = match parts.as_slice() {
            ["api"] => {
                json!({ "available_versions": { "v3": "v3/", "v1": "v1/" }, "server_version": "4.9.0" })
            }
            ["api", "v3", "collections", namespace, name] => {
                let versions = self.collections.get(&format!("{namespace}.{name}"))?;
                let newest = versions.keys().last()?;
                json!({ "namespace": namespace, "name": name, "updated_at": "2026-01-01T00:00:00Z", "highest_version": { "version": newest } })
            }
            ["api", "v3", "collections", namespace, name, "versions"] => {
                let versions = self.collections.get(&format!("{namespace}.{name}"))?;
                // Two versions per page, regardless of the requested limit.
                let offset: usize =
                    query.get("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0);
                let list: Vec<Json> = versions
                    .keys()
                    .skip(offset)
                    .take(2)
                    .map(|v| json!({ "version": v, "href": format!("{path}{v}/") }))
                    .collect();
                let next = (offset + 2 < versions.len())
                    .then(|| format!("{path}?limit=2&offset={}", offset + 2));
                json!({ "meta": { "count": versions.len() }, "links": { "next": next }, "data": list })
            }
            ["api", "v3", "collections", namespace, name, "versions", version] => {
                let archive =
                    self.collections.get(&format!("{namespace}.{name}"))?.get(*version)?;
                let digest: String = Sha256::digest(&archive.bytes)
                    .iter()
                    .map(|byte| format!("{byte:02x}"))
                    .collect();
                let digest = if self.wrong_digest { "0".repeat(64) } else { digest };
                let file = format!("{namespace}-{name}-{version}.tar.gz");
                let url = self.archive_url.clone().unwrap_or_else(|| format!("/download/{file}"));
                json!({
                    "version": version, "href": path, "name": name, "namespace": { "name": namespace }, "collection": { "name": name }, "download_url": url,
                    "artifact": { "filename": file, "sha256": digest, "size": archive.bytes.len() },
                    "metadata": { "dependencies": archive.dependencies }, "signatures": [],
                    "requires_ansible": self.requires_ansible.get(*version),
                })
            }
            ["api", "v1", "search", "roles"] => {
                let word = query.get("autocomplete").copied().unwrap_or_default();
                let found = self
                    .roles
                    .keys()
                    .filter(|name| name.contains(word))
                    .filter_map(|name| name.split_once('.'));
                let list = found.map(|(owner, name)| json!({ "username": owner, "name": name, "description": format!("Does {name}.") }));
                json!({ "count": 1, "results": list.collect::<Vec<_>>() })
            }
            ["api", "v1", "notification_secrets"] if body.is_empty() => {
                json!([{ "id": 4, "source": "travis", "github_user": "me", "github_repo": "web" }])
            }
            ["api", "v1", "notification_secrets", ..] => json!({ "id": 4 }),
            ["api", "v1", "removerole"] => {
                json!({ "deleted_roles": [{ "namespace": "acme", "name": query.get("github_repo")? }] })
            }
            ["api", "v1", "imports"] => {
                let id = if self.has_uuid_imports { IMPORT_ID } else { 5 }.to_string();
                let details = match query.get("id") {
                    Some(asked) if *asked == id => {
                        r#""summary_fields": {"task_messages": [{"message_type": "INFO", "message_text": "read"}]}"#
                    }
                    Some(_) => return None,
                    None => r#""pulp_id": "0193a1b2-c3d4-7e5f-8a6b-7c8d9e0f1a2b""#,
                };
                return Some(
                    format!(r#"{{"results": [{{"id": {id}, "state": "SUCCESS", {details}}}]}}"#)
                        .into_bytes(),
                );
            }
            ["api", "v1", "roles"] => {
                let name = format!("{}.{}", query.get("owner__username")?, query.get("name")?);
                let found = self.roles.keys().position(|role| *role == name);
                let list: Vec<Json> =
                    found.iter().map(|id| json!({ "id": id, "name": query["name"], "github_user": "x", "github_repo": "y" })).collect();
                json!({ "count": list.len(), "results": list, "next": null })
            }
            ["api", "v1", "roles", id, "versions"] => {
                let (name, versions) = self.roles.iter().nth(id.parse().ok()?)?;
                let page: usize = query.get("page").and_then(|page| page.parse().ok()).unwrap_or(1);
                let list = versions.iter().skip((page - 1) * 2).take(2).map(
                    |(v, _)| json!({ "name": v, "source": format!("/download/{name}/{v}.tar.gz") }),
                );
                let next = (page * 2 < versions.len()).then(|| format!("{path}?page={}", page + 1));
                json!({ "count": versions.len(), "results": list.collect::<Vec<_>>(), "next_link": next })
            }
            ["api", "v3", "artifacts", "collections"] => {
                let is_whole = body.windows(4).any(|bytes| bytes == [0x1f, 0x8b, 8, 0])
                    && String::from_utf8_lossy(body).contains("name=\"sha256\"");
                json!({ "task": is_whole.then_some("/api/v3/imports/collections/7/")? })
            }
            ["api", "v3", "imports", "collections", "7"] => {
                json!({ "state": "completed", "messages": [] })
            }
            ["download", file] => {
                let found = self.collections.iter().flat_map(|(name, versions)| {
                    versions.iter().map(move |version| (name, version))
                });
                let mut named = found.map(|(name, (version, archive))| {
                    (format!("{}-{version}.tar.gz", name.replace('.', "-")), archive)
                });
                return named
                    .find(|(name, _)| name == file)
                    .map(|(_, archive)| archive.bytes.clone());
            }
            ["download", role, file] => {
                let found = self
                    .roles
                    .get(*role)?
                    .iter()
                    .find(|(version, _)| *file == format!("{version}.tar.gz"));
                return found.map(|(_, bytes)| bytes.clone());
            }
            _ => return None,
        };
        Some(json.to_string().into_bytes())
    }
}

/// A running server.
pub(crate) struct Galaxy {
    /// The base URL.
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Galaxy {
    /// Returns the requests since the last call, each with its `Authorization` header.
    pub(crate) fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut *self.requests.lock().unwrap())
    }
}

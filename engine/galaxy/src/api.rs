//! A client for the Galaxy API: version 3 for collections, version 1 for roles.

pub mod roles;

use super::servers::{JsonResponse, Server, percent_encode};
use super::version;
use data_encoding::HEXLOWER;
use host::clients::http::{Request, join_url, without_credentials};
use language::diagnostic::{Diagnostic, Kind, Result};
use semver::Version;
use serde_json::Value as Json;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// The maximum number of pages to read from a paginated list.
const MAX_PAGES: usize = 500;

/// A server's metadata for one version of a collection.
#[derive(Debug, Clone)]
pub struct Release {
    /// The version.
    pub version: Version,
    /// The archive's download URL.
    pub url: String,
    /// The archive's SHA-256, in hex.
    pub sha256: String,
    /// The collections that it depends on, with their version ranges.
    pub dependencies: BTreeMap<String, String>,
    /// Signatures of its manifest.
    pub signatures: Vec<String>,
    /// The ansible-core versions that it supports.
    pub requires_ansible: Option<String>,
}

/// A server's metadata for a role.
#[derive(Debug, Clone)]
pub struct RoleInfo {
    /// The chosen tag, or the branch if the role has no tags.
    pub version: String,
    /// The archive's download URL.
    pub url: String,
}

/// The API of one server.
#[derive(Debug)]
pub struct Api {
    /// The server.
    pub server: Server,
    base_urls: OnceLock<Result<ApiBaseUrls>>,
}

/// The base URLs of the role and collection APIs.
#[derive(Debug, Clone)]
struct ApiBaseUrls {
    roles: Option<String>,
    collections: Option<String>,
}

impl Api {
    /// Creates a client for a server, without contacting it.
    pub fn new(server: Server) -> Api {
        Api { server, base_urls: OnceLock::new() }
    }

    /// Returns the base URLs of the server's role and collection APIs, discovered once and cached.
    fn base_urls(&self) -> Result<ApiBaseUrls> {
        self.base_urls.get_or_init(|| self.discover_base_urls()).clone()
    }

    /// Asks the server for the base URLs of its v1 and v3 APIs. The configured URL may be that of
    /// the server or of its API.
    fn discover_base_urls(&self) -> Result<ApiBaseUrls> {
        let url = &self.server.url;
        let (server_root, api_root) = (format!("{url}/"), format!("{url}/api/"));
        let has_path = url.splitn(4, '/').nth(3).is_some_and(|path| !path.is_empty());
        let candidates = if has_path { [server_root, api_root] } else { [api_root, server_root] };
        let mut parse_failure = None;
        for root in candidates {
            match self.server.fetch_json_response(&root)? {
                JsonResponse::Json(json) => {
                    let base_url_for = |version: &str| {
                        json["available_versions"][version]
                            .as_str()
                            .map(|relative| with_trailing_slash(join_url(&root, relative)))
                    };
                    if json["available_versions"].is_object() {
                        return Ok(ApiBaseUrls {
                            roles: base_url_for("v1"),
                            collections: base_url_for("v3"),
                        });
                    }
                }
                JsonResponse::NotFound => {}
                // The response may be an HTML page, so try the other URL.
                JsonResponse::NotJson(error) => parse_failure = parse_failure.or(Some(error)),
            }
        }
        let error = Diagnostic::new(
            Kind::Input,
            format!("there is no Galaxy API at {}", without_credentials(url)),
        );
        let error = parse_failure
            .into_iter()
            .flat_map(|parse_failure| parse_failure.notes)
            .fold(error, Diagnostic::note);
        Err(Box::new(
            error.hint("check the server URL. An automation hub has one URL per repository, ending in `/content/NAME/`"),
        ))
    }

    /// Returns the URL that lists a collection's versions, or `None` if the server has no
    /// collection API.
    fn versions_url(&self, name: &str) -> Result<Option<String>> {
        let (namespace, name) = name.split_once('.').unwrap_or((name, ""));
        Ok(self.base_urls()?.collections.map(|root| {
            format!(
                "{root}collections/{}/{}/versions/",
                percent_encode(namespace),
                percent_encode(name)
            )
        }))
    }

    /// Returns the versions of a collection, or `None` if the server does not have it.
    ///
    /// # Errors
    /// Fails if the request fails or the response is malformed.
    pub fn versions(&self, name: &str) -> Result<Option<Vec<Version>>> {
        let Some(url) = self.versions_url(name)? else { return Ok(None) };
        let mut versions = Vec::new();
        let exists = self.for_each_page(&format!("{url}?limit=100"), &mut |json| {
            // Pulp and Galaxy call the list `data`; older servers call it `results`.
            let list = json["data"].as_array().or_else(|| json["results"].as_array())?;
            versions
                .extend(list.iter().filter_map(|entry| version::parse(entry["version"].as_str()?)));
            Some(
                json["links"]["next"].as_str().or_else(|| json["next"].as_str()).map(str::to_owned),
            )
        })?;
        Ok(exists.then_some(versions))
    }

    /// Passes each page of a paginated list to `read_page`, which returns the link to the next
    /// page, if any, or `None` for a malformed page. Returns false if the first page does not
    /// exist.
    fn for_each_page(
        &self,
        first_url: &str,
        read_page: &mut dyn FnMut(&Json) -> Option<Option<String>>,
    ) -> Result<bool> {
        let mut url = first_url.to_owned();
        for page in 0..MAX_PAGES {
            let Some(json) = self.server.fetch_json(&url)? else {
                return if page == 0 {
                    Ok(false)
                } else {
                    Err(Box::new(self.unexpected_response(&url, "a page of its list is missing")))
                };
            };
            match read_page(&json) {
                None => {
                    return Err(Box::new(
                        self.unexpected_response(&url, "the response is not a list"),
                    ));
                }
                Some(None) => return Ok(true),
                Some(Some(next)) => {
                    let next = join_url(&url, &next);
                    if next == url {
                        return Err(Box::new(self.unexpected_response(
                            &url,
                            "the link to the next page points to the current page",
                        )));
                    }
                    url = next;
                }
            }
        }
        Err(Box::new(
            self.unexpected_response(
                first_url,
                &format!("its list has more than {MAX_PAGES} pages"),
            ),
        ))
    }

    /// Returns the error for a response from `url` that does not follow Galaxy's documented API.
    fn unexpected_response(&self, url: &str, problem: &str) -> Diagnostic {
        let error = Diagnostic::new(
            Kind::System,
            format!(
                "the galaxy server {} returned an unexpected response: {problem}",
                self.server.name
            ),
        );
        error.note(format!("request URL: {}", without_credentials(url)))
    }

    /// Returns one version of a collection, or `None` if the server does not have it.
    ///
    /// # Errors
    /// Fails if the request fails or the response is malformed.
    pub fn release(&self, name: &str, version: &str) -> Result<Option<Release>> {
        let Some(url) = self.versions_url(name)? else { return Ok(None) };
        let url = format!("{url}{}/", percent_encode(version));
        let Some(json) = self.server.fetch_json(&url)? else { return Ok(None) };
        let text = |value: &Json| value.as_str().map(str::to_owned);
        let parsed = (|| {
            let dependencies = json["metadata"]["dependencies"].as_object().into_iter().flatten();
            Some(Release {
                version: version::parse(json["version"].as_str()?)?,
                url: resolve_http_url(&url, json["download_url"].as_str()?)?,
                sha256: json["artifact"]["sha256"].as_str()?.to_lowercase(),
                dependencies: dependencies
                    .map(|(name, range)| Some((name.clone(), text(range)?)))
                    .collect::<Option<_>>()?,
                requires_ansible: text(&json["requires_ansible"]),
                signatures: json["signatures"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(|signature| text(&signature["signature"]))
                    .collect(),
            })
        })();
        parsed.map(Some).ok_or_else(|| {
            Box::new(self.unexpected_response(
                &url,
                "`version`, `download_url` or `artifact.sha256` is missing or wrong",
            ))
        })
    }

    /// Returns the requested version of a role, or its newest version. Returns `None` if the server
    /// does not have the role.
    ///
    /// # Errors
    /// Fails if the version does not exist, the request fails or the response is malformed.
    pub fn role(&self, name: &str, requested_version: Option<&str>) -> Result<Option<RoleInfo>> {
        let Some(root) = self.base_urls()?.roles else { return Ok(None) };
        let (owner, role_name) = name.split_once('.').unwrap_or(("", name));
        let url = format!(
            "{root}roles/?owner__username={}&name={}",
            percent_encode(owner),
            percent_encode(role_name)
        );
        let Some(json) = self.server.fetch_json(&url)? else { return Ok(None) };
        let Some(role) = json["results"].as_array().and_then(|results| results.first()) else {
            return Ok(None);
        };
        let id = role["id"]
            .as_u64()
            .map(|id| id.to_string())
            .or_else(|| role["id"].as_str().map(percent_encode));
        let id =
            id.ok_or_else(|| Box::new(self.unexpected_response(&url, "the role has no `id`")))?;
        let mut tags: Vec<(String, Option<String>)> = Vec::new();
        self.for_each_page(&format!("{root}roles/{id}/versions/?page_size=50"), &mut |json| {
            let text =
                |value: &Json| value.as_str().filter(|text| !text.is_empty()).map(str::to_owned);
            let list = json["results"].as_array()?.iter();
            tags.extend(list.filter_map(|entry| {
                Some((
                    text(&entry["name"])?,
                    text(&entry["source"]).or_else(|| text(&entry["download_url"])),
                ))
            }));
            Some(json["next_link"].as_str().or_else(|| json["next"].as_str()).map(str::to_owned))
        })?;
        let newest = tags
            .iter()
            .max_by_key(|(tag, _)| version::tag_sort_key(tag))
            .map(|(tag, _)| tag.clone());
        let branch =
            role["github_branch"].as_str().filter(|branch| !branch.is_empty()).unwrap_or("master");
        let version =
            requested_version.map(str::to_owned).or(newest).unwrap_or_else(|| branch.to_owned());
        let source = tags.iter().find(|(tag, _)| *tag == version);
        if source.is_none()
            && !tags.is_empty()
            && requested_version.is_some_and(|requested_version| {
                requested_version != branch && !looks_like_commit(requested_version)
            })
        {
            let error = Diagnostic::input(format!("the role `{name}` has no version `{version}`"));
            let mut available: Vec<&str> = tags.iter().map(|(tag, _)| tag.as_str()).collect();
            available.sort_by_key(|tag| std::cmp::Reverse(version::tag_sort_key(tag)));
            let available = available.iter().take(8).copied().collect::<Vec<_>>().join(", ");
            return Err(Box::new(error.note(format!("{} has {available}", self.server.name))));
        }
        let repository = || {
            let part = |key: &str| role[key].as_str().filter(|part| !part.is_empty());
            Some(format!(
                "https://github.com/{}/{}/archive/{version}.tar.gz",
                percent_encode(part("github_user")?),
                percent_encode(part("github_repo")?)
            ))
        };
        let archive_url = source
            .and_then(|(_, source)| source.as_ref())
            .and_then(|source| resolve_http_url(&url, source));
        let archive_url = archive_url.or_else(repository).ok_or_else(|| {
            Box::new(
                self.unexpected_response(&url, "the role has no `github_user` and `github_repo`"),
            )
        })?;
        Ok(Some(RoleInfo { version, url: archive_url }))
    }
}

/// Publishing.
impl Api {
    /// Uploads a collection archive. Returns the URL of the server's import task, if the response
    /// has one.
    ///
    /// # Errors
    /// Fails if the server rejects the upload.
    pub fn publish(&self, file_name: &str, bytes: &[u8]) -> Result<Option<String>> {
        let root = self.base_urls()?.collections.ok_or_else(|| {
            Box::new(self.unexpected_response(&self.server.url, "it has no API for collections"))
        })?;
        let url = format!("{root}artifacts/collections/");
        let digest = HEXLOWER.encode(&Sha256::digest(bytes));
        // The content cannot contain its own digest, so this boundary is safe.
        let boundary = format!("engine-{digest}");
        let name = file_name.replace(['"', '\r', '\n', '\\'], "_");
        let mut body =
            format!("--{boundary}\r\nContent-Disposition: form-data; name=\"sha256\"\r\n\r\n{digest}\r\n--{boundary}\r\n").into_bytes();
        let head = format!(
            "Content-Disposition: form-data; name=\"file\"; filename=\"{name}\"\r\nContent-Type: application/octet-stream\r\n\r\n"
        );
        body.extend(
            [head.as_bytes(), bytes, format!("\r\n--{boundary}--\r\n").as_bytes()].concat(),
        );
        let mut request = self.server.build_request(&url)?;
        request
            .headers
            .push(("Content-Type".into(), format!("multipart/form-data; boundary={boundary}")));
        let request = Request {
            method: "POST".into(),
            body: Some(body),
            timeout: request.timeout * 10,
            ..request
        };
        let response = self.server.send(request)?;
        if !matches!(response.status, Some(200..300)) {
            return Err(Box::new(self.server.http_error(&url, &response)));
        }
        let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        Ok(json["task"].as_str().map(|task| join_url(&url, task)))
    }

    /// Polls the import task at `task_url` until the server has imported the published collection.
    ///
    /// # Errors
    /// Fails if the import fails or is cancelled, or if `timeout` expires.
    pub fn wait_for_import(&self, task_url: &str, timeout: Option<Duration>) -> Result<()> {
        let started = Instant::now();
        let mut pause = Duration::from_millis(100);
        loop {
            let json = self.server.fetch_json(task_url)?.unwrap_or_default();
            match json["state"].as_str() {
                Some("completed") => return Ok(()),
                Some("failed" | "canceled") => {
                    let error =
                        Diagnostic::input(format!("{} rejected the collection", self.server.name));
                    let messages = json["messages"]
                        .as_array()
                        .into_iter()
                        .flatten()
                        .filter(|message| message["level"] != "INFO");
                    let server_messages = messages
                        .filter_map(|message| message["message"].as_str())
                        .chain(json["error"]["description"].as_str());
                    return Err(Box::new(
                        server_messages.take(20).fold(error, |error, message| error.note(message)),
                    ));
                }
                _ if timeout.is_some_and(|timeout| started.elapsed() > timeout) => {
                    let error = Diagnostic::new(
                        Kind::System,
                        format!("{} is still processing the collection", self.server.name),
                    );
                    return Err(Box::new(error.note(format!("{task_url} shows its progress"))));
                }
                _ => std::thread::sleep(pause),
            }
            pause = (pause * 2).min(Duration::from_secs(5));
        }
    }
}

fn looks_like_commit(version: &str) -> bool {
    version.len() >= 7 && version.chars().all(|digit| digit.is_ascii_hexdigit())
}

/// Resolves the download link `reference` against `base`. Returns `None` unless the result is an
/// HTTP(S) URL: a server may redirect to other servers, but not to local files.
fn resolve_http_url(base: &str, reference: &str) -> Option<String> {
    Some(join_url(base, reference))
        .filter(|url| url.starts_with("https://") || url.starts_with("http://"))
}

/// Returns the URL with a trailing slash.
fn with_trailing_slash(url: String) -> String {
    if url.ends_with('/') { url } else { format!("{url}/") }
}

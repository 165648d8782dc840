//! Role operations of the Galaxy API (version 1).

use super::Api;
use crate::servers::percent_encode;
use host::clients::http::Request;
use language::diagnostic::{Diagnostic, Result};
use serde_json::Value as Json;

/// The maximum number of search results.
const MAX_SEARCH_RESULTS: usize = 1000;

/// A role search query.
#[derive(Debug, Default)]
pub struct Search {
    /// Terms to match against the name or description.
    pub words: Vec<String>,
    /// The role's author.
    pub author: Option<String>,
    /// Platforms, separated by commas.
    pub platforms: Option<String>,
    /// Tags, separated by commas.
    pub tags: Option<String>,
}

impl Api {
    /// Returns the base URL of the server's role API (v1), or fails if it has none.
    fn roles_url(&self) -> Result<String> {
        self.base_urls()?.roles.ok_or_else(|| {
            Box::new(self.unexpected_response(&self.server.url, "it has no API for roles"))
        })
    }

    /// Searches for roles and returns their names and descriptions.
    ///
    /// # Errors
    /// Fails if the request fails or the response is malformed.
    pub fn search_roles(&self, search: &Search) -> Result<Vec<(String, String)>> {
        let mut url = format!("{}search/roles/?page_size={MAX_SEARCH_RESULTS}", self.roles_url()?);
        let words = Some(search.words.join(" ")).filter(|words| !words.is_empty());
        let parts = [
            ("autocomplete", &words),
            ("username_autocomplete", &search.author),
            ("platforms_autocomplete", &search.platforms),
            ("tags_autocomplete", &search.tags),
        ];
        for (name, value) in parts {
            url.extend(value.iter().map(|value| format!("&{name}={}", percent_encode(value))));
        }
        let json = self.server.fetch_json(&url)?.unwrap_or_default();
        let results = json["results"].as_array().ok_or_else(|| {
            Box::new(self.unexpected_response(&url, "the response is not a list"))
        })?;
        let text = |value: &Json| value.as_str().unwrap_or_default().to_owned();
        let owner = |role: &Json| {
            role["username"]
                .as_str()
                .or(role["summary_fields"]["namespace"]["name"].as_str())
                .unwrap_or_default()
                .to_owned()
        };
        Ok(results
            .iter()
            .map(|role| {
                (format!("{}.{}", owner(role), text(&role["name"])), text(&role["description"]))
            })
            .collect())
    }

    /// Returns the server's full record of a role, or `None` if it does not have the role.
    ///
    /// # Errors
    /// Fails if the request fails or the response is malformed.
    pub fn describe_role(&self, name: &str) -> Result<Option<Json>> {
        let (owner, role_name) = name.split_once('.').unwrap_or(("", name));
        let url = format!(
            "{}roles/?owner__username={}&name={}",
            self.roles_url()?,
            percent_encode(owner),
            percent_encode(role_name)
        );
        let json = self.server.fetch_json(&url)?.unwrap_or_default();
        Ok(json["results"].as_array().and_then(|results| results.first()).cloned())
    }

    /// Asks the server to import a role from a GitHub repository. Returns the record of each import
    /// that was started.
    ///
    /// # Errors
    /// Fails if the server rejects the request.
    pub fn import_role(
        &self,
        user: &str,
        repository: &str,
        branch: Option<&str>,
        name: Option<&str>,
    ) -> Result<Vec<Json>> {
        let url = format!("{}imports/", self.roles_url()?);
        let mut fields = vec![
            ("github_user", user),
            ("github_repo", repository),
            ("github_reference", branch.unwrap_or_default()),
        ];
        fields.extend(name.map(|name| ("alternate_role_name", name)));
        let json = self.send("POST", &url, &fields)?;
        json["results"].as_array().cloned().ok_or_else(|| {
            Box::new(self.unexpected_response(&url, "the response contains no import"))
        })
    }

    /// Sends a mutating request with form-encoded fields.
    fn send(&self, method: &str, url: &str, fields: &[(&str, &str)]) -> Result<Json> {
        let body = fields
            .iter()
            .map(|(name, value)| format!("{name}={}", percent_encode(value)))
            .collect::<Vec<_>>()
            .join("&");
        let mut request = self.server.build_request(url)?;
        if !fields.is_empty() {
            request
                .headers
                .push(("Content-Type".into(), "application/x-www-form-urlencoded".into()));
        }
        let body = (!fields.is_empty()).then(|| body.into_bytes());
        let response = self.server.send(Request { method: method.into(), body, ..request })?;
        if !matches!(response.status, Some(200..300)) {
            return Err(Box::new(self.server.http_error(url, &response)));
        }
        Ok(serde_json::from_slice(&response.body).unwrap_or_default())
    }

    /// Registers a CI integration: the server accepts build notifications for a GitHub repository
    /// from `source`, authenticated by `secret`.
    ///
    /// # Errors
    /// Fails if the server rejects the request.
    pub fn add_integration(
        &self,
        source: &str,
        user: &str,
        repository: &str,
        secret: &str,
    ) -> Result<()> {
        let url = format!("{}notification_secrets/", self.roles_url()?);
        let fields = [
            ("source", source),
            ("github_user", user),
            ("github_repo", repository),
            ("secret", secret),
        ];
        self.send("POST", &url, &fields).map(drop)
    }

    /// Returns the CI integrations (notification secrets) that are registered on the server.
    ///
    /// # Errors
    /// Fails if the request fails or the response is malformed.
    pub fn integrations(&self) -> Result<Vec<Json>> {
        let url = format!("{}notification_secrets", self.roles_url()?);
        let json = self.server.fetch_json(&url)?.unwrap_or_default();
        let list = json.as_array().or_else(|| json["results"].as_array()).cloned();
        list.ok_or_else(|| Box::new(self.unexpected_response(&url, "the response is not a list")))
    }

    /// Deletes the CI integration with this ID from the server.
    ///
    /// # Errors
    /// Fails if the server rejects the request.
    pub fn remove_integration(&self, id: u64) -> Result<()> {
        self.send("DELETE", &format!("{}notification_secrets/{id}/", self.roles_url()?), &[])
            .map(drop)
    }

    /// Removes a repository's roles from the server and returns their names.
    ///
    /// # Errors
    /// Fails if the server rejects the request.
    pub fn remove_role(&self, user: &str, repository: &str) -> Result<Vec<String>> {
        let url = format!(
            "{}removerole/?github_user={}&github_repo={}",
            self.roles_url()?,
            percent_encode(user),
            percent_encode(repository)
        );
        let json = self.send("DELETE", &url, &[])?;
        let removed = json["deleted_roles"].as_array().into_iter().flatten();
        Ok(removed
            .filter_map(|role| {
                Some(format!("{}.{}", role["namespace"].as_str()?, role["name"].as_str()?))
            })
            .collect())
    }

    /// Returns the status of one role import by ID, or of a repository's recent imports.
    ///
    /// # Errors
    /// Fails if the server has no such import.
    pub fn imports(&self, query: &ImportQuery<'_>) -> Result<Vec<Json>> {
        match query {
            ImportQuery::Number(id) => self.import_by_id(u128::from(*id)),
            // By default, the oldest import comes first.
            ImportQuery::Of(user, repository) => self.find_imports(&format!(
                "github_user={}&github_repo={}&order_by=-created",
                percent_encode(user),
                percent_encode(repository)
            )),
        }
    }

    /// Returns the status of the role import with an ID from [`import_id`].
    ///
    /// # Errors
    /// Fails if the server has no such import.
    pub fn import_by_id(&self, id: u128) -> Result<Vec<Json>> {
        self.find_imports(&format!("id={id}"))
    }

    /// Returns the role imports that match a URL query string, and fails if there are none.
    fn find_imports(&self, query: &str) -> Result<Vec<Json>> {
        let json = self
            .server
            .fetch_json(&format!("{}imports?{query}", self.roles_url()?))?
            .unwrap_or_default();
        let found = json["results"].as_array().or_else(|| json["data"].as_array());
        let found = found.filter(|results| !results.is_empty()).cloned();
        found.ok_or_else(|| {
            Box::new(Diagnostic::input(format!("{} has no matching role import", self.server.name)))
        })
    }
}

/// Returns the ID in the record of an import. The IDs of galaxy_ng are UUIDs written as integers,
/// which JSON parsing rounds, so they are taken from `pulp_id`.
pub fn import_id(record: &Json) -> Option<u128> {
    let from_uuid = || u128::from_str_radix(&record["pulp_id"].as_str()?.replace('-', ""), 16).ok();
    record["id"].as_u64().map(u128::from).or_else(from_uuid)
}

/// Selects role imports.
#[derive(Debug)]
pub enum ImportQuery<'a> {
    /// One import, by ID.
    Number(u64),
    /// The imports of a repository, by user and repository name.
    Of(&'a str, &'a str),
}

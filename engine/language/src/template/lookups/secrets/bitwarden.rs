//! `community.general.bitwarden`: Bitwarden items, through the program `bw`.
//!
//! Source: <https://bitwarden.com/help/cli/>.

use super::program::{PasswordManagerCli, stderr_contains};
use super::{StoreResponse, store_error};
use crate::configuration::OptionOrigin::Argument;
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

const OPTIONS: &[&str] = &[
    "bw_session",
    "collection_id",
    "collection_name",
    "field",
    "organization_id",
    "result_count",
    "search",
    "sync",
];

struct Bitwarden<'a> {
    program: PasswordManagerCli<'a>,
    organization: Option<String>,
}

impl Bitwarden<'_> {
    /// Runs a query within the organization, and returns the objects that it prints.
    fn query(&self, args: &[&str]) -> Result<Vec<Value>, Error> {
        let mut args = args.to_vec();
        args.extend(self.organization.iter().flat_map(|id| ["--organizationid", id.as_str()]));
        args.push("--nointeraction");
        let output = match self.program.run_cached(&args)? {
            Err(failure)
                if args.first() == Some(&"get") && stderr_contains(&failure, "Not found.") =>
            {
                return Ok(Vec::new());
            }
            response => stdout_or_error(response)?,
        };
        let json =
            Value::parse_json(&output).map_err(|_| template_error("`bw` printed no JSON"))?;
        Ok(json.as_list().map_or_else(|| vec![json.clone()], <[Value]>::to_vec))
    }

    /// Returns the IDs of the collections with this name, ignoring case.
    fn collection_ids(&self, name: &str) -> Result<Vec<String>, Error> {
        let has_name = |collection: &&Value| {
            let found = collection.get("name").and_then(Value::as_str);
            found.is_some_and(|found| found.to_lowercase() == name.to_lowercase())
        };
        let collections = self.query(&["list", "collections", "--search", name])?;
        let ids = collections.iter().filter(has_name).filter_map(|collection| collection.get("id"));
        let ids: Vec<String> = ids.map(ToString::to_string).collect();
        if ids.is_empty() {
            return Err(template_error(format!("Bitwarden has no collection named `{name}`")));
        }
        Ok(ids)
    }

    /// Returns the items whose property `search` equals `term`. An empty `term` returns all items.
    /// An empty `search` returns all of Bitwarden's search results for the term.
    fn search_items(
        &self,
        term: &str,
        search: &str,
        collection: Option<&str>,
    ) -> Result<Vec<Value>, Error> {
        let mut args = match (search, term) {
            (_, "") => vec!["list", "items"],
            ("id", _) => vec!["get", "item", term],
            _ => vec!["list", "items", "--search", term],
        };
        args.extend(collection.into_iter().flat_map(|id| ["--collectionid", id]));
        let mut items = self.query(&args)?;
        if !term.is_empty() && !search.is_empty() {
            items.retain(|item| item.get(search).and_then(Value::as_str) == Some(term));
        }
        Ok(items)
    }
}

fn stdout_or_error(response: StoreResponse) -> Result<String, Error> {
    response.map(|output| output.to_string()).map_err(|mut failure| {
        failure
            .hint
            .get_or_insert_with(|| "unlock it: export BW_SESSION=$(bw unlock --raw)".into());
        store_error(failure, None)
    })
}

/// Returns an item's custom field, else the field of its login, else its own property.
fn field_of(item: &Value, field: &str) -> Option<Value> {
    let custom = item.get("fields").and_then(Value::as_list).unwrap_or_default();
    let custom = custom
        .iter()
        .find(|custom_field| custom_field.get("name").and_then(Value::as_str) == Some(field));
    let value = custom.and_then(|custom_field| custom_field.get("value"));
    value.or_else(|| item.get("login")?.get(field)).or_else(|| item.get(field)).cloned()
}

/// Implements `bitwarden`: returns, for each collection and term, the matching items or one field
/// of each.
pub(super) fn bitwarden_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options("bitwarden", &[OPTIONS]);
    let sync = settings.flag("sync", false)?;
    let session = settings.argument(&["bw_session"])?;
    let program = PasswordManagerCli {
        request,
        name: "bw",
        env_vars: session.into_iter().map(|key| ("BW_SESSION", key)).collect(),
        install_hint: "install Bitwarden's command line program",
        cache_version: format!("synchronised: {sync}"),
    };
    if sync {
        stdout_or_error(program.run_cached(&["sync", "--nointeraction"])?)?;
    }
    let bitwarden = Bitwarden { program, organization: settings.argument(&["organization_id"])? };
    let collections: Vec<Option<String>> =
        match (settings.argument(&["collection_name"])?, settings.argument(&["collection_id"])?) {
            (Some(_), Some(_)) => {
                return Err(template_error("set `collection_name` or `collection_id`, not both"));
            }
            (Some(name), None) => bitwarden.collection_ids(&name)?.into_iter().map(Some).collect(),
            (None, id) => vec![id],
        };
    let search = settings.value(&[Argument("search")])?;
    let search = search.map_or_else(|| "name".to_owned(), |search| search.to_string());
    let field = settings.argument(&["field"])?;
    let expected_count: Option<i64> = settings.parse_as(&[Argument("result_count")])?;
    let term_text = |term: &Value| if term.truthy() { term.to_string() } else { String::new() };
    let mut terms: Vec<String> = request.terms.iter().map(term_text).collect();
    if terms.is_empty() {
        terms.push(String::new());
    }
    let mut out = Vec::new();
    for collection in &collections {
        for term in &terms {
            let mut found = bitwarden.search_items(term, &search, collection.as_deref())?;
            if let Some(field) = field.as_deref().filter(|_| !found.is_empty()) {
                found = found.iter().filter_map(|item| field_of(item, field)).collect();
                if found.is_empty() {
                    return Err(template_error(format!("field {field} does not exist in {term}")));
                }
            }
            if let Some(count) = expected_count.filter(|count| *count != found.len() as i64) {
                return Err(template_error(format!(
                    "Number of results doesn't match result_count! ({} != {count})",
                    found.len()
                )));
            }
            out.push(Value::list(found));
        }
    }
    Ok(out)
}

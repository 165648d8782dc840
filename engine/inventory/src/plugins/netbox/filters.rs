//! Applies the query filters. NetBox ignores a filter that a list does not have and returns the
//! whole list, so every filter is checked against the API schema first.

use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::Value;
use serde_json::Value as Json;
use services::{Api, Failure, percent_encode};

/// The lists of machines: their paths, their names in messages and their own filter options.
const MACHINE_ENDPOINTS: [(&str, &str, &str); 2] = [
    ("/dcim/devices/", "devices", "device_query_filters"),
    ("/virtualization/virtual-machines/", "virtual machines", "vm_query_filters"),
];

/// A filter's name and value.
type Filter = (String, String);

/// Returns the request paths for devices and for virtual machines. A path is `None` if there are
/// `query_filters` but no filter applies to that list.
pub(super) fn machine_paths(api: &Api<'_>, options: &Options<'_>) -> Result<Vec<Option<String>>> {
    let shared = filters(options, "query_filters")?;
    let list_filters = MACHINE_ENDPOINTS
        .iter()
        .map(|(.., option)| filters(options, option))
        .collect::<Result<Vec<_>>>()?;
    let has_filters = !shared.is_empty() || list_filters.iter().any(|filters| !filters.is_empty());
    let schema = if has_filters {
        fetch_schema(api).map_err(|failure| options.service_error(*failure))?
    } else {
        Json::Null
    };
    let unknown_error = |option: &str, name: &str| {
        options.invalid_option_error(
            option,
            "has a filter that NetBox would ignore",
            &Value::str(name),
        )
    };
    if let Some((name, _)) = shared.iter().find(|(name, _)| {
        !MACHINE_ENDPOINTS.iter().any(|(path, ..)| has_filter(&schema, path, name))
    }) {
        return Err(unknown_error("query_filters", name));
    }
    let mut paths = Vec::new();
    for ((path, title, option), list_filters) in MACHINE_ENDPOINTS.into_iter().zip(&list_filters) {
        if let Some((name, _)) =
            list_filters.iter().find(|(name, _)| !has_filter(&schema, path, name))
        {
            return Err(unknown_error(option, name));
        }
        let (mut applied, dropped): (Vec<&Filter>, Vec<&Filter>) =
            shared.iter().partition(|(name, _)| has_filter(&schema, path, name));
        applied.extend(list_filters);
        if applied.is_empty() && !shared.is_empty() {
            paths.push(None);
            continue;
        }
        for (name, _) in dropped {
            options.warn(format!("`{name}` in `query_filters` does not filter {title}"));
        }
        let query: Vec<String> = applied
            .iter()
            .map(|(name, value)| format!("&{}={}", percent_encode(name), percent_encode(value)))
            .collect();
        paths.push(Some(format!("{path}?limit=0{}", query.concat())));
    }
    Ok(paths)
}

/// Returns the filters in an option. A list of values repeats its filter.
fn filters(options: &Options<'_>, option: &str) -> Result<Vec<Filter>> {
    let mut filters = Vec::new();
    for entry in options.list(option)? {
        let invalid =
            || options.invalid_option_error(option, "must list names with their values", &entry);
        for (name, value) in entry.as_map().ok_or_else(invalid)? {
            let values = value.as_list().unwrap_or(std::slice::from_ref(value));
            // Without a value, the filter would vanish and select everything.
            if values.is_empty() {
                return Err(invalid());
            }
            filters
                .extend(values.iter().map(|value| (name.to_string(), value.reveal().to_string())));
        }
    }
    Ok(filters)
}

/// Fetches the OpenAPI schema, which moved in NetBox 3.5.
fn fetch_schema(api: &Api<'_>) -> services::Result<Json> {
    let schema = match api.get("/schema/?format=json") {
        Err(failure) if failure.status == Some(404) => api.get("/docs/?format=openapi"),
        schema => schema,
    };
    schema.map_err(|failure: Box<Failure>| {
        Box::new(failure.note("the schema is needed to check the query filters"))
    })
}

/// Returns true if the list at `path` has this filter. The schema omits custom fields.
fn has_filter(schema: &Json, path: &str, name: &str) -> bool {
    // The schema's paths may be prefixed with NetBox's base path and `/api`. Endpoints of NetBox
    // plugins must not match.
    let is_list = |key: &str| key == path || key.ends_with(&format!("/api{path}"));
    let lists = schema["paths"].as_object().into_iter().flatten().filter(|(key, _)| is_list(key));
    let mut parameters =
        lists.filter_map(|(_, list)| list["get"]["parameters"].as_array()).flatten();
    name.starts_with("cf_") || parameters.any(|parameter| parameter["name"] == name)
}

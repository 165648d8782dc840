//! Jinja's and Ansible's filters, grouped by input type.

mod arguments;
pub(crate) mod containers;
pub(crate) mod dates;
mod durations;
pub(crate) mod formats;
pub(crate) mod network;
mod numbers;
pub(crate) mod passwords;
pub(crate) mod text;

use super::before_2_19::verbatim;
use super::scope::omit::{OMIT, contains_omitted, without_omitted};
use super::values::call_arguments::{Call, DataFilter, ValueFilter};
use super::values::convert::{text_of, to_jinja, to_partial_data, to_plain_data};
use super::values::errors::plugin_error;
use super::values::undefined::{ChainableUndefined, first_placeholder};
use containers::{dicts, json_query, keys, lists, random, select, sets};
use formats::{certificates, json, masking, vaults, yaml};
use minijinja::value::{Rest, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, State, Value as JinjaValue};
use protocol::value::Value;
use text::{encoding, paths, patterns, strings};

/// A filter is listed by its short name, or by its fully qualified name if a different filter has
/// the same short name.
const DATA_FILTERS: &[&[(&str, DataFilter)]] = &[
    certificates::FILTERS,
    dates::FILTERS,
    dicts::FILTERS,
    durations::FILTERS,
    encoding::FILTERS,
    json::FILTERS,
    json_query::FILTERS,
    keys::FILTERS,
    masking::FILTERS,
    network::FILTERS,
    numbers::FILTERS,
    passwords::FILTERS,
    paths::FILTERS,
    patterns::FILTERS,
    strings::FILTERS,
    vaults::FILTERS,
    yaml::FILTERS,
];

const VALUE_FILTERS: &[&[(&str, ValueFilter)]] = &[
    select::FILTERS,
    lists::VALUE_FILTERS,
    dicts::VALUE_FILTERS,
    dates::VALUE_FILTERS,
    patterns::VALUE_FILTERS,
    random::VALUE_FILTERS,
    sets::VALUE_FILTERS,
    paths::VALUE_FILTERS,
    yaml::VALUE_FILTERS,
];

/// Filters that convert any input to a string.
const STRING_FILTERS: &[&str] = &[
    "capitalize",
    "center",
    "e",
    "escape",
    "forceescape",
    "format",
    "lower",
    "quote",
    "replace",
    "striptags",
    "title",
    "trim",
    "upper",
    "wordcount",
];
/// Filters that convert any input except bytes to a string.
const BYTES_FILTERS: &[&str] =
    &["b64encode", "checksum", "comment", "hash", "md5", "sha1", "to_uuid"];

/// Returns true if the filter needs Python's `str` of this input. That cannot be derived from a
/// `Value`, which has no tuples or bytes.
fn needs_python_str(filter: &str, input: &JinjaValue) -> bool {
    match input.kind() {
        ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
            STRING_FILTERS.contains(&filter) || BYTES_FILTERS.contains(&filter)
        }
        ValueKind::Bytes => STRING_FILTERS.contains(&filter),
        _ => false,
    }
}

/// Returns the names of all filters.
pub(crate) fn filter_names() -> impl Iterator<Item = &'static str> {
    let data_filters = DATA_FILTERS.iter().flat_map(|t| t.iter().map(|(n, _)| *n));
    data_filters.chain(VALUE_FILTERS.iter().flat_map(|t| t.iter().map(|(n, _)| *n)))
}

/// Attributes an error to a filter. A short name is reported as `ansible.builtin.NAME`.
fn filter_error(name: &str, error: Error) -> Error {
    let prefix = if name.contains('.') { "" } else { "ansible.builtin." };
    plugin_error("filter", &format!("{prefix}{name}"), error)
}

/// Returns the function that marks this filter's result, if the result is verbatim text.
fn result_marker(filter: &str) -> fn(JinjaValue) -> JinjaValue {
    if verbatim::FILTERS.contains(&filter) { verbatim::mark } else { std::convert::identity }
}

/// Registers all built-in filters in a Jinja environment.
pub(crate) fn register_filters(environment: &mut Environment<'static>) {
    for (name, filter) in DATA_FILTERS.iter().flat_map(|t| t.iter()) {
        let filter = *filter;
        let finish = result_marker(name);
        environment.add_filter(
            *name,
            move |args: Rest<ValueOrKwargs>| -> Result<JinjaValue, Error> {
                let call = Call::filter_with_empty_else(args)?;
                if call.is_undefined() {
                    return Ok(ChainableUndefined::unchain(call.value));
                }
                if let Some(gap) = first_placeholder(&call) {
                    return Ok(gap);
                }
                arguments::reject_unknown_keywords(name, &call)
                    .map_err(|e| filter_error(name, e))?;
                if *name == "json_query"
                    && let Some(found) =
                        json_query::query_variables(&call).map_err(|e| filter_error(name, e))?
                {
                    return Ok(to_jinja(found));
                }
                let value = if dicts::REARRANGING_FILTERS.contains(name) {
                    to_partial_data(&call.value)?
                } else {
                    to_plain_data(&call.value)?
                };
                let value = if needs_python_str(name, &call.value) {
                    Value::from(text_of(&call.value)?)
                } else {
                    value
                };
                let filtered = filter(&value, &call).map_err(|e| filter_error(name, e))?;
                // If the result is a string, recompute it without the omitted values. Filters that
                // pass `omit` through still do so.
                let is_text = filtered.as_str().is_some_and(|text| text != OMIT);
                let filtered = match &value {
                    Value::Str(text) if is_text && **text == *OMIT => {
                        filter(&Value::str(""), &call).map_err(|e| filter_error(name, e))?
                    }
                    value if is_text && contains_omitted(value) => {
                        filter(&without_omitted(value.clone()), &call)
                            .map_err(|e| filter_error(name, e))?
                    }
                    _ => filtered,
                };
                Ok(finish(to_jinja(filtered)))
            },
        );
    }
    for (name, filter) in VALUE_FILTERS.iter().flat_map(|t| t.iter()) {
        let filter = *filter;
        let finish = result_marker(name);
        let accepts_undefined = matches!(*name, "default" | "d" | "mandatory");
        environment.add_filter(
            *name,
            move |state: &mut State<'_, '_>,
                  args: Rest<ValueOrKwargs>|
                  -> Result<JinjaValue, Error> {
                let call = if accepts_undefined {
                    Call::filter(args)?
                } else {
                    Call::filter_with_empty_else(args)?
                };
                if call.is_undefined() && !accepts_undefined {
                    return Ok(ChainableUndefined::unchain(call.value));
                }
                if let Some(gap) = first_placeholder(&call) {
                    return Ok(gap);
                }
                arguments::reject_unknown_keywords(name, &call)
                    .map_err(|e| filter_error(name, e))?;
                filter(state, &call)
                    .map(ChainableUndefined::unchain)
                    .map(finish)
                    .map_err(|e| filter_error(name, e))
            },
        );
    }
}

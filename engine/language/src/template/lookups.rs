//! Lookups: `lookup`, `query` and `with_NAME`.

mod config;
mod files;
mod inline;
mod lists;
mod password;
mod secrets;
mod sequence;
mod settings;
mod system;
mod tables;
mod url;

use super::rendering::evaluate::{self, compute_as_data, render_node};
use super::rendering::plugins;
use super::scope::{Binding, cache, speculation};
use super::values::call_arguments::{self, Call};
use super::values::convert::{self, to_jinja, to_plain_data};
use super::values::errors::{
    from_diagnostic, plugin_error, record_missing_variable, template_error, to_diagnostic,
    undefined_cause, with_plugin_hint,
};
use super::values::frame::{self, Frame};
use super::values::{containers, lazy_value, taint};
use crate::confinement::{self, Identity, IdentityBuilder};
use crate::diagnostic::{Diagnostic, Kind, Result};
use crate::offline::{self, Cause, CauseKind};
use crate::plugins::{Kind as PluginKind, Plugin};
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::yaml::Node;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;
use std::sync::Arc;

/// The input of a lookup.
struct LookupRequest<'a> {
    /// The frame of the calling template.
    frame: &'a Arc<Frame>,
    /// The positional arguments.
    terms: Vec<Value>,
    /// The keyword arguments.
    options: &'a Call,
    /// The role subdirectory to search for the task's files: `vars`, `templates` or `files`.
    role_subdirectory: &'static str,
}

/// Lookups that read or change state outside the playbook's own files.
const EXTERNAL_LOOKUPS: [&str; 4] = ["pipe", "lines", "password", "url"];

/// Lookups whose results may come from outside the repository, and are not marked as secret.
const READING_LOOKUPS: [&str; 6] = ["pipe", "lines", "url", "file", "ini", "csvfile"];

type Lookup = fn(&LookupRequest<'_>) -> std::result::Result<Vec<Value>, Error>;

const LOOKUPS: &[&[(&str, Lookup)]] = &[
    lists::LOOKUPS,
    sequence::LOOKUPS,
    files::LOOKUPS,
    tables::LOOKUPS,
    system::LOOKUPS,
    config::LOOKUPS,
    password::LOOKUPS,
    secrets::LOOKUPS,
    url::LOOKUPS,
];

impl LookupRequest<'_> {
    /// Iterates over the lookup's terms as strings.
    fn term_strings(&self) -> impl Iterator<Item = String> + '_ {
        self.terms.iter().map(ToString::to_string)
    }
    fn option(&self, name: &str) -> std::result::Result<Option<Value>, Error> {
        self.options.data(usize::MAX, name)
    }
    /// Returns a keyword option of the lookup as a string, if it is given.
    fn string_option(&self, name: &str) -> std::result::Result<Option<String>, Error> {
        self.options.text(usize::MAX, name)
    }
    /// Returns a boolean keyword option of the lookup, or `default` if it is absent.
    fn flag(&self, name: &str, default: bool) -> std::result::Result<bool, Error> {
        Ok(self.options.flag_or_none(usize::MAX, name)?.unwrap_or(default))
    }
}

/// The implementation of a lookup: built in, or a user's plugin.
enum Implementation {
    BuiltIn(Lookup),
    User(Plugin),
}

impl Implementation {
    /// Runs the lookup and returns its results.
    fn run(
        &self,
        name: &str,
        request: &LookupRequest<'_>,
    ) -> std::result::Result<Vec<Value>, Error> {
        let results = self.call(name, request)?;
        let short_name = name.rsplit('.').next().unwrap_or(name);
        if matches!(self, Implementation::User(_)) || READING_LOOKUPS.contains(&short_name) {
            let names: Vec<String> =
                request.term_strings().chain([frame::rendered_variables()]).collect();
            crate::outside::record(
                format!("lookup {short_name}"),
                names.join(" "),
                Value::list(results.clone()),
            );
        }
        Ok(results)
    }

    fn call(
        &self,
        name: &str,
        request: &LookupRequest<'_>,
    ) -> std::result::Result<Vec<Value>, Error> {
        match self {
            Implementation::BuiltIn(lookup) => {
                let short_name = name.rsplit('.').next().unwrap_or(name);
                lookup(request).map_err(|error| {
                    // This machine may lack the credentials for a secret store.
                    if offline::is_tolerant()
                        && secrets::LOOKUPS.iter().any(|(store, _)| *store == short_name)
                    {
                        return taint::unknown_error(
                            &Cause::new(CauseKind::Lookup, short_name).label(),
                        );
                    }
                    plugin_error("lookup", name, error)
                })
            }
            Implementation::User(plugin) => {
                let results = plugins::run(plugin, name, &request.terms, request.options)?;
                if name
                    .rsplit('.')
                    .next()
                    .is_some_and(|short_name| short_name.starts_with("random"))
                    && request.options.keyword_arg("seed").is_none()
                {
                    frame::record_volatile_use("a random value");
                }
                Ok(results.as_list().unwrap_or_default().to_vec())
            }
        }
    }

    /// Returns true if the lookup depends only on its terms, variables and the project's files.
    /// Only such lookups run when `engine diff` evaluates an untrusted project.
    fn reads_only_project(&self, short_name: &str) -> bool {
        let tables = [lists::LOOKUPS, sequence::LOOKUPS, files::LOOKUPS, tables::LOOKUPS];
        let mut names = tables.into_iter().flatten().map(|(name, _)| *name);
        matches!(self, Implementation::BuiltIn(_))
            && (matches!(short_name, "varnames" | "inventory_hostnames")
                || names.any(|name| name == short_name))
    }

    /// Fails if the lookup accesses external state (a user's plugin, or one of `EXTERNAL_LOOKUPS`)
    /// while earlier tasks have not finished. Speculative rendering may only use lookups that
    /// depend solely on their terms and on variables.
    fn require_task_started(&self, name: &str, frame: &Frame) -> std::result::Result<(), Error> {
        let short_name = name.rsplit('.').next().unwrap_or(name);
        match self {
            Implementation::BuiltIn(_)
                if short_name == "vars"
                    || lists::LOOKUPS.iter().any(|(builtin, _)| *builtin == short_name) =>
            {
                Ok(())
            }
            _ if confinement::is_active() && !self.reads_only_project(short_name) => {
                Err(taint::unknown_error(&Cause::new(CauseKind::Lookup, short_name).label()))
            }
            _ if speculation::is_speculative() => Err(template_error("its task has not started")),
            Implementation::BuiltIn(_) if !EXTERNAL_LOOKUPS.contains(&short_name) => Ok(()),
            // The two exceptions have constants of their own.
            _ if are_volatile_values_constant() && !matches!(short_name, "password" | "pipe") => {
                Err(taint::unknown_error(&format!("the lookup `{name}`")))
            }
            // In a plan, `password` only reads files.
            _ if short_name != "password" && !frame.may_execute() => {
                Err(taint::unknown_error(&format!("the lookup `{name}`")))
            }
            _ => frame::require_task_started(Some(frame)),
        }
    }
}

/// Iterates over the built-in lookups with their names.
fn builtin_lookups() -> impl Iterator<Item = &'static (&'static str, Lookup)> {
    LOOKUPS.iter().flat_map(|t| t.iter())
}

/// Returns the names of all lookups.
pub(crate) fn lookup_names() -> impl Iterator<Item = &'static str> {
    builtin_lookups().map(|(name, _)| *name)
}

/// Finds a lookup by name, preferring a user's plugin to a built-in. Fails if there is none.
fn find(name: &str) -> std::result::Result<Implementation, Error> {
    let native: Vec<&str> = lookup_names().collect();
    let builtin = plugins::builtin_name(PluginKind::Lookup, name, &native).and_then(|short_name| {
        builtin_lookups().find(|(n, _)| short_name == *n).map(|(_, lookup)| *lookup)
    });
    if let Some(plugin) = plugins::find(PluginKind::Lookup, name, &native)? {
        return Ok(Implementation::User(plugin));
    }
    if builtin.is_none() {
        plugins::require_installed(PluginKind::Lookup, name)?;
    }
    let not_found = || {
        let error = Diagnostic::new(Kind::Template, format!("there is no lookup `{name}`"))
            .with_ansible_message(format!("The lookup plugin '{name}' was not found."));
        with_plugin_hint(error, PluginKind::Lookup, name, &native)
    };
    builtin.map(Implementation::BuiltIn).ok_or_else(|| from_diagnostic(not_found()))
}

/// Implements `lookup('name', …)`, and `query('name', …)`, which always returns a list.
pub(crate) fn lookup_function(
    mut call: Call,
    wants_list: bool,
) -> std::result::Result<JinjaValue, Error> {
    cache::mark_uncacheable();
    if call.positional.is_empty() {
        return Err(template_error("a lookup needs a name"));
    }
    let name = to_plain_data(&call.positional.remove(0))?.to_string();
    let frame = Frame::current().ok_or_else(|| {
        template_error("a lookup can only run while a template is being rendered")
    })?;
    let wants_list = call.flag_or_none(usize::MAX, "wantlist")?.unwrap_or(wants_list);
    let errors = call.text(usize::MAX, "errors")?;
    // The `default` argument may itself be undefined.
    let default_is_undefined =
        call.keyword_arg("default").is_some_and(call_arguments::is_undefined);
    call.named.retain(|(option, _)| !matches!(option.as_str(), "wantlist" | "errors"));
    let results = find(&name).and_then(|lookup| {
        let terms = call.positional_data()?;
        taint::require_known("the lookup")?;
        lookup.require_task_started(&name, &frame)?;
        Ok(lookup.run(
            &name,
            &LookupRequest {
                frame: &frame,
                terms,
                options: &call,
                role_subdirectory: role_subdirectory(frame.module().unwrap_or_default()),
            },
        ))
    });
    let results = match results {
        Ok(Err(e)) if default_is_undefined && e.kind() == minijinja::ErrorKind::UndefinedError => {
            return Ok(JinjaValue::UNDEFINED);
        }
        results => results.flatten(),
    };
    let results = match (results, errors.as_deref()) {
        (Err(_), Some(policy @ ("ignore" | "warn"))) if !taint::is_unknown() => {
            if policy == "warn" {
                // The error may quote the lookup's arguments, and `no_log` does not hide warnings.
                frame.engine().warn(format!(
                    "the lookup `{name}` failed; to see the error, remove `errors='warn'`"
                ));
            }
            return Ok(to_jinja(if wants_list { Value::list([]) } else { Value::Null }));
        }
        // A placeholder lets partial rendering show the rest of the template.
        (Err(_), _) if offline::is_tolerant() && taint::is_unknown() => {
            let reason = taint::first_unknown().unwrap_or_default();
            return Ok(taint::unknown_value(&with_changed_variables(&name, &frame, reason)));
        }
        // The result is undefined as the variable itself would be, so that `default` applies to it.
        (Err(e), _)
            if !wants_list
                && name.rsplit('.').next() == Some("vars")
                && let Some(cause) = undefined_cause(&e) =>
        {
            record_missing_variable("lookup", Some(cause));
            return Ok(JinjaValue::UNDEFINED);
        }
        (results, _) => results?,
    };
    if wants_list {
        return Ok(to_jinja(Value::list(results)));
    }
    Ok(to_jinja(match results.len() {
        1 => results.into_iter().next().unwrap_or_default(),
        0 => Value::list([]),
        _ if results.iter().all(|v| matches!(v, Value::Str(_))) => {
            Value::from(results.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(","))
        }
        _ => Value::list(results),
    }))
}

/// Returns the label for the result of a lookup that cannot run. A plugin receives every variable, so in
/// a diff its result depends on all that have changed for this host.
fn with_changed_variables(name: &str, frame: &Frame, reason: String) -> String {
    let definition = |name: &String| match frame.binding(name)? {
        Binding::Source(node) => Some(format!("{name}={}\n", node.raw_value())),
        Binding::Value(value) => Some(format!("{name}={value}\n")),
        _ => None,
    };
    let definitions: String = offline::changed_variables().iter().filter_map(definition).collect();
    if definitions.is_empty() || matches!(find(name), Ok(Implementation::BuiltIn(_))) {
        return reason;
    }
    let cause = Cause::new(CauseKind::Lookup, name);
    let identity = cause.record_with((reason + &definitions).as_bytes());
    identity.described_as(&format!("{cause} and a variable that it may read")).label()
}

/// Guesses from a module's name which role subdirectory holds its files: `templates`, `vars` or
/// `files`. This also applies to third-party modules.
fn role_subdirectory(module: &str) -> &'static str {
    match module.rsplit('.').next().unwrap_or(module) {
        name if name.contains("template") => "templates",
        name if name.contains("var") => "vars",
        _ => "files",
    }
}

/// Implements `with_NAME: terms` for a task that uses `module`. In `engine diff`, an unknown result
/// carries a digest of the lookup's name and terms, so that revisions can be compared.
pub(crate) fn run_loop_lookup(
    name: &str,
    terms: &Node,
    module: &str,
    frame: &Arc<Frame>,
) -> Result<Value> {
    let results = render_terms_and_run(name, terms, module, frame)?;
    match results.reveal() {
        Value::Unknown(label) if confinement::is_active() => {
            let mut builder = IdentityBuilder::default();
            builder.add_text(name.rsplit('.').next().unwrap_or(name));
            let (label, _) = taint::run_isolated(|| {
                frame.run_as_current(|| with_changed_variables(name, frame, label.to_string()))
            });
            builder.add_identity(&Identity::of_label(&label));
            identify_terms(terms, frame, &mut builder);
            Ok(Value::unknown(builder.finish().label()))
        }
        _ => Ok(results),
    }
}

/// Adds each term of a lookup to the digest that identifies its unknown result: its value, or its
/// text if it is undefined.
fn identify_terms(terms: &Node, frame: &Arc<Frame>, builder: &mut IdentityBuilder) {
    match (render_node(terms, frame), terms.as_list(), terms.as_map()) {
        (Ok(value), ..) => builder.add_value(&value),
        (Err(_), Some(items), _) => {
            items.iter().for_each(|item| identify_terms(item, frame, builder));
        }
        (Err(_), _, Some(pairs)) => {
            pairs.iter().for_each(|(_, item)| identify_terms(item, frame, builder));
        }
        (Err(_), ..) => builder.add_value(&terms.raw_value()),
    }
}

/// Renders the terms of `with_NAME` and runs the lookup.
fn render_terms_and_run(
    name: &str,
    terms: &Node,
    module: &str,
    frame: &Arc<Frame>,
) -> Result<Value> {
    let (lookup, missing) = taint::run_isolated(|| frame.run_as_current(|| find(name)));
    if !missing.unknown.is_empty() {
        return Ok(Value::unknown(missing.unknown_names()));
    }
    let lookup = lookup.map_err(|e| Box::new(to_diagnostic(&e, terms.place(), None, frame)))?;
    let short_name = name.rsplit('.').next().unwrap_or(name);
    let value = match (short_name, terms.as_list()) {
        ("first_found", Some(items)) => Value::list(render_defined_terms(items, frame)?),
        ("first_found", None) => render_defined_terms(std::slice::from_ref(terms), frame)?
            .pop()
            .unwrap_or_else(|| Value::list([])),
        _ => evaluate::render_loop_node(terms, frame)?,
    };
    let secret = matches!(value, Value::Secret(_));
    let term_values = match value.reveal() {
        Value::Unknown(_) => return Ok(value),
        Value::List(l) => l.to_vec(),
        Value::Null if short_name == "items" => Vec::new(),
        other => vec![other.clone()],
    };
    if let Some(unknown) = term_values.iter().find(|v| matches!(v, Value::Unknown(_))) {
        return Ok(unknown.clone());
    }
    // Any other lookup would take the placeholder of a nested unknown value for a name.
    let only_rearranges = lists::LOOKUPS.iter().any(|(name, _)| *name == short_name);
    if let Some(label) = value.first_unknown().filter(|_| !only_rearranges) {
        return Ok(Value::unknown(label));
    }
    let options = Call::default();
    let run = || {
        let request = LookupRequest {
            frame,
            terms: term_values,
            options: &options,
            role_subdirectory: role_subdirectory(module),
        };
        let results = frame
            .run_as_current(|| {
                lookup.require_task_started(name, frame).and_then(|()| lookup.run(name, &request))
            })
            .map(|results| {
                containers::List::new(
                    results.into_iter().map(lazy_value::LazyValue::Data).collect(),
                )
            });
        results
            .map(JinjaValue::from_object)
            .map_err(|e| Box::new(to_diagnostic(&e, terms.place(), None, frame)))
    };
    let results = compute_as_data(terms.place(), frame, run)?;
    Ok(if secret { results.into_secret() } else { results })
}

/// Renders the terms of `with_first_found`, dropping undefined ones. A file with an undefined name
/// is treated as missing.
fn render_defined_terms(items: &[Node], frame: &Arc<Frame>) -> Result<Vec<Value>> {
    use super::values::containers::List;
    use super::values::lazy_value::LazyValue;
    let slots = items.iter().map(|item| frame::lazy_node(item, frame).resolve(None)).collect();
    let lazy_list = JinjaValue::from_object(List::new(slots));
    let location = items
        .first()
        .map_or_else(|| crate::source::SourceLocation::synthetic("terms"), |i| i.place().clone());
    let defined = evaluate::compute_as_data(&location, frame, || {
        let defined = frame
            .run_as_current(|| convert::to_data_skipping_undefined(&lazy_list))
            .map_err(|e| Box::new(to_diagnostic(&e, &location, None, frame)))?;
        Ok(JinjaValue::from_object(List::new(
            defined.as_list().unwrap_or_default().iter().cloned().map(LazyValue::Data).collect(),
        )))
    })?;
    Ok(match defined {
        Value::List(items) => items.to_vec(),
        other => vec![other],
    })
}

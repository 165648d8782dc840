//! Calls users' filters, tests and lookups from templates, and handles the requests that they make
//! while running.

mod arguments;

use super::{evaluate, files};
use crate::collections::{plugin_names, redirects};
use crate::diagnostic::{Diagnostic, Kind as ErrorKind};
use crate::offline::{self, Cause, CauseKind};
use crate::plugins::{self, Argument, Kind, Plugin, PluginRequest};
use crate::source::SourceLocation;
use crate::template::scope::{cache, speculation};
use crate::template::values::call_arguments::Call;
use crate::template::values::convert::{to_data, to_jinja, to_plain_data};
use crate::template::values::errors::{
    from_diagnostic, plugin_error, template_error, to_diagnostic,
};
use crate::template::values::frame::{self, Frame};
use crate::template::values::taint;
use arguments::{is_passed_as_undefined, to_argument, to_plugin_data};
use indexmap::IndexMap;
use minijinja::{Error, ErrorKind as JinjaErrorKind, Value as JinjaValue};
use protocol::value::Value;
use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::Arc;

/// Namespaces for which the engine has many built-in filters, tests and lookups. The built-ins take
/// precedence over installed collections.
const BUILTIN_NAMESPACES: [&str; 4] = ["amazon", "ansible", "community", "kubernetes"];

/// Returns the names of the built-in filters, tests or lookups, according to the current frame.
pub(crate) fn native_names(kind: Kind) -> &'static [&'static str] {
    Frame::current().map_or(&[], |frame| frame.engine().native_names(kind))
}

/// Resolves a name to a user's plugin. Returns `None` if it resolves to a built-in (one of
/// `native`) or does not exist.
///
/// # Errors
/// The name's redirects are broken, or a file that may define the plugin cannot be loaded.
pub(crate) fn find(kind: Kind, name: &str, native: &[&str]) -> Result<Option<Plugin>, Error> {
    let name = &*follow_redirects(kind, name, native)
        .map_err(|diagnostic| from_diagnostic(*diagnostic))?;
    let is_native = registered_name(kind, name, native).is_some();
    if is_native && is_in_native_collection(name) {
        return Ok(None);
    }
    find_python_plugin(kind, name, is_native).map_err(|diagnostic| from_diagnostic(*diagnostic))
}

/// Finds a Python plugin by its name or, if it moved from Ansible into a collection, by its name in
/// that collection.
///
/// # Errors
/// A file that may define the plugin cannot be loaded.
pub(crate) fn find_python_plugin(
    kind: Kind,
    name: &str,
    is_native: bool,
) -> crate::diagnostic::Result<Option<Plugin>> {
    let found = plugins::find(kind, name, is_native)?;
    if found.is_some() || is_native {
        return Ok(found);
    }
    match plugin_names::moved_name(kind.as_str(), name) {
        Some(moved_name) => plugins::find(kind, &moved_name, false),
        None => Ok(None),
    }
}

/// Returns the entry of `native` that a name refers to, without following redirects. A collection's
/// plugin is distinct from a built-in that only shares its short name.
fn registered_name<'n>(kind: Kind, name: &'n str, native: &[&str]) -> Option<&'n str> {
    if native.contains(&name) {
        return Some(name);
    }
    let (collection, short_name) =
        name.rsplit_once('.').filter(|(_, short_name)| native.contains(short_name))?;
    // A mix-up such as `community.general.ipaddr` is tolerated unless that plugin exists.
    let has_wrong_collection = || {
        plugin_names::is_partly_built_in(collection)
            && matches!(plugins::find(kind, name, false), Ok(None))
    };
    (plugin_names::is_built_in(kind.as_str(), collection, short_name) || has_wrong_collection())
        .then_some(short_name)
}

/// Returns the entry of `native` that a name refers to after redirects, even if a user's plugin
/// overrides it.
pub(crate) fn builtin_name<'n>(kind: Kind, name: &'n str, native: &[&str]) -> Option<Cow<'n, str>> {
    match redirected_name(kind, name, native) {
        Cow::Borrowed(name) => registered_name(kind, name, native).map(Cow::Borrowed),
        Cow::Owned(name) => {
            registered_name(kind, &name, native).map(|name| Cow::Owned(name.to_owned()))
        }
    }
}

/// Finds a lookup in an installed collection, even if there is a built-in with the same name.
///
/// # Errors
/// A file that may define the lookup cannot be loaded.
pub(crate) fn installed_lookup(name: &str) -> Result<Option<Plugin>, Error> {
    plugins::find(Kind::Lookup, name, false).map_err(|diagnostic| from_diagnostic(*diagnostic))
}

fn is_in_native_collection(name: &str) -> bool {
    let collection = name.split('.').next().unwrap_or_default();
    name.split('.').count() > 2
        && BUILTIN_NAMESPACES.contains(&collection)
        && !name.starts_with("ansible.legacy.")
}

/// Returns a plugin's name after following its collection's redirects.
///
/// # Errors
/// The plugin was removed, or its redirects are broken.
pub(crate) fn follow_redirects<'n>(
    kind: Kind,
    name: &'n str,
    native: &[&str],
) -> crate::diagnostic::Result<Cow<'n, str>> {
    if name.split('.').count() < 3
        || is_in_native_collection(name) && registered_name(kind, name, native).is_some()
    {
        return Ok(name.into());
    }
    let search_from: Vec<PathBuf> =
        plugins::base_dirs().into_iter().map(|base| base.join("site.yml")).collect();
    match redirects::follow(&[kind.as_str()], name, &search_from) {
        Ok(route) => Ok(route.name.into()),
        Err(reason) => Err(Box::new(Diagnostic::new(
            ErrorKind::Template,
            format!("the {} {reason}", kind.as_str()),
        ))),
    }
}

/// Returns a plugin's name after redirects. If they are broken, returns the name unchanged; the
/// error is reported when the plugin is called.
fn redirected_name<'n>(kind: Kind, name: &'n str, native: &[&str]) -> Cow<'n, str> {
    follow_redirects(kind, name, native).unwrap_or_else(|_| name.into())
}

/// Returns true if a filter or test is dispatched through [`call`], because it is not built in or a
/// user's plugin overrides it.
pub(crate) fn is_user_plugin(kind: Kind, name: &str, native: &[&str]) -> bool {
    builtin_name(kind, name, native).is_none() || !matches!(find(kind, name, native), Ok(None))
}

/// In a tolerant process, makes the result unknown if a plugin that was not found may belong to a
/// collection or role that is not installed.
pub(crate) fn require_installed(kind: Kind, name: &str) -> Result<(), Error> {
    if !offline::is_tolerant() {
        return Ok(());
    }
    let may_be_in_role = || {
        !name.contains('.')
            && !native_names(kind)
                .iter()
                .any(|native| protocol::arguments::is_single_typo(name, native))
            && offline::causes().iter().any(|cause| cause.kind == CauseKind::Role)
    };
    let cause = match plugin_names::missing_collection(kind.as_str(), name, &plugins::base_dirs()) {
        Some(collection) => Cause::new(CauseKind::Collection, collection),
        None if may_be_in_role() => Cause::new(CauseKind::Plugin, name),
        None => return Ok(()),
    };
    Err(taint::unknown_error(&cause.label()))
}

/// Calls a user's filter or test.
pub(crate) fn call(kind: Kind, name: &str, call: &Call) -> Result<JinjaValue, Error> {
    let redirected = follow_redirects(kind, name, native_names(kind))
        .map_err(|diagnostic| from_diagnostic(*diagnostic))?;
    let Some(plugin) = find_python_plugin(kind, &redirected, false).map_err(|diagnostic| {
        // This machine may lack Python, or a library that the plugin imports.
        if offline::is_tolerant() {
            return taint::unknown_error(&Cause::new(CauseKind::Plugin, name).label());
        }
        from_diagnostic(*diagnostic)
    })?
    else {
        require_installed(kind, &redirected)?;
        let unknown = if kind == Kind::Filter {
            JinjaErrorKind::UnknownFilter
        } else {
            JinjaErrorKind::UnknownTest
        };
        return Err(Error::new(unknown, format!("{} {name} is unknown", kind.as_str())));
    };
    if call.is_undefined() && !is_passed_as_undefined(&call.value) {
        return Err(undefined_error(&call.value));
    }
    let args = std::iter::once(&call.value).chain(&call.positional).map(to_argument);
    run_with_views(&plugin, name, &args.collect::<Result<Vec<_>, _>>()?, call).map(to_jinja)
}

fn undefined_error(value: &JinjaValue) -> Error {
    value.get_attr("_").err().unwrap_or_else(|| Error::from(JinjaErrorKind::UndefinedError))
}

/// Runs a plugin with `args` and the call's keyword arguments.
pub(crate) fn run(
    plugin: &Plugin,
    name: &str,
    args: &[Value],
    call: &Call,
) -> Result<Value, Error> {
    let args = args.iter().map(|value| to_plugin_data(value.clone()).map(Argument::Data));
    run_with_views(plugin, name, &args.collect::<Result<Vec<_>, _>>()?, call)
}

fn run_with_views(
    plugin: &Plugin,
    name: &str,
    args: &[Argument],
    call: &Call,
) -> Result<Value, Error> {
    // A plugin can read anything and return a different result each time.
    cache::mark_uncacheable();
    if speculation::is_speculative() {
        return Err(template_error("its task has not started"));
    }
    if crate::confinement::is_active() {
        return Err(taint::unknown_error(&Cause::new(CauseKind::Plugin, name).label()));
    }
    let kwargs = call
        .named
        .iter()
        .map(|(name, value)| Ok((name.clone(), to_argument(value)?)))
        .collect::<Result<Vec<_>, Error>>()?;
    taint::require_known(&format!("the {} `{name}`", plugin.kind.as_str()))?;
    let frame = Frame::current();
    frame::require_task_started(frame.as_deref())?;
    let mut handler = |request| match &frame {
        Some(frame) => handle_plugin_request(request, frame).map_err(|e| {
            to_diagnostic(&e, &SourceLocation::synthetic("a plugin"), None, frame)
                .ansible_message()
                .to_owned()
        }),
        None => Ok(None),
    };
    let result = plugin.call_with_views(args, &kwargs, &mut handler);
    // If the plugin read or requested an unknown value, its result is unknown, whatever it returned.
    if let Ok(Value::Unknown(label)) = &result {
        taint::mark_unknown(label);
    }
    taint::require_known(&format!("the {} `{name}`", plugin.kind.as_str()))?;
    result.map_err(|diagnostic| {
        let named = call.named.iter().map(|(_, value)| value);
        let mut values = std::iter::once(&call.value).chain(&call.positional).chain(named);
        match values.find(|value| is_passed_as_undefined(value)) {
            // Only the engine knows which variable is undefined.
            Some(value) if diagnostic.summary.contains(plugins::UNDEFINED_ARGUMENT_ERROR) => {
                undefined_error(value)
            }
            _ => plugin_error(plugin.kind.as_str(), name, from_diagnostic(*diagnostic)),
        }
    })
}

/// Handles a running plugin's request for a variable, names, search directories, a filter or test
/// call, or rendering. Returns `None` if the variable does not exist.
pub(crate) fn handle_plugin_request(
    request: PluginRequest,
    frame: &Arc<Frame>,
) -> Result<Option<Value>, Error> {
    match request {
        PluginRequest::Variable(path) => {
            variable_at(&path, frame)?.map(|found| to_plugin_data(to_data(&found)?)).transpose()
        }
        PluginRequest::Names(path) if path.is_empty() => {
            Ok(Some(Value::list(frame.names().into_iter().map(Value::from))))
        }
        PluginRequest::Names(path) => match variable_at(&path, frame)? {
            Some(found) => found
                .try_iter()?
                .map(|name| to_plain_data(&name))
                .collect::<Result<Vec<_>, _>>()
                .map(|names| Some(Value::list(names))),
            None => Ok(None),
        },
        PluginRequest::Folders(kind) => {
            let current_dir = std::env::current_dir().unwrap_or_default();
            Ok(Some(Value::list(
                frame
                    .search_path(&kind)
                    .iter()
                    .map(|directory| Value::str(current_dir.join(directory).to_string_lossy())),
            )))
        }
        PluginRequest::Call(kind, name, args, kwargs) => {
            call_through_template(kind, &name, args, kwargs, frame).map(Some)
        }
        PluginRequest::Render(text, variables, options) => {
            render(text, variables, options, frame).map(Some)
        }
        PluginRequest::Work(..) => {
            Err(template_error("only action plugins can run operations on hosts"))
        }
    }
}

/// Renders a text for a plugin's `Templar`. The options that are not its own are Jinja's.
fn render(
    mut text: String,
    variables: Vec<(String, Value)>,
    mut options: Vec<(String, Value)>,
    frame: &Arc<Frame>,
) -> Result<Value, Error> {
    let mut take = |wanted: &str| {
        let index = options.iter().position(|(name, _)| name == wanted)?;
        Some(options.remove(index).1)
    };
    if take("convert_bare").is_some_and(|is_bare| is_bare.truthy()) {
        // Any other string may come from a host.
        if !frame.is_user_written(&text) {
            return Ok(text.into());
        }
        text = format!("{{{{ {text} }}}}");
    }
    let tolerates_undefined = take("fail_on_undefined").is_some_and(|fails| !fails.truthy());
    let search_path = take("searchpath");
    let directories = search_path.iter().filter_map(Value::as_list).flatten();
    let directories = directories.map(|directory| directory.to_string().into()).collect();
    let options: Vec<(&str, String)> =
        options.iter().map(|(name, value)| (name.as_str(), value.to_string())).collect();
    let location = SourceLocation::synthetic("a plugin's text");
    let frame = &frame.with_variables(variables.into_iter().collect());
    let rendered = files::with_search_path(directories, || match options.as_slice() {
        [] => evaluate::evaluate(&text, &location, frame).map(|value| to_data(&value)),
        options => files::render_file(&text, options, &location, frame).map(Ok),
    });
    match rendered {
        Err(error) if tolerates_undefined && error.kind == ErrorKind::Undefined => Ok(text.into()),
        Err(error) => Err(from_diagnostic(*error)),
        Ok(value) => to_plugin_data(value?),
    }
}

/// Returns the value at a path of keys, the first of which is a variable's name; `None` if it is
/// undefined.
fn variable_at(path: &[Value], frame: &Arc<Frame>) -> Result<Option<JinjaValue>, Error> {
    let Some((first, rest)) = path.split_first() else { return Ok(None) };
    let mut found = frame.lookup(&first.to_string());
    for name in rest {
        let Some(parent) = found else { return Ok(None) };
        found =
            Some(parent.get_item(&to_jinja(name.clone()))?).filter(|inner| !inner.is_undefined());
    }
    Ok(found)
}

/// Calls a filter or test on the first of `args` by rendering a generated expression.
fn call_through_template(
    kind: Kind,
    name: &str,
    args: Vec<Value>,
    kwargs: Vec<(String, Value)>,
    frame: &Arc<Frame>,
) -> Result<Value, Error> {
    let is_name = |text: &str| text.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '.'));
    if !is_name(name) || !kwargs.iter().all(|(name, _)| is_name(name)) {
        return Err(template_error(format!(
            "`{name}` is not a valid name for a {}",
            kind.as_str()
        )));
    }
    let positional = (1..args.len()).map(|i| format!("_arg{i}"));
    let keyword = kwargs.iter().map(|(name, _)| format!("{name}=_arg_{name}"));
    let argument_list = positional.chain(keyword).collect::<Vec<_>>().join(", ");
    let operator = if kind == Kind::Filter { "|" } else { "is" };
    let text = format!("{{{{ _arg0 {operator} {name}({argument_list}) }}}}");
    let values = args.into_iter().enumerate().map(|(i, value)| (format!("_arg{i}"), value));
    let variables: IndexMap<String, Value> = values
        .chain(kwargs.into_iter().map(|(name, value)| (format!("_arg_{name}"), value)))
        .collect();
    let location = SourceLocation::synthetic("a plugin's call");
    evaluate::evaluate_expression(&text, &location, &frame.with_variables(variables))
        .map_err(|diagnostic| from_diagnostic(*diagnostic))
        .and_then(|value| to_plugin_data(to_data(&value)?))
}

//! Resolves filter, test and lookup names to built-ins or users' plugins.

use super::rendering::plugins as user_plugins;
use super::syntax::rewrite::{DISPATCH_PLUGIN, PluginResolver};
use super::values::call_arguments::Call;
use super::values::errors::with_plugin_hint;
use super::values::taint;
use super::{filters, jinja_tests, lookups};
use crate::diagnostic::{Diagnostic, Kind as ErrorKind};
use crate::plugins::Kind;
use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{Environment, Error, Value as JinjaValue};
use std::borrow::Cow;
use std::sync::LazyLock;

/// Returns the names of the built-in filters, tests or lookups.
pub(super) fn native_names(kind: Kind) -> &'static [&'static str] {
    static FILTERS: LazyLock<Vec<&str>> = LazyLock::new(|| filters::filter_names().collect());
    static TESTS: LazyLock<Vec<&str>> = LazyLock::new(|| jinja_tests::names().collect());
    static LOOKUPS: LazyLock<Vec<&str>> = LazyLock::new(|| lookups::lookup_names().collect());
    match kind {
        Kind::Filter => &FILTERS,
        Kind::Test => &TESTS,
        Kind::Lookup => &LOOKUPS,
        Kind::Action => &[],
    }
}

/// Returns the error for a filter or test that does not exist or whose Python file cannot be
/// loaded; `None` if it exists.
pub fn missing_plugin_error(kind: Kind, name: &str) -> Option<Diagnostic> {
    let native = native_names(kind);
    let name = match user_plugins::follow_redirects(kind, name, native) {
        Ok(name) => name,
        Err(problem) => return Some(*problem),
    };
    if user_plugins::builtin_name(kind, &name, native).is_some() {
        return None;
    }
    match user_plugins::find_python_plugin(kind, &name, false) {
        Ok(Some(_)) => None,
        Ok(None) => {
            let error = Diagnostic::new(
                ErrorKind::Template,
                format!("there is no {} `{name}`", kind.as_str()),
            );
            Some(with_plugin_hint(error, kind, &name, native))
        }
        Err(problem) => Some(*problem),
    }
}

/// Resolves filter and test names for the template rewriter.
pub(super) struct Resolver;

impl PluginResolver for Resolver {
    fn is_user_plugin(&self, kind: Kind, name: &str) -> bool {
        user_plugins::is_user_plugin(kind, name, native_names(kind))
    }

    fn builtin_name<'n>(&self, kind: Kind, name: &'n str) -> Option<Cow<'n, str>> {
        user_plugins::builtin_name(kind, name, native_names(kind))
    }
}

/// Registers the filter and the test `DISPATCH_PLUGIN`, which dispatch to the user's plugin named
/// by their first argument.
pub(super) fn register_dispatchers(environment: &mut Environment<'static>) {
    environment.add_filter(DISPATCH_PLUGIN, |args: Rest<ValueOrKwargs>| {
        call(Kind::Filter, Call::filter_with_empty_else(args)?).or_else(|error| {
            // A placeholder lets partial rendering show the rest of the template.
            let label = taint::first_unknown().filter(|_| crate::offline::is_tolerant());
            label.map(|label| taint::unknown_value(&label)).ok_or(error)
        })
    });
    environment.add_test(DISPATCH_PLUGIN, |args: Rest<ValueOrKwargs>| {
        call(Kind::Test, Call::filter_with_empty_else(args)?).map(|v| v.is_true())
    });
}

/// Calls the user's filter or test that the call's first positional argument names.
fn call(kind: Kind, mut call: Call) -> Result<JinjaValue, Error> {
    let name = call.positional.remove(0).as_str().unwrap_or_default().to_owned();
    user_plugins::call(kind, &name, &call)
}

//! Converts MiniJinja errors to diagnostics located in the user's source.

use super::frame::{Engine, Frame};
use super::location::locate;
use super::taint;
use crate::collections::plugin_names;
use crate::diagnostic::{Diagnostic, Kind};
use crate::plugins::Kind as PluginKind;
use crate::source::SourceLocation;
use crate::template::scope::{Scope, Scopes};
use crate::template::syntax::template_name;
use minijinja::{Error, ErrorKind};
use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

/// A complete diagnostic carried inside a MiniJinja error.
#[derive(Debug)]
pub(crate) struct DiagnosticError(pub(crate) Diagnostic);

impl fmt::Display for DiagnosticError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.summary)
    }
}

impl std::error::Error for DiagnosticError {}

/// Creates a template error with this message, for a filter, test or lookup to raise.
pub(crate) fn template_error(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::InvalidOperation, message.into())
}

/// Wraps a diagnostic in a MiniJinja error.
pub(crate) fn from_diagnostic(diagnostic: Diagnostic) -> Error {
    Error::new(ErrorKind::InvalidOperation, diagnostic.summary.clone())
        .with_source(DiagnosticError(diagnostic))
}

/// A failed lookup of a variable or entry.
#[derive(Clone)]
pub(crate) struct FailedLookup {
    key: String,
    /// The container that was searched, or `None` for a variable.
    owner: Option<SearchedContainer>,
    /// Why an existing variable has no value: its own template is undefined.
    cause: Option<Diagnostic>,
}

impl FailedLookup {
    /// Returns the error if this is a failed lookup of the variable `name`, which exists but whose
    /// own template is undefined.
    pub(crate) fn cause_for(self, name: &str) -> Option<Diagnostic> {
        self.cause.filter(|_| self.key == name)
    }
}

/// Returns the diagnostic that [`from_diagnostic`] wrapped, if it reports something undefined.
pub(crate) fn undefined_cause(error: &Error) -> Option<Diagnostic> {
    let carried = std::error::Error::source(error)?.downcast_ref::<DiagnosticError>()?;
    (carried.0.kind == Kind::Undefined).then(|| carried.0.clone())
}

/// The source of a container's names, which are listed only if a message needs them.
#[derive(Clone)]
pub(crate) enum NameSource {
    Names(Vec<String>),
    Scope(Arc<dyn Scope>),
    Scopes(Arc<dyn Scopes>),
}

impl NameSource {
    fn names(&self) -> Vec<String> {
        match self {
            NameSource::Names(names) => names.clone(),
            NameSource::Scope(scope) => scope.names(),
            NameSource::Scopes(scopes) => scopes.names(),
        }
    }
}

/// The container in which a name was looked up.
#[derive(Clone)]
pub(crate) struct SearchedContainer {
    /// The container's name in messages.
    pub(crate) name: Option<Arc<str>>,
    /// The noun for its entries: attribute, variable or host.
    pub(crate) entry_noun: &'static str,
    /// The names that it contains.
    pub(crate) entry_names: NameSource,
}

thread_local! {
    static FAILED_LOOKUPS: RefCell<Vec<FailedLookup>> = const { RefCell::new(Vec::new()) };
}

impl fmt::Debug for FailedLookup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.key)
    }
}

/// Returns the most recent failed lookup of a variable or entry.
pub(crate) fn last_failed_lookup() -> Option<FailedLookup> {
    FAILED_LOOKUPS.with_borrow(|m| m.last().cloned())
}

/// Records a failed lookup as the most recent one; the last 64 are kept.
pub(crate) fn record_failed_lookup(miss: FailedLookup) {
    FAILED_LOOKUPS.with_borrow_mut(|m| {
        if m.len() >= 64 {
            m.remove(0);
        }
        m.push(miss);
    });
}

/// Records a variable that does not exist, or whose own template is undefined.
pub(crate) fn record_missing_variable(name: &str, cause: Option<Diagnostic>) {
    record_failed_lookup(FailedLookup { key: name.to_owned(), owner: None, cause });
}

/// Records a missing dictionary entry.
pub(crate) fn record_missing_entry(key: &str, owner: SearchedContainer, cause: Option<Diagnostic>) {
    record_failed_lookup(FailedLookup { key: key.to_owned(), owner: Some(owner), cause });
}

/// Returns the name of the variable or entry whose lookup failed last.
pub(crate) fn last_missing_name() -> Option<String> {
    FAILED_LOOKUPS.with_borrow(|m| m.last().map(|miss| miss.key.clone()))
}

/// Clears the failed lookups recorded by earlier templates.
pub(crate) fn clear_failed_lookups() {
    FAILED_LOOKUPS.take();
}

/// Converts a MiniJinja error to a diagnostic, located within the template that starts at
/// `location`. For a file, `line_offset` is the number of lines that precede the text.
pub(crate) fn to_diagnostic(
    error: &Error,
    location: &SourceLocation,
    line_offset: Option<usize>,
    frame: &Frame,
) -> Diagnostic {
    let mut inner: Option<&(dyn std::error::Error + 'static)> = std::error::Error::source(error);
    let mut deepest = error;
    while let Some(e) = inner {
        if let Some(carried) = e.downcast_ref::<DiagnosticError>() {
            let carried = carried.0.clone();
            let location = locate(error, location, line_offset, last_quoted_name(&carried));
            return carried.at(&location);
        }
        if let Some(e) = e.downcast_ref::<Error>() {
            deepest = e;
        }
        inner = e.source();
    }
    let diagnostic = match deepest.kind() {
        ErrorKind::UndefinedError => undefined_diagnostic(deepest, frame),
        ErrorKind::UnknownFilter | ErrorKind::UnknownTest => {
            unknown_plugin_diagnostic(deepest, frame.engine())
                .with_ansible_context("Syntax error in template")
        }
        ErrorKind::SyntaxError | ErrorKind::BadEscape => {
            return syntax_diagnostic(deepest, location, line_offset);
        }
        _ if undefined_in_detail(deepest).is_some() => undefined_diagnostic(deepest, frame),
        _ => Diagnostic::new(Kind::Template, error_summary(deepest))
            .with_ansible_context("Error rendering template"),
    };
    let location = locate(deepest, location, line_offset, last_quoted_name(&diagnostic));
    diagnostic.at(&location)
}

/// Returns the last name in backticks in a diagnostic's summary.
fn last_quoted_name(error: &Diagnostic) -> Option<&str> {
    error.summary.rsplit('`').nth(1)
}

/// Converts a template's syntax error to a located diagnostic. For a file, `line_offset` is the
/// number of lines that precede the text.
pub(crate) fn syntax_diagnostic(
    error: &Error,
    location: &SourceLocation,
    line_offset: Option<usize>,
) -> Diagnostic {
    let detail = error
        .detail()
        .unwrap_or("syntax error")
        .replace("end of variable block", "end of the expression");
    let ansible_message = format!("Syntax error in template: {}", jinja_wording(&detail));
    let place = locate(error, location, line_offset, None);
    let diagnostic =
        Diagnostic::new(Kind::Template, format!("cannot read this template: {detail}"))
            .with_ansible_message(ansible_message)
            .at(&place);
    // An inline template is too short to need a search.
    let is_file = line_offset.is_some() || error.name().and_then(template_name::file_of).is_some();
    let Some((name, line)) = is_file.then(|| unclosed_block(place.source.text())).flatten() else {
        return diagnostic;
    };
    diagnostic.hint(format!("the `{name}` in line {line} is not closed: add `{{% end{name} %}}`"))
}

/// Returns the name and line number of the first block that lacks its end tag.
fn unclosed_block(template: &str) -> Option<(&str, usize)> {
    let mut open: Vec<(&str, usize)> = Vec::new();
    for (at, _) in template.match_indices("{%") {
        let tag = template[at + 2..].trim_start_matches(['-', '+']).trim_start();
        let name = tag.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
        match (name, name.strip_prefix("end")) {
            ("if" | "for" | "macro" | "block" | "filter" | "with" | "call", _) => {
                open.push((name, at))
            }
            // The tags within it are text.
            ("raw", _) => return None,
            (_, Some(closed)) if open.last().is_some_and(|(name, _)| *name == closed) => {
                _ = open.pop()
            }
            (_, Some(closed)) if open.iter().any(|(name, _)| *name == closed) => break,
            _ => {}
        }
    }
    open.pop().map(|(name, at)| (name, template[..at].matches('\n').count() + 1))
}

/// Rewords a syntax error as Jinja would report it.
fn jinja_wording(detail: &str) -> String {
    detail.replace("end of the expression", "end of print statement").replace('`', "'")
}

/// Wraps an error as Ansible's "The filter plugin 'name' failed" (or test, or lookup). An undefined
/// error is returned unchanged.
pub(crate) fn plugin_error(kind: &str, name: &str, error: Error) -> Error {
    let mut deepest: &(dyn std::error::Error + 'static) = &error;
    let mut carried = None;
    loop {
        carried = deepest.downcast_ref::<DiagnosticError>().or(carried);
        match deepest.source() {
            Some(inner) => deepest = inner,
            None => break,
        }
    }
    let diagnostic = match (carried, deepest.downcast_ref::<Error>().unwrap_or(&error)) {
        (Some(carried), _) if carried.0.kind == Kind::Undefined => return error,
        (Some(carried), _) => carried.0.clone(),
        (None, e) if e.kind() == ErrorKind::UndefinedError || undefined_in_detail(e).is_some() => {
            return error;
        }
        (None, e) if matches!(e.kind(), ErrorKind::UnknownFilter | ErrorKind::UnknownTest) => {
            match Frame::current() {
                Some(frame) => unknown_plugin_diagnostic(e, frame.engine()),
                None => Diagnostic::new(Kind::Template, error_summary(e)),
            }
        }
        (None, e) => Diagnostic::new(Kind::Template, error_summary(e))
            .with_ansible_message(e.detail().map_or_else(|| error_summary(e), str::to_owned)),
    };
    from_diagnostic(diagnostic.with_ansible_context(&format!("The {kind} plugin '{name}' failed")))
}

/// Formats a MiniJinja error as a summary without a full stop.
fn error_summary(error: &Error) -> String {
    match error.detail() {
        Some(detail) if error.kind() == ErrorKind::InvalidOperation => {
            detail.trim_end_matches('.').to_owned()
        }
        Some(detail) => format!("{}: {detail}", error.kind()),
        None => error.kind().to_string(),
    }
}

/// Returns the diagnostic for an unknown filter or test, with a hint.
fn unknown_plugin_diagnostic(error: &Error, engine: &dyn Engine) -> Diagnostic {
    let detail = error.detail().unwrap_or_default();
    let name = detail.split(' ').nth(1).unwrap_or(detail);
    let kind = if error.kind() == ErrorKind::UnknownFilter {
        PluginKind::Filter
    } else {
        PluginKind::Test
    };
    let kind_name = kind.as_str();
    let error = Diagnostic::new(Kind::Template, format!("there is no {kind_name} `{name}`"))
        .with_ansible_message(format!("No {kind_name} named '{name}'."));
    with_plugin_hint(error, kind, name, engine.native_names(kind))
}

/// Adds a hint to the error for an unknown filter, test or lookup: the closest of the built-in
/// names in `native`, and the collection to install.
pub(crate) fn with_plugin_hint(
    error: Diagnostic,
    kind: PluginKind,
    name: &str,
    native: &[&str],
) -> Diagnostic {
    let short_name = name.rsplit('.').next().unwrap_or(name);
    // A built-in with the same short name is a different plugin, so it is not suggested.
    let shares_builtin_name = native.contains(&short_name);
    let candidates =
        native.iter().copied().filter(|candidate| !shares_builtin_name && !candidate.contains('.'));
    let error = error.suggest_similar(short_name, candidates);
    let install_hint =
        plugin_names::install_hint(kind.as_str(), name, &crate::plugins::base_dirs());
    install_hint.into_iter().fold(error, Diagnostic::hint)
}

/// Extracts the expression from a MiniJinja message of the form "`a.b` is undefined".
fn undefined_in_detail(error: &Error) -> Option<&str> {
    let detail = error.detail()?;
    let end = detail.find("` is undefined")?;
    let start = detail[..end].rfind('`')?;
    Some(&detail[start + 1..end])
}

const NO_FACTS_HINT: &str = "this host's facts were not gathered: to use them, set `gather_facts: true` or add a `setup` task";

/// Builds the diagnostic for an undefined variable or attribute from the recorded failed lookups,
/// with a "did you mean" hint.
fn undefined_diagnostic(error: &Error, frame: &Frame) -> Diagnostic {
    let expression = undefined_in_detail(error).unwrap_or_default();
    let last = last_part(expression);
    let miss = FAILED_LOOKUPS.with_borrow(|m| {
        let latest = m.iter().rev().find(|m| last.is_empty() || m.key == last)?;
        // MiniJinja looks the name up again while building its message, so prefer the miss that has
        // a cause.
        let matching = m.iter().rev().find(|m| {
            m.key == latest.key && m.owner.is_none() && latest.owner.is_none() && m.cause.is_some()
        });
        matching.or(Some(latest)).cloned()
    });
    let Some(miss) = miss else {
        let name = if expression.is_empty() { "a value in this template" } else { expression };
        return match expression.rsplit_once('.') {
            Some((owner, key)) => {
                let error =
                    Diagnostic::new(Kind::Undefined, format!("`{owner}` has no attribute `{key}`"));
                match type_of(owner, frame) {
                    Some(kind) => error.with_ansible_message(no_attribute_message(&kind, key)),
                    None => error,
                }
            }
            None => Diagnostic::new(Kind::Undefined, format!("`{name}` is undefined"))
                .with_ansible_message(format!("'{name}' is undefined")),
        };
    };
    if let Some(cause) = miss.cause {
        return match cause.notes.len() {
            0..4 => cause.note(format!("needed for `{}`", miss.key)),
            _ => cause,
        };
    }
    match miss.owner {
        None => {
            let names = frame.names();
            let candidates = names.iter().map(String::as_str).filter(|n| *n != miss.key);
            let error = Diagnostic::new(Kind::Undefined, format!("`{}` is undefined", miss.key))
                .with_ansible_message(format!("'{}' is undefined", miss.key))
                .suggest_similar(&miss.key, candidates);
            let has_facts = names.iter().any(|name| name == "ansible_system");
            if miss.key.starts_with("ansible_") && !has_facts && error.hints.is_empty() {
                return error.hint(NO_FACTS_HINT);
            }
            error
        }
        Some(SearchedContainer { name, entry_noun, entry_names: candidates }) => {
            let names = candidates.names();
            let name = name.map(|o| o.to_string()).or_else(|| owner_part(expression));
            let is_typo = |name: &String| protocol::arguments::is_single_typo(&miss.key, name);
            if let Some(owner) = name.as_deref()
                && frame.is_in_predicted_result(owner)
                && !names.iter().any(is_typo)
            {
                let label = format!("{owner}.{}", miss.key);
                taint::mark_unknown(&label);
                return Diagnostic::new(Kind::Unknown, label);
            }
            let owner = name.map_or_else(|| "the dictionary".into(), |name| format!("`{name}`"));
            let candidates = names.iter().map(String::as_str).filter(|n| *n != miss.key);
            let ansible_message = match entry_noun {
                "host" => format!("hostvars['{}']", miss.key),
                "variable" => no_attribute_message("HostVarsVars", &miss.key),
                _ => no_attribute_message("dict", &miss.key),
            };
            let message = format!("{owner} has no {entry_noun} `{}`", miss.key);
            let error =
                Diagnostic::new(Kind::Undefined, message).with_ansible_message(ansible_message);
            if owner == "`ansible_facts`" && names.is_empty() {
                return error.hint(NO_FACTS_HINT);
            }
            if ["skipped", "skip_reason"].iter().all(|key| names.iter().any(|name| name == key)) {
                return error.note(format!("the task that registered {owner} was skipped")).hint(
                    "add a condition such as `when: result is not skipped`, or use `| default(…)`",
                );
            }
            if entry_noun != "variable"
                || !owner.starts_with("`hostvars")
                || names.iter().any(is_typo)
            {
                return error.suggest_similar(&miss.key, candidates);
            }
            // `vars` resembles many short names, but is never what was meant.
            error.suggest_similar(&miss.key, candidates.filter(|name| *name != "vars")).hint(
                "a host has facts and registered results only after it has run their task. Check that it has not failed, and that `--limit` or `serial` does not leave it out",
            )
        }
    }
}

fn no_attribute_message(kind: &str, key: &str) -> String {
    match key.parse::<i64>() {
        Ok(index) => format!("object of type '{kind}' has no attribute {index}"),
        Err(_) => format!("object of type '{kind}' has no attribute '{key}'"),
    }
}

/// Returns the Python type of an expression's value, if it has a value.
fn type_of(expression: &str, frame: &Frame) -> Option<String> {
    let frame = frame.with_empty_cache()?;
    let template = format!("{{{{ ({expression}) | type_debug }}}}");
    let found = taint::run_isolated(|| {
        frame.engine().evaluate(&template, &SourceLocation::synthetic("type"), &frame)
    })
    .0
    .ok()?;
    found.as_str().filter(|t| *t != "Undefined").map(str::to_owned)
}

/// Returns an expression without its last attribute or subscript: `a.b` for `a.b.c`.
fn owner_part(expression: &str) -> Option<String> {
    let separator_index = expression.rfind(['.', '['])?;
    Some(expression[..separator_index].to_owned())
}

/// Returns the last attribute or key of an expression: `c` for `a.b['c']`.
fn last_part(expression: &str) -> &str {
    match expression.rfind(['.', '[']) {
        Some(separator_index) => {
            expression[separator_index + 1..].trim_end_matches(']').trim_matches(['"', '\''])
        }
        None => expression,
    }
}

//! Template files, and the files that they include.

use super::evaluate::{compute_as_data, evaluate_with, strip_trailing_newline};
use crate::diagnostic::Result;
use crate::source::{Source, SourceLocation};
use crate::template::before_2_19::Conversion;
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::template_name;
use crate::template::values::convert::output_text;
use crate::template::values::errors::to_diagnostic;
use crate::template::values::frame::Frame;
use crate::template::values::identify::Template;
use crate::template::values::taint;
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use protocol::byte_text;
use protocol::value::Value;
use std::borrow::Cow;
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::Arc;

thread_local! {
    /// The directories of the template files being rendered, innermost last.
    static TEMPLATE_DIRS: RefCell<Vec<PathBuf>> = const { RefCell::new(Vec::new()) };
    /// The directories that a Python plugin has given to its templar.
    static PLUGIN_SEARCH_PATH: RefCell<Vec<PathBuf>> = const { RefCell::new(Vec::new()) };
}

/// Runs `render` with `directories` as the first places in which includes are searched.
pub(super) fn with_search_path<T>(directories: Vec<PathBuf>, render: impl FnOnce() -> T) -> T {
    let outer = PLUGIN_SEARCH_PATH.replace(directories);
    let result = render();
    PLUGIN_SEARCH_PATH.set(outer);
    result
}

/// Runs `render` with `directory` as the current template's directory, which is also searched for
/// includes.
pub(super) fn with_template_dir<T>(directory: Option<&Path>, render: impl FnOnce() -> T) -> T {
    if let Some(directory) = directory {
        TEMPLATE_DIRS.with_borrow_mut(|directories| directories.push(directory.to_owned()));
    }
    let result = render();
    if directory.is_some() {
        TEMPLATE_DIRS.with_borrow_mut(Vec::pop);
    }
    result
}

/// Finds the file that `include`, `import` or `extends` names, and returns its path and its text
/// with the line endings of `syntax`.
pub(crate) fn find_included(
    name: &str,
    parent: &str,
    syntax: &Syntax,
) -> Option<(PathBuf, String)> {
    if crate::template::scope::speculation::is_speculative() {
        return None;
    }
    // Ansible searches beside the task's own template, however deep the include is nested.
    let outermost_dir = TEMPLATE_DIRS.with_borrow(|directories| directories.last().cloned());
    let parent_dir =
        template_name::file_of(parent).and_then(|(path, _)| path.parent().map(Path::to_owned));
    let frame = Frame::current();
    let mut directories = PLUGIN_SEARCH_PATH.with_borrow(Vec::clone);
    directories.extend(frame.iter().flat_map(|frame| frame.search_path("templates")));
    directories.into_iter().chain(outermost_dir).chain(parent_dir).find_map(|directory| {
        let path = crate::offline::relocate(directory.join(name));
        let bytes = crate::files::inputs::read(&path).ok()?;
        if let Some(identity) = frame
            .as_ref()
            .and_then(|frame| frame.engine().vault().digest_if_undecryptable(&path, &bytes))
        {
            taint::unknown_error(&identity.label());
            return Some((path, protocol::value::UNKNOWN_PLACEHOLDER.to_owned()));
        }
        let mut source = Source::decode(&path, bytes).ok()?;
        if let Some(frame) = &frame {
            source = frame.engine().vault().decrypt_source(source).ok()?;
        }
        if source.is_secret() {
            taint::mark_secret();
        }
        // Only the outermost template has a header. In this file, a `#jinja2:` line is text.
        let body = source.text();
        Some((
            path,
            byte_text::escape_private_use(
                strip_trailing_newline(&syntax.normalize_newlines(body)).to_owned(),
            ),
        ))
    })
}

/// Applies the options and the `#jinja2:` header of a template file. Returns its syntax, its body
/// with normalised line endings, and the number of header lines.
pub(super) fn split_header<'t>(
    text: &'t str,
    options: &[(&str, String)],
) -> std::result::Result<(Syntax, Cow<'t, str>, usize), Error> {
    let mut syntax = Syntax::default();
    for (name, value) in options {
        syntax.set(name, value);
    }
    let (syntax, body, lines) = syntax.with_header(text)?;
    let body = syntax.normalize_newlines(body);
    let body = if body.is_ascii() {
        body
    } else {
        Cow::Owned(byte_text::escape_private_use(body.into_owned()))
    };
    Ok((syntax, body, lines))
}

/// Renders the content of a template file to a string. The file's header overrides `options`.
pub(crate) fn render_file(
    text: &str,
    options: &[(&str, String)],
    location: &SourceLocation,
    frame: &Arc<Frame>,
) -> Result<Value> {
    let (syntax, body, lines) = split_header(text, options)
        .map_err(|e| Box::new(to_diagnostic(&e, location, None, frame)))?;
    let rendered = compute_as_data(location, frame, || {
        let value =
            evaluate_with(&syntax, &body, location, Some(lines), Conversion::for_file(), frame)?;
        match value.kind() {
            ValueKind::None => Ok(JinjaValue::from("")),
            _ => output_text(&value)
                .map(JinjaValue::from)
                .map_err(|e| Box::new(to_diagnostic(&e, location, Some(lines), frame))),
        }
    })?;
    Ok(Template { text, options, location }.label_if_unknown(rendered, frame))
}

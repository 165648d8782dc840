//! Finds the variables that a template reads, without rendering it.

use crate::diagnostic::Result;
use crate::source::Place;
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::free_variables::{self, Names};
use crate::template::values::errors::syntax_diagnostic;

/// Returns the variables that a template reads, honouring a `#jinja2:` header.
pub(crate) fn variables_read(text: &str, place: &Place) -> Result<Names> {
    let (syntax, body, skipped) =
        Syntax::from_header(text).map_err(|error| syntax_diagnostic(&error, place, Some(0)))?;
    let read = syntax.config().and_then(|config| free_variables::names(body, &config));
    let mut names = read.map_err(|error| syntax_diagnostic(&error, place, Some(skipped)))?;
    names.read.iter_mut().for_each(|(_, line, _)| *line += u32::try_from(skipped).unwrap_or(0));
    names
        .called
        .iter_mut()
        .for_each(|(_, _, line, _)| *line += u32::try_from(skipped).unwrap_or(0));
    Ok(names)
}

//! Finds the variables that a template reads, without rendering it.

use crate::diagnostic::Result;
use crate::source::SourceLocation;
use crate::template::syntax::delimiters::Syntax;
use crate::template::syntax::free_variables::{self, TemplateReferences};
use crate::template::values::errors::syntax_diagnostic;

/// Returns the variables that a template reads, honouring a `#jinja2:` header.
pub(crate) fn variables_read(text: &str, location: &SourceLocation) -> Result<TemplateReferences> {
    let (syntax, body, header_lines) =
        Syntax::from_header(text).map_err(|error| syntax_diagnostic(&error, location, Some(0)))?;
    let read = syntax.config().and_then(|config| free_variables::collect_references(body, &config));
    let mut names =
        read.map_err(|error| syntax_diagnostic(&error, location, Some(header_lines)))?;
    names
        .read
        .iter_mut()
        .for_each(|(_, line, _)| *line += u32::try_from(header_lines).unwrap_or(0));
    names
        .called
        .iter_mut()
        .for_each(|(_, _, line, _)| *line += u32::try_from(header_lines).unwrap_or(0));
    Ok(names)
}

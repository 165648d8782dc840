//! Filters on text.

pub(crate) mod charset;
pub(crate) mod encoding;
pub(crate) mod format_spec;
mod html;
pub(crate) mod paths;
pub(crate) mod patterns;
pub(crate) mod printf;
pub(crate) mod strings;
pub(crate) mod urls;
pub(crate) mod versions;
mod windows_paths;
mod wrap;

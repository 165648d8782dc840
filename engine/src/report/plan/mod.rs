//! Renders plans as text, Markdown, HTML and JUnit XML.

pub(crate) mod certainty;
pub mod html;
pub mod junit;
pub(crate) mod leftovers;
pub mod markdown;
pub(crate) mod outline;
mod resource;
pub(crate) mod rolling_update;
pub(crate) mod settled;
pub mod text;
pub(crate) mod unreported;
pub(crate) mod wrapping;

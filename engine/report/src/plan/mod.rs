//! Renders plans as text, Markdown, HTML and JUnit XML.

pub(crate) mod certainty;
mod destructive;
pub mod html;
pub mod junit;
pub mod leftovers;
pub mod markdown;
pub mod no_ops;
pub(crate) mod outline;
pub mod overview;
mod resource;
pub(crate) mod rolling_update;
pub mod text;
pub mod unreported;
pub(crate) mod wrapping;

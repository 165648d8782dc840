//! Renders plans as text, Markdown, HTML and JUnit XML.

pub(crate) mod certainty;
mod destructive;
pub mod html;
pub mod junit;
pub mod leftovers;
pub mod markdown;
pub(crate) mod outline;
pub mod overview;
mod resource;
pub(crate) mod rolling_update;
pub mod settled;
pub mod text;
pub mod unreported;
pub(crate) mod wrapping;

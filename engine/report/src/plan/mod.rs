//! Renders plans as text, Markdown, HTML and JUnit XML.

pub(crate) mod certainty;
mod destructive;
mod guesses;
pub mod html;
pub mod junit;
pub mod leftovers;
pub mod markdown;
mod new_content;
pub mod no_ops;
mod order;
pub(crate) mod outline;
pub mod overview;
mod rendered;
mod resource;
mod review;
pub(crate) mod rolling_update;
pub mod text;
pub mod unreported;
pub(crate) mod wrapping;

#[cfg(test)]
mod tests;

//! Renders plans and runs for people and for programs.

mod alike;
pub mod ansible;
pub mod legible;
pub mod listeners;
pub mod live;
pub mod minimal;
pub(crate) mod output;
pub mod paint;
pub mod plan;
pub mod profile;
pub mod resume_hint;
pub(crate) mod terminal;
pub mod tree;

#[doc(hidden)]
pub use crate::compat::report::*;

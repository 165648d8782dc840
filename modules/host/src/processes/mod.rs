//! Runs the programs of tasks, and predicts their effects in plans.

pub mod background;
pub mod dumps;
pub mod effects;
pub mod environment;
pub mod external_program;
pub mod forecast;
mod inputs;
pub mod prompts;
pub mod python;
pub(crate) mod run;
pub mod shell_words;
pub mod wait;

pub use crate::command;
pub use environment::{Moment, civil};

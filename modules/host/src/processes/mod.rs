//! Runs the programs of tasks, and predicts their effects in plans.

mod answers;
pub mod background;
pub mod check_mode;
pub mod dumps;
pub mod effects;
pub mod environment;
pub mod external_program;
mod filter;
mod inputs;
pub(crate) mod observe;
pub mod prompts;
pub mod python;
pub(crate) mod python_discovery;
pub(crate) mod run;
pub(crate) mod session;
pub mod shell_words;
pub mod wait;

pub use crate::command;
pub use session::enter_session;

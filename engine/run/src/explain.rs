//! `engine explain`: where a variable's value comes from, and which tasks manage a resource.
//!
//! An [`Inspector`] watches a run that has no hosts. It resolves variables in the scopes that the
//! run's tasks use, so its answers cannot differ from theirs. Other runs have no inspector and
//! record nothing.

mod answer;
mod definitions;
mod grouping;
pub(crate) mod history;
mod inspector;
mod location;
mod masking;
mod notes;
mod reads;
mod reference;
mod variable;

pub use answer::{
    Answer, Definition, DefinitionStatus, Evaluation, Explanation, Runs, TaskUse, Variable,
    Viewpoint,
};
pub use inspector::{Inspector, Question, Subject};
pub(crate) use inspector::{RenderedTask, TaskVisit};
pub use masking::PASSWORD_VARIABLES;
pub use reference::Reference;
pub(crate) use variable::Input;

/// The origin of a fact that is unknown because it was not gathered.
pub(crate) const MISSING_FACT: &str = "a fact that was not gathered";

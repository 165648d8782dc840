//! The model of resources and changes that the controller and the agent share.
//!
//! It is not part of the released API, and may change in any release.

pub mod kind;
pub mod resource;

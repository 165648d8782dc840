//! The model of resources and changes that the controller and the agent share.

mod change;
pub mod format1;
pub mod partial;
pub mod permit;
pub mod planned;
pub mod resource;
pub mod task_permit;
pub mod text;
pub mod version;

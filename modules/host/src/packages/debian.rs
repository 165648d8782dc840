//! Debian packages: apt and dpkg, batching across tasks, and repair of interrupted installations.

mod ahead;
pub(super) mod apt;
mod control;
pub(super) mod dpkg;
mod hook;
mod joint;
mod listing;
pub(super) mod marks;
mod planned;
pub(super) mod repair;

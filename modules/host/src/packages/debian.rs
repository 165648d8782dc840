//! Debian's packages: apt and dpkg, what waiting tasks want together, and what an interrupted installation left.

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

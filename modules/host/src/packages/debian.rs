//! Debian packages: apt and dpkg, batching across tasks, and repair of interrupted installations.

pub(super) mod apt;
mod batch_transaction;
mod control;
mod download;
pub(super) mod dpkg;
mod hook;
mod listing;
mod lookahead;
pub(super) mod marks;
mod planned;
pub(super) mod repair;

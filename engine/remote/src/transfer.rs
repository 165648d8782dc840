//! Transfers content to hosts: compressed, and once per host.

pub(super) mod compression;
pub(super) mod contents;
pub(super) mod shared_once;

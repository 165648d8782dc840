//! Modules for system packages and standalone programs.

pub mod apk;
pub mod apt;
pub mod binary;
pub mod dnf;
pub mod flatpak;
pub mod homebrew;
pub mod languages;
pub mod package;
pub mod pacman;
pub(crate) mod queued_installs;
pub mod selections;
pub mod snap;
pub mod sources;
pub mod zypper;

pub use queued_installs::{queued_packages, wait_for_queued_installs};

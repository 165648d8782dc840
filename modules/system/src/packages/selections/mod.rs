//! Modules for per-package settings of package managers.

pub mod debconf;
pub mod dpkg_divert;
pub mod dpkg_selections;
pub mod yum_versionlock;

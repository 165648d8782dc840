//! Modules for package repositories and their signing keys.

pub mod apt_key;
pub mod apt_repository;
pub mod deb822_repository;
pub mod rhsm_repository;
pub mod rpm_key;
pub mod yum_repository;
pub mod zypper_repository;

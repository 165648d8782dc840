//! Modules for system settings.

pub mod alternatives;
pub mod capabilities;
pub mod hostname;
pub mod locale_gen;
pub mod modprobe;
pub mod osx_defaults;
pub mod sysctl;
pub mod timezone;

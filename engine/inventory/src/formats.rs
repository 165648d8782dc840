//! Inventory formats: static files, scripts, and plugins that compute groups.

pub(crate) mod constructed;
pub(crate) mod ini;
pub(crate) mod machines;
pub(crate) mod script;
pub(crate) mod substitute_hosts;
pub(crate) mod toml;
pub(crate) mod vagrant;
pub(crate) mod yaml;

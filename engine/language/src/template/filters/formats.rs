//! Filters that parse and serialise data formats.

pub(crate) mod certificates;
pub(crate) mod json;
pub(crate) mod masking;
pub(crate) mod vaults;
pub(crate) mod yaml;
mod yaml_aliases;

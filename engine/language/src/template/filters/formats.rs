//! Filters that read and write formats of data.

pub(crate) mod certificates;
pub(crate) mod json;
pub(crate) mod masking;
pub(crate) mod vaults;
pub(crate) mod yaml;
mod yaml_aliases;

//! Loading and validating playbooks, inventories, settings and vaults.

mod bad_input;
mod before_2_19;
mod check;
mod check_files;
mod clouds;
mod collection_names;
mod config_file;
mod core_version;
mod explain;
mod fresh_clone;
mod language;
mod limits;
mod parsers;
mod project_habits;
mod registered_secrets;
mod registries;
mod settings;
mod sops;
mod trust;
mod variable_files;
mod vault;
mod vsphere;

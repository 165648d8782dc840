//! Modules for git and Subversion checkouts.

pub mod deploy_helper;
pub mod git;
pub mod git_config;
pub mod subversion;

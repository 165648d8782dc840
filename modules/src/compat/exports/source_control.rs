//! Modules for git and Subversion checkouts.

pub mod deploy_helper {
    pub use ::system::source_control::deploy_helper::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod git {
    pub use ::system::source_control::git::{Args, MODULE, MODULE_TRAITS};
}

pub mod git_config {
    pub use ::system::source_control::git_config::{
        AddMode, Args, MODULE, MODULE_TRAITS, Scope, State,
    };
}

pub mod subversion {
    pub use ::system::source_control::subversion::{Args, MODULE, MODULE_TRAITS};
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
mod worker_errors;

pub use crate::container::ContainerConnection as Inside;
pub use crate::{
    AgentSocket as Listening, BusHost as Outward, container as inside,
    validate_host_or_user_name as refuse_option_like, validate_user_name as refuse_user,
};

pub(crate) mod container {
    pub use crate::container::{
        ContainerConnection as Inside, ContainerVariables as Told, option_variable_names as names,
    };
}

pub(crate) mod bus {
    pub use crate::bus::{BusDirectory as BusFolder, NamedKey as KeyLine, ServedHosts as Reach};
}

pub(crate) mod askpass {
    pub use crate::askpass::run_if_helper as answer;
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use crate::AgentSocket as Listening;
pub use crate::BusHost as Outward;
pub use crate::container as inside;
pub use crate::container::ContainerConnection as Inside;

pub(crate) mod container {
    pub use crate::container::{ContainerConnection as Inside, ContainerVariables as Told};
}

pub(crate) mod bus {
    pub use crate::bus::ServedHosts as Reach;
}

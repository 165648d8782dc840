//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub(crate) mod docker {
    pub use crate::docker::image::{build, pull, remove, tag};
}

pub(crate) mod docker_swarm {
    pub use crate::docker::swarm::secrets_and_configs as kept;
}

pub(crate) mod docker_compare {
    pub use crate::docker::compare::is_equivalent as same;
}

pub(crate) mod kubernetes_secrets {
    pub use crate::kubernetes::secrets::mark_secrets as marked;
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub(crate) mod package {
    pub use crate::package::locked_requirement as again;
}

pub(crate) mod solve {
    pub use crate::solve::Constraint as Want;
}

pub(crate) mod version {
    pub use crate::version::incompatibility as unsuited;
    pub use crate::version::tag_sort_key as loose;
}

pub(crate) mod requirements {
    pub use crate::requirements::default_files as usual_files;
}

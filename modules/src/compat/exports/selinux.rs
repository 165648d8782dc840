//! The `selinux` module: manages the SELinux mode and policy.

pub use ::system::selinux::{Args, MODULE, MODULE_TRAITS, State};

pub mod seboolean {
    pub use ::system::selinux::seboolean::{Args, MODULE, MODULE_TRAITS};
}

pub mod sefcontext {
    pub use ::system::selinux::sefcontext::{Args, Kind, MODULE, MODULE_TRAITS, State};
}

pub mod selinux_permissive {
    pub use ::system::selinux::selinux_permissive::{Args, MODULE, MODULE_TRAITS};
}

pub mod seport {
    pub use ::system::selinux::seport::{Args, MODULE, MODULE_TRAITS, Proto, State};
}

//! Modules that gather facts about a host.

pub mod ec2_metadata_facts {
    pub use ::system::facts::ec2_metadata_facts::{Args, MODULE, MODULE_TRAITS};
}

pub mod getent {
    pub use ::system::facts::getent::{Args, MODULE, MODULE_TRAITS};
}

pub mod mount_facts {
    #[doc(hidden)]
    pub use ::system::facts::mount_facts::Late;
    pub use ::system::facts::mount_facts::{Args, MODULE, MODULE_TRAITS, OnTimeout};
}

pub mod package_facts {
    pub use ::system::facts::package_facts::{Args, MODULE, MODULE_TRAITS, Manager, Strategy};
}

pub mod service_facts {
    pub use ::system::facts::service_facts::{Args, MODULE, MODULE_TRAITS};
}

pub mod setup {
    pub use ::system::facts::setup::{Args, MODULE, MODULE_TRAITS};
}

//! Modules for system settings.

pub mod alternatives {
    pub use ::system::settings::alternatives::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod capabilities {
    pub use ::system::settings::capabilities::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod hostname {
    pub use ::system::settings::hostname::{Args, MODULE, MODULE_TRAITS, Strategy};
}

pub mod locale_gen {
    pub use ::system::settings::locale_gen::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod modprobe {
    pub use ::system::settings::modprobe::{Args, MODULE, MODULE_TRAITS, Persistent, State};
}

pub mod osx_defaults {
    pub use ::system::settings::osx_defaults::{Args, MODULE, MODULE_TRAITS, State, Type};
}

pub mod sysctl {
    pub use ::system::settings::sysctl::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod timezone {
    pub use ::system::settings::timezone::{Args, Clock, MODULE, MODULE_TRAITS};
}

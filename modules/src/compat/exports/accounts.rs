//! Modules for users, groups and authentication.

pub mod authorized_key {
    pub use ::system::accounts::authorized_key::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod group {
    pub use ::system::accounts::group::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod htpasswd {
    pub use ::system::accounts::htpasswd::released::{Args, Scheme};
    pub use ::system::accounts::htpasswd::{MODULE, MODULE_TRAITS, State};
}

pub mod pam_limits {
    pub use ::system::accounts::pam_limits::{Args, Item, Kind, MODULE, MODULE_TRAITS};
}

pub mod pamd {
    pub use ::system::accounts::pamd::{Args, MODULE, MODULE_TRAITS, State, Type};
}

pub mod sudoers {
    pub use ::system::accounts::sudoers::released::Args;
    pub use ::system::accounts::sudoers::{MODULE, MODULE_TRAITS, State, Validation};
}

pub mod user {
    pub use ::system::accounts::user::{Args, MODULE, MODULE_TRAITS, State, UpdatePassword};
}

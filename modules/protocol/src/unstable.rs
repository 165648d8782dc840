//! Items for this project's other crates. They may change in any release.

pub mod caseless {
    pub use crate::caseless::*;
}

pub mod name_service {
    pub use crate::name_service::*;
}
pub use crate::arguments::support::Support;
pub use crate::home::{expand_home, expand_home_with};

pub mod private_keys {
    pub use crate::value::private_keys::*;
}

pub mod withheld {
    pub use crate::withheld::*;
}

/// A module returns this key with a failure that no retry can fix. The controller removes it.
pub const FINAL_FAILURE_KEY: &str = "_is_final_failure";

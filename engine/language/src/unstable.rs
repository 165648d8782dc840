//! Items for this project's other crates. They may change in any release.

pub mod url_passwords {
    pub use crate::url_passwords::*;
}

pub use crate::template::scope::settings::user_name;

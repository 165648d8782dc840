//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod mysql_account {
    pub use crate::mysql::account::{
        parse_privileges as privileges_of, parse_requested_grants as asked,
        unquoted_object as plain_object,
    };
}

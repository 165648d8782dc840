//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub(crate) mod sops {
    pub use crate::sops::decrypt_document as opened;
}

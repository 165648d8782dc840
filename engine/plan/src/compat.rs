//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub use crate::UndeclaredResources as Left;
pub use crate::fingerprint as seal;

pub(crate) mod fingerprint {
    pub use crate::fingerprint::{Fingerprint as Seal, Fingerprinter as Sealer};
}

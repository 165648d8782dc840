//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod openssl {
    pub use crate::openssl::signature::info as signature_info;
}

pub(crate) mod x509 {
    pub use crate::x509::Description as Said;
    pub use crate::x509::asn1::serials;
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod openssl {
    pub use crate::openssl::signature::info as signature_info;
}

pub(crate) mod x509 {
    pub use crate::x509::asn1::serials;
    pub use crate::x509::{
        ParseError as Unreadable, ParsedFields as Description, ParsedFields as Said,
    };
}

pub(crate) mod x509_asn1_serials {
    pub use crate::x509::asn1::serials::{
        decimal_to_colon_hex as written, parse_colon_hex as read, split_pem_blocks as parts,
    };
}

pub(crate) mod x509_certificate {
    pub use crate::x509::certificate::parse_certificate as describe;
}

pub(crate) mod x509_crl {
    pub use crate::x509::crl::parse_crl as describe;
}

pub(crate) mod x509_csr {
    pub use crate::x509::csr::parse_csr as describe;
}

pub(crate) mod x509_public_key {
    pub use crate::x509::public_key::parse_public_key as describe;
}

//! Encoding and decoding of the ASN.1 structures in certificates.

pub mod decode;
pub(crate) mod encode;
pub(crate) mod extensions;
pub(crate) mod keys;
pub(crate) mod names;
pub mod serials;

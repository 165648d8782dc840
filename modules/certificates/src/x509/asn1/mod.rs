//! Encoding and decoding of the ASN.1 structures in certificates.
//!
//! `x509-cert` and `der` reject certificates that OpenSSL and Ansible read, such as one with an
//! extension whose OID is a UUID.

pub mod decode;
pub(crate) mod encode;
pub(crate) mod extensions;
pub(crate) mod keys;
pub(crate) mod names;
pub mod serials;

//! Modules for keys, certificates and signing.

pub mod openssh_keypair;
pub mod openssl;
pub mod x509;

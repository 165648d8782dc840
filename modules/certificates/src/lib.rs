//! Modules for keys, certificates and signing.
//!
//! This is an internal crate with no stable interface. Other programs should use `modules`.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

mod compat;
pub mod openssh_keypair;
pub mod openssl;
pub mod x509;

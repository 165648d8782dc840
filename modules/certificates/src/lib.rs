//! Modules for keys, certificates and signing.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod openssh_keypair;
pub mod openssl;
pub mod x509;

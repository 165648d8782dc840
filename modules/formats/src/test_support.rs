//! Sample data for tests.

/// An OpenPGP public key, generated for tests.
pub const ARMORED_KEY: &str = include_str!("openpgp/key.asc");
/// Its fingerprint.
pub const FINGERPRINT: &str = include_str!("openpgp/key.fingerprint");

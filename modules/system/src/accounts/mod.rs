//! Modules for users, groups and authentication.

pub mod authorized_key;
pub mod group;
pub mod htpasswd;
pub mod pam_limits;
pub mod pamd;
pub mod sudoers;
pub mod user;

/// Returns true if no line of a passwd or group file can have this name, so that such an account is
/// always absent.
fn is_invalid_account_name(name: &str) -> bool {
    name.is_empty() || name.contains([':', '\n'])
}

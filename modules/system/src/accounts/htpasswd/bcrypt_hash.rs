//! Creates and verifies bcrypt hashes, which `openssl passwd` does not support.

use base64::Engine;
use base64::engine::GeneralPurpose;
use base64::engine::general_purpose::NO_PAD;

const BASE64: GeneralPurpose =
    GeneralPurpose::new(&base64::alphabet::BCRYPT, NO_PAD.with_decode_allow_trailing_bits(true));
/// The default of passlib, which Ansible uses.
const COST: u32 = 12;
const MAX_PASSWORD_BYTES: usize = 72;
const SALT_CHARS: usize = 22;

fn checksum(password: &str, cost: u32, salt: [u8; 16]) -> String {
    let key: Vec<u8> = password.bytes().chain([0]).take(MAX_PASSWORD_BYTES).collect();
    BASE64.encode(&bcrypt::bcrypt(cost, salt, &key)[..23])
}

/// Returns a hash of the variant `2y`, which Apache supports on every platform.
pub(super) fn create(password: &str, salt: [u8; 16]) -> String {
    format!("$2y${COST}${}{}", BASE64.encode(salt), checksum(password, COST, salt))
}

/// Returns whether a password matches, or `None` if `hash` is not a bcrypt hash.
pub(super) fn verify(password: &str, hash: &str) -> Option<bool> {
    let rest = ["$2a$", "$2b$", "$2y$"].iter().find_map(|prefix| hash.strip_prefix(prefix))?;
    let (cost, rest) = rest.split_once('$')?;
    // Apache's `htpasswd` has the same limits. A higher cost could take days.
    let cost = cost.parse().ok().filter(|cost| (4..=17).contains(cost))?;
    let (salt, expected) = rest.split_at_checked(SALT_CHARS)?;
    Some(checksum(password, cost, BASE64.decode(salt).ok()?.try_into().ok()?) == expected)
}

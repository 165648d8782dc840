//! Compares the IDs and fingerprints of OpenPGP keys.

/// Returns true if the normalised `id` is `longer`, or a key ID of at least eight digits for it.
pub fn abbreviates(id: &str, longer: &str) -> bool {
    // The ID of a version 4 key is the end of its fingerprint. Later versions have 64 digits, and
    // use the first 16 (RFC 9580, 5.5.4).
    let leading_id = longer.get(..16).filter(|_| longer.len() == 64);
    id.len() >= 8
        && (longer.ends_with(id)
            || leading_id.is_some_and(|leading| leading.starts_with(id) || leading.ends_with(id)))
}

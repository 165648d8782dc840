//! Random bytes from the operating system.

/// Returns bytes that are fit for keys and salts.
///
/// # Errors
/// The system has no source of randomness.
pub fn bytes<const N: usize>() -> std::io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)?;
    Ok(bytes)
}

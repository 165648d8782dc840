//! The `caching_sha2_password` hash: SHA-256 crypt with a 20-byte salt.
//!
//! Sources: <https://www.akkadia.org/drepper/SHA-crypt.txt>, and the server's `SHOW CREATE USER`
//! output for the layout of salt and hash.

use sha2::{Digest, Sha256};

const ALPHABET: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// The hash prefix. `A` names the algorithm and is followed by the number of rounds, in thousands,
/// in hexadecimal.
const PREFIX: &str = "$A$";
const SALT_BYTES: usize = 20;

fn digest(parts: &[&[u8]]) -> [u8; 32] {
    parts.iter().fold(Sha256::new(), |digest, part| digest.chain_update(part)).finalize().into()
}

/// Repeats `text` cyclically to exactly `length` bytes.
fn repeated(text: &[u8], length: usize) -> Vec<u8> {
    text.iter().copied().cycle().take(length).collect()
}

/// Computes the SHA-256 crypt hash of a password, in crypt's Base64, without prefix or salt.
fn crypt(password: &[u8], salt: &[u8], rounds: u32) -> String {
    let length = password.len();
    let alternate_digest = digest(&[password, salt, password]);
    let mut initial_input = [password, salt, &repeated(&alternate_digest, length)].concat();
    let mut bits = length;
    while bits > 0 {
        initial_input.extend_from_slice(if bits & 1 == 1 { &alternate_digest } else { password });
        bits >>= 1;
    }
    let mut state = digest(&[&initial_input]);
    let password = repeated(&digest(&[&password.repeat(length)]), length);
    let salt = repeated(&digest(&[&salt.repeat(16 + usize::from(state[0]))]), salt.len());
    for round in 0..rounds {
        let odd = round % 2 == 1;
        let parts: [&[u8]; 4] = [
            if odd { &password } else { &state },
            if round % 3 == 0 { &[] } else { &salt },
            if round % 7 == 0 { &[] } else { &password },
            if odd { &state } else { &password },
        ];
        state = digest(&parts);
    }
    let mut out = String::new();
    let mut write = |bytes: [u8; 3], letters: usize| {
        let mut value = u32::from_be_bytes([0, bytes[0], bytes[1], bytes[2]]);
        for _ in 0..letters {
            out.push(char::from(ALPHABET[(value & 63) as usize]));
            value >>= 6;
        }
    };
    let mut at = [0, 10, 20];
    for _ in 0..10 {
        write(at.map(|n| state[n]), 4);
        at = [(at[0] + 21) % 30, (at[1] + 21) % 30, (at[2] + 21) % 30];
    }
    write([0, state[31], state[30]], 3);
    out
}

/// Returns the `caching_sha2_password` authentication string for a password, with a fixed salt;
/// empty for an empty password.
pub(crate) fn authentication_string(password: &str) -> String {
    let salt = "0123456789abcdefghij";
    if password.is_empty() {
        String::new()
    } else {
        format!("{PREFIX}005${salt}{}", crypt(password.as_bytes(), salt.as_bytes(), 5000))
    }
}

/// Returns true if the stored authentication string `stored` is a hash of this password.
pub(super) fn matches_password(password: &str, stored: &str) -> bool {
    if password.is_empty() || stored.is_empty() {
        return password == stored;
    }
    let verify = || {
        let (rounds, rest) = stored.strip_prefix(PREFIX)?.split_once('$')?;
        let (salt, hash) = rest.as_bytes().split_at_checked(SALT_BYTES)?;
        Some(
            crypt(password.as_bytes(), salt, u32::from_str_radix(rounds, 16).ok()? * 1000)
                .as_bytes()
                == hash,
        )
    };
    verify().unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verifies_reference_hashes() {
        // Matches `openssl passwd -5`.
        assert_eq!(
            crypt(b"Hello world!", b"saltstring", 5000),
            "5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5"
        );
        // hashcat's example for mode 7401, which has a binary salt.
        let salt = [
            0xF9, 0xCC, 0x98, 0xCE, 0x08, 0x89, 0x29, 0x24, 0xF5, 0x0A, 0x21, 0x3B, 0x6B, 0xC5,
            0x71, 0xA2, 0xC1, 0x17, 0x78, 0xC5,
        ];
        assert_eq!(crypt(b"hashcat", &salt, 5000), "bTy95Y99eAME1dwEkHOA1ndHGBWz.1bxSSRkuTXFGV/");
        assert!(
            matches_password("secret", &authentication_string("secret"))
                && !matches_password("Secret", &authentication_string("secret"))
                && matches_password("", "")
                && !matches_password("x", "")
        );
    }
}

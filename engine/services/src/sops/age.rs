//! Decrypts age messages with X25519 recipients.

use age::Decryptor;
use age::armor::ArmoredReader;
use std::io::Read;

/// An X25519 secret key.
pub(super) struct Identity(age::x25519::Identity);

impl Identity {
    /// Parses the secret keys in `age-keygen` output, one per line. Other lines are ignored.
    pub(super) fn parse_all(text: &str) -> Vec<Identity> {
        let keys = text.lines().map(str::trim).filter(|line| line.starts_with("AGE-SECRET-KEY-1"));
        keys.filter_map(|line| line.to_ascii_uppercase().parse().ok().map(Identity)).collect()
    }
}

/// Decrypts an ASCII-armoured age message; `None` if no identity matches or it is corrupt.
pub(super) fn decrypt_age_message(message: &str, identities: &[Identity]) -> Option<Vec<u8>> {
    let armored = format!("{}\n", message.trim());
    let decryptor = Decryptor::new_buffered(ArmoredReader::new(armored.as_bytes())).ok()?;
    let keys = identities.iter().map(|identity| &identity.0 as &dyn age::Identity);
    let mut plaintext = Vec::new();
    decryptor.decrypt(keys).ok()?.read_to_end(&mut plaintext).ok()?;
    Some(plaintext)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key and the message were generated with `age-keygen` and `age` 1.1.1.
    const KEY: &str = "# created: 2026-12-22T13:41:24Z\nAGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0QU3EKYS\n";
    const MESSAGE: &str = "-----BEGIN AGE ENCRYPTED FILE-----
YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSA5RmJMT0pYNzBLTStXR2lU
WnVFUmlwa1VnNkFuOUxHak1EdjZQM1R3dUJrClppa1pQV3l2SUV0LzVENG83TkxQ
bVR0SFlnVDR4c2RiVld0L3pGYVloWTgKLS0tIFJpUU4xOWxlRTlTenJtdkRjUXFU
Nm1QQzN5KzZ5bm5ZQVZqK05XUmcvTk0K+VUX7STcrZHcJNC7R5uw548oaN/NWIYz
ZPy5S3OyRsnzCvJGjeHNkPcqiwXK5dHuVkKTX+0=
-----END AGE ENCRYPTED FILE-----\n";

    #[test]
    fn decrypts_age_output() {
        let plain = decrypt_age_message(MESSAGE, &Identity::parse_all(KEY)).unwrap();
        assert_eq!(plain, b"the text of a message");
        let other = "AGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0Q000000";
        assert_eq!(
            decrypt_age_message(&MESSAGE.replace("+VUX7", "+VUX8"), &Identity::parse_all(KEY)),
            None,
            "a changed message"
        );
        assert_eq!(
            decrypt_age_message(MESSAGE, &Identity::parse_all(&other.replace("PWK4", "PWK5"))),
            None,
            "another key"
        );
        let valid = Identity::parse_all(
            "AGE-SECRET-KEY-1QQQSYQCYQ5RQWZQFPG9SCRGWPUGPZYSNZS23V9CCRYDPK8QARC0SWRYDWG",
        );
        assert_eq!(valid.len(), 1);
        assert_eq!(decrypt_age_message(MESSAGE, &valid), None, "another key with a valid checksum");
        assert_eq!(decrypt_age_message("no message", &Identity::parse_all(KEY)), None);
    }
}

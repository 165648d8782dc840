//! Detects the type of a private key and converts keys between file formats.

use crate::openssl::openssl_command;
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError};

choices! {
    pub enum Kind { Rsa = "RSA", Dsa = "DSA", Ecc = "ECC", Ed25519 = "Ed25519", Ed448 = "Ed448", X25519 = "X25519", X448 = "X448" }
}
choices! { pub enum Format { Pkcs1 = "pkcs1", Pkcs8 = "pkcs8", Raw = "raw", Auto = "auto", AutoIgnore = "auto_ignore" } }

/// The detected properties of a private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyProperties {
    pub kind: Option<Kind>,
    /// Size in bits.
    pub size: i64,
    /// The curve, under openssl's name for it.
    pub curve: Option<String>,
}

impl KeyProperties {
    /// Determines a private key's type, size and curve; `None` if it cannot be read. `expected`
    /// gives the type of a raw key, which cannot be derived from its bytes.
    pub(crate) fn of(
        key: &[u8],
        passphrase: Option<&str>,
        expected: Option<Kind>,
        host: &mut Host,
    ) -> Result<Option<KeyProperties>, ModuleError> {
        // A raw key does not identify its curve, so go by its length.
        let kinds = expected
            .map_or_else(|| vec![Kind::Ed25519, Kind::X448, Kind::Ed448], |kind| vec![kind]);
        if let Some(kind) = kinds
            .into_iter()
            .find(|kind| raw_key_layout(*kind).is_some_and(|(_, length)| key.len() == length))
        {
            return Ok(Some(KeyProperties { kind: Some(kind), size: 0, curve: None }));
        }
        let openssl_args = ["pkey", "-noout", "-text", "-passin", "env:ENGINE_PASSPHRASE"];
        let output = host.query(&openssl_command(
            &openssl_args,
            Some(passphrase.unwrap_or_default()),
            Some(key.to_vec()),
        ))?;
        Ok(output.success().then(|| KeyProperties::parse(&output.stdout_text())))
    }

    fn parse(text: &str) -> KeyProperties {
        let head = text.lines().next().unwrap_or_default();
        let has_line = |word: &str| text.lines().any(|l| l.trim_start().starts_with(word));
        let kind = match head.split_whitespace().next().unwrap_or_default().to_uppercase().as_str()
        {
            "ED25519" => Some(Kind::Ed25519),
            "ED448" => Some(Kind::Ed448),
            "X25519" => Some(Kind::X25519),
            "X448" => Some(Kind::X448),
            _ if has_line("modulus:") => Some(Kind::Rsa),
            _ if has_line("ASN1 OID:") => Some(Kind::Ecc),
            _ if has_line("P:") && has_line("Q:") => Some(Kind::Dsa),
            _ => None,
        };
        let number = |text: &str| {
            text.split(|c: char| !c.is_ascii_digit())
                .find(|n| !n.is_empty())
                .and_then(|n| n.parse().ok())
        };
        let size = head.split_once('(').and_then(|(_, rest)| number(rest)).unwrap_or(0);
        let curve = text
            .lines()
            .find_map(|l| l.trim().strip_prefix("ASN1 OID: "))
            .map(|c| c.trim().to_string());
        KeyProperties { kind, size, curve }
    }
}

/// The output format and encryption of a private key.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyFormat<'a> {
    pub kind: Kind,
    pub format: Format,
    /// The passphrase to encrypt with, if any.
    pub passphrase: Option<&'a str>,
}

impl<'a> KeyFormat<'a> {
    /// Creates a key format, treating an empty passphrase as no passphrase.
    pub(crate) fn new(kind: Kind, format: Format, passphrase: Option<&'a str>) -> KeyFormat<'a> {
        KeyFormat {
            kind,
            format,
            passphrase: passphrase.filter(|passphrase| !passphrase.is_empty()),
        }
    }

    /// Fails if this key type cannot be written in the format, or if a raw key is to be encrypted.
    pub(crate) fn validate(&self) -> Result<(), ModuleError> {
        let kind = self.kind.word();
        let failure = match self.format {
            Format::Raw if raw_key_layout(self.kind).is_none() => {
                Failure::new(format!("format: {kind} keys have no raw form"))
            }
            Format::Raw if self.passphrase.is_some() => {
                Failure::new("format: the raw form of a key cannot be encrypted")
            }
            Format::Pkcs1 if !has_traditional_format(self.kind) => {
                Failure::new(format!("format: {kind} keys cannot be written as pkcs1"))
            }
            _ => return Ok(()),
        };
        Err(failure.hint("pkcs8 supports every key type, with or without encryption").into())
    }

    /// Returns true if a key is in this format; its encryption is not checked.
    pub(crate) fn matches_key(&self, key: &[u8]) -> bool {
        let text = String::from_utf8_lossy(key);
        let traditional =
            text.contains("BEGIN RSA") || text.contains("BEGIN EC") || text.contains("BEGIN DSA");
        // Only raw keys lack PEM delimiters.
        let is_pem = text.contains("-----BEGIN");
        match self.format {
            Format::AutoIgnore => true,
            Format::Raw => !is_pem,
            Format::Auto => is_pem && traditional == has_traditional_format(self.kind),
            Format::Pkcs1 => traditional,
            Format::Pkcs8 => is_pem && !traditional,
        }
    }

    /// Converts an unencrypted key to this format, encrypting it if there is a passphrase, and
    /// returns the bytes.
    pub(crate) fn encode(&self, key: Vec<u8>, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
        let mut openssl_args = vec!["pkey"];
        openssl_args.extend(
            (self.format != Format::Pkcs8 && has_traditional_format(self.kind))
                .then_some("-traditional"),
        );
        let raw = raw_key_layout(self.kind).filter(|_| self.format == Format::Raw);
        if raw.is_some() {
            openssl_args.extend(["-outform", "DER"]);
        }
        if self.passphrase.is_some() {
            openssl_args.extend(["-aes256", "-passout", "env:ENGINE_PASSPHRASE"]);
        }
        let mut encoded_key = host
            .query(&openssl_command(&openssl_args, self.passphrase, Some(key)))?
            .require_success("openssl cannot write the key")?
            .stdout;
        if let Some((_, length)) = raw {
            // The raw key is the tail of the DER encoding.
            encoded_key.drain(..encoded_key.len().saturating_sub(length));
        }
        Ok(encoded_key)
    }
}

/// Decrypts a private key and returns it as unencrypted PKCS #8 in PEM.
pub(crate) fn decrypt_to_pkcs8(
    kind: Kind,
    key: &[u8],
    passphrase: Option<&str>,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    let openssl_args = ["pkey", "-passin", "env:ENGINE_PASSPHRASE"];
    let output = host.query(&openssl_command(
        &openssl_args,
        Some(passphrase.unwrap_or_default()),
        Some(wrap_raw_key(kind, key)),
    ))?;
    Ok(output.require_success("openssl cannot read the key")?.stdout)
}

/// Returns true if the key type has a format of its own that predates PKCS #8, which openssl calls
/// "traditional" and Ansible calls `pkcs1`.
fn has_traditional_format(kind: Kind) -> bool {
    matches!(kind, Kind::Rsa | Kind::Dsa | Kind::Ecc)
}

/// Returns the last number of the OID `1.3.101.…` and the key length in bytes for a key type that
/// has a raw format; otherwise `None`.
fn raw_key_layout(kind: Kind) -> Option<(u8, usize)> {
    match kind {
        Kind::X25519 => Some((110, 32)),
        Kind::X448 => Some((111, 56)),
        Kind::Ed25519 => Some((112, 32)),
        Kind::Ed448 => Some((113, 57)),
        _ => None,
    }
}

/// Wraps a raw key in PKCS #8 DER so that openssl can read it (RFC 8410, section 7). Other keys are
/// returned unchanged.
pub(crate) fn wrap_raw_key(kind: Kind, key: &[u8]) -> Vec<u8> {
    match raw_key_layout(kind) {
        Some((curve, length)) if key.len() == length => {
            let bytes = length as u8;
            let head = [
                0x30,
                bytes + 14,
                2,
                1,
                0,
                0x30,
                5,
                6,
                3,
                0x2b,
                0x65,
                curve,
                4,
                bytes + 2,
                4,
                bytes,
            ];
            [&head, key].concat()
        }
        _ => key.to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_openssl_output() {
        for (text, kind, size, curve) in [
            (
                "Private-Key: (4096 bit, 2 primes)\nmodulus:\n    00:b\n",
                Some(Kind::Rsa),
                4096,
                None,
            ),
            ("RSA Private-Key: (2048 bit, 2 primes)\nmodulus:\n", Some(Kind::Rsa), 2048, None),
            (
                "Private-Key: (256 bit)\npriv:\n  aa\nASN1 OID: prime256v1\nNIST CURVE: P-256\n",
                Some(Kind::Ecc),
                256,
                Some("prime256v1"),
            ),
            ("ED25519 Private-Key:\npriv:\n", Some(Kind::Ed25519), 0, None),
        ] {
            assert_eq!(
                KeyProperties::parse(text),
                KeyProperties { kind, size, curve: curve.map(String::from) },
                "{text}"
            );
        }
    }
}

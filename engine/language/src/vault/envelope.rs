//! The Ansible Vault text format: a header line, then hexadecimal in 80-column lines.

use super::VAULT_PREFIX;
use crate::diagnostic::Diagnostic;
use data_encoding::{DecodeKind, HEXLOWER, HEXLOWER_PERMISSIVE};
use std::fmt;
use std::str::FromStr;

/// The line width of the body.
const LINE_WIDTH: usize = 80;

/// The parts of a vault-encrypted text.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Envelope {
    /// The vault ID. Only format 1.2 has one.
    pub(super) id: Option<String>,
    /// The salt for key derivation.
    pub(super) salt: Vec<u8>,
    /// HMAC of the encrypted bytes.
    pub(super) hmac: Vec<u8>,
    /// The encrypted bytes.
    pub(super) ciphertext: Vec<u8>,
}

/// Why an envelope is malformed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(super) struct Malformed(pub(super) &'static str);

/// Returns the error for corrupt ciphertext, which no password can decrypt.
pub(super) fn corrupt_error(reason: Malformed) -> Diagnostic {
    Diagnostic::input("this encrypted text is damaged")
        .label(reason.0)
        .hint("restore it from a backup, or encrypt it again")
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.id {
            Some(id) => writeln!(f, "{VAULT_PREFIX}1.2;AES256;{id}")?,
            None => writeln!(f, "{VAULT_PREFIX}1.1;AES256")?,
        }
        let inner = format!(
            "{}\n{}\n{}",
            HEXLOWER.encode(&self.salt),
            HEXLOWER.encode(&self.hmac),
            HEXLOWER.encode(&self.ciphertext)
        );
        let body = HEXLOWER.encode(inner.as_bytes());
        for line in body.as_bytes().chunks(LINE_WIDTH) {
            writeln!(f, "{}", String::from_utf8_lossy(line))?;
        }
        Ok(())
    }
}

impl FromStr for Envelope {
    type Err = Malformed;

    fn from_str(text: &str) -> Result<Envelope, Malformed> {
        let mut lines = text.trim().lines().map(str::trim);
        let header = lines
            .next()
            .and_then(|l| l.strip_prefix(VAULT_PREFIX))
            .ok_or(Malformed("it does not start with `$ANSIBLE_VAULT;`"))?;
        let parts: Vec<&str> = header.split(';').map(str::trim).collect();
        let id = match parts.as_slice() {
            ["1.1", "AES256", ..] => None,
            ["1.2", "AES256"] => None,
            ["1.2", "AES256", id @ ..] => Some(id.join(";")),
            ["1.1" | "1.2", ..] => return Err(Malformed("its cipher is not AES256")),
            _ => return Err(Malformed("its format is neither 1.1 nor 1.2")),
        };
        let inner = unhex(&lines.collect::<String>())?;
        let mut parts =
            inner.splitn(3, |b| *b == b'\n').map(|part| unhex(&String::from_utf8_lossy(part)));
        let mut part = || parts.next().unwrap_or(Err(Malformed("it ends too early")));
        Ok(Envelope { id, salt: part()?, hmac: part()?, ciphertext: part()? })
    }
}

pub(super) fn unhex(text: &str) -> Result<Vec<u8>, Malformed> {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|error| match error.kind {
        DecodeKind::Length => Malformed("it ends too early"),
        _ => Malformed("it contains non-hexadecimal characters"),
    })
}

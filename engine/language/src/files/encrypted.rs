//! Substitutes for the encrypted files that a tolerant process cannot decrypt.

use crate::confinement::{self, Identity};
use crate::offline::{self, Cause, CauseKind, FileUse};
use crate::source::Source;
use protocol::value::Value;
use std::path::Path;

const GIT_CRYPT_PREFIX: &[u8] = b"\0GITCRYPT\0";

/// Records that a file cannot be decrypted, and returns a digest of its ciphertext.
pub(crate) fn identify(kind: CauseKind, path: &Path, ciphertext: &[u8]) -> Identity {
    let cause = Cause::of_file(kind, path);
    offline::record_file(path, FileUse::Partial(cause.clone()));
    cause.record_with(ciphertext)
}

/// In a tolerant process, returns a digest of a file if git-crypt has encrypted it.
pub(crate) fn identify_git_crypt(path: &Path, bytes: &[u8]) -> Option<Identity> {
    (offline::is_tolerant() && bytes.starts_with(GIT_CRYPT_PREFIX))
        .then(|| identify(CauseKind::GitCrypt, path, bytes))
}

/// Returns a variables file that defines only the marker of an encrypted file.
pub(crate) fn substitute(path: &Path, identity: &Identity) -> Source {
    let marker = (confinement::unreadable_source_variable(path), Value::from(identity.label()));
    Source::new(path, Value::map([marker]).to_json().to_string())
}

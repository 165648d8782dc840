//! Fingerprints allow values to be compared without revealing them.
//!
//! A fingerprint is a keyed hash, and each saved plan has its own key. Anyone who has the plan has
//! the key and could guess simple values, so secrets are hashed with a slow function, like
//! passwords.

use crate::calls::Outline;
pub use crate::event::Fingerprint;
use data_encoding::HEXLOWER;
use host::review::{FINGERPRINT_BYTES, fingerprint};
use language::files::checkout;
use protocol::change::{Change, Field};
use protocol::model::format1::minimum_version;
use protocol::model::planned;
use protocol::value::Value;
use ring::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use std::borrow::Cow;
use std::collections::HashMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, OnceLock};

/// The number of PBKDF2-HMAC-SHA256 rounds for secrets.
const PBKDF2_ROUNDS: NonZeroU32 = NonZeroU32::new(100_000).expect("the round count is not zero");

/// Returns the number of rounds. The secret canary test fingerprints thousands of secrets, so a build
/// with debug assertions lets it use one round. Release builds do not contain that choice.
fn pbkdf2_rounds() -> NonZeroU32 {
    #[cfg(debug_assertions)]
    if std::env::var_os("ENGINE_TEST_WEAK_FINGERPRINTS").is_some() {
        return NonZeroU32::MIN;
    }
    PBKDF2_ROUNDS
}

impl Fingerprint {
    /// Returns true if both fingerprints have the same new value, apart from the path of the
    /// repository's clone. `anywhere` is the fingerprint without that path.
    pub(super) fn has_same_new_value(&self, other: &Fingerprint) -> bool {
        self.after == other.after || self.anywhere.is_some() && self.anywhere == other.anywhere
    }
}

/// Computes fingerprints with one plan's key.
#[derive(Debug)]
pub struct Fingerprinter {
    key: String,
    /// The clone's root directory. Values that contain it differ between clones.
    root: Option<String>,
    /// False if the fingerprints never leave the run, so they cannot be used to guess secrets.
    is_stored: bool,
    /// Cached fingerprints of secrets. They are deliberately slow to compute, and many hosts share
    /// the same secrets.
    secret_cache: Mutex<HashMap<Vec<u8>, Arc<OnceLock<String>>>>,
    /// The outlines of private content, by the fingerprints that stand for them in a plan.
    pub(crate) private_outlines: Mutex<HashMap<String, Outline>>,
}

impl Fingerprinter {
    /// Creates a fingerprinter with the key of a saved plan.
    pub fn new(key: impl Into<String>) -> Fingerprinter {
        Fingerprinter {
            key: key.into(),
            root: None,
            is_stored: true,
            secret_cache: Mutex::default(),
            private_outlines: Mutex::default(),
        }
    }

    /// Creates a fingerprinter for a plan that is not saved. It hashes secrets as fast as other
    /// values.
    pub fn ephemeral(key: String) -> Fingerprinter {
        Fingerprinter { is_stored: false, ..Fingerprinter::new(key) }
    }

    /// Returns the key with which values are fingerprinted.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Sets the root directory of the repository clone, so that values that contain it also get a
    /// fingerprint that is valid in other clones.
    #[must_use]
    pub fn with_clone_root(self, root: Option<String>) -> Fingerprinter {
        Fingerprinter { root, ..self }
    }

    /// Returns the fingerprints of the attributes of each change. With `hidden`, all values are
    /// hashed as secrets.
    pub fn fingerprint_changes(&self, changes: &[Change], hidden: bool) -> Vec<Vec<Fingerprint>> {
        let fingerprint_if_known = |value: &Value| {
            value.first_unknown().is_none().then(|| self.fingerprint_value(value, hidden))
        };
        // A string that contains this clone's directory would differ in another clone.
        let portable_fingerprint = |value: &Value| {
            let (root, text) = (self.root.as_deref()?, value.reveal_deep());
            let portable_text = checkout::replace_directory_path(
                text.as_str()?,
                root,
                checkout::CHECKOUT_PLACEHOLDER,
            );
            (Some(&*portable_text) != text.as_str()).then(|| {
                self.fingerprint_value(
                    &if value.disclosed().has_secret() {
                        Value::str(portable_text).into_secret()
                    } else {
                        Value::str(portable_text)
                    },
                    hidden,
                )
            })
        };
        let fingerprint_fields = |change: &Change| {
            let after = |field: &Field| {
                fingerprint_if_known(&field.after).filter(|_| {
                    minimum_version(change.kind.get(), &field.name, &field.after).is_none()
                })
            };
            // The old values of a packaged file are only expected, because scripts may change it.
            let is_observed = change.brought_by.is_none() || !change.kind.get().is_path();
            change
                .fields
                .iter()
                .map(|field| Fingerprint {
                    before: fingerprint_if_known(&field.before).filter(|_| is_observed),
                    after: after(field),
                    anywhere: portable_fingerprint(&field.after),
                })
                .collect()
        };
        changes.iter().map(fingerprint_fields).collect()
    }

    /// Returns the fingerprints of a text as it is, and without the path of the clone.
    pub(crate) fn fingerprint_text(&self, text: &str, is_secret: bool) -> planned::Fingerprint {
        let hash = |text: &str| self.fingerprint_value(&Value::str(text), is_secret);
        let portable = self.portable_text(text);
        let portable = (portable != text).then(|| hash(&portable));
        planned::Fingerprint { exact: hash(text), portable }
    }

    /// Returns a text with a placeholder for the path of the clone.
    pub(crate) fn portable_text<'t>(&self, text: &'t str) -> Cow<'t, str> {
        self.root.as_deref().map_or(Cow::Borrowed(text), |root| {
            checkout::replace_directory_path(text, root, checkout::CHECKOUT_PLACEHOLDER)
        })
    }

    /// Returns the fingerprint of a value: the slow PBKDF2 one if `hidden` or if it contains a
    /// secret, else the HMAC.
    fn fingerprint_value(&self, value: &Value, hidden: bool) -> String {
        if self.is_stored && (hidden || value.disclosed().has_secret()) {
            self.fingerprint_secret(value.reveal_deep().to_json().to_string().into_bytes())
        } else {
            fingerprint(&self.key, value)
        }
    }

    /// Returns the fingerprint of a secret in hex. Uses PBKDF2, which is deliberately slow, so the
    /// result is cached.
    pub fn fingerprint_secret(&self, bytes: Vec<u8>) -> String {
        // Hosts with different secrets do not wait for each other.
        let cache_entry =
            language::locks::lock(&self.secret_cache).entry(bytes.clone()).or_default().clone();
        let derive_hash = || {
            let mut out = [0; FINGERPRINT_BYTES];
            pbkdf2::derive(
                PBKDF2_HMAC_SHA256,
                pbkdf2_rounds(),
                self.key.as_bytes(),
                &bytes,
                &mut out,
            );
            HEXLOWER.encode(&out)
        };
        cache_entry.get_or_init(derive_hash).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;

    #[test]
    fn values_are_recognised_but_not_revealed() {
        let fingerprinter = Fingerprinter::new("key");
        let change = |after: Value| {
            [Change::new(Action::Update, protocol::kind::Kind::File, "/x")
                .field("content", "old", after)]
        };
        let seals = |fingerprinter: &Fingerprinter, after: Value, hidden| {
            fingerprinter.fingerprint_changes(&change(after), hidden)[0][0].clone()
        };
        let plain = seals(&fingerprinter, "new".into(), false);
        assert_eq!(plain, seals(&fingerprinter, "new".into(), false));
        assert_ne!(plain, seals(&fingerprinter, "newer".into(), false));
        assert_ne!(plain, seals(&Fingerprinter::new("other"), "new".into(), false));
        assert_eq!(seals(&fingerprinter, Value::unknown("r.stdout"), false).after, None);
        let secret = seals(&fingerprinter, Value::str("new").into_secret(), false);
        assert_ne!(secret.after, plain.after, "a secret is stretched");
        assert_eq!(
            secret.after,
            seals(&fingerprinter, "new".into(), true).after,
            "and so is what `no_log` hides"
        );
    }
}

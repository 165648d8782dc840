//! The identity of an unknown value: a digest of the expression and the inputs that determine it.
//! Two revisions of a project produce the same value if the digests are equal.
//!
//! An identity is embedded in the label of a [`Value::Unknown`], between control characters.

use protocol::value::Value;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

const START: char = '\u{1}';
const NEXT_CAUSE: char = '\u{2}';
const END: char = '\u{3}';

/// Half of SHA-256, which is enough to resist collisions that the author of a branch constructs.
const DIGEST_BYTES: usize = 16;

/// Causes are only used in messages, and each value that is derived from this one repeats them.
const MAX_CAUSES: usize = 32;

/// A digest of the inputs that determine an unknown value, with their descriptions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    digest: String,
    /// The descriptions of the unknown inputs, by digest.
    causes: BTreeMap<String, String>,
}

impl Identity {
    /// Returns the identity of an unknown input that `content` determines, such as a ciphertext.
    /// `description` is a noun phrase for messages, and does not affect the digest.
    pub fn of_input(description: &str, content: &[u8]) -> Identity {
        let mut builder = IdentityBuilder::default();
        builder.add_bytes(content);
        builder.finish().described_as(description)
    }

    /// Extracts the identity from the label of an unknown value, combining them if there are
    /// several. If there is none, the label's text is hashed instead.
    pub fn of_label(label: &str) -> Identity {
        let mut found: Vec<Identity> = label.split(START).skip(1).filter_map(parse).collect();
        if found.len() > 1 {
            let mut builder = IdentityBuilder::default();
            found.iter().for_each(|identity| builder.add_identity(identity));
            return builder.finish();
        }
        // `ansible_os_family` and `ansible_facts.os_family` are the same fact.
        let content = label.trim_start_matches("ansible_").as_bytes();
        found.pop().unwrap_or_else(|| Identity::of_input(label, content))
    }

    /// Returns this identity as a single input with this description.
    #[must_use]
    pub fn described_as(self, description: &str) -> Identity {
        let description = describe_identities(description).replace([START, NEXT_CAUSE, END], " ");
        Identity { causes: BTreeMap::from([(self.digest.clone(), description)]), ..self }
    }

    /// Returns the digest, in hex.
    pub fn digest(&self) -> &str {
        &self.digest
    }

    /// Returns the descriptions of the unknown inputs, by digest.
    pub fn causes(&self) -> &BTreeMap<String, String> {
        &self.causes
    }

    /// Returns the label for an unknown value with this identity.
    pub fn label(&self) -> String {
        let mut label = format!("{START}{}", self.digest);
        for (digest, description) in &self.causes {
            label.push(NEXT_CAUSE);
            label.extend([digest.as_str(), " ", description.as_str()]);
        }
        label.push(END);
        label
    }
}

/// Parses what follows the start of an identity in a label.
fn parse(text: &str) -> Option<Identity> {
    let mut parts = text.split_once(END)?.0.split(NEXT_CAUSE);
    let digest = parts.next()?.to_owned();
    let causes = parts.filter_map(|cause| cause.split_once(' '));
    let causes = causes.map(|(digest, text)| (digest.to_owned(), text.to_owned())).collect();
    Some(Identity { digest, causes })
}

/// Replaces each identity in a message with the descriptions of its unknown inputs.
pub fn describe_identities(message: &str) -> String {
    let mut parts = message.split(START);
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let causes = parse(part).map(|identity| identity.causes).unwrap_or_default();
        text += &causes.into_values().collect::<Vec<_>>().join(", ");
        text += part.split_once(END).map_or(part, |(_, rest)| rest);
    }
    text
}

/// Computes an identity from a sequence of parts.
#[derive(Default)]
pub struct IdentityBuilder {
    hasher: Sha256,
    causes: BTreeMap<String, String>,
}

impl IdentityBuilder {
    /// Hashes one part. The tag and the length keep different sequences of parts from having the
    /// same bytes.
    fn add_part(&mut self, tag: u8, bytes: &[u8]) {
        self.hasher.update([tag]);
        self.hasher.update((bytes.len() as u64).to_le_bytes());
        self.hasher.update(bytes);
    }

    /// Adds a string.
    pub fn add_text(&mut self, text: &str) {
        self.add_bytes(text.as_bytes());
    }

    /// Adds binary content.
    pub fn add_bytes(&mut self, bytes: &[u8]) {
        self.add_part(b's', bytes);
    }

    /// Adds another identity with its unknown inputs.
    pub fn add_identity(&mut self, identity: &Identity) {
        self.add_part(b'?', identity.digest.as_bytes());
        let remaining_capacity = MAX_CAUSES.saturating_sub(self.causes.len());
        let causes = identity.causes.iter().take(remaining_capacity);
        self.causes.extend(causes.map(|(digest, text)| (digest.clone(), text.clone())));
    }

    /// Adds a value, including the content of its secrets and the identities of its unknown parts.
    pub fn add_value(&mut self, value: &Value) {
        match value.reveal() {
            Value::Unknown(label) => self.add_identity(&Identity::of_label(label)),
            Value::Str(text) => self.add_text(text),
            Value::List(items) => {
                self.add_part(b'[', &items.len().to_le_bytes());
                items.iter().for_each(|item| self.add_value(item));
            }
            Value::Map(entries) => {
                self.add_part(b'{', &entries.len().to_le_bytes());
                for (key, item) in entries.iter() {
                    self.add_value(key);
                    self.add_value(item);
                }
            }
            scalar => self.add_part(b'=', scalar.to_string().as_bytes()),
        }
    }

    /// Returns the identity of the parts.
    pub fn finish(self) -> Identity {
        let digest = data_encoding::HEXLOWER.encode(&self.hasher.finalize()[..DIGEST_BYTES]);
        Identity { digest, causes: self.causes }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_survives_in_a_decorated_label() {
        let secret = Identity::of_input("the secret `a`", b"1");
        let label = format!("x, which {} may set", secret.label());
        assert_eq!(Identity::of_label(&label), secret);
        assert_eq!(describe_identities(&label), "x, which the secret `a` may set");
        assert_eq!(Identity::of_input("renamed", b"1").digest(), secret.digest());
        assert_ne!(Identity::of_input("the secret `a`", b"2").digest(), secret.digest());
    }

    #[test]
    fn boundaries_between_parts_are_significant() {
        let digest = |parts: &[&str]| {
            let mut builder = IdentityBuilder::default();
            parts.iter().for_each(|part| builder.add_text(part));
            builder.finish().digest
        };
        assert_ne!(digest(&["ab", "c"]), digest(&["a", "bc"]));
    }
}

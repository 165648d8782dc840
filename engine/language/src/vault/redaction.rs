//! Redacts secrets in user-facing output.

use super::Vault;
use crate::diagnostic::Diagnostic;
use protocol::caseless;
use protocol::value::{Value, python_quoted};
use std::ops::Range;

/// The placeholder for a redacted secret.
pub const REDACTED: &str = "(sensitive)";
/// Shorter secrets are redacted only if they are a whole value, because they would match inside
/// other strings by chance.
const MIN_SECRET_BYTES: usize = 4;
/// Shorter lines of a multi-line secret are not searched for individually.
const MIN_LINE_BYTES: usize = 8;

/// A set of secrets, including the escaped forms in which messages may quote them. They match in
/// any letter case.
#[derive(Debug, Default)]
pub struct Redaction {
    secrets: Vec<Secret>,
}

#[derive(Debug)]
struct Secret {
    text: String,
    folded: String,
}

impl Secret {
    fn new(text: String) -> Secret {
        Secret { folded: caseless::fold(&text), text }
    }

    fn matches_inside_text(&self) -> bool {
        self.text.len() >= MIN_SECRET_BYTES
    }

    fn occurs_in(&self, folded: &str) -> bool {
        if self.matches_inside_text() {
            folded.contains(&self.folded)
        } else {
            folded == self.folded
        }
    }
}

impl Redaction {
    fn new(mut secrets: Vec<String>) -> Redaction {
        secrets.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        secrets.dedup();
        Redaction { secrets: secrets.into_iter().map(Secret::new).collect() }
    }

    /// Collects the secrets in these values, their longer lines, the decrypted strings that they
    /// contain, and the secrets that playbooks have registered.
    pub fn of<'a>(values: impl IntoIterator<Item = &'a Value>, vault: &Vault) -> Redaction {
        let mut secrets = Vec::new();
        for value in values {
            collect_secret_texts(value, false, &mut secrets);
        }
        let parts: Vec<String> =
            secrets.iter().flat_map(|t| vault.secrets_in(t)).map(|t| t.to_string()).collect();
        secrets.extend(parts);
        secrets.extend(vault.registered_secrets().iter().map(ToString::to_string));
        if secrets.is_empty() {
            return Redaction::default();
        }
        let lines: Vec<String> = secrets
            .iter()
            .flat_map(|t| t.lines())
            .map(str::trim)
            .filter(|l| l.len() >= MIN_LINE_BYTES)
            .map(str::to_owned)
            .collect();
        secrets.extend(lines);
        let quoted: Vec<String> = secrets.iter().flat_map(|text| escaped_forms(text)).collect();
        secrets.extend(quoted);
        Redaction::new(secrets)
    }

    /// Returns this redaction plus the secrets in `additional` that have at least `MIN_LINE_BYTES`
    /// bytes; `None` if that adds nothing.
    pub fn with_long_secrets(&self, additional: &Redaction) -> Option<Redaction> {
        self.with_secrets(additional, MIN_LINE_BYTES)
    }

    /// Returns this redaction plus all secrets in `additional`; `None` if that adds nothing.
    pub fn with_all(&self, additional: &Redaction) -> Option<Redaction> {
        self.with_secrets(additional, 0)
    }

    fn with_secrets(&self, additional: &Redaction, min_bytes: usize) -> Option<Redaction> {
        let is_new = |text: &&str| self.secrets().all(|known| known != *text);
        let new: Vec<&str> =
            additional.secrets().filter(|text| text.len() >= min_bytes).filter(is_new).collect();
        if new.is_empty() {
            return None;
        }
        Some(Redaction::new(self.secrets().chain(new).map(str::to_owned).collect()))
    }

    /// Returns the secrets, longest first.
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        self.secrets.iter().map(|secret| secret.text.as_str())
    }

    /// Returns true if there is nothing to redact.
    pub fn is_empty(&self) -> bool {
        self.secrets.is_empty()
    }

    /// Returns true if a string contains a secret.
    pub fn contains_secret(&self, text: &str) -> bool {
        if self.is_empty() {
            return false;
        }
        let folded = caseless::fold(text);
        self.secrets.iter().any(|secret| secret.occurs_in(&folded))
    }

    /// Replaces each word that contains a secret with `REDACTED`. Secrets shorter than
    /// `MIN_SECRET_BYTES` are ignored.
    pub fn redact(&self, text: &str) -> String {
        let secrets = self.secrets.iter().filter(|secret| secret.matches_inside_text());
        caseless::replace(text, secrets.map(|secret| &*secret.folded), REDACTED)
    }

    /// Returns the ranges of a text that match the secrets whose case-folded form `is_wanted`. A
    /// short secret matches only the whole text.
    pub fn find(&self, text: &str, is_wanted: impl Fn(&str) -> bool) -> Vec<Range<usize>> {
        if self.is_empty() {
            return Vec::new();
        }
        let folded = caseless::fold(text);
        let found = self.secrets.iter().filter(|secret| secret.occurs_in(&folded));
        caseless::find(text, found.map(|secret| &*secret.folded).filter(|it| is_wanted(it)))
    }

    /// Returns a redaction for exactly these strings.
    pub fn of_strings<'a>(secrets: impl IntoIterator<Item = &'a str>) -> Redaction {
        Redaction::new(secrets.into_iter().map(str::to_owned).collect())
    }

    /// Redacts secrets in all messages of a diagnostic, including its Ansible-compatible message.
    pub(crate) fn redact_diagnostic(&self, error: Diagnostic) -> Diagnostic {
        if self.is_empty() {
            return error;
        }
        error.map_messages(|text| self.redact(text))
    }
}

impl Diagnostic {
    /// Replaces each of the diagnostic's messages.
    #[must_use]
    pub fn map_messages(mut self, replace: impl Fn(&str) -> String) -> Diagnostic {
        let Diagnostic { summary, ansible_message: said, label, notes, hints, .. } = &mut self;
        for text in notes.iter_mut().chain(hints).chain(said).chain(label).chain([summary]) {
            *text = replace(text);
        }
        self
    }
}

/// Returns the Rust, Python, JSON, shell and SQL escaped forms of a string that differ from the
/// original.
fn escaped_forms(text: &str) -> impl Iterator<Item = String> {
    let strip_quotes = |quoted: String| quoted[1..quoted.len() - 1].to_owned();
    let json = serde_json::Value::from(text).to_string();
    let forms = [
        strip_quotes(format!("{text:?}")),
        strip_quotes(python_quoted(text)),
        strip_quotes(json),
        text.replace('\'', r"'\''"),
        text.replace('\'', "''"),
        text.replace('\\', r"\\").replace('\'', "''"),
    ];
    let text = text.to_owned();
    forms.into_iter().filter(move |form| *form != text)
}

/// Appends the strings and numbers inside secret values to `texts`. `in_secret` is true inside a
/// secret.
fn collect_secret_texts(value: &Value, in_secret: bool, texts: &mut Vec<String>) {
    match value {
        Value::Secret(inner) => collect_secret_texts(inner, true, texts),
        Value::List(items) => items.iter().for_each(|v| collect_secret_texts(v, in_secret, texts)),
        Value::Map(map) => map.iter().for_each(|(key, value)| {
            collect_secret_texts(key, false, texts);
            collect_secret_texts(value, in_secret, texts);
        }),
        Value::Str(text) if in_secret && !text.trim().is_empty() => {
            texts.push(text.trim().to_owned())
        }
        Value::Int(_) | Value::BigInt(_) | Value::Float(_) | Value::Temporal(_) if in_secret => {
            texts.push(value.to_string())
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_secrets_are_redacted_only_as_whole_values() {
        let redaction = Redaction::of([&Value::str("abc").into_secret()], &Vault::default());
        assert!(redaction.contains_secret("abc") && !redaction.contains_secret("abcd"));
        assert_eq!(redaction.redact("abc"), "abc");
        assert!(Redaction::of([&Value::str("plain")], &Vault::default()).is_empty());
    }

    fn redaction_of(secrets: &[&str]) -> Redaction {
        let secrets: Vec<Value> =
            secrets.iter().map(|text| Value::str(text).into_secret()).collect();
        Redaction::of(&secrets, &Vault::default())
    }

    #[test]
    fn secrets_are_redacted_in_any_letter_case() {
        for secret in ["Hunter2-x", "s3Cr", "Пароль", "Straße-é", "İzmir", "ΟΔΟΣ-οδος"]
        {
            let redaction = redaction_of(&[secret]);
            for form in [secret.to_owned(), secret.to_uppercase(), secret.to_lowercase()] {
                // The letters before the secret change their length with their case.
                let text = format!("ŉ ı CAP_{form}{form} é");
                assert!(redaction.contains_secret(&text), "{text}");
                assert_eq!(redaction.redact(&text), "ŉ ı CAP_(sensitive) é");
            }
        }
        assert!(redaction_of(&["aBc"]).contains_secret("ABC"));
    }

    #[test]
    fn no_part_of_overlapping_secrets_stays_visible() {
        let redaction = redaction_of(&["long-secret-ab", "ab-other", "secret", "sens"]);
        assert_eq!(redaction.redact("<long-secret-ab-other>"), "<(sensitive)>");
    }

    #[test]
    fn secret_is_redacted_in_any_quoting() {
        let secret = "it's \"so\" \\ é";
        let redaction = Redaction::of([&Value::str(secret).into_secret()], &Vault::default());
        for message in [
            format!("not {secret:?}"),
            format!("not {}", python_quoted(secret)),
            format!("not {}", serde_json::json!(secret)),
        ] {
            let quotes = ['"', '\''];
            assert_eq!(
                redaction.redact(&message).replace(REDACTED, "").trim_end_matches(quotes),
                "not ",
                "{message}"
            );
        }
    }
}

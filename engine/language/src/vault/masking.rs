//! The secrets that the `register_secret` and `mask_secrets` filters use.

use super::Vault;
use crate::locks::lock;
use protocol::value::Value;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct Masking {
    /// Secrets as they were decrypted, generated or registered, without the values that templates
    /// derived from them.
    known: BTreeSet<Arc<str>>,
    /// The secrets that a playbook registered. Their other occurrences are not marked as secret, so
    /// they must be searched for.
    registered: BTreeSet<Arc<str>>,
}

impl Masking {
    pub(super) fn add_known(&mut self, secret: Arc<str>) {
        self.known.insert(secret);
    }
}

impl Vault {
    /// Marks a string as secret wherever it occurs from now on.
    pub(crate) fn register_secret(&self, secret: &str) {
        self.record_secret(secret.into());
        lock(&self.masking).registered.insert(secret.into());
    }

    /// Returns the secrets that playbooks passed to the `register_secret` filter.
    pub(super) fn registered_secrets(&self) -> Vec<Arc<str>> {
        lock(&self.masking).registered.iter().cloned().collect()
    }

    /// Marks the strings in a value that contain a registered secret as secret.
    pub(crate) fn mark_registered(&self, value: Value) -> Value {
        let registered = self.registered_secrets();
        if registered.is_empty() { value } else { mark_secrets(&value, &registered) }
    }

    /// Replaces the known secrets and vault passwords in a string, including their JSON-escaped
    /// forms. Adjacent secrets share one placeholder.
    pub(crate) fn mask(&self, text: &str, placeholder: &str) -> String {
        let passwords =
            self.passwords.iter().map(|secret| String::from_utf8_lossy(&secret.password).into());
        let secrets: Vec<Arc<str>> =
            lock(&self.masking).known.iter().cloned().chain(passwords).collect();
        let forms = secrets
            .iter()
            .map(|secret| secret.trim())
            .filter(|secret| !secret.is_empty())
            .flat_map(escaped_forms);
        let mut spans: Vec<_> = forms.flat_map(|form| occurrences(text, &form)).collect();
        spans.sort_by_key(|span| span.start);
        let (mut out, mut masked_until) = (String::new(), None);
        for span in spans {
            if masked_until.is_none_or(|end| end < span.start) {
                out.extend([&text[masked_until.unwrap_or(0)..span.start], placeholder]);
            }
            masked_until = masked_until.max(Some(span.end));
        }
        out + &text[masked_until.unwrap_or(0)..]
    }
}

/// Returns a secret as it is, and as it appears inside a JSON string with and without
/// `ensure_ascii`.
fn escaped_forms(secret: &str) -> BTreeSet<String> {
    let quoted = serde_json::Value::from(secret).to_string();
    let json = &quoted[1..quoted.len() - 1];
    let escape = |unit: u16| {
        u8::try_from(unit)
            .ok()
            .filter(u8::is_ascii)
            .map_or_else(|| format!("\\u{unit:04x}"), |c| char::from(c).into())
    };
    BTreeSet::from([secret.into(), json.into(), json.encode_utf16().map(escape).collect()])
}

/// Returns the ranges covered by occurrences of a secret, which may overlap.
fn occurrences(text: &str, secret: &str) -> Vec<Range<usize>> {
    let step = secret.chars().next().map_or(1, char::len_utf8);
    let (mut spans, mut from) = (Vec::<Range<usize>>::new(), 0);
    while let Some(start) = text[from..].find(secret).map(|offset| from + offset) {
        match spans.last_mut() {
            Some(last) if last.end >= start => last.end = start + secret.len(),
            _ => spans.push(start..start + secret.len()),
        }
        from = start + step;
    }
    spans
}

fn mark_secrets(value: &Value, secrets: &[Arc<str>]) -> Value {
    match value {
        _ if let Some(text) = value.scalar_text()
            && secrets.iter().any(|secret| text.contains(&**secret)) =>
        {
            value.clone().into_secret()
        }
        Value::List(items) => Value::list(items.iter().map(|item| mark_secrets(item, secrets))),
        Value::Map(map) => Value::Map(Arc::new(
            map.iter().map(|(key, item)| (key.clone(), mark_secrets(item, secrets))).collect(),
        )),
        other => other.clone(),
    }
}

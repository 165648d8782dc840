//! Keeps secrets out of the names in the ledger.
//!
//! A path component that contains a secret is stored as a digest. When the ledger is read, the
//! component is found again by listing its directory, so the ledger reveals nothing that the file
//! system does not.

use super::encoding::{MASK, digest, to_path};
use super::model::Ledger;
use crate::Host;
use protocol::caseless;
use protocol::value::Value;
use protocol::wire::Secrets;
use std::collections::HashMap;

const DIGEST_PREFIX: &str = "(sensitive)#";
/// A shorter secret is masked only if it is a whole name, since it would match by chance.
const MIN_SECRET_BYTES: usize = 4;

/// The secrets in a task's arguments. The arguments that an agent receives are not otherwise marked
/// as secret.
#[derive(Debug, Clone, Default)]
pub struct TaskSecrets {
    /// Case-folded. `None` if the controller did not list any.
    texts: Option<Vec<String>>,
    /// The part of `texts` from which a module may derive a name.
    in_names: Vec<String>,
    is_no_log: bool,
    hides_diff: bool,
}

impl From<Secrets> for TaskSecrets {
    fn from(Secrets { texts, in_names, is_no_log, hides_diff }: Secrets) -> TaskSecrets {
        let fold = |texts: &Vec<String>| texts.iter().map(|text| caseless::fold(text)).collect();
        let in_names = in_names.as_ref().or(texts.as_ref()).map(fold).unwrap_or_default();
        TaskSecrets { texts: texts.as_ref().map(fold), in_names, is_no_log, hides_diff }
    }
}

/// Returns those of `secrets` that occur in a text. A whole path that was rendered from another
/// secret is left out.
fn secrets_in<'s>(text: &str, secrets: &'s [String]) -> Vec<&'s str> {
    if secrets.is_empty() {
        return Vec::new();
    }
    let text = caseless::fold(text);
    let occurs = |secret: &&str| {
        if secret.len() < MIN_SECRET_BYTES { *secret == text } else { text.contains(secret) }
    };
    let found: Vec<&str> = secrets.iter().map(String::as_str).filter(occurs).collect();
    let is_rendered_path = |secret: &&str| {
        secret.contains('/') && found.iter().any(|other| other != secret && secret.contains(other))
    };
    found.iter().copied().filter(|secret| !is_rendered_path(secret)).collect()
}

/// Masks these secrets, and the passwords in URLs.
fn mask_all(text: &str, secrets: &[String]) -> String {
    let mut masked = caseless::replace(text, secrets_in(text, secrets), MASK);
    protocol::url_passwords::redact_in_place(&mut masked);
    masked
}

impl TaskSecrets {
    /// Returns true if the task has `diff: false`.
    pub fn hides_diff(&self) -> bool {
        self.hides_diff
    }

    /// Masks the secrets in content or in a message.
    pub(super) fn mask(&self, text: &str) -> String {
        mask_all(text, self.texts.as_deref().unwrap_or_default())
    }

    /// Masks the secrets from which a name may be derived.
    pub(super) fn mask_name(&self, name: &str) -> String {
        mask_all(name, &self.in_names)
    }

    /// Returns true if a text contains a secret, or its task has `no_log`.
    pub(super) fn may_be_in(&self, text: &str) -> bool {
        self.is_no_log || self.mask(text) != text
    }

    /// Returns true if `piece` is a substring of a secret.
    pub(super) fn any_contains(&self, piece: &str) -> bool {
        let piece = caseless::fold(piece);
        self.texts.iter().flatten().any(|secret| secret.contains(&piece))
    }

    /// Returns true if a value is known to contain no secret.
    pub(super) fn is_public(&self, value: &Value) -> bool {
        !self.is_no_log && self.texts.is_some() && self.are_absent_from(value)
    }

    /// Returns true if a value contains none of the listed secrets.
    pub(super) fn are_absent_from(&self, value: &Value) -> bool {
        let text = caseless::fold(&value.to_string());
        !self.texts.iter().flatten().any(|secret| text.contains(secret))
    }

    /// Returns the components of a path from the first to the last that overlaps a secret.
    pub(super) fn secret_components_in(&self, path: &str) -> Option<String> {
        let secrets =
            secrets_in(path, &self.in_names).into_iter().map(|secret| secret.trim_matches('/'));
        let ranges = caseless::find(path, secrets);
        let (start, end) = (ranges.first()?.start, ranges.last()?.end);
        let start = path[..start].rfind('/').map_or(0, |slash| slash + 1);
        let end = path[end..].find('/').map_or(path.len(), |slash| end + slash);
        Some(path[start..end].to_owned())
    }
}

impl Ledger {
    /// Replaces the secret components of paths by digests, before the ledger is written.
    pub(super) fn hide_secret_paths(&mut self) {
        for deployment in &mut self.deployments {
            deployment.move_paths(|path, entry| {
                let secret = entry.secret_components.take()?;
                let hidden: Vec<String> = secret
                    .split('/')
                    .map(|name| format!("{DIGEST_PREFIX}{}", digest(name)))
                    .collect();
                Some(
                    format!("{path}/")
                        .replacen(&format!("/{secret}/"), &format!("/{}/", hidden.join("/")), 1)
                        .trim_end_matches('/')
                        .into(),
                )
            });
        }
    }

    /// Returns true if `reveal_secret_paths` has anything to look for.
    pub(super) fn has_hidden_paths(&self) -> bool {
        let mut ids = self.deployments.iter().flat_map(|deployment| deployment.resources.keys());
        ids.any(|id| id.name.contains(DIGEST_PREFIX))
    }

    /// Restores the paths that `hide_secret_paths` has changed. A path that no longer exists keeps
    /// its digests.
    pub(super) fn reveal_secret_paths(&mut self) {
        let mut listings: HashMap<String, HashMap<String, String>> = HashMap::new();
        let mut reveal = |path: &str| {
            let (mut revealed, mut secret) = (String::new(), Vec::new());
            for component in path.split('/').skip(1) {
                let name = match component.strip_prefix(DIGEST_PREFIX) {
                    Some(key) => {
                        let name = listings
                            .entry(revealed.clone())
                            .or_insert_with(|| names_by_digest(&revealed))
                            .get(key)?
                            .clone();
                        secret.push(name.clone());
                        name
                    }
                    None => component.to_owned(),
                };
                revealed = format!("{revealed}/{name}");
            }
            Some((revealed, secret.join("/")))
        };
        for deployment in &mut self.deployments {
            deployment.move_paths(|path, entry| {
                let (revealed, secret) = path.contains(DIGEST_PREFIX).then(|| reveal(path))??;
                entry.secret_components = Some(secret);
                Some(revealed)
            });
        }
    }

    /// Returns the secret components of all paths, which the controller must mask in what it
    /// prints.
    pub(super) fn secret_names(&self) -> Vec<String> {
        let entries = self.deployments.iter().flat_map(|deployment| deployment.resources.values());
        let names: std::collections::BTreeSet<&String> =
            entries.filter_map(|entry| entry.secret_components.as_ref()).collect();
        names.into_iter().cloned().collect()
    }
}

/// Lists a directory; one that cannot be read has no names to reveal.
fn names_by_digest(directory: &str) -> HashMap<String, String> {
    let entries =
        std::fs::read_dir(to_path(&format!("{directory}/"))).into_iter().flatten().flatten();
    let names = entries
        .map(|entry| protocol::byte_text::decode_lossless(entry.file_name().as_encoded_bytes()));
    names.map(|name| (digest(&name), name)).collect()
}

impl Host {
    /// Sets the secrets of the current module run. Call it after `begin_module_run`.
    pub fn set_task_secrets(&mut self, secrets: TaskSecrets) {
        self.memory.module_run.set(secrets);
    }

    /// Returns true if a text from the task's arguments must not be stored or shown to other users.
    pub fn may_be_secret(&self, text: &str) -> bool {
        self.memory.module_run.get::<TaskSecrets>().is_none_or(|secrets| secrets.may_be_in(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_components_with_a_secret_are_hidden() {
        let texts = ["/srv/hook-t0ken/log", "t0ken", "ab/cd==", "srv"];
        let secrets = TaskSecrets::from(Secrets::new(texts.into_iter(), false));
        assert_eq!(secrets.mask("/srv/hook-t0ken/log"), "/srv/hook-(sensitive)/log");
        assert_eq!(
            secrets.secret_components_in("/srv/hook-t0ken/log").as_deref(),
            Some("hook-t0ken")
        );
        assert_eq!(secrets.secret_components_in("/srv/xab/cd==").as_deref(), Some("xab/cd=="));
        assert_eq!(secrets.secret_components_in("/srv/other"), None);
    }

    #[test]
    fn a_name_that_only_resembles_a_secret_is_kept() {
        let secrets = Secrets::new(["postgres"].into_iter(), false).with_in_names([].into_iter());
        let secrets = TaskSecrets::from(secrets);
        assert_eq!(secrets.mask_name("/etc/postgres/login"), "/etc/postgres/login");
        assert_eq!(secrets.secret_components_in("/etc/postgres/login"), None);
        assert_eq!(secrets.mask("password = postgres"), "password = (sensitive)");
    }

    #[test]
    fn a_secret_is_hidden_after_a_module_has_changed_its_case() {
        let secrets = TaskSecrets::from(Secrets::new(["Große-T0ken"].into_iter(), false));
        let path = "/etc/ŉ/repo-große-t0ken.sources";
        assert_eq!(secrets.mask(path), "/etc/ŉ/repo-(sensitive).sources");
        assert_eq!(secrets.secret_components_in(path).as_deref(), Some("repo-große-t0ken.sources"));
        assert!(secrets.any_contains("GROSSE"));
        assert!(!secrets.is_public(&Value::str("GROSSE-T0KEN")));
    }
}

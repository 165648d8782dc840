//! Finds encrypted values that the project also contains in clear, or that a new password has missed.
//!
//! Only `engine check` reports them. In a plan or a diff, the warning would be published, and would
//! tell its readers where to look.

use language::diagnostic::Diagnostic;
use language::files::inputs;
use language::source::Source;
use language::vault::{DEFAULT_ID, Vault};
use language::yaml::{self, Data, Node};
use std::sync::Arc;

/// A shorter value occurs by chance.
const MIN_SECRET_BYTES: usize = 6;

/// Returns a warning for each variable that is exposed in the files that have been read.
pub(super) fn warnings(vault: &Vault) -> Vec<Diagnostic> {
    // The check has reported the files that cannot be read.
    let sources: Vec<Source> =
        inputs::recorded_digests().keys().filter_map(|path| vault.read_source(path).ok()).collect();
    let (mut secrets, mut missed) = (Vec::new(), Vec::new());
    for source in sources.iter().filter(|it| it.is_secret() || it.text().contains("!vault")) {
        // A file that is not YAML defines no variables.
        for document in yaml::parse(source).iter().flat_map(|documents| &documents.nodes) {
            collect_secrets(document, "", vault, &mut secrets);
            collect_missed(document, vault, &mut missed);
        }
    }
    let warning = |(name, value, defined_in): (String, Arc<str>, Source)| {
        let mut in_clear = sources.iter().filter(|source| !source.is_secret());
        let exposing = in_clear.find(|source| contains_word(source.text(), &value))?;
        let summary = format!(
            "the encrypted value of `{name}` also occurs in clear, in {}",
            exposing.path().display()
        );
        let warning = Diagnostic::input(summary)
            .note(format!("it is defined in {}", defined_in.path().display()));
        Some(warning.hint("choose another value, or do not encrypt it if it is not secret"))
    };
    secrets.into_iter().filter_map(warning).chain(missed).collect()
}

/// Appends a warning for each `!vault` value that the password for its vault ID does not open.
fn collect_missed(node: &Node, vault: &Vault, warnings: &mut Vec<Diagnostic>) {
    if let Data::Vault(text) = node.data() {
        let id = Vault::id_of(text).unwrap_or_else(|| DEFAULT_ID.to_owned());
        if vault.passwords().iter().any(|password| password.id == id)
            && vault.decrypt(text, node.place()).is_err()
        {
            let warning = Diagnostic::input("the vault password does not open this value");
            let hint = "if the password has changed, pass this file to `engine vault rekey`";
            warnings.push(warning.at(node.place()).hint(hint));
        }
    }
    let values = node.as_map().into_iter().flatten().map(|(_, value)| value);
    for child in values.chain(node.as_list().into_iter().flatten()) {
        collect_missed(child, vault, warnings);
    }
}

/// Appends the encrypted strings below a node, with the names and files of their variables.
fn collect_secrets(
    node: &Node,
    name: &str,
    vault: &Vault,
    secrets: &mut Vec<(String, Arc<str>, Source)>,
) {
    let source = &node.place().source;
    let value = match node.data() {
        Data::Str(text) if source.is_secret() => Some(text.clone()),
        // A check works without the vault password.
        Data::Vault(ciphertext) => vault.decrypt_string(ciphertext, node.place()).ok(),
        Data::Unsafe(inner) => return collect_secrets(inner, name, vault, secrets),
        Data::List(items) => {
            return items.iter().for_each(|item| collect_secrets(item, name, vault, secrets));
        }
        Data::Map(entries) => {
            for (key, item) in entries.iter() {
                let key = key.as_str().unwrap_or_default();
                let name = if name.is_empty() { key.to_owned() } else { format!("{name}.{key}") };
                collect_secrets(item, &name, vault, secrets);
            }
            return;
        }
        _ => None,
    };
    let is_searchable = |value: &Arc<str>| {
        value.trim().len() >= MIN_SECRET_BYTES && !value.contains("{{") && !name.is_empty()
    };
    secrets.extend(
        value.filter(is_searchable).map(|it| (name.into(), it.trim().into(), source.clone())),
    );
}

/// Also accepts the start of a longer word, such as `postgresql`.
fn contains_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| !text[..at].ends_with(char::is_alphanumeric))
}

//! Finds the encrypted parts of a file: all of it, or the `!vault` values in its YAML.

use super::read;
use language::diagnostic::{Diagnostic, Result};
use language::source::{Source, SourceLocation};
use language::vault::{Vault, VaultPassword, encrypt, is_encrypted};
use language::yaml::{self, Data, Node};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// A file and its decrypted content.
pub(super) enum Decrypted {
    Whole(Arc<[u8]>),
    Inline { text: String, values: Vec<InlineValue> },
}

pub(super) struct InlineValue {
    /// The bytes from the start of its tag to the start of its ciphertext.
    tag: Range<usize>,
    ciphertext: Range<usize>,
    plaintext: Arc<[u8]>,
}

impl Decrypted {
    /// # Errors
    /// Nothing in the file is encrypted, or no password opens one of its values.
    pub(super) fn read(path: &Path, vault: &Vault) -> Result<Decrypted> {
        let bytes = read(path)?;
        let source = Source::new(path, String::from_utf8_lossy(&bytes));
        if is_encrypted(&bytes) {
            let start = SourceLocation { source: source.clone(), line: 1, column: 1, length: 0 };
            return Ok(Decrypted::Whole(vault.decrypt(source.text(), &start)?));
        }
        let plain =
            || Box::new(Diagnostic::input(format!("`{}` is not encrypted", path.display())));
        let text = String::from_utf8(bytes).ok().filter(|text| text.contains("!vault"));
        let text = text.ok_or_else(plain)?;
        let mut nodes = BTreeMap::new();
        yaml::parse(&source)?.nodes.iter().for_each(|node| collect(node, &mut nodes));
        let breaks = text.match_indices('\n').map(|(index, _)| index + 1);
        let line_starts: Vec<usize> = std::iter::once(0).chain(breaks).collect();
        let mut values = Vec::new();
        for (line, (location, ciphertext)) in nodes {
            let start = line_starts.get(line.0.saturating_sub(1)).copied().unwrap_or_default();
            let (tag, range) = locate(&text, start, &ciphertext).ok_or_else(|| {
                let error = Diagnostic::input("this value is not a `!vault |` block").at(&location);
                Box::new(error.hint("`engine vault encrypt-string` writes that form"))
            })?;
            let plaintext = vault.decrypt(&ciphertext, &location)?;
            values.push(InlineValue { tag, ciphertext: range, plaintext });
        }
        if values.is_empty() { Err(plain()) } else { Ok(Decrypted::Inline { text, values }) }
    }

    /// Returns the file with each encrypted value replaced by a quoted string.
    pub(super) fn plaintext(&self) -> Vec<u8> {
        let (text, values) = match self {
            Decrypted::Whole(bytes) => return bytes.to_vec(),
            Decrypted::Inline { text, values } => (text, values),
        };
        let mut text = text.clone();
        for value in values.iter().rev() {
            let quoted = serde_json::Value::from(String::from_utf8_lossy(&value.plaintext));
            text.replace_range(value.tag.start..value.ciphertext.end, &quoted.to_string());
        }
        text.into_bytes()
    }

    /// Returns the file for another password. All text outside the ciphertexts stays as it is.
    pub(super) fn encrypt(&self, password: &VaultPassword) -> Result<String> {
        let (text, values) = match self {
            Decrypted::Whole(bytes) => return encrypt(bytes, password),
            Decrypted::Inline { text, values } => (text, values),
        };
        let mut new_text = text.clone();
        for value in values.iter().rev() {
            let tag = &text[value.tag.clone()];
            let line_break = &tag[tag.rfind("\r\n").or_else(|| tag.rfind('\n')).unwrap_or(0)..];
            let ciphertext = encrypt(&value.plaintext, password)?;
            let lines = ciphertext.lines().collect::<Vec<_>>().join(line_break);
            new_text.replace_range(value.ciphertext.clone(), &lines);
        }
        Ok(new_text)
    }
}

/// Collects the encrypted values by line and column, so that an alias adds none.
fn collect(node: &Node, found: &mut BTreeMap<(usize, usize), (SourceLocation, Arc<str>)>) {
    match node.data() {
        Data::Vault(text) => {
            let place = node.place();
            found.insert(
                (place.line as usize, place.column as usize),
                (place.clone(), text.clone()),
            );
        }
        Data::Unsafe(inner) => collect(inner, found),
        _ => {
            let values = node.as_map().into_iter().flatten().map(|(_, value)| value);
            values.chain(node.as_list().into_iter().flatten()).for_each(|it| collect(it, found));
        }
    }
}

/// Returns the ranges of the tag and the ciphertext of the first block after `start`.
fn locate(text: &str, start: usize, ciphertext: &str) -> Option<(Range<usize>, Range<usize>)> {
    let header = start + text[start..].find("$ANSIBLE_VAULT;")?;
    let tag = start + text[start..header].rfind("!vault")?;
    let mut rest = &text[header..];
    for line in ciphertext.split_whitespace() {
        rest = rest.trim_start().strip_prefix(line)?;
    }
    let is_block = text[tag..header].contains('|') && text[tag..header].contains('\n');
    is_block.then(|| (tag..header, header..text.len() - rest.len()))
}

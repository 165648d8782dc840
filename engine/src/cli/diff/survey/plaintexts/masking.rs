//! Rewrites a file so that its secrets look encrypted. The evaluation then treats them as unknown,
//! and has nothing that it could reveal.

use super::version::{Leaf, Version};
use std::path::Path;

pub(super) const WHOLE_FILE: &str = "$ANSIBLE_VAULT;1.1;AES256\n00\n";
/// Both Ansible Vault and SOPS take this for an encrypted value.
const VALUE: &str = "!vault 'ENC[]'";

/// Returns the text with these values masked and all lines in their place. Masks the whole file if
/// that fails.
pub(super) fn mask(path: &Path, version: &Version, secrets: &[&Leaf]) -> String {
    let mut lines: Vec<String> = version.text.split('\n').map(str::to_owned).collect();
    let mut secrets = secrets.to_vec();
    secrets.sort_by_key(|leaf| (leaf.node.place().line, leaf.node.place().column));
    secrets.iter().rev().for_each(|leaf| mask_value(&mut lines, leaf));
    let text = lines.join("\n");

    let masked = Version::parse(path, text.as_bytes()).leaves;
    let is_right = |(old, new): (&Leaf, &Leaf)| {
        if secrets.iter().any(|secret| std::ptr::eq(*secret, old)) {
            new.ciphertext().is_some()
        } else {
            old.identity() == new.identity()
        }
    };
    let is_masked =
        masked.len() == version.leaves.len() && version.leaves.iter().zip(&masked).all(is_right);
    if is_masked { text } else { WHOLE_FILE.to_owned() }
}

fn mask_value(lines: &mut [String], leaf: &Leaf) {
    let place = leaf.node.place();
    let [line, column, length] = [place.line, place.column, place.length].map(|at| at as usize);
    let Some([first, following @ ..]) = lines.get_mut(line.saturating_sub(1)..) else { return };
    let before: String = first.chars().take(column.saturating_sub(1)).collect();
    // A value of several lines has no length.
    if length > 0 {
        let after: String = first.chars().skip(column.saturating_sub(1) + length).collect();
        *first = before + VALUE + &after;
        return;
    }
    *first = before + VALUE;
    let is_part =
        |line: &&mut String| line.chars().take(leaf.key_column as usize).all(char::is_whitespace);
    following.iter_mut().take_while(is_part).for_each(String::clear);
}

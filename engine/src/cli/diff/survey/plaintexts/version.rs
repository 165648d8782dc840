//! One revision of a changed file, with its plain and encrypted values.

use crate::cli::diff::git::GIT_CRYPT_PREFIX;
use crate::cli::diff::survey::{MAX_SCANNED_BYTES, layout, references};
use language::yaml::{Data, Node};
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The start of a value that SOPS has encrypted.
const SOPS_PREFIX: &str = "ENC[AES256_GCM,";

pub(super) struct Version {
    /// The start of the content.
    pub(super) text: String,
    /// True if even the names in the file are encrypted.
    pub(super) is_opaque: bool,
    is_sops: bool,
    is_parsed: bool,
    /// The scalars of a YAML file, in order.
    pub(super) leaves: Vec<Leaf>,
}

/// A scalar in a YAML file.
pub(super) struct Leaf {
    /// The keys that lead to it, without list positions, and starting below the last `vars`.
    pub(super) keys: Vec<String>,
    /// True if the first key may name a variable.
    is_in_variable: bool,
    /// The column of its key, from 1. A multi-line value is indented further.
    pub(super) key_column: u32,
    pub(super) node: Node,
}

impl Version {
    /// Returns `None` unless the revision at `root` has a regular file at `path`.
    pub(super) fn read(root: &Path, path: &Path) -> Option<Version> {
        let (full_path, mut bytes) = (root.join(path), Vec::new());
        full_path.symlink_metadata().ok().filter(std::fs::Metadata::is_file)?;
        File::open(full_path).ok()?.take(MAX_SCANNED_BYTES).read_to_end(&mut bytes).ok()?;
        Some(Version::parse(path, &bytes))
    }

    pub(super) fn parse(path: &Path, bytes: &[u8]) -> Version {
        let is_opaque = language::vault::is_encrypted(bytes) || bytes.starts_with(GIT_CRYPT_PREFIX);
        let is_binary = bytes.contains(&0) && !is_opaque;
        let text =
            if is_binary { "\0".into() } else { String::from_utf8_lossy(bytes).into_owned() };
        let is_sops = [SOPS_PREFIX, "sops", "lastmodified"].iter().all(|part| text.contains(part));
        let is_yaml = layout::is_yaml(path) || layout::extension(path) == "json";
        let root = (is_yaml && !is_opaque).then(|| references::parse(path, &text)).flatten();
        let mut leaves = Vec::new();
        if let Some(root) = &root {
            let is_in_variable = root.as_map().is_some() && !layout::is_auxiliary(path);
            Leaf { keys: Vec::new(), is_in_variable, key_column: 0, node: root.clone() }
                .collect(&mut leaves);
        }
        leaves.retain(|leaf| !is_sops || leaf.keys.first().is_none_or(|key| key != "sops"));
        Version { text, is_opaque, is_sops, is_parsed: root.is_some(), leaves }
    }

    /// Returns true if the file as a whole is encrypted.
    pub(super) fn is_encrypted(&self) -> bool {
        self.is_opaque || self.is_sops
    }

    /// Returns true if the file is not encrypted, and has something that could be a secret.
    pub(super) fn is_plain(&self) -> bool {
        let has_content = if self.is_parsed {
            self.leaves.iter().any(Leaf::is_literal)
        } else {
            self.text.lines().any(|line| !matches!(line.trim(), "" | "---"))
        };
        !self.is_encrypted() && has_content
    }

    /// Returns true if the file is invalid, and has fewer encrypted values than `other`. The error
    /// would quote a line of it.
    pub(super) fn may_hide_decrypted_value(&self, other: &Version) -> bool {
        let count = other.leaves.iter().filter_map(Leaf::ciphertext).count();
        !self.is_parsed && self.text.matches("!vault").count() < count
    }
}

impl Leaf {
    /// Adds this node's scalars.
    fn collect(self, leaves: &mut Vec<Leaf>) {
        if let Some(items) = self.node.as_list() {
            for item in items {
                Leaf { keys: self.keys.clone(), node: item.clone(), ..self }.collect(leaves);
            }
        } else if let Some(entries) = self.node.as_map() {
            for (key, value) in entries {
                let name = key.raw_value().to_string();
                let is_vars = name == "vars";
                let keys = if is_vars { Vec::new() } else { [&self.keys[..], &[name]].concat() };
                let is_in_variable = self.is_in_variable || is_vars;
                Leaf { keys, is_in_variable, key_column: key.place().column, node: value.clone() }
                    .collect(leaves);
            }
        } else {
            leaves.push(self);
        }
    }

    /// Returns what an unchanged value has in common with its other revision.
    pub(super) fn identity(&self) -> (&[String], String) {
        (&self.keys, self.node.raw_value().to_string())
    }

    pub(super) fn variable(&self) -> Option<&str> {
        self.keys.first().filter(|_| self.is_in_variable).map(String::as_str)
    }

    pub(super) fn ciphertext(&self) -> Option<&str> {
        match self.node.data() {
            Data::Vault(text) => Some(text),
            Data::Str(text) if text.starts_with(SOPS_PREFIX) => Some(text),
            _ => None,
        }
    }

    /// Returns the name in a value of the form `{{ name }}`.
    pub(super) fn reference(&self) -> Option<&str> {
        Some(self.node.as_str()?.strip_prefix("{{")?.strip_suffix("}}")?.trim())
    }

    /// Returns true if the value is written out, and not encrypted or taken from elsewhere.
    pub(super) fn is_literal(&self) -> bool {
        match self.node.data() {
            Data::Null | Data::Bool(_) | Data::Vault(_) => false,
            Data::Str(text) => {
                let is_template = text.contains("{{") && text.contains("}}");
                !text.is_empty() && !is_template && !text.starts_with(SOPS_PREFIX)
            }
            _ => true,
        }
    }
}

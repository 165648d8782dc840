//! Reads hosts and groups from the output of `ansible-inventory --list`.
//!
//! That output may hold decrypted variables, so errors never quote it.

use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::Source;
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// The value of `--inventory-list`.
#[derive(Debug, Clone)]
pub(super) struct InventoryList {
    /// The file name of the dynamic inventory. The output does not say where a host is defined,
    /// and a diff must still read the hosts of static inventories from each revision.
    pub(super) source_name: String,
    source: PathBuf,
    file: PathBuf,
}

#[derive(Deserialize)]
struct Group {
    #[serde(default)]
    hosts: Vec<Name>,
    #[serde(default)]
    children: Vec<Name>,
}

/// The name of a host or group. Ansible may mark a name from a plugin as unsafe to render.
#[derive(Deserialize)]
#[serde(untagged)]
enum Name {
    Plain(String),
    Unsafe {
        #[serde(rename = "__ansible_unsafe")]
        text: String,
    },
}

impl Name {
    fn as_str(&self) -> &str {
        let (Name::Plain(text) | Name::Unsafe { text }) = self;
        text
    }
}

impl InventoryList {
    pub(super) fn parse(argument: &str) -> std::result::Result<InventoryList, String> {
        let (source, file) = argument
            .split_once('=')
            .ok_or("expected SOURCE=FILE, such as `aws_ec2.yml=list.json`")?;
        let name = Path::new(source).file_name().unwrap_or_default();
        Ok(InventoryList {
            source_name: name.to_string_lossy().into_owned(),
            source: source.into(),
            file: file.into(),
        })
    }

    /// Returns each host's groups and their ancestors, without `all`.
    ///
    /// # Errors
    /// Fails if the source is not a file, or if the list is not such output or has no hosts.
    pub(super) fn groups_by_host(&self) -> Result<IndexMap<String, Vec<String>>> {
        if !self.source.is_file() {
            let error = Diagnostic::input(format!("`{}` is not a file", self.source.display()));
            return Err(Box::new(
                error.hint("SOURCE must be an inventory script or an inventory plugin's file"),
            ));
        }
        let groups = self.read_groups()?;
        let mut hosts: IndexMap<String, Vec<String>> = IndexMap::new();
        for name in groups.keys() {
            let mut descendants = IndexSet::from([name.as_str()]);
            let mut next = 0;
            while let Some(descendant) = descendants.get_index(next).copied() {
                next += 1;
                // Empty groups are listed only as children.
                let Some(group) = groups.get(descendant) else { continue };
                descendants.extend(group.children.iter().map(Name::as_str));
                for host in &group.hosts {
                    let memberships = hosts.entry(host.as_str().to_owned()).or_default();
                    memberships.extend((name != "all").then(|| name.clone()));
                }
            }
        }
        if hosts.is_empty() {
            let error = Diagnostic::input(format!("`{}` lists no hosts", self.file.display()));
            return Err(Box::new(error.hint("check the warnings of `ansible-inventory`, which succeeds even if it cannot read its source")));
        }
        Ok(hosts)
    }

    fn read_groups(&self) -> Result<IndexMap<String, Group>> {
        let invalid = |reason: String| {
            let summary = format!(
                "`{}` is not the JSON output of `ansible-inventory --list`",
                self.file.display()
            );
            Box::new(Diagnostic::input(summary).note(reason))
        };
        let bytes = std::fs::read(&self.file).map_err(|e| file_read_error(&self.file, &e))?;
        let source = Source::decode(&self.file, bytes)
            .map_err(|_| invalid("it is not UTF-8 text".into()))?;
        serde_json::from_str(source.text()).map_err(|error| {
            invalid(format!(
                "unexpected content at line {}, column {}",
                error.line(),
                error.column()
            ))
        })
    }
}

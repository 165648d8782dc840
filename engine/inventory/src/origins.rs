//! Finds where a host's inventory variables are defined, for `engine explain`.

use super::files::VarsDirs;
use super::{Inventory, PlaybookVars, ReadOptions, Var, sources};
use language::diagnostic::{Diagnostic, Result};
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// The kind of file that a layer of variables comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LayerKind {
    /// An inventory file, script or plugin.
    Inline,
    /// `group_vars/` or `host_vars/` next to an inventory.
    BesideInventory,
    /// `group_vars/` or `host_vars/` next to the playbook.
    BesidePlaybook,
}

/// The origin of one of the layers that [`Inventory::variable_layers`] returns.
#[derive(Debug, Clone)]
pub struct Layer {
    /// The kind of file.
    pub kind: LayerKind,
    /// The group, or `None` for the host's own variables.
    pub group: Option<String>,
}

/// One definition of an inventory variable.
#[derive(Debug, Clone)]
pub struct Definition {
    /// The value.
    pub var: Var,
    /// The inventory source, which locates a value that a script or plugin has returned.
    pub source: Option<PathBuf>,
}

/// A host or a group, by name.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Owner {
    Host(String),
    Group(String),
}

/// The variables that inventory sources define, in reading order, including replaced ones.
pub(crate) type InlineDefinitions = HashMap<Owner, Vec<(String, Definition)>>;

impl Inventory {
    /// Like [`Inventory::read_deferring_var_errors`], but also keeps the definitions that later
    /// ones replace.
    ///
    /// # Errors
    /// The same as [`Inventory::read_deferring_var_errors`].
    pub fn read_with_origins(
        sources: &[String],
        read_options: &ReadOptions,
    ) -> Result<Inventory, Vec<Diagnostic>> {
        let empty = Inventory { inline_definitions: Some(Default::default()), ..Self::default() };
        sources::read(sources, read_options, empty)
    }

    /// Returns the origin of each layer of [`Inventory::variable_layers`], in the same order.
    pub fn layer_origins(&self, host: &str, playbook_vars: Option<&PlaybookVars>) -> Vec<Layer> {
        let mut layers = Vec::new();
        self.visit_layers(host, playbook_vars, |kind, group, _| {
            layers.push(Layer { kind, group: group.map(str::to_owned) });
        });
        layers
    }

    /// Returns every definition of `name` in one layer of a host, lowest precedence first. A layer
    /// keeps only the last definition, so its files are read again. For an inline layer, the result
    /// is empty unless the inventory was read with [`Inventory::read_with_origins`].
    ///
    /// # Errors
    /// A variable file can no longer be read.
    pub fn definitions(
        &self,
        host: &str,
        layer: &Layer,
        name: &str,
        playbook_dir: &Path,
    ) -> Result<Vec<Definition>> {
        let owner = layer.group.clone().map_or_else(|| Owner::Host(host.to_owned()), Owner::Group);
        let beside_playbook;
        let directories: &[VarsDirs] = match layer.kind {
            LayerKind::Inline => {
                let owner_definitions = self
                    .inline_definitions
                    .as_ref()
                    .and_then(|owner_definitions| owner_definitions.get(&owner));
                let matching =
                    owner_definitions.into_iter().flatten().filter(|(other, _)| other == name);
                return Ok(matching.map(|(_, definition)| definition.clone()).collect());
            }
            LayerKind::BesideInventory => &self.vars_dirs,
            LayerKind::BesidePlaybook => {
                beside_playbook = [VarsDirs::scan(playbook_dir, &self.reading.vault)?];
                &beside_playbook
            }
        };
        let mut definitions = Vec::new();
        for directory in directories {
            let vars = directory.definitions(&owner, name)?;
            definitions.extend(vars.into_iter().map(|var| Definition { var, source: None }));
        }
        Ok(definitions)
    }
}

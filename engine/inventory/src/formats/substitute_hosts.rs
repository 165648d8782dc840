//! Substitute hosts for dynamic inventories, which the sandboxed `engine diff` cannot query.

use crate::Var;
use crate::builder::InventoryBuilder;
use language::confinement::{self, Identity};
use language::diagnostic::Result;
use language::files::{file_read_error, inputs};
use std::path::Path;
use std::sync::OnceLock;

static SUBSTITUTE_HOSTS: OnceLock<SubstituteHosts> = OnceLock::new();

/// The hosts to use instead of those that a script or plugin would list.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct SubstituteHosts {
    /// The hosts that an earlier run found: name, file name of their source, and groups.
    pub recorded: Vec<(String, String, Vec<String>)>,
    /// The groups that each get one placeholder host if a source has no recorded hosts.
    pub groups: Vec<String>,
}

impl SubstituteHosts {
    /// Uses these hosts for the rest of the process. Later calls have no effect.
    pub fn install(self) {
        SUBSTITUTE_HOSTS.get_or_init(|| self);
    }
}

/// Adds recorded or placeholder hosts instead of querying the dynamic source that the file at
/// `path` defines. The variables that the source would provide are unknown.
pub(crate) fn read(path: &Path, builder: &mut InventoryBuilder) -> Result<()> {
    let content = inputs::read(path).map_err(|e| file_read_error(path, &e))?;
    let description = format!("the dynamic inventory {}", path.display());
    let label = Identity::of_input(&description, &content).label();
    let marker = confinement::unreadable_source_variable(path);
    let SubstituteHosts { recorded, groups } =
        SUBSTITUTE_HOSTS.get_or_init(SubstituteHosts::default);
    let source = builder.source.as_deref().and_then(Path::file_name).unwrap_or_default();
    let recorded =
        recorded.iter().filter(|(_, recorded_source, _)| source == recorded_source.as_str());
    let mut hosts: Vec<(String, Vec<String>)> =
        recorded.map(|(name, _, groups)| (name.clone(), groups.clone())).collect();
    if hosts.is_empty() {
        let placeholder =
            |group: &String| (format!("unknown-host-in-{group}"), vec![group.clone()]);
        hosts.push(("unknown-host".to_owned(), Vec::new()));
        hosts.extend(groups.iter().map(placeholder));
    }
    for (name, groups) in hosts {
        builder.add_host(&name, "ungrouped");
        groups.iter().for_each(|group| builder.add_host(&name, group));
        builder.set_host_var(&name, &marker, Var::Data(label.as_str().into()));
    }
    Ok(())
}

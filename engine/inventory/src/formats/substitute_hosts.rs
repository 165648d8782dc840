//! Substitute hosts for the inventories that a tolerant process cannot query or read.

use crate::Var;
use crate::builder::InventoryBuilder;
use crate::files::VarsDirs;
use language::confinement::{self, Identity};
use language::diagnostic::{Diagnostic, Result};
use language::files::{file_read_error, inputs};
use language::offline::{self, Cause, CauseKind};
use std::path::Path;
use std::sync::OnceLock;

/// The variable that holds the source of a placeholder host, whose groups are a guess.
pub const PLACEHOLDER_SOURCE: &str = "_placeholder_for";

static SUBSTITUTE_HOSTS: OnceLock<SubstituteHosts> = OnceLock::new();

/// The hosts to use instead of those that a script or plugin would list.
#[derive(Debug, Default)]
pub struct SubstituteHosts {
    /// The hosts that an earlier run found: name, file name of their source, and groups.
    pub recorded: Vec<(String, String, Vec<String>)>,
    /// The groups that each get one placeholder host if a source has no recorded hosts.
    pub groups: Vec<String>,
    /// True if the source is made up, to evaluate roles without a project.
    pub stand_for_role_callers: bool,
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
    let content = plugin_settings(path, &content).map_or(content, String::into_bytes);
    let is_made_up = SUBSTITUTE_HOSTS.get().is_some_and(|hosts| hosts.stand_for_role_callers);
    let kind = if is_made_up { CauseKind::RoleCaller } else { CauseKind::Inventory };
    add_hosts(path, &Cause::of_file(kind, path).record_with(&content), builder);
    Ok(())
}

/// Returns the settings in a plugin's file, without its comments and formatting.
fn plugin_settings(path: &Path, content: &[u8]) -> Option<String> {
    let text = std::str::from_utf8(content).ok().filter(|text| !text.starts_with("#!"))?;
    let documents = language::yaml::parse(&language::source::Source::new(path, text)).ok()?;
    let root = documents.nodes.first().filter(|root| root.get("plugin").is_some())?;
    Some(root.raw_value().to_string())
}

/// In a tolerant process, turns the failure of a dynamic source into a warning and substitute hosts.
pub(crate) fn recover(
    error: Diagnostic,
    path: &Path,
    builder: &mut InventoryBuilder,
) -> Result<()> {
    if !offline::is_tolerant() {
        return Err(Box::new(error));
    }
    builder.warn(error.note("its hosts and their variables are unknown"));
    read(path, builder)
}

/// In a tolerant process, adds substitute hosts for a file that is private or cannot be decrypted,
/// and returns true in that case.
pub(crate) fn replace_unreadable(path: &Path, builder: &mut InventoryBuilder) -> bool {
    let identity = if !confinement::may_read(path) || offline::is_private(path) {
        Some(Cause::of_file(CauseKind::PrivateFile, path).record())
    } else if offline::is_tolerant() && path.is_file() {
        // The caller reports a file that cannot be read.
        inputs::read(path)
            .ok()
            .and_then(|bytes| builder.options.vault.digest_if_undecryptable(path, &bytes))
    } else {
        None
    };
    identity.inspect(|identity| add_hosts(path, identity, builder)).is_some()
}

/// Returns the groups that have variables next to a source or in the working directory.
fn groups_with_variables(path: &Path, builder: &InventoryBuilder) -> Vec<String> {
    let directories = path.parent().into_iter().chain([Path::new(".")]);
    let found: Vec<VarsDirs> = directories
        .flat_map(|directory| VarsDirs::scan(directory, &builder.options.vault))
        .collect();
    found
        .iter()
        .flat_map(VarsDirs::group_names)
        .filter(|name| *name != "all" && !name.contains('.'))
        .cloned()
        .collect()
}

fn add_hosts(path: &Path, identity: &Identity, builder: &mut InventoryBuilder) {
    let (marker, label) = (confinement::unreadable_source_variable(path), identity.label());
    let SubstituteHosts { recorded, groups, .. } =
        SUBSTITUTE_HOSTS.get_or_init(|| SubstituteHosts {
            groups: groups_with_variables(path, builder),
            ..SubstituteHosts::default()
        });
    let source = builder.source.as_deref().and_then(Path::file_name).unwrap_or_default();
    let recorded =
        recorded.iter().filter(|(_, recorded_source, _)| source == recorded_source.as_str());
    let mut hosts: Vec<(String, Vec<String>)> =
        recorded.map(|(name, _, groups)| (name.clone(), groups.clone())).collect();
    let are_placeholders = hosts.is_empty();
    if are_placeholders {
        let placeholder =
            |group: &String| (format!("unknown-host-in-{group}"), vec![group.clone()]);
        hosts.push(("unknown-host".to_owned(), Vec::new()));
        hosts.extend(groups.iter().map(placeholder));
    }
    for (name, groups) in hosts {
        builder.add_host(&name, "ungrouped");
        groups.iter().for_each(|group| builder.add_host(&name, group));
        builder.set_host_var(&name, &marker, Var::Data(label.as_str().into()));
        if are_placeholders {
            let source = Cause::of_file(CauseKind::Inventory, path).name;
            builder.set_host_var(&name, PLACEHOLDER_SOURCE, Var::Data(source.into()));
        }
    }
}

//! Selects and runs users' Python vars plugins.

mod loaded_files;

use crate::collections::installed;
use crate::configuration::OptionOrigin::{Env, Ini};
use crate::configuration::{file_path, first_configured_value};
use crate::diagnostic::{Diagnostic, Result};
use crate::locks::lock;
use crate::plugins::{PluginRequest, base_dirs, call_vars_plugin};
use crate::vars_plugin_search as search;
use crate::vault::Vault;
use crate::yaml::Node;
use loaded_files::LoadedFiles;
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// The hint for an error that the setting `ignore_plugin_errors` suppresses.
pub const CONTINUE_HINT: &str = "to continue regardless, which may change more than Ansible \
    would, set `ENGINE_IGNORE_PLUGIN_ERRORS=true`";

/// What each plugin has read. A plugin may keep a file's content for as long as its process lives.
static LOADED_FILES: Mutex<BTreeMap<PathBuf, LoadedFiles>> = Mutex::new(BTreeMap::new());

/// A source of the variables of hosts and groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VarsSource {
    /// `group_vars/` and `host_vars/`.
    Files,
    /// The Python plugin in this file.
    Plugin(PathBuf),
}

/// Returns the sources for the playbooks and roles that have been loaded, lowest precedence first.
/// Returns none if no plugin runs, as in an offline evaluation.
pub fn sources() -> Vec<VarsSource> {
    if crate::offline::is_tolerant() || crate::confinement::is_active() {
        return Vec::new();
    }
    let files = files_on_search_path();
    let mut listed = Vec::new();
    for source in search::enabled_names().iter().filter_map(|name| resolve(name, &files)) {
        listed.retain(|earlier| *earlier != source);
        listed.push(source);
    }
    let automatic = files.into_iter().filter(|file| !search::must_be_enabled(file));
    let mut sources: Vec<_> =
        automatic.map(VarsSource::Plugin).filter(|source| !listed.contains(source)).collect();
    sources.extend(listed);
    if sources == [VarsSource::Files] { Vec::new() } else { sources }
}

/// Returns a name in `vars_plugins_enabled` that matches no plugin.
pub fn missing_plugin() -> Option<String> {
    let files = files_on_search_path();
    search::enabled_names().into_iter().find(|name| resolve(name, &files).is_none())
}

/// Returns the first plugin of each name outside collections, sorted by name.
fn files_on_search_path() -> Vec<PathBuf> {
    let configured = search::configured_directories().unwrap_or_else(|| {
        let home = installed::home_dir().map(|home| home.join(".ansible/plugins/vars"));
        home.into_iter().chain([PathBuf::from("/usr/share/ansible/plugins/vars")]).collect()
    });
    let adjacent = base_dirs().into_iter().map(|base| base.join(search::DIRECTORY_NAME));
    let mut files: Vec<PathBuf> =
        adjacent.chain(configured).flat_map(|directory| search::files_in(&directory)).collect();
    files.sort_by(|left, right| left.file_name().cmp(&right.file_name()));
    files.dedup_by(|left, right| left.file_name() == right.file_name());
    files
}

fn resolve(name: &str, files: &[PathBuf]) -> Option<VarsSource> {
    let name = name.trim_start_matches("ansible.legacy.");
    if let Some(file) = files.iter().find(|file| file.file_stem().is_some_and(|stem| stem == name))
    {
        return Some(VarsSource::Plugin(file.clone()));
    }
    if search::is_built_in(name) {
        return Some(VarsSource::Files);
    }
    let (collection, plugin) = name.rsplit_once('.')?;
    let file =
        format!("ansible_collections/{}/plugins/vars/{plugin}.py", collection.replace('.', "/"));
    // The root directory selects the configured collections if no playbook has been loaded.
    let bases = base_dirs().into_iter().chain([PathBuf::from("/")]);
    let roots = bases.flat_map(|base| installed::all_collection_roots(&base.join("site.yml")));
    roots.map(|root| root.join(&file)).find(|path| path.is_file()).map(VarsSource::Plugin)
}

/// One call of a plugin's `get_vars`.
pub struct VarsQuery<'a> {
    /// The directory of an inventory or a playbook.
    pub directory: &'a Path,
    /// True if that is an inventory's directory.
    pub is_for_inventory: bool,
    /// The host or group, in the form that `helper/vars.py` reads.
    pub entity: Value,
    /// Decrypts the files that the plugin loads.
    pub vault: &'a Vault,
}

impl VarsQuery<'_> {
    /// Returns the variables that the plugin in this file defines.
    ///
    /// # Errors
    /// The plugin fails, and `ignore_plugin_errors` is not set.
    pub fn run(&self, plugin: &Path) -> Result<Vec<(String, Node)>> {
        let origins = [Env("ENGINE_IGNORE_PLUGIN_ERRORS"), Ini("engine", "ignore_plugin_errors")];
        let ignores_errors = first_configured_value(&origins)
            .is_some_and(|text| matches!(bool::from_value(&Value::str(text)), Ok(true)));
        match self.call(plugin) {
            Err(_) if ignores_errors => Ok(Vec::new()),
            result => result.map_err(|error| Box::new(error.hint(CONTINUE_HINT))),
        }
    }

    fn call(&self, plugin: &Path) -> Result<Vec<(String, Node)>> {
        let path_value = |path: &Path| Value::str(path.to_string_lossy());
        let origins = [Env("ANSIBLE_RUN_VARS_PLUGINS"), Ini("defaults", "run_vars_plugins")];
        let runs_at_start = first_configured_value(&origins).as_deref() == Some("start");
        let query = Value::map([
            ("directory", path_value(self.directory)),
            (
                "playbook_directory",
                path_value(base_dirs().first().map_or(self.directory, PathBuf::as_path)),
            ),
            ("is_for_inventory", Value::Bool(self.is_for_inventory)),
            ("entity", self.entity.clone()),
            ("runs_at_start", Value::Bool(runs_at_start)),
            ("config_file", file_path().as_deref().map_or(Value::Null, path_value)),
            ("is_before_2_19", Value::Bool(crate::core_version::is_before_2_19())),
        ]);
        let mut all_loaded = lock(&LOADED_FILES);
        let loaded = all_loaded.entry(plugin.to_owned()).or_default();
        let reply = call_vars_plugin(plugin, &query, &mut |request| match request {
            PluginRequest::Work(_, arguments) => {
                let file = arguments.get("file").and_then(Value::as_str).unwrap_or_default();
                loaded.load(Path::new(file), self.vault).map(Some).map_err(|error| error.summary)
            }
            _ => Err("variables and templates are not available to vars plugins".to_owned()),
        })?;
        let Some(variables) = reply.get("variables").and_then(Value::as_map) else {
            let summary = format!("the vars plugin `{}` returned no dictionary", plugin.display());
            return Err(Box::new(Diagnostic::input(summary)));
        };
        let templates = reply.get("templates").and_then(Value::as_list).unwrap_or_default();
        let nodes = variables
            .iter()
            .map(|(name, value)| (name.to_string(), loaded.to_node(value, templates, plugin)));
        Ok(nodes.collect())
    }
}

//! Settings from `ansible.cfg` and `ANSIBLE_*` environment variables.

use super::config_file;
use inventory::{GroupNames, ReadOptions, Unmatched};
use language::core_version::{self, CoreVersion};
use language::diagnostic::{Diagnostic, Result};
use language::vault::Vault;
use protocol::home::expand_home;
use run::vars::{FactCache, Gathering};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Settings from the environment and from the first configuration file found.
#[derive(Debug, Default)]
pub(crate) struct Config {
    values: HashMap<(String, String), String>,
    directory: PathBuf,
    file: Option<PathBuf>,
}

/// Warns about the entries of `original_modules` and `builtin_modules` that select nothing.
pub(crate) fn warn_about_module_settings() {
    for warning in playbook::library::originals::settings::unknown_entry_warnings() {
        terminal::output::eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
    }
}

impl Config {
    /// Reads the configuration file that Ansible would use, if there is one.
    pub(crate) fn read() -> Config {
        Config::from_file(config_file::find())
    }

    /// Reads this configuration file, if any, and applies its template, module, plugin and
    /// collection settings to the whole process.
    pub(crate) fn from_file(file: Option<PathBuf>) -> Config {
        let config = match file {
            Some(path) => {
                let directory = path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
                Config {
                    values: config_file::read(&path),
                    directory,
                    file: std::path::absolute(&path).ok(),
                }
            }
            None => Config::default(),
        };
        language::configuration::set_file(config.file.clone(), config.values.clone());
        config.configure_templates();
        playbook::library::add_module_dirs(config.paths("ANSIBLE_LIBRARY", "defaults", "library"));
        playbook::library::originals::settings::configure(
            &config.list("ENGINE_ORIGINAL_MODULES", "engine", "original_modules"),
            &config.list("ENGINE_BUILTIN_MODULES", "engine", "builtin_modules"),
        );
        for kind in language::plugins::Kind::ALL {
            let (variable, key) = (
                format!("ANSIBLE_{}_PLUGINS", kind.as_str().to_uppercase()),
                format!("{}_plugins", kind.as_str()),
            );
            language::plugins::add_configured_dirs(kind, config.paths(&variable, "defaults", &key));
        }
        language::collections::installed::set_collections_path(config.collections_path());
        config
    }

    /// The configuration file, if there is one.
    pub(crate) fn file(&self) -> Option<&Path> {
        self.file.as_deref()
    }

    /// Returns the sections and keys in the configuration file.
    pub(crate) fn keys(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.keys().map(|(section, key)| (section.as_str(), key.as_str()))
    }

    /// Returns a setting from its environment variable, or else from its section and key.
    pub(crate) fn text(&self, variable: &str, section: &str, key: &str) -> Option<String> {
        let from_environment = std::env::var(variable).ok().filter(|v| !v.is_empty());
        from_environment
            .or_else(|| self.values.get(&(section.to_string(), key.to_string())).cloned())
    }

    /// Returns a boolean setting. As in Ansible, an invalid value is no error, but it gets a warning.
    /// `check_engine_section` reports those of our own settings.
    pub(crate) fn flag(&self, variable: &str, section: &str, key: &str) -> Option<bool> {
        self.boolean(variable, section, key).unwrap_or_else(|error| {
            if section != "engine" {
                config_file::warn_once(error.note("the setting is ignored"));
            }
            None
        })
    }

    /// Returns a setting that is a whole number.
    pub(crate) fn number(&self, variable: &str, section: &str, key: &str) -> Result<Option<u32>> {
        self.parse_with(variable, section, key, "a whole number", |text| text.trim().parse().ok())
    }

    pub(super) fn boolean(&self, variable: &str, section: &str, key: &str) -> Result<Option<bool>> {
        use protocol::arguments::FromValue;
        let parse = |text: &str| bool::from_value(&protocol::value::Value::str(text)).ok();
        self.parse_with(variable, section, key, "true or false", parse)
    }

    fn parse_with<T>(
        &self,
        variable: &str,
        section: &str,
        key: &str,
        expected: &str,
        parse: fn(&str) -> Option<T>,
    ) -> Result<Option<T>> {
        let Some(text) = self.text(variable, section, key) else { return Ok(None) };
        parse(&text).map(Some).ok_or_else(|| {
            let name = if variable.is_empty() {
                format!("`{key}`")
            } else {
                format!("`{key}` (`{variable}`)")
            };
            let error = Diagnostic::input(format!("{name} must be {expected}, not `{text}`"));
            Box::new(if text.contains('#') {
                error.hint("a comment after a value starts with `;`")
            } else {
                error
            })
        })
    }

    /// Returns a comma-separated setting as a list.
    pub(crate) fn list(&self, variable: &str, section: &str, key: &str) -> Vec<String> {
        let text = self.text(variable, section, key).unwrap_or_default();
        text.trim_matches(['[', ']'])
            .split(',')
            .map(|item| config_file::unquote(item.trim()).to_owned())
            .filter(|item| !item.is_empty())
            .collect()
    }

    /// Returns the ansible-core version that the project expects, if it has set one.
    pub(crate) fn core_version(&self) -> Result<Option<CoreVersion>> {
        let text = self.text("ENGINE_ANSIBLE_CORE_VERSION", "engine", "ansible_core_version");
        text.filter(|text| !text.is_empty()).map(|text| CoreVersion::parse(&text)).transpose()
    }

    /// Applies the settings that affect template rendering, for the whole process.
    fn configure_templates(&self) {
        if let Ok(version) = self.core_version() {
            let is_native = self.flag("ANSIBLE_JINJA2_NATIVE", "defaults", "jinja2_native");
            core_version::configure(version, is_native == Some(true));
        }
        language::template::configure(language::template::TemplateSettings {
            broken_conditions: self.flag(
                "ANSIBLE_ALLOW_BROKEN_CONDITIONALS",
                "defaults",
                "allow_broken_conditionals",
            ) == Some(true),
            managed: self
                .text("", "defaults", "ansible_managed")
                .map(|text| text.replace("%%", "%")),
        });
    }

    /// Returns a colon-separated setting as a list of paths.
    pub(crate) fn paths(&self, variable: &str, section: &str, key: &str) -> Vec<PathBuf> {
        // Relative paths in the environment are resolved against the current directory, and those
        // in the file against the file's directory.
        let (base, text) = match std::env::var(variable).ok().filter(|v| !v.is_empty()) {
            Some(text) => (std::env::current_dir().unwrap_or_default(), text),
            None => (self.directory.clone(), self.text(variable, section, key).unwrap_or_default()),
        };
        // The conversion expands `~` and environment variables, and rejects empty items.
        let expand = |item: &str| {
            <PathBuf as protocol::arguments::FromValue>::from_value(&protocol::value::Value::str(
                item,
            ))
            .ok()
        };
        text.split(':').filter_map(expand).map(|path| base.join(path)).collect()
    }

    /// The number of unchanged lines around each change in the output of `--diff`.
    pub(crate) fn diff_context(&self) -> usize {
        let lines = self
            .text("ANSIBLE_DIFF_CONTEXT", "diff", "context")
            .and_then(|text| text.trim().parse::<u32>().ok());
        lines.map_or(plan::unified_diff::CONTEXT_LINES, |lines| lines as usize)
    }

    /// Returns the configured directories that contain `ansible_collections`, if any.
    pub(crate) fn collections_path(&self) -> Vec<PathBuf> {
        let paths = self.paths("ANSIBLE_COLLECTIONS_PATH", "defaults", "collections_path");
        // The legacy name of the setting.
        if paths.is_empty() {
            self.paths("ANSIBLE_COLLECTIONS_PATHS", "defaults", "collections_paths")
        } else {
            paths
        }
    }

    /// Returns true if `hash_behaviour` is `merge`, so that dictionaries from different precedence
    /// levels are merged.
    pub(crate) fn merges_dictionaries(&self) -> bool {
        self.text("ANSIBLE_HASH_BEHAVIOUR", "defaults", "hash_behaviour")
            .is_some_and(|t| t == "merge")
    }

    /// Returns the `gathering` setting, which is `implicit` by default.
    pub(crate) fn gathering(&self) -> Gathering {
        match self.text("ANSIBLE_GATHERING", "defaults", "gathering").as_deref() {
            Some("explicit") => Gathering::Explicit,
            Some("smart") => Gathering::Smart,
            _ => Gathering::Implicit,
        }
    }

    /// Returns the persistent fact cache, if `fact_caching` enables one.
    pub(crate) fn fact_cache(&self) -> Option<FactCache> {
        let setting = |variable: &str, key: &str| self.text(variable, "defaults", key);
        let kind = setting("ANSIBLE_CACHE_PLUGIN", "fact_caching")?;
        if playbook::short_name(&kind) != "jsonfile" {
            return None;
        }
        let directory = self
            .paths("ANSIBLE_CACHE_PLUGIN_CONNECTION", "defaults", "fact_caching_connection")
            .into_iter()
            .next()?;
        let seconds = setting("ANSIBLE_CACHE_PLUGIN_TIMEOUT", "fact_caching_timeout")
            .and_then(|t| t.parse().ok())
            .unwrap_or(86_400);
        Some(FactCache {
            folder: directory,
            prefix: setting("ANSIBLE_CACHE_PLUGIN_PREFIX", "fact_caching_prefix")
                .unwrap_or_default(),
            timeout: (seconds > 0).then(|| std::time::Duration::from_secs(seconds)),
        })
    }

    /// Returns the options for reading inventories, from the configuration.
    pub(crate) fn inventory_read_options(&self, vault: &Arc<Vault>) -> ReadOptions {
        ReadOptions {
            vault: vault.clone(),
            merge: self.merges_dictionaries(),
            needs_all: self.flag(
                "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED",
                "inventory",
                "any_unparsed_is_failed",
            ) == Some(true),
            needs_one: self.flag(
                "ANSIBLE_INVENTORY_UNPARSED_FAILED",
                "inventory",
                "unparsed_is_failed",
            ) == Some(true),
            precedence: self.list("ANSIBLE_PRECEDENCE", "defaults", "precedence"),
            unmatched: match self
                .text("ANSIBLE_HOST_PATTERN_MISMATCH", "inventory", "host_pattern_mismatch")
                .as_deref()
            {
                Some("error") => Unmatched::Refused,
                Some("ignore") => Unmatched::Ignored,
                _ => Unmatched::Warned,
            },
            ignored_endings: Some(self.list(
                "ANSIBLE_INVENTORY_IGNORE",
                "inventory",
                "ignore_extensions",
            ))
            .filter(|list| !list.is_empty()),
            enabled: self.list("ANSIBLE_INVENTORY_ENABLED", "inventory", "enable_plugins"),
            group_names: match self
                .text(
                    "ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS",
                    "defaults",
                    "force_valid_group_names",
                )
                .as_deref()
            {
                Some("always" | "true" | "True" | "yes") => GroupNames::Changed,
                Some("silently") => GroupNames::ChangedSilently,
                _ => GroupNames::Kept,
            },
            ignored_names: self.list(
                "ANSIBLE_INVENTORY_IGNORE_REGEX",
                "inventory",
                "ignore_patterns",
            ),
            plugin_options: Arc::new(self.inventory_plugin_options()),
            ..ReadOptions::default()
        }
    }

    /// Returns the default options for all inventory plugins, which a plugin's own file can
    /// override.
    fn inventory_plugin_options(&self) -> HashMap<String, protocol::value::Value> {
        // Each inventory cache setting falls back to the corresponding fact cache setting.
        let cache_setting =
            |name: &'static str, variable: &str, facts_variable: &str, facts_key: &str| {
                let inventory_value = self.text(variable, "inventory", name);
                (name, inventory_value.or_else(|| self.text(facts_variable, "defaults", facts_key)))
            };
        let options = [
            ("cache", self.text("ANSIBLE_INVENTORY_CACHE", "inventory", "cache")),
            cache_setting(
                "cache_plugin",
                "ANSIBLE_INVENTORY_CACHE_PLUGIN",
                "ANSIBLE_CACHE_PLUGIN",
                "fact_caching",
            ),
            cache_setting(
                "cache_connection",
                "ANSIBLE_INVENTORY_CACHE_CONNECTION",
                "ANSIBLE_CACHE_PLUGIN_CONNECTION",
                "fact_caching_connection",
            ),
            cache_setting(
                "cache_prefix",
                "ANSIBLE_INVENTORY_CACHE_PLUGIN_PREFIX",
                "ANSIBLE_CACHE_PLUGIN_PREFIX",
                "fact_caching_prefix",
            ),
            cache_setting(
                "cache_timeout",
                "ANSIBLE_INVENTORY_CACHE_TIMEOUT",
                "ANSIBLE_CACHE_PLUGIN_TIMEOUT",
                "fact_caching_timeout",
            ),
        ];
        let texts = options.into_iter().filter_map(|(name, text)| {
            Some((name.to_owned(), protocol::value::Value::from(text?)))
        });
        let use_extra_vars =
            self.flag("ANSIBLE_INVENTORY_USE_EXTRA_VARS", "inventory_plugins", "use_extra_vars");
        texts.chain(use_extra_vars.map(|flag| ("use_extra_vars".to_owned(), flag.into()))).collect()
    }

    /// Resolves a path in a setting. If the setting comes from the environment variable `variable`,
    /// a relative path stays relative to the current directory.
    pub(crate) fn setting_path(&self, variable: &str, text: &str) -> PathBuf {
        let is_from_environment = std::env::var(variable).is_ok_and(|value| !value.is_empty());
        if is_from_environment { expand_home(text) } else { self.resolve_path(text) }
    }

    /// Resolves a path from the configuration: `~/` is expanded, and a relative path is resolved
    /// against the configuration file's directory.
    pub(crate) fn resolve_path(&self, text: &str) -> PathBuf {
        self.directory.join(expand_home(text))
    }
}

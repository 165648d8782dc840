//! The settings of the vars plugin of `community.sops`, which decide how SOPS files in
//! `group_vars/` and `host_vars/` are read.

use super::may_be_encrypted;
use super::options::SECTION;
use crate::configuration::OptionOrigin::{Env, Ini};
use crate::configuration::{first_configured_value, split_list};
use crate::diagnostic::{Diagnostic, Result};
use crate::source::Source;
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::path::Path;

const PLUGIN_NAME: &str = "community.sops.sops";
const DISABLING_VARIABLE: &str = "SOPS_ANSIBLE_AWX_DISABLE_VARS_PLUGIN_TEMPORARILY";

/// What to do with a file that has a SOPS extension but is not encrypted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Unencrypted {
    #[default]
    Read,
    Skip,
    Warn,
    Error,
}

/// The settings for SOPS files in `group_vars/` and `host_vars/`.
#[derive(Debug, Clone, Default)]
pub struct SopsVars {
    extensions: Vec<String>,
    unencrypted: Unencrypted,
    is_disabled: bool,
    yields_to_plain_files: bool,
}

impl SopsVars {
    /// Reads the settings from the environment and `ansible.cfg`.
    ///
    /// # Errors
    /// A setting has an invalid value.
    pub fn from_config() -> Result<SopsVars> {
        let setting = |key: &str| {
            first_configured_value(&[
                Env(&format!("ANSIBLE_VARS_SOPS_PLUGIN_{}", key.to_uppercase())),
                Ini(SECTION, key),
            ])
        };
        let plugins = first_configured_value(&[
            Env("ANSIBLE_VARS_ENABLED"),
            Ini("defaults", "vars_plugins_enabled"),
        ]);
        let plugins = split_list(&plugins.unwrap_or_default());
        let sops_position = plugins.iter().position(|name| name == PLUGIN_NAME);
        let plain_position = plugins.iter().position(|name| name.ends_with("host_group_vars"));
        let unencrypted = match setting("handle_unencrypted_files").as_deref() {
            None if sops_position.is_none() => Unencrypted::Read,
            None | Some("error") => Unencrypted::Error,
            Some("skip") => Unencrypted::Skip,
            Some("warn") => Unencrypted::Warn,
            Some(other) => {
                return Err(Box::new(Diagnostic::input(format!(
                    "`handle_unencrypted_files` must be error, skip or warn, not {other}"
                ))));
            }
        };
        let is_disabled = first_configured_value(&[Env(DISABLING_VARIABLE)])
            .map_or(Ok(false), |text| bool::from_value(&Value::from(text)))
            .map_err(|problem| Diagnostic::input(format!("`{DISABLING_VARIABLE}` {problem}")))?;
        let extensions = setting("valid_extensions");
        Ok(SopsVars {
            extensions: split_list(
                extensions.as_deref().unwrap_or(".sops.yml,.sops.yaml,.sops.json"),
            ),
            unencrypted,
            is_disabled,
            yields_to_plain_files: sops_position
                .zip(plain_position)
                .is_some_and(|(sops_index, plain_index)| sops_index < plain_index),
        })
    }

    /// Returns a file's name without its SOPS extension, or `None` if it has none.
    pub fn stem<'n>(&self, file_name: &'n str) -> Option<&'n str> {
        let stem =
            self.extensions.iter().find_map(|extension| file_name.strip_suffix(extension.as_str()));
        stem.filter(|stem| !stem.is_empty())
    }

    /// Returns true if plain files override SOPS files, because `vars_plugins_enabled` lists
    /// `host_group_vars` last.
    pub fn yields_to_plain_files(&self) -> bool {
        self.yields_to_plain_files
    }

    /// Returns whether a file with a SOPS extension is read, and adds a warning if the settings ask
    /// for one. `is_also_plain` means that Ansible's own vars plugin reads the file too.
    ///
    /// # Errors
    /// The file cannot be read, or it is not encrypted and must be.
    pub fn should_read(
        &self,
        path: &Path,
        is_also_plain: bool,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<bool> {
        if !self.is_disabled && self.unencrypted == Unencrypted::Read {
            return Ok(true);
        }
        if may_be_encrypted(Source::read(path)?.text()) {
            return Ok(!self.is_disabled);
        }
        let problem = Diagnostic::input(format!("`{}` is not encrypted by SOPS", path.display()));
        match self.unencrypted {
            _ if self.is_disabled => {}
            Unencrypted::Error => {
                let hint = "encrypt it with `sops encrypt -i`, or set `handle_unencrypted_files`";
                return Err(Box::new(problem.hint(hint)));
            }
            Unencrypted::Warn => warnings.push(problem),
            Unencrypted::Read | Unencrypted::Skip => {}
        }
        Ok(is_also_plain)
    }
}

//! `ansible-config`: shows Ansible's settings, their values and their origins.

use crate::cli::setup::config::Config;
use clap::{Parser, Subcommand, ValueEnum};
use language::diagnostic::{Diagnostic, EXIT_DONE};
use protocol::arguments::FromValue;
use protocol::home::expand_home;
use protocol::value::Value;
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use terminal::output::print;

/// The ansible-core settings, one per line: name, type, INI keys, environment variables, and the
/// default as JSON.
const SETTINGS: &str = include_str!("settings.tsv");

/// Inspect Ansible configuration settings, with the options of `ansible-config`.
#[derive(Debug, Parser)]
#[command(name = "ansible-config", version = super::version(), max_term_width = 100)]
pub(crate) struct ConfigProgram {
    #[command(subcommand)]
    command: Command,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count, global = true)]
    verbose: u8,
}

#[derive(Debug, clap::Args)]
struct ConfigFileOptions {
    /// Read this configuration file instead of the default one
    #[arg(short = 'c', long = "config", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Accepted for compatibility with Ansible; plugin settings are never shown
    #[arg(short = 't', long = "type", value_name = "TYPE")]
    kind: Option<String>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the current value and origin of each setting
    Dump {
        #[command(flatten)]
        file: ConfigFileOptions,
        /// Show only settings that are set in the configuration file or the environment
        #[arg(long, visible_alias = "changed-only")]
        only_changed: bool,
        /// Output format
        #[arg(short = 'f', long, value_enum, default_value_t = Format::Display)]
        format: Format,
    },
    /// List all settings with their types, defaults, configuration keys and environment variables
    List {
        #[command(flatten)]
        file: ConfigFileOptions,
        /// Output format; `display` prints JSON
        #[arg(short = 'f', long, value_enum, default_value_t = Format::Yaml)]
        format: Format,
    },
    /// Print the configuration file
    View {
        #[command(flatten)]
        file: ConfigFileOptions,
    },
    /// Print a configuration file with every setting at its default
    Init {
        #[command(flatten)]
        file: ConfigFileOptions,
        /// Comment out every setting
        #[arg(long)]
        disabled: bool,
    },
    /// Check the configuration for unknown keys and invalid values
    Validate {
        #[command(flatten)]
        file: ConfigFileOptions,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    Display,
    Json,
    Yaml,
}

/// An ansible-core setting.
#[derive(Debug)]
struct Setting {
    name: &'static str,
    kind: &'static str,
    /// INI sections and keys.
    ini_keys: Vec<(&'static str, &'static str)>,
    env_variables: Vec<&'static str>,
    default: Value,
}

/// All settings, by name.
fn all_settings() -> Vec<Setting> {
    let home = std::env::var("ANSIBLE_HOME").ok().filter(|home| !home.is_empty());
    let user_home = std::env::var("HOME").unwrap_or_default();
    let home = home.unwrap_or_else(|| format!("{user_home}/.ansible"));
    let split_list = |text: &'static str| text.split(',').filter(|name| *name != "-");
    let setting = |line: &'static str| {
        let mut fields = line.splitn(5, '\t');
        let mut next = || fields.next().unwrap_or_default();
        let (name, kind, ini_keys, variables, default) = (next(), next(), next(), next(), next());
        // Both paths are substituted inside JSON strings, so escape them.
        let quoted = |text: &str| json!(text).to_string().trim_matches('"').to_owned();
        let default = default
            .replace("{home}", &quoted(&home))
            .replace("\"~/", &format!("\"{}/", quoted(&user_home)));
        Setting {
            name,
            kind,
            ini_keys: split_list(ini_keys).filter_map(|ini_key| ini_key.split_once('.')).collect(),
            env_variables: split_list(variables).collect(),
            default: Value::from_json(&serde_json::from_str(&default).unwrap_or_default()),
        }
    };
    SETTINGS.lines().map(setting).collect()
}

/// Returns the value of the setting with this name, unless it is invalid.
pub(super) fn value_of(config: &Config, name: &str) -> Option<Value> {
    let setting = all_settings().into_iter().find(|setting| setting.name == name)?;
    setting.origin_and_value(config).ok().map(|(_, value)| value)
}

/// The origin that `ansible-config` shows for a setting that is not set.
const DEFAULT_ORIGIN: &str = "default";

impl Setting {
    /// Returns the origin of the setting's value (an environment variable, the configuration file
    /// or `default`), and the value.
    fn origin_and_value(&self, config: &Config) -> Result<(String, Value), Box<Diagnostic>> {
        if self.name == "CONFIG_FILE" {
            return Ok(config.file().map_or_else(
                || (DEFAULT_ORIGIN.into(), Value::Null),
                |file| (String::new(), file.display().to_string().into()),
            ));
        }
        let is_set = |name: &&&str| std::env::var(**name).is_ok_and(|value| !value.is_empty());
        let current_dir = std::env::current_dir().unwrap_or_default();
        if let Some(name) = self.env_variables.iter().find(is_set) {
            let origin = format!("env: {name}");
            let value =
                self.parse_value(&std::env::var(name).unwrap_or_default(), &current_dir, &origin)?;
            return Ok((origin, value));
        }
        let Some(file) = config.file() else {
            return Ok((DEFAULT_ORIGIN.into(), self.default.clone()));
        };
        match self.ini_keys.iter().find_map(|(section, key)| config.text("", section, key)) {
            Some(text) => {
                let value = self.parse_value(
                    &text,
                    file.parent().unwrap_or(&current_dir),
                    &file.display().to_string(),
                )?;
                Ok((file.display().to_string(), value))
            }
            None => Ok((DEFAULT_ORIGIN.into(), self.default.clone())),
        }
    }

    /// Parses `text` as this setting's type. Relative paths are resolved against `directory`;
    /// `origin` is used in the error message.
    fn parse_value(
        &self,
        text: &str,
        directory: &Path,
        origin: &str,
    ) -> Result<Value, Box<Diagnostic>> {
        let path =
            |text: &str| Value::from(directory.join(expand_home(text)).display().to_string());
        let text = text.trim();
        let parts =
            |separator| text.split(separator).map(str::trim).filter(|part| !part.is_empty());
        let value = Value::str(text);
        let typed = match self.kind {
            "boolean" => bool::from_value(&value).map(Value::Bool).ok(),
            "integer" => i64::from_value(&value).map(Value::Int).ok(),
            "float" => f64::from_value(&value).map(|number| Value::from_json(&json!(number))).ok(),
            "list" => Some(Value::list(parts(',').map(Value::str))),
            "pathlist" => Some(Value::list(parts(',').map(path))),
            "pathspec" => Some(Value::list(parts(':').map(path))),
            "path" => Some(path(text)),
            _ => Some(value),
        };
        typed.ok_or_else(|| {
            let summary = format!(
                "Config '{}' from '{origin}' has an invalid value: Invalid value provided for '{}': '{text}'",
                self.name, self.kind
            );
            Box::new(Diagnostic::input(summary))
        })
    }

    /// Returns the setting's default, environment variables, INI keys and type, as
    /// `ansible-config list` shows them.
    fn to_list_entry(&self) -> Json {
        let ini_keys: Vec<Json> = self
            .ini_keys
            .iter()
            .map(|(section, key)| json!({"section": section, "key": key}))
            .collect();
        let variables: Vec<Json> =
            self.env_variables.iter().map(|name| json!({"name": name})).collect();
        json!({"default": self.default.to_json(), "env": variables, "ini": ini_keys, "type": self.kind})
    }
}

impl ConfigProgram {
    pub(crate) fn run(&self) -> Result<u8, Vec<Diagnostic>> {
        let (Command::Dump { file, .. }
        | Command::List { file, .. }
        | Command::View { file }
        | Command::Init { file, .. }
        | Command::Validate { file }) = &self.command;
        let config = match &file.config {
            Some(path) if !path.is_file() => {
                let summary = format!(
                    "The provided configuration file is missing or not accessible: {}",
                    path.display()
                );
                return Err(vec![Diagnostic::new(language::diagnostic::Kind::Usage, summary)]);
            }
            path => path
                .as_ref()
                .map_or_else(Config::read, |path| Config::from_file(Some(path.clone()))),
        };
        match &self.command {
            Command::Dump { only_changed, format, .. } => {
                dump(&config, *only_changed, *format).map_err(|error| vec![*error])?
            }
            Command::List { format, .. } => {
                let all: Map<String, Json> = all_settings()
                    .iter()
                    .map(|setting| (setting.name.to_owned(), setting.to_list_entry()))
                    .collect();
                print_structured(&Json::Object(all), *format);
            }
            Command::View { .. } => match config.file() {
                Some(path) => {
                    terminal::output::print_bytes(&std::fs::read(path).unwrap_or_default())
                }
                None => {
                    return Err(vec![
                        Diagnostic::input("there is no configuration file")
                            .hint("to generate one, run `ansible-config init --disabled`"),
                    ]);
                }
            },
            Command::Init { disabled, .. } => print(&default_config_file(*disabled)),
            Command::Validate { .. } => return validate(&config),
        }
        Ok(EXIT_DONE)
    }
}

/// Prints a value as YAML if that format is selected, and as JSON otherwise.
fn print_structured(value: &Json, format: Format) {
    match format {
        Format::Yaml => print(&serde_yaml::to_string(value).unwrap_or_default()),
        _ => print(&format!("{}\n", serde_json::to_string_pretty(value).unwrap_or_default())),
    }
}

fn dump(config: &Config, only_changed: bool, format: Format) -> Result<(), Box<Diagnostic>> {
    let mut all = Vec::new();
    for setting in all_settings() {
        let (origin, value) = setting.origin_and_value(config)?;
        if !only_changed || origin != DEFAULT_ORIGIN {
            all.push((setting.name, origin, value));
        }
    }
    if format == Format::Display {
        let mut out = String::new();
        for (name, origin, value) in &all {
            let _ = writeln!(out, "{name}({origin}) = {value}");
        }
        print(&format!("{out}\nGALAXY_SERVERS:\n"));
        return Ok(());
    }
    let rows = all.iter().map(
        |(name, origin, value)| json!({"name": name, "origin": origin, "value": value.to_json()}),
    );
    print_structured(&rows.chain([json!({"GALAXY_SERVERS": {}})]).collect(), format);
    Ok(())
}

/// Generates a configuration file with every setting at its default, grouped by section.
fn default_config_file(disabled: bool) -> String {
    let all = all_settings();
    let sections: BTreeSet<&str> =
        all.iter().flat_map(|setting| &setting.ini_keys).map(|(section, _)| *section).collect();
    let mut out = String::new();
    for section in sections {
        let _ = writeln!(out, "[{section}]");
        for setting in &all {
            let value = match &setting.default {
                Value::Null => String::new(),
                Value::List(items) => {
                    let separator = if setting.kind == "pathspec" { ":" } else { "," };
                    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(separator)
                }
                value => value.to_string(),
            };
            for (_, key) in
                setting.ini_keys.iter().filter(|(key_section, _)| *key_section == section)
            {
                let _ = writeln!(
                    out,
                    "# ({})\n{}{key}={value}\n",
                    setting.kind,
                    if disabled || setting.default == Value::Null { ";" } else { "" }
                );
            }
        }
    }
    out
}

/// Returns errors for the unknown keys in known sections of the configuration file, and for values
/// of the wrong type.
fn validate(config: &Config) -> Result<u8, Vec<Diagnostic>> {
    let all = all_settings();
    let valid_keys: BTreeSet<(&str, &str)> =
        all.iter().flat_map(|setting| setting.ini_keys.iter().copied()).collect();
    let sections: BTreeSet<&str> = valid_keys.iter().map(|(section, _)| *section).collect();
    let mut errors: Vec<Diagnostic> = all
        .iter()
        .filter_map(|setting| setting.origin_and_value(config).err())
        .map(|error| *error)
        .collect();
    for (section, key) in config.keys() {
        // Skip unknown sections: Galaxy servers have their own, and plugin sections are not in the
        // table.
        if sections.contains(section) && !valid_keys.contains(&(section, key)) {
            let section_keys = valid_keys
                .iter()
                .filter(|(key_section, _)| *key_section == section)
                .map(|(_, key)| *key);
            errors.push(
                Diagnostic::input(format!(
                    "Found unknown configuration setting '{key}' in section '{section}'"
                ))
                .suggest_similar(key, section_keys),
            );
        }
    }
    if errors.is_empty() { Ok(EXIT_DONE) } else { Err(errors) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_is_read() {
        let all = all_settings();
        assert!(
            all.len() > 200
                && all.iter().all(|setting| !setting.name.is_empty() && !setting.kind.is_empty())
        );
        let forks =
            all.iter().find(|setting| setting.name == "DEFAULT_FORKS").expect("it is there");
        assert_eq!(
            (&forks.ini_keys[..], &forks.env_variables[..]),
            (&[("defaults", "forks")][..], &["ANSIBLE_FORKS"][..])
        );
        assert_eq!(forks.default, Value::Int(5));
        assert_eq!(forks.parse_value("20", Path::new("/"), "x").expect("a number"), Value::Int(20));
        assert!(forks.parse_value("many", Path::new("/"), "x").is_err());
        let roles =
            all.iter().find(|setting| setting.name == "DEFAULT_ROLES_PATH").expect("it is there");
        assert_eq!(
            roles.parse_value("roles:/x", Path::new("/srv"), "x").expect("paths").to_string(),
            "['/srv/roles', '/x']"
        );
    }
}

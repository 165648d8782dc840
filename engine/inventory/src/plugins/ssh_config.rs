//! `ssh_config`: the hosts in an SSH configuration file. Ansible has no equivalent plugin, so the
//! options are specific to `engine`.
//!
//! Source: <https://man.openbsd.org/ssh_config> for the file format.

use super::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin};
use crate::options::Options;
use formats::shell::quoted;
use indexmap::IndexMap;
use language::commands::split_args;
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use services::{Environment, Failure};
use std::path::{Path, PathBuf};

pub(super) const PLUGIN: Plugin = Plugin {
    name: "engine.ssh_config",
    former_names: &[],
    file_suffixes: &[],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs {
        env_prefixes: &[],
        files: |options| {
            Ok(vec![options.environment.expand_path(&options.string_or("path", DEFAULT_PATH)?)])
        },
    },
    group: None,
    query_service,
    hosts,
};

/// The maximum `Include` depth, the same as in `ssh`.
const MAX_INCLUDE_DEPTH: usize = 16;

/// Host names, each with the options in its own `Host` blocks.
type Hosts = IndexMap<String, Map>;

/// The file that `ssh` reads by default.
const DEFAULT_PATH: &str = "~/.ssh/config";

/// Reads the SSH configuration at the option `path`, by default `~/.ssh/config`, and returns each
/// host's options by name.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let path = options
        .environment
        .expand_path(&options.string(&["path"])?.unwrap_or_else(|| DEFAULT_PATH.into()));
    let mut found = Hosts::new();
    read(&path, &options.environment, 0, &mut Vec::new(), &mut found)
        .map_err(|failure| options.service_error(*failure))?;
    Ok(Value::map(found.into_iter().map(|(name, settings)| (name, Value::from(settings)))))
}

/// Parses an SSH configuration file into `found`, following `Include`. `block_hosts` contains the
/// names of the current `Host` block.
fn read(
    path: &Path,
    environment: &Environment,
    depth: usize,
    block_hosts: &mut Vec<String>,
    found: &mut Hosts,
) -> services::Result<()> {
    let text = formats::text::read(path).map_err(|e| {
        Box::new(
            Failure::new(format!("cannot read the ssh configuration {}", path.display()))
                .note(e.to_string()),
        )
    })?;
    for line in
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        // `Port 22`, `Port=22` and `Port = "22"` are equivalent.
        let (key, value) =
            line.split_at(line.find(|c: char| c.is_whitespace() || c == '=').unwrap_or(line.len()));
        let value = value.trim_start_matches(|c: char| c.is_whitespace() || c == '=');
        let words = split_args(value).unwrap_or_else(|_| vec![value.to_owned()]);
        match key.to_ascii_lowercase().as_str() {
            "host" => {
                // Skip wildcard and negated patterns, which do not name a host.
                *block_hosts =
                    words.into_iter().filter(|word| !word.contains(['*', '?', '!'])).collect();
                for name in block_hosts.iter() {
                    found.entry(name.clone()).or_default();
                }
            }
            "match" => block_hosts.clear(),
            "include" if depth < MAX_INCLUDE_DEPTH => {
                for word in &words {
                    for file in included_files(word, environment) {
                        read(&file, environment, depth + 1, &mut block_hosts.clone(), found)?;
                    }
                }
            }
            key => {
                for name in block_hosts.iter() {
                    // The first value wins.
                    found
                        .entry(name.clone())
                        .or_default()
                        .entry(Value::str(key))
                        .or_insert_with(|| Value::from(words.join(" ")));
                }
            }
        }
    }
    Ok(())
}

/// Returns the files for an `Include` argument. Relative paths are resolved against `~/.ssh`.
fn included_files(include: &str, environment: &Environment) -> Vec<PathBuf> {
    let path = environment.expand_path(include);
    let path = if path.is_absolute() { path } else { environment.expand_path("~/.ssh").join(path) };
    language::template::glob(&path)
}

/// Turns the `Host` entries that pass `filters` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let path = options
        .string(&["path"])?
        .map(|path| options.environment.expand_path(&path))
        .filter(|path| *path != options.environment.expand_path(DEFAULT_PATH));
    let mut found = Vec::new();
    for (name, settings) in response.as_map().into_iter().flatten() {
        // `ssh` looks up the address, user and port by host name, so only a non-default file needs
        // to be passed to it.
        let mut vars = Map::from_iter([(Value::str("ssh_config"), settings.clone())]);
        if let Some(path) = &path {
            let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
            let ssh_args = format!("-F {}", quoted(&path.display().to_string()));
            vars.insert(Value::str("ansible_ssh_common_args"), ssh_args.into());
        }
        if options.all_conditions_hold("filters", &vars)? {
            found.push(FoundHost { names: vec![name.to_string()], vars, ..FoundHost::default() });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

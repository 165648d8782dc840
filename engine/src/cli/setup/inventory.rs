//! Finds and reads the inventory that the options or the configuration name, and checks `--limit`.

use super::config::Config;
use super::default_inventory;
use super::options::{InventoryOptions, InventorySearch};
use inventory::{Inventory, ReadOptions, Unmatched};
use language::diagnostic::Diagnostic;
use language::files::checkout::relative_path;
use language::template::Binding;
use language::vault::Vault;
use run::vars::parse_extra_vars;
use std::path::Path;
use std::sync::{Arc, Once};
use terminal::escape::escape_single_line;
use terminal::output::eprint;

/// Returns the inventory sources from `-i`, or else from the configuration, or else the only inventory
/// in the current directory.
pub(crate) fn inventory_sources(options: &InventoryOptions, config: &Config) -> Vec<String> {
    if !options.inventory.is_empty() {
        return options.inventory.clone();
    }
    let configured = configured_sources(config);
    // Ansible's commands look no further.
    if options.lenient || options.search == InventorySearch::Off {
        return configured;
    }
    let announce = |text: &str| {
        static ANNOUNCEMENT: Once = Once::new();
        if options.search == InventorySearch::Announced {
            ANNOUNCEMENT
                .call_once(|| eprint(&format!("Inventory: {}\n", escape_single_line(text))));
        }
    };
    // The setting may come from a forgotten variable or from the home directory.
    if !configured.is_empty() {
        let short = |source: &String| relative_path(Path::new(source)).display().to_string();
        announce(&configured.iter().map(short).collect::<Vec<_>>().join(", "));
        return configured;
    }
    match default_inventory::find().as_slice() {
        [] => Vec::new(),
        [name] => {
            announce(name);
            vec![(*name).to_owned()]
        }
        names => {
            announce(&format!("none. Choose {} with `-i`.", names.join(" or ")));
            Vec::new()
        }
    }
}

/// Returns the inventory sources from `ANSIBLE_INVENTORY` or `ansible.cfg`.
pub(crate) fn configured_sources(config: &Config) -> Vec<String> {
    let Some(text) = config.text("ANSIBLE_INVENTORY", "defaults", "inventory") else {
        return Vec::new();
    };
    text.split(',')
        .map(str::trim)
        .filter(|p| !p.is_empty())
        .map(|p| config.setting_path("ANSIBLE_INVENTORY", p).display().to_string())
        .collect()
}

/// Fails if `-i` names a missing file that a tolerant process would take for a private one.
pub(crate) fn require_named_sources(options: &InventoryOptions) -> Result<(), Vec<Diagnostic>> {
    let mut files =
        options.inventory.iter().filter(|source| !inventory::is_host_list(source)).map(Path::new);
    match files.find(|file| !file.is_symlink() && language::offline::is_private(file)) {
        Some(file) => {
            Err(language::files::file_read_error(file, &std::io::ErrorKind::NotFound.into()).into())
        }
        None => Ok(()),
    }
}

/// Reads only the inventory, for commands without a playbook. Errors in variable files are deferred
/// to `Inventory::require_variables`.
pub(crate) fn read_inventory(options: &InventoryOptions) -> Result<Inventory, Vec<Diagnostic>> {
    read_inventory_with_extra_vars(options, &[])
}

/// Reads only the inventory, with these `-e` options available to inventory plugins.
pub(crate) fn read_inventory_with_extra_vars(
    options: &InventoryOptions,
    extra: &[String],
) -> Result<Inventory, Vec<Diagnostic>> {
    let config = Config::read();
    let vault = options.vault.open(&config)?;
    Inventory::read_deferring_var_errors(
        &inventory_sources(options, &config),
        &read_options(options, extra, &config, &vault)?,
    )
}

/// Returns the options for reading the inventory: those of the configuration, with the unrendered
/// extra variables.
pub(super) fn read_options(
    options: &InventoryOptions,
    extra: &[String],
    config: &Config,
    vault: &Arc<Vault>,
) -> Result<ReadOptions, Vec<Diagnostic>> {
    // Inventories already contain templates.
    config.check_engine_section()?;
    let mut extra_values = protocol::value::Map::default();
    for option in extra {
        for (name, binding) in parse_extra_vars(option, vault)? {
            let value = match binding {
                Binding::Source(node) => node.raw_value(),
                Binding::Value(value) => value,
                Binding::Scope(_) | Binding::Scopes(_) => continue,
            };
            extra_values.insert(protocol::value::Value::str(name), value);
        }
    }
    Ok(ReadOptions {
        extra: Arc::new(extra_values),
        lenient: options.lenient,
        ..config.inventory_read_options(vault)
    })
}

/// Fails if `--limit` selects no host, or has a typo. Otherwise returns a warning for each part that matches no
/// host, unless `host_pattern_mismatch` ignores such parts or makes them errors.
pub(super) fn check_limit(
    inventory: &Inventory,
    limit: Option<&str>,
) -> Result<Vec<Diagnostic>, Vec<Diagnostic>> {
    let Some(limit) = limit else { return Ok(Vec::new()) };
    let hosts = inventory.select(limit).map_err(|e| vec![*e])?;
    let unmatched = inventory.unmatched_pattern_warnings(limit);
    match inventory.reading.unmatched {
        Unmatched::Refused if !unmatched.is_empty() => return Err(unmatched),
        Unmatched::Ignored if !hosts.is_empty() => return Ok(Vec::new()),
        _ => {}
    }
    if hosts.is_empty() {
        let mut error = Diagnostic::input(format!("`--limit {limit}` matches no host"));
        for warning in unmatched {
            error.notes.push(warning.summary.clone());
            error.hints.extend(warning.hints);
        }
        return Err(vec![error]);
    }
    // A mistyped exclusion would change the very host that it names.
    if !inventory.reading.lenient && inventory.has_mistyped_part(limit) {
        return Err(unmatched);
    }
    Ok(unmatched)
}

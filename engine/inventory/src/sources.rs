//! Detects the type of each `-i` source and reads it: a file, directory, script, Vagrantfile or
//! list of hosts.

use super::builder::InventoryBuilder;
use super::formats::{ini, script, substitute_hosts, toml, vagrant, yaml};
use super::{Inventory, ReadOptions, files};
use formats::python_regex::{Flags, Pattern};
use language::diagnostic::{Diagnostic, Result};
use language::offline;
use language::source::{Source, SourceLocation};
use std::fs;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The file suffixes that are skipped by default in inventory directories.
const DEFAULT_IGNORED_SUFFIXES: [&str; 12] =
    [".pyc", ".pyo", ".swp", ".bak", "~", ".rpm", ".md", ".txt", ".rst", ".orig", ".cfg", ".retry"];

/// The file that marks a directory as a Vagrant project.
const VAGRANTFILE: &str = "Vagrantfile";

/// The maximum directory nesting depth.
const DEPTH_LIMIT: usize = 20;

/// Reads all sources into an empty inventory, and reports all errors at once. In lenient mode, an
/// unreadable source is skipped with a warning, unless `any_unparsed_is_failed` (`needs_all`) or
/// `unparsed_is_failed` (`needs_one`) makes it an error.
pub(super) fn read(
    sources: &[String],
    read_options: &ReadOptions,
    inventory: Inventory,
) -> Result<Inventory, Vec<Diagnostic>> {
    let mut builder = InventoryBuilder {
        inventory,
        options: read_options.clone(),
        ..InventoryBuilder::default()
    };
    builder.inventory.reading = read_options.clone();
    let mut parsed_count = 0;
    for source_name in sources {
        let before = builder.options.lenient.then(|| builder.inventory.clone());
        read_source(source_name, &mut builder);
        match before {
            Some(before) if !builder.errors.is_empty() => {
                skip_source(source_name, before, &mut builder)
            }
            _ => parsed_count += 1,
        }
    }
    if read_options.needs_all && parsed_count < sources.len() {
        let summary = "Completely failed to parse inventory source";
        return Err(unparsed_error(summary, &builder));
    }
    if parsed_count == 0 && read_options.lenient {
        if read_options.needs_one && !sources.is_empty() {
            let summary = "No inventory was parsed, please check your configuration and options.";
            return Err(unparsed_error(summary, &builder));
        }
        builder.warn(Diagnostic::input(
            "No inventory was parsed, only implicit localhost is available",
        ));
    }
    builder.finalize();
    for source_name in sources.iter().filter(|s| !is_host_list(s)) {
        let directory = vars_dir_of(Path::new(source_name));
        offline::find_hidden_sources(&directory);
        builder.read_vars_dirs_in(&directory);
    }
    builder.inventory.run_vars_plugins();
    // An error without a location is about the source as a whole, such as a wrong `-i`.
    builder.errors.retain(|error| {
        error
            .place
            .as_ref()
            .is_none_or(|place| offline::tolerate(error.clone(), place.source.path()).is_err())
    });
    if builder.errors.is_empty() { Ok(builder.inventory) } else { Err(builder.errors) }
}

/// Restores the inventory to its state `before` an unreadable source, and turns that source's
/// errors into warnings.
fn skip_source(source_name: &str, before: Inventory, builder: &mut InventoryBuilder) {
    builder.inventory = before;
    for error in std::mem::take(&mut builder.errors) {
        let label_text =
            error.label.as_ref().map_or_else(String::new, |label| format!(": {label}"));
        let location =
            error.place.as_ref().map_or_else(String::new, |location| format!(" ({location})"));
        let details: Vec<String> =
            error.notes.iter().chain(&error.hints).map(|line| format!("; {line}")).collect();
        builder.warn(Diagnostic::input(format!(
            "Failed to parse inventory {source_name}: {}{label_text}{location}{}",
            error.summary,
            details.concat()
        )));
    }
    builder
        .warn(Diagnostic::input(format!("Unable to parse {source_name} as an inventory source")));
}

/// Builds the error for skipped sources. It includes the warnings, because they say why.
fn unparsed_error(summary: &str, builder: &InventoryBuilder) -> Vec<Diagnostic> {
    let reasons = builder.inventory.warnings.iter().map(|warning| warning.summary.clone());
    vec![reasons.fold(Diagnostic::input(summary), Diagnostic::note)]
}

/// Returns the directory that contains a source's `group_vars/` and `host_vars/`.
pub(super) fn vars_dir_of(path: &Path) -> PathBuf {
    let parent = || {
        path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new(".")).to_path_buf()
    };
    if path.is_dir() { path.to_path_buf() } else { parent() }
}

/// Returns true if a source is a list of hosts.
pub fn is_host_list(source_name: &str) -> bool {
    source_name.contains(',') && !Path::new(source_name).exists()
}

/// Reads one `-i` argument into `builder`: a comma-separated list of hosts, a directory or a file.
fn read_source(source_name: &str, builder: &mut InventoryBuilder) {
    if is_host_list(source_name) {
        let location = SourceLocation { length: 0, ..SourceLocation::synthetic("--inventory") };
        builder.source = Some(PathBuf::from(source_name));
        for host in source_name.split(',').map(str::trim).filter(|h| !h.is_empty()) {
            builder.add_host_range(host, "ungrouped", &location);
        }
        builder.source = None;
        return;
    }
    let path = PathBuf::from(source_name);
    builder.source = Some(path.clone());
    builder.inventory.sources.push(path.clone());
    if path.is_dir() {
        read_directory(&path, builder, 0);
    } else if let Err(error) = read_file(&path, builder) {
        let looks_like_host_name = !path.exists()
            && !source_name.contains('/')
            && !matches!(lowercase_extension(&path).as_str(), "yml" | "yaml" | "json" | "ini");
        builder.errors.push(if looks_like_host_name {
            error.hint(format!("for a list of hosts, end it with a comma: `-i {source_name},`"))
        } else {
            *error
        });
    }
    builder.source = None;
}

/// Reads all inventory files below a directory into `builder`, or only its Vagrantfile if it has
/// one.
fn read_directory(path: &Path, builder: &mut InventoryBuilder, depth: usize) {
    // The other files in a Vagrant project are not inventories.
    let vagrantfile = path.join(VAGRANTFILE);
    if vagrantfile.is_file() {
        if let Err(error) = vagrant::read(&vagrantfile, builder) {
            builder.errors.push(*error);
        }
        return;
    }
    let names = match files::sorted_entry_names(path) {
        Ok(names) if depth < DEPTH_LIMIT => names,
        Ok(_) => {
            return builder.errors.push(Diagnostic::input(format!(
                "directories are nested too deeply at `{}`",
                path.display()
            )));
        }
        Err(error) => return builder.errors.push(*error),
    };
    for name in names {
        let ignored = name.starts_with('.') || is_ignored(&name, &builder.options);
        if ignored || matches!(name.as_str(), "group_vars" | "host_vars") {
            continue;
        }
        let inner = path.join(&name);
        if inner.is_dir() {
            read_directory(&inner, builder, depth + 1);
            continue;
        }
        if is_default_playbook(&inner) {
            continue;
        }
        let previous_error_count = builder.errors.len();
        let outer_source = builder.source.replace(inner.clone());
        if let Err(error) = read_file(&inner, builder) {
            builder.errors.push(*error);
        }
        builder.source = outer_source;
        // Keys, certificates and notes may be stored next to inventories, so errors are fatal only
        // for files that look like inventories.
        if !matches!(lowercase_extension(&inner).as_str(), "" | "yml" | "yaml" | "json" | "ini") {
            let skipped_errors = builder.errors.split_off(previous_error_count);
            builder.inventory.warnings.extend(
                skipped_errors
                    .into_iter()
                    .take(1)
                    .map(|e| e.note(format!("`{}` is skipped", inner.display()))),
            );
        }
    }
}

/// Returns true for the playbook that runs by default with the inventories beside it. An inventory
/// may have the same name, but is never a list.
fn is_default_playbook(path: &Path) -> bool {
    let is_list = |source: Source| {
        language::yaml::parse(&source)
            .is_ok_and(|parsed| parsed.nodes.first().is_some_and(|node| node.as_list().is_some()))
    };
    (path.ends_with("site.yaml") || path.ends_with("site.yml"))
        && Source::read(path).is_ok_and(is_list)
}

/// Returns true if the configuration excludes files with this name.
fn is_ignored(name: &str, read_options: &ReadOptions) -> bool {
    let has_ignored_suffix = match &read_options.ignored_endings {
        Some(suffixes) => suffixes.iter().any(|suffix| name.ends_with(suffix)),
        None => DEFAULT_IGNORED_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)),
    };
    let is_match = |pattern: &String| {
        Pattern::new(pattern, Flags::default()).is_ok_and(|pattern| pattern.is_found_in(name))
    };
    has_ignored_suffix || read_options.ignored_names.iter().any(is_match)
}

/// Returns a file's lowercased extension, or an empty string if it has none.
fn lowercase_extension(path: &Path) -> String {
    path.extension().map(|e| e.to_string_lossy().to_lowercase()).unwrap_or_default()
}

/// Reads one inventory file into `builder`, as a Vagrantfile, a script, TOML, YAML or INI.
fn read_file(path: &Path, builder: &mut InventoryBuilder) -> Result<()> {
    if substitute_hosts::replace_unreadable(path, builder) {
        return Ok(());
    }
    if path.file_name().is_some_and(|name| name == VAGRANTFILE) {
        return vagrant::read(path, builder)
            .or_else(|error| substitute_hosts::recover(*error, path, builder));
    }
    match file_kind(path) {
        FileKind::Script => {
            builder.check_plugin_enabled(&["script", "ansible.builtin.script"], path)?;
            return script::read(path, builder)
                .or_else(|error| substitute_hosts::recover(*error, path, builder));
        }
        FileKind::NonExecutableScript
            if !matches!(lowercase_extension(path).as_str(), "yml" | "yaml" | "json" | "ini") =>
        {
            return Err(Box::new(
                Diagnostic::input(format!(
                    "`{}` looks like an inventory script but is not executable",
                    path.display()
                ))
                .hint(format!("make it executable: chmod +x {}", path.display())),
            ));
        }
        _ => {}
    }
    let source = builder.options.vault.read_source(path)?;
    if lowercase_extension(path) == "toml" {
        yaml::read(&toml::parse(&source)?, builder);
        return Ok(());
    }
    if !matches!(lowercase_extension(path).as_str(), "" | "yml" | "yaml" | "json")
        && !is_constructed_config(&source, &builder.options)
    {
        ini::read(&source, builder);
        return Ok(());
    }
    read_yaml_or_ini(&source, builder)
}

/// Returns true for a `.config` file that the `constructed` plugin reads. Ansible needs the plugin in
/// `enable_plugins` for that. A diff may lack the deployed `ansible.cfg`, so it assumes the setting.
fn is_constructed_config(source: &Source, options: &ReadOptions) -> bool {
    let is_constructed =
        |name: &str| playbook::short_name(name.trim_matches([' ', '"', '\''])) == "constructed";
    let is_assumed = options.enabled.is_empty() && language::confinement::is_active();
    lowercase_extension(source.path()) == "config"
        && (is_assumed || options.enabled.iter().any(|name| is_constructed(name)))
        && source.text().lines().filter_map(|line| line.strip_prefix("plugin:")).any(is_constructed)
}

/// Reads a source as YAML if it is a dictionary, or else as INI. If both fail, returns the error
/// for the more likely format.
fn read_yaml_or_ini(source: &Source, builder: &mut InventoryBuilder) -> Result<()> {
    let yaml_error = match language::yaml::parse(source) {
        Ok(documents) => match documents.nodes.first() {
            None => return Ok(()),
            Some(root)
                if root.as_map().is_some() || (root.is_null() && documents.nodes.len() == 1) =>
            {
                builder.inventory.warnings.extend(documents.warnings);
                yaml::read(root, builder);
                return Ok(());
            }
            Some(root) => {
                let error =
                    Diagnostic::input("an inventory in YAML must be a dictionary of groups")
                        .at(root.place());
                Box::new(error.label(format!(
                    "this is {}",
                    language::diagnostic::with_article(root.type_name())
                )))
            }
        },
        Err(error) => error,
    };
    let has_yaml_extension =
        matches!(lowercase_extension(source.path()).as_str(), "yml" | "yaml" | "json");
    let yaml_markers = ["all:", "---", "ungrouped:", "{"];
    let looks_like_yaml =
        source.text().lines().any(|line| yaml_markers.iter().any(|g| line.starts_with(g)));
    if !has_yaml_extension && !looks_like_yaml {
        ini::read(source, builder);
        return Ok(());
    }
    let (previous_error_count, before) = (builder.errors.len(), builder.inventory.clone());
    ini::read(source, builder);
    if builder.errors.len() > previous_error_count {
        builder.errors.truncate(previous_error_count);
        builder.inventory = before;
        return Err(yaml_error);
    }
    Ok(())
}

enum FileKind {
    /// An executable program.
    Script,
    /// Starts with `#!`, but is not executable.
    NonExecutableScript,
    Text,
}

/// Uses a file's first bytes and mode to classify it as an executable program, a non-executable
/// program or text.
fn file_kind(path: &Path) -> FileKind {
    // Only probe regular files: reading from a pipe would consume its first bytes.
    let Some(meta) = fs::metadata(path).ok().filter(fs::Metadata::is_file) else {
        return FileKind::Text;
    };
    let mut start = [0; 4];
    let length = fs::File::open(path).and_then(|mut f| f.read(&mut start)).unwrap_or(0);
    let is_program = start[..length].starts_with(b"#!") || start[..length] == *b"\x7fELF";
    let executable = meta.permissions().mode() & 0o111 != 0;
    match (is_program, executable) {
        (true, true) => FileKind::Script,
        (true, false) => FileKind::NonExecutableScript,
        _ => FileKind::Text,
    }
}

//! Detects the type of each `-i` source and reads it: a file, directory, script, Vagrantfile or
//! list of hosts.

use super::builder::InventoryBuilder;
use super::formats::{ini, script, toml, vagrant, yaml};
use super::{Inventory, ReadOptions, files};
use host::formats::python_regex::{Flags, Pattern};
use language::diagnostic::{Diagnostic, Result};
use language::source::{Place, Source};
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

/// Reads all sources into an empty inventory, and reports all errors at once.
pub(super) fn read(
    sources: &[String],
    reading: &ReadOptions,
    inventory: Inventory,
) -> Result<Inventory, Vec<Diagnostic>> {
    let mut draft =
        InventoryBuilder { inventory, reading: reading.clone(), ..InventoryBuilder::default() };
    draft.inventory.reading = reading.clone();
    let mut read = 0;
    for written in sources {
        let before = draft.reading.lenient.then(|| draft.inventory.clone());
        source(written, &mut draft);
        match before {
            Some(before) if !draft.errors.is_empty() => skip_source(written, before, &mut draft),
            _ => read += 1,
        }
    }
    if reading.needs_all && read < sources.len() {
        let summary = "Completely failed to parse inventory source";
        return Err(unparsed_error(summary, &draft));
    }
    if read == 0 && reading.lenient {
        if reading.needs_one && !sources.is_empty() {
            let summary = "No inventory was parsed, please check your configuration and options.";
            return Err(unparsed_error(summary, &draft));
        }
        draft.warn(Diagnostic::input(
            "No inventory was parsed, only implicit localhost is available",
        ));
    }
    draft.finalize();
    for written in sources.iter().filter(|s| !is_list(s)) {
        draft.folder(&vars_dir_of(Path::new(written)));
    }
    if draft.errors.is_empty() { Ok(draft.inventory) } else { Err(draft.errors) }
}

/// Restores the inventory to its state `before` an unreadable source, and turns that source's
/// errors into warnings.
fn skip_source(written: &str, before: Inventory, draft: &mut InventoryBuilder) {
    draft.inventory = before;
    for error in std::mem::take(&mut draft.errors) {
        let words = error.label.as_ref().map_or_else(String::new, |label| format!(": {label}"));
        let place = error.place.as_ref().map_or_else(String::new, |place| format!(" ({place})"));
        let details: Vec<String> =
            error.notes.iter().chain(&error.hints).map(|line| format!("; {line}")).collect();
        draft.warn(Diagnostic::input(format!(
            "Failed to parse inventory {written}: {}{words}{place}{}",
            error.summary,
            details.concat()
        )));
    }
    draft.warn(Diagnostic::input(format!("Unable to parse {written} as an inventory source")));
}

/// Builds the error for skipped sources. It includes the warnings, because they say why.
fn unparsed_error(summary: &str, draft: &InventoryBuilder) -> Vec<Diagnostic> {
    let reasons = draft.inventory.warnings.iter().map(|warning| warning.summary.clone());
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
pub fn is_list(written: &str) -> bool {
    written.contains(',') && !Path::new(written).exists()
}

/// Reads one `-i` argument into `draft`: a comma-separated list of hosts, a directory or a file.
fn source(written: &str, draft: &mut InventoryBuilder) {
    if is_list(written) {
        let place = Place { length: 0, ..Place::nowhere("--inventory") };
        draft.source = Some(PathBuf::from(written));
        for host in written.split(',').map(str::trim).filter(|h| !h.is_empty()) {
            draft.hosts(host, "ungrouped", &place);
        }
        draft.source = None;
        return;
    }
    let path = PathBuf::from(written);
    draft.source = Some(path.clone());
    draft.inventory.sources.push(path.clone());
    if path.is_dir() {
        folder(&path, draft, 0);
    } else if let Err(error) = file(&path, draft) {
        let listed = !path.exists()
            && !written.contains('/')
            && !matches!(lowercase_extension(&path).as_str(), "yml" | "yaml" | "json" | "ini");
        draft.errors.push(if listed {
            error.hint(format!("for a list of hosts, end it with a comma: `-i {written},`"))
        } else {
            *error
        });
    }
    draft.source = None;
}

/// Reads all inventory files below a directory into `draft`, or only its Vagrantfile if it has one.
fn folder(path: &Path, draft: &mut InventoryBuilder, depth: usize) {
    // The other files in a Vagrant project are not inventories.
    let vagrantfile = path.join(VAGRANTFILE);
    if vagrantfile.is_file() {
        if let Err(error) = vagrant::read(&vagrantfile, draft) {
            draft.errors.push(*error);
        }
        return;
    }
    let names = match files::entries(path) {
        Ok(names) if depth < DEPTH_LIMIT => names,
        Ok(_) => {
            return draft.errors.push(Diagnostic::input(format!(
                "directories are nested too deeply at `{}`",
                path.display()
            )));
        }
        Err(error) => return draft.errors.push(*error),
    };
    for name in names {
        let ignored = name.starts_with('.') || is_ignored(&name, &draft.reading);
        if ignored || matches!(name.as_str(), "group_vars" | "host_vars") {
            continue;
        }
        let inner = path.join(&name);
        if inner.is_dir() {
            folder(&inner, draft, depth + 1);
            continue;
        }
        let errors = draft.errors.len();
        let outer_source = draft.source.replace(inner.clone());
        if let Err(error) = file(&inner, draft) {
            draft.errors.push(*error);
        }
        draft.source = outer_source;
        // Keys, certificates and notes may be stored next to inventories, so errors are fatal only
        // for files that look like inventories.
        if !matches!(lowercase_extension(&inner).as_str(), "" | "yml" | "yaml" | "json" | "ini") {
            let skipped_errors = draft.errors.split_off(errors);
            draft.inventory.warnings.extend(
                skipped_errors
                    .into_iter()
                    .map(|e| e.note(format!("`{}` is skipped", inner.display()))),
            );
        }
    }
}

/// Returns true if the configuration excludes files with this name.
fn is_ignored(name: &str, reading: &ReadOptions) -> bool {
    let by_ending = match &reading.ignored_endings {
        Some(endings) => endings.iter().any(|ending| name.ends_with(ending)),
        None => DEFAULT_IGNORED_SUFFIXES.iter().any(|ending| name.ends_with(ending)),
    };
    let fits = |pattern: &String| {
        Pattern::new(pattern, Flags::default()).is_ok_and(|pattern| pattern.found(name))
    };
    by_ending || reading.ignored_names.iter().any(fits)
}

/// Returns a file's lowercased extension, or an empty string if it has none.
fn lowercase_extension(path: &Path) -> String {
    path.extension().map(|e| e.to_string_lossy().to_lowercase()).unwrap_or_default()
}

/// Reads one inventory file into `draft`, as a Vagrantfile, a script, TOML, YAML or INI.
fn file(path: &Path, draft: &mut InventoryBuilder) -> Result<()> {
    if path.file_name().is_some_and(|name| name == VAGRANTFILE) {
        return vagrant::read(path, draft);
    }
    match file_kind(path) {
        FileKind::Script => {
            draft.check_plugin_enabled(&["script", "ansible.builtin.script"], path)?;
            return script::read(path, draft);
        }
        FileKind::Unstarted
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
    let source = draft.reading.vault.source(path)?;
    if lowercase_extension(path) == "toml" {
        yaml::read(&toml::parse(&source)?, draft);
        return Ok(());
    }
    if !matches!(lowercase_extension(path).as_str(), "" | "yml" | "yaml" | "json") {
        ini::read(&source, draft);
        return Ok(());
    }
    text(&source, draft)
}

/// Reads a source as YAML if it is a dictionary, or else as INI. If both fail, returns the error
/// for the more likely format.
fn text(source: &Source, draft: &mut InventoryBuilder) -> Result<()> {
    let not_yaml = match language::yaml::parse(source) {
        Ok(documents) => match documents.nodes.first() {
            None => return Ok(()),
            Some(root)
                if root.as_map().is_some() || (root.is_null() && documents.nodes.len() == 1) =>
            {
                draft.inventory.warnings.extend(documents.warnings);
                yaml::read(root, draft);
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
    let claims = matches!(lowercase_extension(source.path()).as_str(), "yml" | "yaml" | "json");
    let groups = ["all:", "---", "ungrouped:", "{"];
    let looks_like_yaml =
        source.text().lines().any(|line| groups.iter().any(|g| line.starts_with(g)));
    if !claims && !looks_like_yaml {
        ini::read(source, draft);
        return Ok(());
    }
    let (errors, before) = (draft.errors.len(), draft.inventory.clone());
    ini::read(source, draft);
    if draft.errors.len() > errors {
        draft.errors.truncate(errors);
        draft.inventory = before;
        return Err(not_yaml);
    }
    Ok(())
}

enum FileKind {
    /// An executable program.
    Script,
    /// Starts with `#!`, but is not executable.
    Unstarted,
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
    let read = fs::File::open(path).and_then(|mut f| f.read(&mut start)).unwrap_or(0);
    let program = start[..read].starts_with(b"#!") || start[..read] == *b"\x7fELF";
    let executable = meta.permissions().mode() & 0o111 != 0;
    match (program, executable) {
        (true, true) => FileKind::Script,
        (true, false) => FileKind::Unstarted,
        _ => FileKind::Text,
    }
}

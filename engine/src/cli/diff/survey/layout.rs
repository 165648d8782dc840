//! What a path says about a file, by the conventions of Ansible projects.

use std::path::Path;

/// The owner of a file in `group_vars` or `host_vars`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner<'a> {
    Group(&'a str),
    Host(&'a str),
}

pub(super) fn owner(path: &Path) -> Option<Owner<'_>> {
    let mut names = names(path).skip_while(|name| !matches!(*name, "group_vars" | "host_vars"));
    let (directory, entry) = (names.next()?, names.next()?);
    // Elsewhere, `.md` may be the end of a host's name.
    let is_nested_document = names.next().is_some() && has_document_extension(path);
    if is_nested_document || entry.starts_with("README") {
        return None;
    }
    let stem = [".yml", ".yaml", ".json"].iter().find_map(|suffix| entry.strip_suffix(suffix));
    let name = stem.unwrap_or(entry);
    Some(if directory == "group_vars" { Owner::Group(name) } else { Owner::Host(name) })
}

pub(super) fn names(path: &Path) -> impl DoubleEndedIterator<Item = &str> {
    path.iter().filter_map(|name| name.to_str())
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

pub(super) fn is_below(path: &Path, directories: &[&str]) -> bool {
    names(parent(path)).any(|name| directories.contains(&name))
}

pub(super) fn extension(path: &Path) -> &str {
    path.extension().and_then(|extension| extension.to_str()).unwrap_or_default()
}

/// Returns true if the file is parsed as YAML, rather than copied or rendered.
pub(super) fn is_yaml(path: &Path) -> bool {
    let directory = names(parent(path)).rfind(|name| {
        matches!(
            *name,
            "files"
                | "templates"
                | "tasks"
                | "handlers"
                | "defaults"
                | "meta"
                | "playbooks"
                | "group_vars"
                | "host_vars"
        )
    });
    match directory {
        Some("files" | "templates") => false,
        Some("group_vars" | "host_vars") => true,
        _ => matches!(extension(path), "yml" | "yaml"),
    }
}

/// Returns true if a YAML mapping at this path defines variables.
pub(super) fn holds_variables(path: &Path) -> bool {
    is_yaml(path) && names(path).any(|name| name.contains("vars") || name == "defaults")
}

fn has_document_extension(path: &Path) -> bool {
    matches!(extension(path), "md" | "rst" | "adoc")
}

/// Returns true for documentation, tests of roles, and the settings of other tools.
pub(super) fn is_auxiliary(path: &Path) -> bool {
    let name = names(path).next_back().unwrap_or_default();
    let is_document = has_document_extension(path)
        || ["README", "LICENSE", "COPYING", "CHANGELOG", "CODEOWNERS"]
            .iter()
            .any(|start| name.starts_with(start));
    let is_tooling = names(path).any(|name| name.starts_with('.')) && name != ".gitmodules"
        || is_below(path, &["molecule"])
        || names(path).next() == Some("docs");
    (is_document || is_tooling) && !is_below(path, &["files", "templates"])
}

/// Returns true for a file such as `services/shop/.env`, which only its own name hides.
pub(super) fn is_nested_dotfile(path: &Path) -> bool {
    let mut names = names(path);
    names.next_back().is_some_and(|name| name.starts_with('.') && !name.starts_with(".git"))
        && !parent(path).as_os_str().is_empty()
        && !is_auxiliary(&path.with_file_name("file"))
}

/// Returns the directory of the role whose entry point or variables this file is.
pub(super) fn role_directory(path: &Path) -> Option<&Path> {
    let part = path.ancestors().skip(1).find(|directory| {
        ["tasks", "defaults", "meta", "handlers"].iter().any(|name| directory.ends_with(name))
    })?;
    let (role, is_main) = (parent(part), path.file_stem().is_some_and(|stem| stem == "main"));
    (is_yaml(path) && (is_below(role, &["roles"]) || is_main && !part.ends_with("handlers")))
        .then_some(role)
}

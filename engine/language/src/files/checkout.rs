//! Locates the project's checkout, so that a saved plan's references to project files are valid in
//! any clone.

use std::borrow::Cow;
use std::path::{Component, Path, PathBuf};
use std::sync::OnceLock;

/// Placeholder for the checkout directory in values that are only compared.
pub const CHECKOUT_PLACEHOLDER: &str = "<project>";

/// The initial working directory, set only if the program has since changed directory.
static INITIAL_DIR: OnceLock<PathBuf> = OnceLock::new();

/// Changes the working directory and remembers the original one, against which `resolve_cli_path`
/// resolves the user's paths. A failure is ignored.
pub fn change_directory(directory: &Path) {
    let initial_dir = std::env::current_dir().unwrap_or_default();
    // If this fails, a later error reports the missing files.
    if std::env::set_current_dir(directory).is_ok() {
        let _ = INITIAL_DIR.set(initial_dir);
    }
}

/// Resolves a path from the command line against the directory in which the program was started.
pub fn resolve_cli_path(path: &Path) -> PathBuf {
    INITIAL_DIR.get().map_or_else(|| path.to_path_buf(), |initial_dir| initial_dir.join(path))
}

/// Returns the root of the repository that contains a path.
pub fn repository_root(path: &Path) -> Option<&Path> {
    path.ancestors().find(|directory| {
        directory.join(".git").exists() || directory.join(super::project::NAME_FILE).is_file()
    })
}

/// Returns the root of the repository that contains the working directory, or else the working
/// directory itself.
pub fn root() -> PathBuf {
    let current_dir = std::env::current_dir().unwrap_or_default();
    repository_root(&current_dir).map_or_else(|| current_dir.clone(), Path::to_path_buf)
}

/// Makes a path inside this checkout relative to the working directory. Other paths stay absolute.
pub fn relative_path(path: &Path) -> PathBuf {
    if path.is_relative() {
        return path.strip_prefix(".").unwrap_or(path).to_path_buf();
    }
    let current_dir = std::env::current_dir().unwrap_or_default();
    let (root, is_normalised) =
        (root(), !path.components().any(|part| part == Component::ParentDir));
    // The path may reach the checkout through a symlink.
    let canonicalize = || path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    let path =
        if is_normalised && path.starts_with(&root) { path.to_path_buf() } else { canonicalize() };
    if let Ok(relative) = path.strip_prefix(&current_dir) {
        return if relative.as_os_str().is_empty() { ".".into() } else { relative.to_path_buf() };
    }
    match (path.strip_prefix(&root), current_dir.strip_prefix(&root)) {
        (Ok(relative), Ok(current_relative)) => current_relative
            .components()
            .map(|_| Component::ParentDir.as_os_str())
            .collect::<PathBuf>()
            .join(relative),
        _ => path,
    }
}

/// Replaces the directory path `from` with `to` throughout a string. Only whole paths match: `/src`
/// matches neither `/usr/src` nor `/src2`.
pub fn replace_directory_path<'t>(text: &'t str, from: &str, to: &str) -> Cow<'t, str> {
    if from.len() < 2 || from == to || !text.contains(from) {
        return Cow::Borrowed(text);
    }
    let is_name_char = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.');
    let (mut out, mut rest, mut last) = (String::with_capacity(text.len()), text, None);
    while let Some(offset) = rest.find(from) {
        let (before, after) = (&rest[..offset], &rest[offset + from.len()..]);
        let is_whole_path =
            !before.chars().next_back().or(last).is_some_and(|c| is_name_char(c) || c == '/')
                && !after.starts_with(is_name_char);
        out += before;
        out += if is_whole_path { to } else { from };
        last = from.chars().next_back();
        rest = after;
    }
    (out + rest).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_only_the_directory_itself() {
        let text = "cp /src/a /usr/src/b /src2 '/src' //src x=/src:/src/src /src.d";
        assert_eq!(
            replace_directory_path(text, "/src", "/b/1"),
            "cp /b/1/a /usr/src/b /src2 '/b/1' //src x=/b/1:/b/1/src /src.d"
        );
        assert_eq!(replace_directory_path("a/b", "/", "/x"), "a/b");
    }
}

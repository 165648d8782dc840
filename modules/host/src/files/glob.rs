//! Expands glob patterns against the host's files, as planned or as they are.

use crate::Host;
use protocol::outcome::ModuleError;
use protocol::wildcard;
use std::path::{Path, PathBuf};

/// Expands a glob pattern with `*`, `?` and `[…]` to the paths that exist.
pub fn expand_glob(host: &mut Host, pattern: &Path) -> Result<Vec<PathBuf>, ModuleError> {
    let has_wildcard = |name: &str| name.contains(['*', '?', '[']);
    if !has_wildcard(&pattern.to_string_lossy()) {
        return Ok(host
            .files()
            .stat(pattern)?
            .map(|_| pattern.to_path_buf())
            .into_iter()
            .collect());
    }
    let mut found = vec![PathBuf::from("/")];
    for part in pattern.components().skip(1) {
        let name = part.as_os_str();
        let part = name.to_string_lossy().into_owned();
        let mut next = Vec::new();
        for dir in found {
            if has_wildcard(&part) {
                let names = host.files().entry_names(&dir).ok().flatten().unwrap_or_default();
                next.extend(
                    names
                        .iter()
                        .filter(|name| wildcard::matches_path(&part, &name.to_string_lossy()))
                        .map(|name| dir.join(name)),
                );
            } else if host.files().stat(&dir.join(name))?.is_some() {
                next.push(dir.join(name));
            }
        }
        found = next;
    }
    Ok(found)
}

//! Reads all hosts from the `jsonfile` fact cache of any version of ansible-core.

use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::Source;
use protocol::value::{Map, Value};
use run::vars::FactCache;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::UNIX_EPOCH;

/// One host's entry in the cache.
pub(super) struct CachedFacts {
    pub(super) facts: Map,
    /// Seconds since 1970.
    pub(super) gathered_at_seconds: u64,
}

/// Returns the facts of each host, including expired facts. Warns about damaged files.
///
/// # Errors
/// Fails if the directory cannot be read, or has no facts.
pub(super) fn read(directory: &Path, prefix: &str) -> Result<BTreeMap<String, CachedFacts>> {
    let mut hosts: BTreeMap<String, CachedFacts> = BTreeMap::new();
    for entry in directory.read_dir().map_err(|e| file_read_error(directory, &e))? {
        let path = entry.map_err(|e| file_read_error(directory, &e))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let key = name.strip_prefix(prefix).filter(|key| !key.starts_with('.') && path.is_file());
        let Some(key) = key else { continue };
        match read_entry(&path, key) {
            // After an upgrade of Ansible, a host has a file in each format.
            Ok(Some((host, cached))) => {
                if hosts
                    .get(host)
                    .is_none_or(|other| other.gathered_at_seconds < cached.gathered_at_seconds)
                {
                    hosts.insert(host.to_owned(), cached);
                }
            }
            Ok(None) => tracing::debug!(?path, "skipping a cache entry without gathered facts"),
            Err(error) => super::warn(&error.note("the snapshot has no facts from this file")),
        }
    }
    if hosts.is_empty() {
        let error = Diagnostic::input(format!("`{}` has no cached facts", directory.display()));
        return Err(Box::new(
            error.hint("set `fact_caching = jsonfile`, and run `ansible all -m setup`"),
        ));
    }
    Ok(hosts)
}

/// Returns a file's host and facts, or `None` if it has other data, such as a cached inventory.
fn read_entry<'k>(path: &Path, key: &'k str) -> Result<Option<(&'k str, CachedFacts)>> {
    let bytes = std::fs::read(path).map_err(|e| file_read_error(path, &e))?;
    // A decoding error would quote the file, which may hold secrets.
    let source = Source::decode(path, bytes).ok();
    let Some((host, facts)) = source.and_then(|source| FactCache::parse_entry(key, source.text()))
    else {
        let summary = format!("`{}` is not an entry of a `jsonfile` fact cache", path.display());
        return Err(Box::new(Diagnostic::input(summary)));
    };
    if !facts.keys().filter_map(Value::as_str).any(|name| name.starts_with("ansible_")) {
        return Ok(None);
    }
    // The file's time is only a fallback, because copying the cache or caching a variable resets it.
    let epoch =
        facts.get("ansible_date_time").and_then(|time| time.get("epoch")?.as_str()?.parse().ok());
    let modified =
        path.metadata().and_then(|file| file.modified()).map_err(|e| file_read_error(path, &e))?;
    let gathered_at_seconds =
        epoch.unwrap_or_else(|| modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs());
    Ok(Some((host, CachedFacts { facts, gathered_at_seconds })))
}

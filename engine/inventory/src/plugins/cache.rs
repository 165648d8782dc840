//! Caches service responses between runs if `cache: true` is set, in files like Ansible's
//! `jsonfile` cache.

use crate::options::Options;
use language::diagnostic::{Diagnostic, Result};
use protocol::value::Value;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The cache file for a response.
struct CacheFile {
    file: PathBuf,
    /// How long the entry is valid, or `None` if it never expires.
    time_to_live: Option<Duration>,
}

/// Returns the cached response for this inventory file if it has not expired. Otherwise calls `ask`
/// and, if caching is on, stores the response.
pub(super) fn cached_or_fetch(
    plugin: &str,
    options: &Options<'_>,
    query_service: impl FnOnce() -> Result<Value>,
) -> Result<Value> {
    let Some(place) = cache_file(plugin, options)? else { return query_service() };
    if let Some(known) = place.read().filter(|_| !options.reading.fresh) {
        return Ok(known);
    }
    let answer = query_service()?;
    // Store the response unredacted: it is service data, and only the owner can read the file.
    let text = answer.revealed().to_json().to_string();
    place.write(&text).map_err(|e| {
        let error = Diagnostic::input(format!("cannot write the cache `{}`", place.file.display()))
            .note(e.to_string());
        Box::new(error.hint("set `cache_connection` to another directory, or disable `cache`"))
    })?;
    Ok(answer)
}

/// Returns the cache file and timeout for this inventory file, or `None` unless `cache` is on and
/// the cache plugin is `jsonfile`.
fn cache_file(plugin: &str, options: &Options<'_>) -> Result<Option<CacheFile>> {
    use protocol::arguments::FromValue;
    let text = |name: &str| {
        Ok::<_, Box<Diagnostic>>(
            options.setting(name)?.map(|value| value.to_string()).filter(|text| !text.is_empty()),
        )
    };
    let wanted =
        options.setting("cache")?.is_some_and(|value| bool::from_value(&value).unwrap_or(false));
    let kind = text("cache_plugin")?.unwrap_or_else(|| "memory".into());
    // Other cache plugins are not supported, so the service is queried every time.
    if !wanted || playbook::short_name(&kind) != "jsonfile" {
        return Ok(None);
    }
    let folder = text("cache_connection")?.ok_or_else(|| {
        let error = Diagnostic::input("the cache plugin `jsonfile` needs a folder")
            .at(options.file.place());
        Box::new(error.hint("set `cache_connection`"))
    })?;
    let seconds = text("cache_timeout")?.and_then(|text| text.parse().ok()).unwrap_or(3600);
    let prefix = text("cache_prefix")?.unwrap_or_else(|| "ansible_inventory_".into());
    // The key covers the file's path and text. It does not cover the extra variables and
    // environment that templates may read.
    let path = std::path::absolute(options.file.place().source.path()).unwrap_or_default();
    let asked = format!("{}\n{}", path.display(), options.file.place().source.text());
    let name = format!(
        "{prefix}{plugin}_engine_{}",
        &host::formats::digest::content(asked.as_bytes())[..16]
    );
    Ok(Some(CacheFile {
        file: options.environment.path(&folder).join(name),
        time_to_live: (seconds > 0).then(|| Duration::from_secs(seconds)),
    }))
}

impl CacheFile {
    /// Returns the cached response, or `None` if it is missing, expired or corrupt.
    fn read(&self) -> Option<Value> {
        let written = std::fs::metadata(&self.file).ok()?.modified().ok()?;
        if self
            .time_to_live
            .is_some_and(|time_to_live| written.elapsed().is_ok_and(|age| age > time_to_live))
        {
            return None;
        }
        // A corrupt entry is a cache miss.
        Value::parse_json(&std::fs::read_to_string(&self.file).ok()?).ok()
    }

    fn write(&self, text: &str) -> std::io::Result<()> {
        let folder = self.file.parent().unwrap_or(Path::new("."));
        std::fs::create_dir_all(folder)?;
        // The temporary file makes the write atomic and is readable only by its owner.
        let mut file = tempfile::NamedTempFile::new_in(folder)?;
        std::io::Write::write_all(&mut file, text.as_bytes())?;
        file.persist(&self.file)?;
        Ok(())
    }
}

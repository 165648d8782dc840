//! Caches service responses between runs if `cache: true` is set, in files like Ansible's
//! `jsonfile` cache.

use super::Plugin;
use crate::options::Options;
use formats::digest;
use language::diagnostic::{Diagnostic, Result};
use protocol::value::Value;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The format version of a cache entry.
const VERSION: i64 = 1;

/// The settings outside an inventory file that select an account, a project or an endpoint. They
/// are part of the cache key, so that one account's hosts are never returned for another.
pub(super) struct CacheKeyInputs {
    /// The prefixes of environment variables. The files that such variables name are included.
    pub(super) env_prefixes: &'static [&'static str],
    /// Returns the paths of configuration files, which need not exist.
    pub(super) files: fn(&Options<'_>) -> Result<Vec<PathBuf>>,
}

impl CacheKeyInputs {
    /// Returns the inputs of a plugin that reads only environment variables with these prefixes.
    pub(super) const fn from_env_prefixes(env_prefixes: &'static [&'static str]) -> CacheKeyInputs {
        CacheKeyInputs { env_prefixes, files: |_| Ok(Vec::new()) }
    }
}

/// The cache file for a response.
struct CacheFile {
    file: PathBuf,
    /// How long the entry is valid, or `None` if it never expires.
    time_to_live: Option<Duration>,
}

/// Returns the cached response for this inventory file if it has not expired. Otherwise queries the
/// service and, if caching is on, stores the response.
pub(super) fn cached_or_fetch(plugin: &Plugin, options: &Options<'_>) -> Result<Value> {
    let Some(cache) = cache_file(plugin, options)? else { return (plugin.query_service)(options) };
    if let Some(entry) = cache.read().filter(|_| !options.read_options.fresh)
        && entry.get("version").and_then(Value::as_int) == Some(VERSION)
        && let Some(response) = entry.get("response")
    {
        // Repeat the original warnings, because they still apply to the cached response.
        for warning in entry.get("warnings").and_then(Value::as_list).unwrap_or_default() {
            options.warn(warning.to_string());
        }
        return Ok(response.clone());
    }
    let response = (plugin.query_service)(options)?;
    // Store the response unredacted: it is service data, and only the owner can read the file.
    let entry = Value::map([
        ("version", Value::Int(VERSION)),
        ("warnings", Value::from(options.warnings())),
        ("response", response.reveal_deep()),
    ]);
    let text = entry.to_json_text();
    cache.write(&text).map_err(|e| {
        let error = Diagnostic::input(format!("cannot write the cache `{}`", cache.file.display()))
            .note(e.to_string());
        Box::new(error.hint("set `cache_connection` to another directory, or disable `cache`"))
    })?;
    Ok(response)
}

/// Returns the cache file and timeout for this inventory file, or `None` unless `cache` is on and
/// the cache plugin is `jsonfile`.
fn cache_file(plugin: &Plugin, options: &Options<'_>) -> Result<Option<CacheFile>> {
    let text = |name: &str| {
        Ok::<_, Box<Diagnostic>>(
            options
                .value_or_global(name)?
                .map(|value| value.to_string())
                .filter(|text| !text.is_empty()),
        )
    };
    let kind = text("cache_plugin")?.unwrap_or_else(|| "memory".into());
    if !options.flag("cache", false)? || playbook::short_name(&kind) == "memory" {
        return Ok(None);
    }
    if playbook::short_name(&kind) != "jsonfile" {
        options.warn(format!(
            "nothing is cached: `cache_plugin` is `{kind}`, but only `jsonfile` is supported"
        ));
        return Ok(None);
    }
    let directory = text("cache_connection")?.ok_or_else(|| {
        let error = Diagnostic::input("the cache plugin `jsonfile` needs a directory")
            .at(options.file.place());
        Box::new(error.hint("set `cache_connection`"))
    })?;
    let seconds: u64 = match text("cache_timeout")? {
        None => 3600,
        Some(configured) => configured.parse().map_err(|_| {
            options.invalid_option_error(
                "cache_timeout",
                "must be a number",
                &Value::str(&configured),
            )
        })?,
    };
    let prefix = options
        .value_or_global("cache_prefix")?
        .map_or_else(|| "ansible_inventory_".to_owned(), |value| value.to_string());
    let name = format!(
        "{prefix}{}_engine_{}",
        plugin.name,
        &cache_key(&plugin.cache_key_inputs, options)?[..16]
    );
    Ok(Some(CacheFile {
        file: options.environment.expand_path(&directory).join(name),
        time_to_live: (seconds > 0).then(|| Duration::from_secs(seconds)),
    }))
}

/// Returns a digest of everything that the response depends on: the inventory file, the variables
/// that its templates may read, and the environment variables and files in `inputs`.
fn cache_key(inputs: &CacheKeyInputs, options: &Options<'_>) -> Result<String> {
    let source = &options.file.place().source;
    let text: &str = source.text();
    let mut variables = options.environment.pairs();
    variables.sort();
    let mut files = (inputs.files)(options)?;
    files.push(source.path().to_path_buf());
    let mut parts = vec![text.to_owned()];
    // A name is a whole word, so that the variable `_` does not match every file.
    let is_mentioned = |name: &str| {
        text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name)
    };
    for (name, value) in variables {
        if is_mentioned(&name) || inputs.env_prefixes.iter().any(|prefix| name.starts_with(prefix))
        {
            files.extend(std::env::split_paths(&value).filter(|path| path.is_file()));
            parts.push(format!("{name}={value}"));
        }
    }
    for (name, value) in options.read_options.extra.iter().filter(|_| text.contains("{{")) {
        parts.push(format!("{name}={}", value.reveal_deep()));
    }
    for path in files.iter().filter_map(|path| path.canonicalize().ok()) {
        // For a directory or an unreadable file, only the path is hashed.
        let content =
            if path.is_file() { std::fs::read(&path).unwrap_or_default() } else { Vec::new() };
        parts.push(format!("{} {}", path.display(), digest::content_hash(&content)));
    }
    Ok(digest::content_hash(parts.join("\0").as_bytes()))
}

impl CacheFile {
    /// Returns the cached response, or `None` if it is missing, expired or corrupt.
    fn read(&self) -> Option<Value> {
        let modified = std::fs::metadata(&self.file).ok()?.modified().ok()?;
        if self
            .time_to_live
            .is_some_and(|time_to_live| modified.elapsed().is_ok_and(|age| age > time_to_live))
        {
            return None;
        }
        // A corrupt entry is a cache miss.
        Value::parse_json(&std::fs::read_to_string(&self.file).ok()?).ok()
    }

    fn write(&self, text: &str) -> std::io::Result<()> {
        let directory = self.file.parent().unwrap_or(Path::new("."));
        std::fs::create_dir_all(directory)?;
        // The temporary file makes the write atomic and is readable only by its owner.
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        std::io::Write::write_all(&mut file, text.as_bytes())?;
        file.persist(&self.file)?;
        Ok(())
    }
}

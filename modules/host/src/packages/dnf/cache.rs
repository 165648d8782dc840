//! Locates dnf's cache, and lets a plan use it without writing to it.

use protocol::outcome::ModuleError;
use std::path::Path;

/// Creates a private cache in `directory` with symlinks to dnf's own, and returns the options that
/// make dnf use it and write only there.
pub(crate) fn private_dnf_cache(directory: &Path) -> Result<[String; 2], ModuleError> {
    let cache = directory.join("cache");
    let link = |entry: std::fs::DirEntry| {
        std::os::unix::fs::symlink(entry.path(), cache.join(entry.file_name()))
    };
    let is_package_list = |entry: &std::fs::DirEntry| {
        entry.path().extension().is_none_or(|extension| extension != "json")
    };
    let linked = std::fs::create_dir(&cache).and_then(|()| {
        std::fs::read_dir(dnf_cache_dir())
            .map_or(Ok(()), |found| found.flatten().filter(is_package_list).try_for_each(link))
    });
    linked.map_err(|e| ModuleError::failed(format!("cannot prepare {}: {e}", cache.display())))?;
    Ok([
        format!("--setopt=cachedir={}", cache.display()),
        format!("--setopt=logdir={}", directory.display()),
    ])
}

/// Returns the cache directory of the installed version of dnf.
pub(crate) fn dnf_cache_dir() -> &'static Path {
    Path::new(if is_dnf5() { "/var/cache/libdnf5" } else { "/var/cache/dnf" })
}

/// Returns true if `dnf` is dnf 5.
pub(crate) fn is_dnf5() -> bool {
    let program = std::fs::canonicalize("/usr/bin/dnf").unwrap_or_default();
    program.file_name().is_some_and(|name| name == "dnf5")
}

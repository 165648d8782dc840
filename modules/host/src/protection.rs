//! Decides whether a change would destroy a protected resource of this host.

use protocol::change::Change;
use protocol::outcome::Failure;
use protocol::protection::{
    Destruction, Protection, REFUSED_BY_RULE_KEY, is_path_kind, pattern_path, removed_home,
};
use std::path::Path;

/// Returns the failure with which a change is refused, or `None` if the change is allowed.
pub(crate) fn protection_failure(protection: &Protection, change: &Change) -> Option<Failure> {
    let destruction = Destruction::of_change(change).filter(|_| !protection.is_empty())?;
    let (verb, Change { kind, name, .. }) = (destruction.verb(), change);
    let rule = if protection.forbids(destruction) {
        format!("`--fail-on {verb}` forbids it")
    } else {
        let home = || protecting_pattern(protection, "directory", removed_home(change)?);
        format!(
            "`engine_protect` lists `{}`",
            protecting_pattern(protection, kind, name).or_else(home)?
        )
    };
    Some(
        Failure::new(format!("refused to {verb} {kind} {name}: {rule}"))
            .with(REFUSED_BY_RULE_KEY, true),
    )
}

/// Returns the pattern that protects a resource. Paths are also compared with their symlinks
/// resolved, since the task and the pattern may reach one directory by different names.
fn protecting_pattern<'a>(protection: &'a Protection, kind: &str, name: &str) -> Option<&'a str> {
    let as_written = protection.pattern_for(kind, name);
    if as_written.is_some() || !is_path_kind(kind) {
        return as_written;
    }
    // Removing a symlink does not affect its target, so the last name is not resolved.
    let path = std::path::absolute(name).ok()?;
    let path = Path::new(&resolve_existing_prefix(path.parent()?)).join(path.file_name()?);
    let protects = |pattern: &&str| {
        pattern_path(pattern).is_some_and(|protected| {
            let mut resolved_protection = Protection::default();
            resolved_protection.patterns.push(format!("directory {protected}"));
            resolved_protection
                .patterns
                .push(format!("directory {}", resolve_existing_prefix(Path::new(protected))));
            resolved_protection.pattern_for(kind, &path.to_string_lossy()).is_some()
        })
    };
    protection.patterns.iter().map(String::as_str).find(protects)
}

/// Resolves the symlinks in the longest prefix of a path that exists.
fn resolve_existing_prefix(path: &Path) -> String {
    let real = path
        .ancestors()
        .find_map(|prefix| Some(prefix.canonicalize().ok()?.join(path.strip_prefix(prefix).ok()?)));
    real.as_deref().unwrap_or(path).to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;
    use protocol::kind::Kind;
    use protocol::value::Value;

    #[test]
    fn a_protected_directory_is_recognised_under_other_names() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().display().to_string();
        std::fs::create_dir_all(format!("{root}/real/data")).unwrap();
        std::os::unix::fs::symlink("real", format!("{root}/alias")).unwrap();
        let is_refused = |protected: &str, change: Change| {
            let mut protection = Protection::default();
            protection.patterns.push(format!("directory {root}/{protected}"));
            protection_failure(&protection, &change).is_some()
        };
        let removal =
            |kind, path: &str| Change::new(Action::Delete, kind, format!("{root}/{path}"));
        assert!(is_refused("real/data", removal("directory", "alias/data")));
        assert!(is_refused("alias/data", removal("directory", "real")));
        assert!(is_refused("alias/d*", removal("file", "real/data/x")));
        assert!(!is_refused("real/data", removal("link", "alias")));
        assert!(!is_refused("real/data", removal("directory", "alias/other")));
        let user = Change::new(Action::Delete, Kind::User, "ann");
        assert!(!is_refused("real/data", user.clone()));
        assert!(is_refused("real/data", user.field("home", format!("{root}/real"), Value::Null)));
    }
}

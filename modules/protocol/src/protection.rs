//! Destructive changes, and the rules that protect resources from them.

use crate::change::{Action, Change};
use crate::kind;
use crate::kind::Kind;
use crate::value::Value;
use crate::wildcard::matches;
use serde::{Deserialize, Serialize};
use std::path::{Component, Path};

/// The attribute with the number of files in a directory that a plan removes. It is only
/// information, because the apply may add files itself.
pub const FILE_COUNT_FIELD: &str = kind::FILE_COUNT_FIELD;
/// Replaces [`FILE_COUNT_FIELD`] if not all files could be counted.
pub const MIN_FILE_COUNT_FIELD: &str = kind::MIN_FILE_COUNT_FIELD;

/// The return value that marks a failure as a refusal to destroy a protected resource.
pub const REFUSED_BY_RULE_KEY: &str = "refused_by_rule";

/// How a change destroys its resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Destruction {
    /// The resource is removed.
    Removal,
    /// The resource is removed, and a new one is created in its place.
    Replacement,
}

impl Destruction {
    /// Classifies a change, given the name, old value and new value of each changed attribute.
    /// Returns `None` if the resource survives the change.
    pub fn of<'a>(
        action: Action,
        kind: &str,
        fields: impl IntoIterator<Item = (&'a str, &'a Value, &'a Value)>,
    ) -> Option<Destruction> {
        let kind = Kind::of(kind);
        let destruction = |(name, before, after): (&str, &Value, &Value)| {
            if kind.is_removed_by(name, after) {
                return Some(Destruction::Removal);
            }
            kind.is_replaced_by(name, before, after).then_some(Destruction::Replacement)
        };
        match action {
            Action::Delete => Some(Destruction::Removal),
            Action::Update => fields.into_iter().find_map(destruction),
            Action::Create | Action::Run => None,
        }
    }

    /// Classifies a change. Returns `None` if the resource survives it.
    pub fn of_change(change: &Change) -> Option<Destruction> {
        let fields = change.fields.iter().map(|f| (f.name.as_str(), &f.before, &f.after));
        Destruction::of(change.action, &change.kind, fields)
    }

    /// Returns `remove` or `replace`.
    pub fn verb(self) -> &'static str {
        match self {
            Destruction::Removal => "remove",
            Destruction::Replacement => "replace",
        }
    }
}

/// Returns true for the resource kinds `file`, `directory` and `link`.
pub fn is_path_kind(kind: &str) -> bool {
    Kind::of(kind).is_path()
}

/// Returns the home directory that a change removes together with its user.
pub fn removed_home(change: &Change) -> Option<&str> {
    if change.action != Action::Delete || change.kind.get() != Kind::User {
        return None;
    }
    change.fields.iter().find(|field| field.name == "home")?.before.as_str()
}

/// What a run must not destroy on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Protection {
    /// The protected resources, each as `KIND NAME` with shell wildcards.
    pub patterns: Vec<String>,
    /// True if nothing at all may be removed.
    pub forbids_removals: bool,
    /// True if nothing at all may be replaced.
    pub forbids_replacements: bool,
}

impl Protection {
    /// Returns true if every change is allowed.
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty() && !self.forbids_removals && !self.forbids_replacements
    }

    /// Returns true if no resource may be destroyed in this way.
    pub fn forbids(&self, destruction: Destruction) -> bool {
        match destruction {
            Destruction::Removal => self.forbids_removals,
            Destruction::Replacement => self.forbids_replacements,
        }
    }

    /// Returns the first pattern that protects a resource. A pattern with a path also protects
    /// everything below that path, and the directories, links and mounts above it. A pattern for a
    /// unit also protects the unit's file.
    pub fn pattern_for(&self, kind: &str, name: &str) -> Option<&str> {
        let resource = format!("{kind} {name}");
        let has_path = is_path_kind(kind) || Kind::of(kind) == Kind::Mount;
        let unit = unit_of_file(kind, name).map(|unit| format!("{} {unit}", Kind::Unit.name()));
        let protects = |pattern: &&str| {
            // The first comparison is for names that contain wildcard characters.
            *pattern == resource
                || matches(pattern, &resource)
                || has_path && pattern_path(pattern).is_some_and(|path| overlaps(path, kind, name))
                || unit.as_ref().is_some_and(|unit| matches(pattern, unit))
        };
        self.patterns.iter().map(String::as_str).find(protects)
    }
}

/// Returns the unit that a file in one of systemd's directories defines.
fn unit_of_file<'n>(kind: &str, path: &'n str) -> Option<&'n str> {
    let (directory, name) = path.rsplit_once('/').filter(|_| Kind::of(kind) == Kind::File)?;
    (directory.ends_with("/systemd/system") || directory.ends_with("/systemd/user")).then_some(name)
}

/// Returns the absolute path in a pattern. The kind is ignored, so that `file /srv/data` also
/// protects a directory.
pub fn pattern_path(pattern: &str) -> Option<&str> {
    pattern.find(" /").map(|at| &pattern[at + 1..])
}

/// Returns true if removing the entry at `path` removes or cuts off something that is at or below
/// the path `pattern`.
fn overlaps(pattern: &str, kind: &str, path: &str) -> bool {
    let (wanted, found) = (components(pattern), components(path));
    path.starts_with('/')
        && (Kind::of(kind) != Kind::File || found.len() >= wanted.len())
        && wanted
            .iter()
            .zip(&found)
            .all(|(pattern, name)| pattern == name || matches(pattern, name))
}

/// Splits a path into its names, resolving `.` and `..`.
fn components(path: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for component in Path::new(path).components() {
        match component {
            Component::Normal(name) => names.extend(name.to_str()),
            Component::ParentDir => names.truncate(names.len().saturating_sub(1)),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_protect_resources_and_the_paths_around_them() {
        for (pattern, kind, name, is_protected) in [
            ("user postgres", "user", "postgres", true),
            ("user postgres", "group", "postgres", false),
            ("logical volume vg0/*", "logical volume", "vg0/data", true),
            ("file system /dev/sdb1", "file system", "/dev/sdb1", true),
            ("* shop", "database", "shop", true),
            ("directory /srv/data", "directory", "/srv/data/", true),
            ("directory /srv/data/", "directory", "/srv/x/..//data", true),
            ("file /srv/data", "directory", "/srv/data", true),
            ("directory /srv/data", "file", "/srv/data/a/b", true),
            ("directory /srv/data", "directory", "/srv", true),
            ("directory /srv/data", "link", "/srv", true),
            ("directory /srv/data", "directory", "/srv/data2", false),
            ("directory /srv/*/data", "directory", "/srv/shop", true),
            ("directory /srv/*/data", "file", "/srv/notes", false),
            ("directory /srv/*/data", "directory", "/srv/shop/cache", false),
            ("directory /srv/[a]", "file", "/srv/[a]/x", true),
            ("directory /srv/data", "mount", "/srv/data", true),
            ("directory /srv/data", "mount", "/srv", true),
            ("directory /srv/data", "mount", "/srv/cache", false),
            ("unit app.service", "file", "/etc/systemd/system/app.service", true),
            ("unit *", "file", "/home/ann/.config/systemd/user/a.timer", true),
            ("unit *", "file", "/srv/app.service", false),
        ] {
            let protection = Protection { patterns: vec![pattern.into()], ..Protection::default() };
            assert_eq!(
                protection.pattern_for(kind, name).is_some(),
                is_protected,
                "{pattern} against {kind} {name}"
            );
        }
    }

    #[test]
    fn unmounting_is_a_removal() {
        let mount =
            |after| Change::new(Action::Update, Kind::Mount, "/x").field("state", "mounted", after);
        assert_eq!(Destruction::of_change(&mount("unmounted")), Some(Destruction::Removal));
        assert_eq!(Destruction::of_change(&mount("remounted")), None);
    }

    #[test]
    fn recreating_a_resource_is_a_replacement() {
        let update = |kind| Change::new(Action::Update, kind, "x");
        for change in [
            update("volume").field("recreated", false, true),
            update("file system").field("type", "ext4", "xfs"),
            update("link").field("state", "file", "link"),
            update("podman pod").field("state", "running", "recreated"),
            update("podman container").field("image", "a", "b"),
        ] {
            assert_eq!(Destruction::of_change(&change), Some(Destruction::Replacement));
        }
        for change in [
            update("file").field("content", "a", "b"),
            update("link").field("target", "a", "b"),
            update("podman container").field("state", "stopped", "running"),
            Change::new(Action::Create, Kind::FileSystem, "x").field("type", Value::Null, "xfs"),
        ] {
            assert_eq!(Destruction::of_change(&change), None, "{change:?}");
        }
    }
}

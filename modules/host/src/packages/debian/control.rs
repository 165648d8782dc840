//! The relationships that a package version declares. See deb-control(5) and chapter 7 of the
//! Debian Policy.

use protocol::model::version::compare_debian_versions;
use std::cmp::Ordering;

/// The sections of metapackages (`APT::Never-MarkAuto-Sections`, as set by Debian and Ubuntu).
const METAPACKAGE_SECTIONS: [&str; 2] = ["metapackages", "tasks"];

/// A reference to a package, such as `libc6 (>= 2.34)`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Relation {
    pub(super) name: String,
    /// The version constraint, if any: an operator and a version.
    pub(super) constraint: Option<(String, String)>,
}

/// A dependency with its alternatives, in order of preference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Dependency {
    pub(super) alternatives: Vec<Relation>,
    /// True if it is only a recommendation.
    pub(super) recommended: bool,
}

/// One version of a package.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct PackageMetadata {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) dependencies: Vec<Dependency>,
    pub(super) provides: Vec<Relation>,
    /// Its `Conflicts` and `Breaks` relations.
    conflicts: Vec<Relation>,
    /// The name and the version of its source package.
    pub(super) source: (String, String),
    /// True if it is a metapackage.
    pub(super) is_metapackage: bool,
}

/// Returns the value of a paragraph's field, with its lines joined; empty if there is none.
pub(super) fn control_field(paragraph: &str, name: &str) -> String {
    let mut lines = paragraph.lines();
    let first = lines
        .find_map(|line| line.split_once(':').filter(|(key, _)| key.eq_ignore_ascii_case(name)));
    let folded = lines.take_while(|line| line.starts_with([' ', '\t']));
    first.map(|(_, value)| value).into_iter().chain(folded).collect::<String>().trim().to_owned()
}

impl Relation {
    /// Parses `python3:any (>= 3.9)`, dropping the architecture.
    fn parse(text: &str) -> Relation {
        let (name, bound) = text
            .split_once('(')
            .map_or((text, None), |(name, rest)| (name, rest.split(')').next()));
        let constraint = bound.map(str::trim).map(|bound| {
            let version = bound.trim_start_matches(['<', '=', '>']);
            (bound[..bound.len() - version.len()].to_owned(), version.trim().to_owned())
        });
        Relation { name: name.trim().split(':').next().unwrap_or_default().to_owned(), constraint }
    }

    /// Returns true if this version of the named package satisfies the constraint.
    pub(super) fn accepts(&self, version: &str) -> bool {
        let Some((operator, bound)) = &self.constraint else { return true };
        // `<` and `>` are obsolete spellings of `<=` and `>=`.
        match compare_debian_versions(version, bound) {
            Ordering::Less => operator.starts_with('<'),
            Ordering::Equal => !matches!(operator.as_str(), "<<" | ">>"),
            Ordering::Greater => operator.starts_with('>'),
        }
    }
}

impl PackageMetadata {
    /// Creates an entry with only a name and a version.
    pub(super) fn without_relations(name: &str, version: &str) -> PackageMetadata {
        PackageMetadata {
            name: name.into(),
            version: version.into(),
            source: (name.into(), version.into()),
            ..PackageMetadata::default()
        }
    }

    /// Parses one paragraph of `apt-cache show`.
    pub(super) fn parse(paragraph: &str) -> PackageMetadata {
        let field = |name: &str| control_field(paragraph, name);
        let entries = |name: &str| {
            field(name)
                .split(',')
                .filter(|entry| !entry.trim().is_empty())
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        let relations = |name: &str| {
            entries(name).iter().map(|entry| Relation::parse(entry)).collect::<Vec<_>>()
        };
        let mut control = PackageMetadata::without_relations(&field("Package"), &field("Version"));
        for (kind, recommended) in
            [("Pre-Depends", false), ("Depends", false), ("Recommends", true)]
        {
            let to_dependency = |entry: &String| Dependency {
                alternatives: entry.split('|').map(Relation::parse).collect(),
                recommended,
            };
            control.dependencies.extend(entries(kind).iter().map(to_dependency));
        }
        control.provides = relations("Provides");
        control.conflicts = [relations("Conflicts"), relations("Breaks")].concat();
        if let Some(Relation { name, constraint }) = relations("Source").pop() {
            control.source =
                (name, constraint.map_or_else(|| control.version.clone(), |(_, version)| version));
        }
        control.is_metapackage =
            METAPACKAGE_SECTIONS.contains(&field("Section").rsplit('/').next().unwrap_or_default());
        control
    }

    /// Returns true if this package is, or provides, the one that `relation` names. Only a
    /// versioned `Provides` can satisfy a version constraint.
    pub(super) fn satisfies(&self, relation: &Relation) -> bool {
        let version_matches = |provided: &Relation| {
            provided
                .constraint
                .as_ref()
                .map_or(relation.constraint.is_none(), |(_, version)| relation.accepts(version))
        };
        (self.name == relation.name && relation.accepts(&self.version))
            || self
                .provides
                .iter()
                .any(|provided| provided.name == relation.name && version_matches(provided))
    }

    /// Returns true if the two packages cannot be installed together.
    pub(super) fn conflicts_with(&self, other: &PackageMetadata) -> bool {
        let excludes = |first: &PackageMetadata, second: &PackageMetadata| {
            first.conflicts.iter().any(|relation| second.satisfies(relation))
        };
        self.name != other.name && (excludes(self, other) || excludes(other, self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_constraints_follow_debian_policy() {
        for (text, accepted) in [
            ("a", [true, true, true]),
            ("a (<< 2)", [true, false, false]),
            ("a (<= 2)", [true, true, false]),
            ("a (= 2)", [false, true, false]),
            ("a:any (>= 2)", [false, true, true]),
            (" a(>>2) ", [false, false, true]),
            ("a (< 2)", [true, true, false]),
        ] {
            let relation = Relation::parse(text);
            assert_eq!(
                (
                    relation.name.as_str(),
                    ["2~rc1", "2", "1:1"].map(|version| relation.accepts(version))
                ),
                ("a", accepted),
                "{text}"
            );
        }
    }

    #[test]
    fn package_satisfies_its_name_and_provides() {
        let post = PackageMetadata::parse(
            "Package: post\nSource: mail (3)\nVersion: 3+b1\nprovides: mta,\n api (= 7)\nConflicts: mta\nSection: universe/metapackages\n",
        );
        let met =
            ["post", "post (>> 3)", "post (<< 3)", "mta", "mta (>= 1)", "api (>= 7)", "api (>> 7)"];
        assert_eq!(
            met.map(|text| post.satisfies(&Relation::parse(text))),
            [true, true, false, true, false, true, false]
        );
        assert_eq!((&post.source, post.is_metapackage), (&("mail".into(), "3".into()), true));
        let other = PackageMetadata::parse("Package: other\nVersion: 1\nProvides: mta\n");
        assert!(post.conflicts_with(&other) && other.conflicts_with(&post));
        assert!(
            !post.conflicts_with(&post)
                && !post.conflicts_with(&PackageMetadata::without_relations("tool", "1"))
        );
    }
}

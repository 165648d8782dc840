//! Planned actions whose effects are not fully known, and what each may create. Only those objects
//! are unknown to later tasks.

use super::package_contents::ObservedPackage;
use super::path_serialization;
use super::{FileLists, MatchStrength, PackageName, ProvidingPackage, files_of_archive};
use serde::{Deserialize, Serialize};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Stands in messages for a package that the plan cannot name.
pub(crate) const ANY_PACKAGE: &str = "an earlier package";

/// A planned action that may create more than the plan shows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct PossibleCreator {
    /// A noun phrase for messages, such as `the package nginx`.
    pub(crate) description: String,
    /// What the action may create.
    pub(crate) effects: PossibleEffects,
}

/// What an action with partly unknown effects may create.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum PossibleEffects {
    /// Anything at all, as for an arbitrary command.
    Anything,
    /// Whatever installing this package creates.
    Package(Package),
    /// The files that a service creates when it starts. Existence checks still report them as
    /// missing, but a task that would fail without them may succeed.
    Started,
    /// A user or group with this name, and paths named after it, such as a home directory or
    /// mailbox.
    Account(String),
    /// Only objects that are not files, units, accounts or programs.
    Other,
    /// Only these paths, their descendants and their parent directories.
    Paths(#[serde(with = "path_serialization::set")] BTreeSet<PathBuf>),
    /// Only this path and its descendants.
    Within(#[serde(with = "path_serialization")] PathBuf),
}

/// A package that a plan would newly install.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Package {
    name: PackageName,
    /// True if the package may not follow a distribution's packaging rules.
    pub(super) is_third_party: bool,
    /// The package file, if the host has it cached.
    archive: Option<PathBuf>,
    /// The package manager's file lists for the package and everything installed with it.
    file_lists: Option<FileLists>,
    /// The package's paths on other hosts of the run.
    #[serde(default, with = "path_serialization::set")]
    paths_on_other_hosts: BTreeSet<PathBuf>,
    /// The package's paths outside `/usr`, or an empty set if unknown. Loaded lazily, because that
    /// takes longer than planning the package.
    #[serde(skip)]
    files: OnceLock<BTreeSet<PathBuf>>,
    /// Set if the plan may read the package's archive.
    #[serde(default)]
    pub(super) observed: Option<ObservedPackage>,
    /// True while a task is planned that would otherwise fail.
    #[serde(skip)]
    pub(super) may_have_any_path: bool,
}

impl Package {
    /// Describes a package to be installed. `is_third_party` means that it may not follow a
    /// distribution's packaging rules. `archive` is its cached package file, if any.
    pub(crate) fn new(name: &str, is_third_party: bool, archive: Option<PathBuf>) -> Package {
        Package {
            name: PackageName::of(name),
            is_third_party,
            archive,
            file_lists: None,
            paths_on_other_hosts: BTreeSet::new(),
            files: OnceLock::new(),
            observed: None,
            may_have_any_path: false,
        }
    }

    /// Returns the package with the paths that it is known to contain on other hosts of the run.
    pub(crate) fn with_known_paths(self, paths_on_other_hosts: BTreeSet<PathBuf>) -> Package {
        Package { paths_on_other_hosts, ..self }
    }

    /// Returns the package with the package manager's file lists as a source of its paths.
    pub(crate) fn with_file_lists(self, file_lists: Option<FileLists>) -> Package {
        Package { file_lists, ..self }
    }

    /// Returns the package's paths, read once from its archive, else from the manager's file lists,
    /// else from other hosts. Empty if unknown.
    fn files(&self) -> &BTreeSet<PathBuf> {
        self.files.get_or_init(|| match (&self.archive, &self.file_lists) {
            (Some(archive), _) => files_of_archive(archive, self.is_third_party),
            (None, Some(lists)) => lists.read(),
            (None, None) => self.paths_on_other_hosts.clone(),
        })
    }

    /// Returns how likely the package is to create the queried object, or `None` if it does not
    /// create it.
    pub(crate) fn creation_likelihood(&self, query: &CreatorQuery<'_>) -> Option<MatchStrength> {
        // Match by name first: maintainer scripts may create files that the package does not list.
        let name_match = query.providing_package().match_strength(&self.name);
        if let Some(likelihood) = self.observed_likelihood(query.object, name_match) {
            return likelihood;
        }
        if name_match.is_some() {
            return name_match;
        }
        // Distribution packages never use certain locations.
        let may_contain =
            self.is_third_party || *query.providing_package() != ProvidingPackage::None;
        let is_listed =
            || matches!(query.object, HostObject::Path(path) if self.files().contains(path));
        if may_contain && is_listed() {
            return Some(MatchStrength::Listed);
        }
        (may_contain && self.may_have_any_path || self.is_third_party && self.files().is_empty())
            .then_some(MatchStrength::Possible)
    }
}

/// An object that a host lacks now, but may have at a later point in the plan.
#[derive(Debug, Clone, Copy)]
pub enum HostObject<'a> {
    /// A file, directory or link, by resolved path.
    Path(&'a Path),
    /// A systemd unit or a service of another init system, by name.
    Unit(&'a str),
    /// A user, by name.
    User(&'a str),
    /// A group, by name.
    Group(&'a str),
    /// A program on the search path, by name.
    Program(&'a str),
    /// Anything else, such as a database, a container, a device or a server's response.
    Other,
}

/// A query for whether an action may create an object, reused across many actions.
pub(crate) struct CreatorQuery<'a> {
    object: HostObject<'a>,
    /// Computed once, because a plan with hundreds of packages may query thousands of files.
    providing_package_cache: OnceCell<ProvidingPackage>,
}

impl<'a> CreatorQuery<'a> {
    /// Creates the query for which planned actions may create `object`.
    pub(crate) fn of(object: HostObject<'a>) -> CreatorQuery<'a> {
        CreatorQuery { object, providing_package_cache: OnceCell::new() }
    }

    /// Returns which packages may create the object, computed once.
    fn providing_package(&self) -> &ProvidingPackage {
        self.providing_package_cache.get_or_init(|| ProvidingPackage::of(self.object))
    }
}

impl PossibleEffects {
    /// Returns true if these effects may create the queried object.
    pub(crate) fn may_create(&self, query: &CreatorQuery<'_>) -> bool {
        match self {
            PossibleEffects::Anything => true,
            PossibleEffects::Package(package) => package.creation_likelihood(query).is_some(),
            PossibleEffects::Started => false,
            PossibleEffects::Account(name) => match query.object {
                HostObject::User(other) | HostObject::Group(other) => name == other,
                HostObject::Path(path) => path.iter().any(|part| part == name.as_str()),
                HostObject::Unit(_) | HostObject::Program(_) | HostObject::Other => false,
            },
            PossibleEffects::Other => matches!(query.object, HostObject::Other),
            PossibleEffects::Paths(paths) => match query.object {
                HostObject::Path(path) => paths
                    .iter()
                    .any(|created| path.starts_with(created) || created.starts_with(path)),
                HostObject::Program(name) => {
                    paths.iter().any(|created| created.file_name().is_some_and(|file| file == name))
                }
                HostObject::Unit(name) => {
                    paths.iter().any(|created| is_unit_file_of(created, name))
                }
                HostObject::User(_) | HostObject::Group(_) | HostObject::Other => false,
            },
            PossibleEffects::Within(root) => match query.object {
                HostObject::Path(path) => path.starts_with(root),
                HostObject::Program(name) => root.file_name().is_some_and(|file| file == name),
                HostObject::Unit(name) => is_unit_file_of(root, name),
                HostObject::User(_) | HostObject::Group(_) | HostObject::Other => false,
            },
        }
    }
}

/// Returns a noun phrase for the package that most likely provides the queried object. Without
/// evidence, it names only a single third-party package.
pub(crate) fn likeliest_package<'m>(
    creators: &'m [PossibleCreator],
    query: &CreatorQuery<'_>,
) -> Option<&'m str> {
    let (mut best, mut package_count): (Option<(MatchStrength, &str)>, usize) = (None, 0);
    let mut is_third_party = false;
    for creator in creators {
        let PossibleEffects::Package(package) = &creator.effects else { continue };
        package_count += 1;
        is_third_party = package.is_third_party;
        if let Some(match_strength) = package.creation_likelihood(query)
            && best.is_none_or(|(best_strength, _)| match_strength > best_strength)
        {
            best = Some((match_strength, &creator.description));
        }
    }
    best.map(|(strength, description)| match strength {
        MatchStrength::Possible if package_count > 1 || !is_third_party => ANY_PACKAGE,
        _ => description,
    })
}

/// Returns true if `file` is named like the unit's file or its template, ignoring the extension and
/// the instance.
pub(super) fn is_unit_file_of(file: &Path, unit: &str) -> bool {
    let stem = |name: &str| {
        name.split_once('.')
            .map_or(name, |(stem, _)| stem)
            .split('@')
            .next()
            .unwrap_or_default()
            .to_owned()
    };
    file.file_name().and_then(|name| name.to_str()).is_some_and(|name| stem(name) == stem(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_outputs_exclude_other_paths() {
        let makes = PossibleEffects::Paths(BTreeSet::from([
            "/opt/shop/bin/shop".into(),
            "/etc/systemd/system/shop@.service".into(),
        ]));
        let may = |object| makes.may_create(&CreatorQuery::of(object));
        assert!(
            may(HostObject::Path(Path::new("/opt/shop/bin/shop")))
                && may(HostObject::Path(Path::new("/opt/shop")))
        );
        assert!(may(HostObject::Program("shop")) && may(HostObject::Unit("shop@1.service")));
        assert!(
            !may(HostObject::Path(Path::new("/opt/shop/etc")))
                && !may(HostObject::Program("sh"))
                && !may(HostObject::Unit("web.service"))
        );
        assert!(!may(HostObject::User("shop")) && !may(HostObject::Other));
        assert!(PossibleEffects::Anything.may_create(&CreatorQuery::of(HostObject::User("shop"))));
        let within = PossibleEffects::Within("/opt/shop".into());
        let may =
            |path: &str| within.may_create(&CreatorQuery::of(HostObject::Path(Path::new(path))));
        assert!(may("/opt/shop/etc/x") && !may("/opt") && !may("/opt/shopping"));
    }

    #[test]
    fn package_file_list_overrides_name_heuristics() {
        let shop = HostObject::Path(Path::new("/srv/shop/settings"));
        let may = |homemade, files: &[&str]| {
            let files = OnceLock::from(files.iter().map(PathBuf::from).collect::<BTreeSet<_>>());
            PossibleEffects::Package(Package { files, ..Package::new("zstd", homemade, None) })
                .may_create(&CreatorQuery::of(shop))
        };
        assert!(!may(false, &[]) && may(false, &["/srv/shop/settings"]));
        assert!(may(true, &[]), "whoever made it may have put anything anywhere");
        assert!(!may(true, &["/etc/zstd"]));
    }
}

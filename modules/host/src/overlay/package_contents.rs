//! The files of the packages that a plan with `--observe` has read. They form a layer below the
//! real file system and the plan's own writes, and are visible only at paths that both lack.

use super::creators::{CreatorQuery, HostObject, Package, PossibleCreator, PossibleEffects};
use super::{AssumedAttributes, MatchStrength, Node, NodeKind, Overlay, path_serialization};
use crate::large_content::LargeContent;
use protocol::model::kind::Kind;
use protocol::value::Value;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// Locations for which archives are not consulted. Packages leave most of them to users, the kernel
/// or their own scripts, and hosts may be configured not to unpack documentation.
const UNPACKAGED_LOCATIONS: [&str; 16] = [
    "/dev",
    "/etc/systemd/system",
    "/home",
    "/media",
    "/mnt",
    "/proc",
    "/root",
    "/run",
    "/sys",
    "/tmp",
    "/usr/share/doc",
    "/usr/share/info",
    "/usr/share/locale",
    "/usr/share/man",
    "/var/lib/engine",
    "/var/tmp",
];

/// Returns true if the archives of planned packages may decide what is at a resolved path.
pub(crate) fn is_packaged_location(path: &Path) -> bool {
    !UNPACKAGED_LOCATIONS.iter().any(|location| path.starts_with(location))
}

/// The type and content of a path in a package.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum PackagedKind {
    /// A file, with its content if that was kept.
    File(Option<LargeContent>),
    Directory,
    Link(#[serde(with = "path_serialization")] PathBuf),
}

/// One path in a package. An ID is `None` if the host does not have that account yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct PackagedFile {
    pub(crate) kind: PackagedKind,
    pub(crate) mode: u32,
    pub(crate) uid: Option<u32>,
    pub(crate) gid: Option<u32>,
}

impl PackagedFile {
    /// Converts the path to an overlay node. `package` is a noun phrase for its package.
    pub(crate) fn to_node(&self, package: &str) -> Node {
        let (owner, group) = (self.uid.is_none(), self.gid.is_none());
        let assumed = || AssumedAttributes { by: package.to_owned(), mode: false, owner, group };
        Node {
            kind: match &self.kind {
                PackagedKind::File(content) => NodeKind::File(content.clone().unwrap_or_default()),
                PackagedKind::Directory => NodeKind::Directory,
                PackagedKind::Link(target) => NodeKind::Link(target.clone()),
            },
            mode: self.mode,
            uid: self.uid.unwrap_or_default(),
            gid: self.gid.unwrap_or_default(),
            times: (0.0, 0.0),
            flags: None,
            supposed: (owner || group).then(assumed),
        }
    }
}

/// What a package's archive contains.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct PackageContents {
    /// The files by resolved path, with all their parent directories.
    #[serde(with = "path_serialization::map")]
    pub(crate) files: BTreeMap<PathBuf, PackagedFile>,
    /// True if installing the package runs scripts of its own.
    pub(crate) has_scripts: bool,
    /// The size of the archive.
    pub(crate) archive_bytes: u64,
}

impl PackageContents {
    /// Returns true if the package has this path. `DIRECTORY/*` stands for any entry of a directory.
    fn lists(&self, path: &Path) -> bool {
        match path.parent().filter(|_| path.ends_with("*")) {
            Some(directory) => self.names_in(directory).next().is_some(),
            None => self.files.contains_key(path),
        }
    }

    fn names_in<'a>(&'a self, directory: &'a Path) -> impl Iterator<Item = OsString> {
        let below = self.files.range(directory.to_path_buf()..).map(|(path, _)| path);
        below
            .take_while(move |path| path.starts_with(directory))
            .filter(move |path| path.parent() == Some(directory))
            .filter_map(|path| path.file_name().map(OsString::from))
    }
}

/// The result of reading a package: unset until that is tried, and `None` if it failed. All copies
/// of an overlay share it, so restoring an earlier copy never repeats a download.
#[derive(Debug, Clone, Default)]
struct SharedContents(Arc<OnceLock<Option<PackageContents>>>);

impl Serialize for SharedContents {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.0.get().is_some(), self.0.get().and_then(Option::as_ref)).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SharedContents {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (was_tried, contents) = <(bool, Option<PackageContents>)>::deserialize(deserializer)?;
        Ok(SharedContents(Arc::new(if was_tried { contents.into() } else { OnceLock::new() })))
    }
}

/// A planned package that may be read.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ObservedPackage {
    /// The package's name as a resource.
    pub(crate) name: String,
    contents: SharedContents,
}

impl ObservedPackage {
    /// Stores the result of reading the package, unless it already has one.
    pub(crate) fn set_contents(&self, contents: Option<PackageContents>) {
        self.contents.0.get_or_init(|| contents);
    }

    /// Returns the contents, if the package has been read.
    pub(crate) fn contents(&self) -> Option<&PackageContents> {
        self.contents.0.get()?.as_ref()
    }

    /// Returns true if reading the package has not been tried.
    pub(crate) fn is_unread(&self) -> bool {
        self.contents.0.get().is_none()
    }
}

impl Package {
    /// Returns the package as one that may be read. `name` is its name as a resource.
    pub(crate) fn observed_as(mut self, name: &str) -> Package {
        let contents = SharedContents::default();
        self.observed = Some(ObservedPackage { name: name.to_owned(), contents });
        self
    }

    /// Returns how likely a package that has been read is to create a path, given how well their
    /// names match. The outer `None` means that the archive cannot answer.
    pub(super) fn observed_likelihood(
        &self,
        object: HostObject<'_>,
        name_match: Option<MatchStrength>,
    ) -> Option<Option<MatchStrength>> {
        let HostObject::Path(path) = object else { return None };
        let contents = self.observed.as_ref()?.contents()?;
        let listed = contents.lists(path).then_some(MatchStrength::Listed);
        let is_in_own_directory =
            path.parent().is_some_and(|at| contents.lists(at) && !at.exists());
        let scripted = name_match.max(is_in_own_directory.then_some(MatchStrength::Named));
        Some(listed.or(scripted.filter(|_| contents.has_scripts)))
    }
}

impl PossibleCreator {
    fn observed_package(&self) -> Option<&ObservedPackage> {
        match &self.effects {
            PossibleEffects::Package(package) => package.observed.as_ref(),
            _ => None,
        }
    }
}

impl Overlay {
    /// Returns true if a package is certain to be installed at this point of the plan: no later task
    /// removes it, and its own task is not conditional.
    fn is_installed(&self, package: &ObservedPackage) -> bool {
        self.state(Kind::Package.name(), &package.name)
            .is_some_and(|state| !matches!(state, Value::Null))
    }

    /// Returns the packages that may be read and are certain to be installed, in the plan's order.
    pub(crate) fn observed_packages(&self) -> impl Iterator<Item = &ObservedPackage> {
        let all = self.possible_creators.iter().filter_map(PossibleCreator::observed_package);
        all.filter(|package| self.is_installed(package))
    }

    /// Returns what the planned packages put at a resolved path, and a noun phrase for the package.
    pub(crate) fn packaged_file(&self, path: &Path) -> Option<(&PackagedFile, &str)> {
        self.possible_creators.iter().enumerate().rev().find_map(|(index, creator)| {
            let package = creator.observed_package()?;
            let file = package.contents()?.files.get(path)?;
            let is_visible = is_packaged_location(path)
                && index >= self.first_relevant_creator_index(path)
                && self.is_installed(package);
            is_visible.then_some((file, creator.description.as_str()))
        })
    }

    /// Returns the names of the entries that the planned packages put in a resolved directory.
    pub(crate) fn packaged_names_in(&self, directory: &Path) -> Vec<OsString> {
        let read = self.observed_packages().filter_map(ObservedPackage::contents);
        read.flat_map(|contents| contents.names_in(directory))
            .filter(|name| self.packaged_file(&directory.join(name)).is_some())
            .collect()
    }

    /// Returns true if only its name suggests that a planned package does not create a missing path.
    pub(crate) fn is_absence_a_guess(&self, path: &Path) -> bool {
        let is_in = |roots: &[&str]| roots.iter().any(|root| path.starts_with(root));
        let is_unread = |creator: &PossibleCreator| {
            matches!(creator.effects, PossibleEffects::Package(_))
                && creator.observed_package().and_then(ObservedPackage::contents).is_none()
        };
        let certain = path.ancestors().filter(|at| !self.presumed_empty.contains(*at));
        let first_index = certain.filter_map(|at| self.emptied_paths.get(at)).max();
        is_in(&["/etc", "/opt", "/run", "/srv", "/usr", "/var"])
            && !is_in(&["/usr/local", "/var/tmp"])
            && self
                .possible_creators
                .iter()
                .skip(first_index.copied().unwrap_or_default())
                .any(is_unread)
    }

    /// Returns true if a package that was not read may install and fill a directory that the host lacks.
    pub(crate) fn may_be_package_directory(&self, path: &Path) -> bool {
        ["/etc", "/var"].iter().any(|root| path.starts_with(root))
            && self.is_absence_a_guess(path)
            && !path.exists()
    }

    /// Sets whether any path in a system directory is expected from the packages that were not read.
    pub(crate) fn expect_any_path_from_packages(&mut self, is_expected: bool) {
        for creator in &mut self.possible_creators {
            if let PossibleEffects::Package(package) = &mut creator.effects {
                package.may_have_any_path = is_expected;
            }
        }
    }

    /// Returns true if a missing path was expected from packages, but none of their archives has it.
    pub(crate) fn is_missing_from_packages(&self, path: &Path) -> bool {
        let query = CreatorQuery::of(HostObject::Path(path));
        let mut creators = self
            .possible_creators
            .iter()
            .skip(self.first_relevant_creator_index(path))
            .filter(|creator| !matches!(creator.effects, PossibleEffects::Anything))
            .filter(|creator| creator.effects.may_create(&query))
            .peekable();
        let lacks_path = |creator: &PossibleCreator| {
            let contents = creator.observed_package().and_then(ObservedPackage::contents);
            contents.is_some_and(|contents| !contents.lists(path))
        };
        creators.peek().is_some() && creators.all(lacks_path)
    }
}

//! The files of the packages that a plan with `--observe` has read. They form a layer below the
//! real file system and the plan's own writes, and are visible only at paths that both lack.

use super::creators::Package;
use super::footprint::{Footprint, Step};
use super::{AssumedAttributes, Node, NodeKind, Overlay, path_serialization};
use crate::large_content::LargeContent;
use protocol::kind::Kind;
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
            assumed: (owner || group).then(assumed),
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
    pub(super) fn lists(&self, path: &Path) -> bool {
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

    /// Returns the contents, if the plan has read the package.
    pub(super) fn contents(&self) -> Option<&PackageContents> {
        self.observed.as_ref()?.contents()
    }
}

impl Step {
    fn observed_package(&self) -> Option<&ObservedPackage> {
        match &self.footprint {
            Footprint::Package(package) => package.observed.as_ref(),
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
        let all = self.steps.packages().filter_map(|(_, step)| step.observed_package());
        all.filter(|package| self.is_installed(package))
    }

    /// Returns what the planned packages put at a resolved path, and a noun phrase for the package.
    pub(crate) fn packaged_file(&self, path: &Path) -> Option<(&PackagedFile, &str)> {
        self.steps.packages().rev().find_map(|(index, step)| {
            let package = step.observed_package()?;
            let file = package.contents()?.files.get(path)?;
            let is_visible = is_packaged_location(path)
                && index >= self.first_step_since_emptied(path, true)
                && self.is_installed(package);
            is_visible.then_some((file, step.description.as_str()))
        })
    }

    /// Returns the names of the entries that the planned packages put in a resolved directory.
    pub(crate) fn packaged_names_in(&self, directory: &Path) -> Vec<OsString> {
        let read = self.observed_packages().filter_map(ObservedPackage::contents);
        read.flat_map(|contents| contents.names_in(directory))
            .filter(|name| self.packaged_file(&directory.join(name)).is_some())
            .collect()
    }
}

//! Decides which missing objects a plan expects from a package without a file list, or from its
//! scripts: programs and libraries, and whatever bears the package's name.
//!
//! This only selects the changes that get a note. A task that needs, queries or overwrites another
//! path does not rely on it (see `files::prediction::packaged_files` and `plan::calls`).

use crate::overlay::creators::HostObject;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// Programs and libraries are not named after their packages, and the rest belongs to the kernel.
const PROGRAM_DIRECTORIES: &[&str] = &[
    "/bin",
    "/boot",
    "/dev",
    "/etc/alternatives",
    "/lib",
    "/lib32",
    "/lib64",
    "/proc",
    "/sbin",
    "/sys",
    "/usr",
];

/// The directories among those to which administrators add files too.
const SHARED_DIRECTORIES: &[&str] =
    &["/usr/lib/systemd/system", "/usr/local", "/usr/share/keyrings"];

/// Where else packages and their scripts create files, by the Filesystem Hierarchy Standard.
const DATA_DIRECTORIES: &[&str] = &["/etc", "/opt", "/run", "/srv", "/usr", "/var"];

/// Words that identify neither a package nor a file.
const COMMON_WORDS: &str = "all and apt base bin client common conf config core daemon data default dev \
    doc extra extras for full info lib light local main manager module modules perl plugin plugins \
    python sbin server service standard support system the tool tools usr util utils";

/// A shorter word begins too many others.
const MIN_PREFIX_LENGTH: usize = 4;

/// The packages from which a plan expects an object that a host lacks.
#[derive(Debug, PartialEq)]
pub(crate) enum ProvidingPackage {
    Any,
    /// No package of a distribution uses this location.
    None,
    /// Packages with one of these words in their name.
    Named(Vec<String>),
}

impl ProvidingPackage {
    pub(crate) fn of(object: HostObject<'_>) -> ProvidingPackage {
        match object {
            HostObject::Path(path) => ProvidingPackage::of_path(path),
            HostObject::Unit(name)
            | HostObject::Program(name)
            | HostObject::User(name)
            | HostObject::Group(name) => ProvidingPackage::Named(words(name)),
            HostObject::Other => ProvidingPackage::Any,
        }
    }

    fn of_path(path: &Path) -> ProvidingPackage {
        let is_in = |roots: &[&str]| roots.iter().any(|root| path.starts_with(root));
        if is_in(PROGRAM_DIRECTORIES) && !is_in(SHARED_DIRECTORIES) {
            return ProvidingPackage::Any;
        }
        // Only administrators create drop-ins.
        let is_drop_in = path.starts_with("/etc/systemd")
            && path.iter().any(|part| part.as_encoded_bytes().ends_with(b".d"));
        if !is_in(DATA_DIRECTORIES) || is_in(&["/run/user", "/var/tmp"]) || is_drop_in {
            return ProvidingPackage::None;
        }
        // The name of a directory that exists without the package, such as `cron.d`, is no evidence.
        let missing = path.ancestors().take_while(|at| !at.is_dir()).filter_map(Path::file_stem);
        ProvidingPackage::Named(missing.flat_map(|name| words(&name.to_string_lossy())).collect())
    }

    /// Returns the evidence that a package creates the object, or `None` if it is not expected to.
    pub(crate) fn match_strength(&self, package: &PackageName) -> Option<MatchStrength> {
        let ProvidingPackage::Named(names) = self else {
            return (*self == ProvidingPackage::Any).then_some(MatchStrength::Possible);
        };
        let begins = |word: &str, start: &str| {
            word == start || start.len() >= MIN_PREFIX_LENGTH && word.starts_with(start)
        };
        let is_shared =
            |name: &String| package.0.iter().any(|word| begins(word, name) || begins(name, word));
        names.iter().any(is_shared).then_some(MatchStrength::Named)
    }
}

/// The evidence that a package creates an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MatchStrength {
    /// Any package may create the object.
    Possible,
    /// The object bears the package's name, or is in one of its directories.
    Named,
    /// The object is in the package's file list.
    Listed,
}

/// The distinctive words of a package's name.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct PackageName(Vec<String>);

impl PackageName {
    pub(crate) fn of(name: &str) -> PackageName {
        // A Python library is named after what it talks to, and installs none of that.
        PackageName(if name.starts_with("python3-") { Vec::new() } else { words(name) })
    }
}

fn words(name: &str) -> Vec<String> {
    let all = name.split(|letter: char| !letter.is_ascii_alphabetic()).map(str::to_lowercase);
    all.filter(|word| word.len() > 2 && COMMON_WORDS.split(' ').all(|common| common != word))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_programs_and_objects_with_its_name_are_expected_from_a_package() {
        let path = |path| HostObject::Path(Path::new(path));
        for (package, object, expected) in [
            ("zucchini-light", path("/etc/zucchini/conf.d/site.conf"), Some(MatchStrength::Named)),
            ("postgresql-15", HostObject::User("postgres"), Some(MatchStrength::Named)),
            ("zucchini", path("/usr/bin/other"), Some(MatchStrength::Possible)),
            ("zucchini", path("/usr/local/bin/other"), None),
            ("zucchini", path("/home/ann/.zucchini"), None),
            ("zucchini", path("/etc/systemd/system/zucchini.service.d/limits.conf"), None),
            ("zucchini", HostObject::Unit("shop.service"), None),
            ("tcpdump", path("/etc/shop/tcp"), None),
            ("log-rotator", path("/var/log/shop"), None),
            ("yaml-tools", path("/etc/shop.yaml"), None),
            ("python3-zucchini", path("/etc/zucchini"), None),
        ] {
            let found = ProvidingPackage::of(object).match_strength(&PackageName::of(package));
            assert_eq!(found, expected, "{package} {object:?}");
        }
    }
}

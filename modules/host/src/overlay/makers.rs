//! What a plan would run without knowing all that comes of it, and what that may be: only this is unknown to later tasks.

use super::{Bringer, FileLists, Likeness, PackageName, files_of_archive};
use crate::formats::path_serialization;
use serde::{Deserialize, Serialize};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Something that a plan would do, and that may make more than the plan tells.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Maker {
    /// What it is, as a noun for messages: `the package nginx`.
    pub(crate) what: String,
    /// What may come of it.
    pub(crate) makes: PossibleEffects,
    /// For a command: its line and working directory.
    #[serde(default)]
    pub(crate) command: Option<String>,
}

/// What may come of something whose effect is not known in full.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum PossibleEffects {
    /// Anything: a program.
    Anything,
    /// What the installation of this package brings.
    Package(Package),
    /// Files of its own: a service that starts. What only asks whether something is there hears that it is not; what would fail without it
    /// may succeed.
    Started,
    /// A user or group of this name, with what bears it: a home folder, a mailbox.
    Account(String),
    /// Nothing but what is no file, unit, account or program.
    Other,
    /// Nothing but what is at these paths, below them, and the folders that they stand in.
    Paths(#[serde(with = "path_serialization::set")] BTreeSet<PathBuf>),
    /// Nothing but what is at this path and below it.
    Within(#[serde(with = "path_serialization")] PathBuf),
}

/// A package that a plan would install anew.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Package {
    name: PackageName,
    /// Whether it need not keep to the rules of a distribution.
    homemade: bool,
    /// Its archive, where the host has kept one.
    archive: Option<PathBuf>,
    /// The lists that its manager has of it, and of all that comes with it.
    lists: Option<FileLists>,
    /// What it holds on other hosts of the run.
    #[serde(default, with = "path_serialization::set")]
    elsewhere: BTreeSet<PathBuf>,
    /// What that holds outside `/usr`, once somebody asks; empty where it is not known. Reading it takes longer than planning the package.
    #[serde(skip)]
    files: OnceLock<BTreeSet<PathBuf>>,
}

impl Package {
    /// Describes a package to be installed. `homemade`: it need not keep to the rules of a distribution; `archive`: its cached package
    /// file, if any.
    pub(crate) fn new(name: &str, homemade: bool, archive: Option<PathBuf>) -> Package {
        Package { name: PackageName::of(name), homemade, archive, lists: None, elsewhere: BTreeSet::new(), files: OnceLock::new() }
    }

    /// Returns the package with the paths that it is known to hold on other hosts of the run.
    pub(crate) fn holding(self, elsewhere: BTreeSet<PathBuf>) -> Package {
        Package { elsewhere, ..self }
    }

    /// Returns the package with the package manager's file lists as a source of its paths.
    pub(crate) fn listed(self, lists: Option<FileLists>) -> Package {
        Package { lists, ..self }
    }

    /// Returns the package's paths, read once from its archive, else from the manager's file lists, else from other hosts. Empty if
    /// unknown.
    fn files(&self) -> &BTreeSet<PathBuf> {
        self.files.get_or_init(|| match (&self.archive, &self.lists) {
            (Some(archive), _) => files_of_archive(archive, self.homemade),
            (None, Some(lists)) => lists.read(),
            (None, None) => self.elsewhere.clone(),
        })
    }

    /// Returns how likely installing the package creates the object in question, or `None` if it does not.
    pub(crate) fn may_bring(&self, question: &Question<'_>) -> Option<Likeness> {
        // Its scripts may make more than it holds.
        let by_name = question.bringer().likeness(&self.name).filter(|_| !self.name.is_code || !question.is_of_settings());
        if by_name.is_some() {
            return by_name;
        }
        // A distribution's packages leave some places alone.
        let may_hold = self.homemade || *question.bringer() != Bringer::None;
        let is_listed = || matches!(question.thing, HostObject::Path(path) if self.files().contains(path));
        if may_hold && is_listed() {
            return Some(Likeness::Listed);
        }
        (self.homemade && self.files().is_empty()).then_some(Likeness::Alike)
    }
}

/// What a host lacks now, and may have when the plan comes to it.
#[derive(Debug, Clone, Copy)]
pub enum HostObject<'a> {
    /// A file, directory or link, by its path without links on the way.
    Path(&'a Path),
    /// A unit of systemd or a service of another init, by name.
    Unit(&'a str),
    /// A user, by name.
    User(&'a str),
    /// A group, by name.
    Group(&'a str),
    /// A program on the search path, by name.
    Program(&'a str),
    /// Anything else: a database, a container, a device, what a server answers.
    Other,
}

/// The question who may make a thing, for many to answer.
pub(crate) struct Question<'a> {
    thing: HostObject<'a>,
    /// Found out once: plans of hundreds of packages ask for thousands of files.
    bringer: OnceCell<Bringer>,
}

impl<'a> Question<'a> {
    /// Creates the query for which planned actions may create `thing`.
    pub(crate) fn of(thing: HostObject<'a>) -> Question<'a> {
        Question { thing, bringer: OnceCell::new() }
    }

    /// Returns which packages may create the object, computed once.
    fn bringer(&self) -> &Bringer {
        self.bringer.get_or_init(|| Bringer::of(self.thing))
    }

    /// Returns true if the object is a configuration or data path, which only a package of a similar name would create.
    fn is_of_settings(&self) -> bool {
        matches!((self.thing, self.bringer()), (HostObject::Path(_), Bringer::Named(_)))
    }
}

impl PossibleEffects {
    /// Returns true if these effects may create the object in question.
    pub(crate) fn may_make(&self, question: &Question<'_>) -> bool {
        match self {
            PossibleEffects::Anything => true,
            PossibleEffects::Package(package) => package.may_bring(question).is_some(),
            PossibleEffects::Started => false,
            PossibleEffects::Account(name) => match question.thing {
                HostObject::User(other) | HostObject::Group(other) => name == other,
                HostObject::Path(path) => path.iter().any(|part| part == name.as_str()),
                HostObject::Unit(_) | HostObject::Program(_) | HostObject::Other => false,
            },
            PossibleEffects::Other => matches!(question.thing, HostObject::Other),
            PossibleEffects::Paths(paths) => match question.thing {
                HostObject::Path(path) => paths.iter().any(|made| path.starts_with(made) || made.starts_with(path)),
                HostObject::Program(name) => paths.iter().any(|made| made.file_name().is_some_and(|file| file == name)),
                HostObject::Unit(name) => paths.iter().any(|made| is_of_unit(made, name)),
                HostObject::User(_) | HostObject::Group(_) | HostObject::Other => false,
            },
            PossibleEffects::Within(place) => match question.thing {
                HostObject::Path(path) => path.starts_with(place),
                HostObject::Program(name) => place.file_name().is_some_and(|file| file == name),
                HostObject::Unit(name) => is_of_unit(place, name),
                HostObject::User(_) | HostObject::Group(_) | HostObject::Other => false,
            },
        }
    }
}

/// The package that most likely brings a thing; of several the first one.
pub(crate) fn likeliest_package<'m>(makers: &'m [Maker], question: &Question<'_>) -> Option<&'m Maker> {
    let mut best: Option<(Likeness, &Maker)> = None;
    for maker in makers {
        if let PossibleEffects::Package(package) = &maker.makes
            && let Some(likeness) = package.may_bring(question)
            && best.is_none_or(|(most, _)| likeness > most)
        {
            best = Some((likeness, maker));
        }
    }
    best.map(|(_, maker)| maker)
}

/// Returns true if `file` is named like the unit's file or its template, ignoring the extension and the instance.
fn is_of_unit(file: &Path, unit: &str) -> bool {
    let stem = |name: &str| name.split_once('.').map_or(name, |(stem, _)| stem).split('@').next().unwrap_or_default().to_owned();
    file.file_name().and_then(|name| name.to_str()).is_some_and(|name| stem(name) == stem(unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_makes_certain_paths_makes_nothing_else() {
        let makes = PossibleEffects::Paths(BTreeSet::from(["/opt/shop/bin/shop".into(), "/etc/systemd/system/shop@.service".into()]));
        let may = |thing| makes.may_make(&Question::of(thing));
        assert!(may(HostObject::Path(Path::new("/opt/shop/bin/shop"))) && may(HostObject::Path(Path::new("/opt/shop"))));
        assert!(may(HostObject::Program("shop")) && may(HostObject::Unit("shop@1.service")));
        assert!(
            !may(HostObject::Path(Path::new("/opt/shop/etc"))) && !may(HostObject::Program("sh")) && !may(HostObject::Unit("web.service"))
        );
        assert!(!may(HostObject::User("shop")) && !may(HostObject::Other));
        assert!(PossibleEffects::Anything.may_make(&Question::of(HostObject::User("shop"))));
        let within = PossibleEffects::Within("/opt/shop".into());
        let may = |path: &str| within.may_make(&Question::of(HostObject::Path(Path::new(path))));
        assert!(may("/opt/shop/etc/x") && !may("/opt") && !may("/opt/shopping"));
    }

    #[test]
    fn the_list_of_a_package_tells_more_than_its_name() {
        let shop = HostObject::Path(Path::new("/srv/shop/settings"));
        let may = |homemade, files: &[&str]| {
            let files = OnceLock::from(files.iter().map(PathBuf::from).collect::<BTreeSet<_>>());
            PossibleEffects::Package(Package { files, ..Package::new("zstd", homemade, None) }).may_make(&Question::of(shop))
        };
        assert!(!may(false, &[]) && may(false, &["/srv/shop/settings"]));
        assert!(may(true, &[]), "whoever made it may have put anything anywhere");
        assert!(!may(true, &["/etc/zstd"]));
    }
}

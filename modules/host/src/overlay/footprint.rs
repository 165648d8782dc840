//! What the steps of a plan may do beyond the changes that the overlay simulates.
//!
//! A step has one [`Footprint`], or none if the overlay has all its effects. A read of the host's live
//! state asks [`Overlay::may_affect`] whether the apply may find something else.

use super::creators::{HostObject, Package};
use super::influence::Extent;
use super::shared_map::SharedSet;
use super::step_list::Key;
use super::{Overlay, path_serialization};
use protocol::kind::Kind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Stands in messages for a package that the plan cannot name.
const ANY_PACKAGE: &str = "an earlier package";

/// The resources that a step may create or change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Footprint {
    /// The step is opaque, as an unknown program is.
    Anything,
    /// It changes only what is listed.
    Only {
        /// These paths, with everything below them and their missing parents.
        #[serde(with = "path_serialization::set")]
        paths: BTreeSet<PathBuf>,
        /// True for everything that is not a path, such as accounts, units and containers.
        has_objects: bool,
    },
    /// Whatever installing this package creates.
    Package(Package),
}

impl Footprint {
    /// For a step that may create anything but paths.
    pub(crate) const OBJECTS: Footprint =
        Footprint::Only { paths: BTreeSet::new(), has_objects: true };
    /// For a service that starts. What it creates matters only to a task that fails without it.
    pub(crate) const SERVICE: Footprint =
        Footprint::Only { paths: BTreeSet::new(), has_objects: false };

    pub(crate) fn of_path(path: PathBuf) -> Footprint {
        Footprint::Only { paths: [path].into(), has_objects: false }
    }

    /// Returns the paths that the step names.
    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        let paths = if let Footprint::Only { paths, .. } = self { Some(paths) } else { None };
        paths.into_iter().flatten()
    }

    /// Returns true if the footprint has this object in particular, and not only its whole class.
    fn names(&self, object: HostObject<'_>) -> bool {
        match (self, object) {
            (Footprint::Package(package), HostObject::Path(path)) => package.lists(path),
            (_, HostObject::Path(path)) => {
                self.paths().any(|named| path.starts_with(named) || named.starts_with(path))
            }
            (_, HostObject::Program(name)) => {
                self.paths().any(|named| named.file_name().is_some_and(|file| file == name))
            }
            (_, HostObject::Unit(name)) => self.paths().any(|named| is_unit_file_of(named, name)),
            _ => false,
        }
    }

    /// Returns true if the step may create an object. `is_target` is true if a task declares it.
    fn includes(&self, object: HostObject<'_>, is_target: bool) -> bool {
        self.names(object)
            || match (self, object) {
                (Footprint::Package(package), HostObject::Path(path)) => {
                    package.may_install(path, is_target)
                }
                (Footprint::Only { .. }, HostObject::Path(_)) => false,
                (Footprint::Only { has_objects, .. }, _) => *has_objects,
                (Footprint::Anything | Footprint::Package(_), _) => true,
            }
    }
}

/// A planned step that may do more than the overlay shows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Step {
    /// A noun phrase for messages, such as `the package nginx`.
    pub(crate) description: String,
    pub(crate) footprint: Footprint,
}

/// A read of the host's live state. Paths are resolved.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Read<'a> {
    /// Whether an object that the host lacks exists.
    Existence(HostObject<'a>),
    /// The same for a path that the task edits or removes.
    Target(&'a Path),
    /// The same for a path that the task creates. A directory that the plan has created counts as
    /// empty, because the end state is the same either way.
    NewPath(&'a Path),
    /// The entries of a directory, at any depth.
    Entries(&'a Path),
    /// The content of a file.
    Content(&'a Path),
    /// Whether access to a path is still denied.
    Access(&'a Path),
    /// What a program finds at a path. It sees none of the overlay.
    Input(&'a Path, Extent),
}

/// The earlier step that may affect a read.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cause<'a> {
    /// A noun phrase for messages.
    pub(crate) description: &'a str,
    pub(crate) is_opaque: bool,
    pub(crate) is_package: bool,
    /// True if the step names the object.
    pub(crate) is_specific: bool,
}

impl<'a> Cause<'a> {
    fn of(step: &'a Step, is_specific: bool) -> Cause<'a> {
        Cause {
            description: &step.description,
            is_opaque: matches!(step.footprint, Footprint::Anything),
            is_package: matches!(step.footprint, Footprint::Package(_)),
            is_specific,
        }
    }

    fn named(description: &'a str) -> Cause<'a> {
        Cause { description, is_opaque: false, is_package: false, is_specific: true }
    }
}

/// The steps that can affect a read, by the number of the first one.
#[derive(Clone, Copy)]
struct StepRange {
    first: usize,
    /// Opaque steps before this one are left out.
    first_opaque: usize,
}

impl StepRange {
    fn since(first: usize) -> StepRange {
        StepRange { first, first_opaque: first }
    }
}

impl Overlay {
    /// Records a planned step whose effects the overlay does not simulate.
    pub fn add_step(&mut self, description: impl Into<String>, footprint: Footprint) {
        if matches!(footprint, Footprint::Anything) {
            self.settled = SharedSet::default();
        }
        self.steps.push(Arc::new(Step { description: description.into(), footprint }));
    }

    /// Records a planned step that may create anything but paths, such as containers.
    pub fn add_step_with_objects(&mut self, description: String) {
        self.add_step(description, Footprint::OBJECTS);
    }

    /// Returns an earlier step because of which the apply may read something else than the plan.
    pub(crate) fn may_affect(&self, read: Read<'_>) -> Option<Cause<'_>> {
        let earlier_task = |may_affect: bool| may_affect.then(|| Cause::named("an earlier task"));
        match read {
            Read::Existence(HostObject::Path(path)) => {
                self.creator(self.steps_reaching(path), HostObject::Path(path), false)
            }
            Read::Existence(object) => self
                .writer_of_unit_file(object)
                .or_else(|| self.creator(StepRange::since(0), object, false)),
            Read::NewPath(path) if !self.assumes_any_effects => {
                let steps = StepRange::since(self.first_step_since_emptied(path, true));
                self.creator(steps, HostObject::Path(path), true)
            }
            Read::Target(path) | Read::NewPath(path) => {
                self.creator(self.steps_reaching(path), HostObject::Path(path), true)
            }
            Read::Entries(directory) => self.creator_of_entries(directory),
            Read::Content(path) if self.settled.contains(path) => None,
            Read::Content(path) => self
                .last_opaque_step()
                .or_else(|| earlier_task(self.pending.undeclared_writes.contains(path))),
            Read::Access(path) => self.last_opaque_step().or_else(|| {
                let changes_path = path.ancestors().any(|at| self.nodes.contains_key(at));
                earlier_task(changes_path || self.changes_accounts())
            }),
            Read::Input(path, extent) => {
                earlier_task(self.may_change_anything() || self.may_change(path, extent))
            }
        }
    }

    /// Returns the description of an earlier step that may create `object`, which the host lacks.
    /// `None` means that it will still be missing.
    pub fn possible_creator_of(&self, object: HostObject<'_>) -> Option<&str> {
        self.may_affect(Read::Existence(object)).map(|cause| cause.description)
    }

    /// Returns true if the plan installs a package.
    pub fn installs_packages(&self) -> bool {
        self.steps.packages().next().is_some()
    }

    /// Returns true if an earlier step may change where apt finds packages.
    pub(crate) fn may_add_package_source(&self) -> bool {
        let is_setting =
            |path: &PathBuf| path.starts_with("/etc/apt") || path.starts_with("/var/lib/dpkg");
        let may_write_setting = |(_, step): (usize, &Step)| match &step.footprint {
            Footprint::Anything => true,
            Footprint::Package(package) => package.is_third_party,
            Footprint::Only { paths, .. } => paths.iter().any(is_setting),
        };
        self.steps.since(0).any(may_write_setting)
            || self.nodes.keys().chain(self.unknown_content.keys()).any(is_setting)
    }

    pub(crate) fn last_opaque_step(&self) -> Option<Cause<'_>> {
        self.steps.last_opaque().map(|step| Cause::of(step, false))
    }

    /// Returns true if the plan changes accounts, and so perhaps the groups of this process's user.
    pub(crate) fn changes_accounts(&self) -> bool {
        [Kind::User, Kind::Group].iter().any(|kind| self.states_of(kind.name()).next().is_some())
    }

    /// Returns the most specific of the steps that may create an object.
    fn creator(
        &self,
        range: StepRange,
        object: HostObject<'_>,
        is_target: bool,
    ) -> Option<Cause<'_>> {
        if range.first == self.steps.len() {
            return None;
        }
        self.most_specific(self.candidates(range, object), object, is_target)
    }

    /// Returns the steps that `most_specific` may choose, in order: all packages, and the first step
    /// for each other way to create the object.
    fn candidates<'s>(&'s self, range: StepRange, object: HostObject<'_>) -> Vec<&'s Step> {
        let (steps, first) = (&self.steps, range.first);
        let mut found: Vec<_> = steps.packages().filter(|(number, _)| *number >= first).collect();
        if self.assumes_any_effects {
            found.extend(steps.since(first).next());
        }
        found.extend(steps.with_key(Key::Opaque, range.first_opaque).next());
        found.extend(steps.with_key(Key::Objects, first).next());
        let keys: Vec<Key<'_>> = match object {
            HostObject::Path(path) => {
                path.ancestors().map(Key::Path).chain([Key::Below(path)]).collect()
            }
            HostObject::Program(name) | HostObject::Unit(name) => vec![Key::Stem(unit_stem(name))],
            HostObject::User(_) | HostObject::Group(_) | HostObject::Other => Vec::new(),
        };
        for key in keys {
            found.extend(steps.with_key(key, first).find(|(_, step)| step.footprint.names(object)));
        }
        found.sort_unstable_by_key(|(number, _)| *number);
        found.dedup_by_key(|(number, _)| *number);
        found.into_iter().map(|(_, step)| step).collect()
    }

    fn most_specific<'s>(
        &self,
        steps: Vec<&'s Step>,
        object: HostObject<'_>,
        is_target: bool,
    ) -> Option<Cause<'s>> {
        let mut best: Option<Cause<'s>> = None;
        for step in steps {
            if step.footprint.names(object) {
                return Some(Cause::of(step, true));
            }
            if !self.assumes_any_effects && !step.footprint.includes(object, is_target) {
                continue;
            }
            let cause = Cause::of(step, false);
            best = Some(match best {
                Some(first) if first.is_package && cause.is_package => {
                    Cause { description: ANY_PACKAGE, ..first }
                }
                Some(first) if !cause.is_package => first,
                _ => cause,
            });
        }
        best
    }

    fn creator_of_entries(&self, directory: &Path) -> Option<Cause<'_>> {
        let entry = directory.join("*");
        let uncertain_entry = self
            .unknown_content
            .range(directory.to_path_buf()..)
            .take_while(|(path, _)| path.starts_with(directory))
            .find(|(path, _)| {
                *path != directory && !self.nodes.contains_key(*path) && !path.exists()
            });
        let steps = StepRange::since(self.first_step_since_emptied(&entry, false));
        let explicit_creator = || self.steps.with_key(Key::Below(directory), steps.first).next();
        uncertain_entry
            .map(|(_, description)| Cause::named(description))
            .or_else(|| explicit_creator().map(|(_, step)| Cause::of(step, true)))
            .or_else(|| self.creator(steps, HostObject::Path(&entry), false))
    }

    /// If `object` is a unit, returns the task that may write its file.
    fn writer_of_unit_file(&self, object: HostObject<'_>) -> Option<Cause<'_>> {
        let HostObject::Unit(name) = object else { return None };
        let is_its_file = |path: &Path| {
            path.iter().any(|part| part == "systemd" || part == "init.d")
                && is_unit_file_of(path, name)
        };
        let mut files = self.unknown_content.iter();
        files.find(|(path, _)| is_its_file(path)).map(|(_, description)| Cause::named(description))
    }

    /// Returns the steps that may have put something at a path. A directory that is only presumed to
    /// be new hides only the opaque steps before it, whose effects a plan expects nowhere in particular.
    fn steps_reaching(&self, path: &Path) -> StepRange {
        StepRange {
            first: self.first_step_since_emptied(path, false),
            first_opaque: self.first_step_since_emptied(path, !self.assumes_any_effects),
        }
    }

    /// Returns the index of the first step after the plan has removed a path or an ancestor, or
    /// created it as an empty directory.
    pub(super) fn first_step_since_emptied(&self, path: &Path, includes_presumed: bool) -> usize {
        let ancestors = path.ancestors();
        let emptied =
            ancestors.filter(|at| includes_presumed || !self.presumed_empty.contains(*at));
        emptied.filter_map(|at| self.emptied_paths.get(at)).max().copied().unwrap_or_default()
    }

    /// Returns true if an earlier step may have created and filled a directory that the host lacks.
    pub(super) fn may_have_filled(&self, directory: &Path) -> bool {
        let steps = StepRange::since(self.first_step_since_emptied(directory, false));
        self.creator(steps, HostObject::Path(directory), true).is_some()
    }
}

/// Returns true if `file` is named like the unit's file or its template, ignoring the extension and
/// the instance.
fn is_unit_file_of(file: &Path, unit: &str) -> bool {
    file.file_name().and_then(|name| name.to_str()).map(unit_stem) == Some(unit_stem(unit))
}

/// Returns the name of a unit or a file without its extension and instance.
pub(crate) fn unit_stem(name: &str) -> &str {
    name.split(['.', '@']).next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overlay::{Node, NodeKind};

    fn after(footprints: impl IntoIterator<Item = Footprint>) -> Overlay {
        let mut overlay = Overlay::default();
        for (index, footprint) in footprints.into_iter().enumerate() {
            overlay.add_step(format!("step {index}"), footprint);
        }
        overlay
    }

    fn path(path: &str) -> HostObject<'_> {
        HostObject::Path(Path::new(path))
    }

    #[test]
    fn a_step_may_create_only_what_its_footprint_includes() {
        let package = || Footprint::Package(Package::new(false));
        let shop = || Footprint::of_path("/opt/shop/bin/shop".into());
        let unit = || Footprint::of_path("/etc/systemd/system/shop@.service".into());
        for (footprint, object, expected) in [
            (Footprint::Anything, path("/home/ann/x"), true),
            (Footprint::Anything, HostObject::User("ann"), true),
            (Footprint::SERVICE, path("/run/shop"), false),
            (Footprint::OBJECTS, path("/run/shop"), false),
            (Footprint::OBJECTS, HostObject::Program("shop"), true),
            (shop(), path("/opt/shop"), true),
            (shop(), path("/opt/shop/etc"), false),
            (shop(), HostObject::Program("shop"), true),
            (shop(), HostObject::Program("sh"), false),
            (shop(), HostObject::Other, false),
            (unit(), HostObject::Unit("shop@1.service"), true),
            (unit(), HostObject::Unit("web.service"), false),
            (package(), path("/etc/any-name.conf"), true),
            (package(), HostObject::User("any-name"), true),
            (package(), path("/usr/local/bin/shop"), false),
            (package(), path("/home/ann/.shop"), false),
        ] {
            let overlay = after([footprint.clone()]);
            let found = overlay.possible_creator_of(object).is_some();
            assert_eq!(found, expected, "{footprint:?} {object:?}");
        }
    }

    #[test]
    fn the_index_finds_the_same_cause_as_a_scan_of_all_steps() {
        let mut kinds = vec![
            Footprint::Anything,
            Footprint::OBJECTS,
            Footprint::SERVICE,
            Footprint::Package(Package::new(false)),
        ];
        kinds.extend(
            ["/etc/a", "/etc/a/b/web", "/tmp/web.service"]
                .map(|path| Footprint::of_path(path.into())),
        );
        let mut objects =
            vec![HostObject::Program("web"), HostObject::Unit("web@1"), HostObject::Other];
        objects.extend(["/etc/a", "/etc/a/b", "/etc/ab", "/tmp/x"].map(path));
        for combination in 0..kinds.len().pow(3) {
            let kind = |digit| kinds[combination / kinds.len().pow(digit) % kinds.len()].clone();
            let sent = rmp_serde::to_vec_named(&after((0..3).map(kind))).unwrap();
            let mut overlay = Overlay::parse(&sent).unwrap();
            for (first, first_opaque, assumes_any_effects) in
                [(0, 0, false), (1, 2, false), (0, 0, true), (1, 1, true)]
            {
                overlay.assumes_any_effects = assumes_any_effects;
                let all: Vec<&Step> = overlay
                    .steps
                    .since(first)
                    .filter(|(number, step)| {
                        *number >= first_opaque || !matches!(step.footprint, Footprint::Anything)
                    })
                    .map(|(_, step)| step)
                    .collect();
                for &object in &objects {
                    let found = overlay.creator(StepRange { first, first_opaque }, object, false);
                    let expected = overlay.most_specific(all.clone(), object, false);
                    assert_eq!(format!("{found:?}"), format!("{expected:?}"), "{object:?} {all:?}");
                }
            }
        }
    }

    #[test]
    fn a_read_examines_few_of_many_steps() {
        let pair =
            |number| [Footprint::Anything, Footprint::of_path(format!("/a/{number}").into())];
        let overlay = after((0..200).flat_map(pair));
        assert_eq!(overlay.candidates(StepRange::since(0), path("/a")).len(), 2);
    }

    #[test]
    fn the_most_specific_step_is_the_cause() {
        let package = || Footprint::Package(Package::new(false));
        let named = || Footprint::of_path("/etc/shop".into());
        for (footprints, expected) in [
            (vec![Footprint::Anything, package(), named()], "step 2"),
            (vec![Footprint::Anything, package(), Footprint::Anything], "step 1"),
            (vec![package(), package()], ANY_PACKAGE),
        ] {
            assert_eq!(after(footprints).possible_creator_of(path("/etc/shop/x")), Some(expected));
        }
    }

    #[test]
    fn a_package_may_fill_a_directory_that_the_plan_creates_later() {
        let mut overlay = after([Footprint::Package(Package::new(false))]);
        let (mode, times) = (0o755, (0.0, 0.0));
        let kind = NodeKind::Directory;
        let node = Node { kind, mode, uid: 0, gid: 0, times, flags: None, assumed: None };
        let (directory, file) = (Path::new("/etc/shop"), Path::new("/etc/shop/x"));
        let affects = |overlay: &Overlay| {
            [Read::NewPath(file), Read::Target(file), Read::Entries(directory)]
                .map(|read| overlay.may_affect(read).is_some())
        };
        overlay.insert(directory.into(), node.clone());
        assert_eq!(affects(&overlay), [false, true, true]);
        overlay.remove(directory);
        overlay.insert(directory.into(), node);
        assert_eq!(affects(&overlay), [false; 3]);
    }
}

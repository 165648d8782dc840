//! A plan's simulated writes, kept in memory so that later tasks in the plan see them.

pub mod assumptions;
pub mod creators;
pub mod footprint;
pub(crate) mod influence;
mod key_order;
pub(crate) mod package_contents;
pub(crate) mod path_serialization;
mod reads;
mod searches;
mod shared_map;
mod step_list;
mod units;

use crate::large_content::LargeContent;
use creators::HostObject;
use footprint::Footprint;
use protocol::change::{Change, PACKAGE_LISTS};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use shared_map::{SharedMap, SharedSet};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use step_list::StepList;

/// The simulated state of one host during a plan.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Overlay {
    /// Files, directories and links, keyed by resolved absolute path. `None` marks a removed path.
    pub(crate) nodes: SharedMap<PathBuf, Option<Node>>,
    /// The known parts of the SELinux contexts of `nodes`. Empty on a host without SELinux.
    pub(crate) contexts: SharedMap<PathBuf, [Option<String>; 4]>,
    /// Paths that were removed or created as empty directories, each with the number of `steps` at
    /// that time. Anything below them that the plan does not contain can only come from a later step.
    pub(crate) emptied_paths: SharedMap<PathBuf, usize>,
    /// The paths in `emptied_paths` that are only presumed to be new and empty, since an earlier
    /// action may have populated them.
    pub(crate) presumed_empty: SharedSet<PathBuf>,
    /// The predicted state of other resources, such as units and packages, keyed by kind and name.
    pub(crate) states: BTreeMap<(String, String), Value>,
    /// Paths whose content is unknown until apply, each with a noun phrase for what it depends on.
    pub(crate) unknown_content: SharedMap<PathBuf, String>,
    /// The steps that may do more than the overlay shows, in order.
    pub(crate) steps: StepList,
    /// The files whose whole content a task has set since a step last may have changed it.
    pub(crate) settled: SharedSet<PathBuf>,
    /// The planned actions that may alter what a later command reads.
    pub(crate) pending: influence::PendingActions,
    /// True while a task that has failed is planned again, as if each step could create anything.
    #[serde(skip)]
    pub(crate) assumes_any_effects: bool,
    /// The cached results of searches since the last change.
    #[serde(skip)]
    pub(crate) searches: Vec<searches::CachedSearch>,
    /// Whether the current module has read what an earlier task has only planned.
    #[serde(skip)]
    pub(crate) reads: reads::ReadWatch,
    /// True if a task in the plan changes, or may change, something.
    pub is_begun: bool,
}

/// One path in the overlay.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Node {
    /// The node's type and content.
    pub kind: NodeKind,
    /// The permission bits, including setuid, setgid and sticky.
    pub mode: u32,
    /// The owner's UID.
    pub uid: u32,
    /// The group's GID.
    pub gid: u32,
    /// The access and modification times, in seconds since 1970.
    pub times: (f64, f64),
    /// The `chattr` attribute bits, if the plan sets them.
    #[serde(default)]
    pub flags: Option<u32>,
    /// The attributes that are only assumed, because an earlier task may have created the path.
    #[serde(default)]
    pub assumed: Option<AssumedAttributes>,
}

/// Marks attributes as assumed: no task has declared them, and the path may already exist with
/// other values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssumedAttributes {
    /// A noun phrase for what may have created the path.
    pub by: String,
    /// True if the mode is only assumed.
    pub mode: bool,
    /// True if the owner is only assumed.
    pub owner: bool,
    /// True if the group is only assumed.
    pub group: bool,
}

/// The type and content of a path in the overlay.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum NodeKind {
    /// The existing entry, with changed attributes. A directory's contents come from the real file
    /// system.
    Kept,
    /// A file with this content.
    File(LargeContent),
    /// A file whose content is too large to transfer for a plan.
    Sent {
        /// The hex digest of the content.
        hash: String,
        /// The size in bytes.
        size: u64,
    },
    /// A new directory. It hides anything that the real file system has below it.
    Directory,
    /// A symbolic link to this target.
    Link(#[serde(with = "path_serialization")] PathBuf),
}

/// The result of looking up a path in the overlay.
pub(crate) enum OverlayEntry<'a> {
    /// The path exists in the plan.
    Present(&'a Node),
    /// The path does not exist in the plan, although an action with unknown effects may still
    /// create it.
    Missing,
    /// The overlay has no information, so the real file system applies.
    Untracked,
}

impl Overlay {
    /// Deserialises the output of [`crate::Host::export_overlay`].
    pub fn parse(bytes: &[u8]) -> Result<Overlay, ModuleError> {
        rmp_serde::from_slice(bytes).map_err(|e| {
            ModuleError::failed(format!("cannot read the planned state of this host: {e}"))
        })
    }

    /// Returns the predicted state of a resource.
    pub(crate) fn state(&self, kind: &str, name: &str) -> Option<&Value> {
        self.states.get(&(kind.to_string(), name.to_string())).inspect(|_| self.reads.record())
    }
    /// Returns the name and predicted state of every resource of a kind.
    pub fn states_of<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let all = self
            .states
            .range((kind.to_string(), String::new())..)
            .take_while(move |((k, _), _)| k == kind);
        all.inspect(|_| self.reads.record()).map(|((_, name), state)| (name.as_str(), state))
    }
    /// Stores the predicted state of a resource.
    pub(crate) fn set_state(&mut self, kind: &str, name: &str, state: Value) {
        self.states.insert((kind.to_string(), name.to_string()), state);
    }

    /// Merges in the effects of a task that may or may not run, as uncertain. `after` and `changes`
    /// are the overlay and the changes if it runs; `description` names it in messages.
    pub fn merge_uncertain(&mut self, after: Overlay, changes: &[Change], description: &str) {
        self.pending.merge(after.pending);
        for (_, step) in after.steps.since(self.steps.len()) {
            self.add_step(description, step.footprint.clone());
        }
        for path in after.unknown_content.keys() {
            if !self.unknown_content.contains_key(path) {
                self.unknown_content.insert(path.clone(), description.to_owned());
            }
        }
        self.is_begun |= after.is_begun;
        for change in changes {
            match change.kind.get() {
                kind if kind.is_path() => drop(
                    self.unknown_content.insert(change.name.clone().into(), description.to_owned()),
                ),
                Kind::PackageLists => {
                    self.set_state(PACKAGE_LISTS, &change.name, Value::Bool(true))
                }
                Kind::User => {
                    // No change lists a new user's home directory.
                    let is_new = |path: &&PathBuf| !self.emptied_paths.contains_key(*path);
                    let paths = after.emptied_paths.keys().filter(is_new).cloned().collect();
                    self.add_step(description, Footprint::Only { paths, has_objects: true });
                }
                Kind::Unit => self.mark_changed_unit_unknown(change, description),
                Kind::Command => self.mark_stopped_units_unknown(&change.name, description),
                // Its step was already added above.
                Kind::Package => {}
                _ => self.add_step(description, Footprint::OBJECTS),
            }
        }
    }

    /// Returns the paths at which the plan creates, changes or removes something.
    pub fn changed_paths(&self) -> impl Iterator<Item = &Path> {
        self.nodes.keys().chain(self.unknown_content.keys()).map(PathBuf::as_path)
    }

    /// Returns true if the plan has not changed anything yet, so that later tasks will find the
    /// host in its current state.
    pub(crate) fn is_pristine(&self) -> bool {
        self.nodes.is_empty()
            && self.states.is_empty()
            && self.unknown_content.is_empty()
            && self.steps.is_empty()
    }

    /// Returns true if a user that the host lacks may exist at this point, because the plan creates
    /// it or an earlier action may have.
    pub fn may_have_user(&self, name: &str) -> bool {
        self.state("user", name).is_some_and(|state| !is_absent(state))
            || self.possible_creator_of(HostObject::User(name)).is_some()
    }

    /// Returns true if the plan may change SSH login access or the SSH port, through keys, the sshd
    /// configuration, or a command with unknown effects.
    pub fn may_change_logins(&self) -> bool {
        let affects_login = |path: &PathBuf| {
            path.starts_with("/etc/ssh")
                || path.iter().any(|name| name == ".ssh" || name == "ssh.socket.d")
        };
        self.nodes.keys().any(affects_login) || self.last_opaque_step().is_some()
    }

    /// Returns true if the plan may change who can become another user, or with which password.
    pub fn may_change_privileges(&self) -> bool {
        let rules =
            ["/etc/sudoers", "/etc/sudoers.d", "/etc/doas.conf", "/etc/pam.d", "/etc/polkit-1"];
        self.nodes.keys().any(|path| rules.iter().any(|rule| path.starts_with(rule)))
            || self.states_of("user").next().is_some()
            || self.last_opaque_step().is_some()
    }

    /// Returns the home directory of a user that this plan creates, if it is known.
    pub fn home_of(&self, name: &str) -> Option<&str> {
        self.state("user", name)?.get("home")?.as_str().filter(|home| !home.is_empty())
    }

    /// Returns the users that this plan creates or changes, with their home directories.
    pub(crate) fn homes(&self) -> Vec<(String, String)> {
        self.states_of("user")
            .filter_map(|(name, _)| Some((name.to_string(), self.home_of(name)?.to_string())))
            .collect()
    }

    /// Looks up a resolved path in the overlay.
    pub(crate) fn lookup(&self, path: &Path) -> OverlayEntry<'_> {
        let entry = self.find_entry(path);
        if !matches!(entry, OverlayEntry::Untracked) {
            self.reads.record();
        }
        entry
    }

    /// Returns true if the current module has read something that an earlier task has only planned,
    /// and starts watching for the next module.
    pub fn take_has_been_read(&self) -> bool {
        self.reads.take()
    }

    fn find_entry(&self, path: &Path) -> OverlayEntry<'_> {
        if self.nodes.is_empty() {
            return OverlayEntry::Untracked;
        }
        match self.nodes.get(path) {
            Some(Some(node)) => return OverlayEntry::Present(node),
            Some(None) => return OverlayEntry::Missing,
            None => {}
        }
        for ancestor in path.ancestors().skip(1) {
            match self.nodes.get(ancestor) {
                None | Some(Some(Node { kind: NodeKind::Kept, .. })) => {}
                Some(_) => return OverlayEntry::Missing,
            }
        }
        OverlayEntry::Untracked
    }

    /// Records that the plan puts a file, directory or link at a path.
    pub(crate) fn insert(&mut self, mut path: PathBuf, node: Node) {
        // Save memory: a plan may contain hundreds of thousands of paths.
        path.shrink_to_fit();
        match node.kind {
            NodeKind::Kept => {}
            NodeKind::Directory => {
                if self.may_have_filled(&path) {
                    self.presumed_empty.insert(path.clone());
                }
                self.emptied_paths.insert(path.clone(), self.steps.len());
            }
            NodeKind::File(_) | NodeKind::Sent { .. } | NodeKind::Link(_) => {
                drop(self.unknown_content.remove(&path))
            }
        }
        self.nodes.insert(path, Some(node));
    }

    /// Records new attributes (mode, owner, times) for a path. Unlike `insert`, leaves its content
    /// as uncertain as it was.
    pub(crate) fn set_attributes(&mut self, path: PathBuf, node: Node) {
        self.nodes.insert(path, Some(node));
    }

    /// Records that the plan removes a path and everything below it.
    pub(crate) fn remove(&mut self, path: &Path) {
        let is_removed = |other: &PathBuf| other.starts_with(path);
        for removed in self.nodes.remove_while(path.to_path_buf(), is_removed) {
            self.contexts.remove(&removed);
        }
        self.nodes.insert(path.to_path_buf(), None);
        self.unknown_content.remove_while(path.to_path_buf(), is_removed);
        self.presumed_empty.0.remove_while(path.to_path_buf(), is_removed);
        self.emptied_paths.insert(path.to_path_buf(), self.steps.len());
    }

    /// Returns a directory's entry names: the real ones in `names_on_disk`, with the plan's
    /// additions and removals applied.
    pub(crate) fn names_in(
        &self,
        directory: &Path,
        names_on_disk: impl IntoIterator<Item = OsString>,
    ) -> BTreeSet<OsString> {
        let mut names: BTreeSet<OsString> = names_on_disk.into_iter().collect();
        for (path, node) in self
            .nodes
            .range(directory.to_path_buf()..)
            .take_while(|(p, _)| p.starts_with(directory))
        {
            if path.parent() != Some(directory) {
                continue;
            }
            let Some(name) = path.file_name().map(OsStr::to_os_string) else { continue };
            self.reads.record();
            if node.is_some() {
                names.insert(name)
            } else {
                names.remove(&name)
            };
        }
        names
    }
}

/// Returns true if an account's overlay state marks it as removed.
pub fn is_absent(state: &Value) -> bool {
    matches!(state, Value::Null) || state.get("state").and_then(Value::as_str) == Some("absent")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(kind: NodeKind) -> Node {
        Node { kind, mode: 0o644, uid: 0, gid: 0, times: (0.0, 0.0), flags: None, assumed: None }
    }

    #[test]
    fn removed_directory_hides_its_content() {
        let mut overlay = Overlay::default();
        overlay.insert("/a/b/c".into(), node(NodeKind::File("x".into())));
        assert!(matches!(overlay.lookup(Path::new("/a/b")), OverlayEntry::Untracked));
        overlay.remove(Path::new("/a"));
        assert!(matches!(overlay.lookup(Path::new("/a/b/c")), OverlayEntry::Missing));
        overlay.insert("/a".into(), node(NodeKind::Directory));
        assert!(matches!(overlay.lookup(Path::new("/a")), OverlayEntry::Present(_)));
        assert!(matches!(overlay.lookup(Path::new("/a/b")), OverlayEntry::Missing));
        overlay.insert("/k".into(), node(NodeKind::Kept));
        assert!(matches!(overlay.lookup(Path::new("/k/b")), OverlayEntry::Untracked));
    }

    #[test]
    fn non_utf8_names_reach_another_agent() {
        use std::os::unix::ffi::OsStrExt;
        let name = Path::new(OsStr::from_bytes(b"/a/caf\xe9"));
        let mut overlay = Overlay::default();
        overlay.insert(name.to_path_buf(), node(NodeKind::Link(name.to_path_buf())));
        overlay.insert("/a/b".into(), node(NodeKind::Directory));
        overlay.remove(&name.join("x"));
        let read = Overlay::parse(&rmp_serde::to_vec_named(&overlay).unwrap()).unwrap();
        assert_eq!(read.nodes.len(), 3);
        assert!(read.emptied_paths.iter().eq(overlay.emptied_paths.iter()));
        assert!(
            matches!(read.lookup(name), OverlayEntry::Present(Node { kind: NodeKind::Link(target), .. }) if target == name)
        );
    }

    fn maker_of(overlay: &Overlay, path: &str) -> Option<String> {
        overlay.possible_creator_of(HostObject::Path(Path::new(path))).map(str::to_owned)
    }

    #[test]
    fn a_program_makes_absence_uncertain_until_removed_again() {
        let mut overlay = Overlay::default();
        overlay.remove(Path::new("/a"));
        assert_eq!(maker_of(&overlay, "/a"), None);
        overlay.add_step("make a", Footprint::Anything);
        assert_eq!(maker_of(&overlay, "/a").as_deref(), Some("make a"));
        overlay.remove(Path::new("/a"));
        assert_eq!(maker_of(&overlay, "/a"), None);
        overlay.insert("/a".into(), node(NodeKind::Directory));
        assert_eq!(maker_of(&overlay, "/a/b"), None);
        overlay.add_step("fill a", Footprint::Anything);
        assert_eq!(
            maker_of(&overlay, "/a/b").as_deref(),
            Some("fill a"),
            "recreating a directory discards its earlier state"
        );
    }

    #[test]
    fn other_attributes_make_nothing_certain() {
        let mut overlay = Overlay::default();
        overlay.insert("/a".into(), node(NodeKind::Directory));
        overlay.insert("/f".into(), node(NodeKind::File("x".into())));
        overlay.unknown_content.insert("/f".into(), "the task `Edit`".to_owned());
        overlay.add_step("fill a", Footprint::Anything);
        overlay.set_attributes("/a".into(), node(NodeKind::Directory));
        overlay.set_attributes("/f".into(), node(NodeKind::File("x".into())));
        assert_eq!(maker_of(&overlay, "/a/b").as_deref(), Some("fill a"));
        assert!(overlay.unknown_content.contains_key(Path::new("/f")));
        overlay.insert("/f".into(), node(NodeKind::File("y".into())));
        assert!(overlay.unknown_content.is_empty());
    }

    #[test]
    fn users_may_come_from_the_plan_or_unpredicted_actions() {
        let mut overlay = Overlay::default();
        assert!(!overlay.may_have_user("app"));
        overlay.set_state("user", "app", Value::map([("home", Value::str("/srv/app"))]));
        assert!(overlay.may_have_user("app") && !overlay.may_have_user("db"));
        overlay.set_state("user", "app", Value::Null);
        assert!(!overlay.may_have_user("app"));
        overlay.add_step("the package db", Footprint::Anything);
        assert!(overlay.may_have_user("db"));
    }

    #[test]
    fn lists_with_what_was_added_and_removed() {
        let mut overlay = Overlay::default();
        overlay.insert("/d/new".into(), node(NodeKind::Directory));
        overlay.insert("/d/new/deep".into(), node(NodeKind::Directory));
        overlay.remove(Path::new("/d/old"));
        let names = overlay.names_in(Path::new("/d"), ["old".into(), "kept".into()]);
        assert_eq!(names.into_iter().collect::<Vec<_>>(), ["kept", "new"]);
    }
}

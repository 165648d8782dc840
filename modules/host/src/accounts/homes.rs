//! Creates users' home directories, and predicts them in plans.

use super::{Accounts, DesiredUser, User};
use crate::files::metadata::Creation;
use crate::files::{Content, DesiredPath, Entry, FileKind, Mode};
use crate::large_content::LargeContent;
use crate::overlay::footprint::Read;
use crate::overlay::{AssumedAttributes, Node, NodeKind};
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};

impl Accounts<'_> {
    /// Adds a new user's home directory, with a copy of the skeleton, to the plan's overlay unless
    /// it exists.
    pub(super) fn predict_home(
        &mut self,
        user: &User,
        desired: &DesiredUser,
        default_skeleton: &str,
    ) -> Result<(), ModuleError> {
        let home = self.host.files().resolve_symlinks(Path::new(&user.entry.home))?;
        if self.host.files().stat_resolved(&home)?.is_some() {
            return Ok(());
        }
        let group = self.primary_group_of(user);
        let (uid, gid) = (
            self.host.account_lookup().require_uid(&user.entry.name)?,
            self.host.account_lookup().require_gid(&group)?,
        );
        let mode = self.home_mode(desired)?;
        let node = Node {
            kind: NodeKind::Directory,
            mode,
            uid,
            gid,
            times: (0.0, 0.0),
            flags: None,
            assumed: None,
        };
        let cause = self.host.overlay.may_affect(Read::Target(&home)).filter(|it| !it.is_opaque);
        if let Some(creator) = cause.map(|cause| cause.description.to_owned()) {
            // An earlier task may create the directory, and `useradd` does not modify an existing
            // home. Its mode, owner and group are therefore only assumed.
            let assumed =
                Some(AssumedAttributes { by: creator, mode: true, owner: true, group: true });
            self.host.overlay().nodes.insert(home, Some(Node { assumed, ..node }));
            return Ok(());
        }
        for parent in home.ancestors().skip(1).collect::<Vec<_>>().into_iter().rev() {
            if self.host.files().stat_resolved(parent)?.is_none() {
                self.host.overlay().nodes.insert(
                    parent.to_path_buf(),
                    Some(Node { mode: 0o755, uid: 0, gid: 0, ..node.clone() }),
                );
            }
        }
        self.host.overlay().insert(home.clone(), node.clone());
        let skeleton = self
            .host
            .files()
            .resolve_symlinks(Path::new(desired.skeleton.as_deref().unwrap_or(default_skeleton)))?;
        self.predict_copy(&skeleton, &home, &node)
    }

    /// Copies a directory's entries in the plan's overlay, with the owner and group of `owner`.
    fn predict_copy(&mut self, from: &Path, to: &Path, owner: &Node) -> Result<(), ModuleError> {
        if self
            .host
            .files()
            .stat_resolved(from)?
            .is_none_or(|stat| stat.kind != FileKind::Directory)
        {
            return Ok(());
        }
        for name in self.host.files().entry_names(from)?.unwrap_or_default() {
            let (source, target) = (from.join(&name), to.join(&name));
            let Some(stat) = self.host.files().stat_resolved(&source)? else { continue };
            let unknown_cause = self.host.overlay().unknown_content.get(&source).cloned();
            let kind = match stat.kind {
                FileKind::Directory => NodeKind::Directory,
                FileKind::Link => NodeKind::Link(stat.target.unwrap_or_default()),
                FileKind::File if unknown_cause.is_some() => {
                    NodeKind::File(LargeContent::default())
                }
                FileKind::File => {
                    NodeKind::File(self.host.files().read_large(&source)?.unwrap_or_default())
                }
                _ => continue,
            };
            self.host
                .overlay()
                .insert(target.clone(), Node { kind, mode: stat.mode, ..owner.clone() });
            self.host
                .overlay()
                .unknown_content
                .extend(unknown_cause.map(|why| (target.clone(), why)));
            self.predict_copy(&source, &target, owner)?;
        }
        Ok(())
    }

    /// Returns the mode of a new home directory, based on the task's umask or `/etc/login.defs`.
    fn home_mode(&mut self, desired: &DesiredUser) -> Result<u32, ModuleError> {
        let octal = |text: String| u32::from_str_radix(text.trim(), 8).ok();
        let umask = desired
            .umask
            .clone()
            .or(self.login_defs_setting("UMASK")?)
            .and_then(octal)
            .unwrap_or(0o022);
        Ok(self
            .login_defs_setting("HOME_MODE")?
            .filter(|_| desired.umask.is_none())
            .and_then(octal)
            .unwrap_or(0o777 & !umask))
    }

    /// Creates a user's missing home directory and populates it from the skeleton.
    pub(super) fn create_missing_home(
        &mut self,
        user: &User,
        desired: &DesiredUser,
    ) -> Result<(), ModuleError> {
        let home = PathBuf::from(&user.entry.home);
        if !desired.create_home
            || !home.is_absolute()
            || self.host.files().stat_followed(&home)?.is_some()
        {
            return Ok(());
        }
        let mode = self.home_mode(desired)?;
        if let Some(parent) = home.parent() {
            self.host.files().converge(
                parent,
                &DesiredPath {
                    entry: Some(Entry::Directory),
                    follow: true,
                    ..DesiredPath::default()
                },
            )?;
        }
        let owner = if user.planned { user.entry.name.clone() } else { user.entry.uid.to_string() };
        let group = self.primary_group_of(user);
        let desired_for = |entry: Entry, mode: Option<u32>| DesiredPath {
            entry: Some(entry),
            owner: Some(owner.clone()),
            group: Some(group.clone()),
            mode: mode.map(Mode::Bits),
            ..DesiredPath::default()
        };
        let skeleton = PathBuf::from(desired.skeleton.as_deref().unwrap_or("/etc/skel"));
        self.host.with_metadata(
            |metadata| metadata.creation = Creation::Labelled,
            |host| {
                host.files().converge(&home, &desired_for(Entry::Directory, Some(mode)))?;
                host.accounts().copy_skeleton(&skeleton, &home, &desired_for)
            },
        )
    }

    /// Recursively copies the skeleton directory `from` into `to`. `desired_for` supplies each
    /// entry's owner and mode.
    fn copy_skeleton(
        &mut self,
        from: &Path,
        to: &Path,
        desired_for: &dyn Fn(Entry, Option<u32>) -> DesiredPath,
    ) -> Result<(), ModuleError> {
        if self.host.files().stat_followed(from)?.is_none_or(|s| s.kind != FileKind::Directory) {
            return Ok(());
        }
        for name in self.host.files().entry_names(from)?.unwrap_or_default() {
            let (source, target) = (from.join(&name), to.join(&name));
            let Some(stat) = self.host.files().stat(&source)? else { continue };
            match stat.kind {
                FileKind::Directory => {
                    self.host
                        .files()
                        .converge(&target, &desired_for(Entry::Directory, Some(stat.mode)))?;
                    self.copy_skeleton(&source, &target, desired_for)?;
                }
                FileKind::Link => {
                    let link = stat.target.unwrap_or_default();
                    self.host.files().converge(&target, &desired_for(Entry::Link(link), None))?;
                }
                FileKind::File => {
                    let content = self.host.files().read(&source)?.unwrap_or_default();
                    self.host.files().converge(
                        &target,
                        &desired_for(Entry::File(Content::of(content)), Some(stat.mode)),
                    )?;
                }
                _ => {}
            }
        }
        Ok(())
    }
}

//! Mounted file systems and fstab entries.

use super::devices::Device;
use super::mount_options;
use super::mount_table::{is_mounted_elsewhere, mount_points};
use crate::files::edit::lines;
use crate::files::edit::lines::Lines;
use crate::files::{Content, DesiredPath, Entry, FileKind, encoding};
use crate::overlay::AssumedAttributes;
use crate::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::{Path, PathBuf};

pub(crate) const KIND: &str = Kind::Mount.name();
/// File systems whose files are lost when they are unmounted.
pub(crate) const MEMORY_FS_TYPES: [&str; 2] = ["tmpfs", "ramfs"];

/// Access to a host's mounts.
pub struct Mounts<'a> {
    pub(super) host: &'a mut Host,
}

impl Host {
    /// Returns a handle for managing mounts and fstab.
    pub fn mounts(&mut self) -> Mounts<'_> {
        Mounts { host: self }
    }
}

/// One mounted file system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ActiveMount {
    /// The mount point.
    pub path: String,
    /// The source, such as a device or `host:/export`.
    pub source: String,
    /// The file system type.
    pub fstype: String,
    /// The mount options, including those of the file system.
    pub options: String,
}

/// One line of fstab.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the field names are those of fstab(5)")]
pub struct FstabEntry {
    pub source: String,
    pub path: String,
    pub fstype: String,
    pub options: String,
    pub dump: String,
    pub passno: String,
}

impl FstabEntry {
    fn parse(text: &str) -> Option<FstabEntry> {
        if text.trim_start_matches([' ', '\t']).starts_with('#') {
            return None;
        }
        let f: Vec<String> =
            text.split([' ', '\t']).filter(|field| !field.is_empty()).map(unescape).collect();
        let [source, path, fstype, rest @ ..] = f.as_slice() else { return None };
        let field =
            |i: usize, default: &str| rest.get(i).cloned().unwrap_or_else(|| default.to_string());
        Some(FstabEntry {
            source: source.clone(),
            path: path.clone(),
            fstype: fstype.clone(),
            options: field(0, "defaults"),
            dump: field(1, "0"),
            passno: field(2, "0"),
        })
    }

    /// Formats the fstab line, with octal escapes such as `\040` as in fstab(5). Fails if a field
    /// is empty.
    fn to_line(&self) -> Result<String, ModuleError> {
        let FstabEntry { source, path, fstype, options, dump, passno } = self;
        let fields = [source, path, fstype, options, dump, passno];
        match fields.iter().find(|field| field.is_empty()) {
            Some(field) => Err(lines::invalid_value_error(
                field,
                "cannot be empty: the next field would be read in its place",
            )),
            None => {
                let line = fields.map(|field| escape(field)).join(" ");
                Ok(line.strip_prefix('#').map_or(line.clone(), |rest| format!("\\043{rest}")))
            }
        }
    }

    /// Returns true if this line describes the same mount as `wanted`. Swap has no mount point, so
    /// it is matched by its source. `aliases` are other names of the wanted mount point.
    fn is_same_mount(&self, wanted: &FstabEntry, aliases: &[String]) -> bool {
        let path = |l: &FstabEntry| {
            if l.path == "/" { l.path.clone() } else { l.path.trim_end_matches('/').to_string() }
        };
        (path(self) == path(wanted) || aliases.contains(&self.path))
            && (self.fstype != "swap" || wanted.source == "none" || self.has_same_source(wanted))
    }

    /// Returns true if both lines refer to the same device, even by different names.
    fn has_same_source(&self, wanted: &FstabEntry) -> bool {
        self.source == wanted.source
            || Device::from_name(&self.source)
                .is_some_and(|device| Device::from_name(&wanted.source) == Some(device))
    }

    /// Returns true if the options include `bind` or `rbind`.
    pub(crate) fn is_bind(&self) -> bool {
        self.options.split(',').any(|o| matches!(o, "bind" | "rbind"))
    }
}

/// Decodes the octal escapes of fstab and the kernel, such as `\040` for a space.
pub fn unescape(text: &str) -> String {
    encoding::decode_lossless(&super::mount_table::decode_octal_escapes(&encoding::to_raw_bytes(
        text,
    )))
}

fn escape(text: &str) -> String {
    let needs_escape = |c: char| c == ' ' || c == '\\' || c.is_ascii_control();
    text.chars()
        .map(|c| if needs_escape(c) { format!("\\{:03o}", c as u32) } else { c.to_string() })
        .collect()
}

/// Parses `/proc/self/mountinfo`.
pub(crate) fn parse_mountinfo(text: &str) -> Vec<ActiveMount> {
    let mounted = |line: &str| {
        let (before, after) = line.split_once(" - ")?;
        let before: Vec<&str> = before.split(' ').collect();
        let after: Vec<&str> = after.split(' ').collect();
        let options = match after.get(2) {
            Some(superblock_options) => {
                let mount_options: Vec<&str> = before.get(5)?.split(',').collect();
                let superblock_options = superblock_options
                    .split(',')
                    .filter(|o| !mount_options.contains(o) && !matches!(*o, "rw" | "ro"));
                mount_options
                    .iter()
                    .copied()
                    .chain(superblock_options)
                    .collect::<Vec<_>>()
                    .join(",")
            }
            None => before.get(5)?.to_string(),
        };
        Some(ActiveMount {
            path: unescape(before.get(4)?),
            source: unescape(after.get(1)?),
            fstype: after.first()?.to_string(),
            options,
        })
    };
    text.lines().filter_map(mounted).collect()
}

/// Returns the lines for the mount point of `wanted` that are its own, with their indexes. A mount
/// point can have several entries, such as alternatives with `noauto`; those that resemble `wanted`
/// less than others belong to somebody else.
fn own_entries(lines: &Lines, wanted: &FstabEntry, aliases: &[String]) -> Vec<(usize, FstabEntry)> {
    let entries =
        lines.texts().enumerate().filter_map(|(at, text)| Some((at, FstabEntry::parse(text)?)));
    let mut entries: Vec<_> =
        entries.filter(|(_, line)| line.is_same_mount(wanted, aliases)).collect();
    if entries.len() > 1 {
        let resemblance = |line: &FstabEntry| {
            let same_source = line.has_same_source(wanted);
            (
                same_source,
                same_source && line.fstype == wanted.fstype,
                same_source && line.options == wanted.options,
            )
        };
        let best = entries.iter().map(|(_, line)| resemblance(line)).max();
        entries.retain(|(_, line)| Some(resemblance(line)) == best);
    }
    entries
}

/// Replaces the line for the same mount, or appends a new one. If `is_present` is false, removes all
/// lines for the mount point instead. Other lines are preserved.
fn edit_fstab(
    lines: &mut Lines,
    wanted: &FstabEntry,
    aliases: &[String],
    is_present: bool,
) -> Result<(), ModuleError> {
    if !is_present {
        lines.retain(|text| {
            !FstabEntry::parse(text).is_some_and(|line| line.is_same_mount(wanted, aliases))
        });
        return Ok(());
    }
    let entries = own_entries(lines, wanted, aliases);
    let Some(((at, found), duplicates)) = entries.split_first() else {
        return lines.push(&wanted.to_line()?);
    };
    // Leave an equivalent line as it is formatted.
    let is_equivalent = |line: &FstabEntry| {
        let path = if aliases.contains(&line.path) { &line.path } else { &wanted.path };
        *line == FstabEntry { path: path.clone(), ..wanted.clone() }
    };
    if entries.iter().any(|(_, line)| is_equivalent(line)) {
        return Ok(());
    }
    if duplicates
        .iter()
        .any(|(_, line)| *line != FstabEntry { path: line.path.clone(), ..found.clone() })
    {
        let failure = Failure::new(format!(
            "fstab has several entries for {}, and it is unclear which one the task replaces",
            wanted.path
        ));
        return Err(failure
            .hint("remove the outdated entry, or all of them with `state: absent_from_fstab`")
            .into());
    }
    duplicates.iter().rev().for_each(|(at, _)| lines.remove(*at));
    lines.set(*at, &wanted.to_line()?)
}

impl Mounts<'_> {
    /// Returns the current or planned mount at a path; the topmost one if there are several.
    pub(crate) fn active_mount_at(
        &mut self,
        path: &Path,
    ) -> Result<Option<ActiveMount>, ModuleError> {
        let name = path.to_string_lossy().into_owned();
        if let Some(state) = self.host.planned_state(KIND, &name) {
            let text = |key: &str| state.get(key).map(Value::to_string).unwrap_or_default();
            let current = ActiveMount {
                path: name,
                source: text("source"),
                fstype: text("fstype"),
                options: text("options"),
            };
            return Ok((!matches!(state, Value::Null)).then_some(current));
        }
        let real = std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
        let text = super::mount_table::read_mountinfo()
            .map_err(|e| ModuleError::failed(format!("cannot read /proc/self/mountinfo: {e}")))?;
        let table = parse_mountinfo(&String::from_utf8_lossy(&text));
        Ok(table.into_iter().rev().find(|m| Path::new(&m.path) == real))
    }

    /// Returns the line in fstab that describes the same mount as `wanted`.
    pub(crate) fn find_fstab_entry(
        &mut self,
        fstab: &Path,
        wanted: &FstabEntry,
    ) -> Result<Option<FstabEntry>, ModuleError> {
        let text = encoding::decode_lossless(&self.host.files().read(fstab)?.unwrap_or_default());
        let aliases = self.aliases_in_fstab(&text, &wanted.path);
        Ok(own_entries(&Lines::parse(&text), wanted, &aliases)
            .into_iter()
            .next()
            .map(|(_, line)| line))
    }

    /// Returns true if fstab has other entries for the mount point than the line's own.
    fn has_other_entries(&mut self, fstab: &Path, line: &FstabEntry) -> Result<bool, ModuleError> {
        let lines = self.host.read_lines(fstab)?;
        let aliases = self.aliases_in_fstab(&lines.to_text(), &line.path);
        let entries = lines.texts().filter_map(FstabEntry::parse);
        let count = entries.filter(|entry| entry.is_same_mount(line, &aliases)).count();
        Ok(count > own_entries(&lines, line, &aliases).len())
    }

    /// Returns the mount points in the `text` of fstab that are other names for `path`, as through
    /// a symlink.
    fn aliases_in_fstab(&mut self, text: &str, path: &str) -> Vec<String> {
        let active = mount_points();
        let mut resolve = |name: &str| {
            let path = Path::new(name);
            // An active mount point has no links, and inspecting it hangs if its server is down.
            if !path.is_absolute() || active.iter().any(|mount| mount.path == path) {
                return path.to_owned();
            }
            self.host.files().resolve_symlinks(path).unwrap_or_else(|_| path.to_owned())
        };
        let target = resolve(path);
        let names = text.lines().filter_map(FstabEntry::parse).map(|line| line.path);
        names.filter(|name| name.trim_end_matches('/') != path && resolve(name) == target).collect()
    }

    /// Adds or updates a line in fstab or, unless `is_present`, removes the lines for its mount.
    /// Returns whether the file changed, and the path of the backup if one was made.
    pub fn converge_fstab(
        &mut self,
        fstab: &Path,
        line: &FstabEntry,
        is_present: bool,
        backup: bool,
    ) -> Result<(bool, Option<PathBuf>), ModuleError> {
        let before = self.host.files().read(fstab)?;
        if before.is_none() && !is_present {
            return Ok((false, None));
        }
        let existing_lines = Lines::from_bytes(before.as_deref().unwrap_or_default());
        let mut after = existing_lines.clone();
        let text = encoding::decode_lossless(before.as_deref().unwrap_or_default());
        edit_fstab(&mut after, line, &self.aliases_in_fstab(&text, &line.path), is_present)?;
        if after == existing_lines {
            return Ok((false, None));
        }
        let backup_path =
            if backup && before.is_some() { Some(self.host.files().backup(fstab)?) } else { None };
        Ok((self.write_fstab(fstab, &after)?, backup_path))
    }

    fn write_fstab(&mut self, fstab: &Path, lines: &Lines) -> Result<bool, ModuleError> {
        let entry = Some(Entry::File(Content::of(lines.to_bytes())));
        self.host
            .files()
            .converge(fstab, &DesiredPath { entry, follow: true, ..DesiredPath::default() })
    }

    /// Mounts the entry `line`, through the file `fstab` if one is given, replacing a different
    /// source that is mounted there. `force_remount` remounts it even if it is mounted, because the
    /// entry has changed.
    pub fn mount(
        &mut self,
        line: &FstabEntry,
        fstab: Option<&Path>,
        force_remount: bool,
    ) -> Result<(), ModuleError> {
        self.host.declare_resource(KIND, &*line.path, false);
        let path = PathBuf::from(&line.path);
        let current = self.active_mount_at(&path)?;
        let is_other_source = match &current {
            Some(current) => self.has_different_source(current, line, force_remount),
            None => false,
        };
        if let Some(current) = current.as_ref().filter(|_| !is_other_source && !force_remount) {
            return self.remount_if_options_inactive(line, current);
        }
        self.require_source(line)?;
        if let Some(current) = &current {
            if is_other_source {
                self.require_no_files_in_memory(current)?;
            } else if let Some(option) = mount_options::ignored_by_remount(current, &line.options) {
                self.host.warn(format!(
                    "{option} takes effect only when {} is next mounted; to change it now, use `file`",
                    line.path
                ));
            }
        }
        if self.host.files().stat_followed(&path)?.is_none() {
            self.host.files().converge(
                &path,
                &DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() },
            )?;
        }
        let mut change = Change::new(Action::Update, Kind::Mount, &*line.path);
        if !is_other_source {
            let (before, after) =
                if current.is_some() { ("mounted", "remounted") } else { ("unmounted", "mounted") };
            change = change.field("state", before, after);
        }
        if let Some(m) = current
            .as_ref()
            .filter(|m| is_other_source || m.source != line.source && !line.is_bind())
        {
            change = change.field("source", self.describe_source(m), line.source.as_str());
        }
        self.host.record_change(change);
        if is_other_source {
            self.require_no_submounts(&path)?;
            self.test_mount(line)?;
            self.run_mount_command(
                &["umount", "--", &line.path],
                &format!("cannot unmount {}", line.path),
            )?;
        } else if let Some(current) = &current {
            let remount_output = self.host.run_mutating(&remount_command(line, fstab))?;
            let Some(refusal) = remount_output.filter(|output| !output.success()) else {
                self.store_prediction(line, true);
                return Ok(());
            };
            if MEMORY_FS_TYPES.contains(&current.fstype.as_str()) && !line.is_bind() {
                let failure = Failure::new(format!(
                    "Error remounting {}: {}",
                    line.path,
                    refusal.stderr_text().trim()
                ));
                return Err(failure
                    .hint("it is not unmounted, which would destroy its files")
                    .into());
            }
            // Some options, such as those of NFS, cannot be changed by a remount.
            self.run_mount_command(
                &["umount", "--", &line.path],
                &format!("cannot unmount {}", line.path),
            )?;
        }
        // Given only a mount point, `mount` uses its first entry.
        let fstab = match fstab {
            Some(file) if self.has_other_entries(file, line)? => None,
            file => file,
        };
        let fstab_text = fstab.map(|f| f.to_string_lossy().into_owned());
        let command: Vec<&str> = match fstab_text.as_deref() {
            Some("/etc/fstab") => vec!["mount", "--", &line.path],
            Some(file) => vec!["mount", "-T", file, "--", &line.path],
            None => vec![
                "mount",
                "-t",
                &line.fstype,
                "-o",
                &line.options,
                "--",
                &line.source,
                &line.path,
            ],
        };
        let result = self.run_mount_command(&command, &format!("Error mounting {}", line.path));
        if let Some(former) =
            current.filter(|_| result.is_err() && !is_other_source && !line.is_bind())
        {
            // Unmounting an image frees its loop device, so the mount's own source may be gone.
            self.mount_again(&ActiveMount { source: line.source.clone(), ..former })?;
        }
        result?;
        self.store_prediction(line, true);
        if !self.host.is_live() {
            return self.predict_mount_content(line);
        }
        match self.active_mount_at(&path)? {
            None => Err(ModuleError::failed(format!(
                "{} did not converge: mount reported no error, but nothing is mounted there",
                line.path
            ))),
            Some(current) if self.has_different_source(&current, line, false) => {
                let (path, mounted_source) = (&line.path, self.describe_source(&current));
                Err(ModuleError::failed(format!(
                    "{path} did not converge: {mounted_source} is mounted there, not {}",
                    line.source
                )))
            }
            Some(_) => Ok(()),
        }
    }

    /// Fails if unmounting would destroy files.
    fn require_no_files_in_memory(&mut self, mounted: &ActiveMount) -> Result<(), ModuleError> {
        if !MEMORY_FS_TYPES.contains(&mounted.fstype.as_str())
            || is_mounted_elsewhere(Path::new(&mounted.path))
        {
            return Ok(());
        }
        let Some(names) = self.host.files().summarise_entries(Path::new(&mounted.path))? else {
            return Ok(());
        };
        let failure = Failure::new(format!(
            "the {} at {} contains {names}, which replacing it would destroy",
            mounted.fstype, mounted.path
        ));
        Err(self.host.defer_failure(failure.hint("to discard them, set `state: unmounted` first")))
    }

    /// Restores a mount that was unmounted for options that turned out to be invalid.
    fn mount_again(&mut self, former: &ActiveMount) -> Result<(), ModuleError> {
        let ActiveMount { path, source, fstype, options } = former;
        let command = Command::new(["mount", "-t", fstype, "-o", options, "--", source, path]);
        if self.host.run_mutating(&command)?.is_some_and(|output| !output.success()) {
            self.host.warn(format!("{path} is unmounted now: its former options fail too"));
        }
        Ok(())
    }

    /// Remounts a file system on which some of the line's options are not in force. It is never
    /// unmounted for that.
    fn remount_if_options_inactive(
        &mut self,
        line: &FstabEntry,
        current: &ActiveMount,
    ) -> Result<(), ModuleError> {
        let missing = mount_options::inactive_options(current, &line.options);
        // The helper of a FUSE file system decides which options reach the kernel, and cannot
        // remount.
        if missing.is_empty() || current.fstype.starts_with("fuse") {
            return Ok(());
        }
        let missing = missing.join(",");
        // A drift check ignores mere events, so it gets the declared state instead of the action.
        let after = if self.host.is_drift_check() { "mounted" } else { "remounted" };
        self.host.record_change(Change::new(Action::Update, Kind::Mount, &*line.path).field(
            "state",
            format!("mounted without {missing}"),
            after,
        ));
        self.run_mount_command(
            &["mount", "-o", &format!("remount,{}", line.options), "--", &line.path],
            &format!("Error remounting {}", line.path),
        )?;
        self.store_prediction(line, true);
        let after = self.active_mount_at(Path::new(&line.path))?;
        if after
            .is_some_and(|after| !mount_options::inactive_options(&after, &line.options).is_empty())
        {
            return Err(ModuleError::failed(format!(
                "{} did not converge: remounting did not apply {missing}",
                line.path
            )));
        }
        Ok(())
    }

    /// Mounts the file system that `line` describes without using fstab, or remounts it if generic
    /// options such as `ro` differ. Fails if another source is mounted there.
    pub fn mount_without_fstab(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        let current = self.active_mount_at(Path::new(&line.path))?;
        if let Some(other) = &current
            && self.has_different_source(other, line, false)
        {
            let message = format!(
                "{} is mounted at {} already, not {}",
                self.describe_source(other),
                line.path,
                line.source
            );
            return Err(Failure::new(message)
                .hint("unmount it first with `state: unmounted`")
                .into());
        }
        let needs_remount = current.is_some_and(|current| {
            !mount_options::inactive_options(&current, &line.options).is_empty()
        });
        self.mount(line, None, needs_remount)
    }

    /// Remounts the file system with the line's options, unconditionally.
    pub fn remount(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        if self.active_mount_at(Path::new(&line.path))?.is_none() {
            let failure =
                Failure::new(format!("cannot remount {}: nothing is mounted there", line.path));
            return Err(failure.hint("`state: mounted` mounts it").into());
        }
        self.host.record_change(Change::new(Action::Update, Kind::Mount, &*line.path).field(
            "state",
            "mounted",
            "remounted",
        ));
        self.run_mount_command(
            &["mount", "-o", &format!("remount,{}", line.options), "--", &line.path],
            &format!("Error remounting {}", line.path),
        )
    }

    /// Unmounts the file system if it is mounted.
    pub fn unmount(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        self.host.declare_resource(KIND, &*line.path, true);
        self.unmount_as(line, Action::Update)
    }

    /// Unmounts the file system if it is mounted, and removes its line from fstab.
    pub(crate) fn remove(&mut self, line: &FstabEntry, fstab: &Path) -> Result<(), ModuleError> {
        // A saved plan removes only the resources that it names.
        if self.active_mount_at(Path::new(&line.path))?.is_none()
            && self.find_fstab_entry(fstab, line)?.is_some()
        {
            self.host.record_change(Change::new(Action::Delete, Kind::Mount, &*line.path));
        }
        // Unmount first, so that a busy file system keeps its line.
        self.unmount_as(line, Action::Delete)?;
        if !self.has_other_entries(fstab, line)? {
            return self.converge_fstab(fstab, line, false, false).map(drop);
        }
        let mut lines = self.host.read_lines(fstab)?;
        let aliases = self.aliases_in_fstab(&lines.to_text(), &line.path);
        own_entries(&lines, line, &aliases).iter().rev().for_each(|(at, _)| lines.remove(*at));
        self.write_fstab(fstab, &lines).map(drop)
    }

    fn unmount_as(&mut self, line: &FstabEntry, action: Action) -> Result<(), ModuleError> {
        let path = Path::new(&line.path);
        if self.active_mount_at(path)?.is_none() {
            return Ok(());
        }
        self.require_no_submounts(path)?;
        self.host.record_change(Change::new(action, Kind::Mount, &*line.path).field(
            "state",
            "mounted",
            "unmounted",
        ));
        self.run_mount_command(
            &["umount", "--", &line.path],
            &format!("Error unmounting {}", line.path),
        )
        .map_err(|error| super::mount_holders::name_holders(error, path))?;
        self.store_prediction(line, false);
        if !self.host.is_live() {
            // The directory underneath cannot be inspected until it is unmounted.
            let cause = format!("the directory hidden by the mount {}", line.path);
            return self.host.replace_directory(path, Some(&cause));
        }
        if self.active_mount_at(path)?.is_some() {
            return Err(ModuleError::failed(format!(
                "{} did not converge: something is still mounted there",
                line.path
            )));
        }
        Ok(())
    }

    /// Stores in a plan's overlay whether the line is mounted. Does nothing in an apply.
    fn store_prediction(&mut self, line: &FstabEntry, mounted: bool) {
        if !self.host.is_live() {
            let text = |t: &str| Value::str(t);
            let state = Value::map([
                ("source", text(&line.source)),
                ("fstype", text(&line.fstype)),
                ("options", text(&line.options)),
            ]);
            self.host.overlay().set_state(
                KIND,
                &line.path,
                if mounted { state } else { Value::Null },
            );
        }
    }

    /// Updates a plan's overlay for a new mount: the mount point's old content is hidden, and its
    /// new content is unknown unless the source is known to be empty.
    fn predict_mount_content(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
        let (path, source) = (Path::new(&line.path), Path::new(&line.source));
        let cause = format!("the mount {}", line.path);
        if self
            .host
            .files()
            .stat_followed(path)?
            .is_some_and(|stat| stat.kind != FileKind::Directory)
        {
            self.host.mark_content_unknown(Some(&line.path), &cause);
            return Ok(());
        }
        let is_empty = match line.is_bind() {
            true => {
                matches!(self.host.files().entry_names(source), Ok(Some(names)) if names.is_empty())
            }
            false => {
                matches!(line.fstype.as_str(), "tmpfs" | "ramfs")
                    || self.host.has_planned_signatures(&line.source)
            }
        };
        self.host.replace_directory(path, (!is_empty).then_some(cause.as_str()))?;
        // Even an empty file system brings its own root directory.
        let resolved = self.host.files().resolve_symlinks(path)?;
        if let Some(Some(node)) = self.host.overlay.nodes.get_mut(&resolved) {
            let by = cause;
            node.assumed = Some(AssumedAttributes { by, mode: true, owner: true, group: true });
        }
        Ok(())
    }

    /// Runs a modifying command, except in a plan, and fails with the message `error_context` if it
    /// does not succeed.
    pub(super) fn run_mount_command(
        &mut self,
        argv: &[&str],
        error_context: &str,
    ) -> Result<(), ModuleError> {
        self.host
            .run_mutating(&Command::new(argv.iter().copied()))?
            .map(|o| o.require_success(error_context))
            .transpose()
            .map(|_| ())
    }
}

/// Returns the command that remounts `line`. `mount` adds the line's options to those in fstab or,
/// if it finds no entry there, to those in force, which would keep options that the line has lost.
fn remount_command(line: &FstabEntry, fstab: Option<&Path>) -> Command {
    let mut command = Command::new(["mount"]);
    if let Some(file) = fstab.filter(|file| *file != Path::new("/etc/fstab")) {
        command.argv.extend(["-T".to_owned(), file.to_string_lossy().into_owned()]);
    }
    let options = format!("remount,{}", line.options);
    command.argv.extend(["-o", &options, "--", &line.path].map(String::from));
    command
}

/// Returns true if a mounted type matches the wanted one. The kernel reports different names for
/// mount helpers and newer protocol versions.
pub(super) fn matches_fs_type(mounted: &str, wanted: &str) -> bool {
    let plain = |name: &str| name.trim_start_matches("fuse.").to_string();
    matches!(wanted, "auto" | "none")
        || plain(mounted) == plain(wanted)
        || matches!(
            (wanted, mounted),
            (_, "fuseblk") | ("nfs", "nfs4") | ("smb3", "cifs") | ("cifs", "smb3")
        )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::SeededRandom;

    fn edit(text: &str, wanted: &FstabEntry, is_present: bool) -> String {
        let mut lines = Lines::parse(text);
        super::edit_fstab(&mut lines, wanted, &[], is_present).unwrap();
        lines.to_text()
    }

    fn line(source: &str, path: &str, options: &str) -> FstabEntry {
        FstabEntry::parse(&format!("{source} {path} ext4 {options} 0 2")).unwrap()
    }

    const FSTAB: &str = "# static\nUUID=1  /      ext4  errors=remount-ro  0 1\n\n/dev/sdb1\t/data\\040x ext4 defaults 0 2 # old\nnone none swap sw 0 0\n";

    #[test]
    fn fstab_keeps_the_rest() {
        let wanted = line("/dev/sdb1", "/data\\040x", "noatime");
        let changed = edit(FSTAB, &wanted, true);
        assert_eq!(
            changed,
            FSTAB.replace(
                "/dev/sdb1\t/data\\040x ext4 defaults 0 2 # old",
                "/dev/sdb1 /data\\040x ext4 noatime 0 2"
            )
        );
        assert_eq!(edit(&changed, &wanted, true), changed);
        assert_eq!(edit(FSTAB, &line("UUID=1", "/", "errors=remount-ro"), true).lines().count(), 5);
        assert!(
            edit(FSTAB, &line("x", "/new", "defaults"), true)
                .ends_with("sw 0 0\nx /new ext4 defaults 0 2\n")
        );
        assert!(!edit(FSTAB, &wanted, false).contains("sdb1"));
        assert_eq!(edit("", &wanted, false), "");
    }

    #[test]
    fn entries_round_trip() {
        let mut chance = SeededRandom(1);
        let pieces = [
            " ",
            "\\",
            "\\040",
            "04",
            "#",
            "a",
            "\u{e9}",
            "\u{a0}",
            "\t",
            "\n",
            "\r",
            ",",
            "/",
            "- ",
            "\u{10ffe9}",
        ];
        for _ in 0..3000 {
            let mut field = || chance.text(&pieces, 5) + "x";
            let line = FstabEntry {
                source: field(),
                path: field(),
                fstype: field(),
                options: field(),
                dump: field(),
                passno: field(),
            };
            let text = line.to_line().unwrap();
            assert!(!text.contains(['\n', '\r', '\t']), "{text:?}");
            assert_eq!(FstabEntry::parse(&text), Some(line), "{text:?}");
            parse_mountinfo(&chance.text(&pieces, 40));
        }
    }

    #[test]
    fn swap_is_identified_by_source() {
        let two = "/a none swap sw 0 0\n/b none swap sw 0 0\n";
        let wanted =
            |source: &str| FstabEntry { fstype: "auto".into(), ..line(source, "none", "defaults") };
        assert_eq!(edit(two, &wanted("/a"), false), "/b none swap sw 0 0\n");
        assert_eq!(edit(two, &wanted("none"), false), "");
    }

    #[test]
    fn file_system_type_aliases() {
        for (mounted, wanted) in [
            ("fuse.glusterfs", "glusterfs"),
            ("fuse.sshfs", "fuse.sshfs"),
            ("nfs4", "nfs"),
            ("fuseblk", "ntfs-3g"),
            ("xfs", "auto"),
        ] {
            assert!(matches_fs_type(mounted, wanted), "{mounted} {wanted}");
        }
        assert!(!matches_fs_type("ext4", "xfs") && !matches_fs_type("nfs", "nfs4"));
    }

    #[test]
    fn mountinfo() {
        let table = parse_mountinfo(
            "36 35 98:0 /mnt1 /mnt/a\\040b rw,noatime master:1 - ext3 /dev/root rw,errors=continue\n25 1 0:5 / /dev rw shared:2 - devtmpfs udev rw,size=8k\n",
        );
        assert_eq!(
            table[0],
            ActiveMount {
                path: "/mnt/a b".into(),
                source: "/dev/root".into(),
                fstype: "ext3".into(),
                options: "rw,noatime,errors=continue".into()
            }
        );
        assert_eq!(table[1].options, "rw,size=8k");
    }

    #[test]
    fn another_entry_for_the_mount_point_is_kept() {
        let two = "/dev/a /m ext4 noauto 0 2\n/dev/b /m ext4 defaults 0 2\n";
        assert_eq!(edit(two, &line("/dev/a", "/m", "noauto"), true), two);
        assert_eq!(edit(two, &line("/dev/b", "/m", "ro"), true), two.replace("defaults", "ro"));
        assert!(
            edit_fstab(&mut Lines::parse(two), &line("/dev/c", "/m", "ro"), &[], true).is_err()
        );
        let same = "/dev/a /m ext4 ro 0 2\n".repeat(2);
        assert_eq!(edit(&same, &line("/dev/c", "/m", "ro"), true), "/dev/c /m ext4 ro 0 2\n");
    }
}

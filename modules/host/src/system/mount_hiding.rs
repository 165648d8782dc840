//! Keeps a new mount from hiding data. A service that finds its directory empty starts afresh, and a
//! blockchain node founds another chain.

use super::mount_table::is_same_file;
use super::mounts::{FstabEntry, MEMORY_FS_TYPES, Mounts};
use crate::Command;
use crate::command::quoted;
use crate::services::systemd::{Scope, Unit};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const LOST_AND_FOUND: &str = "lost+found";

/// The file systems that can be mounted without any write, because `norecovery` skips their journal.
const INSPECTABLE_IN_PLAN: [&str; 3] = ["ext3", "ext4", "xfs"];

/// Mounts a source for this process alone. Prints `content` unless it is empty, and then those of the
/// further arguments that exist on it.
const INSPECTION_SCRIPT: &str = r#"mount -t "$1" -o "$2" -- "$3" "$4" || exit
point=$4; shift 4
ls -A -- "$point" | grep -qvx lost+found && echo content
for path; do [ ! -e "$path" ] || printf '%s\n' "$path"; done
umount -- "$point""#;

/// What a file system holds that is not mounted yet.
struct SourceContent {
    is_empty: bool,
    /// The genesis files that will still be at their paths.
    genesis_files: Vec<PathBuf>,
}

impl Mounts<'_> {
    /// Fails if mounting `line` would hide a genesis or a running service's directory, or if an empty
    /// disk would hide files that are older than this apply. `may_hide_files` permits only the last.
    ///
    /// # Errors
    /// As described, or the source cannot be inspected.
    pub fn require_nothing_hidden(
        &mut self,
        line: &FstabEntry,
        may_hide_files: bool,
    ) -> Result<(), ModuleError> {
        let path = Path::new(&line.path);
        // An overlay usually has the mount point as one of its layers.
        if line.fstype == "overlay" || line.is_bind() && is_same_file(path, Path::new(&line.source))
        {
            return Ok(());
        }
        if let Some(current) = self.active_mount_at(path)?
            && !self.has_different_source(&current, line, false)
        {
            return Ok(());
        }
        // The mount point may be a file, or have content that a plan does not know yet.
        let Ok(Some(names)) = self.host.files().summarise_entries(path) else { return Ok(()) };
        let point = self.host.files().resolve_symlinks(path)?;
        let mounting = format!("mounting {} at {}", line.source, line.path);

        let mut genesis_files: Vec<PathBuf> = self.host.recorded_chains()?.into_keys().collect();
        genesis_files.retain(|file| file.starts_with(&point) && file.exists());
        let is_in_memory = MEMORY_FS_TYPES.contains(&line.fstype.as_str()) && !line.is_bind();
        let has_old_files = !may_hide_files
            && !is_in_memory
            && has_file_from_before(&point, self.host.start_of_attempts()?);
        let content = if is_in_memory {
            Some(SourceContent { is_empty: true, genesis_files: Vec::new() })
        } else if has_old_files || !genesis_files.is_empty() {
            self.inspect_source(line, &point, &genesis_files)?
        } else {
            None
        };

        if let Some(content) = &content
            && let Some(genesis) =
                genesis_files.iter().find(|file| !content.genesis_files.contains(file))
        {
            let failure =
                Failure::new(format!("{mounting} would hide the genesis {}", genesis.display()));
            let hint = format!(
                "{}. To end the chain instead, remove its directory with `file`",
                moving_steps(line)
            );
            return Err(self.host.defer_failure(failure.hint(hint)));
        }
        if has_old_files && content.as_ref().is_some_and(|content| content.is_empty) {
            let failure =
                Failure::new(format!("{mounting} would hide {names} behind an empty disk"));
            let hint = format!(
                "{}. To hide the files on purpose, set `hide_files: true`",
                moving_steps(line)
            );
            return Err(self.host.defer_failure(failure.hint(hint)));
        }
        if let Some((unit, directory)) = self.running_unit_within(&point)? {
            let failure = Failure::new(format!(
                "{mounting} would hide {} from the running {unit}",
                directory.display()
            ));
            let hint = format!("stop {unit} first, and copy its files if the disk lacks them");
            return Err(self.host.defer_failure(failure.hint(hint)));
        }
        if !may_hide_files {
            self.host.warn(format!("{mounting} hides the files that are already there: {names}"));
        }
        Ok(())
    }

    /// Returns `None` if the source's content is not known yet.
    fn inspect_source(
        &mut self,
        line: &FstabEntry,
        point: &Path,
        genesis_files: &[PathBuf],
    ) -> Result<Option<SourceContent>, ModuleError> {
        if line.is_bind() {
            let source = Path::new(&line.source);
            let Ok(Some(names)) = self.host.files().list(source) else { return Ok(None) };
            let exists = |file: &&PathBuf| {
                let moved = file.strip_prefix(point).map(|relative| source.join(relative));
                moved.is_ok_and(|moved| !matches!(self.host.files().stat(&moved), Ok(None)))
            };
            let genesis_files = genesis_files.iter().filter(exists).cloned().collect();
            return Ok(Some(SourceContent {
                is_empty: names.iter().all(|name| name == LOST_AND_FOUND),
                genesis_files,
            }));
        }
        let options = if self.host.is_live() {
            self.require_source(line)?;
            line.options.as_str()
        } else if self.host.has_planned_signatures(&line.source) {
            return Ok(Some(SourceContent { is_empty: true, genesis_files: Vec::new() }));
        } else if INSPECTABLE_IN_PLAN.contains(&line.fstype.as_str()) {
            "ro,norecovery"
        } else {
            return Ok(None);
        };
        let mut command = Command::new([
            "unshare",
            "-m",
            "sh",
            "-c",
            INSPECTION_SCRIPT,
            "sh",
            &line.fstype,
            options,
            &line.source,
        ]);
        let paths = [point].into_iter().chain(genesis_files.iter().map(PathBuf::as_path));
        command.argv.extend(paths.map(|path| path.display().to_string()));
        let output = self.host.query(&command)?;
        if !output.success() && !self.host.is_live() {
            return Ok(None);
        }
        let text = output
            .require_success(&format!("cannot check whether {} is empty", line.source))?
            .stdout_text();
        let is_empty = text.lines().all(|line| line != "content");
        Ok(Some(SourceContent {
            is_empty,
            genesis_files: text.lines().map(PathBuf::from).collect(),
        }))
    }

    /// Returns a running unit that a task manages, with one of its directories at or below `point`.
    fn running_unit_within(
        &mut self,
        point: &Path,
    ) -> Result<Option<(String, PathBuf)>, ModuleError> {
        if !self.host.runs_systemd() {
            return Ok(None);
        }
        for name in self.host.managed_units()? {
            let unit = match self.host.units(Scope::System).observe(&name) {
                Err(ModuleError::Unknown(_)) => continue,
                unit => unit?,
            };
            if unit.property("SubState") != "running" {
                continue;
            }
            let mut directories = directories_of(&unit).filter_map(|path| path.canonicalize().ok());
            if let Some(directory) =
                directories.find(|path| path.starts_with(point) && path.is_dir())
            {
                return Ok(Some((name, directory)));
            }
        }
        Ok(None)
    }
}

/// Returns the paths that may be a service's working and data directories.
fn directories_of(unit: &Unit) -> impl Iterator<Item = PathBuf> {
    let state = unit.property("StateDirectory").split_whitespace();
    let named = unit.command_words().into_iter().chain(unit.working_directory());
    let named = named.filter(|word| word.starts_with('/')).map(PathBuf::from);
    named.chain(state.map(|name| Path::new("/var/lib").join(name)))
}

/// Returns true if anything but a directory below `point` was created before `time`, or has no known age.
fn has_file_from_before(point: &Path, time: SystemTime) -> bool {
    let mut pending = vec![point.to_owned()];
    while let Some(directory) = pending.pop() {
        // In a plan, the mount point may not exist yet.
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            match entry.metadata() {
                _ if directory == point && entry.file_name() == LOST_AND_FOUND => {}
                Ok(metadata) if metadata.is_dir() => pending.push(entry.path()),
                Ok(metadata) if metadata.created().is_ok_and(|created| created >= time) => {}
                _ => return true,
            }
        }
    }
    false
}

fn moving_steps(line: &FstabEntry) -> String {
    if MEMORY_FS_TYPES.contains(&line.fstype.as_str()) && !line.is_bind() {
        return "a file system in memory cannot keep the data, so mount a disk".to_owned();
    }
    let (source, path) = (quoted(&line.source), quoted(&line.path));
    let commands = if line.is_bind() {
        format!("cp -a {path}/. {source}")
    } else {
        let (fstype, options) = (quoted(&line.fstype), quoted(&line.options));
        format!(
            "d=$(mktemp -d) && mount -t {fstype} -o {options} {source} $d && cp -a {path}/. $d && umount $d"
        )
    };
    format!(
        "to move the data, stop the services that use it, run `{commands}` on the host, and apply again"
    )
}

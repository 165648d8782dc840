//! The `mount` module: manages mounts and their fstab entries.

use contract::{arguments, module};
use host::Host;
use host::files::{DesiredPath, Entry};
use host::system::mounts::FstabEntry;
use host::system::warn_about_undeclared_restrictions;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

choices! {
    pub enum State {
        Mounted = "mounted", Unmounted = "unmounted", Present = "present", Absent = "absent", Remounted = "remounted",
        AbsentFromFstab = "absent_from_fstab", Ephemeral = "ephemeral",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["path", "src"];
        @paths [path, src];
        /// Path of the mount point.
        path ["name"]: String,
        /// What to mount, such as a device, `UUID=…`, `host:/export`, or a directory for a bind
        /// mount.
        src: Option<String>,
        /// File system type.
        fstype: Option<String>,
        /// Comma-separated mount options. If the fstab entry is unchanged, a restriction that is in
        /// force but not listed, such as `ro`, stays and causes a warning. List `rw` to lift it.
        opts: Option<String>,
        /// The fstab field that selects the file system for `dump` backups.
        dump: String = "0".to_string(),
        /// The fstab field that sets the order of `fsck` checks.
        passno: String = "0".to_string(),
        /// Desired state of the mount and its fstab entry.
        ///
        /// `mounted` adds the entry and mounts it. `present` only adds the entry. `ephemeral`
        /// mounts without an entry. `unmounted` only unmounts. `absent` unmounts, removes the
        /// entry, and removes the mount point if it is empty. `absent_from_fstab` only removes the
        /// entry. `remounted` remounts on every run.
        state: State,
        /// File to use instead of `/etc/fstab`.
        fstab: Option<String>,
        /// Mount the file system at boot. If false, `noauto` is added to the options.
        boot: bool = true,
        /// If true, an empty disk may hide the files that are in the mount point. Ansible lacks this.
        hide_files: bool = false,
        /// Back up fstab before changing it.
        backup: bool = false,

        /// Redact the mount options in the task's result.
        opts_no_log: bool = false,
    }
}

module! {
    name: "mount", collection: "ansible.posix", aliases: [], effects: World,
    foresight: Declares,
    values: Lines,
    traits: [consults_earlier_tasks],
    resources: |task| {
        let mount = task.resources(Kind::Mount, "{path}");
        match task.text("state") {
            Some("absent") => mount,
            Some("present") => {
                task.resources(Kind::File, "{fstab=/etc/fstab}").entry("mount", "{path}")
            }
            _ => mount.updated(),
        }
    },
    doc: "Mounts file systems and manages their fstab entries. Other lines in fstab are left \
          unchanged. If a mount point has several entries, the task edits the one with its `src`.\n\n\
          The task fails if an empty disk would hide files that were there before this apply, and prints the \
          commands that move them. No mount hides a genesis, or the working or data directory of a running unit \
          that a task manages.",
    examples: [
        r#"{"path": "/mnt/data", "src": "/dev/sdb1", "fstype": "ext4", "opts": "noatime", "state": "mounted"}"#,
        r#"{"path": "/mnt/data", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let needs_source = matches!(args.state, State::Mounted | State::Present | State::Ephemeral);
    if needs_source && (args.src.is_none() || args.fstype.is_none()) {
        let missing = if args.src.is_none() { "src" } else { "fstype" };
        return Err(Failure::new(format!(
            "`mount` with state {} needs the argument `{missing}`",
            args.state.word()
        ))
        .into());
    }
    if needs_source {
        // Stop early if it is unknown whether the mount point exists, so that the task is not
        // partially planned.
        host.files().stat_followed(Path::new(&args.path))?;
    }
    let entry = fstab_entry(args);
    let fstab = PathBuf::from(args.fstab.as_deref().unwrap_or("/etc/fstab"));
    // Swap areas have no mount point that could identify them.
    if entry.fstype == "swap" || matches!(entry.path.as_str(), "none" | "swap") {
        let backup = converge_state(args, &entry, &fstab, host)?;
        return Ok(outcome(args, &entry, backup, host));
    }
    let existed = host.mounts().exists(&entry, &fstab)?;
    // An entry that is only listed is mounted at the next boot.
    let is_for_boot = !existed && entry.options.split(',').all(|option| option != "noauto");
    if needs_source && (args.state != State::Present || is_for_boot) {
        host.mounts().require_nothing_hidden(&entry, args.hide_files)?;
    }
    let result = converge_state(args, &entry, &fstab, host);
    // Even a task that fails may have created or removed the mount.
    let exists = host.mounts().exists(&entry, &fstab);
    if let Ok(exists) = exists {
        host.mounts().declare(&entry, existed, exists);
    }
    let backup = result?;
    exists?;
    if matches!(args.state, State::Mounted | State::Ephemeral) {
        warn_about_undeclared_restrictions(host, &entry)?;
    }
    Ok(outcome(args, &entry, backup, host))
}

/// Brings the mount and its fstab entry to the task's state. Returns the path of fstab's backup.
fn converge_state(
    args: &Args,
    entry: &FstabEntry,
    fstab: &Path,
    host: &mut Host,
) -> Result<Option<PathBuf>, ModuleError> {
    let swap = entry.fstype == "swap";
    let mut backup = None;
    match args.state {
        State::Present => backup = host.mounts().converge_fstab(fstab, entry, true, args.backup)?.1,
        State::Mounted => {
            let before = host.files().read(fstab)?;
            let (changed, backup_path) =
                host.mounts().converge_fstab(fstab, entry, true, args.backup)?;
            backup = backup_path;
            if !swap && let Err(reason) = host.mounts().mount(entry, Some(fstab), changed) {
                // Restore fstab: an entry that cannot be mounted would prevent the host from
                // booting.
                if changed {
                    host.roll_back_file(fstab, before.map(Into::into))?;
                }
                return Err(reason);
            }
        }
        State::Ephemeral => host.mounts().mount_without_fstab(entry)?,
        State::Remounted => host.mounts().remount(entry)?,
        State::Unmounted => host.mounts().unmount(entry)?,
        State::AbsentFromFstab => {
            backup = host.mounts().converge_fstab(fstab, entry, false, args.backup)?.1
        }
        State::Absent => {
            // Unmount first, so that a busy file system keeps its fstab entry.
            host.mounts().unmount(entry)?;
            backup = host.mounts().converge_fstab(fstab, entry, false, args.backup)?.1;
            let dir = PathBuf::from(&entry.path);
            // Keep any files that the mount was hiding.
            let is_link =
                matches!(host.files().stat(&dir), Ok(Some(stat)) if stat.target.is_some());
            if !is_link
                && host.files().list(&dir).ok().flatten().is_some_and(|names| names.is_empty())
            {
                host.files().converge(
                    &dir,
                    &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
                )?;
            }
        }
    }
    Ok(backup)
}

/// Builds the fstab entry from the task's arguments, adding `noauto` if `boot` is false.
fn fstab_entry(args: &Args) -> FstabEntry {
    let mut options =
        args.opts.clone().filter(|o| !o.is_empty()).unwrap_or_else(|| "defaults".into());
    if !args.boot && !options.split(',').any(|o| o == "noauto") {
        options.push_str(",noauto");
    }
    FstabEntry {
        source: args.src.clone().unwrap_or_else(|| "none".into()),
        path: if args.path.len() > 1 {
            args.path.trim_end_matches('/').to_string()
        } else {
            args.path.clone()
        },
        fstype: args.fstype.clone().unwrap_or_else(|| "auto".into()),
        options,
        dump: args.dump.clone(),
        passno: args.passno.clone(),
    }
}

fn outcome(args: &Args, entry: &FstabEntry, backup: Option<PathBuf>, host: &Host) -> Outcome {
    let outcome = args
        .fstype
        .iter()
        .fold(Outcome::new(), |outcome, fstype| outcome.with("fstype", fstype.as_str()));
    let outcome = outcome
        .with("name", args.path.as_str())
        .with("src", args.src.clone())
        .with(
            "opts",
            if args.opts_no_log { "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER" } else { &entry.options },
        )
        .with("dump", args.dump.as_str())
        .with("passno", args.passno.as_str())
        .with("boot", if args.boot { "yes" } else { "no" })
        .with("fstab", args.fstab.as_deref().unwrap_or("/etc/fstab"));
    outcome
        .with("backup_file", backup.map_or_else(|| "".into(), |copy| host.backup_file_value(&copy)))
}

//! Module `mount`: file systems mounted, and their lines in fstab.

use crate::{arguments, choices, module};
use host::Host;
use host::files::{Desired, Entry};
use host::system::mounts::Line;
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
        /// Where it is mounted.
        path ["name"]: String,
        /// What is mounted: a device, `UUID=…`, `host:/export`, a folder for `bind`, …
        src: Option<String>,
        /// Type of file system.
        fstype: Option<String>,
        /// Options, comma separated.
        opts: Option<String>,
        /// Whether dump backs it up, as fstab has it.
        dump: String = "0".to_string(),
        /// When fsck checks it, as fstab has it.
        passno: String = "0".to_string(),
        /// `mounted`: in fstab and mounted. `present`: in fstab. `ephemeral`: mounted, not in fstab. `unmounted`: not mounted.
        /// `absent`: neither, and its folder removed. `absent_from_fstab`: not in fstab. `remounted`: mounted anew, every time.
        state: State,
        /// Another file than /etc/fstab.
        fstab: Option<String>,
        /// Whether it is mounted when the system starts.
        boot: bool = true,
        /// Keeps a copy of fstab as it was.
        backup: bool = false,

        /// Keeps the options out of what the task returns.
        opts_no_log: bool = false,
    }
}

module! {
    name: "mount", collection: "ansible.posix", aliases: [], effects: World,
    foresight: Declares,
    values: Lines,
    doc: "File systems: mounted now, and in fstab for the next boot. The other lines of fstab stay as they are.",
    examples: [
        r#"{"path": "/mnt/data", "src": "/dev/sdb1", "fstype": "ext4", "opts": "noatime", "state": "mounted"}"#,
        r#"{"path": "/mnt/data", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let needs = matches!(args.state, State::Mounted | State::Present | State::Ephemeral);
    if needs && (args.src.is_none() || args.fstype.is_none()) {
        let missing = if args.src.is_none() { "src" } else { "fstype" };
        return Err(Failure::new(format!("`mount` with state {} needs the argument `{missing}`", args.state.word())).into());
    }
    if needs {
        // Whether its folder is there may not be known yet: nothing is planned by halves.
        host.files().stat_followed(Path::new(&args.path))?;
    }
    let line = line(args);
    let fstab = PathBuf::from(args.fstab.as_deref().unwrap_or("/etc/fstab"));
    let swap = line.fstype == "swap";
    let mut backup = None;
    match args.state {
        State::Present => backup = host.mounts().converge_fstab(&fstab, &line, true, args.backup)?.1,
        State::Mounted => {
            let before = host.files().read(&fstab)?;
            let (changed, kept) = host.mounts().converge_fstab(&fstab, &line, true, args.backup)?;
            backup = kept;
            if !swap && let Err(why) = host.mounts().mount(&line, Some(&fstab), changed) {
                // What cannot be mounted now would keep the host from booting.
                if changed {
                    host.put_back(&fstab, before.map(Into::into))?;
                }
                return Err(why);
            }
        }
        State::Ephemeral => host.mounts().mount_for_now(&line)?,
        State::Remounted => host.mounts().remount(&line)?,
        State::Unmounted => host.mounts().unmount(&line)?,
        State::AbsentFromFstab => backup = host.mounts().converge_fstab(&fstab, &line, false, args.backup)?.1,
        State::Absent => {
            // What is in use stays as it is, at the next boot too.
            host.mounts().unmount(&line)?;
            backup = host.mounts().converge_fstab(&fstab, &line, false, args.backup)?.1;
            let folder = PathBuf::from(&line.path);
            // What lies in a folder under the mount is not what was asked to go.
            if host.files().list(&folder).ok().flatten().is_some_and(|names| names.is_empty()) {
                host.files().converge(&folder, &Desired { entry: Some(Entry::Absent), ..Desired::default() })?;
            }
        }
    }
    Ok(outcome(args, &line, backup, host))
}

/// Builds the fstab entry from the task's arguments, adding `noauto` if `boot` is false.
fn line(args: &Args) -> Line {
    let mut options = args.opts.clone().filter(|o| !o.is_empty()).unwrap_or_else(|| "defaults".into());
    if !args.boot && !options.split(',').any(|o| o == "noauto") {
        options.push_str(",noauto");
    }
    Line {
        source: args.src.clone().unwrap_or_else(|| "none".into()),
        path: if args.path.len() > 1 { args.path.trim_end_matches('/').to_string() } else { args.path.clone() },
        fstype: args.fstype.clone().unwrap_or_else(|| "auto".into()),
        options,
        dump: args.dump.clone(),
        passno: args.passno.clone(),
    }
}

fn outcome(args: &Args, line: &Line, backup: Option<PathBuf>, host: &Host) -> Outcome {
    let outcome = args.fstype.iter().fold(Outcome::new(), |outcome, fstype| outcome.with("fstype", fstype.as_str()));
    let outcome = outcome
        .with("name", args.path.as_str())
        .with("src", args.src.clone())
        .with("opts", if args.opts_no_log { "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER" } else { &line.options })
        .with("dump", args.dump.as_str())
        .with("passno", args.passno.as_str())
        .with("boot", if args.boot { "yes" } else { "no" })
        .with("fstab", args.fstab.as_deref().unwrap_or("/etc/fstab"));
    outcome.with("backup_file", backup.map_or_else(|| "".into(), |copy| host.copy_name(&copy)))
}

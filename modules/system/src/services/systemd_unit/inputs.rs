//! Derives from a unit the files whose changes restart it.

use super::{Args, drop_ins};
use host::Host;
use host::files::FileKind;
use host::services::systemd::{Unit, UnitInputs};
use std::path::{Path, PathBuf};

/// Where systemd looks for a program that a unit names without a path.
const PROGRAM_DIRECTORIES: [&str; 6] =
    ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// Where services keep the files that they write.
const SERVICE_DIRECTORIES: [&str; 3] = ["/run", "/var/run", "/var/lib"];

pub(super) fn inputs<'a>(
    args: &Args,
    name: &'a str,
    unit: &Unit,
    file: &Path,
    host: &mut Host,
) -> UnitInputs<'a> {
    let mut paths = Vec::new();
    for program in unit.exec_paths() {
        if program.starts_with('/') {
            // A service whose program was deleted would not start again.
            let is_missing = matches!(host.files().stat_followed(Path::new(program)), Ok(None));
            paths.extend((!is_missing).then(|| PathBuf::from(program)));
        } else {
            paths.extend(find_program(program, host));
        }
    }
    paths.extend(args.watch.iter().flatten().map(|p| host.expand_home(p)));
    let (mut task_files, environment_files): (Vec<PathBuf>, Vec<PathBuf>) =
        unit.environment_files().map(PathBuf::from).partition(|path| may_write(unit, path, host));
    task_files.extend(command_line_files(unit, host));
    UnitInputs {
        scope: args.scope.to_scope(),
        name,
        file: file.to_owned(),
        drop_ins: drop_ins::paths(file, unit, host),
        paths,
        environment_files,
        task_files,
    }
}

fn find_program(name: &str, host: &mut Host) -> Option<PathBuf> {
    let mut candidates =
        PROGRAM_DIRECTORIES.iter().map(|directory| Path::new(directory).join(name));
    candidates.find(|candidate| matches!(host.files().stat_followed(candidate), Ok(Some(_))))
}

/// Returns true if there is a sign that the service writes one of its own environment files.
fn may_write(unit: &Unit, path: &Path, host: &mut Host) -> bool {
    let is_named = |setting: &&str| unit.property(setting).contains(&*path.to_string_lossy());
    let uid = unit.property("UID").parse::<u32>().ok().filter(|uid| *uid != 0);
    SERVICE_DIRECTORIES.iter().any(|directory| path.starts_with(directory))
        || ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecReload"].iter().any(is_named)
        || matches!(host.files().stat_followed(path), Ok(Some(stat)) if Some(stat.uid) == uid)
}

/// Returns the regular files on the unit's command line. If the unit can reload, its configuration is
/// left to the playbook's handlers, and only programs count.
fn command_line_files(unit: &Unit, host: &mut Host) -> Vec<PathBuf> {
    let can_reload =
        !unit.property("ExecReload").is_empty() || unit.property("Type") == "notify-reload";
    let mut files = Vec::new();
    for word in unit.command_words().into_iter().filter(|word| !word.starts_with('-')) {
        let beside = Path::new(unit.working_directory().unwrap_or("/")).join(word);
        // A wrapper such as `env` looks for a bare name in the search path.
        let program = if word.contains('/') { None } else { find_program(word, host) };
        for path in [beside].into_iter().chain(program) {
            if matches!(host.files().stat_followed(&path), Ok(Some(stat))
                if stat.kind == FileKind::File && (!can_reload || stat.mode & 0o111 != 0))
            {
                files.push(path);
            }
        }
    }
    files
}

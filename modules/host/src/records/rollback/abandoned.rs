//! Deletes the backups of a run whose controller has gone. They are plain copies of files such as
//! sudoers, since a shell must be able to restore them, and may hold secrets.

use super::{FINISHED_MARKER, STARTED_MARKER, STEPS_FILE, TIMERS_DIRECTORY};
use crate::command::quoted;
use crate::records::ledger::removal_check::SAVED_EXTENSION;
use crate::state_files::store;
use std::fs::{self, File};
use std::path::Path;

const TOKEN_PREFIX: &str = "abandoned-";
/// The controller may reconnect within this time, and then still needs the backups.
const RECONNECT_SECS: u64 = 120;

/// Schedules the deletion, at the end of a lost session.
pub(super) fn schedule_deletion() {
    let Some(timers) = store::state_file_path(TIMERS_DIRECTORY) else { return };
    let name = format!("{TOKEN_PREFIX}{}", std::process::id());
    let token = timers.join(&name);
    let script = deletion_script(&timers, &token, RECONNECT_SECS);
    // Without the directory there are no backups. After any other error, the next apply deletes them.
    let _ =
        File::create(&token).and_then(|_| super::run_detached(Some(&unit_name(&name)), &script));
}

fn unit_name(token: &str) -> String {
    format!("engine-{token}.service")
}

/// Leaves the backups to the run that now has the host.
pub(super) fn cancel_deletion(timers: &Path) {
    for entry in fs::read_dir(timers).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        // If the script has removed the token first, it must finish its work.
        if name.starts_with(TOKEN_PREFIX)
            && fs::remove_file(entry.path()).is_ok()
            && super::can_start_units()
        {
            // Without its token, a job that cannot be stopped ends by itself.
            let _ = super::quiet("systemctl").args(["stop", &unit_name(&name)]).status();
        }
    }
}

/// Returns shell commands that wait for armed timers and running rollbacks, for a day at most. Of a
/// rollback that has run, they keep what the next apply needs to report it.
fn deletion_script(timers: &Path, token: &Path, seconds: u64) -> String {
    let [timers, token] = [timers, token].map(|path| quoted(&path.display().to_string()));
    format!(
        r#"sleep {seconds}; cd {timers} || exit 0
busy() {{ for f in */armed-* */left; do [ -e "$f" ] && return; done
  for d in */; do [ -e "$d"{STARTED_MARKER} ] && [ ! -e "$d"{FINISHED_MARKER} ] && return; done; false; }}
n=0; while busy; do [ -e {token} ] && [ "$n" -lt 17280 ] || exit 0; n=$(expr "$n" + 1); sleep 5; done
rm {token} || exit 0
for d in */; do
  case "$d" in *.{SAVED_EXTENSION}/) continue;; esac
  [ -e "$d"{FINISHED_MARKER} ] || rm -rf -- "$d"
  for f in "$d"*; do
    case "$f" in */{STARTED_MARKER}|*/{FINISHED_MARKER}|*/{STEPS_FILE}|*/access|*/boot|*/reported) ;; *) rm -rf -- "$f";; esac
  done
done"#
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the script over these files, and returns those that are left.
    fn survivors<'a>(files: &[&'a str], is_cancelled: bool) -> Vec<&'a str> {
        let timers = tempfile::tempdir().unwrap();
        for path in files.iter().map(|file| timers.path().join(file)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "secret").unwrap();
        }
        let token = timers.path().join(format!("{TOKEN_PREFIX}1"));
        fs::write(&token, "").unwrap();
        if is_cancelled {
            cancel_deletion(timers.path());
        }
        let script = deletion_script(timers.path(), &token, 0);
        std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        files.iter().copied().filter(|file| timers.path().join(file).exists()).collect()
    }

    #[test]
    fn backups_go_and_the_report_of_a_rollback_stays() {
        let files = ["a/0", "a/put-back", "b/0", "b/begun", "b/over", "b/puts.json", "b.saved/x"];
        assert_eq!(survivors(&files, false), ["b/begun", "b/over", "b/puts.json", "b.saved/x"]);
        assert_eq!(survivors(&files, true), files);
    }
}

//! Temporary files and directories, whose random names a plan cannot predict.

use crate::Host;
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use std::fs::{DirBuilder, OpenOptions};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::ErrorKind;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// The maximum number of random names to try.
const MAX_NAME_ATTEMPTS: usize = 100;

impl Host {
    /// Creates a private temporary file or directory. Returns `None` in a plan, because the name is
    /// not known yet.
    pub fn create_temporary(
        &mut self,
        parent: &Path,
        prefix: &str,
        suffix: &str,
        is_directory: bool,
    ) -> Result<Option<PathBuf>, ModuleError> {
        let pattern = parent.join(format!("{prefix}XXXXXXXX{suffix}"));
        let kind = if is_directory { "directory" } else { "file" };
        self.record_change(Change::new(Action::Create, kind, pattern.display().to_string()));
        if !self.is_live() {
            return Ok(None);
        }
        self.require_approval()?;
        for _ in 0..MAX_NAME_ATTEMPTS {
            // Each `RandomState` has its own random keys.
            let random = RandomState::new().build_hasher().finish() as u32;
            let path = parent.join(format!("{prefix}{random:08x}{suffix}"));
            let created = match is_directory {
                true => DirBuilder::new().mode(0o700).create(&path),
                false => OpenOptions::new()
                    .write(true)
                    .create_new(true)
                    .mode(0o600)
                    .open(&path)
                    .map(drop),
            };
            match created {
                Ok(()) => {
                    self.record_temporary_path(&path);
                    return Ok(Some(path));
                }
                Err(e) if e.kind() == ErrorKind::AlreadyExists => {}
                Err(e) => {
                    return Err(ModuleError::failed(format!(
                        "cannot create {}: {e}",
                        path.display()
                    )));
                }
            }
        }
        Err(ModuleError::failed(format!(
            "cannot find an unused temporary file name in {}",
            parent.display()
        )))
    }
}

/// Returns a shell script that pipes the output of the program `"$@"` through the filter
/// `compressor` into the file `$0`. The file is replaced atomically, and keeps its owner, mode and
/// SELinux context.
pub fn dump_to_file_script(compressor: &str) -> String {
    let copy_attributes = r#"[ ! -f "$0" ] || { chown "$(stat -c %u:%g -- "$0")" "$new"; chmod "$(stat -c %a -- "$0")" "$new"; [ ! -e /sys/fs/selinux/enforce ] || chcon --reference="$0" -- "$new"; } 2>/dev/null"#;
    // Write to a device directly instead of replacing it. Use `mktemp`, because a predictable name
    // could be replaced by a symlink.
    let create_temporary =
        r#"new=$0; if [ ! -e "$0" ] || [ -f "$0" ]; then new=$(mktemp -- "$0.XXXXXX") || exit; fi"#;
    // The first status is the program's. A second one means that its output could not be filtered
    // or written.
    let run = format!(
        r#"s=$( {{ {{ "$@" 3>&-; echo $? >&3; }} | {{ {compressor} >"$new" 3>&- || echo 1 >&3; }}; }} 3>&1 )"#
    );
    let exit_on_failure = r#"for s in $s; do [ "$s" = 0 ] || { [ "$new" = "$0" ] || rm -f -- "$new"; exit "$s"; }; done"#;
    format!(
        r#"umask 077; {create_temporary}; {run}; {exit_on_failure}; [ "$new" = "$0" ] || {{ {copy_attributes}; mv -f -- "$new" "$0"; }}"#
    )
}

/// Returns a shell script that has the program `"$@"` fill the directory `$0` through `--file`,
/// either completely or not at all. An existing directory is replaced if it contains the file
/// `marker`, which identifies earlier output.
pub fn dump_to_directory_script(marker: &str) -> String {
    format!(
        r#"new=$(mktemp -d -- "$0.XXXXXX") || exit; "$@" --file="$new" || {{ s=$?; rm -rf -- "$new"; exit "$s"; }}
old=; if [ -e "$0/{marker}" ]; then old=$new.old; mv -- "$0" "$old" || exit; elif [ -e "$0" ]; then rmdir -- "$0" || {{ rm -rf -- "$new"; exit 1; }}; fi
mv -- "$new" "$0" || exit; [ -z "$old" ] || rm -rf -- "$old""#
    )
}

/// Writes a scratch file directly, bypassing the overlay and change tracking, for example for a
/// program that only accepts files.
pub fn write(path: &Path, content: &[u8]) -> Result<(), ModuleError> {
    std::fs::write(path, content)
        .map_err(|e| ModuleError::failed(format!("cannot write {}: {e}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::{dump_to_directory_script, dump_to_file_script};
    use crate::Command;
    use crate::test_support::TestHost;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn program_output_is_written_atomically() {
        let mut harness = TestHost::new();
        harness.write("f", "old");
        std::fs::set_permissions(harness.path("f"), PermissionsExt::from_mode(0o640)).unwrap();
        let (line, old, new) = (dump_to_file_script("cat"), harness.path("f"), harness.path("new"));
        let mut run = |to: &std::path::Path, program: &str| {
            harness
                .host
                .query(&Command::new([
                    "sh",
                    "-c",
                    &line,
                    &to.to_string_lossy(),
                    "sh",
                    "-c",
                    program,
                ]))
                .expect("an answer")
                .success()
        };
        assert!(!run(&old, "echo half; false"));
        assert_eq!(std::fs::read(&old).unwrap(), b"old");
        assert!(run(&old, "echo whole") && run(&new, "echo new"));
        assert!(run("/dev/null".as_ref(), "echo gone") && !run("/dev/null".as_ref(), "false"));
        assert!(!run("/dev/full".as_ref(), "echo no room"), "what is not written is no success");
        assert_eq!(harness.tree(), ["f 640 whole\n", "new 600 new\n"]);
    }

    #[test]
    fn directory_is_filled_atomically() {
        let mut harness = TestHost::new();
        let (line, directory) = (dump_to_directory_script("toc"), harness.path("dump"));
        let mut run = |program: &str| {
            let program = format!("for to; do :; done; to=${{to#--file=}}; {program}");
            let words =
                ["sh", "-c", &line, &directory.to_string_lossy(), "sh", "-c", &program, "sh"];
            harness.host.query(&Command::new(words)).expect("an answer").success()
        };
        assert!(run("echo 1 >$to/toc") && run("echo 2 >$to/toc") && !run("echo 3 >$to/toc; false"));
        assert_eq!(std::fs::read(directory.join("toc")).unwrap(), b"2\n");
        std::fs::rename(directory.join("toc"), directory.join("notes")).unwrap();
        assert!(!run("echo 4 >$to/toc"), "a folder of something else stays");
        assert_eq!(std::fs::read_dir(harness.path("")).unwrap().count(), 1, "nothing else is left");
    }
}

//! Compares what a run depends on between its first controller and a standby, which must resume
//! with the same inputs or not at all. Only digests leave a controller.

use data_encoding::HEXLOWER;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::environment::changed_variable_error;
use language::files::inputs;
use sha2::{Digest, Sha256};
use std::collections::{BTreeSet, HashSet};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use transport::bus::RunInputs;

/// Variables that select the project, or the account in which inventories and lookups search.
const SELECTOR_VARIABLES: [&str; 7] = [
    "AWS_DEFAULT_REGION",
    "AWS_PROFILE",
    "AWS_REGION",
    "ENGINE_PROJECT",
    "TF_WORKSPACE",
    "VAULT_ADDR",
    "VAULT_NAMESPACE",
];
/// Parts of the names of `ANSIBLE_*` settings that affect only output, or where a controller keeps
/// its credentials.
const LOCAL_SETTINGS: [&str; 5] = ["CALLBACK", "COLOR", "KEY_FILE", "LOG_PATH", "PASSWORD_FILE"];

/// Returns the inputs of this process. `hosts` has a line that describes each host.
pub(super) fn collect(hosts: &BTreeSet<String>) -> RunInputs {
    let listing = git(&["ls-files", "-z", ":/"]);
    let tracked: HashSet<&Path> =
        listing.split(|byte| *byte == 0).map(|path| Path::new(OsStr::from_bytes(path))).collect();
    RunInputs {
        environment: std::env::vars_os()
            .map(|(name, value)| (name.to_string_lossy().into_owned(), digest(value.as_bytes())))
            .collect(),
        untracked_files: inputs::recorded_digests()
            .into_iter()
            .filter(|(path, _)| !tracked.contains(path.as_path()))
            .map(|(path, content)| (path, digest(content.as_bytes())))
            .collect(),
        uncommitted_changes: digest(&git(&["diff-index", "--binary", "--full-index", "HEAD"])),
        hosts: digest(format!("{hosts:?}").as_bytes()),
    }
}

/// Returns the names of the environment variables that differ, which templates must not read.
///
/// # Errors
/// Kind `Stale` if anything differs that is certain to affect the run.
pub(super) fn compare(original: &RunInputs, local: &RunInputs) -> Result<BTreeSet<String>> {
    let names = original.environment.keys().chain(local.environment.keys());
    let changed: BTreeSet<String> = names
        .filter(|name| original.environment.get(*name) != local.environment.get(*name))
        .cloned()
        .collect();
    if let Some(name) = changed.iter().find(|name| always_affects_run(name)) {
        return Err(Box::new(changed_variable_error(name)));
    }
    let difference = if original.uncommitted_changes != local.uncommitted_changes {
        "different uncommitted changes".to_owned()
    } else if let Some(path) = changed_file(original, local) {
        format!("a different `{}`", path.display())
    } else if original.hosts != local.hosts {
        "different hosts, addresses or login users".to_owned()
    } else {
        return Ok(changed);
    };
    let error = Diagnostic::new(Kind::Stale, format!("the run was started with {difference}"));
    Err(Box::new(
        error.hint("to finish the run, use `engine apply --resume` with its original inputs"),
    ))
}

/// Returns true for a variable that affects a run even if no template reads it.
fn always_affects_run(name: &str) -> bool {
    SELECTOR_VARIABLES.contains(&name)
        || name.starts_with("ANSIBLE_") && !LOCAL_SETTINGS.iter().any(|part| name.contains(part))
}

/// Returns an untracked file whose content only one of the controllers has.
fn changed_file<'a>(original: &'a RunInputs, local: &'a RunInputs) -> Option<&'a PathBuf> {
    // Roles and collections may be installed under another path here.
    let [original_contents, local_contents] =
        [original, local].map(|side| side.untracked_files.values().collect::<HashSet<&String>>());
    // The original may have read more files so far, because it has shown a plan.
    let is_on_disk = |path: &Path, expected: &str| {
        std::fs::read(path)
            .is_ok_and(|bytes| digest(formats::digest::content_hash(&bytes).as_bytes()) == expected)
    };
    let missing = original
        .untracked_files
        .iter()
        .find(|&(path, content)| !local_contents.contains(content) && !is_on_disk(path, content));
    let additional =
        local.untracked_files.iter().find(|&(_, content)| !original_contents.contains(content));
    missing.or(additional).map(|(path, _)| path)
}

/// Returns a digest that is short enough for a record to hold hundreds of them.
fn digest(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes)[..6])
}

/// Returns what a git command prints in the working directory. Outside a repository it prints
/// nothing, so that every file counts as untracked.
fn git(arguments: &[&str]) -> Vec<u8> {
    let mut git = Command::new("git");
    git.args(["--no-optional-locks", "-c", "core.fsmonitor=false"]).args(arguments);
    let output = git.stdin(Stdio::null()).output().ok().filter(|output| output.status.success());
    output.map(|output| output.stdout).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_differences_that_affect_the_run_are_refused() {
        let mut original = RunInputs::default();
        original.environment.insert("RELEASE".into(), "1".into());
        original.untracked_files.insert("/nowhere/ann/role.yaml".into(), "role".into());
        let compare_after = |change: &dyn Fn(&mut RunInputs)| {
            let mut local = original.clone();
            change(&mut local);
            compare(&original, &local).map(Vec::from_iter).map_err(|error| error.summary.clone())
        };
        let set = |name: &str| {
            compare_after(&|local| {
                local.environment.insert(name.into(), "2".into());
            })
        };
        for name in ["RELEASE", "NEW", "ANSIBLE_FORCE_COLOR", "ANSIBLE_VAULT_PASSWORD_FILE"] {
            assert_eq!(set(name), Ok(vec![name.to_owned()]));
        }
        for name in ["ANSIBLE_SKIP_TAGS", "VAULT_ADDR"] {
            assert!(set(name).unwrap_err().contains(name));
        }
        let moved = compare_after(&|local| {
            local.untracked_files = [("/nowhere/bob/role.yaml".into(), "role".into())].into();
        });
        assert_eq!(moved, Ok(Vec::new()));
        for (refused, expected) in [
            (compare_after(&|local| local.untracked_files.clear()), "ann/role.yaml"),
            (compare_after(&|local| local.hosts.push('x')), "different hosts"),
            (compare_after(&|local| local.uncommitted_changes.push('x')), "uncommitted"),
            (
                compare_after(&|local| {
                    local.untracked_files.insert("host_vars/web".into(), "more".into());
                }),
                "host_vars/web",
            ),
        ] {
            assert!(refused.unwrap_err().contains(expected), "{expected}");
        }
    }
}

//! Chooses the host's Python interpreter, for facts and for Python modules.

use crate::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use rustix::fs::{Access, access};
use serde::{Deserialize, Serialize};
use std::ffi::OsStr;

/// The minor versions of Python 3 that Ansible's module library supports.
const SUPPORTED_VERSIONS: std::ops::RangeInclusive<u32> = 9..=15;
/// The names to try after those with a version. Ansible tries only the first two.
const UNVERSIONED_NAMES: [&str; 4] =
    ["/usr/bin/python3", "python3", "/usr/libexec/platform-python", "/usr/bin/python"];

/// The first discovery's result. As in Ansible, installing a newer Python affects only later runs.
#[derive(Serialize, Deserialize)]
pub(crate) struct DiscoveredPython(String);

impl Host {
    /// Returns the path of the interpreter, or `None` if the host has no Python.
    pub(crate) fn discover_python(&mut self) -> Option<String> {
        // A task's `environment` does not affect Ansible's discovery either.
        let search_path = std::env::var_os("PATH").unwrap_or_default();
        let candidates = self.run.python_candidates.iter();
        let earlier = self.memory.agent.get::<DiscoveredPython>().map(|python| &python.0);
        if let Some(python) = candidates.chain(earlier).find_map(|name| locate(name, &search_path))
        {
            return Some(python);
        }
        let python = newest_python(&search_path)?;
        tracing::debug!(python, "discovered Python");
        self.memory.agent.set(DiscoveredPython(python.clone()));
        Some(python)
    }

    /// Fails with an explanation if a module has crashed under an unsupported version of Python.
    pub(super) fn explain_old_python(
        &mut self,
        python: &str,
        crash: &Output,
    ) -> Result<(), ModuleError> {
        let output = self.query(&Command::new([python, "-V"]))?;
        // Python 2 prints its version to stderr.
        let text = output.stdout_text() + &output.stderr_text();
        let Some(version) = text.trim().strip_prefix("Python ") else { return Ok(()) };
        let numbers: Vec<u32> = version.split('.').map_while(|part| part.parse().ok()).collect();
        let oldest = *SUPPORTED_VERSIONS.start();
        if numbers[..] >= [3, oldest][..] {
            return Ok(());
        }
        let message = format!(
            "the module failed with {python}, which is Python {version}: Ansible's module library needs 3.{oldest} or newer"
        );
        Err(Failure::new(message)
            .with("module_stderr", crash.stderr_text())
            .hint("install a newer Python beside it, or set `ansible_python_interpreter`")
            .into())
    }
}

fn newest_python(search_path: &OsStr) -> Option<String> {
    let mut versioned = SUPPORTED_VERSIONS.rev().map(|minor| format!("python3.{minor}"));
    versioned
        .find_map(|name| locate(&name, search_path))
        .or_else(|| UNVERSIONED_NAMES.iter().find_map(|name| locate(name, search_path)))
}

/// Returns the path of the executable with this name or absolute path.
fn locate(name: &str, search_path: &OsStr) -> Option<String> {
    if name.starts_with('/') {
        return access(name, Access::EXEC_OK).is_ok().then(|| name.to_owned());
    }
    std::env::split_paths(search_path)
        // pyenv and asdf have shims for all versions, which fail unless that version is selected.
        .filter(|directory| directory.is_absolute() && !directory.ends_with("shims"))
        .find_map(|directory| locate(directory.join(name).to_str()?, search_path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_files::private_directory::write_private_executable;

    #[test]
    fn the_newest_usable_version_wins() {
        let root = tempfile::tempdir().unwrap();
        let directories = ["shims", "a", "b"].map(|name| root.path().join(name));
        directories.iter().for_each(|path| std::fs::create_dir(path).unwrap());
        for name in ["shims/python3.14", "a/python3", "a/python3.9", "b/python3.12"] {
            write_private_executable(&root.path().join(name), b"").unwrap();
        }
        std::fs::write(root.path().join("a/python3.13"), "not executable").unwrap();
        let found = newest_python(&std::env::join_paths(directories).unwrap());
        assert_eq!(found.as_deref(), root.path().join("b/python3.12").to_str());
    }
}

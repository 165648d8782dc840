//! Runs Python on the controller without importing from the working directory, which other users
//! may be able to write to.

pub(crate) mod datetime;
pub(crate) mod order;

use std::ffi::{OsStr, OsString};
use std::process::Command;

/// Removes the working directory, which Python prepends to `sys.path` for `-c` and `-m`. Only
/// Python 3.11 and later have an option to disable that.
const REMOVE_CWD_FROM_PATH: &str = "import sys; sys.path[:] = filter(None, sys.path); ";

/// Runs a module as `-m` does. The module name is the first argument.
const RUN_MODULE: &str =
    "import runpy; runpy.run_module(sys.argv.pop(1), run_name='__main__', alter_sys=True)";

/// Builds the command `python OPTIONS -c CODE`, with the working directory removed from the module
/// search path.
pub(crate) fn code_command(python: impl AsRef<OsStr>, options: &[&str], code: &str) -> Command {
    let mut command = Command::new(python);
    command.args(options).args(["-c", &format!("{REMOVE_CWD_FROM_PATH}{code}")]);
    // An empty `PYTHONPATH` entry also means the working directory.
    let python_path = std::env::var_os("PYTHONPATH").and_then(|path| without_empty_entries(&path));
    python_path.into_iter().for_each(|path| _ = command.env("PYTHONPATH", path));
    command
}

/// Builds a command that runs a Python module as `-m` does, without the working directory on the
/// module search path.
pub fn module_command(python: impl AsRef<OsStr>, name: &str) -> Command {
    let mut command = code_command(python, &[], RUN_MODULE);
    command.arg(name);
    command
}

/// Returns a search path without its empty entries; `None` if there are none to remove.
fn without_empty_entries(path: &OsStr) -> Option<OsString> {
    let directories: Vec<_> = std::env::split_paths(path).collect();
    let non_empty = directories.iter().filter(|directory| !directory.as_os_str().is_empty());
    if non_empty.clone().count() == directories.len() {
        None
    } else {
        std::env::join_paths(non_empty).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modules_are_not_imported_from_the_working_directory() {
        let directory = tempfile::tempdir().expect("a directory");
        for name in ["json.py", "runpy.py", "antigravity.py"] {
            std::fs::write(directory.path().join(name), "print('theirs')").expect("written");
        }
        let printed = |mut command: Command| {
            let output = command.current_dir(directory.path()).output().expect("Python runs");
            String::from_utf8_lossy(&output.stdout).into_owned()
        };
        assert_eq!(
            printed(code_command("python3", &["-B"], "import json; print(json.dumps([1]))")),
            "[1]\n"
        );
        let mut tool = module_command("python3", "json.tool");
        tool.arg("--help");
        assert!(printed(tool).starts_with("usage:"));
    }

    #[test]
    fn empty_entries_are_removed() {
        assert_eq!(without_empty_entries(OsStr::new("/a::/b:")), Some("/a:/b".into()));
        assert_eq!(without_empty_entries(OsStr::new("/a:/b")), None);
    }
}

//! The tools that engine is compared with, installed from PyPI.

use super::Failure;
use std::path::{Path, PathBuf};
use std::process::Command;
use tests::python;

const PEERS: [&str; 2] = ["ansible-core==2.21.5", "pyinfra==3.10"];

/// Returns the directory with the peers' executables, installing them on first use.
pub(super) fn installed() -> Result<PathBuf, Failure> {
    Ok(python::installed("peers-2.21", &PEERS)?.join("bin"))
}

/// Returns the environment variables that make ansible-core use Mitogen, installing it on first
/// use.
pub(super) fn mitogen(programs: &Path) -> Result<Vec<(&'static str, String)>, Failure> {
    let find = "import ansible_mitogen, os; print(os.path.join(os.path.dirname(ansible_mitogen.__file__), 'plugins/strategy'))";
    let ask = || Command::new(programs.join("python3")).args(["-c", find]).output();
    let mut said = ask()?;
    if !said.status.success() {
        Command::new(programs.join("pip")).args(["install", "-q", "mitogen"]).status()?;
        said = ask()?;
    }
    match said.status.success() {
        true => {
            let strategies = String::from_utf8_lossy(&said.stdout).trim().to_owned();
            Ok(vec![
                ("ANSIBLE_STRATEGY_PLUGINS", strategies),
                ("ANSIBLE_STRATEGY", "mitogen_linear".to_owned()),
            ])
        }
        false => Err("mitogen cannot be installed from PyPI".into()),
    }
}

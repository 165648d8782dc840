//! The tools that engine is compared with. All but Volant are installed from PyPI.

use super::Failure;
use std::path::{Path, PathBuf};
use std::process::Command;
use tests::{Hosts, python};

const ANSIBLE_CORE: &str = "ansible-core==2.21.5";
const PEERS: [&str; 2] = [ANSIBLE_CORE, "pyinfra==3.10"];

/// Returns the directory with the peers' executables, installing them on first use.
pub(super) fn ensure_installed() -> Result<PathBuf, Failure> {
    Ok(python::ensure_ansible_venv("peers-2.21", &PEERS)?.join("bin"))
}

/// Like [`ensure_installed`], for ansible-core with its collections. Volant fails with the later
/// release that the tests use.
pub(super) fn ensure_installed_with_collections() -> Result<PathBuf, Failure> {
    let packages = [ANSIBLE_CORE, "ansible==14.5.0"];
    Ok(python::ensure_ansible_venv("peers-2.21-collections", &packages)?.join("bin"))
}

/// Returns the environment variables that make ansible-core use Mitogen, installing it on first
/// use.
pub(super) fn mitogen_env(bin_dir: &Path) -> Result<Vec<(&'static str, String)>, Failure> {
    let find = "import ansible_mitogen, os; print(os.path.join(os.path.dirname(ansible_mitogen.__file__), 'plugins/strategy'))";
    let locate_plugins = || Command::new(bin_dir.join("python3")).args(["-c", find]).output();
    let mut output = locate_plugins()?;
    if !output.status.success() {
        Command::new(bin_dir.join("pip")).args(["install", "-q", "mitogen"]).status()?;
        output = locate_plugins()?;
    }
    match output.status.success() {
        true => {
            let strategies = String::from_utf8_lossy(&output.stdout).trim().to_owned();
            Ok(vec![
                ("ANSIBLE_STRATEGY_PLUGINS", strategies),
                ("ANSIBLE_STRATEGY", "mitogen_linear".to_owned()),
            ])
        }
        false => Err("mitogen cannot be installed from PyPI".into()),
    }
}

/// The name of Volant's rows and columns.
pub(super) const VOLANT: &str = "volant";

/// Volant, another engine for Ansible playbooks. It is benchmarked only if it is in `PATH`.
pub(super) struct Volant {
    /// The command line, except for the playbook.
    pub(super) argv: Vec<String>,
    /// The variables that keep it from downloading anything.
    pub(super) env: Vec<(&'static str, String)>,
}

impl Volant {
    /// Returns how to run Volant on these hosts, with the ansible-core in `bin_dir`.
    pub(super) fn find(hosts: &Hosts, bin_dir: &Path) -> Result<Option<Volant>, Failure> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let Some(directory) = std::env::split_paths(&path).find(|it| it.join(VOLANT).is_file())
        else {
            eprintln!("not compared: Volant, which is not in PATH");
            return Ok(None);
        };
        // Volant reads only INI inventories.
        let inventory = hosts.directory().join("inventory.ini");
        let mut text = String::new();
        for index in 0..hosts.count() {
            text += &format!(
                "node-{index} ansible_host={} ansible_user=root ansible_ssh_private_key_file={} ansible_ssh_common_args='-o UserKnownHostsFile={}'\n",
                hosts.address(index),
                hosts.key().display(),
                hosts.known_hosts().display()
            );
        }
        std::fs::write(&inventory, text)?;
        let path_string = |path: &Path| path.to_string_lossy().into_owned();
        let agents = std::env::var("VOLANT_AGENT_DIR").unwrap_or_else(|_| path_string(&directory));
        let program = path_string(&directory.join(VOLANT));
        Ok(Some(Volant {
            argv: vec![program, "playbook".into(), "-i".into(), path_string(&inventory)],
            env: vec![
                ("VOLANT_RUNTIME", "system".to_owned()),
                ("VOLANT_PYTHON", path_string(&bin_dir.join("python3"))),
                ("VOLANT_AGENT_DIR", agents),
            ],
        }))
    }
}

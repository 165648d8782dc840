//! A machine's SSH keys and client configuration.
//!
//! The port is only in the machine's own `ssh_config`, so a host's variables are the same before and
//! after it boots. If the machine does not exist, that file is missing and `ssh` connects nowhere.

use crate::error::{io_error, output_of};
use crate::state::{Instance, Store, write_private};
use language::diagnostic::Result;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The login user of every machine. It can use `sudo` without a password.
pub const USER: &str = "engine";
const CONFIG_FILE: &str = "ssh_config";
const LOGIN_KEY_FILE: &str = "id_ed25519";
const HOST_KEY_FILE: &str = "host_key";
const KNOWN_HOSTS_FILE: &str = "known_hosts";

/// The keys that a new machine receives.
pub(crate) struct Keys {
    pub(crate) login_public: String,
    pub(crate) host_private: String,
    pub(crate) host_public: String,
}

/// Generates a login key and a host key in a machine's directory, and trusts the host key.
pub(crate) fn generate_keys(directory: &Path, name: &str) -> Result<Keys> {
    for file in [LOGIN_KEY_FILE, HOST_KEY_FILE] {
        let arguments = ["-q", "-t", "ed25519", "-N", "", "-C", "", "-f"];
        output_of(Command::new("ssh-keygen").args(arguments).arg(directory.join(file)))?;
    }
    let read = |file: &str| {
        let path = directory.join(file);
        std::fs::read_to_string(&path).map_err(io_error("read", &path))
    };
    let keys = Keys {
        login_public: read(&format!("{LOGIN_KEY_FILE}.pub"))?.trim().to_owned(),
        host_private: read(HOST_KEY_FILE)?,
        host_public: read(&format!("{HOST_KEY_FILE}.pub"))?.trim().to_owned(),
    };
    write_private(&directory.join(KNOWN_HOSTS_FILE), &format!("{name} {}\n", keys.host_public))?;
    Ok(keys)
}

/// Writes the client configuration for a machine that is about to listen on `port`.
pub(crate) fn write_config(instance: &Instance, port: u16) -> Result<()> {
    let (name, directory) = (instance.name(), instance.directory.display());
    let config = format!(
        "HostName 127.0.0.1\n\
         Port {port}\n\
         User {USER}\n\
         IdentityFile \"{directory}/{LOGIN_KEY_FILE}\"\n\
         IdentitiesOnly yes\n\
         IdentityAgent none\n\
         HostKeyAlias {name}\n\
         UserKnownHostsFile \"{directory}/{KNOWN_HOSTS_FILE}\"\n\
         GlobalKnownHostsFile /dev/null\n\
         StrictHostKeyChecking yes\n\
         CheckHostIP no\n\
         UpdateHostKeys no\n"
    );
    write_private(&instance.directory.join(CONFIG_FILE), &config)
}

impl Store {
    /// Returns the path of a machine's configuration for `ssh -F`, which exists once it has started.
    pub fn ssh_config(&self, name: &str) -> PathBuf {
        self.directory.join(name).join(CONFIG_FILE)
    }
}

impl Instance {
    /// Returns an `ssh` command that logs in with these `-o` options. Arguments that are added to it
    /// form the remote command.
    pub fn ssh_command(&self, options: &[&str]) -> Command {
        let mut command = Command::new("ssh");
        command.arg("-F").arg(self.directory.join(CONFIG_FILE));
        command.args(options.iter().flat_map(|option| ["-o", *option]));
        command.args(["--", self.name()]);
        command
    }
}

//! Generates SSH keys for users.

use super::{Accounts, User};
use crate::Command;
use crate::overlay::{Node, NodeKind};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::{Path, PathBuf};

/// The desired SSH key pair of a user.
#[derive(Debug, Clone)]
pub struct DesiredKeyPair {
    /// The path of the private key, absolute or relative to the home directory.
    pub file: PathBuf,
    /// The key type, such as `rsa` or `ed25519`.
    pub kind: String,
    /// The key size in bits, or 0 for the key type's default.
    pub bits: u64,
    /// The comment in the public key.
    pub comment: String,
    /// The passphrase of the private key.
    pub passphrase: Option<String>,
    /// If true, replaces an existing key.
    pub force: bool,
}

/// A user's SSH key. The public key and fingerprint are known only once the key exists.
#[derive(Debug, Clone, Default)]
pub struct SshKeyInfo {
    /// The path of the private key.
    pub file: PathBuf,
    /// The public key, as one line.
    pub public: Option<String>,
    /// The fingerprint, formatted as `BITS HASH COMMENT (TYPE)`.
    pub fingerprint: Option<String>,
}

impl Accounts<'_> {
    /// Ensures that the user has an SSH key.
    pub fn converge_key(
        &mut self,
        user: &User,
        key: &DesiredKeyPair,
    ) -> Result<SshKeyInfo, ModuleError> {
        let file = Path::new(&user.entry.home).join(&key.file);
        let public = PathBuf::from(format!("{}.pub", file.display()));
        self.host.files().refuse_unsafe_symlink(&file)?;
        if key.force || self.host.files().stat(&file)?.is_none() {
            if !key.force && self.host.files().stat(&public)?.is_some() {
                let failure = Failure::new(format!(
                    "there is a public key {} without its private key",
                    public.display()
                ));
                return Err(failure.hint("`force: true` replaces it").into());
            }
            self.host.record_change(
                Change::new(Action::Create, Kind::SshKey, file.to_string_lossy()).field(
                    "type",
                    Value::Null,
                    key.kind.as_str(),
                ),
            );
            if !self.host.is_live() {
                self.plan_key_pair(user, &file, &public)?;
                return Ok(SshKeyInfo { file, ..SshKeyInfo::default() });
            }
            self.generate_key_pair(user, key, &file)?;
        }
        let text = self
            .host
            .files()
            .read(&public)?
            .map(|b| String::from_utf8_lossy(&b).trim().to_string());
        let output = self
            .host
            .query(&Command::new(["ssh-keygen", "-l", "-f", &public.to_string_lossy()]))
            .ok();
        let fingerprint =
            output.filter(|o| o.success()).map(|o| o.stdout_text().trim().to_string());
        Ok(SshKeyInfo { file, public: text, fingerprint })
    }

    /// Lets later tasks of a plan see the key pair and its directory.
    fn plan_key_pair(
        &mut self,
        user: &User,
        file: &Path,
        public: &Path,
    ) -> Result<(), ModuleError> {
        if let Some(directory) = file.parent()
            && self.host.files().stat_followed(directory)?.is_none()
        {
            let group = self.primary_group_of(user);
            let node = Node {
                kind: NodeKind::Directory,
                mode: 0o700,
                uid: self.host.account_lookup().require_uid(&user.entry.name)?,
                gid: self.host.account_lookup().require_gid(&group)?,
                times: (0.0, 0.0),
                flags: None,
                assumed: None,
            };
            let directory = self.host.files().resolve_symlinks(directory)?;
            self.host.overlay().insert(directory, node);
        }
        let cause = format!("the new SSH key of {}", user.entry.name);
        for path in [file, public] {
            self.host.mark_content_unknown(Some(&path.to_string_lossy()), &cause);
        }
        Ok(())
    }

    /// Generates the key pair at `file` with `ssh-keygen`, creating its directory if needed, and
    /// makes the user their owner.
    fn generate_key_pair(
        &mut self,
        user: &User,
        key: &DesiredKeyPair,
        file: &Path,
    ) -> Result<(), ModuleError> {
        let failed = |failed_path: &Path, e: std::io::Error| {
            ModuleError::failed(format!("cannot create {}: {e}", failed_path.display()))
        };
        if let Some(directory) = file.parent().filter(|f| !f.exists()) {
            use std::os::unix::fs::DirBuilderExt;
            std::fs::DirBuilder::new()
                .mode(0o700)
                .create(directory)
                .map_err(|e| failed(directory, e))?;
            chown_to_user(directory, user)?;
        }
        let path = file.to_string_lossy().into_owned();
        let public = PathBuf::from(format!("{path}.pub"));
        if key.force {
            // `ssh-keygen` would write through a symlink at either path.
            let _ = std::fs::remove_file(file);
            let _ = std::fs::remove_file(&public);
        }
        let mut argv: Vec<String> =
            ["ssh-keygen", "-q", "-t", &key.kind, "-C", &key.comment, "-f", &path]
                .map(String::from)
                .to_vec();
        if key.bits > 0 {
            argv.extend(["-b".into(), key.bits.to_string()]);
        }
        // `ssh-keygen` prompts for the passphrase twice. As an argument, it would be visible to
        // every user on the host.
        let passphrase = key.passphrase.as_deref().filter(|p| !p.is_empty());
        let stdin = passphrase.map(|p| format!("{p}\n{p}\n").into_bytes());
        if passphrase.is_none() {
            argv.extend(["-N".into(), String::new()]);
        }
        self.run_account_tool(argv, stdin, &format!("cannot generate the key {path}"))?;
        chown_to_user(file, user)?;
        chown_to_user(&public, user)
    }
}

/// Sets a path's owner and group to the user's, without following a symlink.
fn chown_to_user(path: &Path, user: &User) -> Result<(), ModuleError> {
    std::os::unix::fs::lchown(path, Some(user.entry.uid), Some(user.entry.gid)).map_err(|e| {
        ModuleError::failed(format!(
            "cannot change the owner of {} to {}: {e}",
            path.display(),
            user.entry.name
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ModuleRun;
    use crate::test_support::TestHost;

    #[test]
    #[ignore = "needs ssh-keygen"]
    fn passphrase_is_given_when_prompted() {
        let mut harness = TestHost::new();
        let file = harness.path("key");
        let (uid, gid) = (rustix::process::getuid().as_raw(), rustix::process::getgid().as_raw());
        let user = User {
            entry: super::super::PasswdEntry { uid, gid, ..Default::default() },
            ..User::default()
        };
        let passphrase = Some("open sesame".to_string());
        let key = DesiredKeyPair {
            file: file.clone(),
            kind: "ed25519".into(),
            bits: 0,
            comment: "c".into(),
            passphrase,
            force: false,
        };
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        harness.host.accounts().converge_key(&user, &key).expect("a key");
        let opens = |with: &str| {
            harness.host.query(&Command::new([
                "ssh-keygen",
                "-y",
                "-P",
                with,
                "-f",
                &file.to_string_lossy(),
            ]))
        };
        let answers = ["open sesame", "another", ""].map(opens);
        let answers: Vec<bool> =
            answers.into_iter().map(|output| output.expect("an answer").success()).collect();
        assert_eq!(answers, [true, false, false]);
    }
}

//! Shared test fixtures, such as a private sshd on loopback and a browser.

pub(crate) mod browser;
pub(crate) mod galaxy;
pub(crate) mod launcher;
pub(crate) mod plans;
pub(crate) mod project;
pub(crate) mod rng;
pub(crate) mod source;
pub(crate) mod team;

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// An sshd with its own keys.
pub(crate) struct SshServer {
    /// Holds the keys, the configuration and the hosts' caches.
    pub(crate) dir: tempfile::TempDir,
    /// The listening port on 127.0.0.1.
    pub(crate) port: u16,
    sshd: Child,
}

impl Drop for SshServer {
    fn drop(&mut self) {
        let _ = self.sshd.kill();
        let _ = self.sshd.wait();
    }
}

fn generate_key(path: &Path) {
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(path)
        .status()
        .unwrap();
    assert!(made.success());
}

/// Replaces the current user with `owner` as the owner of new files in the output.
pub(crate) fn replace_owner(owner: &str, output: &str) -> String {
    let (user, group) = (current_id("-un"), current_id("-gn"));
    output
        .replace(&format!("owner {user}:{group}"), &format!("owner {owner}:{owner}"))
        .replace(&format!("owner {user}\n"), &format!("owner {owner}\n"))
}

/// Moves each task comment in a plan to the end of the previous line. A line with an owner also loses
/// the task's location, because the length of the user's name decides whether that fits.
pub(crate) fn join_comments(plan: &str) -> String {
    let joined = regex::Regex::new(r"\n +(# |owner )").unwrap();
    let joined = joined.replace_all(
        plan,
        |found: &regex::Captures<'_>| {
            if &found[1] == "# " { "  # " } else { " owner " }
        },
    );
    let location = regex::Regex::new(r"(?m)^(.*owner .*  # .*?) \(\S+:\d+\)$").unwrap();
    location.replace_all(&joined, "$1").into_owned()
}

fn current_id(option: &str) -> String {
    let output = Command::new("id").arg(option).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

impl SshServer {
    pub(crate) fn start() -> SshServer {
        let sshd = ["/usr/sbin/sshd", "/usr/bin/sshd", "/usr/lib/ssh/sshd"]
            .into_iter()
            .find(|path| Path::new(path).exists())
            .expect("this test needs sshd");
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        for name in ["host", "user", "stranger", "other_host"] {
            generate_key(&at(name));
        }
        std::fs::copy(at("user.pub"), at("authorized")).unwrap();
        std::fs::create_dir(at("cache")).unwrap();
        // sshd needs its privilege separation directory only when it runs as root.
        let _ = std::fs::create_dir_all("/run/sshd");
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let config = format!(
            "Port {port}\nListenAddress 127.0.0.1\nHostKey {0}/host\nPidFile none\nAuthorizedKeysFile {0}/authorized\nStrictModes no\n\
             UsePAM no\nPasswordAuthentication no\nPermitRootLogin yes\nMaxStartups 100\nSetEnv XDG_CACHE_HOME={0}/cache\n",
            dir.path().display()
        );
        std::fs::write(at("config"), config).unwrap();
        let known_hosts_line = |name: &str| {
            let public = std::fs::read_to_string(at(&format!("{name}.pub"))).unwrap();
            format!("[127.0.0.1]:{port} {public}")
        };
        std::fs::write(at("known"), known_hosts_line("host")).unwrap();
        std::fs::write(at("changed"), known_hosts_line("other_host")).unwrap();
        let sshd = Command::new(sshd)
            .args(["-D", "-f"])
            .arg(at("config"))
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let server = SshServer { dir, port, sshd };
        for _ in 0..1200 {
            if std::net::TcpStream::connect(("127.0.0.1", port)).is_ok() {
                return server;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        panic!("sshd does not respond");
    }

    /// Returns the path of a server file. `user` and `stranger` are private keys, of which only
    /// `user` is authorized. `known` lists the server's host key, and `changed` lists a different
    /// one.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

//! A real Kubernetes control plane on loopback: etcd, the API server and the controllers that delete
//! namespaces and volume claims. It has no nodes, so it runs no pods.

use crate::{Failure, conda};
use data_encoding::HEXLOWER;
use serde_json::json;
use std::fs::File;
use std::io::Read;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

const START_TIMEOUT: Duration = Duration::from_secs(180);

/// A running control plane, which is stopped on drop.
pub struct ControlPlane {
    url: String,
    token: String,
    bin_dir: PathBuf,
    directory: TempDir,
    processes: Vec<(&'static str, Child)>,
}

impl ControlPlane {
    /// Starts a control plane for a test.
    ///
    /// # Panics
    /// If Kubernetes cannot be installed or does not start.
    pub fn for_test() -> ControlPlane {
        ControlPlane::start().unwrap_or_else(|error| panic!("{error}"))
    }

    /// The API server's URL.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// An administrator's bearer token.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// The file with the API server's certificate and its CA.
    pub fn certificate(&self) -> PathBuf {
        self.directory.path().join("apiserver.crt")
    }

    fn start() -> Result<ControlPlane, Failure> {
        let bin_dir =
            conda::ensure_installed("kubernetes-1.34", &["kubernetes-server=1.34", "etcd"])?;
        let mut random = [0_u8; 16];
        File::open("/dev/urandom")?.read_exact(&mut random)?;
        let (etcd_port, api_port) = free_ports()?;
        let mut plane = ControlPlane {
            url: format!("https://127.0.0.1:{api_port}"),
            token: HEXLOWER.encode(&random[..]),
            bin_dir,
            directory: tempfile::tempdir()?,
            processes: Vec::new(),
        };
        plane.write_credentials()?;
        let etcd = format!("http://127.0.0.1:{etcd_port}");
        plane.spawn(
            "etcd",
            &format!(
                "--data-dir=etcd --listen-client-urls={etcd} --advertise-client-urls={etcd} \
                 --listen-peer-urls=http://127.0.0.1:0"
            ),
        )?;
        // A loopback address can be advertised only without the endpoint reconciler. No controller
        // creates service accounts, so pods must be admitted without one.
        plane.spawn(
            "kube-apiserver",
            &format!(
                "--etcd-servers={etcd} --bind-address=127.0.0.1 --secure-port={api_port} \
                 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none --cert-dir=. \
                 --token-auth-file=tokens.csv --authorization-mode=RBAC \
                 --service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=https://127.0.0.1 \
                 --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
                 --disable-admission-plugins=ServiceAccount"
            ),
        )?;
        plane.wait_until_ready()?;
        plane.spawn(
            "kube-controller-manager",
            "--kubeconfig=kubeconfig --controllers=namespace-controller,persistentvolumeclaim-protection-controller \
             --leader-elect=false --secure-port=0",
        )?;
        Ok(plane)
    }

    fn write_credentials(&self) -> Result<(), Failure> {
        let directory = self.directory.path();
        let key = Command::new("openssl")
            .args(["genrsa", "-out", "accounts.key", "2048"])
            .current_dir(directory)
            .output()
            .map_err(|error| format!("cannot run openssl: {error}"))?;
        if !key.status.success() {
            return Err(format!("openssl: {}", String::from_utf8_lossy(&key.stderr)).into());
        }
        let tokens = format!("{},admin,admin,system:masters\n", self.token);
        std::fs::write(directory.join("tokens.csv"), tokens)?;
        let config = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "clusters": [{"name": "test", "cluster": {"server": self.url, "certificate-authority": "apiserver.crt"}}],
        });
        std::fs::write(directory.join("kubeconfig"), config.to_string())?;
        Ok(())
    }

    fn spawn(&mut self, program: &'static str, arguments: &str) -> Result<(), Failure> {
        let log = File::create(self.directory.path().join(format!("{program}.log")))?;
        let child = Command::new(self.bin_dir.join(program))
            .args(arguments.split_whitespace())
            .current_dir(self.directory.path())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .map_err(|error| format!("cannot run {program}: {error}"))?;
        self.processes.push((program, child));
        Ok(())
    }

    fn wait_until_ready(&mut self) -> Result<(), Failure> {
        let deadline = Instant::now() + START_TIMEOUT;
        let mut failed = "kube-apiserver";
        'poll: while Instant::now() < deadline {
            let ready = Command::new("curl")
                .args(["--silent", "--fail", "--max-time", "10", "--cacert"])
                .arg(self.certificate())
                .args(["--oauth2-bearer", self.token.as_str()])
                .arg(format!("{}/readyz", self.url))
                .output()?;
            if ready.status.success() {
                return Ok(());
            }
            for (program, child) in &mut self.processes {
                if child.try_wait()?.is_some() {
                    failed = *program;
                    break 'poll;
                }
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        let log = std::fs::read_to_string(self.directory.path().join(format!("{failed}.log")))?;
        Err(format!("{failed} did not start:\n{log}").into())
    }
}

impl Drop for ControlPlane {
    fn drop(&mut self) {
        for (program, child) in self.processes.iter_mut().rev() {
            if let Err(error) = child.kill().and_then(|()| child.wait()) {
                eprintln!("cannot stop {program}: {error}");
            }
        }
    }
}

/// Returns two different loopback ports that are not in use.
fn free_ports() -> std::io::Result<(u16, u16)> {
    let (first, second) = (TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
    Ok((first.local_addr()?.port(), second.local_addr()?.port()))
}

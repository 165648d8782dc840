//! A host for tests: the real machine, with a temporary directory and an in-memory content store.
//! The tests of `modules` use it too.

use crate::large_content::LargeContent;
use crate::{BlobSource, Host};
use protocol::outcome::ModuleError;
use std::collections::HashMap;
use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

/// Content by its digest, as the controller would send it.
#[derive(Clone, Default)]
pub struct TestContent(Arc<Mutex<HashMap<String, Vec<u8>>>>);

impl BlobSource for TestContent {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        self.0
            .lock()
            .expect("the lock is not poisoned")
            .get(hash)
            .cloned()
            .map(LargeContent::from)
            .ok_or_else(|| ModuleError::failed(format!("no content {hash}")))
    }
}

/// A host to run modules on. In arguments, `/scratch` stands for its temporary directory.
pub struct TestHost {
    /// The host that modules receive.
    pub host: Host,
    /// The environment that modules run with.
    pub environment: Vec<(String, String)>,
    /// Its temporary directory.
    pub dir: tempfile::TempDir,
    /// The content available from the simulated controller.
    pub stock: TestContent,
}

impl TestHost {
    /// Creates a separate host for one test.
    #[expect(clippy::new_without_default, reason = "it makes a directory")]
    pub fn new() -> TestHost {
        let content = TestContent::default();
        let dir = tempfile::tempdir().expect("a temporary directory");
        TestHost {
            host: Host::new(Box::new(content.clone())),
            environment: Vec::new(),
            dir,
            stock: content,
        }
    }

    /// Returns the real path of `/scratch/NAME`.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Stores content and returns its digest.
    pub fn add_blob(&mut self, content: &[u8]) -> String {
        let hash = formats::digest::content_hash(content);
        self.stock
            .0
            .lock()
            .expect("the lock is not poisoned")
            .insert(hash.clone(), content.to_vec());
        hash
    }

    /// Writes a file in the temporary directory, creating its parents.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("the path has a parent")).expect("parents");
        fs::write(path, content).expect("written");
    }

    /// Writes a program in the temporary directory, and puts it first in the modules' `PATH`.
    pub fn install_program(&mut self, name: &str, script: impl AsRef<[u8]>) {
        self.write(name, script);
        let path = self.path(name);
        fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755))
            .expect("the mode can be set");
        let directory = path.parent().expect("the path has a parent").display().to_string();
        self.environment =
            vec![("PATH".to_string(), format!("{directory}:/usr/sbin:/usr/bin:/sbin:/bin"))];
    }

    /// Returns the content of a file in the temporary directory; `None` if it does not exist.
    pub fn read(&self, name: &str) -> Option<String> {
        fs::read(self.path(name)).ok().map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Returns a sorted list of every path in the temporary directory, with its kind, mode and
    /// content.
    pub fn tree(&self) -> Vec<String> {
        fn walk(dir: &std::path::Path, base: &std::path::Path, out: &mut Vec<String>) {
            use std::os::unix::fs::PermissionsExt;
            for entry in fs::read_dir(dir).expect("readable").map(|e| e.expect("an entry").path()) {
                let meta = fs::symlink_metadata(&entry).expect("the entry exists");
                let name = entry
                    .strip_prefix(base)
                    .expect("the entry is below the base")
                    .display()
                    .to_string();
                let mode = meta.permissions().mode() & 0o7777;
                if meta.is_dir() {
                    out.push(format!("{name}/ {mode:o}"));
                    walk(&entry, base, out);
                } else if meta.is_symlink() {
                    out.push(format!(
                        "{name} -> {}",
                        fs::read_link(&entry).expect("a link").display()
                    ));
                } else if !meta.is_file() {
                    // Reading a pipe would wait for a writer.
                    out.push(format!("{name}| {mode:o}"));
                } else {
                    out.push(format!(
                        "{name} {mode:o} {}",
                        String::from_utf8_lossy(&fs::read(&entry).unwrap_or_default())
                    ));
                }
            }
        }
        let mut out = Vec::new();
        walk(self.dir.path(), self.dir.path(), &mut out);
        out.sort();
        out
    }
}

pub use formats::test_support::{ARMORED_KEY, FINGERPRINT};

/// A deterministic pseudo-random number generator.
pub struct SeededRandom(pub u64);

impl SeededRandom {
    /// Returns a number below `limit`.
    pub fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    /// Returns a string of up to `max_pieces` random `pieces`.
    pub fn text(&mut self, pieces: &[&str], max_pieces: usize) -> String {
        (0..self.below(max_pieces + 1)).map(|_| pieces[self.below(pieces.len())]).collect()
    }
}

/// A loopback HTTP server with canned responses, for one test.
pub struct Server {
    /// The server's base URL.
    pub url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    /// Starts a server that responds to each path with a status and a body, and to all other paths
    /// with 404. The status may be followed by headers, separated by line endings.
    pub fn start(responses: &[(&str, &str, &str)]) -> Server {
        use std::io::{BufRead, BufReader, Read, Write};
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let responses: HashMap<String, (String, String)> = responses
            .iter()
            .map(|(path, status, body)| (path.to_string(), (status.to_string(), body.to_string())))
            .collect();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&requests);
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let mut reader = BufReader::new(stream.try_clone().expect("a second handle"));
                let (mut head, mut length) = (String::new(), 0);
                while let Ok(read) = reader.read_line(&mut head) {
                    let line = head[head.len() - read..].to_lowercase();
                    length = line
                        .strip_prefix("content-length:")
                        .and_then(|n| n.trim().parse().ok())
                        .unwrap_or(length);
                    if line.trim().is_empty() {
                        break;
                    }
                }
                let mut body = vec![0; length];
                let _ = reader.read_exact(&mut body);
                let path = head.split_whitespace().nth(1).unwrap_or_default().to_string();
                record
                    .lock()
                    .expect("the lock is not poisoned")
                    .push(head + &String::from_utf8_lossy(&body));
                let (status, body) = responses
                    .get(&path)
                    .cloned()
                    .unwrap_or(("404 Not Found".into(), String::new()));
                let response = format!(
                    "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
                    body.len()
                );
                let _ = stream.write_all(response.as_bytes());
            }
        });
        Server { url, requests }
    }

    /// Returns the requests received so far, with headers and body.
    pub fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("the lock is not poisoned").clone()
    }
}

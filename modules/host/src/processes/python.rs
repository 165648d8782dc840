//! Runs Python modules in forks of warm interpreters, which have already imported the module
//! library.
//!
//! A fork must behave like a new interpreter. A warm interpreter is therefore used only for tasks
//! that would start it the same way, and only while the files that it started from are unchanged.

mod library_cache;
mod stamp;

use crate::command::fork_server::{ForkServer, ForkedJob};
use crate::command::{Command, CommandContext};
use library_cache::LibraryCache;
use stamp::FileStamp;
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The Python side: the fork server and the importer for cached libraries.
const SERVER_SCRIPT: &str = include_str!("python/server.py");
/// The maximum number of warm interpreters. Each takes about 20 MB.
const MAX_INTERPRETERS: usize = 4;

/// Marks a `_support` argument as a list of libraries to cache.
const CACHED_PREFIX: &str = "cached:";

/// Returns the `_support` argument for libraries that the host caches, given their digests. The
/// library that contains `ansible.module_utils` must be first.
pub fn encode_cached_libraries(digests: &[String]) -> String {
    format!("{CACHED_PREFIX}{}", digests.join(","))
}

/// Returns the digests in a `_support` argument from [`encode_cached_libraries`]. Returns `None`
/// for a plain digest, which names a single archive with all libraries, to be loaded by a new
/// interpreter.
pub fn parse_cached_libraries(support: &str) -> Option<Vec<&str>> {
    Some(support.strip_prefix(CACHED_PREFIX)?.split(',').collect())
}

/// An agent's warm interpreters and cached libraries.
#[derive(Default)]
pub(crate) struct PythonPool {
    pub(super) libraries: LibraryCache,
    /// The most recently used is last.
    interpreters: Vec<Interpreter>,
}

/// One call of a Python module.
pub(super) struct ModuleCall<'a> {
    /// The interpreter's path or name.
    pub(super) python: &'a str,
    /// The paths of the library archives. The first contains `ansible.module_utils`.
    pub(super) libraries: &'a [String],
    /// The directory with the files `program` and `arguments`.
    pub(super) directory: &'a Path,
    /// The digest of `program`.
    pub(super) digest: &'a str,
    /// The Python package that the module belongs to.
    pub(super) package: &'a str,
}

/// Everything that a new interpreter would inherit and that can differ between two tasks. The user,
/// groups, limits and umask are the agent's, and do not change.
#[derive(PartialEq)]
struct StartupConfig {
    python: String,
    library: Option<String>,
    environment: Vec<(String, String)>,
    /// The device and inode of the working directory.
    directory: Option<(u64, u64)>,
    /// The agent moves to another control group before its first uninterruptible program.
    control_group: Option<Vec<u8>>,
}

struct Interpreter {
    startup: StartupConfig,
    /// `None` if this interpreter cannot be kept warm, as with Python 2 or a wrapper script.
    server: Option<ForkServer>,
    /// The files and directories that the interpreter's state was derived from.
    sources: Vec<(PathBuf, Option<FileStamp>)>,
}

impl PythonPool {
    /// Forks a process that is ready to run the module. Returns `None` if the caller has to start a
    /// new interpreter instead.
    pub(super) fn fork(
        &mut self,
        call: &ModuleCall<'_>,
        context: &CommandContext<'_>,
    ) -> Option<ForkedJob> {
        let startup = StartupConfig {
            python: call.python.to_owned(),
            library: call.libraries.first().cloned(),
            environment: context.environment.to_vec(),
            directory: std::fs::metadata(".").ok().map(|found| (found.dev(), found.ino())),
            control_group: std::fs::read("/proc/self/cgroup").ok(),
        };
        let matching = self.interpreters.iter().position(|known| known.startup == startup);
        let current =
            matching.map(|at| self.interpreters.remove(at)).filter(Interpreter::is_up_to_date);
        let interpreter = current.unwrap_or_else(|| Interpreter::start(startup, context));
        let job = serde_json::json!({
            "libraries": call.libraries,
            "folder": call.directory.to_string_lossy(),
            "digest": call.digest,
            "package": call.package,
        });
        let forked =
            interpreter.server.as_ref().map(|server| server.fork(&job.to_string(), context));
        if let Some(Err(error)) = &forked {
            tracing::debug!(%error, "discarded a warm Python that did not fork");
            return None;
        }
        if self.interpreters.len() == MAX_INTERPRETERS {
            self.interpreters.remove(0);
        }
        self.interpreters.push(interpreter);
        forked?.ok()
    }

    /// Ends the interpreters that were started with a task's environment variables.
    pub(super) fn discard_with_environment(&mut self, environment: &[(String, String)]) {
        self.interpreters.retain(|interpreter| {
            environment.is_empty() || interpreter.startup.environment != environment
        });
    }
}

impl Interpreter {
    fn start(startup: StartupConfig, context: &CommandContext<'_>) -> Interpreter {
        let (server, sources) = match start_server(&startup, context) {
            Ok((server, sources)) => {
                tracing::debug!("started a warm Python");
                (Some(server), sources)
            }
            Err(error) => {
                tracing::debug!(%error, "this Python cannot be kept warm");
                (None, vec![PathBuf::from(&startup.python)])
            }
        };
        let stamped = |path: PathBuf| {
            let stamp = FileStamp::of(&path);
            (path, stamp)
        };
        Interpreter { startup, server, sources: sources.into_iter().map(stamped).collect() }
    }

    /// Returns true if a new interpreter would start from the same files.
    fn is_up_to_date(&self) -> bool {
        let is_current = self.sources.iter().all(|(path, stamp)| FileStamp::of(path) == *stamp);
        if !is_current {
            tracing::debug!("discarded a warm Python whose files have changed");
        }
        is_current
    }
}

/// Starts a server and waits until it is ready. Returns it with the paths that its state was
/// derived from.
fn start_server(
    startup: &StartupConfig,
    context: &CommandContext<'_>,
) -> io::Result<(ForkServer, Vec<PathBuf>)> {
    // `-c` puts the working directory on the module search path, and others may be able to write
    // there.
    let bootstrap = format!(
        "import sys; sys.path[:] = filter(None, sys.path); exec(sys.stdin.buffer.read({}))",
        SERVER_SCRIPT.len()
    );
    let python = startup.python.as_str();
    let library = startup.library.as_deref().ok_or(io::ErrorKind::InvalidInput)?;
    let command = Command::new([python, "-c", bootstrap.as_str(), python, library]);
    let server = ForkServer::start(&command, context)?;
    server.control().write_all(SERVER_SCRIPT.as_bytes())?;
    let sources = read_paths(BufReader::new(server.control()))?;
    Ok((server, sources))
}

/// Reads NUL-terminated paths, up to an empty one.
fn read_paths(reader: impl BufRead) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for path in reader.split(0) {
        let path = path?;
        if path.is_empty() {
            return Ok(paths);
        }
        paths.push(PathBuf::from(OsString::from_vec(path)));
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}

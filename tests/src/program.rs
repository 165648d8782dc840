//! The programs under test: where they were built, and what a run of one answers.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The repository's root.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new("/")).to_owned()
}

/// Where this build put a program: `$ENGINE_BIN_DIR`, else the newest of the target folder's profiles.
///
/// # Panics
/// When it has not been built.
pub fn built(name: &str) -> PathBuf {
    if let Some(folder) = std::env::var_os("ENGINE_BIN_DIR") {
        return Path::new(&folder).join(name);
    }
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| repository().join("target"), PathBuf::from);
    let triples = std::fs::read_dir(&target).into_iter().flatten().flatten().map(|e| e.path());
    let programs = triples.flat_map(|t| ["quick", "release", "dist", "debug"].map(|profile| t.join(profile).join(name)));
    let dated = programs.filter_map(|p| Some((std::fs::metadata(&p).ok()?.modified().ok()?, p)));
    let newest = dated.max().map(|(_, path)| path);
    newest.unwrap_or_else(|| panic!("`{name}` is not built: run tests/run, or cargo build --profile quick --workspace first"))
}

/// The full agent and the core agent beside the program; none if it embeds them.
pub fn agents() -> Vec<PathBuf> {
    ["engine-agent", "engine-core-agent"]
        .map(|name| built("engine").with_file_name(name))
        .into_iter()
        .filter(|agent| agent.exists())
        .collect()
}

/// A program about to run, in an environment of its own: no colours, no configuration, `home` as its home.
#[derive(Debug, Clone)]
pub struct Program {
    line: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
    folder: PathBuf,
}

/// How a run ended.
#[derive(Debug, Clone)]
pub struct Run {
    /// Its exit code; -1 when a signal ended it.
    pub code: i32,
    /// What it wrote on standard output.
    pub out: String,
    /// What it wrote on standard error.
    pub err: String,
}

impl Program {
    /// A program with arguments, working in `folder`, with `home` as its home.
    pub fn new<S: AsRef<OsStr>>(program: impl AsRef<OsStr>, args: impl IntoIterator<Item = S>, home: &Path, folder: &Path) -> Program {
        let mut line = vec![program.as_ref().to_owned()];
        line.extend(args.into_iter().map(|a| a.as_ref().to_owned()));
        let program = Program { line, environment: Vec::new(), folder: folder.to_owned() };
        let path = std::env::var_os("PATH").unwrap_or_default();
        program.with("HOME", home).with("NO_COLOR", "1").with("LANG", "C.UTF-8").with("PATH", path)
    }

    /// `engine` with these arguments.
    pub fn engine<S: AsRef<OsStr>>(args: impl IntoIterator<Item = S>, home: &Path, folder: &Path) -> Program {
        Program::new(built("engine"), args, home, folder)
    }

    /// Sees this variable.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl AsRef<OsStr>) -> Program {
        self.environment.push((name.into(), value.as_ref().to_owned()));
        self
    }

    /// Runs as the last arguments of this line.
    #[must_use]
    pub fn under<S: AsRef<OsStr>>(mut self, line: impl IntoIterator<Item = S>) -> Program {
        self.line.splice(0..0, line.into_iter().map(|a| a.as_ref().to_owned()));
        self
    }

    /// Runs it to its end, without standard input.
    ///
    /// # Panics
    /// When it cannot be started.
    pub fn run(&self) -> Run {
        let mut command = Command::new(&self.line[0]);
        command.args(&self.line[1..]).env_clear().current_dir(&self.folder).stdin(Stdio::null());
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        let output = command.output().unwrap_or_else(|e| panic!("{}: {e}", self.line[0].to_string_lossy()));
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Run { code: output.status.code().unwrap_or(-1), out: text(&output.stdout), err: text(&output.stderr) }
    }
}

impl Run {
    /// The same, if it ended with this code.
    ///
    /// # Panics
    /// With all it wrote, when it ended otherwise.
    #[track_caller]
    pub fn expect(self, code: i32) -> Run {
        assert_eq!(self.code, code, "\n--- standard output\n{}\n--- standard error\n{}", self.out, self.err);
        self
    }

    /// The resources of this host that a plan names, each with its task: `+ file /etc/motd  mode 0644  # Greet (site.yaml:3)`.
    pub fn resources(&self, host: &str) -> Vec<String> {
        let (mut found, mut inside, mut task) = (Vec::new(), false, "");
        let mut lines = self.out.lines().filter(|line| !line.is_empty()).peekable();
        while let Some(line) = lines.next() {
            let words = line.trim_start();
            let indent = line.len() - words.len();
            if indent == 0 {
                inside = line.split(", ").any(|h| h == host);
            }
            // Under a role or a reason they stand further right, and texts further still.
            let is_resource = matches!(indent, 2 | 4) && ["+ ", "~ ", "- ", "! ", "? ", "x "].iter().any(|sign| words.starts_with(sign));
            if !is_resource || !inside {
                continue;
            }
            // A task stands behind its first resource, or below it where there is no room.
            let below = lines.peek().and_then(|next| next.trim_start().strip_prefix("# "));
            task = words.split_once("  # ").map(|(_, task)| task).or(below).unwrap_or(task);
            let words = words.split("  # ").next().unwrap_or_default();
            let (names, attributes) = words.split_once("  ").unwrap_or((words, ""));
            // Several of a kind share a line; a command may hold commas of its own, and packages tell what they need.
            let is_one = words.starts_with("! ") || words.contains(" package ");
            let names: Vec<&str> = if is_one { vec![names] } else { names.split(", ").collect() };
            let kind = names[0].rsplit_once(' ').map_or("", |(kind, _)| kind);
            for (at, name) in names.iter().enumerate() {
                let resource = if at == 0 { (*name).to_owned() } else { format!("{kind} {name}") };
                found.push(format!("{resource}  {attributes}  # {task}"));
            }
        }
        found
    }
}

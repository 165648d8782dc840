//! The programs under test: locating their binaries, running them and inspecting the result.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// The variables that every program under test receives.
static SHARED_ENVIRONMENT: Mutex<Vec<(OsString, OsString)>> = Mutex::new(Vec::new());

/// Sets the variables that every program under test receives from now on.
pub(crate) fn set_shared_environment(variables: Vec<(OsString, OsString)>) {
    *SHARED_ENVIRONMENT.lock().unwrap_or_else(PoisonError::into_inner) = variables;
}

fn shared_environment() -> Vec<(OsString, OsString)> {
    SHARED_ENVIRONMENT.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The repository's root.
pub fn repository_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new("/")).to_owned()
}

/// Returns the path of a program that `.ci/install` has built.
///
/// # Panics
/// If it is missing.
pub fn installed_path(name: &str) -> PathBuf {
    let path = Path::new("/usr/local/lib/engine-tests").join(name);
    assert!(path.is_file(), "{} is missing: run .ci/install", path.display());
    path
}

/// Returns the path of a built program: in `$ENGINE_BIN_DIR` if that is set, otherwise in the
/// directory of the Cargo profile that built the running test or tool.
///
/// # Panics
/// If the program has not been built.
pub fn binary_path(name: &str) -> PathBuf {
    let directory = std::env::var_os("ENGINE_BIN_DIR").map_or_else(profile_dir, PathBuf::from);
    let path = directory.join(name);
    assert!(
        path.is_file(),
        "{} is not built: build the whole workspace, without `-p`",
        path.display()
    );
    path
}

/// Tools are beside `engine`, and Cargo puts test programs somewhere below it.
fn profile_dir() -> PathBuf {
    let program = std::env::current_exe().expect("the path of this program");
    let directory = program.ancestors().find(|directory| directory.join("engine").is_file());
    directory.unwrap_or(&program).to_owned()
}

/// Returns the full and core agent binaries next to `engine`. Empty if `engine` embeds them.
pub fn agents() -> Vec<PathBuf> {
    ["engine-agent", "engine-core-agent"]
        .map(|name| binary_path("engine").with_file_name(name))
        .into_iter()
        .filter(|agent| agent.exists())
        .collect()
}

/// Returns a command for `engine` with `home` as its home directory and `directory` as its working
/// directory, for tests that interact with the running process. Unlike [`Program`], it inherits the
/// rest of the test's environment.
pub fn engine_command(home: &Path, directory: &Path) -> Command {
    let mut command = Command::new(binary_path("engine"));
    command.current_dir(directory).env("HOME", home).envs(shared_environment());
    command
}

/// A command with an isolated environment: no colours, no configuration and its own home directory.
#[derive(Debug, Clone)]
pub struct Program {
    argv: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
    directory: PathBuf,
}

/// The result of a run.
#[derive(Debug, Clone)]
pub struct Run {
    /// The exit code, or -1 if the process was killed by a signal.
    pub code: i32,
    /// The standard output.
    pub out: String,
    /// The standard error.
    pub err: String,
}

impl Program {
    /// Creates a command with `directory` as its working directory and `home` as its home
    /// directory.
    pub fn new<S: AsRef<OsStr>>(
        program: impl AsRef<OsStr>,
        args: impl IntoIterator<Item = S>,
        home: &Path,
        directory: &Path,
    ) -> Program {
        let mut argv = vec![program.as_ref().to_owned()];
        argv.extend(args.into_iter().map(|a| a.as_ref().to_owned()));
        let program =
            Program { argv, environment: shared_environment(), directory: directory.to_owned() };
        let path = std::env::var_os("PATH").unwrap_or_default();
        program
            .with_env("HOME", home)
            .with_env("NO_COLOR", "1")
            .with_env("LANG", "C.UTF-8")
            .with_env("PATH", path)
    }

    /// Creates a command that runs `engine` with these arguments.
    pub fn engine<S: AsRef<OsStr>>(
        args: impl IntoIterator<Item = S>,
        home: &Path,
        directory: &Path,
    ) -> Program {
        Program::new(binary_path("engine"), args, home, directory)
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn with_env(mut self, name: &str, value: impl AsRef<OsStr>) -> Program {
        self.environment.push((name.into(), value.as_ref().to_owned()));
        self
    }

    /// Prefixes the command with a wrapper command.
    #[must_use]
    pub fn wrapped_in<S: AsRef<OsStr>>(mut self, wrapper: impl IntoIterator<Item = S>) -> Program {
        self.argv.splice(0..0, wrapper.into_iter().map(|a| a.as_ref().to_owned()));
        self
    }

    /// Runs the command to completion, without standard input.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn run(&self) -> Run {
        let mut command = Command::new(&self.argv[0]);
        command.args(&self.argv[1..]).env_clear().current_dir(&self.directory).stdin(Stdio::null());
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        let output =
            command.output().unwrap_or_else(|e| panic!("{}: {e}", self.argv[0].to_string_lossy()));
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Run {
            code: output.status.code().unwrap_or(-1),
            out: text(&output.stdout),
            err: text(&output.stderr),
        }
    }
}

impl Run {
    /// Returns the standard output, followed by the standard error.
    pub fn printed(&self) -> String {
        format!("{}{}", self.out, self.err)
    }

    /// Asserts the exit code and returns the run.
    ///
    /// # Panics
    /// If the code differs. The message includes all output.
    #[track_caller]
    pub fn expect_exit(self, code: i32) -> Run {
        assert_eq!(
            self.code, code,
            "\n--- standard output\n{}\n--- standard error\n{}",
            self.out, self.err
        );
        self
    }

    /// Returns the plan's resources for `host`, each with its task:
    /// `+ file /etc/motd  mode 0644  # Greet (site.yaml:3)`.
    pub fn resources(&self, host: &str) -> Vec<String> {
        let (mut found, mut in_host_section, mut task) = (Vec::new(), false, "");
        let mut lines = self.out.lines().filter(|line| !line.is_empty()).peekable();
        while let Some(line) = lines.next() {
            let text = line.trim_start();
            let indent = line.len() - text.len();
            if indent == 0 {
                let hosts = line.split("  ").next().unwrap_or_default();
                in_host_section = hosts.split(", ").any(|h| h == host);
            }
            // Resources under a role or a reason are indented further, and file content further
            // still.
            let is_resource = matches!(indent, 2 | 4)
                && ["+ ", "~ ", "- ", "! ", "? ", "x "].iter().any(|sign| text.starts_with(sign))
                || indent == 6 && text.starts_with("? ");
            if !is_resource || !in_host_section {
                continue;
            }
            // The task name follows its first resource, or is on the next line if it does not fit.
            let task_on_next_line =
                lines.peek().and_then(|next| next.trim_start().strip_prefix("# "));
            task =
                text.split_once("  # ").map(|(_, task)| task).or(task_on_next_line).unwrap_or(task);
            let text = text.split("  # ").next().unwrap_or_default();
            let (names, attributes) = text.split_once("  ").unwrap_or((text, ""));
            // Resources of one kind share a line, separated by commas. Do not split commands, which
            // may contain commas, or packages, which list their dependencies.
            let is_single_resource = text.starts_with("! ") || text.contains(" package ");
            let names: Vec<&str> =
                if is_single_resource { vec![names] } else { names.split(", ").collect() };
            let kind = names[0].rsplit_once(' ').map_or("", |(kind, _)| kind);
            for (at, name) in names.iter().enumerate() {
                let resource = if at == 0 { (*name).to_owned() } else { format!("{kind} {name}") };
                found.push(format!("{resource}  {attributes}  # {task}"));
            }
        }
        found
    }
}

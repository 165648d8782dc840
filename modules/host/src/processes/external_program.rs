//! Runs external modules. The program and its arguments file are written to a private directory,
//! run, and removed.

use super::python::ModuleCall;
use crate::overlay::footprint::Footprint;
use crate::state_files::private_directory::{PrivateDirectory, write_private_executable};
use crate::{Command, Host, Output};
use formats::digest;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// An external module to run.
pub struct ExternalModule<'a> {
    /// The name used in changes and messages.
    pub name: &'a str,
    /// The content of the program file.
    pub source: &'a [u8],
    /// The content of the arguments file, whose path is passed to the program.
    pub arguments: &'a [u8],
    /// The Python library that it imports, as a zip archive.
    pub support: Option<&'a [u8]>,
    /// The Python package that the module belongs to.
    pub package: &'a str,
    /// The Python interpreter that the user configured.
    pub python: Option<&'a str>,
}

/// Launches a module with its library, using the method that Ansible's developer guide describes
/// for testing modules. Relative imports resolve against the module's package.
const LAUNCHER_SCRIPT: &str = r#"import json, sys, traceback, types
folder, package = sys.argv[1:3]
sys.path[:0] = sys.argv[3:]
import ansible.module_utils.basic as basic
with open(folder + "/arguments", "rb") as arguments:
    basic._ANSIBLE_ARGS = arguments.read()
basic._ANSIBLE_PROFILE = "legacy"
sys.argv = [folder + "/program"]
main = sys.modules["__main__"] = types.ModuleType("__main__")
main.__file__, main.__package__ = folder + "/program", package
try:
    with open(main.__file__, "rb") as program:
        exec(compile(program.read(), main.__file__, "exec"), vars(main))
except Exception as error:
    traceback.print_exc()
    print(json.dumps({"failed": True, "msg": str(error) or type(error).__name__, "exception": traceback.format_exc()}))
    sys.exit(1)
"#;

impl Host {
    /// Runs a Python module whose libraries are given by digest,
    /// starting with the one that contains `ansible.module_utils`. They are cached on this host,
    /// and the module runs in a fork of a warm interpreter if possible.
    pub fn run_module_with_libraries(
        &mut self,
        program: &ExternalModule<'_>,
        libraries: &[&str],
        supports_check_mode: bool,
    ) -> Result<Option<Output>, ModuleError> {
        let may_run = self.is_live() || supports_check_mode && self.overlay().is_pristine();
        if !may_run {
            self.record_planned_module_run(program.name);
            return Ok(None);
        }
        self.require_approval()?;
        let directory = PrivateDirectory::for_programs()?;
        let (file, arguments) =
            (directory.path().join("program"), directory.path().join("arguments"));
        write_private_executable(&file, program.source)?;
        write_private_executable(&arguments, program.arguments)?;
        let path_string = |path: &Path| path.to_string_lossy().into_owned();
        let mut archives = Vec::new();
        for hash in libraries {
            archives.push(path_string(&self.cached_library(hash)?));
        }
        if !archives.is_empty()
            && let Some(output) = self.run_forked(program, &archives, directory.path())?
        {
            return Ok(Some(output));
        }
        if let Some(support) = program.support {
            let archive = directory.path().join("support.zip");
            write_private_executable(&archive, support)?;
            archives.push(path_string(&archive));
        }
        if archives.is_empty() {
            let mut argv = shebang_interpreter(self, program)?;
            argv.extend([path_string(&file), path_string(&arguments)]);
            return self.query(&Command::new(argv)).map(Some);
        }
        let launcher = directory.path().join("start.py");
        write_private_executable(&launcher, LAUNCHER_SCRIPT.as_bytes())?;
        let (python, package) = (find_python(self, program)?, program.package.to_string());
        let argv = [python.clone(), path_string(&launcher), path_string(directory.path()), package];
        let output = self.query(&Command::new(argv.into_iter().chain(archives)))?;
        // Once the library is imported, the launcher prints a result even for a failure.
        if output.code == 1 && output.stdout.is_empty() {
            self.explain_old_python(&python, &output)?;
        }
        Ok(Some(output))
    }

    /// Returns the path of a Python library, first fetching it if it is not cached.
    fn cached_library(&mut self, hash: &str) -> Result<PathBuf, ModuleError> {
        if let Some(archive) = self.python.libraries.find(hash) {
            return Ok(archive);
        }
        tracing::debug!("fetching a Python library");
        let content = self.fetch_content(hash)?;
        self.python.libraries.store(hash, &content)
    }

    /// Runs the Python module in `directory` in a fork of a warm interpreter. Returns `None`,
    /// without having run it, if there is no such interpreter.
    fn run_forked(
        &mut self,
        program: &ExternalModule<'_>,
        libraries: &[String],
        directory: &Path,
    ) -> Result<Option<Output>, ModuleError> {
        let (python, digest) = (find_python(self, program)?, digest::content_hash(program.source));
        let call = ModuleCall {
            python: &python,
            libraries,
            directory,
            digest: &digest,
            package: program.package,
        };
        let context = self.programs.command_context();
        let output = self.python.fork(&call, &context).map(|job| job.run(program.name, &context));
        if self.writes_secret {
            // The task's environment variables may be secret, and would remain visible in the
            // process list.
            self.python.discard_with_environment(context.environment);
        }
        let output = output.transpose()?;
        if output.as_ref().is_some_and(|output| output.cut) {
            self.warn(format!(
                "`{}` printed more than {} MiB: the output was truncated",
                program.name,
                crate::command::MAX_OUTPUT_BYTES >> 20
            ));
        }
        Ok(output)
    }

    /// Records the change that an external module reports. The module was approved as a whole, so
    /// the change is not checked. In a plan, the module may have created anything.
    pub fn record_reported_change(&mut self, module: &str, mut change: Change) {
        // The kind is the module's name, and must not pass for a built-in kind of that name.
        let kind = change.kind.to_string();
        change.kind =
            if Kind::of(&kind) == Kind::Other { kind.clone() } else { format!("{kind} module") }
                .into();
        self.record_unchecked(change);
        if let Some(recorded) = self.changes.pending.last_mut() {
            recorded.kind = kind.into();
        }
        if !self.is_live() {
            self.overlay().add_step(format!("the module `{module}`"), Footprint::Anything);
        }
    }

    /// Records in a plan that this module would run, with unknown effects on the host.
    pub fn record_planned_module_run(&mut self, module: &str) {
        self.record_change(Change::new(Action::Run, Kind::Module, module));
        self.overlay().add_step(format!("the module `{module}`"), Footprint::Anything);
    }
}

/// Returns the Python interpreter that the user configured, or else the discovered one.
fn find_python(host: &mut Host, program: &ExternalModule<'_>) -> Result<String, ModuleError> {
    if let Some(python) = program.python {
        return Ok(python.to_string());
    }
    host.discover_python().ok_or_else(|| {
        Failure::new(format!(
            "the module `{}` is written in Python, which is not installed on this host",
            program.name
        ))
        .hint("install python3 there, or set its path with `ansible_python_interpreter`")
        .into()
    })
}

/// Returns the interpreter and its arguments from the program's shebang line, with any Python
/// replaced by the host's. Empty if there is no shebang.
fn shebang_interpreter(
    host: &mut Host,
    program: &ExternalModule<'_>,
) -> Result<Vec<String>, ModuleError> {
    let line = program.source.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let line = String::from_utf8_lossy(line);
    let Some(words) = line.strip_prefix("#!") else { return Ok(Vec::new()) };
    let mut words: Vec<String> = words.split_whitespace().map(str::to_string).collect();
    let is_python =
        |word: &String| word.rsplit('/').next().is_some_and(|name| name.starts_with("python"));
    if let Some(at) = words.iter().position(is_python) {
        words.drain(..at);
        words[0] = find_python(host, program)?;
    }
    Ok(words)
}

//! The `pip` module: manages Python packages, system-wide or in a virtual environment.

mod options;
mod pending;
mod requirements;

use contract::{arguments, module};
use host::overlay::creators::HostObject;
use host::processes::shell_words;
use host::system::settings::Setting;
use host::{Command, Host};
use options::Options;
use pending::Environment;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent", Latest = "latest", ForceReinstall = "forcereinstall" } }

arguments! {
    pub struct Args {
        @paths [virtualenv_command];
        /// Package names, optionally with version specifiers (`bottle==0.11`), or version control
        /// URLs.
        name: Option<Vec<String>>,
        /// The version to install, if `name` is a single package.
        version: Option<String>,
        /// A requirements file on the host.
        requirements: Option<String>,
        /// The directory of a virtual environment. It is created if it does not exist.
        virtualenv: Option<PathBuf>,
        /// If true, a new virtual environment can access the system's packages.
        virtualenv_site_packages: bool = false,
        /// The command that creates the virtual environment.
        virtualenv_command: String = "virtualenv".to_string(),
        /// The Python interpreter for a new virtual environment.
        virtualenv_python: Option<String>,
        /// The desired state of the packages.
        state: State = State::Present,
        /// Additional options for pip.
        extra_args: Option<String>,
        /// If true, install the packages in editable mode.
        editable: bool = false,
        /// The working directory for pip.
        chdir: Option<PathBuf>,
        /// The pip executable, e.g. `pip3.11`.
        executable: Option<PathBuf>,
        /// The umask for running pip and creating the virtual environment.
        umask: Option<String>,
        /// If true, allow pip to modify a Python installation that the distribution manages. This
        /// can break system tools.
        break_system_packages: bool = false,
    }
}

module! {
    name: "pip", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Declares,
    one_of: ["name", "requirements", "virtualenv"],
    traits: [fills_directory, name_accepts_list],
    resources: |task| {
        // A plan starts the name with the `pip` program, which only the host can find.
        task.resources(Kind::PythonPackage, "{name}")
            .renamed(|requirement| {
                // `shop @ https://…` names its package too.
                let name = requirement.split_once(" @ ").map_or(requirement, |(name, _)| name);
                Spec::parse(name).name.unwrap_or(requirement.to_owned())
            })
            .or(task.resources(Kind::PythonPackage, "from {requirements}"))
            .or(task.resources(Kind::VirtualEnvironment, "{virtualenv}").removed_if(false))
    },
    doc: "Manages Python packages with the host's pip. If a package has no pinned version, the \
          version that pip chooses is known after apply. Extras, upgrades and `extra_args` are \
          checked with a dry run of pip that uses only wheels. If that cannot decide, the plan \
          shows a possible change and the apply runs pip.",
    examples: [
        r#"{"name": "bottle==0.12"}"#,
        r#"{"requirements": "/my_app/requirements.txt", "virtualenv": "/my_app/venv", "virtualenv_command": "python3 -m venv"}"#,
    ],
}

/// The resource kind of this module's changes.
const KIND: &str = "python package";

/// Resolves a relative `virtualenv` against `chdir`, where pip runs, so that all steps use the same
/// directory.
fn with_virtualenv_in_chdir(args: &Args) -> Args {
    let resolved = args
        .virtualenv
        .as_ref()
        .zip(args.chdir.as_ref())
        .and_then(|(path, chdir)| std::path::absolute(chdir.join(path)).ok());
    Args { virtualenv: resolved.or_else(|| args.virtualenv.clone()), ..args.clone() }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let args = &with_virtualenv_in_chdir(args);
    if let Some(dir) = &args.virtualenv {
        ensure_virtualenv(args, dir, host)?;
    }
    let mut specs = requested_specs(args);
    let mut option_words = split_extra_args(args)?;
    if let Some(path) = requirements_path(args) {
        let file = requirements::read(&path, host)?;
        specs.extend(file.specs);
        option_words.extend(file.option_words);
    }
    if args.state == State::Absent {
        specs.iter_mut().for_each(Spec::take_name_from_url);
    }
    let outcome = Outcome::new()
        .with("name", args.name.clone())
        .with("version", args.version.clone())
        .with("requirements", args.requirements.clone())
        .with("virtualenv", args.virtualenv.as_ref().map(|v| v.display().to_string()))
        .with("state", args.state.word());
    if specs.is_empty() {
        return Ok(outcome);
    }
    let pip = pip_argv(args, host)?;
    // An environment that exists only in the plan has no packages and no pip to query.
    let virtualenv_missing = match &args.virtualenv {
        Some(dir) => host.files().stat_followed(&dir.join("bin/pip"))?.is_none(),
        None => false,
    };
    let before = match if virtualenv_missing {
        Some(BTreeMap::new())
    } else {
        installed_versions(&pip, host)?
    } {
        Some(before) => before,
        None if host.allows_assumptions() => {
            host.assume_nothing_exists();
            BTreeMap::new()
        }
        None => return Err(ModuleError::Unknown("what pip has installed".into())),
    };
    let options = Options::new(args, &option_words, host);
    let environment =
        Environment { args, options: &options, specs: &specs, pip: &pip, installed: &before };
    let pending = environment.pending_changes(host)?;
    let command = pip_command(args, &pip, &specs)?;
    let outcome = outcome.with("cmd", command.argv.clone());
    if pending.changes.is_empty() {
        return Ok(outcome.with("stdout", "").with("stderr", ""));
    }
    let error_context = format!("{} failed", pip.join(" "));
    let Some(output) =
        host.converge_batch((KIND, pending.field), &pending.changes, &command, &error_context)?
    else {
        return Ok(outcome);
    };
    if !options.installs_elsewhere {
        let after = installed_versions(&pip, host)?.unwrap_or_default();
        verify_converged(args, &specs, &after)?;
        // Only pip's output shows that it installed the same version again.
        if pending.is_uncertain
            && after == before
            && !output.stdout_text().contains("Successfully ")
        {
            host.discard_last_change();
        }
    }
    Ok(outcome.with("stdout", output.stdout_text()).with("stderr", output.stderr_text()))
}

/// Rejects conflicting arguments.
fn validate_args(args: &Args) -> Result<(), ModuleError> {
    if args.name.is_some() && args.requirements.is_some() {
        return Err(ModuleError::failed("parameters are mutually exclusive: name|requirements"));
    }
    if args.executable.is_some() && args.virtualenv.is_some() {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: executable|virtualenv",
        ));
    }
    if args.state == State::Latest && args.version.is_some() {
        return Err(ModuleError::failed("version is incompatible with state=latest"));
    }
    if args.version.is_some() && args.name.as_ref().is_some_and(|n| n.len() != 1) {
        return Err(ModuleError::failed(
            "'version' argument is ambiguous when installing multiple package distributions. Please specify version restrictions next to each package in 'name' argument.",
        ));
    }
    Ok(())
}

/// Creates the virtual environment if it does not exist.
fn ensure_virtualenv(args: &Args, dir: &Path, host: &mut Host) -> Result<(), ModuleError> {
    let activate = dir.join("bin/activate");
    let present_value = Value::str("present");
    let observe = |host: &mut Host| {
        Ok(if host.files().stat_followed(&activate)?.is_some() {
            present_value.clone()
        } else {
            Value::Null
        })
    };
    let virtualenv_argv = host::processes::command::split_words(&args.virtualenv_command)
        .map_err(ModuleError::failed)?;
    let program = virtualenv_argv.first().cloned().unwrap_or_default();
    let name = dir.display().to_string();
    let setting = Setting { kind: "virtual environment", name: &name, field: "state" };
    if host.read_setting(setting, observe)? != Value::Null {
        return Ok(());
    }
    if !program.contains('/') && !host.has_program(&program) {
        return Err(host.missing_program_error(
            &program,
            "`virtualenv_command: python3 -m venv` needs no additional program",
        ));
    }
    let mut argv = virtualenv_argv.clone();
    argv.extend(args.virtualenv_site_packages.then(|| "--system-site-packages".to_string()));
    if args.virtualenv_python.is_some()
        && virtualenv_argv.iter().any(|w| w == "venv" || w.ends_with("pyvenv"))
    {
        let message = "virtualenv_python should not be used when using the venv module or pyvenv as virtualenv_command";
        return Err(Failure::new(message)
            .hint("name the interpreter in the command instead: `virtualenv_command: python3.11 -m venv`")
            .into());
    }
    argv.extend(args.virtualenv_python.iter().map(|python| format!("-p{python}")));
    argv.push(name.clone());
    let command = command_with_umask(args, argv);
    host.converge_setting(setting, &present_value, observe, |_| vec![command]).map(drop)
}

/// Returns the command line that runs pip: that of the virtualenv, `executable`, `pip3`, `pip` or
/// `python3 -m pip`, in that order of preference.
fn pip_argv(args: &Args, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    if let Some(dir) = &args.virtualenv {
        return Ok(vec![dir.join("bin/pip").display().to_string()]);
    }
    if let Some(executable) = &args.executable {
        let name = executable.display().to_string();
        if !name.contains('/') && !host.has_program(&name) {
            return Err(match host.pending_creator(HostObject::Program(&name)) {
                Some(reason) => ModuleError::Unknown(format!("the program {name} ({reason})")),
                None => ModuleError::failed(format!(
                    "Unable to find any of {name} to use.  pip needs to be installed."
                )),
            });
        }
        return Ok(vec![name]);
    }
    for name in ["pip3", "pip"] {
        if host.has_program(name) {
            return Ok(vec![name.to_string()]);
        }
    }
    let module = ["python3", "-m", "pip"].map(String::from).to_vec();
    if host.has_program("python3")
        && host
            .query_cached(&Command::new(without_cwd_on_path(
                [&module[..], &["--version".into()]].concat(),
            )))?
            .success()
    {
        return Ok(module);
    }
    Err(match host.pending_creator(HostObject::Program("pip3")) {
        Some(reason) => ModuleError::Unknown(format!("the program pip ({reason})")),
        None => Failure::new("Unable to find any of pip3, pip to use.  pip needs to be installed.")
            .hint("install `python3-pip`")
            .into(),
    })
}

/// A parsed requirement.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Spec {
    requirement: String,
    /// The normalised name that pip lists the package under; `None` for a URL or path.
    name: Option<String>,
    /// The version specifiers, as pairs of operator and version.
    specifiers: Vec<(String, String)>,
}

impl Spec {
    fn parse(text: &str) -> Spec {
        let text = text.trim();
        let without_marker = text.split(';').next().unwrap_or(text).trim();
        if let Some((name, version)) = local_wheel(without_marker) {
            let specifiers = vec![("==".into(), version.into())];
            return Spec { requirement: text.into(), name: Some(normalize_name(name)), specifiers };
        }
        let is_archive = [".tar.gz", ".tgz", ".tar.bz2", ".tar.xz", ".zip"]
            .iter()
            .any(|suffix| without_marker.ends_with(suffix));
        if is_archive || without_marker.contains('/') || without_marker.starts_with(['.', '-']) {
            return Spec { requirement: text.into(), name: None, specifiers: Vec::new() };
        }
        let end = without_marker
            .find(|c: char| !(c.is_ascii_alphanumeric() || "-_.".contains(c)))
            .unwrap_or(without_marker.len());
        let (name, rest) = without_marker.split_at(end);
        let rest = rest.trim_start();
        let rest =
            rest.strip_prefix('[').and_then(|r| r.split_once(']')).map_or(rest, |(_, after)| after);
        let parse_specifier = |part: &str| {
            let part = part.trim().trim_matches(['(', ')']);
            let at = part.find(|c: char| !"<>=!~".contains(c))?;
            (at > 0).then(|| (part[..at].to_string(), part[at..].trim().to_string()))
        };
        let specifiers = rest.split(',').filter_map(parse_specifier).collect();
        Spec {
            requirement: text.into(),
            name: Some(normalize_name(name)).filter(|n| !n.is_empty()),
            specifiers,
        }
    }

    /// Sets the name from `NAME @ URL` or `URL#egg=NAME`. That identifies a package to remove, but
    /// does not show that an installed package came from the URL.
    fn take_name_from_url(&mut self) {
        let egg = self.requirement.split_once("#egg=").and_then(|(_, rest)| rest.split('&').next());
        let label = egg.or_else(|| Some(self.requirement.split_once('@')?.0));
        self.name = self.name.take().or_else(|| Spec::parse(label?).name);
    }

    /// Returns the only version that the requirement allows, if there is one.
    fn pinned_version(&self) -> Option<&str> {
        self.specifiers
            .iter()
            .find(|(operator, version)| operator.starts_with("==") && !version.ends_with(".*"))
            .map(|(_, version)| version.as_str())
    }

    /// Returns true if `version` satisfies all the requirement's version specifiers.
    fn accepts(&self, version: &str) -> bool {
        self.specifiers.iter().all(|(operator, wanted)| {
            let specifier = format!("{operator}{wanted}").parse::<pep440_rs::VersionSpecifier>();
            match (specifier, version.parse()) {
                (Ok(specifier), Ok(version)) if operator != "===" => specifier.contains(&version),
                // Versions that predate PEP 440 have no order.
                _ if operator == "!=" => version != wanted,
                _ => operator.ends_with('=') && version == wanted,
            }
        })
    }
}

/// Returns the project and version from the path of a wheel, `NAME-VERSION-TAGS.whl`.
fn local_wheel(path: &str) -> Option<(&str, &str)> {
    let stem =
        path.strip_suffix(".whl").filter(|_| !path.contains("://") && !path.starts_with('-'))?;
    let mut parts = stem.rsplit('/').next()?.split('-');
    parts.next().zip(parts.next())
}

/// Normalises a project name according to PEP 503.
fn normalize_name(name: &str) -> String {
    name.to_lowercase()
        .split(['-', '_', '.'])
        .filter(|p| !p.is_empty())
        .collect::<Vec<_>>()
        .join("-")
}

/// Parses `name` into requirements; `version` is applied if there is just one.
fn requested_specs(args: &Args) -> Vec<Spec> {
    let mut specs = parse_specs(args.name.iter().flatten());
    if let (Some(version), [only]) = (&args.version, specs.as_mut_slice()) {
        let operator = if version.starts_with(['<', '>', '=', '!', '~']) { "" } else { "==" };
        *only = Spec::parse(&format!("{}{operator}{version}", only.requirement));
    }
    specs
}

/// Parses requirement strings, rejoining one like `a>=1,<2` that was split at its comma.
fn parse_specs<'a>(names: impl Iterator<Item = &'a String>) -> Vec<Spec> {
    let mut specs: Vec<Spec> = Vec::new();
    for name in names.filter(|n| !n.trim().is_empty()) {
        // If `name` was a string, `a>=1,<2` has been split at its comma.
        match specs.last_mut().filter(|_| name.trim().starts_with(['<', '>', '=', '!', '~'])) {
            Some(last) => *last = Spec::parse(&format!("{},{}", last.requirement, name.trim())),
            None => specs.push(Spec::parse(name)),
        }
    }
    specs
}

fn requirements_path(args: &Args) -> Option<PathBuf> {
    Some(args.chdir.as_deref().unwrap_or(Path::new("/")).join(args.requirements.as_ref()?))
}

/// Returns the version of each installed package, or `None` in a plan in which an earlier task may
/// install pip.
fn installed_versions(
    pip: &[String],
    host: &mut Host,
) -> Result<Option<BTreeMap<String, String>>, ModuleError> {
    let argv =
        [pip, &["list", "--format=freeze", "--disable-pip-version-check"].map(String::from)[..]]
            .concat();
    match host.query_cached(&Command::new(without_cwd_on_path(argv))) {
        Ok(output) => Ok(Some(parse_freeze(
            &output.require_success("pip cannot list packages")?.stdout_text(),
        ))),
        Err(_) if host.pending_creator(HostObject::Program("pip3")).is_some() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Parses `NAME==VERSION` lines into versions by normalised package name.
fn parse_freeze(text: &str) -> BTreeMap<String, String> {
    text.lines()
        .filter_map(|l| l.trim().split_once("=="))
        .map(|(n, v)| (normalize_name(n), v.to_string()))
        .collect()
}

/// Splits `extra_args` into words as a shell would.
fn split_extra_args(args: &Args) -> Result<Vec<String>, ModuleError> {
    let words = shell_words::split(args.extra_args.as_deref().unwrap_or_default());
    words.map_err(|reason| ModuleError::failed(format!("cannot split `extra_args`: {reason}")))
}

/// Builds the `pip install` or `pip uninstall` command for the task's `state`.
fn pip_command(args: &Args, pip: &[String], specs: &[Spec]) -> Result<Command, ModuleError> {
    let mut argv = pip.to_vec();
    let subcommand: &[&str] = match args.state {
        State::Present => &["install"],
        State::Latest => &["install", "-U"],
        State::ForceReinstall => &["install", "-U", "--force-reinstall"],
        State::Absent => &["uninstall", "-y"],
    };
    argv.extend(subcommand.iter().map(|w| w.to_string()));
    argv.extend(args.break_system_packages.then(|| "--break-system-packages".to_string()));
    argv.extend(split_extra_args(args)?);
    match &args.requirements {
        Some(file) => argv.extend(["-r".into(), file.clone()]),
        None if args.state == State::Absent => argv
            .extend(specs.iter().map(|s| s.name.clone().unwrap_or_else(|| s.requirement.clone()))),
        None => argv.extend(specs.iter().flat_map(|s| {
            args.editable.then(|| "-e".to_string()).into_iter().chain([s.requirement.clone()])
        })),
    }
    Ok(command_with_umask(args, argv))
}

/// Runs a module like `-m`, but without searching the current directory, which other users may be
/// able to write to.
const RUN_MODULE_SCRIPT: &str = "import sys; sys.path[:] = filter(None, sys.path); import runpy; \
                      runpy.run_module(sys.argv.pop(1), run_name='__main__', alter_sys=True)";

/// Rewrites a `python -m MODULE` command line so that the current directory is not on `sys.path`;
/// returns others unchanged.
fn without_cwd_on_path(mut argv: Vec<String>) -> Vec<String> {
    let is_python = argv.first().is_some_and(|program| {
        program.rsplit('/').next().is_some_and(|name| name.starts_with("python"))
    });
    if is_python && argv.get(1).is_some_and(|word| word == "-m") {
        argv.splice(1..2, ["-c".to_string(), RUN_MODULE_SCRIPT.to_string()]);
    }
    argv
}

/// Builds a command that runs `argv` in `chdir` with the task's `umask`.
fn command_with_umask(args: &Args, argv: Vec<String>) -> Command {
    let command = Command { cwd: args.chdir.clone(), ..Command::new(without_cwd_on_path(argv)) };
    match &args.umask {
        Some(umask) => {
            let script = format!(
                "umask {} && exec {}",
                host::processes::command::quoted(umask),
                command.command_line()
            );
            Command { argv: vec!["sh".into(), "-c".into(), script], ..command }
        }
        None => command,
    }
}

/// Checks after pip has run that each named package is installed in an acceptable version, or gone
/// for `state: absent`.
fn verify_converged(
    args: &Args,
    specs: &[Spec],
    installed: &BTreeMap<String, String>,
) -> Result<(), ModuleError> {
    let is_unsatisfied = |spec: &&Spec| {
        let version = spec.name.as_ref().and_then(|n| installed.get(n));
        match args.state {
            State::Absent => version.is_some(),
            // An environment marker (`; python_version < "3"`) may exclude a package.
            _ => {
                spec.name.is_some()
                    && !spec.requirement.contains(';')
                    && !version.is_some_and(|v| spec.accepts(v))
            }
        }
    };
    match specs.iter().find(is_unsatisfied) {
        Some(spec) => Err(ModuleError::failed(format!(
            "{} did not converge, though pip reported no error",
            spec.requirement
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;

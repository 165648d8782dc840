//! The `gem` module: manages Ruby gems.

use contract::{arguments, module};
use host::processes::command::split_words;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

const KIND: &str = Kind::Gem.name();

choices! { pub enum State { Present = "present", Absent = "absent", Latest = "latest" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "version"];
        /// The gem name.
        name: String,
        /// Whether the gem should be installed, up to date or removed.
        state: State = State::Present,
        /// The gem version.
        version: Option<String>,
        /// A gem file on the host to install from.
        gem_source: Option<PathBuf>,
        /// The repository to install from.
        repository ["source"]: Option<String>,
        /// If true, install the gem for the current user only.
        user_install: bool = true,
        /// The installation directory. Requires `user_install: false`.
        install_dir: Option<PathBuf>,
        /// The directory for the gem's executables.
        bindir: Option<PathBuf>,
        /// If true, also install the gem's dependencies.
        include_dependencies: bool = true,
        /// If true, install the gem's documentation.
        include_doc: bool = false,
        /// If true, allow pre-release versions.
        pre_release: bool = false,
        /// If true, the gem's executables find Ruby through `env`.
        env_shebang: bool = false,
        /// Flags for building the gem's native extensions.
        build_flags: Option<String>,
        /// If true, skip dependency checks when installing or removing the gem.
        force: bool = false,
        /// If true, do not read `.gemrc`.
        norc: bool = true,
        /// The `gem` executable.
        executable: Option<PathBuf>,
    }
}

module! {
    name: "gem", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Gem, "{name}"),
    doc: "Manages Ruby gems, for one user or system-wide. The installed versions are queried from \
          `gem`.",
    examples: [r#"{"name": "vagrant", "version": "1.0"}"#, r#"{"name": "rake", "state": "latest", "user_install": false}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.user_install && args.install_dir.is_some() {
        return Err(ModuleError::failed("install_dir requires user_install=false"));
    }
    if args.gem_source.is_some() && args.state == State::Latest {
        return Err(ModuleError::failed(
            "Cannot maintain state=latest when installing from local source",
        ));
    }
    if args.executable.is_none() && !host.has_program("gem") {
        return Err(host.missing_program_error("gem", "install the package `ruby` or `rubygems`"));
    }
    let outcome = Outcome::new().with("name", args.name.as_str()).with("state", args.state.word());
    let before = match host.planned_state(KIND, &args.name) {
        Some(planned) => planned,
        None => Value::from(installed_versions(args, host)?),
    };
    let existing: Vec<String> =
        before.as_list().unwrap_or_default().iter().map(ToString::to_string).collect();
    let newest = if args.state == State::Latest { latest_version(args, host)? } else { None };
    // `gem list` succeeds even if it cannot reach its sources.
    if args.state == State::Latest && newest.is_none() && !existing.is_empty() {
        host.warn(format!(
            "cannot check whether {} is the latest version: no gem source lists it",
            args.name
        ));
    }
    let wanted = args.version.clone().or(newest);
    let outcome = match &wanted {
        Some(version) => outcome.with("version", version.as_str()),
        None => outcome,
    };
    let exists = wanted.as_ref().map_or(!existing.is_empty(), |version| existing.contains(version));
    if exists == (args.state != State::Absent) {
        return Ok(outcome);
    }
    let versions_before =
        if existing.is_empty() { Value::Null } else { Value::from(existing.join(", ")) };
    let (action, after, versions_after) = match args.state {
        State::Absent => (Action::Delete, Value::Null, Vec::new()),
        _ => {
            let version =
                wanted.map_or_else(|| Value::unknown("the version that gem chooses"), Value::from);
            (
                if existing.is_empty() { Action::Create } else { Action::Update },
                version.clone(),
                vec![version],
            )
        }
    };
    let command =
        if args.state == State::Absent { uninstall_command(args) } else { install_command(args) };
    let change =
        Change::new(action, Kind::Gem, args.name.as_str()).field("version", versions_before, after);
    host.perform_change(change, Value::from(versions_after), |host| {
        host.run_unrecorded(&[command])
    })?;
    Ok(outcome)
}

/// Returns the start of a command line: `gem VERB`, with `--norc` if the task asks for it.
fn base_argv(args: &Args, verb: &str) -> Vec<String> {
    let program = args
        .executable
        .as_ref()
        .map_or_else(|| "gem".to_string(), |path| path.display().to_string());
    let norc = args.norc.then(|| "--norc".to_string());
    [program, verb.to_string()].into_iter().chain(norc).collect()
}

/// Returns the installed versions of the gem.
fn installed_versions(args: &Args, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    // List all gems, so that other tasks can reuse the cached output.
    let argv = base_argv(args, "list").into_iter().chain(["--local".to_string()]);
    let output = host
        .query_cached(&Command { environment: gem_home_env(args), ..Command::new(argv) })?
        .require_success("gem cannot list what is installed")?;
    Ok(parse_versions(&output.stdout_text(), &args.name))
}

/// Returns the latest available version of the gem.
fn latest_version(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let mut argv = base_argv(args, "list");
    argv.extend(["--remote".to_string(), format!("^{}$", args.name)]);
    argv.extend(args.repository.iter().flat_map(|source| ["--source".to_string(), source.clone()]));
    argv.extend(args.pre_release.then(|| "--prerelease".to_string()));
    let output = host
        .query_cached(&Command::new(argv))?
        .require_success("gem cannot query the latest version")?;
    Ok(parse_versions(&output.stdout_text(), &args.name).into_iter().next())
}

/// Returns the versions of the gem `name` from its line in `gem list`:
/// `NAME (1.2.0 ruby, default: 1.1.0)`.
fn parse_versions(text: &str, name: &str) -> Vec<String> {
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(" (")?.strip_suffix(')'));
    let version = |part: &str| {
        part.trim()
            .trim_start_matches("default: ")
            .split(' ')
            .next()
            .unwrap_or_default()
            .to_string()
    };
    line.into_iter().flat_map(|versions| versions.split(',')).map(version).collect()
}

fn install_command(args: &Args) -> Command {
    let mut argv = base_argv(args, "install");
    argv.extend(args.version.iter().flat_map(|version| ["--version".to_string(), version.clone()]));
    argv.extend(args.repository.iter().flat_map(|source| ["--source".to_string(), source.clone()]));
    argv.push(if args.user_install { "--user-install".into() } else { "--no-user-install".into() });
    argv.extend(directory_options(args));
    for (on, option) in [
        (!args.include_dependencies, "--ignore-dependencies"),
        (args.pre_release, "--pre"),
        (!args.include_doc, "--no-document"),
        (args.env_shebang, "--env-shebang"),
        (args.force, "--force"),
    ] {
        argv.extend(on.then(|| option.to_string()));
    }
    argv.push(
        args.gem_source
            .as_ref()
            .map_or_else(|| args.name.clone(), |path| path.display().to_string()),
    );
    if let Some(flags) = &args.build_flags {
        argv.push("--".into());
        argv.extend(split_words(flags).unwrap_or_else(|_| vec![flags.clone()]));
    }
    Command::new(argv)
}

fn uninstall_command(args: &Args) -> Command {
    let mut argv = base_argv(args, "uninstall");
    argv.extend(directory_options(args));
    match &args.version {
        Some(version) => argv.extend(["--version".to_string(), version.clone()]),
        None => argv.push("--all".into()),
    }
    argv.push("--executables".into());
    argv.extend(args.force.then(|| "--force".to_string()));
    argv.push(args.name.clone());
    Command { environment: gem_home_env(args), ..Command::new(argv) }
}

/// Returns the options `--install-dir` and `--bindir` with their values, if the task sets them.
fn directory_options(args: &Args) -> impl Iterator<Item = String> {
    let options = [("--install-dir", &args.install_dir), ("--bindir", &args.bindir)];
    options
        .into_iter()
        .filter_map(|(option, dir)| Some([option.to_string(), dir.as_ref()?.display().to_string()]))
        .flatten()
}

/// Returns the environment that sets `GEM_HOME` to `install_dir`; empty if that is not given.
fn gem_home_env(args: &Args) -> Vec<(String, String)> {
    args.install_dir.iter().map(|dir| ("GEM_HOME".to_string(), dir.display().to_string())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn versions_of_a_listing() {
        let text = "\n*** LOCAL GEMS ***\n\njson (2.7.1, default: 2.6.1)\njson-jwt (1.0)\nnokogiri (1.16.0 x86_64-linux)\n";
        for (name, versions) in [("json", "2.7.1 2.6.1"), ("nokogiri", "1.16.0"), ("jso", "")] {
            assert_eq!(parse_versions(text, name).join(" "), versions, "{name}");
        }
    }

    /// A mock `gem` that stores its only gem in a file.
    const GEM: &str = "#!/bin/sh\nfile=$(dirname \"$0\")/installed\ncase \"$*\" in\n  list*--remote*) echo 'rake (2.0)' ;;\n  list*) cat \"$file\" 2>/dev/null; true ;;\n  \
                       install*) echo 'rake (2.0)' >\"$file\" ;;\n  uninstall*) rm \"$file\" ;;\nesac\n";

    #[test]
    fn gems_are_installed_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("gem", GEM);
        for (state, changes) in [("latest", 1), ("present", 0), ("absent", 1), ("absent", 0)] {
            let (_, changed) = harness.assert_converges(
                &MODULE,
                json!({"name": "rake", "state": state, "executable": "/scratch/gem"}),
            );
            assert_eq!(changed.len(), changes, "{state}");
        }
    }
}

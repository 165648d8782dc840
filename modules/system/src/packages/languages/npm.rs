//! The `npm` module: manages Node.js packages.

use contract::{arguments, module};
use host::files::{DesiredPath, Entry};
use host::overlay::creators::HostObject;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent", Latest = "latest" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The package name. If omitted, the task applies to the dependencies in the `package.json`
        /// in `path`.
        name: Option<String>,
        /// Whether the package should be installed, up to date or removed.
        state: State = State::Present,
        /// The package version.
        version: Option<String>,
        /// The project directory.
        path: Option<PathBuf>,
        /// If true, install the package globally.
        global: bool = false,
        /// If true, skip development dependencies.
        production: bool = false,
        /// If true, run `npm ci`, which installs exactly what the lock file specifies.
        ci: bool = false,
        /// The registry to install from.
        registry: Option<String>,
        /// The `npm` executable.
        executable: Option<PathBuf>,
        /// If true, do not run package scripts.
        ignore_scripts: bool = false,
        /// If true, run package scripts as the current user instead of dropping privileges.
        unsafe_perm: bool = false,
        /// If true, skip optional dependencies.
        no_optional: bool = false,
        /// If true, do not create symlinks to the package's executables.
        no_bin_links: bool = false,
        /// If true, pass `--force`, which overrides npm's safety checks.
        force: bool = false,
    }
}

module! {
    name: "npm", collection: "community.general", aliases: [], effects: World,
    traits: [fills_directory],
    resources: |task| task.resources(Kind::Npm, "{path=global} {name=package.json}"),
    doc: "Manages Node.js packages, in a project directory or globally. The installed versions \
          are queried from npm.",
    examples: [r#"{"name": "coffee-script", "version": "1.6.1", "global": true}"#, r#"{"path": "/srv/app", "ci": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.path.is_none() && !args.global {
        return Err(ModuleError::failed("path must be specified when not using global"));
    }
    if args.state == State::Absent && args.name.is_none() {
        return Err(ModuleError::failed(
            "state is absent but all of the following are missing: name",
        ));
    }
    let program =
        args.executable.as_ref().map_or_else(|| "npm".to_string(), |p| p.display().to_string());
    if args.executable.is_none() && !host.has_program("npm") {
        return Err(host.missing_program_error("npm", "install the package `npm`"));
    }
    if args.ci {
        // `npm ci` always removes and reinstalls all packages.
        let command = npm_command(args, &program, &["ci"], &[]);
        host.run_and_record(&command.uninterruptible())?
            .map(|o| o.require_success("npm ci failed"))
            .transpose()?;
        return Ok(Outcome::new());
    }
    let dir = args.path.as_ref().map_or_else(|| "global".to_string(), |p| p.display().to_string());
    let key = format!("{dir} {}", args.name.as_deref().unwrap_or("package.json"));
    let should_exist = args.state != State::Absent;
    if host.planned_state("npm", &key).is_some_and(|planned| planned.truthy() == should_exist) {
        return Ok(Outcome::new());
    }
    let installed = list_installed(args, &program, host)?;
    let label = args.name.clone().unwrap_or_default();
    let (name, wanted) = split_name_version(&label);
    let wanted = args.version.as_deref().or(wanted);
    let existing: Vec<&(String, Option<String>)> =
        installed.iter().filter(|(n, _)| args.name.is_none() || n == name).collect();
    let before: Vec<String> = existing
        .iter()
        .map(|(n, v)| format!("{n}@{}", v.as_deref().unwrap_or("missing")))
        .collect();
    let target = || {
        args.name
            .as_ref()
            .map(|_| wanted.map_or_else(|| name.to_string(), |v| format!("{name}@{v}")))
    };
    let mut change = Change::new(Action::Update, Kind::Npm, key.as_str());
    let commands: Vec<Command> = match args.state {
        State::Absent => {
            if !existing.iter().any(|(_, v)| v.is_some()) {
                return Ok(Outcome::new());
            }
            change.action = Action::Delete;
            change = change.field("version", before.join(", "), Value::Null);
            vec![npm_command(args, &program, &["uninstall"], &[name.to_string()])]
        }
        State::Present => {
            let missing = if args.name.is_some() {
                !existing
                    .iter()
                    .any(|(_, v)| v.as_deref().is_some_and(|v| wanted.is_none_or(|w| w == v)))
            } else {
                existing.iter().any(|(_, v)| v.is_none()) || existing.is_empty()
            };
            if !missing {
                return Ok(Outcome::new());
            }
            change.action = if existing.is_empty() { Action::Create } else { Action::Update };
            let after =
                wanted.map_or_else(|| Value::unknown("the version that npm chooses"), Value::str);
            change = change.field(
                "version",
                if existing.is_empty() { Value::Null } else { Value::from(before.join(", ")) },
                after,
            );
            vec![npm_command(
                args,
                &program,
                &["install"],
                &target().into_iter().collect::<Vec<_>>(),
            )]
        }
        State::Latest => {
            let missing = existing.is_empty() || existing.iter().any(|(_, v)| v.is_none());
            let outdated = list_outdated(args, &program, host)?;
            let stale: Vec<&(String, String)> =
                outdated.iter().filter(|(n, _)| args.name.is_none() || n == name).collect();
            if !missing && stale.is_empty() {
                return Ok(Outcome::new());
            }
            let after =
                stale.iter().map(|(n, v)| format!("{n}@{v}")).collect::<Vec<_>>().join(", ");
            let after = if after.is_empty() {
                Value::unknown("the version that npm chooses")
            } else {
                Value::from(after)
            };
            change = change.field("version", before.join(", "), after);
            let verb = if missing { "install" } else { "update" };
            let operands = args
                .name
                .as_ref()
                .map(|_| if missing { format!("{name}@latest") } else { name.to_string() });
            vec![npm_command(args, &program, &[verb], &operands.into_iter().collect::<Vec<_>>())]
        }
    };
    if let Some(dir) = args.path.as_ref().filter(|_| should_exist && !args.global) {
        host.files().converge(
            dir,
            &DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() },
        )?;
    }
    host.perform_change(change, Value::Bool(should_exist), |host| {
        host.run_unrecorded(&commands)?;
        let after = list_installed(args, &program, host)?;
        let still_installed = after.iter().any(|(n, v)| v.is_some() && n == name);
        if args.name.is_some() && still_installed == (args.state == State::Absent) {
            return Err(Failure::new(format!(
                "{name} did not converge, though npm reported no error"
            ))
            .into());
        }
        Ok(())
    })?;
    Ok(Outcome::new())
}

/// Splits `name@version` into its parts. A scoped name also begins with `@`.
fn split_name_version(label: &str) -> (&str, Option<&str>) {
    match label.get(1..).and_then(|rest| rest.find('@')) {
        Some(at) => (&label[..=at], Some(&label[at + 2..])),
        None => (label, None),
    }
}

/// Builds `npm VERB FLAGS OPERANDS`, which runs in the project directory unless `global` is set.
fn npm_command(args: &Args, program: &str, verb: &[&str], operands: &[String]) -> Command {
    let mut argv = vec![program.to_string()];
    argv.extend(verb.iter().map(|v| v.to_string()));
    for (on, flag) in [
        (args.global, "--global"),
        // Newer npm versions call this `--omit=dev`, which older versions do not support.
        (args.production && !matches!(verb, ["list"] | ["outdated"]), "--production"),
        (args.ignore_scripts, "--ignore-scripts"),
        (args.unsafe_perm, "--unsafe-perm"),
        (args.no_optional, "--no-optional"),
        (args.no_bin_links, "--no-bin-links"),
        (args.force, "--force"),
    ] {
        argv.extend(on.then(|| flag.to_string()));
    }
    argv.extend(args.registry.iter().flat_map(|r| ["--registry".to_string(), r.clone()]));
    argv.extend(operands.iter().cloned());
    let cwd = args.path.clone().filter(|_| !args.global);
    Command { cwd, ..Command::new(argv) }
}

/// Returns the top-level packages of `npm list` with their versions; a required one that is missing
/// or invalid has no version.
fn list_installed(
    args: &Args,
    program: &str,
    host: &mut Host,
) -> Result<Vec<(String, Option<String>)>, ModuleError> {
    if let Some(path) = &args.path
        && host.files().stat_followed(path)?.is_none()
    {
        return match host.pending_creator(HostObject::Path(path)) {
            Some(reason) => {
                Err(ModuleError::Unknown(format!("the directory {} ({reason})", path.display())))
            }
            None => Ok(Vec::new()),
        };
    }
    let query_args = Args {
        ignore_scripts: false,
        unsafe_perm: false,
        no_optional: false,
        no_bin_links: false,
        force: false,
        ..args.clone()
    };
    let output = host.query_cached(&npm_command(
        &query_args,
        program,
        &["list"],
        &["--json".into(), "--long".into(), "--depth=0".into()],
    ))?;
    // npm also fails if it lists unmet dependencies, or if its global directory does not exist yet.
    let output = host.require_answer_or_none(output, "npm cannot list the packages", |output| {
        serde_json::from_slice::<Json>(&output.stdout)
            .is_ok_and(|json| json["dependencies"].is_object() || json["error"]["code"] == "ENOENT")
    })?;
    Ok(parse_list(&output.stdout_text(), args.state))
}

/// Parses `npm list --json` into names and versions; a missing package has no version. Nor has one
/// that does not match `package.json`, unless it is to be removed.
fn parse_list(text: &str, state: State) -> Vec<(String, Option<String>)> {
    let json: Json = serde_json::from_str(text).unwrap_or_default();
    let packages = json["dependencies"].as_object().into_iter().flatten();
    packages
        .map(|(name, package)| {
            // Since npm 7, `invalid` is the reason instead of a boolean.
            let is_invalid = package["invalid"] == true || package["invalid"].is_string();
            let is_broken = package["missing"] == true || is_invalid && state != State::Absent;
            (name.clone(), package["version"].as_str().filter(|_| !is_broken).map(str::to_string))
        })
        .collect()
}

/// Returns the packages that `npm outdated` lists, each with its latest version.
fn list_outdated(
    args: &Args,
    program: &str,
    host: &mut Host,
) -> Result<Vec<(String, String)>, ModuleError> {
    let query_args = Args {
        ignore_scripts: false,
        unsafe_perm: false,
        no_optional: false,
        no_bin_links: false,
        force: false,
        ..args.clone()
    };
    let output =
        host.query_cached(&npm_command(&query_args, program, &["outdated"], &["--json".into()]))?;
    let json: Json = serde_json::from_slice(&output.stdout).unwrap_or_default();
    // npm also exits with 1 if it finds outdated packages. One of them may be named `error`.
    if json.is_null() || json["error"]["summary"].is_string() && json["error"]["code"] != "ENOENT" {
        host.require_answer(output, "npm cannot list the outdated packages")?;
    }
    let packages = json.as_object().into_iter().flatten();
    Ok(packages
        .filter_map(|(name, package)| Some((name.clone(), package["latest"].as_str()?.to_string())))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_lists() {
        assert_eq!(split_name_version("left-pad@1.3.0"), ("left-pad", Some("1.3.0")));
        assert_eq!(split_name_version("@scope/a@2"), ("@scope/a", Some("2")));
        assert_eq!(split_name_version("@scope/a"), ("@scope/a", None));
        let text = r#"{"dependencies": {"a": {"version": "1.0.0"}, "b": {"required": "^1", "missing": true}}}"#;
        assert_eq!(
            parse_list(text, State::Present),
            [("a".to_string(), Some("1.0.0".to_string())), ("b".to_string(), None)]
        );
        assert_eq!(parse_list("{}", State::Present), []);
    }
}

//! The `composer` module: manages PHP dependencies.

use host::overlay::creators::HostObject;
use host::processes::command::split_words;
use host::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["command"];
        /// The Composer command, e.g. `install`, `update` or `require`.
        command: String = "install".to_string(),
        /// Arguments for the command, e.g. a package and its version.
        arguments: String = String::new(),
        /// The project directory. Required unless `global_command` is set.
        working_dir: Option<PathBuf>,
        /// If true, run the command on the user's global packages.
        global_command: bool = false,
        /// The path of `composer`, if it is not in `PATH`.
        composer_executable: Option<PathBuf>,
        /// The path of `php`, if it is not in `PATH`.
        executable ["php_path"]: Option<PathBuf>,
        /// If true, install from source where possible.
        prefer_source: bool = false,
        /// If true, install from archives, even for development versions.
        prefer_dist: bool = false,
        /// If true, skip development dependencies.
        no_dev: bool = true,
        /// If true, do not run the scripts in `composer.json`.
        no_scripts: bool = false,
        /// If true, disable plugins.
        no_plugins: bool = false,
        /// If true, generate a class map for faster autoloading.
        optimize_autoloader: bool = true,
        /// If true, autoload classes only from the class map.
        classmap_authoritative: bool = false,
        /// If true, cache class locations in APCu.
        apcu_autoloader: bool = false,
        /// If true, ignore requirements on PHP and its extensions.
        ignore_platform_reqs: bool = false,
    }
}

contract::module! {
    name: "composer", collection: "community.general", aliases: [], effects: World,
    traits: [fills_directory],
    resources: |task| task.resources(Kind::ComposerProject, "{working_dir}").updated(),
    doc: "Manages PHP dependencies with Composer. For `install` and `update`, both plan and apply \
          ask Composer whether there is anything to do. For `require` and `remove`, the task is \
          compared with `composer.json`.",
    examples: [
        r#"{"command": "install", "working_dir": "/srv/app"}"#,
        r#"{"command": "require", "arguments": "monolog/monolog:^3", "working_dir": "/srv/app"}"#,
    ],
}

const NOTHING_TO_DO: &str = "Nothing to install, update or remove";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.command.contains(char::is_whitespace) {
        return Err(ModuleError::failed(
            "Use the 'arguments' param for passing arguments with the 'command'",
        ));
    }
    if args.working_dir.is_none() && !args.global_command {
        return Err(ModuleError::failed(
            "global_command is False but all of the following are missing: working_dir",
        ));
    }
    if args.composer_executable.is_none() && !host.has_program("composer") {
        return Err(host.missing_program_error("composer", "install the package `composer`"));
    }
    if let Some(dir) = args.working_dir.as_ref().filter(|_| !args.global_command)
        && host.files().stat_followed(dir)?.is_none()
    {
        return Err(match host.pending_creator(HostObject::Path(dir)) {
            Some(reason) => {
                ModuleError::Unknown(format!("the directory {} ({reason})", dir.display()))
            }
            None => Failure::new(format!("there is no directory {}", dir.display())).into(),
        });
    }
    let command_args = split_words(&args.arguments)
        .map_err(|reason| ModuleError::failed(format!("arguments: {reason}")))?;
    let options = supported_options(args, host)?;
    let command = composer_command(args, &command_args, &options, false);
    // Ignore a failed dry run: the real run reports the error.
    let dry_run = match args.command.as_str() {
        "install" | "update" => {
            Some(host.query(&self::composer_command(args, &command_args, &options, true))?)
                .filter(Output::success)
        }
        _ => None,
    };
    let text = dry_run.as_ref().map(combined_output).unwrap_or_default();
    if text.contains(NOTHING_TO_DO)
        || matches!(args.command.as_str(), "require" | "remove")
            && is_satisfied(args, &command_args, host)?
    {
        let text = if text.is_empty() { NOTHING_TO_DO.to_string() } else { text };
        return Ok(Outcome::new().with("msg", one_line(&text)).with("stdout", text));
    }
    let operations = parse_operations(&text);
    let output = if operations.is_empty() {
        host.run_and_record(&command)?
    } else {
        let dir = args
            .working_dir
            .as_ref()
            .map_or_else(|| "global".to_string(), |dir| dir.display().to_string());
        let change = Change::new(Action::Update, Kind::ComposerProject, dir).field(
            "libraries",
            Value::Null,
            operations,
        );
        host.record_unpredictable(change);
        host.run_mutating(&command)?
    };
    let Some(output) = output else {
        return Ok(Outcome::new().with_unknown("msg").with_unknown("stdout"));
    };
    let text = combined_output(&output);
    if !output.success() {
        return Err(Failure::new(format!(
            "`{}` failed: {}",
            command.command_line(),
            one_line(&text)
        ))
        .with("stdout", text)
        .into());
    }
    if text.contains(NOTHING_TO_DO) {
        host.discard_last_change();
    }
    Ok(Outcome::new().with("msg", one_line(&text)).with("stdout", text))
}

/// Extracts the install, upgrade and removal steps from Composer's output.
fn parse_operations(text: &str) -> Vec<String> {
    let lines = text.lines().filter_map(|line| line.trim().strip_prefix("- "));
    lines.filter(|line| !line.starts_with("Locking ")).map(str::to_string).collect()
}

/// Returns stdout followed by stderr, where Composer reports its work.
fn combined_output(output: &Output) -> String {
    output.stdout_text() + &output.stderr_text()
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the start of the command line that runs Composer, through the task's `php` if one is
/// given.
fn base_argv(args: &Args) -> Vec<String> {
    let composer = args
        .composer_executable
        .as_ref()
        .map_or_else(|| "composer".to_string(), |path| path.display().to_string());
    match &args.executable {
        // PHP needs the full path of `composer`, so look it up in a shell.
        Some(php) if args.composer_executable.is_none() => {
            vec![
                "sh".into(),
                "-c".into(),
                r#"php=$1; shift; exec "$php" "$(command -v composer)" "$@""#.into(),
                "sh".into(),
                php.display().to_string(),
            ]
        }
        Some(php) => vec![php.display().to_string(), composer],
        None => vec![composer],
    }
}

/// Queries `composer help` for the names of the options that the task's command accepts.
fn supported_options(args: &Args, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let argv = base_argv(args)
        .into_iter()
        .chain(["help", &args.command, "--format=json", "--no-interaction"].map(str::to_string));
    let output = host
        .query(&Command::new(argv))?
        .require_success(&format!("Composer has no command `{}`", args.command))?;
    let text = output.stdout_text();
    let json: Json = serde_json::from_str(&text[text.find('{').unwrap_or(0)..]).unwrap_or_default();
    Ok(json["definition"]["options"]
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, _)| name.clone())
        .collect())
}

/// Builds the Composer command with `arguments`. The task's flags are passed only if they are
/// listed in `supported`.
fn composer_command(
    args: &Args,
    arguments: &[String],
    supported: &[String],
    dry_run: bool,
) -> Command {
    let mut argv = base_argv(args);
    argv.extend(args.global_command.then(|| "global".to_string()));
    argv.push(args.command.clone());
    for (on, name) in [
        (true, "no-ansi"),
        (true, "no-interaction"),
        (true, "no-progress"),
        (dry_run, "dry-run"),
        (args.prefer_source, "prefer-source"),
        (args.prefer_dist, "prefer-dist"),
        (args.no_dev, "no-dev"),
        (args.no_scripts, "no-scripts"),
        (args.no_plugins, "no-plugins"),
        (args.optimize_autoloader, "optimize-autoloader"),
        (args.classmap_authoritative, "classmap-authoritative"),
        (args.apcu_autoloader, "apcu-autoloader"),
        (args.ignore_platform_reqs, "ignore-platform-reqs"),
    ] {
        argv.extend(
            (on && supported.iter().any(|option| option == name)).then(|| format!("--{name}")),
        );
    }
    if let Some(dir) = args.working_dir.as_ref().filter(|_| !args.global_command) {
        argv.extend(["--working-dir".to_string(), dir.display().to_string()]);
    }
    argv.extend(arguments.iter().cloned());
    // A dry run must not write to the cache.
    let environment = dry_run.then(|| ("COMPOSER_CACHE_DIR".to_string(), "/dev/null".to_string()));
    Command {
        environment: environment.into_iter().collect(),
        ..Command::new(argv).uninterruptible()
    }
}

/// Returns true if `composer.json` and the installed packages already satisfy the `require` or
/// `remove`.
fn is_satisfied(args: &Args, arguments: &[String], host: &mut Host) -> Result<bool, ModuleError> {
    let dir = match args.working_dir.as_ref().filter(|_| !args.global_command) {
        Some(dir) => dir.clone(),
        None => {
            let home_query_argv = base_argv(args)
                .into_iter()
                .chain(["config", "--global", "home"].map(str::to_string));
            PathBuf::from(
                host.query(&Command::new(home_query_argv))?
                    .require_success("cannot query Composer's home directory")?
                    .stdout_text()
                    .trim(),
            )
        }
    };
    let mut read_json = |path: &Path| -> Result<Json, ModuleError> {
        Ok(host
            .files()
            .read(path)?
            .and_then(|bytes| serde_json::from_slice(&bytes).ok())
            .unwrap_or_default())
    };
    let (manifest, installed) = (
        read_json(&dir.join("composer.json"))?,
        read_json(&dir.join("vendor/composer/installed.json"))?,
    );
    let libraries: Vec<&String> = arguments.iter().filter(|word| !word.starts_with('-')).collect();
    let exists = |name: &str| {
        installed["packages"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|package| package["name"] == name)
    };
    let is_library_satisfied = |library: &&String| {
        let (name, version) = library
            .split_once([':', '='])
            .map_or((library.as_str(), None), |(name, version)| (name, Some(version)));
        let constraint =
            ["require", "require-dev"].iter().find_map(|list| manifest[list][name].as_str());
        match args.command.as_str() {
            "remove" => constraint.is_none(),
            _ => {
                exists(name)
                    && constraint.is_some_and(|constraint| {
                        version.is_none_or(|version| version == constraint)
                    })
            }
        }
    };
    Ok(!libraries.is_empty() && libraries.iter().all(is_library_satisfied))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    /// A mock Composer, which test machines may lack. Its messages are those of version 2.5.
    const COMPOSER: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$*" in
  help*) echo '{"definition": {"options": {"dry-run": {}, "no-dev": {}, "working-dir": {}}}}' ;;
  *) if [ -e "$here/vendor" ]; then echo 'Nothing to install, update or remove' >&2; exit; fi
     echo '  - Installing me/lib (1.0.0)' >&2
     case "$*" in *--dry-run*) ;; *) mkdir "$here/vendor" ;; esac ;;
esac
"#;

    #[test]
    fn dry_run_detects_pending_changes() {
        let mut harness = ModuleHarness::new();
        harness.install_program("composer", COMPOSER);
        let args = json!({"working_dir": "/scratch", "composer_executable": "/scratch/composer"});
        let (outcome, changes) = harness.assert_converges(&MODULE, args);
        assert_eq!(
            (changes.len(), return_value_text(&outcome, "msg").as_str()),
            (1, "- Installing me/lib (1.0.0)")
        );
    }

    #[test]
    fn existing_requirement_is_unchanged() {
        let mut harness = ModuleHarness::new();
        harness.install_program("composer", COMPOSER);
        harness.write("composer.json", r#"{"require": {"me/lib": "^1"}}"#);
        harness.write("vendor/composer/installed.json", r#"{"packages": [{"name": "me/lib"}]}"#);
        for (command, library, changes) in [
            ("require", "me/lib", 0),
            ("require", "me/lib:^1", 0),
            ("require", "me/lib:^2", 1),
            ("require", "me/other", 1),
            ("remove", "me/other", 0),
            ("remove", "me/lib", 1),
        ] {
            let args = json!({
                "working_dir": "/scratch", "composer_executable": "/scratch/composer", "command": command, "arguments": library
            });
            assert_eq!(
                harness.run(false, &MODULE, args).changes.len(),
                changes,
                "{command} {library}"
            );
            harness.host.clear_overlay();
        }
    }
}

//! Module `composer`: libraries of PHP.

use host::overlay::makers::HostObject;
use host::processes::command::words;
use host::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

crate::arguments! {
    pub struct Args {
        /// What Composer does: `install`, `update`, `require`, …
        command: String = "install".to_string(),
        /// Words after it, e.g. a library with its version.
        arguments: String = String::new(),
        /// The folder of the project; needed unless `global_command`.
        working_dir: Option<PathBuf>,
        /// Does it for the user's own libraries.
        global_command: bool = false,
        /// The program `composer`, if it is not in PATH.
        composer_executable: Option<PathBuf>,
        /// The program `php`, if it is not in PATH.
        executable ["php_path"]: Option<PathBuf>,
        /// Takes sources where it can.
        prefer_source: bool = false,
        /// Takes archives, of versions in development too.
        prefer_dist: bool = false,
        /// Leaves out what only developers need.
        no_dev: bool = true,
        /// Runs no scripts of composer.json.
        no_scripts: bool = false,
        /// Loads no plugins.
        no_plugins: bool = false,
        /// Makes a map of all classes, which loads faster.
        optimize_autoloader: bool = true,
        /// Loads classes of that map alone.
        classmap_authoritative: bool = false,
        /// Remembers in APCu where classes are.
        apcu_autoloader: bool = false,
        /// Does not mind what PHP itself lacks.
        ignore_platform_reqs: bool = false,
    }
}

crate::module! {
    name: "composer", collection: "community.general", aliases: [], effects: World,
    doc: "Libraries of PHP, by Composer. Whether `install` and `update` have anything to do is asked of Composer itself, in plans too; \
          `require` and `remove` compare composer.json.",
    examples: [
        r#"{"command": "install", "working_dir": "/srv/app"}"#,
        r#"{"command": "require", "arguments": "monolog/monolog:^3", "working_dir": "/srv/app"}"#,
    ],
}

const NOTHING: &str = "Nothing to install, update or remove";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.command.contains(char::is_whitespace) {
        return Err(ModuleError::failed("Use the 'arguments' param for passing arguments with the 'command'"));
    }
    if args.working_dir.is_none() && !args.global_command {
        return Err(ModuleError::failed("global_command is False but all of the following are missing: working_dir"));
    }
    if args.composer_executable.is_none() && !host.has_program("composer") {
        return Err(host.missing_program("composer", "install the package `composer`"));
    }
    if let Some(folder) = args.working_dir.as_ref().filter(|_| !args.global_command)
        && host.files().stat_followed(folder)?.is_none()
    {
        return Err(match host.may_still_come(HostObject::Path(folder)) {
            Some(why) => ModuleError::Unknown(format!("the folder {} ({why})", folder.display())),
            None => Failure::new(format!("there is no folder {}", folder.display())).into(),
        });
    }
    let words = words(&args.arguments).map_err(|why| ModuleError::failed(format!("arguments: {why}")))?;
    let options = options(args, host)?;
    let command = command(args, &words, &options, false);
    // What goes wrong is told by the run itself, with its own words.
    let foretold = match args.command.as_str() {
        "install" | "update" => Some(host.query(&self::command(args, &words, &options, true))?).filter(Output::success),
        _ => None,
    };
    let text = foretold.as_ref().map(said).unwrap_or_default();
    if text.contains(NOTHING) || matches!(args.command.as_str(), "require" | "remove") && is_required(args, &words, host)? {
        let text = if text.is_empty() { NOTHING.to_string() } else { text };
        return Ok(Outcome::new().with("msg", one_line(&text)).with("stdout", text));
    }
    let steps = steps(&text);
    let output = if steps.is_empty() {
        host.execute(&command)?
    } else {
        let folder = args.working_dir.as_ref().map_or_else(|| "global".to_string(), |folder| folder.display().to_string());
        let change = Change::new(Action::Update, "composer project", folder).field("libraries", Value::Null, steps);
        host.unpredicted(change);
        host.perform(&command)?
    };
    let Some(output) = output else {
        return Ok(Outcome::new().with_unknown("msg").with_unknown("stdout"));
    };
    let text = said(&output);
    if !output.success() {
        return Err(Failure::new(format!("`{}` failed: {}", command.line(), one_line(&text))).with("stdout", text).into());
    }
    if text.contains(NOTHING) {
        host.take_back();
    }
    Ok(Outcome::new().with("msg", one_line(&text)).with("stdout", text))
}

/// What Composer says that it would install, upgrade or remove.
fn steps(text: &str) -> Vec<String> {
    let lines = text.lines().filter_map(|line| line.trim().strip_prefix("- "));
    lines.filter(|line| !line.starts_with("Locking ")).map(str::to_string).collect()
}

/// Returns stdout followed by stderr, where Composer reports its work.
fn said(output: &Output) -> String {
    output.text() + &output.errors()
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the start of the command line that runs Composer, through the task's `php` if one is given.
fn program(args: &Args) -> Vec<String> {
    let composer = args.composer_executable.as_ref().map_or_else(|| "composer".to_string(), |path| path.display().to_string());
    match &args.executable {
        // PHP wants the program's path, which `env` finds as a shell would.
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

/// Asks `composer help` for the names of the options that the task's command accepts.
fn options(args: &Args, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let argv = program(args).into_iter().chain(["help", &args.command, "--format=json", "--no-interaction"].map(str::to_string));
    let output = host.query(&Command::new(argv))?.require(&format!("Composer has no command `{}`", args.command))?;
    let text = output.text();
    let json: Json = serde_json::from_str(&text[text.find('{').unwrap_or(0)..]).unwrap_or_default();
    Ok(json["definition"]["options"].as_object().into_iter().flatten().map(|(name, _)| name.clone()).collect())
}

/// Builds the Composer command with the task's flags, as far as they are among `known`, and the arguments `words`. With `look` it is a dry
/// run.
fn command(args: &Args, words: &[String], known: &[String], look: bool) -> Command {
    let mut argv = program(args);
    argv.extend(args.global_command.then(|| "global".to_string()));
    argv.push(args.command.clone());
    for (on, name) in [
        (true, "no-ansi"),
        (true, "no-interaction"),
        (true, "no-progress"),
        (look, "dry-run"),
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
        argv.extend((on && known.iter().any(|option| option == name)).then(|| format!("--{name}")));
    }
    if let Some(folder) = args.working_dir.as_ref().filter(|_| !args.global_command) {
        argv.extend(["--working-dir".to_string(), folder.display().to_string()]);
    }
    argv.extend(words.iter().cloned());
    // Looking leaves nothing behind.
    let environment = look.then(|| ("COMPOSER_CACHE_DIR".to_string(), "/dev/null".to_string()));
    Command { environment: environment.into_iter().collect(), ..Command::new(argv).whole() }
}

/// Whether composer.json, and what is installed, are already as `require` or `remove` would make them.
fn is_required(args: &Args, given: &[String], host: &mut Host) -> Result<bool, ModuleError> {
    let folder = match args.working_dir.as_ref().filter(|_| !args.global_command) {
        Some(folder) => folder.clone(),
        None => {
            let home = program(args).into_iter().chain(["config", "--global", "home"].map(str::to_string));
            PathBuf::from(host.query(&Command::new(home))?.require("Composer does not tell its own folder")?.text().trim())
        }
    };
    let mut read = |path: &Path| -> Result<Json, ModuleError> {
        Ok(host.files().read(path)?.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default())
    };
    let (wanted, installed) = (read(&folder.join("composer.json"))?, read(&folder.join("vendor/composer/installed.json"))?);
    let libraries: Vec<&String> = given.iter().filter(|word| !word.starts_with('-')).collect();
    let is_there = |name: &str| installed["packages"].as_array().into_iter().flatten().any(|one| one["name"] == name);
    let fits = |library: &&String| {
        let (name, version) = library.split_once([':', '=']).map_or((library.as_str(), None), |(name, version)| (name, Some(version)));
        let asked = ["require", "require-dev"].iter().find_map(|list| wanted[list][name].as_str());
        match args.command.as_str() {
            "remove" => asked.is_none(),
            _ => is_there(name) && asked.is_some_and(|asked| version.is_none_or(|version| version == asked)),
        }
    };
    Ok(!libraries.is_empty() && libraries.iter().all(fits))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::bench::{Bench, returned};
    use serde_json::json;

    /// Stands in for Composer, which test machines may lack; its texts are those of 2.5.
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
    fn asks_composer_whether_there_is_anything_to_do() {
        let mut bench = Bench::new();
        bench.program("composer", COMPOSER);
        let args = json!({"working_dir": "/scratch", "composer_executable": "/scratch/composer"});
        let (outcome, changes) = bench.law(&MODULE, args);
        assert_eq!((changes.len(), returned(&outcome, "msg").as_str()), (1, "- Installing me/lib (1.0.0)"));
    }

    #[test]
    fn what_is_required_already_stays() {
        let mut bench = Bench::new();
        bench.program("composer", COMPOSER);
        bench.write("composer.json", r#"{"require": {"me/lib": "^1"}}"#);
        bench.write("vendor/composer/installed.json", r#"{"packages": [{"name": "me/lib"}]}"#);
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
            assert_eq!(bench.run(false, &MODULE, args).changes.len(), changes, "{command} {library}");
            bench.host.forget();
        }
    }
}

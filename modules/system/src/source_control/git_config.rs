//! The `git_config` module: manages a git configuration setting.

use crate::source_control::git::credentials::write_secret_commands;
use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Scope { File = "file", Local = "local", Global = "global", System = "system" } }
choices! { pub enum AddMode { Add = "add", ReplaceAll = "replace-all" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The name of the setting, e.g. `user.name`.
        name: String,
        /// The value to set.
        value: Option<String>,
        /// Whether the setting should exist. `absent` removes all of its values.
        state: State = State::Present,
        /// Where the setting is stored: for the host (`system`), the user (`global`), one
        /// repository (`local`) or in a given `file`. Defaults to `system`.
        scope: Option<Scope>,
        /// The repository, for `scope: local`.
        repo: Option<PathBuf>,
        /// The file, for `scope: file`.
        file: Option<PathBuf>,
        /// Whether the value replaces the existing values or is added to them.
        add_mode: AddMode = AddMode::ReplaceAll,
    }
}

module! {
    name: "git_config", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    resources: |task| {
        let pattern = match task.text("scope") {
            Some("local") => "{name} of {repo}",
            Some("file") => "{name} of {file}",
            _ => "{name} of {scope=system}",
        };
        task.resources(Kind::GitSetting, pattern)
    },
    doc: "Manages a git setting for the host, a user, a repository or a given file, using \
          `git config`.",
    examples: [
        r#"{"name": "core.editor", "scope": "global", "value": "vim"}"#,
        r#"{"name": "url.https://.insteadof", "scope": "file", "file": "/nowhere/gitconfig", "value": "git://", "add_mode": "add"}"#,
        r#"{"name": "user.signingkey", "scope": "local", "repo": "/srv/app", "state": "absent"}"#,
    ],
}

/// Returns the content of the task's configuration file, if an earlier task of a plan replaces or
/// removes it.
fn planned_content(
    args: &Args,
    scope: Scope,
    host: &mut Host,
) -> Result<Option<Vec<u8>>, ModuleError> {
    let file = match (scope, &args.file, &args.repo) {
        _ if host.is_live() => return Ok(None),
        (Scope::File, Some(file), _) => file.clone(),
        (Scope::Local, _, Some(repo)) => repo.join(".git/config"),
        (Scope::Global, ..) => host.expand_home("~/.gitconfig"),
        _ => PathBuf::from("/etc/gitconfig"),
    };
    if !host.files().is_replaced_in_plan(&file)? {
        return Ok(None);
    }
    Ok(Some(host.files().read(&file)?.unwrap_or_default()))
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let scope = args.scope.unwrap_or(Scope::System);
    for (applies, is_set, message) in [
        (
            scope == Scope::Local,
            args.repo.is_some(),
            "scope is local but all of the following are missing: repo",
        ),
        (
            scope == Scope::File,
            args.file.is_some(),
            "scope is file but all of the following are missing: file",
        ),
        (
            args.state == State::Present,
            args.value.is_some(),
            "state is present but all of the following are missing: value",
        ),
    ] {
        if applies && !is_set {
            return Err(ModuleError::failed(message));
        }
    }
    if !host.has_program("git") {
        return Err(host.missing_program_error("git", "install the package `git`"));
    }
    let repo = args.repo.as_ref().filter(|_| scope == Scope::Local);
    if let Some(repo) = repo
        && host.files().stat_followed(repo)?.is_none()
    {
        return Err(host.defer_failure(Failure::new(format!(
            "the repository {} does not exist",
            repo.display()
        ))));
    }
    let base_argv = || {
        let mut argv = vec!["git".to_string(), "config".to_string(), "--includes".to_string()];
        match (&args.file, scope) {
            (Some(file), Scope::File) => {
                argv.extend(["--file".to_string(), file.display().to_string()])
            }
            _ => argv.push(format!("--{}", scope.word())),
        }
        argv
    };
    let command = |extra_args: &[&str]| Command {
        cwd: Some(repo.cloned().unwrap_or_else(|| "/".into())),
        ..Command::new(base_argv().into_iter().chain(extra_args.iter().map(|w| w.to_string())))
    };
    let observe = |host: &mut Host| {
        let query = match planned_content(args, scope, host)? {
            Some(content) => Command {
                stdin: Some(content),
                ..Command::new(["git", "config", "--file", "-", "-z", "--get-all", &args.name])
            },
            None => command(&["-z", "--get-all", &args.name]),
        };
        let output = host.query(&query)?;
        match output.code {
            // Split on NUL, because a value may contain newlines.
            0 => Ok(Value::list(output.stdout_text().split_terminator('\0').map(Value::str))),
            1 => Ok(Value::Null),
            // A missing file has no settings. For any other error, report git's own message.
            128 if scope == Scope::File
                && output.stderr_text().contains("unable to read config file") =>
            {
                Ok(Value::Null)
            }
            _ => Err(output
                .require_success("git config failed")
                .err()
                .unwrap_or_else(|| ModuleError::failed("git config failed"))),
        }
    };
    let location = match scope {
        Scope::Local => {
            args.repo.as_ref().map_or_else(String::new, |repo| repo.display().to_string())
        }
        Scope::File => {
            args.file.as_ref().map_or_else(String::new, |file| file.display().to_string())
        }
        scope => scope.word().to_string(),
    };
    let setting = Setting {
        kind: "git setting",
        name: &format!("{} of {location}", args.name),
        field: "value",
    };
    let current = host.read_setting(setting, observe)?;
    let existing: Vec<Value> = current.as_list().unwrap_or_default().to_vec();
    let value = args.value.clone().unwrap_or_default();
    let has_value = existing.contains(&Value::str(&value));
    let set_commands = |flag: &str| match host.writes_secret() {
        true => write_secret_commands(
            &value,
            |value| command(&[flag, &args.name, value]),
            command(&["--edit"]),
        )
        .to_vec(),
        false => vec![command(&[flag, &args.name, &value])],
    };
    let (wanted, commands) = match (args.state, args.add_mode) {
        (State::Absent, _) if existing.is_empty() => {
            return Ok(Outcome::new().with("msg", "no setting to unset"));
        }
        (State::Absent, _) => (Value::Null, vec![command(&["--unset-all", &args.name])]),
        (State::Present, AddMode::Add) if has_value => return Ok(Outcome::new().with("msg", "")),
        (State::Present, AddMode::ReplaceAll) if has_value && existing.len() == 1 => {
            return Ok(Outcome::new().with("msg", ""));
        }
        (State::Present, AddMode::Add) => {
            (Value::list(existing.into_iter().chain([Value::str(&value)])), set_commands("--add"))
        }
        (State::Present, AddMode::ReplaceAll) => {
            (Value::list([Value::str(&value)]), set_commands("--replace-all"))
        }
    };
    let converged = host.converge_setting(setting, &wanted, observe, |_| commands)?;
    let diff_value = |values: &Value| match values.as_list().unwrap_or_default() {
        [] => Value::str("\n"),
        [single_value] => Value::from(format!("{single_value}\n")),
        items => Value::list(items.iter().cloned()),
    };
    let diff =
        Value::map([("before", diff_value(&converged.before)), ("after", diff_value(&wanted))]);
    Ok(Outcome::new().with("msg", "setting changed").with("diff", diff))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    #[test]
    fn settings_of_a_file() {
        let mut harness = ModuleHarness::new();
        let of = |more: serde_json::Value| {
            merge_arguments(
                json!({"name": "user.name", "scope": "file", "file": "/scratch/config"}),
                &more,
            )
        };
        let (outcome, _) = harness.assert_converges(&MODULE, of(json!({"value": "a b"})));
        assert_eq!(return_value_text(&outcome, "msg"), "setting changed");
        assert_eq!(harness.read("config").unwrap(), "[user]\n\tname = a b\n");
        harness.assert_converges(&MODULE, of(json!({"value": "c", "add_mode": "add"})));
        assert_eq!(harness.read("config").unwrap(), "[user]\n\tname = a b\n\tname = c\n");
        harness.assert_converges(&MODULE, of(json!({"value": "-d"})));
        assert_eq!(harness.read("config").unwrap(), "[user]\n\tname = -d\n");
        harness.assert_converges(&MODULE, of(json!({"state": "absent", "value": "x"})));
        let (outcome, changes) = harness.apply(&MODULE, of(json!({"state": "absent"})));
        assert_eq!(
            (return_value_text(&outcome, "msg").as_str(), changes.len()),
            ("no setting to unset", 0)
        );
        assert!(harness.expect_failure(&MODULE, of(json!({}))).contains("missing: value"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"name": "a.b", "scope": "local", "value": "x"}))
                .contains("missing: repo")
        );
        assert!(
            harness
                .expect_failure(&MODULE, of(json!({"name": "nosection", "value": "x"})))
                .contains("does not contain a section")
        );
    }
}

//! The `flatpak_remote` module: manages Flatpak remotes.

use super::Method;
use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "flatpakrepo_url"];
        /// The remote's name.
        name: String,
        /// Whether the remote should exist. An existing remote's URL is not changed.
        state: State = State::Present,
        /// The URL of the remote's `flatpakrepo` file. Required to add a remote.
        flatpakrepo_url: Option<String>,
        /// If true, enable the remote. If false, disable it.
        enabled: bool = true,
        /// Whether to use the system-wide installation or the current user's.
        method: Method = Method::System,
        /// The `flatpak` executable.
        executable: String = "flatpak".to_string(),
    }
}

module! {
    name: "flatpak_remote", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        let is_for_user = task.is("method", &["user"]);
        task.resources(if is_for_user { Kind::UserFlatpakRemote } else { Kind::FlatpakRemote }, "{name}")
    },
    doc: "Manages Flatpak remotes, the repositories that applications are installed from.",
    examples: [
        r#"{"name": "flathub", "flatpakrepo_url": "https://dl.flathub.org/repo/flathub.flatpakrepo"}"#,
        r#"{"name": "flathub", "state": "absent", "method": "user"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !args.executable.contains('/') && !host.has_program(&args.executable) {
        return Err(host.missing_program_error(&args.executable, "install the package `flatpak`"));
    }
    let kind = args.method.resource_kind("flatpak remote", "user's flatpak remote");
    let before = match host.planned_state(kind, &args.name) {
        Some(planned) => planned,
        None => remote_state(args, host)?,
    };
    let state_value = |enabled: bool| Value::str(if enabled { "enabled" } else { "disabled" });
    let present = args.state == State::Present;
    let after = if present { state_value(args.enabled) } else { Value::Null };
    if before == after {
        return Ok(Outcome::new());
    }
    let flatpak = |arguments: &[&str]| {
        let method = format!("--{}", args.method.word());
        Command::new(
            [args.executable.as_str(), arguments[0], &method]
                .into_iter()
                .chain(arguments[1..].iter().copied()),
        )
    };
    let mut commands = Vec::new();
    let action = match (&before, present) {
        (Value::Null, _) => {
            let Some(url) = &args.flatpakrepo_url else {
                return Err(ModuleError::failed(
                    "state is present but all of the following are missing: flatpakrepo_url",
                ));
            };
            commands.push(flatpak(&["remote-add", &args.name, url]));
            Action::Create
        }
        (_, true) => Action::Update,
        (_, false) => {
            commands.push(flatpak(&["remote-delete", "--force", &args.name]));
            Action::Delete
        }
    };
    if present && (before != Value::Null || !args.enabled) {
        commands.push(flatpak(&[
            "remote-modify",
            if args.enabled { "--enable" } else { "--disable" },
            &args.name,
        ]));
    }
    let command_lines = commands.iter().map(Command::command_line).collect::<Vec<_>>().join("; ");
    let change =
        Change::new(action, kind, args.name.as_str()).field("state", before, after.clone());
    host.perform_change(change, after, |host| host.run_unrecorded(&commands))?;
    Ok(Outcome::new().with("command", command_lines))
}

/// Returns the remote's current state: `enabled`, `disabled`, or null if it does not exist.
fn remote_state(args: &Args, host: &mut Host) -> Result<Value, ModuleError> {
    let method = format!("--{}", args.method.word());
    let argv =
        [args.executable.as_str(), "remotes", &method, "--show-disabled", "--columns=name,options"];
    let text = host
        .query(&Command::new(argv))?
        .require_success("flatpak cannot list its remotes")?
        .stdout_text();
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(args.name.as_str()));
    let options = line.map(|line| line.split_whitespace().nth(1).unwrap_or_default());
    Ok(options.map_or(Value::Null, |options| {
        Value::str(if options.split(',').any(|o| o == "disabled") { "disabled" } else { "enabled" })
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A mock `flatpak` that stores its only remote in a file and logs its calls.
    const FLATPAK: &str = r#"#!/bin/sh
here=$(dirname "$0")
[ "$1" = remotes ] && { cat "$here/remotes"; exit; }
echo "$*" >>"$here/log"
case "$*" in
  remote-add*|*--enable*) printf 'own\tsystem,no-gpg-verify\n' ;;
  *--disable*) printf 'own\tsystem,disabled\n' ;;
esac >"$here/remotes"
"#;

    #[test]
    fn remotes_are_added_disabled_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("flatpak", FLATPAK);
        harness.write("remotes", "");
        let mut run_task = |mut args: serde_json::Value| {
            (args["name"], args["executable"]) = (json!("own"), json!("/scratch/flatpak"));
            let _ = std::fs::remove_file(harness.path("log"));
            harness.assert_converges(&MODULE, args);
            harness.read("log").unwrap_or_default()
        };
        let new = |enabled: bool| json!({"flatpakrepo_url": "http://a/b.flatpakrepo", "enabled": enabled});
        assert_eq!(run_task(new(true)), "remote-add --system own http://a/b.flatpakrepo\n");
        assert_eq!(run_task(new(false)), "remote-modify --system --disable own\n");
        assert_eq!(run_task(new(true)), "remote-modify --system --enable own\n");
        assert_eq!(run_task(json!({"state": "absent"})), "remote-delete --system --force own\n");
        assert_eq!(
            run_task(new(false)),
            "remote-add --system own http://a/b.flatpakrepo\nremote-modify --system --disable own\n"
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"name": "other", "executable": "/scratch/flatpak"}))
                .contains("flatpakrepo_url")
        );
    }
}

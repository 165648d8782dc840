//! The `flatpak` module: manages Flatpak applications.

pub mod remote;

use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent", Latest = "latest" } }
choices! { pub enum Method { System = "system", User = "user" } }

impl Method {
    /// Picks the resource kind for this scope: `system_kind` for a system-wide installation,
    /// `user_kind` for a user's.
    fn resource_kind(self, system_kind: &'static str, user_kind: &'static str) -> &'static str {
        if self == Method::System { system_kind } else { user_kind }
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "remote"];
        @paths [executable];
        /// Applications and runtimes, each as an ID (`org.gimp.GIMP`), an ID with a branch
        /// (`org.gimp.GIMP//stable`), or the URL of a `flatpakref` file.
        name: Vec<String>,
        /// Whether the applications should be installed, up to date or removed.
        state: State = State::Present,
        /// The remote to install from. A `flatpakref` file specifies its own remote.
        remote: String = "flathub".to_string(),
        /// Whether to use the system-wide installation or the current user's.
        method: Method = Method::System,
        /// If true, do not install the required runtimes.
        no_dependencies: bool = false,
        /// The `flatpak` executable.
        executable: String = "flatpak".to_string(),
    }
}

module! {
    name: "flatpak", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        let is_for_user = task.is("method", &["user"]);
        task.resources(if is_for_user { Kind::UserFlatpak } else { Kind::Flatpak }, "{name}")
    },
    doc: "Manages Flatpak applications, system-wide or for one user. Both plan and apply query \
          the remotes for updates.",
    examples: [r#"{"name": "org.gimp.GIMP"}"#, r#"{"name": ["org.inkscape.Inkscape"], "state": "latest", "method": "user"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !args.executable.contains('/') && !host.has_program(&args.executable) {
        return Err(host.missing_program_error(&args.executable, "install the package `flatpak`"));
    }
    let kind = args.method.resource_kind("flatpak", "user's flatpak");
    let mut updates = None;
    let mut command_lines = Vec::new();
    for name in &args.name {
        let wanted = Reference::from_name(name, args, host)?;
        let is_installed = match host.planned_state(kind, &wanted.label) {
            Some(planned) => planned.truthy(),
            None => list_refs(args, &["list"], host)?.iter().any(|line| wanted.matches_line(line)),
        };
        let (action, verb) = match (args.state, is_installed) {
            (State::Absent, true) => (Action::Delete, "uninstall"),
            (State::Present | State::Latest, false) => (Action::Create, "install"),
            (State::Latest, true) if host.is_unchanged_by_plan(kind, &wanted.label) => {
                if updates.is_none() {
                    updates = Some(list_refs(args, &["remote-ls", "--updates"], host)?);
                }
                if !updates.iter().flatten().any(|line| wanted.matches_line(line)) {
                    continue;
                }
                (Action::Update, "update")
            }
            _ => continue,
        };
        let present = args.state != State::Absent;
        let state_value =
            |existing: bool| if existing { Value::str("installed") } else { Value::Null };
        let after =
            if action == Action::Update { Value::str("the newest") } else { state_value(present) };
        let command = flatpak_command(args, verb, &wanted);
        command_lines.push(command.command_line());
        let change = Change::new(action, kind, wanted.label.as_str()).field(
            "state",
            state_value(is_installed),
            after,
        );
        host.perform_change(change, Value::Bool(present), |host| {
            host.run_unrecorded(&[command])?;
            if list_refs(args, &["list"], host)?.iter().any(|line| wanted.matches_line(line))
                != present
            {
                return Err(Failure::new(format!(
                    "{} did not converge, though flatpak reported no error",
                    wanted.label
                ))
                .into());
            }
            Ok(())
        })?;
    }
    let outcome = Outcome::new();
    Ok(if command_lines.is_empty() {
        outcome
    } else {
        outcome.with("command", command_lines.join("; "))
    })
}

/// A parsed entry of `name`.
struct Reference {
    /// The ID, without architecture and branch.
    id: String,
    branch: Option<String>,
    /// The ID with architecture and branch, if known.
    label: String,
    /// The argument for `flatpak install`.
    install_arg: String,
    /// True if `install_arg` is the URL of a `flatpakref` file, which specifies its own remote.
    is_url: bool,
}

impl Reference {
    /// Parses an item of `name` into ID and branch. For a URL, downloads the `flatpakref` file and
    /// reads them from it.
    fn from_name(name: &str, args: &Args, host: &mut Host) -> Result<Reference, ModuleError> {
        if !name.starts_with("http://") && !name.starts_with("https://") {
            let mut parts = name.split('/');
            let id = parts.next().unwrap_or_default().to_string();
            let branch = parts.nth(1).filter(|branch| !branch.is_empty()).map(str::to_string);
            return Ok(Reference {
                id,
                branch,
                label: name.to_string(),
                install_arg: name.to_string(),
                is_url: false,
            });
        }
        // For a removal, the file may no longer exist. Fall back to its file name as the ID.
        let text = match host.download(name) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(_) if args.state == State::Absent => String::new(),
            Err(error) => return Err(error),
        };
        let value = |key: &str| {
            text.lines()
                .find_map(|line| line.strip_prefix(key))
                .map(|value| value.trim().to_string())
        };
        let file = name.rsplit('/').next().unwrap_or(name).trim_end_matches(".flatpakref");
        let id = value("Name=").unwrap_or_else(|| file.to_string());
        let branch = value("Branch=");
        let label = branch.as_ref().map_or_else(|| id.clone(), |branch| format!("{id}//{branch}"));
        Ok(Reference { id, branch, label, install_arg: name.to_string(), is_url: true })
    }

    /// Returns true if an `ID BRANCH` line of flatpak's listing has this id and, if one is given,
    /// this branch.
    fn matches_line(&self, line: &str) -> bool {
        let mut words = line.split_whitespace();
        words.next() == Some(self.id.as_str())
            && self.branch.as_ref().is_none_or(|branch| words.next() == Some(branch))
    }
}

/// Builds a non-interactive `flatpak` command.
fn flatpak_command(args: &Args, verb: &str, reference: &Reference) -> Command {
    let mut argv = vec![
        args.executable.clone(),
        verb.to_string(),
        format!("--{}", args.method.word()),
        "--noninteractive".to_string(),
    ];
    argv.extend((args.no_dependencies && verb != "uninstall").then(|| "--no-deps".to_string()));
    // Only `install` accepts URLs, which specify their own remote.
    argv.extend((verb == "install" && !reference.is_url).then(|| args.remote.clone()));
    argv.push(if verb == "install" { &reference.install_arg } else { &reference.label }.clone());
    Command::new(argv)
}

/// Runs a listing subcommand of flatpak, such as `list`, and returns its `ID BRANCH` lines.
fn list_refs(args: &Args, verb: &[&str], host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let method = format!("--{}", args.method.word());
    let argv = [args.executable.as_str()]
        .into_iter()
        .chain(verb.iter().copied())
        .chain([&method, "--columns=application,branch"]);
    let output = host
        .query(&Command::new(argv))?
        .require_success("flatpak cannot list what is installed")?;
    Ok(output.stdout_text().lines().map(str::to_string).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A mock `flatpak` that keeps a list of installed applications and logs its calls.
    const FLATPAK: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$1" in
  list) cat "$here/list"; exit ;;
  remote-ls) cat "$here/newer"; exit ;;
esac
echo "$*" >>"$here/log"
for last; do :; done
case "$last" in *//*) branch=${last##*/} ;; *) branch=stable ;; esac
case "$1" in
  install) printf '%s\t%s\n' "${last%%/*}" $branch >>"$here/list" ;;
  uninstall) : >"$here/list" ;;
  update) : >"$here/newer" ;;
esac
"#;

    #[test]
    fn applications_are_installed_updated_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("flatpak", FLATPAK);
        harness.write("list", "org.a.Base\t23\n");
        harness.write("newer", "");
        let mut run_task = |mut args: serde_json::Value| {
            args["executable"] = json!("/scratch/flatpak");
            let _ = std::fs::remove_file(harness.path("log"));
            harness.assert_converges(&MODULE, args);
            harness.read("log").unwrap_or_default()
        };
        let (all, one) = (json!({"name": ["org.a.Base", "org.a.App"]}), "org.a.App");
        assert_eq!(run_task(all), "install --system --noninteractive flathub org.a.App\n");
        assert_eq!(run_task(json!({"name": one, "state": "latest"})), "");
        assert_eq!(
            run_task(json!({"name": "org.a.Base//24"})),
            "install --system --noninteractive flathub org.a.Base//24\n"
        );
        assert_eq!(
            run_task(json!({"name": one, "state": "absent", "method": "user"})),
            "uninstall --user --noninteractive org.a.App\n"
        );
        let more = json!({"name": one, "remote": "own", "no_dependencies": true, "method": "user"});
        assert_eq!(run_task(more), "install --user --noninteractive --no-deps own org.a.App\n");
    }
}

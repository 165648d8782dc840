//! The `dpkg_divert` module: diverts a package's file to another path, so that the host can use its
//! own version.

pub mod debops;

use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["holder"];
        /// The path of the file, as packages install it.
        path: PathBuf,
        /// Whether the diversion should exist.
        state: State = State::Present,
        /// The path to divert the file to. Defaults to `path` with `.distrib` appended.
        divert: Option<PathBuf>,
        /// The package whose copy of the file is not diverted. If omitted, the diversion is local.
        holder: Option<String>,
        /// If true, also move the existing file.
        rename: bool = false,
        /// If true, overwrite an existing file when moving the file.
        force: bool = false,
    }
}

module! {
    name: "dpkg_divert", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::Diversion, "{path}"),
    doc: "Manages diversions of package files on Debian and its derivatives.",
    examples: [r#"{"path": "/usr/bin/busybox"}"#, r#"{"path": "/usr/bin/foobar", "state": "absent", "rename": true, "force": true}"#],
}

/// A diversion's target path, and the package that keeps the original path.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Diversion {
    divert: String,
    holder: String,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("dpkg-divert") {
        return Err(host.missing_program_error("dpkg-divert", "is this a Debian-based host?"));
    }
    let path = args.path.display().to_string();
    if !args.path.is_absolute() {
        return Err(ModuleError::failed(format!("the path {path} is not absolute")));
    }
    let existing = current_diversion(&path, host)?;
    let wanted = (args.state == State::Present).then(|| Diversion {
        divert: args
            .divert
            .as_ref()
            .map_or_else(|| format!("{path}.distrib"), |d| d.display().to_string()),
        holder: args.holder.clone().unwrap_or_else(|| "LOCAL".into()),
    });
    let to_value = |d: &Option<Diversion>| match d {
        Some(d) => Value::map([
            ("state", Value::str("present")),
            ("path", Value::str(&path)),
            ("divert", Value::str(&d.divert)),
            ("holder", Value::str(&d.holder)),
        ]),
        None => Value::map([
            ("state", Value::str("absent")),
            ("path", Value::str(&path)),
            ("divert", Value::Null),
            ("holder", Value::Null),
        ]),
    };
    let mut outcome =
        Outcome::new().with("diversion", to_value(&wanted)).with("messages", Value::list([]));
    if existing == wanted {
        return Ok(outcome.with("commands", Value::list([])));
    }
    let mut commands = Vec::new();
    match (&existing, &wanted) {
        // The package's file is at the old diversion path; move it to the new one.
        (Some(old), Some(new)) => {
            commands.push(divert_command(&path, old, false, false));
            commands.push(divert_command(&path, new, true, false));
            if needs_move(args, &old.divert, &new.divert, host)? {
                commands.push(Command::new(["mv", "-f", "--", &old.divert, &new.divert]));
            }
        }
        (Some(old), None) => commands.extend(diversion_commands(args, &path, old, false, host)?),
        (None, Some(new)) => commands.extend(diversion_commands(args, &path, new, true, host)?),
        (None, None) => {}
    }
    let action = match (&existing, &wanted) {
        (None, _) => Action::Create,
        (_, None) => Action::Delete,
        _ => Action::Update,
    };
    let mut change = Change::new(action, Kind::Diversion, path.as_str());
    let field_value = |d: &Option<Diversion>, getter: fn(&Diversion) -> &String| {
        d.as_ref().map(|d| getter(d).clone())
    };
    for (name, getter) in
        [("divert", (|d| &d.divert) as fn(&Diversion) -> &String), ("holder", |d| &d.holder)]
    {
        if field_value(&existing, getter) != field_value(&wanted, getter) {
            change =
                change.field(name, field_value(&existing, getter), field_value(&wanted, getter));
        }
    }
    let command_lines: Vec<String> = commands.iter().map(Command::command_line).collect();
    let planned =
        wanted.as_ref().map_or(Value::Null, |d| Value::from(format!("{}\n{}", d.divert, d.holder)));
    host.perform_change(change, planned, |host| {
        host.run_unrecorded(&commands)?;
        match current_diversion(&path, host)? {
            after if after == wanted => Ok(()),
            after => Err(Failure::new(format!(
                "the diversion of {path} did not converge: it is {after:?}"
            ))
            .into()),
        }
    })?;
    outcome = outcome.with("commands", command_lines);
    Ok(outcome)
}

/// Returns the path's current diversion, or the one that the plan has already decided on; `None` if
/// it is not diverted.
fn current_diversion(path: &str, host: &mut Host) -> Result<Option<Diversion>, ModuleError> {
    if let Some(planned) = host.planned_state("diversion", path) {
        return Ok(planned
            .as_str()
            .and_then(|text| text.split_once('\n'))
            .map(|(d, h)| Diversion { divert: d.into(), holder: h.into() }));
    }
    let query_divert = |flag: &str, host: &mut Host| {
        let output = host
            .query(&Command::new(["dpkg-divert", flag, path]))?
            .require_success("cannot query the diversion")?;
        Ok::<_, ModuleError>(output.stdout_text().trim_end_matches('\n').to_string())
    };
    let holder = query_divert("--listpackage", host)?;
    if holder.is_empty() {
        return Ok(None);
    }
    Ok(Some(Diversion { divert: query_divert("--truename", host)?, holder }))
}

/// Returns the commands that add or remove a diversion and move the file.
fn diversion_commands(
    args: &Args,
    path: &str,
    diversion: &Diversion,
    add: bool,
    host: &mut Host,
) -> Result<Vec<Command>, ModuleError> {
    let (from, to) =
        if add { (path, diversion.divert.as_str()) } else { (diversion.divert.as_str(), path) };
    let dest_exists = args.rename
        && needs_move(args, from, to, host)?
        && host.files().stat(Path::new(to))?.is_some();
    let mut commands: Vec<Command> =
        dest_exists.then(|| Command::new(["rm", "-f", "--", to])).into_iter().collect();
    commands.push(divert_command(path, diversion, add, args.rename));
    Ok(commands)
}

/// Returns true if a file exists at `from` and `to` is another path. Fails if `to` exists too,
/// unless `force` is set.
fn needs_move(args: &Args, from: &str, to: &str, host: &mut Host) -> Result<bool, ModuleError> {
    if from == to || host.files().stat(Path::new(from))?.is_none() {
        return Ok(false);
    }
    if host.files().stat(Path::new(to))?.is_some() && !args.force {
        return Err(Failure::new(format!("cannot move {from}: {to} exists"))
            .hint("to overwrite it, set `force: true`")
            .into());
    }
    Ok(true)
}

/// Builds the `dpkg-divert` command that adds or removes the diversion.
fn divert_command(path: &str, diversion: &Diversion, add: bool, rename: bool) -> Command {
    let mut argv: Vec<String> =
        vec!["dpkg-divert".into(), if rename { "--rename" } else { "--no-rename" }.into()];
    match diversion.holder.as_str() {
        "LOCAL" => argv.push("--local".into()),
        holder => argv.extend(["--package".to_string(), holder.to_string()]),
    }
    if add {
        argv.extend(["--divert".to_string(), diversion.divert.clone(), "--add".into()]);
    } else {
        argv.push("--remove".into());
    }
    argv.push(path.to_string());
    Command::new(argv)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn programs() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "x");
        harness.write("f.distrib", "y");
        let path = harness.path("f").display().to_string();
        let lines = |more: serde_json::Value, add: bool, host: &mut Host| {
            let given = merge_arguments(json!({"path": path}), &more);
            let args =
                Args::parse("dpkg_divert", Value::from_json(&given).as_map().unwrap()).unwrap();
            let diversion = Diversion { divert: format!("{path}.distrib"), holder: "LOCAL".into() };
            diversion_commands(&args, &path, &diversion, add, host)
                .map(|s| s.iter().map(Command::command_line).collect::<Vec<_>>())
                .map_err(|_| ())
        };
        assert_eq!(
            lines(json!({}), true, &mut harness.host),
            Ok(vec![format!(
                "dpkg-divert --no-rename --local --divert {path}.distrib --add {path}"
            )])
        );
        assert_eq!(lines(json!({"rename": true}), true, &mut harness.host), Err(()));
        assert_eq!(
            lines(json!({"rename": true, "force": true}), false, &mut harness.host),
            Ok(vec![
                format!("rm -f -- {path}"),
                format!("dpkg-divert --rename --local --remove {path}")
            ])
        );
    }
}

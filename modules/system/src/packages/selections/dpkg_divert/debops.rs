//! The `debops.debops.dpkg_divert` module: `dpkg_divert` with the arguments that DebOps uses.

use super::State;
use contract::{arguments, module};
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

arguments! {
    pub struct Args {
        @no_leading_dash ["package"];
        /// The path of the file, as packages install it.
        path ["name"]: PathBuf,
        /// Whether the diversion should exist.
        state: State = State::Present,
        /// The package whose copy of the file is not diverted, or `LOCAL` for a local diversion.
        package: String = "LOCAL".to_string(),
        /// The path to divert the file to. Defaults to `path` with `.dpkg-divert` appended, or
        /// `.distrib` if `package` names a package.
        divert: Option<PathBuf>,
        /// If true, also move the existing file, unless that would overwrite another file.
        rename: bool = true,
        /// If true, delete the host's own file before restoring the package's file.
        delete: bool = false,
        /// If true, take over or remove a diversion that belongs to another package or has another
        /// target.
        force: bool = false,
    }
}

module! {
    name: "dpkg_divert", collection: "debops.debops", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::Diversion, "{path}"),
    doc: "Manages diversions of package files, with the arguments that DebOps uses.",
    examples: [r#"{"path": "/etc/nginx/nginx.conf"}"#, r#"{"name": "/etc/nginx/nginx.conf", "state": "absent", "delete": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("dpkg-divert") {
        return Err(host.missing_program_error("dpkg-divert", "is this a Debian-based host?"));
    }
    let path = args.path.display().to_string();
    let existing = super::current_diversion(&path, host)?;
    let suffix = if args.package == "LOCAL" { "dpkg-divert" } else { "distrib" };
    let divert = args.divert.clone().unwrap_or_else(|| PathBuf::from(format!("{path}.{suffix}")));
    if let Some(existing) = &existing {
        let divert_differs = existing.divert != divert.display().to_string()
            && (args.state == State::Present || args.divert.is_some());
        if !args.force && (existing.holder != args.package || divert_differs) {
            let failure = Failure::new(format!(
                "{path} is diverted to {} by {} already",
                existing.divert, existing.holder
            ));
            return Err(failure.hint("to proceed anyway, set `force: true`").into());
        }
    }
    // The source and destination of the move.
    let (from, to) = match (&existing, args.state) {
        (Some(existing), State::Absent) => (PathBuf::from(&existing.divert), args.path.clone()),
        _ => (args.path.clone(), divert.clone()),
    };
    let exists = |path: &Path, host: &mut Host| host.files().stat(path).map(|stat| stat.is_some());
    let deletes =
        args.delete && args.state == State::Absent && existing.is_some() && exists(&from, host)?;
    let divert_args = super::Args {
        path: args.path.clone(),
        state: args.state,
        divert: Some(divert),
        holder: Some(args.package.clone()),
        rename: args.rename && (deletes || !exists(&to, host)?),
        force: deletes,
    };
    super::converge(&divert_args, host)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use host::ModuleRun;
    use serde_json::json;

    /// A mock `dpkg-divert` that stores its only diversion in a file.
    const DIVERT: &str = r#"#!/bin/sh
here=$(dirname "$0")
for last; do :; done
case "$*" in
  --listpackage*) [ -e "$here/to" ] && echo LOCAL; true ;;
  --truename*) cat "$here/to" ;;
  *--add*) echo "$last.dpkg-divert" >"$here/to"; case "$*" in *--rename*) [ ! -e "$last" ] || mv "$last" "$last.dpkg-divert" ;; esac ;;
  *--remove*) rm "$here/to"; case "$*" in *--rename*) [ ! -e "$last.dpkg-divert" ] || mv "$last.dpkg-divert" "$last" ;; esac ;;
esac
"#;

    #[test]
    fn files_are_diverted_and_restored() {
        let mut harness = ModuleHarness::new();
        harness.install_program("bin/dpkg-divert", DIVERT);
        harness.write("conf", "the package's");
        let file = harness.path("conf").display().to_string();
        let mut run = |more: serde_json::Value| {
            let given = merge_arguments(json!({"path": file}), &more);
            let given = protocol::value::Value::from_json(&given);
            let changes = [false, true, true].map(|live| {
                let environment = harness.environment.clone();
                harness.host.begin_module_run(ModuleRun::new(live, environment));
                (MODULE.converge)(given.as_map().unwrap(), &mut harness.host).expect("it works");
                let changes = harness.host.finish_module_run().len();
                harness.host.clear_overlay();
                changes
            });
            assert_eq!(changes[2], 0, "it is done once");
            assert_eq!(changes[0], changes[1], "the plan is what happens");
            let content =
                ["conf", "conf.dpkg-divert"].map(|name| harness.read(name).unwrap_or_default());
            (changes[0], content)
        };
        assert_eq!(run(json!({})), (1, [String::new(), "the package's".into()]));
        std::fs::write(&file, "my own").unwrap();
        assert_eq!(
            run(json!({"state": "absent", "delete": true})),
            (1, ["the package's".into(), String::new()])
        );
        assert_eq!(
            run(json!({"state": "absent", "delete": true})),
            (0, ["the package's".into(), String::new()]),
            "what is not diverted stays"
        );
    }
}

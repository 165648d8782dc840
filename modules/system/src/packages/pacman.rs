//! The `pacman` module: manages Arch Linux packages.

use crate::packages::apt::with_output;
use crate::packages::package::State;
use contract::{arguments, module};
use host::packages::{PackageManager, PackageManagerCli};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum Reason { Explicit = "explicit", Dependency = "dependency" } }
choices! { pub enum ReasonFor { All = "all", New = "new" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The package names, each with an optional constraint such as `>=1.2`.
        name ["package", "pkg"]: Option<Vec<String>>,
        /// The desired state of the packages.
        state: State = State::Present,
        /// If true, update the package lists first. A plan leaves the host's lists unchanged.
        update_cache: Option<bool>,
        /// Additional options for updating the package lists.
        update_cache_extra_args: String = String::new(),
        /// If true, upgrade all installed packages.
        upgrade: bool = false,
        /// Additional options for the upgrade.
        upgrade_extra_args: String = String::new(),
        /// If true, remove packages even if others depend on them (dangerous). With `update_cache`,
        /// also download lists that are already up to date.
        force: bool = false,
        /// If true, also delete the configuration files of removed packages.
        remove_nosave: bool = false,
        /// Additional options for installing and removing packages.
        extra_args: String = String::new(),
        /// The `pacman` executable.
        executable: PathBuf = PathBuf::from("pacman"),
        /// The install reason to record: explicitly installed, or installed as a dependency.
        reason: Option<Reason>,
        /// Whether to set `reason` on all named packages or only on newly installed ones.
        reason_for: ReasonFor = ReasonFor::New,
    }
}

module! {
    name: "pacman", collection: "community.general", aliases: [], effects: Local,
    one_of: ["name", "update_cache", "upgrade"],
    traits: [installs_packages],
    doc: "Installs, upgrades or removes packages on Arch Linux and its derivatives.",
    examples: [r#"{"name": ["foo", "bar"], "update_cache": true}"#, r#"{"name": "foo", "state": "absent"}"#],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let update = args.update_cache == Some(true);
    if args.name.is_some() && args.upgrade {
        return Err(ModuleError::failed("parameters are mutually exclusive: name|upgrade"));
    }
    let executable = args.executable.display().to_string();
    if !args.executable.is_absolute() && !host.has_program(&executable) {
        return Err(host.missing_program_error(
            &executable,
            "use the module `package`, which detects the host's package manager",
        ));
    }
    let split_options =
        |text: &str| text.split_whitespace().map(str::to_string).collect::<Vec<_>>();
    let cli = PackageManagerCli {
        executable: Some(executable),
        ..PackageManagerCli::new(PackageManager::Pacman, Vec::new())
    };
    let mut packages = host.packages();
    if update {
        let force_refresh_flag = args.force.then(|| "--refresh".to_string());
        let options = split_options(&args.update_cache_extra_args)
            .into_iter()
            .chain(force_refresh_flag)
            .collect();
        packages.update_package_lists(&PackageManagerCli { options, ..cli.clone() })?;
    }
    let output = match &args.name {
        Some(names) => {
            let mut subcommand_options = split_options(&args.extra_args);
            if args.state == State::Absent {
                // Pass `--nodeps` twice; with only one, pacman still checks for dependents.
                let flags = [
                    (args.force, "--nodeps"),
                    (args.force, "--nodeps"),
                    (args.remove_nosave, "--nosave"),
                ];
                subcommand_options.extend(
                    flags
                        .into_iter()
                        .filter(|(enabled, _)| *enabled)
                        .map(|(_, flag)| flag.to_string()),
                );
            }
            let reason = args.reason.filter(|_| args.state != State::Absent);
            let reason_targets = match (reason, args.reason_for) {
                (None, _) => Vec::new(),
                (_, ReasonFor::All) => names.clone(),
                (_, ReasonFor::New) => packages.missing_packages(&cli, names)?,
            };
            let output = packages.converge_with_manager(
                &PackageManagerCli { of_command: subcommand_options, ..cli.clone() },
                names,
                args.state.to_desired(),
            )?;
            if let Some(reason) = reason {
                let flag = if reason == Reason::Explicit { "--asexplicit" } else { "--asdeps" };
                packages.set_install_reason(
                    &cli,
                    &reason_targets,
                    reason.word(),
                    |host| explicit_packages(&cli, host),
                    &["-D", flag],
                )?;
            }
            output
        }
        None if args.upgrade => packages.upgrade_with_manager(&PackageManagerCli {
            of_command: split_options(&args.upgrade_extra_args),
            ..cli
        })?,
        None => None,
    };
    Ok(with_output(host, Outcome::new(), output))
}

/// Returns the explicitly installed packages (`pacman -Qqe`).
fn explicit_packages(cli: &PackageManagerCli, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let output =
        host.query(&Command::new([cli.executable.as_deref().unwrap_or("pacman"), "-Qqe"]))?;
    Ok(output.stdout_text().lines().map(String::from).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A mock pacman 6 that stores the installed packages and their install reasons in a file.
    /// Queries reject transaction options.
    const PACMAN: &str = r#"#!/bin/sh
here=$(dirname "$0")
echo "$@" >>"$here/said"
for name; do :; done
case "$*" in
  *-Q*--no*|*--nop*-Q*) echo "error: invalid option" >&2; exit 1 ;;
  "-Q -- "*) grep -q "^$name " "$here/there" && echo "$name 1-1" ;;
  *-Qqe) sed -n 's/ explicit$//p' "$here/there" ;;
  *-Qu) [ -e "$here/new" ] || echo "old 1-1 -> 2-1" ;;
  *-Su*) touch "$here/new" ;;
  *" -S "*) echo "$name explicit" >>"$here/there" ;;
  *" -R "*) sed -i "/^$name /d" "$here/there" ;;
  *--asdeps*) sed -i "s/^$name .*/$name dependency/" "$here/there" ;;
  *--asexplicit*) sed -i "s/^$name .*/$name explicit/" "$here/there" ;;
esac
"#;

    #[test]
    fn packages_are_installed_with_a_reason_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("other/pacman", PACMAN);
        harness.write("other/there", "old explicit\n");
        harness.write("other/said", "");
        let mut run_task = |args: serde_json::Value| {
            let mut args = args;
            args["executable"] = json!("/scratch/other/pacman");
            harness.write("other/said", "");
            let changes = [false, true, true].map(|live| {
                let ran = harness.run(live, &MODULE, args.clone());
                ran.result.expect("it works");
                harness.host.clear_overlay();
                let line = |change: &protocol::change::Change| {
                    format!("{} {}", change.name, change.fields[0].name)
                };
                ran.changes.iter().map(line).collect::<Vec<_>>().join(", ")
            });
            assert_eq!(
                (&changes[0], changes[2].as_str()),
                (&changes[1], ""),
                "the plan is what happens, once: {args}"
            );
            let call_log = harness.read("other/said").unwrap();
            let done: Vec<&str> = call_log
                .lines()
                .filter(|line| !line.contains("-Q") && !line.starts_with("-Sg"))
                .collect();
            (changes[0].clone(), done.join("; "))
        };
        let expect = |changes: &str, call_log: &str| (changes.to_string(), call_log.to_string());
        assert_eq!(
            run_task(
                json!({"name": ["old", "a"], "reason": "dependency", "extra_args": "--asked"})
            ),
            expect(
                "a version, a reason",
                "--noconfirm -S --needed --noprogressbar --asked a; --noconfirm -D --asdeps a"
            )
        );
        assert_eq!(
            run_task(json!({"name": ["old", "a"], "reason": "dependency", "reason_for": "all"})),
            expect("old reason", "--noconfirm -D --asdeps old")
        );
        assert_eq!(
            run_task(json!({"name": "a", "reason": "explicit", "reason_for": "all"})),
            expect("a reason", "--noconfirm -D --asexplicit a")
        );
        assert_eq!(
            run_task(json!({"name": "a", "state": "absent", "force": true, "remove_nosave": true})),
            expect("a version", "--noconfirm -R --noprogressbar --nodeps --nodeps --nosave a")
        );
        assert_eq!(
            run_task(json!({"upgrade": true, "upgrade_extra_args": "--asked"})),
            expect("old version", "--noconfirm -Su --asked")
        );
        let twice = "--noconfirm --asked --refresh -Sy; --noconfirm --asked --refresh -Sy";
        assert_eq!(
            run_task(
                json!({"update_cache": true, "update_cache_extra_args": "--asked", "force": true})
            ),
            expect("", twice)
        );
    }
}

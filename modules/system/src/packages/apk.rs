//! The `apk` module: manages Alpine packages.

use crate::packages::apt::with_output;
use crate::packages::package::State;
use contract::{arguments, module};
use host::Host;
use host::packages::{PackageManager, PackageManagerCli};
use protocol::outcome::{ModuleError, Outcome};
use std::path::Path;

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "repository"];
        /// The packages: names, each with an optional constraint such as `=1.2-r0`, `>=1.2` or
        /// `@edge`, or `.apk` files on the host.
        name: Option<Vec<String>>,
        /// The desired state of the packages.
        state: State = State::Present,
        /// Repositories to use instead of the configured ones.
        repository: Option<Vec<String>>,
        /// If true, update the package index first. A plan leaves the host's index unchanged.
        update_cache: bool = false,
        /// If true, do not use the local cache.
        no_cache: bool = false,
        /// If true, `upgrade` replaces or downgrades packages whose installed version is no longer
        /// in any repository.
        available: bool = false,
        /// If true, upgrade all installed packages.
        upgrade: bool = false,
        /// An additional world file that lists explicitly installed packages, read along with apk's
        /// own.
        world: String = "/etc/apk/world".to_string(),
    }
}

/// apk's list of explicitly installed packages. Any other package is removed along with its last
/// dependent.
const WORLD_FILE: &str = "/etc/apk/world";

module! {
    name: "apk", collection: "community.general", aliases: [], effects: Local,
    one_of: ["name", "update_cache", "upgrade"],
    traits: [installs_packages],
    doc: "Installs, upgrades or removes Alpine packages, all in one transaction.",
    examples: [r#"{"name": ["foo", "bar"], "update_cache": true}"#, r#"{"name": "foo", "state": "absent"}"#],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.name.is_some() && args.upgrade {
        return Err(ModuleError::failed("parameters are mutually exclusive: name|upgrade"));
    }
    if !host.has_program("apk") {
        return Err(host.missing_program_error(
            "apk",
            "use the module `package`, which detects the host's package manager",
        ));
    }
    let mut options: Vec<String> = args
        .repository
        .iter()
        .flatten()
        .flat_map(|r| ["--repository".to_string(), r.clone()])
        .collect();
    options
        .extend((args.repository.is_some()).then(|| "--repositories-file=/dev/null".to_string()));
    options.extend(args.no_cache.then(|| "--no-cache".to_string()));
    let mut cli = PackageManagerCli::new(PackageManager::Apk, options);
    let mut packages = host.packages();
    if args.update_cache {
        packages.update_package_lists(&cli)?;
    }
    let output = match &args.name {
        Some(names) => {
            if args.state != State::Absent {
                let missing = packages.missing_packages(&cli, names)?;
                let existing: Vec<String> =
                    names.iter().filter(|name| !missing.contains(name)).cloned().collect();
                packages.set_install_reason(
                    &cli,
                    &existing,
                    "explicit",
                    |host| explicit_packages(&args.world, host),
                    &["add"],
                )?;
            }
            let output = packages.converge_with_manager(&cli, names, args.state.to_desired())?;
            if args.state != State::Absent {
                packages.converge_apk_constraints(&cli, names, |host| {
                    explicit_packages(&args.world, host)
                })?;
            }
            output
        }
        None if args.upgrade => {
            cli.of_command.extend(args.available.then(|| "--available".to_string()));
            packages.upgrade_with_manager(&cli)?
        }
        None => None,
    };
    Ok(with_output(host, Outcome::new(), output))
}

/// Returns the explicitly installed packages: those in `/etc/apk/world` and in
/// `extra_world_file`.
fn explicit_packages(extra_world_file: &str, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let mut packages = Vec::new();
    for world_file in [WORLD_FILE, extra_world_file] {
        let text = host.files().read(Path::new(world_file))?.unwrap_or_default();
        packages.extend(String::from_utf8_lossy(&text).split_whitespace().map(String::from));
    }
    Ok(packages)
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::Command;
    use serde_json::json;

    /// Returns a mock package manager that offers a newer version once its index is updated.
    fn mock_manager(fetch: &str, option: &str, installed: &str, newer: &str) -> String {
        format!(
            r#"#!/bin/sh
here=$(dirname "$0")
case "$*" in
  *"{option} "*{fetch}*) echo aside >>"$here/said" ;;
  *{fetch}*) echo fetched >>"$here/said" ;;
  *"{option} "*) printf '{newer}\n' ;;
  {installed}
esac
"#
        )
    }

    fn versions(changes: &[protocol::change::Change]) -> Vec<String> {
        changes
            .iter()
            .flat_map(|change| &change.fields)
            .filter(|field| field.name == "version")
            .map(|field| field.after.to_string())
            .collect()
    }

    #[test]
    fn plan_uses_new_lists_without_replacing_the_old() {
        let managers = [
            (
                &MODULE,
                "apk",
                mock_manager(
                    "update",
                    "--cache-dir",
                    "*info*) echo tool-1.0-r0 ;;",
                    "tool-1.0-r0 < 1.1-r0",
                ),
                "1.1-r0",
            ),
            (
                &crate::packages::pacman::MODULE,
                "pacman",
                mock_manager("-Sy", "--dbpath", "*-Q*) echo tool 1.0-1 ;;", "tool 1.0-1 -> 1.1-1"),
                "1.1-1",
            ),
        ];
        for (module, name, program, version) in managers {
            let mut harness = contract::test_support::ModuleHarness::new();
            harness.install_program(name, &program);
            let mut args = json!({"name": "tool", "state": "latest", "update_cache": true});
            for _ in 0..2 {
                let ran = harness.run(false, module, args.clone());
                ran.result.expect("planned");
                assert_eq!(versions(&ran.changes), [format!("{version} or newer")], "{name}");
                harness.host.clear_overlay();
            }
            assert_eq!(
                harness.read("said").as_deref(),
                Some("aside\n"),
                "{name}: once, and not into the host's own"
            );
            args["update_cache"] = json!(false);
            assert!(
                versions(&harness.run(false, module, args).changes).is_empty(),
                "{name}: without new lists there is none"
            );
        }
    }

    #[test]
    fn packages_are_marked_explicit() {
        let mut harness = contract::test_support::ModuleHarness::new();
        // `dep` is installed as a dependency. Added packages are appended to the world file.
        let apk = r#"#!/bin/sh
here=$(dirname "$0")
case "$*" in
  "info -e -v -- dep") echo dep-1.0-r0 ;;
  "info -e -v -- "*) grep -qx "$5" "$here/world" && echo "$5-1.0-r0" ;;
  *"upgrade --simulate"*) echo '(1/1) Upgrading dep (1.0-r0 -> 1.1-r0)' ;;
  *" add "*) echo "$@" >>"$here/said"; for name; do :; done; echo "$name" >>"$here/world" ;;
  *) echo "$@" >>"$here/said" ;;
esac
"#;
        harness.install_program("apk", apk);
        harness.write("world", "other\n");
        let summarize = |changes: Vec<protocol::change::Change>| {
            let line = |change: protocol::change::Change| {
                format!("{} {} {}", change.name, change.fields[0].name, change.fields[0].after)
            };
            changes.into_iter().map(line).collect::<Vec<_>>().join(", ")
        };
        let args = json!({"name": ["dep", "new"], "world": "/scratch/world", "repository": ["/a", "/b"], "no_cache": true});
        let (_, changes) = harness.assert_converges(&MODULE, args);
        assert!(summarize(changes).starts_with("dep reason explicit, new version "));
        let call_log = harness.read("said").unwrap();
        assert!(
            call_log.contains("--no-interactive --repository /a --repository /b --repositories-file=/dev/null --no-cache add new\n"),
            "{call_log}"
        );
        let (_, changes) = harness.apply(&MODULE, json!({"upgrade": true, "available": true}));
        assert_eq!(summarize(changes), "dep version 1.1-r0");
        assert!(harness.read("said").unwrap().ends_with("--no-interactive upgrade --available\n"));
    }

    #[test]
    fn refuses_conflicting_arguments() {
        let mut harness = contract::test_support::ModuleHarness::new();
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"name": "x", "upgrade": true})),
            "parameters are mutually exclusive: name|upgrade"
        );
    }

    /// A mock apk whose repository has `tool` in the versions 1-r0 and 2-r0. Its answers are those
    /// of apk-tools 2.14 and 3.0.
    const VERSIONED_APK: &str = r#"#!/bin/sh
here=$(dirname "$0"); installed=$(cat "$here/installed"); world=$(cat "$here/world")
for spec; do :; done
matches() { case $1 in tool | "tool=$2") ;; 'tool>=2') [ "$2" = 2-r0 ] ;; 'tool<2') [ "$2" = 1-r0 ] ;; *) false ;; esac; }
case " $* " in
  *' info '*) [ -n "$installed" ] && matches "$spec" "$installed" && echo "tool-$installed"; exit ;;
  *' version '*) [ "$installed" != 1-r0 ] || echo 'tool-1-r0 < 2-r0'; exit ;;
  *' del '*) [ "$spec" = tool ] && : >"$here/installed"; exit ;;
  *' upgrade '*) spec=$world candidates='2-r0 1-r0' ;;
  *' --upgrade '*) candidates='2-r0 1-r0' ;;
  *'.apk ') spec=tool=3-r0 candidates=3-r0 ;;
  *) candidates="$installed 2-r0 1-r0" ;;
esac
for new in $candidates none; do matches "$spec" $new && break; done
[ $new != none ] || { echo 'ERROR: unable to select packages:' >&2; exit 1; }
[ $new = "$installed" ] || echo "(1/1) Upgrading tool ($installed -> $new)"
case "$*" in *--simulate*) ;; *) echo $new >"$here/installed"; echo "$spec" >"$here/world" ;; esac
"#;

    #[test]
    fn constraints_and_files_select_the_version() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.install_program("apk", VERSIONED_APK);
        harness.write("installed", "1-r0\n");
        harness.write("world", "tool\n");
        let metadata = [(".PKGINFO", "pkgname = tool\npkgver = 3-r0\n", 0o644)];
        harness.write("new", contract::test_support::tarball(&metadata));
        let gzip = Command::new(["gzip", "-S.apk", &harness.path("new").to_string_lossy()]);
        assert!(harness.host.query(&gzip).unwrap().success());
        for (mut args, expected) in [
            (json!({"name": "tool=1-r0"}), "constraint none -> =1-r0"),
            (json!({"name": "tool"}), ""),
            (json!({"upgrade": true}), ""),
            (json!({"name": "tool=2-r0"}), "version 1-r0 -> 2-r0"),
            (json!({"name": "tool<2", "state": "latest"}), "version 2-r0 -> 1-r0"),
            (json!({"name": "tool>=2", "state": "absent"}), ""),
            (json!({"name": "tool>=2"}), "version 1-r0 -> 2-r0"),
            (json!({"name": "/scratch/new.apk"}), "version 2-r0 -> 3-r0"),
            (json!({"name": "tool=3-r0", "state": "absent"}), "version 3-r0 -> None"),
        ] {
            args["world"] = json!("/scratch/world");
            let (_, changes) = harness.assert_converges_ignoring_result(&MODULE, args.clone());
            let fields = changes.iter().flat_map(|change| &change.fields);
            let lines: Vec<String> = fields
                .map(|field| format!("{} {} -> {}", field.name, field.before, field.after))
                .collect();
            assert_eq!(lines.join(", "), expected, "{args}");
        }
        harness.write("installed", "1-r0\n");
        let args = json!({"name": "tool=9-r0", "world": "/scratch/world"});
        assert!(harness.expect_failure(&MODULE, args).contains("unable to select packages"));
    }
}

//! The `zypper` module: manages SUSE packages.

use crate::packages::apt::with_output;
use contract::{arguments, module};
use host::Host;
use host::packages::{PackageManager, PackageManagerCli, PackageState};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};

choices! {
    pub enum Type {
        Package = "package",
        Patch = "patch",
        Pattern = "pattern",
        Product = "product",
        Srcpackage = "srcpackage",
        Application = "application",
    }
}

choices! {
    pub enum State {
        Present = "present" | "installed",
        Latest = "latest",
        Absent = "absent" | "removed",
        DistUpgrade = "dist-upgrade",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The package names. With `state: latest`, `*` means all installed packages.
        name ["pkg"]: Vec<String>,
        /// The desired state of the packages. `dist-upgrade` aligns all installed packages with the
        /// repositories.
        state: State = State::Present,
        /// If true, refresh the repositories first. A plan leaves the host's metadata unchanged.
        update_cache ["refresh"]: bool = false,
        /// If true, do not verify signatures (insecure).
        disable_gpg_check: bool = false,
        /// If true, do not install recommended packages.
        disable_recommends: bool = true,
        /// If true, pass `--force`, which replaces whatever blocks the installation.
        force: bool = false,
        /// If true, allow vendor and version changes if dependencies cannot be resolved otherwise.
        force_resolution: bool = false,
        /// If true, allow downgrades. A name with a version implies this.
        oldpackage: bool = false,
        /// If true, also remove dependencies that are no longer needed.
        clean_deps: bool = false,
        /// Additional global options for zypper.
        extra_args_precommand: Option<String>,
        /// Additional options for the zypper subcommand.
        extra_args: Option<String>,
        /// If true, automatically trust and import the signing keys of new repositories.
        auto_import_keys: bool = false,
        /// The type of the items in `name`. Only `package` is supported.
        kind as "type": Type = Type::Package,
        /// If true, `state: dist-upgrade` may switch packages to another vendor.
        allow_vendor_change: bool = false,
        /// If true, do not fail if only a package's script failed.
        skip_post_errors: bool = false,
        /// If true, install packages even if they overwrite other packages' files.
        replacefiles: bool = false,
        /// Accepted but ignored: zypper always runs in quiet mode.
        quiet: bool = true => NoEffect,
        /// Accepted but ignored: a failure always shows the last lines of zypper's output.
        simple_errors: bool = false => NoEffect,
    }
}

module! {
    name: "zypper", collection: "community.general", aliases: [], effects: Local,
    traits: [installs_packages],
    doc: "Manages packages on SUSE and openSUSE.",
    examples: [r#"{"name": "nmap", "update_cache": true}"#, r#"{"name": "nmap", "state": "absent"}"#],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.kind != Type::Package {
        let failure = Failure::new(format!(
            "`type: {}` is not supported: only packages are",
            args.kind.word()
        ));
        return Err(failure.hint("run `zypper` with the module `command`").into());
    }
    if !host.has_program("zypper") {
        return Err(host.missing_program_error(
            "zypper",
            "use the module `package`, which detects the host's package manager",
        ));
    }
    let mut options: Vec<String> = Vec::new();
    options.extend(args.disable_gpg_check.then(|| "--no-gpg-checks".to_string()));
    options.extend(args.auto_import_keys.then(|| "--gpg-auto-import-keys".to_string()));
    options.extend(
        args.extra_args_precommand.iter().flat_map(|a| a.split_whitespace()).map(str::to_string),
    );
    // 102 and 103 mean that the machine or zypper needs a restart; 107 means that a package script
    // failed.
    let success_codes =
        [102, 103].into_iter().chain(args.skip_post_errors.then_some(107)).collect();
    let cli = PackageManagerCli {
        of_command: subcommand_options(args),
        done: success_codes,
        ..PackageManagerCli::new(PackageManager::Zypper, options)
    };
    let mut packages = host.packages();
    if args.update_cache {
        packages.update_package_lists(&cli)?;
    }
    let output = match args.state {
        State::DistUpgrade => packages.zypper_dist_upgrade(&cli)?,
        State::Latest if args.targets_all_packages() => packages.upgrade_with_manager(&cli)?,
        State::Latest => packages.converge_with_manager(&cli, &args.name, PackageState::Latest)?,
        State::Present => {
            packages.converge_with_manager(&cli, &args.name, PackageState::Present)?
        }
        State::Absent => packages.converge_with_manager(&cli, &args.name, PackageState::Absent)?,
    };
    Ok(with_output(host, Outcome::new(), output))
}

impl Args {
    /// Returns true if the task applies to all installed packages.
    fn targets_all_packages(&self) -> bool {
        self.state == State::DistUpgrade
            || self.state == State::Latest && self.name.iter().any(|name| name == "*")
    }
}

/// Returns the options for `zypper install`, `remove`, `update` or `dist-upgrade`.
fn subcommand_options(args: &Args) -> Vec<String> {
    // An explicit version should be installed even if that is a downgrade.
    let allows_downgrade =
        args.oldpackage || args.name.iter().any(|name| name.contains(['=', '<', '>']));
    let is_install = args.state != State::Absent;
    let flags = [
        (!is_install && args.clean_deps, "--clean-deps"),
        (is_install, "--auto-agree-with-licenses"),
        (is_install && args.disable_recommends, "--no-recommends"),
        (is_install && !args.targets_all_packages() && args.force, "--force"),
        (args.force_resolution, "--force-resolution"),
        (is_install && !args.targets_all_packages() && allows_downgrade, "--oldpackage"),
        (is_install && args.replacefiles, "--replacefiles"),
        (args.state == State::DistUpgrade && args.allow_vendor_change, "--allow-vendor-change"),
    ];
    let flags = flags.iter().filter(|(enabled, _)| *enabled).map(|(_, flag)| (*flag).to_string());
    flags
        .chain(args.extra_args.iter().flat_map(|a| a.split_whitespace()).map(str::to_string))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn options_are_placed_where_zypper_expects_them() {
        let line = |json: serde_json::Value| {
            subcommand_options(
                &Args::parse("zypper", protocol::value::Value::from_json(&json).as_map().unwrap())
                    .unwrap(),
            )
            .join(" ")
        };
        assert_eq!(line(json!({"name": "x"})), "--auto-agree-with-licenses --no-recommends");
        assert_eq!(
            line(
                json!({"name": "x", "disable_recommends": false, "oldpackage": true, "force": true, "extra_args": "--download in-advance"})
            ),
            "--auto-agree-with-licenses --force --oldpackage --download in-advance"
        );
        assert_eq!(
            line(json!({"name": "x=1.0", "force_resolution": true, "replacefiles": true})),
            "--auto-agree-with-licenses --no-recommends --force-resolution --oldpackage --replacefiles"
        );
        assert_eq!(
            line(json!({"name": "x", "state": "absent", "clean_deps": true, "force": true})),
            "--clean-deps"
        );
        assert_eq!(
            line(json!({"name": "x", "state": "absent", "force_resolution": true})),
            "--force-resolution"
        );
    }

    /// A mock zypper and rpm that keep one file for each installed package.
    const ZYPPER: &str = r#"#!/bin/sh
here=$(dirname "$0")
for name; do :; done
case "$*" in *--dry-run*) ;; *) echo "$@" >>"$here/said" ;; esac
case "$*" in
  *--dry-run*) [ -e "$here/followed" ] && exit
    echo '<stream><install-summary><to-upgrade><solvable type="package" name="old" edition="2" edition-old="1"/></to-upgrade></install-summary></stream>' ;;
  *" dist-upgrade "*) touch "$here/followed"; exit 102 ;;
  *" install "*) touch "$here/$name"; echo 'a script failed' >&2; exit 107 ;;
esac
"#;

    #[test]
    fn non_fatal_exit_codes_and_repository_refresh() {
        let mut harness = ModuleHarness::new();
        harness.install_program(
            "rpm",
            "#!/bin/sh\nfor name; do :; done\n[ -e \"$(dirname \"$0\")/$name\" ] && echo 1-1\n",
        );
        harness.install_program("zypper", ZYPPER);
        let message = harness
            .expect_failure(&MODULE, json!({"name": "x", "simple_errors": true, "quiet": false}));
        assert!(message.ends_with("a script failed"), "{message}");
        let args = json!({"name": "y", "skip_post_errors": true, "auto_import_keys": true, "extra_args_precommand": "--asked"});
        harness.apply(&MODULE, args);
        let line = "--quiet --non-interactive --gpg-auto-import-keys --asked install --auto-agree-with-licenses --no-recommends y\n";
        assert!(harness.read("said").unwrap().ends_with(line));
        harness.apply(
            &MODULE,
            json!({"name": "z", "skip_post_errors": true, "disable_gpg_check": true}),
        );
        let line = "--quiet --non-interactive --no-gpg-checks install --auto-agree-with-licenses --no-recommends z\n";
        assert!(harness.read("said").unwrap().ends_with(line));
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"name": "*", "state": "dist-upgrade", "allow_vendor_change": true}),
        );
        assert_eq!((changes.len(), changes[0].name.as_str()), (1, "old"));
        let line = "--non-interactive dist-upgrade --auto-agree-with-licenses --no-recommends --allow-vendor-change\n";
        assert!(harness.read("said").unwrap().contains(line));
    }

    #[test]
    fn patterns_are_not_taken_for_packages() {
        let mut harness = ModuleHarness::new();
        let message = harness.expect_failure(&MODULE, json!({"name": "x", "type": "pattern"}));
        assert!(message.contains("`type: pattern` is not supported"), "{message}");
    }
}

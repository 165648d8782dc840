//! The `apt` module: manages packages on Debian and its derivatives.

use contract::{arguments, module};
use host::packages::{AptOptions, PackageState, RetryPolicy, UpgradeMode};
use host::{Host, Output};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

choices! {
    pub enum State {
        Present = "present" | "installed", Latest = "latest", Absent = "absent" | "removed", BuildDep = "build-dep", Fixed = "fixed",
    }
}

choices! {
    pub enum UpgradeKind { No = "no" | "false" | "False", Yes = "yes" | "true" | "True" | "safe", Full = "full", Dist = "dist" }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "default_release", "deb"];
        @paths [deb];
        /// The package names. Use `name=1.2*` or `name>=1.2` to request a version.
        name ["package", "pkg"]: Option<Vec<String>>,
        /// The desired state of the packages.
        state: State = State::Present,
        /// If true, update the package lists first. A plan fetches separate lists and leaves the
        /// host's unchanged.
        update_cache ["update-cache"]: Option<bool>,
        /// Skip the update if the package lists are less than this many seconds old.
        cache_valid_time: u64 = 0,
        /// How many times to retry updating the package lists.
        update_cache_retries: u64 = 5,
        /// The maximum delay between retries, in seconds.
        update_cache_retry_max_delay: u64 = 12,
        /// If true, also delete the configuration files of removed packages.
        purge: bool = false,
        /// The release to prefer when choosing versions.
        default_release ["default-release"]: Option<String>,
        /// If true, also install recommended packages. Defaults to the host's setting, or to false
        /// with `deb`.
        install_recommends ["install-recommends"]: Option<bool>,
        /// If true, allow unauthenticated packages, downgrades, changes to held packages and
        /// removal of essential packages (dangerous).
        force: bool = false,
        /// Accepted but ignored: apt-get is always used.
        force_apt_get: bool = false => NoEffect,
        /// If true, install packages that cannot be authenticated (insecure).
        allow_unauthenticated ["allow-unauthenticated"]: bool = false,
        /// If true, allow downgrading installed packages.
        allow_downgrade ["allow-downgrade", "allow_downgrades", "allow-downgrades"]: bool = false,
        /// If true, allow changes to held packages.
        allow_change_held_packages: bool = false,
        /// Upgrade all installed packages: a safe upgrade (`yes`) or a full one (`full`, `dist`).
        upgrade: UpgradeKind = UpgradeKind::No,
        /// A comma-separated list of dpkg options.
        dpkg_options: String = "force-confdef,force-confold".to_string(),
        /// The path on the host or the URL of a `.deb` file to install.
        deb: Option<String>,
        /// If true, remove dependencies that are no longer needed.
        autoremove: bool = false,
        /// If true, delete cached package files that can no longer be downloaded.
        autoclean: bool = false,
        /// If true, delete all cached package files.
        clean: bool = false,
        /// If true, only upgrade packages that are already installed.
        only_upgrade: bool = false,
        /// If true, fail instead of removing any package.
        fail_on_autoremove: bool = false,
        /// The exit code that `/usr/sbin/policy-rc.d` returns during the task. 101 prevents
        /// services from starting.
        policy_rc_d: Option<i64>,
        /// How many seconds to wait for the dpkg lock.
        lock_timeout: u64 = 60,
        /// Accepted but ignored: no Python libraries are needed.
        auto_install_module_deps: bool = true => NoEffect,
    }
}

module! {
    name: "apt", collection: "ansible.builtin", aliases: [], effects: Local,
    traits: [installs_packages, resolves_packages_ahead],
    doc: "Manages packages on Debian, Ubuntu and their derivatives. The plan shows every package \
          that apt-get would install or remove, with its version.",
    examples: [
        r#"{"name": ["curl", "ca-certificates"], "update_cache": true, "cache_valid_time": 3600}"#,
        r#"{"name": "telnetd", "state": "absent", "purge": true}"#,
    ],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let options = apt_options(args);
    let names: Vec<String> = args
        .name
        .iter()
        .flatten()
        .map(|n| n.trim().to_string())
        .filter(|n| !n.is_empty())
        .collect();
    let upgrades_all = args.state == State::Latest && names.iter().any(|n| n == "*");
    if upgrades_all && names.len() > 1 {
        return Err(ModuleError::failed(
            "unable to install additional packages when upgrading all installed packages",
        ));
    }
    let upgrade = if upgrades_all { UpgradeKind::Yes } else { args.upgrade };
    let update = args.update_cache.unwrap_or(args.cache_valid_time > 0);
    let retries = RetryPolicy {
        times: args.update_cache_retries,
        longest: args.update_cache_retry_max_delay,
    };
    let has_no_targets = names.is_empty() && args.deb.is_none() && upgrade == UpgradeKind::No;
    let mut packages = host.packages();
    let updated = update
        && packages.update_apt_cache(args.cache_valid_time, retries, &options, has_no_targets)?;
    let mut output = match upgrade {
        UpgradeKind::No => None,
        UpgradeKind::Yes => packages.upgrade_apt(UpgradeMode::Safe, &options)?,
        UpgradeKind::Full | UpgradeKind::Dist => {
            packages.upgrade_apt(UpgradeMode::Full, &options)?
        }
    };
    if let Some(deb) = &args.deb {
        output = host.packages().converge_deb_from(deb, &options)?.or(output);
    }
    let mut packages = host.packages();
    let state_output = match args.state {
        State::Fixed => {
            let fixed = packages.fix_broken_packages(&options)?;
            let installed = if names.is_empty() {
                None
            } else {
                packages.converge_apt(&names, PackageState::Present, &options, updated)?
            };
            installed.or(fixed)
        }
        _ if names.is_empty() || upgrades_all => None,
        State::BuildDep => packages.install_build_dependencies(&names, &options)?,
        State::Present => {
            packages.converge_apt(&names, PackageState::Present, &options, updated)?
        }
        State::Latest => packages.converge_apt(&names, PackageState::Latest, &options, updated)?,
        State::Absent => packages.converge_apt(&names, PackageState::Absent, &options, false)?,
    };
    output = state_output.or(output);
    // Removing named packages already includes `--auto-remove`.
    if args.autoremove && (args.state != State::Absent || names.is_empty()) {
        output = packages.autoremove_apt(&options, !has_no_targets)?.or(output);
    }
    if args.autoclean {
        packages.clean_apt("autoclean", &options)?;
    }
    if args.clean {
        packages.clean_apt("clean", &options)?;
    }
    let cache_update_time = packages.lists_fetched_at();
    let mut outcome =
        Outcome::new().with("cache_updated", updated).with("cache_update_time", cache_update_time);
    if let Some(summary) = output.as_ref().and_then(|output| extract_summary(&output.stdout_text()))
    {
        outcome = outcome.with("_diff", Value::map([("prepared", Value::from(summary))]));
    }
    Ok(with_output(host, outcome, output))
}

/// Extracts apt's summary for the diff from its stdout: from the first "The following …" line to
/// the count of packages. `None` if there is none.
fn extract_summary(stdout: &str) -> Option<String> {
    let lines = stdout.lines().skip_while(|line| !line.starts_with("The following "));
    let mut summary: Vec<&str> = Vec::new();
    for line in lines {
        summary.push(line);
        if line.contains(" newly installed, ") {
            return Some(summary.join("\n"));
        }
    }
    None
}

/// Refuses more than one of `deb`, `name` and `upgrade`.
fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let targets = [
        ("deb", args.deb.is_some()),
        ("package", args.name.is_some()),
        ("upgrade", args.upgrade != UpgradeKind::No),
    ];
    if targets.iter().filter(|(_, is_set)| *is_set).count() > 1 {
        return Err(ModuleError::failed("parameters are mutually exclusive: deb|package|upgrade"));
    }
    Ok(())
}

fn apt_options(args: &Args) -> AptOptions {
    let mut flags = Vec::new();
    for (enabled, flag) in [
        (args.allow_unauthenticated || args.force, "--allow-unauthenticated"),
        (args.allow_downgrade || args.force, "--allow-downgrades"),
        (args.allow_change_held_packages || args.force, "--allow-change-held-packages"),
        (args.force, "--allow-remove-essential"),
        // `state: absent` explicitly asks for a removal.
        (args.fail_on_autoremove && args.state != State::Absent, "--no-remove"),
    ] {
        flags.extend(enabled.then(|| flag.to_string()));
    }
    AptOptions {
        dpkg_options: args
            .dpkg_options
            .split(',')
            .map(str::trim)
            .filter(|o| !o.is_empty())
            .map(str::to_string)
            .collect(),
        install_recommends: args.install_recommends,
        default_release: args.default_release.clone(),
        flags,
        lock_timeout: args.lock_timeout,
        purge: args.purge,
        autoremove: args.autoremove,
        only_upgrade: args.only_upgrade,
        policy_rc_d: args.policy_rc_d,
    }
}

/// Adds the package manager's stdout and stderr to the result if it ran. In a plan with package
/// changes, marks them as unknown.
pub(crate) fn with_output(host: &Host, outcome: Outcome, output: Option<Output>) -> Outcome {
    let Some(output) = output else {
        // A plan does not run the package manager, so its output is unknown.
        let is_planned = !host.is_live()
            && host.changes().iter().any(|change| change.kind.get() == Kind::Package);
        return if is_planned {
            outcome.with_unknown("stdout").with_unknown("stderr")
        } else {
            outcome
        };
    };
    let mut outcome = outcome;
    outcome.returns.extend(crate::commands::command::output_fields(&output, true));
    outcome
}

#[cfg(test)]
mod tests {
    use super::extract_summary;

    #[test]
    fn planned_actions() {
        let stdout = "Reading state information...\nThe following NEW packages will be installed:\n  foo\n0 upgraded, 1 newly installed, 0 to remove \
                    and 0 not upgraded.\nSetting up foo (1.0) ...\n";
        let expected = "The following NEW packages will be installed:\n  foo\n0 upgraded, 1 newly installed, 0 to remove and 0 not upgraded.";
        assert_eq!(extract_summary(stdout).as_deref(), Some(expected));
        assert_eq!(
            extract_summary("0 upgraded, 0 newly installed, 0 to remove and 0 not upgraded.\n"),
            None
        );
    }
}

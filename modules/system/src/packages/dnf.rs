//! The `dnf` module: manages packages on Fedora, RHEL and their derivatives.

use crate::packages::package::State;
use contract::{arguments, module};
use host::Host;
use host::packages::{DnfOptions, PackageManager, Packages};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "list"];
        /// Package names, or paths of package files on the host.
        name ["pkg"]: Option<Vec<String>>,
        /// The desired state of the packages.
        state: Option<State>,
        /// Change nothing and return a list as `results`: the `installed` or `available` packages,
        /// the packages with `updates`, the enabled `repos`, or the packages with a given name.
        list: Option<String>,
        /// Additional repositories to enable for this task. Those that the host lacks are skipped.
        enablerepo: Option<Vec<String>>,
        /// Repositories to disable for this task.
        disablerepo: Option<Vec<String>>,
        /// Packages to exclude.
        exclude: Option<Vec<String>>,
        /// If true, update the package metadata first. A plan leaves the host's metadata unchanged.
        update_cache ["expire-cache"]: bool = false,
        /// If true, do not verify package signatures (insecure).
        disable_gpg_check: bool = false,
        /// If true, also install weak dependencies.
        install_weak_deps: bool = true,
        /// If true, allow downgrading installed packages.
        allow_downgrade: bool = false,
        /// If true, allow removing installed packages to resolve conflicts.
        allowerasing: bool = false,
        /// If true, require the best available version of each package. If false, skip a best
        /// version that cannot be installed.
        best: Option<bool>,
        /// The opposite of `best`.
        nobest: Option<bool>,
        /// If true, skip packages whose dependencies cannot be resolved.
        skip_broken: bool = false,
        /// The release to install from.
        releasever: Option<String>,
        /// An alternative root directory to install into.
        installroot: String = "/".to_string(),
        /// If true, remove dependencies that are no longer needed.
        autoremove: bool = false,
        /// If true, `state: latest` only applies bug fix updates.
        bugfix: bool = false,
        /// If true, `state: latest` only applies security updates.
        security: bool = false,
        /// If true, `state: latest` only upgrades packages that are already installed.
        update_only: bool = false,
        /// If true, use only the local cache and download nothing.
        cacheonly: bool = false,
        /// Which configured excludes to ignore: `all`, `main` or a repository ID.
        disable_excludes: Option<String>,
        /// Plugins to disable for this task.
        disable_plugin: Option<Vec<String>>,
        /// Plugins to enable for this task.
        enable_plugin: Option<Vec<String>>,
        /// The directory that `download_only` saves packages to.
        download_dir: Option<String>,
        /// If true, download the packages without installing them.
        download_only: bool = false,
        /// If false, do not verify the TLS certificates of repositories (insecure).
        sslverify: bool = true,
        /// If false, do not verify TLS certificates when a package is given as a URL (insecure).
        validate_certs: bool = true,
        /// Accepted but ignored, as in Ansible: `repoquery` is part of dnf.
        install_repoquery: bool = true => NoEffect,
        /// The version of dnf that the task expects: `auto`, `dnf4` or `dnf5`. The host's `dnf`
        /// command always runs, with a warning if it is another version.
        backend as "use_backend": Option<String>,
        /// The older name of `use_backend`.
        older as "use": Option<String>,
        /// An alternative configuration file.
        conf_file: Option<String>,
        /// Accepted but ignored, as in Ansible: dnf waits indefinitely for its lock.
        lock_timeout: u64 = 30 => NoEffect,
    }
}

module! {
    name: "dnf", collection: "ansible.builtin", aliases: ["yum", "dnf5"], effects: Local,
    traits: [installs_packages, resolves_packages_ahead],
    doc: "Manages packages on Fedora, RHEL and their derivatives with dnf, or with yum if dnf is \
          not installed.",
    examples: [r#"{"name": ["curl", "tar"]}"#, r#"{"name": "telnet", "state": "absent"}"#],
}

pub(crate) fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let manager = detect_manager(host)?;
    check_backend(args, host);
    let (names, mut options) = (args.name.as_deref().unwrap_or_default(), dnf_options(args));
    if args.list.is_some() {
        host.declare_nothing();
    }
    let mut packages = host.packages();
    packages.drop_unknown_repositories(manager, &mut options)?;
    if let Some(list_query) = &args.list {
        return Ok(Outcome::new()
            .with("msg", "")
            .with("results", packages.list_dnf(manager, list_query, &options)?));
    }
    if args.update_cache {
        packages.update_dnf_lists(manager, &options)?;
        if names.is_empty() && !args.autoremove {
            return Ok(Outcome::new()
                .with("msg", "Cache updated")
                .with("results", Vec::<Value>::new())
                .with("rc", 0));
        }
    }
    let state = args.state.unwrap_or(if args.autoremove { State::Absent } else { State::Present });
    let result_lines = match state {
        State::Latest if names.iter().any(|name| name == "*") => {
            let (all, others): (Vec<String>, Vec<String>) =
                names.iter().cloned().partition(|name| name == "*");
            let mut lines = packages.upgrade_dnf(manager, &all, &options)?;
            lines.extend(packages.converge_dnf(manager, &others, state.to_desired(), &options)?);
            lines
        }
        State::Absent if args.autoremove => {
            let mut lines = packages.converge_dnf(manager, names, state.to_desired(), &options)?;
            lines.extend(packages.autoremove_dnf(manager, &options)?);
            lines
        }
        _ => packages.converge_dnf(manager, names, state.to_desired(), &options)?,
    };
    let message = if host.has_changes() { "" } else { "Nothing to do" };
    let results: Vec<Value> = result_lines.into_iter().map(Value::from).collect();
    Ok(Outcome::new().with("msg", message).with("results", results).with("rc", 0))
}

/// Rejects mutually exclusive arguments. `args.older` is `use`, the older name of `use_backend`.
fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let conflicts = [
        ("best|nobest", args.best.is_some() && args.nobest.is_some()),
        (
            "name|list",
            args.name.as_ref().is_some_and(|names| !names.is_empty()) && args.list.is_some(),
        ),
        ("autoremove|list", args.autoremove && args.list.is_some()),
        ("('use', 'use_backend')", args.backend.is_some() && args.older.is_some()),
    ];
    match conflicts.iter().find(|(_, both)| *both) {
        Some((names, _)) => {
            Err(ModuleError::failed(format!("parameters are mutually exclusive: {names}")))
        }
        None => Ok(()),
    }
}

/// Warns if `use_backend` names another version of dnf than the host's.
fn check_backend(args: &Args, host: &mut Host) {
    let expected = match args.backend.as_deref().or(args.older.as_deref()) {
        Some("dnf4" | "yum4") => 4,
        Some("dnf5") => 5,
        _ => return,
    };
    let actual = Packages::dnf_major_version();
    if expected != actual {
        host.warn(format!(
            "`use_backend` asks for dnf {expected}, but the host's dnf {actual} is used"
        ));
    }
}

/// Returns dnf if the host has it, else yum, whatever other package managers it has; fails if it
/// has neither.
fn detect_manager(host: &Host) -> Result<PackageManager, ModuleError> {
    let found = [PackageManager::Dnf, PackageManager::Yum]
        .into_iter()
        .find(|manager| host.has_program(manager.name()));
    found.ok_or_else(|| {
        let failure = Failure::new("this host has neither dnf nor yum");
        failure.hint("use the module `package`, which detects the host's package manager").into()
    })
}

fn dnf_options(args: &Args) -> DnfOptions {
    let mut flags = Vec::new();
    for (name, values) in [
        ("disablerepo", &args.disablerepo),
        ("enablerepo", &args.enablerepo),
        ("exclude", &args.exclude),
        ("enableplugin", &args.enable_plugin),
        ("disableplugin", &args.disable_plugin),
    ] {
        flags.extend(values.iter().flatten().map(|v| format!("--{name}={v}")));
    }
    for (name, value) in [
        ("releasever", &args.releasever),
        ("config", &args.conf_file),
        ("disableexcludes", &args.disable_excludes),
    ] {
        flags.extend(value.iter().map(|v| format!("--{name}={v}")));
    }
    let has_url = args.name.iter().flatten().any(|name| name.contains("://"));
    for (enabled, flag) in [
        (args.disable_gpg_check, "--nogpgcheck"),
        // By default, dnf and yum only verify packages that come from repositories.
        (!args.disable_gpg_check, "--setopt=localpkg_gpgcheck=True"),
        (!args.install_weak_deps, "--setopt=install_weak_deps=False"),
        (args.allowerasing, "--allowerasing"),
        (args.nobest == Some(true) || args.best == Some(false), "--nobest"),
        (args.best == Some(true) || args.nobest == Some(false), "--best"),
        (args.cacheonly, "--cacheonly"),
        (!args.sslverify || (!args.validate_certs && has_url), "--setopt=sslverify=False"),
        (args.skip_broken, "--setopt=strict=False"),
        (args.autoremove, "--setopt=clean_requirements_on_remove=True"),
        (!args.autoremove, "--setopt=clean_requirements_on_remove=False"),
    ] {
        flags.extend(enabled.then(|| flag.to_string()));
    }
    let update_filters = [(args.bugfix, "--bugfix"), (args.security, "--security")];
    DnfOptions {
        flags,
        root: (args.installroot != "/").then(|| args.installroot.clone()),
        allow_downgrade: args.allow_downgrade,
        only_upgrade: args.update_only && args.state == Some(State::Latest),
        minimal: update_filters
            .iter()
            .filter(|(enabled, _)| *enabled)
            .map(|(_, flag)| (*flag).to_string())
            .collect(),
        download: args.download_only.then(|| args.download_dir.clone().unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;

    #[test]
    fn one_backend_is_enough() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let message = harness.expect_failure(
            &MODULE,
            serde_json::json!({"name": "at", "use": "dnf", "use_backend": "dnf"}),
        );
        assert_eq!(message, "parameters are mutually exclusive: ('use', 'use_backend')");
    }

    #[test]
    fn options_of_dnf() {
        let json = serde_json::json!({"name": "x", "enablerepo": "a,b", "install_weak_deps": false, "releasever": 9});
        let args = Args::parse("dnf", Value::from_json(&json).as_map().unwrap()).unwrap();
        assert_eq!(
            dnf_options(&args).flags[..3],
            ["--enablerepo=a", "--enablerepo=b", "--releasever=9"]
        );
    }
}

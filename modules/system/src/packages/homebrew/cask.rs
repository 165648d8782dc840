//! The `homebrew_cask` module: manages macOS applications with Homebrew.

use super::formula::as_long_option;
use super::{Brew, DesiredState, Options, build_outcome};
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};

choices! {
    pub enum State {
        Present = "present", Installed = "installed", Latest = "latest", Upgraded = "upgraded", Absent = "absent", Removed = "removed",
        Uninstalled = "uninstalled",
    }
}

arguments! {
    pub struct Args {
        @paths [path];
        /// The cask names.
        name ["cask", "package", "pkg"]: Vec<String> = Vec::new(),
        /// Whether the casks should be installed, up to date or removed.
        state: State = State::Present,
        /// If true, run `brew update` first. A plan skips this.
        update_homebrew: bool = false,
        /// If true, upgrade all installed casks.
        upgrade_all ["upgrade"]: bool = false,
        /// Options for `brew install`.
        install_options ["options"]: Vec<String> = Vec::new(),
        /// If true, adopt an application that was installed by other means instead of failing.
        accept_external_apps: bool = false,
        /// If true, also upgrade casks that update themselves.
        greedy: bool = false,
        /// The directories to search for `brew` before the task's `PATH`.
        path: String = "/usr/local/bin:/opt/homebrew/bin:/home/linuxbrew/.linuxbrew/bin".into(),
    }
}

module! {
    name: "homebrew_cask", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::Cask, "{name}")
            .removed_if(task.is("state", &["absent", "removed", "uninstalled"]))
    },
    doc: "Manages macOS applications with Homebrew. Tested against sample `brew` output, not on a \
          Mac.",
    examples: [r#"{"name": "firefox"}"#, r#"{"name": ["alfred"], "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let brew = Brew::find(&args.path, host)?;
    if args.update_homebrew {
        brew.update(host)?;
    }
    let greedy: Vec<String> = args.greedy.then(|| "--greedy".to_owned()).into_iter().collect();
    let (mut changed, mut unchanged) = (Vec::new(), Vec::new());
    if args.upgrade_all {
        changed = brew.upgrade_all("--cask", &greedy, host)?;
    }
    let wanted = match args.state {
        State::Present | State::Installed => DesiredState::Present,
        State::Latest | State::Upgraded => DesiredState::Latest,
        State::Absent | State::Removed | State::Uninstalled => DesiredState::Absent,
    };
    let mut install: Vec<String> =
        args.install_options.iter().map(|option| as_long_option(option)).collect();
    if args.accept_external_apps {
        // brew(1): `--adopt` takes over an identical application and leaves others alone.
        install.push("--adopt".into());
    }
    let options = Options { install: &install, upgrade: &greedy };
    for name in &args.name {
        let list = if brew.converge("--cask", name, wanted, &options, host)? {
            &mut changed
        } else {
            &mut unchanged
        };
        list.push(name.clone());
    }
    Ok(build_outcome(changed, unchanged))
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use crate::packages::homebrew::tests::BREW;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn applications_are_installed_updated_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("brew", BREW);
        for (name, line) in [("firefox", "- 126 yes"), ("alfred", "4 5 yes")] {
            harness.write(&format!("packages/{name}"), line);
        }
        let mut run_task = |mut args: serde_json::Value| {
            args["path"] = json!("/scratch");
            let _ = std::fs::remove_file(harness.path("log"));
            harness.assert_converges(&MODULE, args);
            harness.read("log").unwrap_or_default()
        };
        assert_eq!(
            run_task(json!({"name": "firefox", "accept_external_apps": true})),
            "install --cask --adopt firefox\n"
        );
        assert_eq!(
            run_task(json!({"name": "alfred", "state": "upgraded", "greedy": true})),
            "upgrade --cask --greedy alfred\n"
        );
        assert_eq!(run_task(json!({"upgrade_all": true})), "");
        assert_eq!(
            run_task(json!({"name": ["alfred", "firefox"], "state": "absent"})),
            "uninstall --cask alfred\nuninstall --cask firefox\n"
        );
    }
}

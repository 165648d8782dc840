//! The `homebrew` module: manages Homebrew formulae.

use super::{Brew, DesiredState, Options, build_outcome};
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};

choices! {
    pub enum State {
        Present = "present", Installed = "installed", Latest = "latest", Upgraded = "upgraded", Head = "head", Linked = "linked",
        Unlinked = "unlinked", Absent = "absent", Removed = "removed", Uninstalled = "uninstalled",
    }
}

arguments! {
    pub struct Args {
        @paths [path];
        /// The formula names. Use `user/tap/formula` for a formula from a tap.
        name ["formula", "package", "pkg"]: Vec<String> = Vec::new(),
        /// Whether the formulae should be installed, up to date, removed, or linked into Homebrew's
        /// prefix. `head` builds from the latest source.
        state: State = State::Present,
        /// If true, run `brew update` first. A plan skips this.
        update_homebrew: bool = false,
        /// If true, upgrade all installed formulae.
        upgrade_all ["upgrade"]: bool = false,
        /// Options for `brew install`.
        install_options ["options"]: Vec<String> = Vec::new(),
        /// Options for `brew upgrade`.
        upgrade_options: Vec<String> = Vec::new(),
        /// Accepted but ignored: names always refer to formulae, even if a cask has the same name.
        force_formula: bool = false => NoEffect,
        /// The directories to search for `brew` before the task's `PATH`.
        path: String = "/usr/local/bin:/opt/homebrew/bin:/home/linuxbrew/.linuxbrew/bin".into(),
    }
}

module! {
    name: "homebrew", collection: "community.general", aliases: [], effects: World,
    traits: [name_accepts_list],
    resources: |task| {
        task.resources(Kind::Formula, "{name}")
            .removed_if(task.is("state", &["absent", "removed", "uninstalled"]))
    },
    doc: "Manages Homebrew formulae on macOS and Linux. Homebrew does not run as root, so set \
          `become_user` to its owner. Tested against sample `brew` output, not on a Mac.",
    examples: [r#"{"name": "jq"}"#, r#"{"name": ["git", "neovim"], "state": "latest", "update_homebrew": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let brew = Brew::find(&args.path, host)?;
    if args.update_homebrew {
        brew.update(host)?;
    }
    let (mut changed, mut unchanged) = (Vec::new(), Vec::new());
    let upgrade: Vec<String> =
        args.upgrade_options.iter().map(|option| as_long_option(option)).collect();
    if args.upgrade_all {
        changed = brew.upgrade_all("--formula", &upgrade, host)?;
    }
    let wanted = match args.state {
        State::Present | State::Installed | State::Head => DesiredState::Present,
        State::Latest | State::Upgraded => DesiredState::Latest,
        State::Linked => DesiredState::Linked,
        State::Unlinked => DesiredState::Unlinked,
        State::Absent | State::Removed | State::Uninstalled => DesiredState::Absent,
    };
    let mut install: Vec<String> =
        args.install_options.iter().map(|option| as_long_option(option)).collect();
    if args.state == State::Head {
        install.push("--HEAD".into());
    }
    let options = Options { install: &install, upgrade: &upgrade };
    for name in &args.name {
        let list = if brew.converge("--formula", name, wanted, &options, host)? {
            &mut changed
        } else {
            &mut unchanged
        };
        list.push(name.clone());
    }
    Ok(build_outcome(changed, unchanged))
}

/// Prefixes an option with `--` unless it begins with a dash, because most playbooks omit the
/// dashes.
pub(super) fn as_long_option(option: &str) -> String {
    if option.starts_with('-') { option.to_owned() } else { format!("--{option}") }
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use crate::packages::homebrew::tests::BREW;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn formulae_are_installed_updated_linked_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("brew", BREW);
        for (name, line) in [("jq", "- 1.7 no"), ("git", "2.40 2.44 yes"), ("old", "1 2 yes")] {
            harness.write(&format!("packages/{name}"), line);
        }
        let mut run_task = |mut args: serde_json::Value| {
            args["path"] = json!("/nowhere:/scratch");
            let _ = std::fs::remove_file(harness.path("log"));
            harness.assert_converges(&MODULE, args);
            harness.read("log").unwrap_or_default()
        };
        assert_eq!(
            run_task(json!({"name": ["jq", "git"], "install_options": ["quiet"]})),
            "install --formula --quiet jq\n"
        );
        assert_eq!(
            run_task(
                json!({"name": ["jq", "git"], "state": "latest", "upgrade_options": ["--force"]})
            ),
            "upgrade --formula --force git\n"
        );
        assert_eq!(run_task(json!({"name": "jq", "state": "unlinked"})), "unlink jq\n");
        assert_eq!(run_task(json!({"name": "jq", "state": "linked"})), "link jq\n");
        assert_eq!(run_task(json!({"upgrade_all": true})), "upgrade --formula\n");
        assert_eq!(
            run_task(json!({"name": ["jq", "nosuch"], "state": "absent"})),
            "uninstall --formula jq\n"
        );
        assert_eq!(
            run_task(json!({"name": "jq", "state": "head"})),
            "install --formula --HEAD jq\n"
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"name": "nosuch", "path": "/scratch"}))
                .contains("no formula called nosuch")
        );
    }

    #[test]
    fn upgrade_all_adds_dashes_to_options() {
        let mut harness = ModuleHarness::new();
        harness.install_program("brew", BREW);
        harness.write("packages/old", "1 2 yes");
        let args = json!({"upgrade_all": true, "upgrade_options": ["force"], "path": "/scratch"});
        harness.apply(&MODULE, args);
        assert_eq!(harness.read("log").unwrap(), "upgrade --formula --force\n");
    }
}

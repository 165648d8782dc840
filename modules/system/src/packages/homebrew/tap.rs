//! The `homebrew_tap` module: manages Homebrew taps.

use super::Brew;
use contract::{arguments, module};
use host::Host;
use host::system::settings::Setting;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @paths [path];
        /// The taps, as `user/repository`.
        name ["tap"]: Vec<String>,
        /// The repository URL, if it is not on GitHub. Only valid with a single tap.
        url: Option<String>,
        /// Whether the taps should be added or removed.
        state: State = State::Present,
        /// The directories to search for `brew` before the task's `PATH`.
        path: String = "/usr/local/bin:/opt/homebrew/bin:/home/linuxbrew/.linuxbrew/bin".into(),
    }
}

module! {
    name: "homebrew_tap", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Tap, "{name}"),
    doc: "Manages Homebrew taps, which are additional repositories of formulae and casks. Tested \
          against sample `brew` output, not on a Mac.",
    examples: [r#"{"name": "hashicorp/tap"}"#, r#"{"name": "shop/tools", "url": "https://git.example.org/shop/homebrew-tools.git"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.url.is_some() && args.name.len() > 1 {
        return Err(ModuleError::failed("`url` can only be given with a single tap"));
    }
    let brew = Brew::find(&args.path, host)?;
    let present_value = Value::str("tapped");
    for name in &args.name {
        // `brew tap` lists names in lower case and without the `homebrew-` prefix.
        let listed_name = name.to_lowercase().replace("/homebrew-", "/");
        let observe = |host: &mut Host| {
            let listed = host
                .query(&brew.query_command(&["tap"]))?
                .require_success("brew cannot list its taps")?
                .stdout_text();
            Ok(if listed.lines().any(|line| line.trim() == listed_name) {
                present_value.clone()
            } else {
                Value::Null
            })
        };
        let present = args.state == State::Present;
        let build_commands = |_: &Value| {
            let mut arguments = vec![if present { "tap" } else { "untap" }, name];
            arguments.extend(args.url.as_deref().filter(|_| present));
            vec![brew.command(&arguments)]
        };
        let wanted = if present { present_value.clone() } else { Value::Null };
        host.converge_setting(
            Setting { kind: "tap", name, field: "state" },
            &wanted,
            observe,
            build_commands,
        )?;
    }
    Ok(Outcome::new())
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use crate::packages::homebrew::tests::BREW;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn taps_are_added_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("brew", BREW);
        harness.write("taps", "homebrew/core\n");
        let mut run_task = |mut args: serde_json::Value| {
            args["path"] = json!("/scratch");
            let _ = std::fs::remove_file(harness.path("log"));
            harness.assert_converges(&MODULE, args);
            harness.read("log").unwrap_or_default()
        };
        assert_eq!(run_task(json!({"name": "homebrew/homebrew-core"})), "");
        assert_eq!(
            run_task(json!({"name": "shop/tools", "url": "https://git.example.org/t.git"})),
            "tap shop/tools https://git.example.org/t.git\n"
        );
        assert_eq!(
            run_task(json!({"name": "shop/tools", "state": "absent"})),
            "untap shop/tools\n"
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"name": ["a/b", "c/d"], "url": "x", "path": "/scratch"})
                )
                .contains("single tap")
        );
    }
}

//! The `rhsm_repository` module: enables and disables Red Hat subscription repositories.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::wildcard::matches;

const KIND: &str = "subscription repository";

choices! { pub enum State { Enabled = "enabled", Disabled = "disabled" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The repository IDs. `*` is a wildcard.
        name: Vec<String>,
        /// Whether to enable or disable the repositories.
        state: State = State::Enabled,
        /// If true, disable all repositories that are not listed in `name`.
        purge: bool = false,
    }
}

module! {
    name: "rhsm_repository", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::SubscriptionRepository, "{name}").updated(),
    doc: "Enables and disables the repositories of a Red Hat subscription with \
          `subscription-manager`. The host must be registered. Tested against sample output, not \
          on a subscribed host.",
    examples: [r#"{"name": "rhel-9-for-x86_64-appstream-rpms"}"#, r#"{"name": "*", "state": "disabled"}"#],
}

/// A repository listed by `subscription-manager`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Repository {
    id: String,
    name: String,
    url: String,
    enabled: bool,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("subscription-manager") {
        return Err(host.missing_program_error(
            "subscription-manager",
            "it is only available on Red Hat hosts",
        ));
    }
    if args.purge && args.name.iter().all(|name| name.trim().is_empty()) {
        // This would disable every repository on the host.
        let failure = Failure::new(
            "argument `name` of `rhsm_repository` names no repository, and `purge` would disable all",
        );
        return Err(failure
            .hint("is the list of repositories empty? To disable all, set `name: '*'` and `state: disabled`")
            .into());
    }
    let mut repositories = list_repositories(host)?;
    let should_enable = args.state == State::Enabled;
    let is_named = |id: &str| args.name.iter().any(|name| matches(name, id));
    if let Some(name) = args
        .name
        .iter()
        .find(|name| !repositories.iter().any(|repository| matches(name, &repository.id)))
    {
        let failure = Failure::new(format!("{name} is not a valid repository ID"));
        return Err(host
            .defer_failure(failure.hint(
                "`subscription-manager repos --list` lists the subscription's repositories",
            )));
    }
    let state_name = |on: bool| Value::str(if on { "enabled" } else { "disabled" });
    let (mut options, mut changes) = (Vec::new(), Vec::new());
    for repository in &mut repositories {
        let enabled = if is_named(&repository.id) {
            should_enable
        } else {
            repository.enabled && !args.purge
        };
        if enabled != repository.enabled {
            options.push(format!(
                "--{}={}",
                if enabled { "enable" } else { "disable" },
                repository.id
            ));
            changes.push((
                repository.id.clone(),
                state_name(repository.enabled),
                state_name(enabled),
            ));
            repository.enabled = enabled;
        }
    }
    if !changes.is_empty() {
        let argv = ["subscription-manager", "repos"].map(str::to_string).into_iter().chain(options);
        host.converge_batch(
            (KIND, "state"),
            &changes,
            &Command::new(argv),
            "the repositories cannot be changed",
        )?;
    }
    let entries = repositories.into_iter().map(|repository| {
        let texts = [("id", repository.id), ("name", repository.name), ("url", repository.url)]
            .map(|(key, text)| (key, Value::from(text)));
        Value::map(texts.into_iter().chain([("enabled", repository.enabled.into())]))
    });
    Ok(Outcome::new().with("repositories", Value::list(entries)))
}

/// Lists the subscription's repositories, taking earlier tasks of a plan into account.
fn list_repositories(host: &mut Host) -> Result<Vec<Repository>, ModuleError> {
    let environment = vec![("LC_ALL".to_string(), "C".to_string())];
    let output = host.query(&Command {
        environment,
        ..Command::new(["subscription-manager", "repos", "--list"])
    })?;
    let mut repositories =
        parse_repositories(&output.require_success("cannot list the repositories")?.stdout_text());
    for repository in &mut repositories {
        if let Some(planned) = host.planned_state(KIND, &format!("{} state", repository.id)) {
            repository.enabled = planned.as_str() == Some("enabled");
        }
    }
    Ok(repositories)
}

/// Parses blocks of `Repo ID:`, `Repo Name:`, `Repo URL:` and `Enabled:` lines.
fn parse_repositories(text: &str) -> Vec<Repository> {
    let parse_block = |block: &str| {
        let field = |name: &str| {
            block
                .lines()
                .find_map(|line| line.strip_prefix(name))
                .map(|rest| rest.trim().to_string())
        };
        Some(Repository {
            id: field("Repo ID:")?,
            name: field("Repo Name:")?,
            url: field("Repo URL:")?,
            enabled: field("Enabled:")? == "1",
        })
    };
    text.split("\n\n").filter_map(parse_block).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use host::ModuleRun;
    use serde_json::json;

    /// Sample output of `subscription-manager` 1.29.
    const LIST: &str = "+----------------------------------------------------------+\n    Available Repositories in /etc/yum.repos.d/redhat.repo\n\
                        +----------------------------------------------------------+\nRepo ID:   rhel-9-baseos\nRepo Name: Base\nRepo URL:  https://cdn/base\n\
                        Enabled:   1\n\nRepo ID:   rhel-9-extras\nRepo Name: Extras\nRepo URL:  https://cdn/extras\nEnabled:   0\n\n";

    #[test]
    fn repositories_are_enabled_together() {
        let mut harness = ModuleHarness::new();
        harness.install_program(
            "bin/subscription-manager",
            format!("#!/bin/sh\ncat <<'X'\n{LIST}X\n"),
        );
        for (given, changed) in [
            (json!({"name": "rhel-9-baseos"}), vec![]),
            (json!({"name": "rhel-9-extras"}), vec!["rhel-9-extras"]),
            (json!({"name": "*", "state": "disabled"}), vec!["rhel-9-baseos"]),
            (
                json!({"name": "rhel-9-extras", "purge": true}),
                vec!["rhel-9-baseos", "rhel-9-extras"],
            ),
        ] {
            let environment = harness.environment.clone();
            harness.host.begin_module_run(ModuleRun::new(false, environment));
            let args = Value::from_json(&given);
            (MODULE.converge)(args.as_map().unwrap(), &mut harness.host).expect("a plan");
            let names: Vec<String> =
                harness.host.finish_module_run().into_iter().map(|change| change.name).collect();
            harness.host.clear_overlay();
            assert_eq!(names, changed, "{given}");
        }
    }
}

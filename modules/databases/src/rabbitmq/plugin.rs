//! The `rabbitmq_plugin` module: enables and disables RabbitMQ plugins.

use crate::arguments;
use contract::module;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

const KIND: &str = "rabbitmq plugin";

choices! { pub enum State { Enabled = "enabled", Disabled = "disabled" } }
choices! { pub enum BrokerState { Online = "online", Offline = "offline" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["names"];
        /// The plugin names.
        names ["name"]: Vec<String>,
        /// Whether to enable or disable the plugins.
        state: State = State::Enabled,
        /// If true, leave other plugins enabled. If false, `state: enabled` disables every plugin
        /// that is not listed in `names`.
        new_only: bool = false,
        /// `online` applies the change to the running broker; `offline` applies it at the broker's
        /// next start.
        broker_state: BrokerState = BrokerState::Online,
        /// The RabbitMQ installation directory, if it is not the default.
        prefix: Option<String>,
    }
}

module! {
    name: "rabbitmq_plugin", collection: "community.rabbitmq", aliases: [], effects: World,
    resources: |task| task.resources(Kind::RabbitmqPlugin, "{names}").updated(),
    doc: "Enables and disables plugins of the RabbitMQ broker on the host. Their dependencies are \
          enabled and disabled with them.",
    examples: [r#"{"names": "rabbitmq_management"}"#, r#"{"names": ["rabbitmq_management"], "state": "disabled"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let candidate_paths = match &args.prefix {
        Some(prefix) => ["bin", "sbin"]
            .map(|directory| format!("{prefix}/{directory}/rabbitmq-plugins"))
            .to_vec(),
        None => vec!["rabbitmq-plugins".to_string()],
    };
    let Some(program) = candidate_paths.into_iter().find(|program| host.has_program(program))
    else {
        return Err(
            host.missing_program_error("rabbitmq-plugins", "install the package `rabbitmq-server`")
        );
    };
    let currently_enabled = enabled_plugins(&program, host)?;
    let (to_enable, to_disable): (Vec<String>, Vec<String>) = match args.state {
        State::Disabled => (
            Vec::new(),
            args.names.iter().filter(|name| currently_enabled.contains(name)).cloned().collect(),
        ),
        State::Enabled => {
            let unlisted = currently_enabled
                .iter()
                .filter(|name| !args.new_only && !args.names.contains(name));
            (
                args.names
                    .iter()
                    .filter(|name| !currently_enabled.contains(name))
                    .cloned()
                    .collect(),
                unlisted.cloned().collect(),
            )
        }
    };
    // Enable first, so that an unknown name fails the task before any plugin is disabled.
    for (verb, names, new_state) in
        [("enable", &to_enable, "enabled"), ("disable", &to_disable, "disabled")]
    {
        if names.is_empty() {
            continue;
        }
        let broker = format!("--{}", args.broker_state.word());
        let argv =
            [program.as_str(), verb, &broker].into_iter().chain(names.iter().map(String::as_str));
        let old_state = if new_state == "enabled" { "disabled" } else { "enabled" };
        let transitions: Vec<_> = names
            .iter()
            .map(|name| (name.clone(), Value::str(old_state), Value::str(new_state)))
            .collect();
        host.converge_batch(
            (KIND, "state"),
            &transitions,
            &Command::new(argv),
            &format!("cannot {verb} plugins"),
        )?;
    }
    Ok(Outcome::new().with("enabled", to_enable).with("disabled", to_disable))
}

/// Returns the explicitly enabled plugins, without their dependencies, taking earlier tasks of a
/// plan into account.
fn enabled_plugins(program: &str, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let output =
        host.query(&Command::new([program, "list", "--silent", "--enabled", "--minimal"]))?;
    let text = output.require_success("cannot list the plugins")?.stdout_text();
    let mut names: Vec<String> =
        text.lines().map(str::trim).filter(|name| !name.is_empty()).map(str::to_string).collect();
    for (setting, state) in host.overlay().states_of(KIND) {
        let name = setting.trim_end_matches(" state");
        names.retain(|known| known != name);
        names.extend((state.as_str() == Some("enabled")).then(|| name.to_string()));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    /// A mock `rabbitmq-plugins` that stores the enabled plugins in a file.
    const PLUGINS: &str = r#"#!/bin/sh
here=$(dirname "$0")
verb=$1
[ "$verb" = list ] && exec cat "$here/enabled"
echo "$*" >>"$here/said"; shift 2
for name; do
  if [ "$verb" = enable ]; then echo "$name" >>"$here/enabled"; else sed -i "/^$name$/d" "$here/enabled"; fi
done
"#;

    #[test]
    fn plugins_are_added_or_replace_others() {
        let mut harness = ModuleHarness::new();
        harness.install_program("sbin/rabbitmq-plugins", PLUGINS);
        harness.write("sbin/enabled", "old\n");
        let args = |more: serde_json::Value| {
            merge_arguments(json!({"names": "new", "prefix": "/scratch"}), &more)
        };
        assert_eq!(
            harness
                .assert_converges(
                    &MODULE,
                    args(json!({"new_only": true, "broker_state": "offline"}))
                )
                .1
                .len(),
            1
        );
        assert_eq!(harness.read("sbin/enabled").as_deref(), Some("old\nnew\n"));
        harness.assert_converges(&MODULE, args(json!({})));
        assert_eq!(harness.read("sbin/enabled").as_deref(), Some("new\n"));
        assert_eq!(
            harness.read("sbin/said").as_deref(),
            Some("enable --offline new\ndisable --online old\n")
        );
    }
}

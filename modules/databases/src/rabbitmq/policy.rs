//! The `rabbitmq_policy` module: manages RabbitMQ policies.

use super::{Broker, Listing, Operation, State, converge_setting, string_property, with_tls_files};
use contract::module;
use host::Host;
use host::system::settings::Setting;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

choices! {
    pub enum Apply {
        All = "all", Exchanges = "exchanges", Queues = "queues", Classic = "classic_queues", Quorum = "quorum_queues", Streams = "streams",
    }
}

arguments_with_broker! {
    pub struct Args {
        /// The policy name.
        name: String,
        /// The virtual host that the policy applies to.
        vhost: String = "/".to_string(),
        /// A regular expression for the queue and exchange names that the policy applies to.
        pattern: Option<String>,
        /// The kind of object that the policy applies to.
        apply_to: Apply = Apply::All,
        /// The policy definition, e.g. `ha-mode: all`.
        tags: Option<Map>,
        /// The priority. If several policies match, the one with the highest priority applies.
        priority: String = "0".to_string(),
        /// Whether the policy should exist.
        state: State = State::Present,
        /// The CA certificates to trust if `login_protocol` is `https`.
        ca_cert: Option<PathBuf>,
        /// The client certificate for the management API.
        client_cert: Option<PathBuf>,
        /// The private key for `client_cert`.
        client_key: Option<PathBuf>,
    }
}

module! {
    name: "rabbitmq_policy", collection: "community.rabbitmq", aliases: [], effects: World,
    resources: |task| task.resources(Kind::RabbitmqPolicy, "{vhost=/} {name}"),
    doc: "Manages RabbitMQ policies, which configure all queues and exchanges whose names match a \
          pattern.",
    examples: [r#"{"name": "HA", "pattern": ".*", "tags": {"ha-mode": "all"}}"#, r#"{"name": "HA", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let api =
        with_tls_files(args.management_api(), [&args.ca_cert, &args.client_cert, &args.client_key]);
    let broker = &Broker::for_task(&args.node, api, host)?;
    let (name, vhost) = (args.name.as_str(), args.vhost.as_str());
    let observe = |host: &mut Host| {
        if host
            .planned_state("rabbitmq vhost", &format!("{} state", broker.resource_name(vhost)))
            .is_some()
        {
            return Ok(Value::Null);
        }
        let all = broker.list(Listing::Policies(vhost), host)?;
        Ok(all
            .iter()
            .find(|policy| string_property(policy, "name") == name)
            .map_or(Value::Null, policy_from_listing))
    };
    let (wanted, operation) = match (args.state, &args.pattern, &args.tags) {
        (State::Absent, ..) => (Value::Null, Operation::ClearPolicy { vhost, name }),
        (State::Present, Some(pattern), Some(tags)) => {
            let (definition, apply_to, priority) =
                (Value::from(tags.clone()), args.apply_to.word(), args.priority.as_str());
            let operation = Operation::SetPolicy {
                vhost,
                name,
                pattern,
                apply_to,
                priority,
                definition: definition.to_json(),
            };
            (policy_value(pattern, apply_to, priority, definition), operation)
        }
        _ => {
            return Err(ModuleError::failed(
                "state is present but all of the following are missing: pattern, tags",
            ));
        }
    };
    let setting = Setting {
        kind: "rabbitmq policy",
        name: &broker.resource_name(&format!("{vhost} {name}")),
        field: "policy",
    };
    converge_setting(broker, setting, &wanted, observe, operation, host)?;
    Ok(Outcome::new().with("name", name).with("state", args.state.word()))
}

/// Builds the map by which the wanted and the current policy are compared.
fn policy_value(pattern: &str, apply_to: &str, priority: &str, definition: Value) -> Value {
    let texts = [("pattern", pattern), ("apply_to", apply_to), ("priority", priority)];
    Value::map(
        texts
            .map(|(key, value)| (key, Value::str(value)))
            .into_iter()
            .chain([("tags", definition)]),
    )
}

/// Converts a policy as the broker lists it into the map that `policy_value` builds. The listed
/// definition may be a string that contains JSON.
fn policy_from_listing(item: &Value) -> Value {
    let definition = match item.get("definition") {
        Some(Value::Str(inner)) => serde_json::from_str(inner)
            .map_or_else(|_| Value::str(inner), |json| Value::from_json(&json)),
        other => other.cloned().unwrap_or_default(),
    };
    policy_value(
        &string_property(item, "pattern"),
        &string_property(item, "apply-to"),
        &string_property(item, "priority"),
        definition,
    )
}

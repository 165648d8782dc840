//! The `znode` module: manages ZooKeeper nodes.

use crate::arguments;
use contract::module;
use host::Host;
use host::clients::zookeeper::{Node, Session};
use host::processes::wait::PollSettings;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::withheld::withhold_old_value;
use protocol::{byte_text, choices};
use std::time::Duration;

choices! { pub enum Operation { Get = "get", Wait = "wait", List = "list" } }
choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Scheme { Digest = "digest", Sasl = "sasl" } }

arguments! {
    pub struct Args {
        /// The servers, as a comma-separated list of `host:port`.
        hosts: String,
        /// The node's path.
        name: String,
        /// The value to store in the node.
        value: Option<String>,
        /// A read-only operation: `get` the node, `wait` until it exists, or `list` its children.
        op: Option<Operation>,
        /// Whether the node should exist.
        state: Option<State>,
        /// The timeout for `wait` and for connecting, in seconds.
        timeout: u64 = 300,
        /// If true, `state: absent` also deletes all of the node's descendants.
        recursive: bool = false,
        /// The authentication scheme for `auth_credential`. Only `digest` is supported.
        auth_scheme: Scheme = Scheme::Digest,
        /// The credentials, as `user:password`.
        auth_credential: Option<String>,
        /// Must be false: TLS is not supported.
        use_tls: bool = false => Rejected,
    }
}

module! {
    name: "znode", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Znode, "{name}").only_if(task.get("op").is_none()),
    doc: "Manages ZooKeeper nodes using the native protocol, so the host needs no client. Missing \
          parent nodes are created.",
    examples: [
        r#"{"hosts": "127.0.0.1:2181", "name": "/app/mode", "value": "on", "state": "present"}"#,
        r#"{"hosts": "a:2181,b:2181", "name": "/app", "op": "list"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    match (args.op, args.state) {
        (None, None) => {
            return Err(ModuleError::failed("one of the following is required: op, state"));
        }
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed("parameters are mutually exclusive: op|state"));
        }
        _ => {}
    }
    if args.use_tls || args.auth_scheme == Scheme::Sasl {
        return Err(Failure::new("znode: TLS and SASL are not supported")
            .hint("use a server's plain port, and `digest`")
            .into());
    }
    let path = if args.name == "/" { "/" } else { args.name.trim_end_matches('/') };
    if !path.starts_with('/') || path.contains("//") {
        return Err(ModuleError::failed(format!(
            "znode: {:?} is not a node path: it must begin with /",
            args.name
        )));
    }
    if args.op.is_some() {
        host.declare_nothing();
    }
    let outcome = Outcome::new().with("znode", path).with("name", path);
    if let Some(planned_state) = host.planned_state("znode", path) {
        return converge_planned(args, path, &planned_state, host, outcome);
    }
    let login = args.auth_credential.as_deref().map(|credential| ("digest", credential));
    let mut session = host.open_zookeeper(
        &parse_servers(&args.hosts)?,
        login,
        Duration::from_secs(args.timeout),
    )?;
    match (args.op, args.state) {
        (Some(Operation::List), _) => {
            let children = session
                .children(path)?
                .ok_or_else(|| host.defer_failure(missing_node_error(path)))?;
            Ok(outcome.with("count", children.len()).with("children", children))
        }
        (Some(Operation::Get), _) => {
            let node =
                session.read(path)?.ok_or_else(|| host.defer_failure(missing_node_error(path)))?;
            Ok(with_node(outcome, &node))
        }
        (Some(Operation::Wait), _) => {
            wait_for_node(args, path, session, host).map(|node| with_node(outcome, &node))
        }
        (None, state) => {
            let node_state = session.read(path)?;
            let current = node_state.as_ref().map(|node| byte_text::decode_lossless(&node.data));
            converge_value(
                args,
                path,
                state == Some(State::Present),
                current,
                host,
                |wanted, exists| match (wanted, exists) {
                    (None, _) => session.remove(path, args.recursive),
                    (Some(value), false) => session.create(path, &byte_text::to_raw_bytes(value)),
                    (Some(value), true) => session.write(path, &byte_text::to_raw_bytes(value)),
                },
            )?;
            Ok(if state == Some(State::Present) {
                outcome.with("value", args.value.clone())
            } else {
                outcome
            })
        }
    }
}

/// Records and makes the change from the node's value `current` to what the task wants, if they
/// differ. `work` gets the new value (`None` to delete) and whether the node exists.
fn converge_value(
    args: &Args,
    path: &str,
    present: bool,
    current: Option<String>,
    host: &mut Host,
    work: impl FnOnce(Option<&str>, bool) -> Result<(), ModuleError>,
) -> Result<(), ModuleError> {
    let wanted =
        present.then(|| args.value.clone().or_else(|| current.clone()).unwrap_or_default());
    if current == wanted {
        return Ok(());
    }
    let action = match (&current, &wanted) {
        (None, _) => Action::Create,
        (_, None) => Action::Delete,
        _ => Action::Update,
    };
    let exists = current.is_some();
    let mut change = Change::new(action, Kind::Znode, path).field("value", current, wanted.clone());
    withhold_old_value(&mut change, "value");
    host.perform_change(change, wanted.clone().into(), |_| work(wanted.as_deref(), exists))
}

/// Handles the task without querying ZooKeeper, for a node that an earlier task of this plan
/// changes to `planned_state`.
fn converge_planned(
    args: &Args,
    path: &str,
    planned_state: &Value,
    host: &mut Host,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    let current = planned_state.as_str().map(str::to_string);
    match (args.op, args.state) {
        (Some(Operation::Get | Operation::Wait), _) if current.is_some() => {
            Ok(outcome.with("value", current).with_unknown("stat"))
        }
        (Some(_), _) => Err(ModuleError::Unknown(format!("what ZooKeeper has at {path}"))),
        (None, state) => {
            converge_value(
                args,
                path,
                state == Some(State::Present),
                current,
                host,
                |_, _| Ok(()),
            )?;
            Ok(outcome)
        }
    }
}

/// Polls once a second until the node exists, and returns it. Fails after `timeout`.
fn wait_for_node(
    args: &Args,
    path: &str,
    mut session: Session,
    host: &mut Host,
) -> Result<Node, ModuleError> {
    let (timeout, interval) = (Duration::from_secs(args.timeout), Duration::from_secs(1));
    let found = host.wait_until(
        PollSettings { delay: Duration::ZERO, timeout, interval },
        &format!("what ZooKeeper has at {path}"),
        |_| session.read(path),
    )?;
    found.ok_or_else(|| ModuleError::failed(format!("Node did not appear before timeout: {path}")))
}

fn missing_node_error(path: &str) -> Failure {
    Failure::new(format!("The requested node does not exist: {path}"))
}

/// Adds the node's `value` and `stat` to the return values.
fn with_node(outcome: Outcome, node: &Node) -> Outcome {
    let stat = Value::map(node.stat.iter().map(|(name, number)| (name, Value::Int(*number))));
    outcome.with("value", byte_text::decode_lossless(&node.data)).with("stat", stat)
}

fn parse_servers(hosts: &str) -> Result<Vec<(String, u16)>, ModuleError> {
    let all = hosts.split(',').map(str::trim).filter(|h| !h.is_empty()).map(|host| {
        match host.rsplit_once(':') {
            Some((name, port)) => {
                port.parse().ok().map(|port| (name.trim_matches(['[', ']']).to_string(), port))
            }
            None => Some((host.to_string(), 2181)),
        }
    });
    all.collect::<Option<Vec<_>>>().filter(|all| !all.is_empty()).ok_or_else(|| {
        ModuleError::failed(format!("znode: {hosts:?} is not a comma-separated list of host:port"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn names_of_servers() {
        assert_eq!(
            parse_servers("a:1, [::1]:2,c").unwrap(),
            [("a".into(), 1), ("::1".into(), 2), ("c".into(), 2181)]
        );
        assert!(parse_servers("").is_err() && parse_servers("a:b").is_err());
    }

    #[test]
    fn invalid_input() {
        let mut harness = ModuleHarness::new();
        for (args, output) in [
            (json!({"hosts": "a:1", "name": "/a"}), "one of the following is required"),
            (
                json!({"hosts": "a:1", "name": "/a", "op": "get", "state": "present"}),
                "mutually exclusive",
            ),
            (json!({"hosts": "a:1", "name": "a", "op": "get"}), "is not a node path"),
            (
                json!({"hosts": "a:1", "name": "/a", "op": "get", "use_tls": true}),
                "TLS and SASL are not supported",
            ),
            (
                json!({"hosts": "127.0.0.1:1", "name": "/a", "op": "get", "timeout": 0}),
                "no ZooKeeper server accepted a session: 127.0.0.1:1",
            ),
        ] {
            let failure = harness.expect_failure(&MODULE, args);
            assert!(failure.contains(output), "{failure}");
        }
        let plan = harness
            .run(false, &MODULE, json!({"hosts": "127.0.0.1:1", "name": "/a", "state": "present"}))
            .result;
        assert!(
            matches!(plan, Err(ModuleError::Unknown(_))),
            "the servers may be started by then: {plan:?}"
        );
    }
}

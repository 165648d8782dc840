//! The `openvswitch_bridge` module: manages Open vSwitch bridges.

use super::OvsClient;
use contract::{arguments, module};
use host::Host;
use host::processes::command::split_words;
use host::system::settings::Setting;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["bridge", "parent"];
        /// Name of the bridge.
        bridge: String,
        /// Whether the bridge should exist.
        state: State = State::Present,
        /// Parent bridge, to create a fake bridge for one VLAN. Requires `vlan`.
        parent: Option<String>,
        /// VLAN ID within the parent bridge, from 0 to 4095.
        vlan: Option<u64>,
        /// Behaviour while the controller is unreachable: `standalone` or `secure`.
        fail_mode: Option<String>,
        /// External IDs of the bridge. IDs that are not listed are removed. If omitted, the IDs are
        /// left unchanged.
        external_ids: Option<Map>,
        /// Additional value to set, as `TABLE RECORD COLUMN=VALUE`. This reports a change on every
        /// run.
        set: Option<String>,
        /// Timeout for `ovs-vsctl`, in seconds.
        timeout: u64 = 5,
        /// Socket of the Open vSwitch database, such as `unix:/path/to/socket`.
        database_socket: Option<String>,
    }
}

module! {
    name: "openvswitch_bridge", collection: "openvswitch.openvswitch", aliases: [], effects: World,
    resources: |task| task.resources(Kind::OpenvswitchBridge, "{bridge}"),
    doc: "Manages Open vSwitch bridges.",
    examples: [r#"{"bridge": "br-int", "fail_mode": "secure"}"#, r#"{"bridge": "br-int", "state": "absent"}"#],
}

const KIND: &str = Kind::OpenvswitchBridge.name();

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = args.bridge.as_str();
    let switch = OvsClient { timeout: args.timeout, socket: args.database_socket.as_deref() };
    let parent_args: Vec<String> = match (&args.parent, args.vlan) {
        (Some(parent), Some(vlan)) if vlan < 4096 => vec![parent.clone(), vlan.to_string()],
        (Some(_), None) => {
            return Err(ModuleError::failed("missing parameter(s) required by 'parent': vlan"));
        }
        (_, Some(vlan)) if vlan > 4095 => {
            return Err(ModuleError::failed(format!("vlan: {vlan} is not between 0 and 4095")));
        }
        _ => Vec::new(),
    };
    let exists = |host: &mut Host| match switch.query(host, &["br-exists", name])? {
        output if output.success() => Ok(Value::str("present")),
        output if output.code == 2 => Ok(Value::Null),
        output => {
            output.require_success("cannot check whether the bridge exists").map(|_| Value::Null)
        }
    };
    let setting = |field| Setting { kind: KIND, name, field };
    if args.state == State::Absent {
        host.converge_setting(setting("state"), &Value::Null, exists, |_| {
            vec![switch.command(["del-br", name])]
        })?;
        return Ok(Outcome::new());
    }
    let create_command =
        || switch.command(["add-br".to_string(), name.to_string()].into_iter().chain(parent_args));
    host.converge_setting(setting("state"), &Value::str("present"), exists, |_| {
        vec![create_command()]
    })?;
    // A plan cannot query a bridge that it has yet to create.
    let is_only_planned = host.planned_state(KIND, &format!("{name} state")).is_some();
    let query_bridge = |host: &mut Host, verb: &str| match is_only_planned {
        true => Ok(String::new()),
        false => switch.query_stdout(host, &[verb, name], "cannot inspect the bridge"),
    };
    if let Some(mode) = &args.fail_mode {
        let observe = |host: &mut Host| {
            query_bridge(host, "get-fail-mode")
                .map(|text| if text.is_empty() { Value::Null } else { text.into() })
        };
        let command = switch.command(["set-fail-mode", name, mode]);
        host.converge_setting(setting("fail_mode"), &Value::str(mode), observe, |_| vec![command])?;
    }
    if let Some(ids) = &args.external_ids {
        let wanted = Value::map(
            ids.iter().map(|(key, value)| (key.to_string(), Value::from(value.to_string()))),
        );
        let observe = |host: &mut Host| {
            let text = query_bridge(host, "br-get-external-id")?;
            Ok(Value::map(
                text.lines()
                    .filter_map(|line| line.split_once('='))
                    .map(|(key, value)| (key, Value::str(value))),
            ))
        };
        let build_commands = |before: &Value| {
            let removals = before
                .as_map()
                .into_iter()
                .flat_map(Map::keys)
                .filter(|key| !ids.contains_key(*key));
            let removals =
                removals.map(|key| switch.command(["br-set-external-id", name, &key.to_string()]));
            let set = ids.iter().map(|(key, value)| {
                switch.command(["br-set-external-id", name, &key.to_string(), &value.to_string()])
            });
            removals.chain(set).collect()
        };
        host.converge_setting(setting("external_ids"), &wanted, observe, build_commands)?;
    }
    if let Some(line) = &args.set {
        let set_args =
            split_words(line).map_err(|reason| ModuleError::failed(format!("set: {reason}")))?;
        let command = switch.command(["set".to_string()].into_iter().chain(set_args));
        host.record_change(Change::new(Action::Update, Kind::OpenvswitchBridge, name).field(
            "set",
            Value::Null,
            line.as_str(),
        ));
        host.run_unrecorded(&[command])?;
    }
    Ok(Outcome::new())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn nested_bridge_with_external_ids() {
        let mut harness = ModuleHarness::new();
        let switch = r#"#!/bin/sh
here=$(dirname "$0")
case "$*" in
  *br-exists*) [ -e "$here/made" ] || exit 2 ;;
  *br-get-external-id*) cat "$here/ids" 2>/dev/null; exit 0 ;;
  *) echo "$*" >>"$here/said"
    case "$*" in *add-br*) touch "$here/made"; echo old=1 >"$here/ids" ;; *br-set-external-id*) echo a=b >"$here/ids" ;; esac ;;
esac
"#;
        harness.install_program("ovs-vsctl", switch);
        let args = json!({"bridge": "in", "parent": "out", "vlan": 7, "external_ids": {"a": "b"}, "set": "bridge in stp_enable=true",
            "timeout": 9, "database_socket": "unix:/db"});
        harness.apply(&MODULE, args);
        let call_log = harness.read("said").unwrap();
        for (line, wanted) in call_log.lines().zip([
            "add-br in out 7",
            "br-set-external-id in old",
            "br-set-external-id in a b",
            "set bridge in stp_enable=true",
        ]) {
            assert!(
                line.ends_with(wanted) && line.contains("unix:/db") && line.contains('9'),
                "{line}"
            );
        }
        assert_eq!(call_log.lines().count(), 4);
        assert!(
            harness
                .expect_failure(&MODULE, json!({"bridge": "in", "parent": "out"}))
                .contains("vlan")
        );
    }
}

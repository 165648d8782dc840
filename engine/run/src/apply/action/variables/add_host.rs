//! `add_host` and `group_by`: add hosts and groups to the inventory for the rest of the run.

use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::inventory_state::InventoryAddition;
use inventory::Var;
use language::diagnostic::{Diagnostic, Result};
use plan::event::Changed;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// `add_host`: adds a host with its groups and variables.
pub(crate) fn add_host(ctx: &TaskContext<'_>, mut args: Map) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(ActionResult::unknown(format!("adds a host that depends on {cause}")));
    }
    let name = ["name", "hostname", "host"].iter().find_map(|n| args.shift_remove(*n));
    let Some(name) = name.map(|n| n.reveal().to_string()).filter(|n| !n.is_empty()) else {
        return Err(Box::new(
            Diagnostic::input("`add_host` needs the argument `name`").at(&ctx.task.action.place),
        ));
    };
    transport::validate_host_or_user_name(&name).map_err(|e| e.at(&ctx.task.action.place))?;
    // `group` is also kept as a host variable.
    let groups = ["groups", "groupname"]
        .iter()
        .find_map(|n| args.shift_remove(*n))
        .or_else(|| args.get("group").cloned());
    let groups = groups.map(|g| Vec::<String>::from_value(&g)).transpose();
    let groups = groups.map_err(|reason| {
        Diagnostic::input(format!("`groups` of `add_host` {reason}")).at(&ctx.task.action.place)
    })?;
    let groups = groups.unwrap_or_default();
    let (name, port) = split_port(&name);
    if let Some(port) = port {
        args.entry("ansible_ssh_port".into()).or_insert(Value::Int(port.into()));
    }
    let vars = args.iter().map(|(k, v)| (k.to_string(), Var::Data(v.clone()))).collect();
    let is_new = ctx
        .run
        .inventory
        .add(&ctx.run.fleet, InventoryAddition::Host(name.clone(), groups.clone(), vars));
    let mut added = Map::default();
    added.insert("host_name".into(), name.as_str().into());
    added.insert("groups".into(), groups.into());
    added.insert("host_vars".into(), args.into());
    let mut returns = Map::default();
    returns.insert("add_host".into(), added.into());
    Ok(ActionResult {
        changed: if is_new { Changed::Yes } else { Changed::No },
        ..ActionResult::ok(returns)
    })
}

/// Splits the port from a name such as `host:22` or `[::1]:22`. The last segment of a bare IPv6
/// address is not a port.
fn split_port(text: &str) -> (String, Option<u16>) {
    let split =
        text.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse::<u16>().ok()?)));
    match split {
        Some((name, port)) if !name.contains(':') => (name.to_string(), Some(port)),
        Some((name, port)) => match name.strip_prefix('[').and_then(|n| n.strip_suffix(']')) {
            Some(address) => (address.to_string(), Some(port)),
            None => (text.to_string(), None),
        },
        None => (text.to_string(), None),
    }
}

/// `group_by`: adds the host to a group.
pub(crate) fn group_by(ctx: &TaskContext<'_>, args: &Map) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        return Ok(ActionResult::unknown(format!("groups by a key that depends on {cause}")));
    }
    let Some(key) = args.get("key") else {
        return Err(Box::new(
            Diagnostic::input("`group_by` needs the argument `key`").at(&ctx.task.action.place),
        ));
    };
    let sanitize = |name: String| name.replace(' ', "-");
    let group = sanitize(key.reveal().to_string());
    let parents = args
        .get("parents")
        .map(|p| Vec::<String>::from_value(p).unwrap_or_default())
        .unwrap_or_else(|| vec!["all".into()]);
    let parents: Vec<String> = parents.into_iter().map(sanitize).collect();
    let is_new = ctx.run.inventory.add(
        &ctx.run.fleet,
        InventoryAddition::Group(ctx.host.to_string(), group.clone(), parents.clone()),
    );
    let mut returns = Map::default();
    returns.insert("add_group".into(), group.into());
    returns.insert("parent_groups".into(), parents.into());
    Ok(ActionResult {
        changed: if is_new { Changed::Yes } else { Changed::No },
        ..ActionResult::ok(returns)
    })
}

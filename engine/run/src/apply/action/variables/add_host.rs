//! `add_host` and `group_by`: add hosts and groups to the inventory for the rest of the run.

use crate::apply::context::TaskContext;
use crate::apply::module::arguments::render_known_arguments;
use crate::apply::module::subject::unrendered_argument;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::inventory_state::{InventoryAddition, PossibleMember};
use crate::vars::HostScope;
use inventory::Var;
use language::diagnostic::{Diagnostic, Result};
use plan::event::Changed;
use protocol::arguments::FromValue;
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, Value};

/// `add_host`: adds a host with its groups and variables.
pub(crate) fn add_host(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        record_possible_host(ctx, scope, args.clone(), cause);
        return Ok(ActionResult::unknown(
            ctx.wait_for_unknown("adds a host that depends on", cause),
        ));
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
pub(crate) fn group_by(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        record_possible_group(ctx, scope, args, cause);
        return Ok(ActionResult::unknown(
            ctx.wait_for_unknown("groups by a key that depends on", cause),
        ));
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
    let is_new = ctx.run.inventory.group_by(
        &ctx.run.fleet,
        (ctx.task_info.id, &ctx.batch.instance.batch),
        ctx.host,
        (group.clone(), parents.clone()),
    );
    let mut returns = Map::default();
    returns.insert("add_group".into(), group.into());
    returns.insert("parent_groups".into(), parents.into());
    Ok(ActionResult {
        changed: if is_new { Changed::Yes } else { Changed::No },
        ..ActionResult::ok(returns)
    })
}

/// Records the possible effect of an `add_host` or `group_by` that may not run.
pub(crate) fn record_if_conditional(ctx: &TaskContext<'_>, scope: &HostScope, module: &str) {
    let cause = || format!("whether `{}` runs", ctx.task_info.name);
    match module {
        "add_host" => {
            record_possible_host(ctx, scope, render_known_arguments(ctx, scope), &cause())
        }
        "group_by" => {
            record_possible_group(ctx, scope, &render_known_arguments(ctx, scope), &cause())
        }
        _ => {}
    }
}

fn record_possible_host(ctx: &TaskContext<'_>, scope: &HostScope, mut args: Map, cause: &str) {
    let groups = ["groups", "groupname", "group"].map(|name| group_names(ctx, scope, &args, name));
    let name = ["name", "hostname", "host"]
        .into_iter()
        .find_map(|name| Some((name, args.shift_remove(name)?)));
    let name = name.map_or_else(
        || Text::gap(Gap::Unknown),
        |(name, value)| known_text(ctx, scope, name, &value),
    );
    let host = if name.has_gaps() {
        // The plan cannot tell which machine this is, so it must not connect to any.
        for variable in ["ansible_connection", "ansible_host"] {
            args.insert(variable.into(), Value::unknown(cause));
        }
        let without_port = name.split(':').into_iter().next().filter(Text::has_gaps);
        without_port.unwrap_or_else(|| Text::gap(Gap::Unknown))
    } else if transport::validate_host_or_user_name(name.literal_prefix()).is_ok() {
        let (host, port) = split_port(name.literal_prefix());
        if let Some(port) = port {
            args.entry("ansible_ssh_port".into()).or_insert(Value::Int(port.into()));
        }
        Text::literal(host)
    } else {
        // The task fails if it runs.
        return;
    };
    args.retain(|name, _| !matches!(name.as_str(), Some("groups" | "groupname")));
    let vars = args.iter().map(|(k, v)| (k.to_string(), Var::Data(v.clone()))).collect();
    record_possible(
        ctx,
        PossibleMember { host, groups: groups.concat(), vars, cause: cause.into() },
    );
}

fn record_possible_group(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map, cause: &str) {
    let groups = ["key", "parents"].map(|name| group_names(ctx, scope, args, name)).concat();
    let (host, vars) = (Text::literal(ctx.host), inventory::Vars::default());
    record_possible(ctx, PossibleMember { host, groups, vars, cause: cause.into() });
}

fn record_possible(ctx: &TaskContext<'_>, member: PossibleMember) {
    if ctx.run.mode.is_plan() {
        ctx.run.inventory.add_possible(&ctx.run.fleet, member);
    }
}

/// Returns the group names in an argument, with gaps for their unknown parts.
fn group_names(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map, name: &str) -> Vec<Text> {
    let Some(value) = args.get(name) else { return Vec::new() };
    let names = match value.as_list() {
        Some(names) => names.iter().map(whole_text).collect(),
        None => vec![known_text(ctx, scope, name, value)],
    };
    let names = names.iter().flat_map(|names| names.split(','));
    names.map(|name| name.trim().map_literals(|text| text.replace(' ', "-"))).collect()
}

/// Returns the value of the argument `name`, with gaps for its unknown parts.
fn known_text(ctx: &TaskContext<'_>, scope: &HostScope, name: &str, value: &Value) -> Text {
    unrendered_argument(ctx, name)
        .filter(|_| value.first_unknown().is_some() && !scope.hidden)
        .and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()))
        .unwrap_or_else(|| whole_text(value))
}

fn whole_text(value: &Value) -> Text {
    match value.first_unknown() {
        Some(_) => Text::gap(Gap::Unknown),
        None => Text::literal(value.reveal().to_string()),
    }
}

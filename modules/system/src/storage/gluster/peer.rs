//! The `gluster_peer` module: manages the members of a GlusterFS trusted pool.

use super::{element_texts, gluster, query, read_names_from_disk, run_mutating};
use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["nodes"];
        /// Whether the nodes should be in the pool.
        state: State = State::Present,
        /// Hostnames or addresses of the nodes. The host that runs the task is skipped.
        nodes: Vec<String>,
        /// Detach nodes even if they hold bricks. This is dangerous: their data becomes
        /// unavailable.
        force: bool = false,
    }
}

module! {
    name: "gluster_peer", collection: "gluster.gluster", aliases: [], effects: World,
    resources: |task| task.resources(Kind::GlusterPeer, "{nodes}"),
    doc: "Manages the members of a GlusterFS trusted pool. Run it on one host of the pool, with \
          `run_once`.",
    examples: [r#"{"nodes": ["store-1", "store-2"]}"#, r#"{"nodes": ["store-2"], "state": "absent", "force": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let peers: Vec<String> = match query(&gluster(["--xml", "peer", "status"]), host) {
        Ok(output) => {
            element_texts(&output.require_success("gluster peer status")?.stdout_text(), "hostname")
                .into_iter()
                .map(str::to_string)
                .collect()
        }
        Err(ModuleError::Unknown(_)) => read_names_from_disk("peers", host)?,
        Err(failed) => return Err(failed),
    };
    let local_names = local_names_and_addresses(host)?;
    let present = args.state == State::Present;
    for node in &args.nodes {
        let planned = host.planned_state("gluster peer", node);
        let is_member = match planned {
            Some(planned) => planned.truthy(),
            None => peers.contains(node) || resolves_to_any(node, &peers, host)?,
        };
        if is_member == present
            || local_names.contains(node)
            || present && resolves_to_any(node, &local_names, host)?
        {
            continue;
        }
        let state = |on: bool| if on { Value::str("in the pool") } else { Value::Null };
        let change = Change::new(
            if present { Action::Create } else { Action::Delete },
            Kind::GlusterPeer,
            node.as_str(),
        );
        host.perform_change(
            change.field("state", state(!present), state(present)),
            Value::Bool(present),
            |host| {
                if !present {
                    let arguments = ["peer", "detach", node.as_str(), "force"];
                    return run_mutating(if args.force { &arguments } else { &arguments[..3] }, host);
                }
                run_mutating(&["peer", "probe", node], host).map_err(|error| match error {
                    ModuleError::Failed(failure) => Failure::hint(
                        *failure,
                        "is glusterd running on that node, and can all hosts resolve each other's names?",
                    )
                    .into(),
                    unknown => unknown,
                })
            },
        )?;
    }
    Ok(Outcome::new())
}

/// Returns this host's names and addresses.
fn local_names_and_addresses(host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let mut names = vec!["localhost".to_string(), "127.0.0.1".to_string(), "::1".to_string()];
    for argv in [&["hostname"][..], &["hostname", "-f"], &["hostname", "-I"]] {
        if let Ok(output) = host.query(&Command::new(argv.iter().copied())) {
            names.extend(output.stdout_text().split_whitespace().map(str::to_string));
        }
    }
    Ok(names)
}

/// Returns true if `node` resolves to an address of one of `hosts`. A pool may list its founding
/// peer under a different name than the task uses.
fn resolves_to_any(node: &str, hosts: &[String], host: &mut Host) -> Result<bool, ModuleError> {
    if hosts.is_empty() {
        return Ok(false);
    }
    // Also read `/etc/hosts`: in a plan, it may have entries that the resolver cannot see yet.
    let hosts_file = String::from_utf8_lossy(
        &host.files().read(Path::new("/etc/hosts")).ok().flatten().unwrap_or_default(),
    )
    .into_owned();
    let hosts_file_addresses = |names: &[String]| {
        let lines = hosts_file.lines().map(|line| {
            line.split('#').next().unwrap_or_default().split_whitespace().collect::<Vec<_>>()
        });
        let matching_lines = lines
            .filter(|words| words.iter().skip(1).any(|word| names.iter().any(|name| name == word)));
        matching_lines
            .filter_map(|words| words.first().map(ToString::to_string))
            .collect::<Vec<_>>()
    };
    let mut addresses = |names: &[String]| -> Result<Vec<String>, ModuleError> {
        let mut argv = vec!["getent".to_string(), "ahosts".to_string()];
        argv.extend(names.iter().cloned());
        let output = host.query(&Command::new(argv))?.stdout_text();
        let resolved =
            output.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_string);
        Ok(resolved.chain(hosts_file_addresses(names)).collect())
    };
    let node_addresses = addresses(&[node.to_string()])?;
    let host_addresses = addresses(hosts)?;
    Ok(node_addresses
        .iter()
        .any(|address| host_addresses.contains(address) || hosts.contains(address)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_as_gluster_writes_them() {
        let text = "<?xml version=\"1.0\"?>\n<cliOutput><opRet>0</opRet><peerStatus><peer><uuid>6a</uuid><hostname>m-1</hostname>\
            <hostnames><hostname>m-1</hostname></hostnames><connected>1</connected></peer><peer><hostname>m-2</hostname></peer></peerStatus></cliOutput>";
        assert_eq!(element_texts(text, "hostname"), ["m-1", "m-1", "m-2"]);
    }
}

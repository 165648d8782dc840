//! The `virt_pool` module: manages libvirt storage pools.

use super::{DesiredState, ObjectKind, elements, gather_all_facts, info_field};
use crate::arguments;
use contract::module;
use formats::xml::tree::Tree;
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! {
    pub enum State { Active = "active", Inactive = "inactive", Present = "present", Absent = "absent" | "undefined", Deleted = "deleted" }
}
choices! {
    pub enum Verb {
        Define = "define", Build = "build", Create = "create", Start = "start", Stop = "stop", Destroy = "destroy", Delete = "delete",
        Undefine = "undefine", GetXml = "get_xml", List = "list_pools", Facts = "facts", Info = "info", Status = "status",
        Refresh = "refresh",
    }
}
choices! {
    pub enum Mode {
        New = "new", Repair = "repair", Resize = "resize", NoOverwrite = "no_overwrite", Overwrite = "overwrite", Normal = "normal",
        Zeroed = "zeroed",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the pool.
        name ["pool"]: Option<String>,
        /// Whether the pool should be defined (`present`, `absent`) or running (`active`,
        /// `inactive`). `deleted` also destroys the underlying storage.
        state: Option<State>,
        /// Action or query to run, instead of `state`.
        command: Option<Verb>,
        /// Start the pool when the host boots.
        autostart: Option<bool>,
        /// libvirt connection URI.
        uri: String = "qemu:///system".to_string(),
        /// Pool XML.
        xml: Option<String>,
        /// How `command: build` treats existing data: `new`, `no_overwrite`, or `overwrite`, which
        /// destroys it. `virsh` does not support the other modes.
        mode: Option<Mode>,
    }
}

module! {
    name: "virt_pool", collection: "community.libvirt", aliases: [], effects: World,
    tells_facts: true,
    traits: [client_programs = &["virsh"], fact_variables = &["ansible_libvirt_pools"]],
    resources: |task| {
        let states = ["absent", "undefined", "deleted"];
        task.resources(Kind::LibvirtPool, "{name}")
            .removed_if(task.is("state", &states) || task.is("command", &["undefine"]))
    },
    doc: "Manages libvirt storage pools with `virsh`. An existing pool is not redefined.",
    examples: [
        r#"{"name": "vms", "state": "present", "xml": "<pool type='dir'><name>vms</name><target><path>/srv/vms</path></target></pool>"}"#,
        r#"{"name": "vms", "state": "active", "autostart": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let object_kind =
        ObjectKind { uri: &args.uri, prefix: "pool", kind: "libvirt pool", noun: "storage pool" };
    let name = || {
        args.name
            .as_deref()
            .ok_or_else(|| ModuleError::failed("state change requires a specified name"))
    };
    let xml = args.xml.as_deref();
    let mut returns = Map::default();
    match (args.state, args.command) {
        (Some(State::Deleted), _) => {
            object_kind.undefine(host, name()?, Some(object_kind.command("delete", [name()?])))?
        }
        (Some(state), _) => {
            let desired_state = match state {
                State::Active => DesiredState::Active,
                State::Inactive => DesiredState::Inactive,
                State::Present => DesiredState::Present,
                State::Absent | State::Deleted => DesiredState::Absent,
            };
            returns = object_kind.converge(host, name()?, desired_state, xml)?;
        }
        (None, Some(verb)) => returns = run_command(&object_kind, host, verb, args)?,
        (None, None) if args.autostart.is_none() => {
            return Err(ModuleError::failed("expected state or command parameter to be specified"));
        }
        (None, None) => object_kind.require_defined(host, name()?)?,
    }
    if let Some(wanted) =
        args.autostart.filter(|_| !matches!(args.state, Some(State::Absent | State::Deleted)))
    {
        object_kind.set_autostart(host, name()?, wanted)?;
    }
    Ok(Outcome { returns, ..Outcome::new() })
}

/// Carries out the module's `command` and returns its return values.
fn run_command(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    verb: Verb,
    args: &Args,
) -> Result<Map, ModuleError> {
    let name = || {
        args.name.as_deref().ok_or_else(|| {
            ModuleError::failed(format!("{} requires 1 argument: name", verb.word()))
        })
    };
    if !matches!(verb, Verb::List | Verb::Info | Verb::Facts | Verb::Define) {
        object_kind.require_defined(host, name()?)?;
    }
    let result = match verb {
        Verb::List => Value::from(object_kind.list_names(host)?),
        Verb::Info | Verb::Facts => {
            let found = gather_all_facts(object_kind, host, |host, name, info, tree| {
                pool_facts(object_kind, host, name, info, tree)
            })?;
            let facts = Value::map([("ansible_libvirt_pools", found.clone())]);
            let (key, value) =
                if verb == Verb::Facts { ("ansible_facts", facts) } else { ("pools", found) };
            return Ok([(Value::str(key), value)].into_iter().collect());
        }
        Verb::Define => {
            return object_kind.converge(host, name()?, DesiredState::Present, args.xml.as_deref());
        }
        Verb::Build => {
            build(object_kind, host, args, name()?)?;
            Value::Int(0)
        }
        Verb::Delete => {
            host.run_and_record(&object_kind.command("delete", [name()?]))?
                .map(|o| o.require_success("cannot delete the pool"))
                .transpose()?;
            Value::Int(0)
        }
        Verb::Refresh => {
            // A refresh only rescans the volumes, so it is not a change.
            host.run_unrecorded(&[object_kind.command("refresh", [name()?])])?;
            Value::Int(0)
        }
        Verb::Undefine => {
            object_kind.undefine(host, name()?, None)?;
            Value::Int(0)
        }
        Verb::Create | Verb::Start | Verb::Stop | Verb::Destroy => {
            object_kind.set_active(host, name()?, matches!(verb, Verb::Create | Verb::Start))?;
            Value::Int(0)
        }
        Verb::GetXml => Value::from(object_kind.dump_xml(host, name()?)?),
        Verb::Status => {
            let info = object_kind.info(host, name()?)?;
            Value::str(if info_field(&info, "State") == Some("running") {
                "active"
            } else {
                "inactive"
            })
        }
    };
    Ok([(Value::str(verb.word()), result)].into_iter().collect())
}

/// Runs `virsh pool-build`, which creates the pool's underlying directory, file system or volume
/// group.
fn build(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    args: &Args,
    name: &str,
) -> Result<(), ModuleError> {
    let option = match args.mode {
        None | Some(Mode::New) => None,
        Some(Mode::NoOverwrite) => Some("--no-overwrite"),
        Some(Mode::Overwrite) => Some("--overwrite"),
        Some(other) => {
            return Err(ModuleError::failed(format!(
                "`virsh` cannot build a pool in the mode `{}`",
                other.word()
            )));
        }
    };
    let command = object_kind.command("build", std::iter::once(name).chain(option));
    host.run_and_record(&command)?
        .map(|output| output.require_success("cannot build the pool"))
        .transpose()
        .map(drop)
}

/// Returns a pool's own facts: status, type, path, sizes and volumes.
fn pool_facts(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
    info: &[(String, String)],
    tree: &Tree,
) -> Result<Map, ModuleError> {
    let text = |element: &str| {
        elements(tree, element)
            .first()
            .map(|id| Value::from(tree.string_value(*id).trim().to_string()))
    };
    let state = info_field(info, "State").unwrap_or("inactive");
    let volumes = if state == "running" { volumes(object_kind, host, name)? } else { Vec::new() };
    let facts = [
        ("status", Some(Value::str(state))),
        (
            "type",
            tree.attributes(tree.root())
                .iter()
                .find(|(key, _)| key.local == "type")
                .map(|(_, kind)| Value::str(kind)),
        ),
        ("path", text("path")),
        ("size_total", text("capacity")),
        ("size_used", text("allocation")),
        ("size_available", text("available")),
        ("volume_count", Some(Value::Int(volumes.len() as i64))),
        ("volumes", Some(Value::from(volumes))),
    ];
    Ok(facts.into_iter().filter_map(|(key, value)| Some((Value::str(key), value?))).collect())
}

/// Returns the names of the volumes in an active pool.
fn volumes(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    pool: &str,
) -> Result<Vec<String>, ModuleError> {
    let text = host
        .query(&object_kind.virsh("vol-list", [pool]))?
        .require_success("cannot list the volumes")?
        .stdout_text();
    Ok(text.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_string).collect())
}

//! The `virt` module: manages libvirt virtual machines.

use super::{ObjectKind, elements, info_field, is_autostart};
use crate::arguments;
use contract::module;
use formats::xml::tree::{Name, NodeId, ParseOptions, Tree};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

const KIND: &str = Kind::VirtualMachine.name();

choices! { pub enum State { Destroyed = "destroyed", Paused = "paused", Running = "running", Shutdown = "shutdown" } }
choices! {
    pub enum Verb {
        Create = "create", Define = "define", Destroy = "destroy", FreeMemory = "freemem", GetXml = "get_xml",
        GetInterfaces = "get_interfaces", Info = "info", List = "list_vms", NodeInfo = "nodeinfo", Pause = "pause", Shutdown = "shutdown",
        Start = "start", Status = "status", Stop = "stop", Undefine = "undefine", Unpause = "unpause", Uuid = "uuid", VirtType = "virttype",
    }
}
choices! {
    pub enum Flag {
        ManagedSave = "managed_save", Snapshots = "snapshots_metadata", Nvram = "nvram", KeepNvram = "keep_nvram",
        Checkpoints = "checkpoints_metadata", Volumes = "delete_volumes",
    }
}
choices! { pub enum Mutation { Uuid = "ADD_UUID", Mac = "ADD_MAC_ADDRESSES", FuzzyMac = "ADD_MAC_ADDRESSES_FUZZY" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the virtual machine.
        name ["guest"]: Option<String>,
        /// Desired power state. `shutdown` asks the guest to shut down, which can take a while;
        /// `destroyed` powers it off immediately.
        state: Option<State>,
        /// Action or query to run, instead of `state`.
        command: Option<Verb>,
        /// Start the virtual machine when the host boots.
        autostart: Option<bool>,
        /// libvirt connection URI.
        uri: String = "qemu:///system".to_string(),
        /// Domain XML, for `command: define`.
        xml: Option<String>,
        /// What else `command: undefine` removes. `delete_volumes` destroys the machine's disks.
        flags: Vec<Flag> = Vec::new(),
        /// Make `command: undefine` remove everything that belongs to the machine except its
        /// volumes.
        force: Option<bool>,
        /// What a new definition inherits from the existing machine. Only `ADD_UUID` is supported.
        mutate_flags: Vec<Mutation> = vec![Mutation::Uuid],
    }
}

module! {
    name: "virt", collection: "community.libvirt", aliases: [], effects: World,
    traits: [client_programs = &["virsh"]],
    resources: |task| {
        let from_xml = task.text("xml").and_then(|xml| domain_name(&parse_xml(xml).ok()?));
        let machine = task
            .resources(Kind::VirtualMachine, "{name}")
            .or(task.computed(from_xml.map(|name| ResourceId::new(Kind::VirtualMachine, name))));
        match task.text("command") {
            Some("define") => machine,
            Some("undefine") => machine.removed_if(true),
            _ => machine.updated(),
        }
    },
    doc: "Manages libvirt virtual machines with `virsh`. `command: define` redefines an existing \
          machine if the XML has settings that its current definition lacks. libvirt normalises \
          definitions, so a plan may show a change that turns out to have no effect.",
    examples: [r#"{"name": "alpha", "state": "running", "autostart": true}"#, r#"{"command": "list_vms"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let object_kind =
        ObjectKind { uri: &args.uri, prefix: "", kind: KIND, noun: "virtual machine" };
    let name = || {
        args.name
            .as_deref()
            .ok_or_else(|| ModuleError::failed("state change requires a guest specified"))
    };
    let mut outcome = Outcome::new();
    match (args.command, args.state) {
        (Some(verb), _) => outcome.returns = run_command(&object_kind, host, verb, args)?,
        (None, Some(state)) => set_power_state(&object_kind, host, name()?, state)?,
        (None, None) if args.autostart.is_none() => {
            return Err(ModuleError::failed("expected state or command parameter to be specified"));
        }
        (None, None) => object_kind.require_defined(host, name()?)?,
    }
    if let Some(wanted) =
        args.autostart.filter(|_| matches!(args.command, None | Some(Verb::Define)))
    {
        let name = args
            .name
            .clone()
            .or_else(|| args.xml.as_deref().and_then(|xml| domain_name(&parse_xml(xml).ok()?)));
        object_kind.set_autostart(
            host,
            name.as_deref().map_or_else(missing_name_error, Ok)?,
            wanted,
        )?;
    }
    Ok(outcome)
}

/// Fails with the error that `autostart` needs a machine's name.
fn missing_name_error<'a>() -> Result<&'a str, ModuleError> {
    Err(ModuleError::failed("autostart requires a guest specified"))
}

fn parse_xml(xml: &str) -> Result<Tree, ModuleError> {
    Tree::parse(xml, ParseOptions { no_blanks: true, ..ParseOptions::default() })
        .map_err(|why| ModuleError::failed(format!("cannot parse the XML: {why}")))
}

/// Returns the machine's name from its XML definition.
fn domain_name(tree: &Tree) -> Option<String> {
    child(tree, tree.root(), "name").map(|id| tree.string_value(id).trim().to_string())
}

fn child(tree: &Tree, id: NodeId, name: &str) -> Option<NodeId> {
    tree.nodes[id]
        .children
        .iter()
        .copied()
        .find(|child| tree.name(*child).is_some_and(|found| found.local == name))
}

/// Returns the machine's current or planned state, such as `running`, `paused` or `shutdown`. Fails
/// if it is not defined.
fn power_state(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
) -> Result<String, ModuleError> {
    if let Some(planned) = host.planned_state(KIND, &format!("{name} state")) {
        return Ok(planned.to_string());
    }
    object_kind.require_defined(host, name)?;
    if host.planned_state(KIND, &format!("{name} definition")).is_some() {
        return Ok("shutdown".into());
    }
    let text = object_kind
        .query_virsh(host, "domstate", &[name])?
        .require_success(&format!("cannot inspect {name}"))?
        .stdout_text();
    Ok(match text.trim() {
        "shut off" => "shutdown".into(),
        "idle" | "in shutdown" => "running".into(),
        other => other.to_string(),
    })
}

/// Starts, resumes, pauses, shuts down or destroys the machine, unless it is already in the wanted
/// state.
fn set_power_state(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
    wanted: State,
) -> Result<(), ModuleError> {
    let current_state = power_state(object_kind, host, name)?;
    let is_off = current_state == "shutdown" || current_state == "crashed";
    let (verb, new_state) = match wanted {
        State::Running if current_state == "running" => return Ok(()),
        State::Running if current_state == "paused" => ("resume", "running"),
        State::Running => ("start", "running"),
        State::Paused if current_state == "paused" => return Ok(()),
        State::Paused => ("suspend", "paused"),
        State::Shutdown | State::Destroyed if is_off => return Ok(()),
        State::Shutdown => ("shutdown", "shutdown"),
        State::Destroyed => ("destroy", "shutdown"),
    };
    let change = Change::new(Action::Update, Kind::VirtualMachine, name).field(
        "state",
        current_state,
        new_state,
    );
    host.record_change(change);
    host.set_planned_state(KIND, &format!("{name} state"), Value::str(new_state));
    host.run_unrecorded(&[object_kind.command(verb, [name])])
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
            ModuleError::failed(format!("{} requires 1 argument: guest", verb.word()))
        })
    };
    let result = match verb {
        Verb::Define => return define(object_kind, host, args),
        Verb::List => {
            let mut names = object_kind.list_names(host)?;
            if let Some(wanted) = args.state {
                let wanted_state =
                    if wanted == State::Destroyed { "shutdown" } else { wanted.word() };
                let mut kept = Vec::new();
                for name in names {
                    kept.extend(
                        (power_state(object_kind, host, &name)? == wanted_state).then_some(name),
                    );
                }
                names = kept;
            }
            Value::from(names)
        }
        Verb::Info => {
            let names = args
                .name
                .as_ref()
                .map_or_else(|| object_kind.list_names(host), |name| Ok(vec![name.clone()]))?;
            return names
                .into_iter()
                .map(|name| Ok((Value::str(&name), domain_info(object_kind, host, &name)?)))
                .collect();
        }
        Verb::FreeMemory => {
            let text = object_kind
                .query_virsh(host, "freecell", &[])?
                .require_success("cannot query free memory")?
                .stdout_text();
            Value::Int(
                text.split_whitespace().find_map(|word| word.parse::<i64>().ok()).unwrap_or(0)
                    * 1024,
            )
        }
        Verb::NodeInfo => return node_info(object_kind, host),
        Verb::VirtType => {
            let text = object_kind
                .query_virsh(host, "version", &[])?
                .require_success("cannot query the version")?
                .stdout_text();
            let line = text
                .lines()
                .find_map(|line| line.strip_prefix("Running hypervisor: "))
                .unwrap_or_default();
            Value::str(line.split(' ').next().unwrap_or_default())
        }
        Verb::Status => Value::from(power_state(object_kind, host, name()?)?),
        Verb::GetXml => {
            object_kind.require_defined(host, name()?)?;
            Value::from(object_kind.dump_xml(host, name()?)?)
        }
        Verb::GetInterfaces => {
            object_kind.require_defined(host, name()?)?;
            return Ok([(
                Value::str("network_interfaces"),
                interfaces(&parse_xml(&object_kind.dump_xml(host, name()?)?)?),
            )]
            .into_iter()
            .collect());
        }
        Verb::Uuid => {
            object_kind.require_defined(host, name()?)?;
            info_field(&object_kind.info(host, name()?)?, "UUID").map_or(Value::Null, Value::str)
        }
        Verb::Undefine => {
            undefine(object_kind, host, name()?, args)?;
            return Ok([(Value::str("command"), Value::Int(0))].into_iter().collect());
        }
        Verb::Create | Verb::Start | Verb::Unpause => {
            set_power_state(object_kind, host, name()?, State::Running)?;
            Value::Int(0)
        }
        Verb::Pause => {
            set_power_state(object_kind, host, name()?, State::Paused)?;
            Value::Int(0)
        }
        Verb::Shutdown | Verb::Stop => {
            set_power_state(object_kind, host, name()?, State::Shutdown)?;
            Value::Int(0)
        }
        Verb::Destroy => {
            set_power_state(object_kind, host, name()?, State::Destroyed)?;
            Value::Int(0)
        }
    };
    Ok([(Value::str(verb.word()), result)].into_iter().collect())
}

/// Returns one machine's entry for `command: info`: its state, memory, CPUs and autostart setting.
fn domain_info(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
) -> Result<Value, ModuleError> {
    let (state, dominfo) = (power_state(object_kind, host, name)?, object_kind.info(host, name)?);
    let text = object_kind
        .query_virsh(host, "domstats", &[name])?
        .require_success(&format!("cannot inspect {name}"))?
        .stdout_text();
    let stat = |key: &str| {
        text.lines()
            .find_map(|line| line.trim().strip_prefix(key)?.strip_prefix('='))
            .unwrap_or("0")
            .to_string()
    };
    Ok(Value::map([
        ("state", Value::from(state)),
        ("maxMem", Value::from(stat("balloon.maximum"))),
        ("memory", Value::from(stat("balloon.current"))),
        ("nrVirtCpu", Value::Int(stat("vcpu.current").parse().unwrap_or(0))),
        ("cpuTime", Value::from(stat("cpu.time"))),
        ("autostart", Value::Int(i64::from(is_autostart(&dominfo)))),
    ]))
}

/// Returns the hypervisor host's CPU and memory details from `virsh nodeinfo`.
fn node_info(object_kind: &ObjectKind<'_>, host: &mut Host) -> Result<Map, ModuleError> {
    let text = object_kind
        .query_virsh(host, "nodeinfo", &[])?
        .require_success("cannot query the host's hardware")?
        .stdout_text();
    let line = |name: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
            .unwrap_or_default()
            .trim()
            .to_string()
    };
    let number = |name: &str| line(name).split(' ').next().unwrap_or_default().to_string();
    let memory = number("Memory size").parse::<u64>().unwrap_or(0) / 1024;
    let facts = [
        ("cpumodel", line("CPU model")),
        ("phymemory", memory.to_string()),
        ("cpus", number("CPU(s)")),
        ("cpumhz", number("CPU frequency")),
        ("numanodes", number("NUMA cell(s)")),
        ("sockets", number("CPU socket(s)")),
        ("cpucores", number("Core(s) per socket")),
        ("cputhreads", number("Thread(s) per core")),
    ];
    Ok(facts.into_iter().map(|(name, text)| (Value::str(name), Value::from(text))).collect())
}

/// Returns the network interfaces in a machine's XML, keyed by target device or else MAC address.
fn interfaces(tree: &Tree) -> Value {
    let child_attribute = |id: NodeId, element: &str, key: &str| {
        child(tree, id, element).and_then(|id| super::attribute(tree, id, key)).map(str::to_string)
    };
    let all = elements(tree, "interface").into_iter().map(|id| {
        let kind = super::attribute(tree, id, "type").unwrap_or_default();
        let network = child_attribute(id, "source", kind)
            .or_else(|| child_attribute(id, "source", "network"))
            .or_else(|| child_attribute(id, "source", "bridge"));
        let (mac, model) =
            (child_attribute(id, "mac", "address"), child_attribute(id, "model", "type"));
        let described = Value::map([
            ("mac", mac.clone().into()),
            ("type", Value::str(kind)),
            ("source", network.into()),
            ("model", model.into()),
        ]);
        (child_attribute(id, "target", "dev").or(mac).unwrap_or_default(), described)
    });
    Value::map(all)
}

fn undefine(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    name: &str,
    args: &Args,
) -> Result<(), ModuleError> {
    object_kind.require_defined(host, name)?;
    let all = [Flag::ManagedSave, Flag::Snapshots, Flag::Checkpoints, Flag::Nvram];
    let flags: &[Flag] = if args.force == Some(true) { &all } else { &args.flags };
    let options = flags.iter().map(|flag| match flag {
        Flag::ManagedSave => "--managed-save",
        Flag::Snapshots => "--snapshots-metadata",
        Flag::Checkpoints => "--checkpoints-metadata",
        Flag::Nvram => "--nvram",
        Flag::KeepNvram => "--keep-nvram",
        Flag::Volumes => "--remove-all-storage",
    });
    let command = object_kind.command("undefine", std::iter::once(name).chain(options));
    host.record_change(Change::new(Action::Delete, Kind::VirtualMachine, name).field(
        "definition",
        "defined",
        Value::Null,
    ));
    host.set_planned_state(KIND, &format!("{name} definition"), Value::Null);
    host.run_unrecorded(&[command])
}

/// Defines the machine from `xml`, or redefines it unless its definition already contains all of
/// that. Returns `created` or `change_reason`, or nothing if unchanged.
fn define(object_kind: &ObjectKind<'_>, host: &mut Host, args: &Args) -> Result<Map, ModuleError> {
    let Some(xml) = &args.xml else {
        return Err(ModuleError::failed("define requires xml argument"));
    };
    if args.mutate_flags.iter().any(|flag| *flag != Mutation::Uuid) {
        return Err(Failure::new("mutate_flags: only ADD_UUID is supported")
            .hint("set the MAC addresses of the interfaces in the XML")
            .into());
    }
    let mut tree = parse_xml(xml)?;
    let name = domain_name(&tree)
        .ok_or_else(|| ModuleError::failed("missing required element 'name' in the XML"))?;
    if args.name.as_ref().is_some_and(|given| *given != name) {
        return Err(ModuleError::failed("given 'name' parameter does not match name in XML"));
    }
    let command = |xml: String| Command {
        stdin: Some(xml.into_bytes()),
        ..object_kind.command("define", ["/dev/stdin"])
    };
    if !object_kind.is_defined(host, &name)? {
        object_kind.define(host, &name, Some(xml))?;
        return Ok([(Value::str("created"), Value::from(name))].into_iter().collect());
    }
    if host.planned_state(KIND, &format!("{name} definition")).is_some() {
        return Ok(Map::default());
    }
    let dump_inactive_xml = |host: &mut Host| {
        object_kind
            .query_virsh(host, "dumpxml", &["--inactive", &name])?
            .require_success("cannot read the definition")
            .map(|o| o.stdout_text())
    };
    let before = dump_inactive_xml(host)?;
    let existing = parse_xml(&before)?;
    if xml_contains(&existing, existing.root(), &tree, tree.root()) {
        return Ok(Map::default());
    }
    if args.mutate_flags.contains(&Mutation::Uuid) && child(&tree, tree.root(), "uuid").is_none() {
        let id =
            tree.add_element(Name { prefix: String::new(), local: "uuid".into(), space: None });
        tree.set_text(
            id,
            &child(&existing, existing.root(), "uuid")
                .map(|id| existing.string_value(id))
                .unwrap_or_default(),
        );
        tree.insert(tree.root(), 0, id);
    }
    host.record_change(Change::new(Action::Update, Kind::VirtualMachine, name.as_str()).field(
        "definition",
        Value::str(&before),
        Value::str(xml),
    ));
    host.set_planned_state(KIND, &format!("{name} definition"), Value::str("defined"));
    host.run_unrecorded(&[command(tree.to_xml(false))])?;
    if host.is_unchanged_by_plan(KIND, &format!("{name} definition"))
        && dump_inactive_xml(host)? == before
    {
        host.discard_last_change();
        return Ok(Map::default());
    }
    Ok([(Value::str("change_reason"), Value::str("domain definition changed"))]
        .into_iter()
        .collect())
}

/// Returns true if the element `existing_id` of `existing` has, recursively, all attributes, text
/// and children of the element `id` of `wanted`. Memory sizes are compared in bytes.
fn xml_contains(existing: &Tree, existing_id: NodeId, wanted: &Tree, id: NodeId) -> bool {
    let bytes = |tree: &Tree, id: NodeId| {
        let unit = match super::attribute(tree, id, "unit").unwrap_or("KiB") {
            "b" | "bytes" => 1,
            "KB" => 1000,
            "MB" => 1_000_000,
            "GB" => 1_000_000_000,
            "M" | "MiB" => 1 << 20,
            "G" | "GiB" => 1 << 30,
            _ => 1 << 10,
        };
        tree.string_value(id).trim().parse::<u64>().ok().map(|number| number * unit)
    };
    let name = |tree: &Tree, id: NodeId| tree.name(id).map(|name| name.local.clone());
    let is_size = |id: NodeId| {
        matches!(name(wanted, id).as_deref(), Some("memory" | "currentMemory" | "maxMemory"))
    };
    if is_size(id) {
        return bytes(existing, existing_id) == bytes(wanted, id);
    }
    let attribute_matches = |(key, value): &(Name, String)| {
        super::attribute(existing, existing_id, &key.local) == Some(value)
    };
    let wanted_children: Vec<NodeId> = wanted.nodes[id]
        .children
        .iter()
        .copied()
        .filter(|child| wanted.name(*child).is_some())
        .collect();
    if !wanted.attributes(id).iter().all(attribute_matches)
        || wanted_children.is_empty()
            && existing.string_value(existing_id).trim() != wanted.string_value(id).trim()
    {
        return false;
    }
    wanted_children.into_iter().all(|child| {
        let is_match = |other: &NodeId| {
            name(existing, *other) == name(wanted, child)
                && xml_contains(existing, *other, wanted, child)
        };
        existing.nodes[existing_id].children.iter().any(is_match)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_may_contain_extra_elements() {
        let there = parse_xml("<domain type='kvm'><name>a</name><uuid>1</uuid><memory unit='KiB'>65536</memory><devices><disk type='file'><target dev='vda' bus='virtio'/></disk><input type='mouse'/></devices></domain>").unwrap();
        for (xml, fits) in [
            (
                "<domain type='kvm'><name>a</name><memory unit='MiB'>64</memory><devices><disk type='file'><target dev='vda'/></disk></devices></domain>",
                true,
            ),
            ("<domain type='kvm'><name>a</name><memory unit='MiB'>96</memory></domain>", false),
            (
                "<domain type='kvm'><name>a</name><devices><disk type='file'><target dev='vdb'/></disk></devices></domain>",
                false,
            ),
        ] {
            let wanted = parse_xml(xml).unwrap();
            assert_eq!(xml_contains(&there, there.root(), &wanted, wanted.root()), fits, "{xml}");
        }
    }
}

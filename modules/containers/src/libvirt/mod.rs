//! Shared code for managing libvirt virtual machines, networks and storage pools with `virsh`.

pub mod domain;
pub mod network;
pub mod pool;

use formats::xml::tree::{NodeId, ParseOptions, Tree};
use host::overlay::creators::HostObject;
use host::system::settings::Setting;
use host::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};

/// One kind of libvirt object on one connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ObjectKind<'a> {
    /// The connection URI, such as `qemu:///system`.
    pub(crate) uri: &'a str,
    /// The prefix of the `virsh` commands: `net`, `pool`, or empty for virtual machines.
    pub(crate) prefix: &'static str,
    /// The resource kind that changes report.
    pub(crate) kind: &'static str,
    /// The noun used in messages.
    pub(crate) noun: &'static str,
}

/// The desired state of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DesiredState {
    Active,
    Inactive,
    Present,
    Absent,
}

impl ObjectKind<'_> {
    /// Builds a `virsh` command for this kind of object, prefixing the verb: `start` becomes
    /// `net-start` for networks.
    pub(crate) fn command<'w>(
        &self,
        verb: &str,
        arguments: impl IntoIterator<Item = &'w str>,
    ) -> Command {
        match (self.prefix, verb) {
            ("", "info") => self.virsh("dominfo", arguments),
            ("", verb) => self.virsh(verb, arguments),
            (prefix, verb) => self.virsh(&format!("{prefix}-{verb}"), arguments),
        }
    }

    /// Builds a `virsh` command with the verb as given, in the C locale.
    pub(crate) fn virsh<'w>(
        &self,
        verb: &str,
        arguments: impl IntoIterator<Item = &'w str>,
    ) -> Command {
        let argv = ["virsh", "-q", "-c", self.uri, verb]
            .map(str::to_string)
            .into_iter()
            .chain(arguments.into_iter().map(str::to_string));
        Command { environment: vec![("LC_ALL".into(), "C".into())], ..Command::new(argv) }
    }

    /// Runs a read-only `virsh` command for this kind of object, in plans too. The caller checks
    /// its exit code.
    pub(crate) fn query_virsh(
        &self,
        host: &mut Host,
        verb: &str,
        arguments: &[&str],
    ) -> Result<Output, ModuleError> {
        if !host.has_program("virsh") {
            return Err(host.missing_program_error(
                "virsh",
                "install the package `libvirt-clients` or `libvirt-client`",
            ));
        }
        host.query(&self.command(verb, arguments.iter().copied()))
    }

    pub(crate) fn list_names(&self, host: &mut Host) -> Result<Vec<String>, ModuleError> {
        let output = self
            .query_virsh(host, "list", &["--all", "--name"])?
            .require_success(&format!("cannot list {}s", self.noun))?;
        Ok(output
            .stdout_text()
            .lines()
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .map(str::to_string)
            .collect())
    }

    /// Returns the `Name: value` lines that `virsh` prints about an object, as pairs; none if it is
    /// not defined.
    pub(crate) fn info(
        &self,
        host: &mut Host,
        name: &str,
    ) -> Result<Vec<(String, String)>, ModuleError> {
        if !self.list_names(host)?.iter().any(|known| known == name) {
            return Ok(Vec::new());
        }
        let options: &[&str] = if self.prefix == "pool" { &["--bytes", name] } else { &[name] };
        let text = self
            .query_virsh(host, "info", options)?
            .require_success(&format!("cannot inspect the {} {name}", self.noun))?
            .stdout_text();
        Ok(text
            .lines()
            .filter_map(|line| line.split_once(':'))
            .map(|(key, value)| (key.trim().into(), value.trim().into()))
            .collect())
    }

    fn setting<'n>(&self, name: &'n str, field: &'n str) -> Setting<'n> {
        Setting { kind: self.kind, name, field }
    }

    /// Returns true if the object is defined or the plan defines it.
    pub(crate) fn is_defined(&self, host: &mut Host, name: &str) -> Result<bool, ModuleError> {
        host.read_setting(self.setting(name, "definition"), |host| {
            self.definition_state(host, name)
        })
        .map(|value| value != Value::Null)
    }

    /// Returns the string `defined` if libvirt has the object, otherwise null.
    fn definition_state(&self, host: &mut Host, name: &str) -> Result<Value, ModuleError> {
        Ok(if self.list_names(host)?.iter().any(|known| known == name) {
            Value::str("defined")
        } else {
            Value::Null
        })
    }

    /// Fails if the object is not defined.
    pub(crate) fn require_defined(&self, host: &mut Host, name: &str) -> Result<(), ModuleError> {
        if self.is_defined(host, name)? {
            return Ok(());
        }
        Err(match host.pending_creator(HostObject::Other) {
            Some(why) => ModuleError::Unknown(format!("the {} {name} ({why})", self.noun)),
            None => Failure::new(format!("{} {name} not found", self.noun))
                .hint("`state: present` with `xml` defines it")
                .into(),
        })
    }

    /// Returns the object's XML from `virsh dumpxml`. Fails with `ModuleError::Unknown` if only
    /// this plan defines it.
    pub(crate) fn dump_xml(&self, host: &mut Host, name: &str) -> Result<String, ModuleError> {
        let output = self.query_virsh(host, "dumpxml", &[name])?;
        if !output.success()
            && host.planned_state(self.kind, &format!("{name} definition")).is_some()
        {
            return Err(ModuleError::Unknown(format!(
                "the {} {name}, which this plan has yet to define",
                self.noun
            )));
        }
        Ok(output.require_success(&format!("cannot read the definition of {name}"))?.stdout_text())
    }

    /// Defines the object from its XML if it is missing. Returns true if it was missing.
    pub(crate) fn define(
        &self,
        host: &mut Host,
        name: &str,
        xml: Option<&str>,
    ) -> Result<bool, ModuleError> {
        if self.is_defined(host, name)? {
            return Ok(false);
        }
        let Some(xml) = xml else {
            return Err(ModuleError::failed(format!(
                "{} '{name}' not present, but xml not specified",
                self.noun
            )));
        };
        let tree = Tree::parse(xml, ParseOptions::default())
            .map_err(|why| ModuleError::failed(format!("cannot parse the XML of {name}: {why}")))?;
        let xml_name =
            elements(&tree, "name").first().map(|id| tree.string_value(*id).trim().to_string());
        if xml_name.as_deref().is_some_and(|xml_name| xml_name != name) {
            return Err(ModuleError::failed(format!(
                "the XML defines `{}`, not `{name}`",
                xml_name.unwrap_or_default()
            )));
        }
        let command = Command {
            stdin: Some(xml.as_bytes().to_vec()),
            ..self.command("define", ["/dev/stdin"])
        };
        let observe = |host: &mut Host| self.definition_state(host, name);
        host.converge_setting(
            self.setting(name, "definition"),
            &Value::str("defined"),
            observe,
            |_| vec![command],
        )?;
        Ok(true)
    }

    /// Starts the object if `active`, otherwise stops it. Does nothing if it is already in that
    /// state.
    pub(crate) fn set_active(
        &self,
        host: &mut Host,
        name: &str,
        active: bool,
    ) -> Result<(), ModuleError> {
        let state_value = |active: bool| Value::str(if active { "active" } else { "inactive" });
        let observe = |host: &mut Host| Ok(state_value(is_active(&self.info(host, name)?)));
        let commands =
            |_: &Value| vec![self.command(if active { "start" } else { "destroy" }, [name])];
        host.converge_setting(self.setting(name, "state"), &state_value(active), observe, commands)
            .map(drop)
    }

    /// Enables or disables the object's autostart.
    pub(crate) fn set_autostart(
        &self,
        host: &mut Host,
        name: &str,
        wanted: bool,
    ) -> Result<(), ModuleError> {
        let observe = |host: &mut Host| Ok(Value::Bool(is_autostart(&self.info(host, name)?)));
        let arguments = [name, "--disable"];
        let commands = |_: &Value| {
            vec![self.command("autostart", arguments[..if wanted { 1 } else { 2 }].iter().copied())]
        };
        host.converge_setting(
            self.setting(name, "autostart"),
            &Value::Bool(wanted),
            observe,
            commands,
        )
        .map(drop)
    }

    /// Stops and undefines the object. The command `cleanup` runs between those two steps.
    pub(crate) fn undefine(
        &self,
        host: &mut Host,
        name: &str,
        cleanup: Option<Command>,
    ) -> Result<(), ModuleError> {
        if !self.is_defined(host, name)? {
            return Ok(());
        }
        self.set_active(host, name, false)?;
        let observe = |host: &mut Host| self.definition_state(host, name);
        let steps = cleanup.into_iter().chain([self.command("undefine", [name])]).collect();
        host.converge_setting(self.setting(name, "definition"), &Value::Null, observe, |_| steps)
            .map(drop)
    }

    /// Brings the object to `desired_state`. Returns the return values: `created` if it was newly
    /// defined.
    pub(crate) fn converge(
        &self,
        host: &mut Host,
        name: &str,
        desired_state: DesiredState,
        xml: Option<&str>,
    ) -> Result<Map, ModuleError> {
        let mut returns = Map::default();
        match desired_state {
            DesiredState::Active | DesiredState::Inactive => {
                self.require_defined(host, name)?;
                self.set_active(host, name, desired_state == DesiredState::Active)?;
            }
            DesiredState::Absent => self.undefine(host, name, None)?,
            DesiredState::Present => {
                if self.define(host, name, xml)? {
                    returns.insert(Value::str("created"), Value::str(name));
                }
            }
        }
        Ok(returns)
    }
}

pub(crate) fn info_field<'i>(info: &'i [(String, String)], name: &str) -> Option<&'i str> {
    info.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// Returns true if `virsh` reports autostart as on: `yes`, or `enable` for machines.
pub(crate) fn is_autostart(info: &[(String, String)]) -> bool {
    info_field(info, "Autostart").is_some_and(|text| text == "yes" || text == "enable")
}

fn is_active(info: &[(String, String)]) -> bool {
    info_field(info, "Active").is_some_and(|text| text == "yes")
        || info_field(info, "State").is_some_and(|text| text == "running")
}

/// Returns the document's elements with this name, in order.
pub(crate) fn elements(tree: &Tree, name: &str) -> Vec<NodeId> {
    (0..tree.nodes.len())
        .filter(|id| tree.name(*id).is_some_and(|found| found.local == name))
        .collect()
}

pub(crate) fn attribute<'t>(tree: &'t Tree, id: NodeId, name: &str) -> Option<&'t str> {
    tree.attributes(id)
        .iter()
        .find(|(known, _)| known.local == name)
        .map(|(_, value)| value.as_str())
}

/// Returns the facts of every object of this kind, by name: the common ones plus those that
/// `describe` adds.
pub(crate) fn gather_all_facts(
    object_kind: &ObjectKind<'_>,
    host: &mut Host,
    describe: impl Fn(&mut Host, &str, &[(String, String)], &Tree) -> Result<Map, ModuleError>,
) -> Result<Value, ModuleError> {
    let mut found = Map::default();
    for name in object_kind.list_names(host)? {
        let info = object_kind.info(host, &name)?;
        let text = object_kind.dump_xml(host, &name)?;
        let tree = Tree::parse(&text, ParseOptions::default()).map_err(ModuleError::failed)?;
        let mut map: Map =
            [("autostart", "Autostart"), ("persistent", "Persistent"), ("uuid", "UUID")]
                .map(|(fact, key)| {
                    (Value::str(fact), Value::str(info_field(&info, key).unwrap_or("unknown")))
                })
                .into_iter()
                .collect();
        map.insert(
            Value::str("state"),
            Value::str(if is_active(&info) { "active" } else { "inactive" }),
        );
        map.extend(describe(host, &name, &info, &tree)?);
        found.insert(Value::from(name), map.into());
    }
    Ok(found.into())
}

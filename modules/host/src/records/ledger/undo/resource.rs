//! The resources that an undo can restore, and their form in `changes.jsonl`.

use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use serde::{Deserialize, Serialize, Serializer};
use std::path::Path;

/// A resource, and the means by which an undo restores it.
///
/// A path has the links in its parent directories resolved. A crontab without a name is that of the
/// agent's user. The rules of iptables are one resource, since their order matters, and are named
/// after the program.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize)]
#[serde(from = "StoredResource")]
pub(super) struct Resource {
    pub(super) id: ResourceId,
    /// `None` if the kind's mechanism needs no further details.
    pub(super) control: Option<Control>,
}

/// What controls a resource whose kind alone does not determine that.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Control {
    Service(ServiceManager),
    /// The firewall in which the `firewall` module has opened or closed ports.
    Firewall {
        backend: String,
        zone: Option<String>,
    },
    /// The commands that query, set and clear a setting that is on or off.
    Flag {
        field: String,
        commands: [Vec<String>; 3],
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ServiceManager {
    System,
    User,
    InitScripts,
}

impl Resource {
    pub(super) fn new(kind: Kind, name: impl Into<String>) -> Resource {
        Resource { id: ResourceId::new(kind, name), control: None }
    }

    pub(super) fn of_path(resolved: &Path) -> Resource {
        Resource { id: ResourceId::of_path(resolved), control: None }
    }

    pub(super) fn service(manager: ServiceManager, name: String) -> Resource {
        let kind = if manager == ServiceManager::InitScripts { Kind::Service } else { Kind::Unit };
        Resource { id: ResourceId::new(kind, name), control: Some(Control::Service(manager)) }
    }

    pub(super) fn port(name: String, backend: String, zone: Option<String>) -> Resource {
        let control = Some(Control::Firewall { backend, zone });
        Resource { id: ResourceId::new(Kind::Port, name), control }
    }

    pub(super) fn flag(id: ResourceId, field: String, commands: [Vec<String>; 3]) -> Resource {
        Resource { id, control: Some(Control::Flag { field, commands }) }
    }

    /// Returns the rules that ufw has loaded from its files.
    pub(super) fn ufw() -> Resource {
        Resource::new(Kind::Ufw, "ufw")
    }

    /// Returns the kind, unless the resource has a [`Control`], which then takes precedence.
    pub(super) fn kind(&self) -> Option<Kind> {
        self.control.is_none().then(|| self.id.kind())
    }

    /// Returns the name of a resource of this kind; `None` for any other resource.
    pub(super) fn name_of(&self, kind: Kind) -> Option<&str> {
        (self.kind() == Some(kind)).then_some(&self.id.name)
    }

    /// Returns the manager and name of a service; `None` for any other resource.
    pub(super) fn as_service(&self) -> Option<(ServiceManager, &str)> {
        let Some(Control::Service(manager)) = self.control else { return None };
        Some((manager, &self.id.name))
    }

    /// Returns the user of a crontab; `None` for the agent's user.
    pub(super) fn crontab_user(&self) -> Option<String> {
        Some(self.id.name.clone()).filter(|user| !user.is_empty())
    }

    /// Returns the resource's name in messages.
    pub(super) fn label(&self) -> String {
        let name = &self.id.name;
        match self.kind() {
            Some(Kind::File) => protocol::byte_text::escape_for_display(name),
            Some(Kind::Crontab) if name.is_empty() => Kind::Crontab.name().to_owned(),
            Some(Kind::IptablesRule) => format!("{name} rules"),
            None if self.as_service().is_some() => format!("service {name}"),
            _ => self.id.label(),
        }
    }
}

/// A resource as it is written.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredResource {
    Path(String),
    User(String),
    Group(String),
    Crontab(Option<String>),
    Parameter(String),
    Mount(String),
    Package(String),
    Service(ServiceManager, String),
    Iptables(String),
    Ufw,
    Port { name: String, backend: String, zone: Option<String> },
    Flag { kind: String, name: String, field: String, commands: [Vec<String>; 3] },
}

impl From<StoredResource> for Resource {
    fn from(stored: StoredResource) -> Resource {
        match stored {
            StoredResource::Path(path) => Resource::new(Kind::File, path),
            StoredResource::User(name) => Resource::new(Kind::User, name),
            StoredResource::Group(name) => Resource::new(Kind::Group, name),
            StoredResource::Crontab(user) => Resource::new(Kind::Crontab, user.unwrap_or_default()),
            StoredResource::Parameter(name) => Resource::new(Kind::Parameter, name),
            StoredResource::Mount(path) => Resource::new(Kind::Mount, path),
            StoredResource::Package(name) => Resource::new(Kind::Package, name),
            StoredResource::Service(manager, name) => Resource::service(manager, name),
            StoredResource::Iptables(program) => Resource::new(Kind::IptablesRule, program),
            StoredResource::Ufw => Resource::ufw(),
            StoredResource::Port { name, backend, zone } => Resource::port(name, backend, zone),
            StoredResource::Flag { kind, name, field, commands } => {
                Resource::flag(ResourceId::named(&kind, name), field, commands)
            }
        }
    }
}

impl Serialize for Resource {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (kind, name) = (self.id.kind_name(), self.id.name.clone());
        let stored = match (self.control.clone(), self.id.kind()) {
            (Some(Control::Service(manager)), _) => StoredResource::Service(manager, name),
            (Some(Control::Firewall { backend, zone }), _) => {
                StoredResource::Port { name, backend, zone }
            }
            (Some(Control::Flag { field, commands }), _) => {
                StoredResource::Flag { kind: kind.to_owned(), name, field, commands }
            }
            (None, Kind::File) => StoredResource::Path(name),
            (None, Kind::User) => StoredResource::User(name),
            (None, Kind::Group) => StoredResource::Group(name),
            (None, Kind::Crontab) => StoredResource::Crontab(self.crontab_user()),
            (None, Kind::Parameter) => StoredResource::Parameter(name),
            (None, Kind::Mount) => StoredResource::Mount(name),
            (None, Kind::Package) => StoredResource::Package(name),
            (None, Kind::IptablesRule) => StoredResource::Iptables(name),
            (None, Kind::Ufw) => StoredResource::Ufw,
            (None, _) => {
                return Err(serde::ser::Error::custom(format!("undo data cannot hold a {kind}")));
            }
        };
        stored.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::Resource;

    #[test]
    fn every_stored_resource_keeps_its_form_and_its_label() {
        for (stored, label) in [
            (r#"{"path":"/srv/a"}"#, "/srv/a"),
            (r#"{"user":"ann"}"#, "user ann"),
            (r#"{"group":"staff"}"#, "group staff"),
            (r#"{"crontab":"ann"}"#, "crontab ann"),
            (r#"{"crontab":null}"#, "crontab"),
            (r#"{"parameter":"vm.swappiness"}"#, "parameter vm.swappiness"),
            (r#"{"mount":"/srv"}"#, "mount /srv"),
            (r#"{"package":"git"}"#, "package git"),
            (r#"{"service":["system","a.service"]}"#, "service a.service"),
            (r#"{"service":["user","a.service"]}"#, "service a.service"),
            (r#"{"service":["init_scripts","a"]}"#, "service a"),
            (r#"{"iptables":"ip6tables"}"#, "ip6tables rules"),
            (r#""ufw""#, "firewall ufw"),
            (r#"{"port":{"name":"80/tcp","backend":"firewalld","zone":"dmz"}}"#, "port 80/tcp"),
            (
                r#"{"flag":{"kind":"firewalld","name":"ssh","field":"runtime","commands":[["a"],["b"],["c"]]}}"#,
                "firewalld ssh",
            ),
        ] {
            let resource: Resource = serde_json::from_str(stored).unwrap();
            assert_eq!(serde_json::to_string(&resource).unwrap(), stored);
            assert_eq!(resource.label(), label);
        }
    }
}

//! The identity of a resource.

pub mod naming;

use super::kind::Kind;
use crate::change::Change;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Identifies a resource, or a part of one, by the kind and name that a plan shows.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ResourceId {
    /// The name of the kind, which is kept because [`Kind::Other`] has none.
    kind: String,
    /// The resource's name, such as a path.
    pub name: String,
    /// The part of the resource that is meant, if not all of it.
    pub part: Option<Part>,
    /// The inventory name of the machine that has the resource. `None` means the host that the
    /// task runs for, or in an agent, its own machine.
    pub machine: Option<String>,
}

/// A part of a resource, such as one SSH key in a file.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Part {
    /// What sort of part it is, such as `line` or `SSH key`.
    pub noun: String,
    /// Which one it is.
    pub name: String,
}

impl ResourceId {
    /// Identifies a whole resource of a built-in kind.
    pub fn new(kind: Kind, name: impl Into<String>) -> ResourceId {
        ResourceId::named(kind.name(), name)
    }

    /// Identifies a whole resource by the name of its kind, which need not be built in.
    pub fn named(kind: &str, name: impl Into<String>) -> ResourceId {
        ResourceId { kind: kind.to_owned(), name: name.into(), part: None, machine: None }
    }

    /// Identifies the resource that a change affects.
    pub fn of_change(change: &Change) -> ResourceId {
        ResourceId::named(&change.kind, &*change.name)
    }

    /// Places the resource on a machine.
    #[must_use]
    pub fn on(self, machine: Option<&str>) -> ResourceId {
        ResourceId { machine: machine.map(str::to_owned), ..self }
    }

    /// Returns the resource's kind.
    pub fn kind(&self) -> Kind {
        Kind::of(&self.kind)
    }

    /// Returns the name of the kind, as a plan shows it.
    pub fn kind_name(&self) -> &str {
        &self.kind
    }

    /// Returns `KIND NAME`, the form that rules match.
    pub fn label(&self) -> String {
        format!("{} {}", self.kind, self.name)
    }

    /// Reads `KIND NAME`, as users write it and as some stored formats have it. The kind is the
    /// longest built-in one that fits, or else the first word.
    pub fn from_label(label: &str) -> ResourceId {
        let mut splits = label.match_indices(' ').map(|(at, _)| (&label[..at], &label[at + 1..]));
        let built_in = splits.clone().rfind(|(kind, _)| Kind::of(kind) != Kind::Other);
        let (kind, name) = built_in.or_else(|| splits.next()).unwrap_or((label, ""));
        ResourceId::named(kind, name)
    }
}

/// Describes the resource in one line: `SSH key ann in file /root/keys (on gateway)`.
impl fmt::Display for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Part { noun, name }) = &self.part {
            write!(f, "{noun} {} in ", name.lines().next().unwrap_or_default())?;
        }
        f.write_str(&self.kind)?;
        if let Some(name) = self.name.lines().next() {
            write!(f, " {}", name.trim_end())?;
        }
        self.machine.iter().try_for_each(|machine| write!(f, " (on {machine})"))
    }
}

/// Serialises a resource as its [label](ResourceId::label), for `#[serde(with)]`.
pub mod as_label {
    use super::ResourceId;
    use serde::{Deserialize, Deserializer, Serializer};

    /// Writes the label.
    pub fn serialize<S: Serializer>(id: &ResourceId, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&id.label())
    }

    /// Reads a label.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ResourceId, D::Error> {
        String::deserialize(deserializer).map(|label| ResourceId::from_label(&label))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_split_after_the_longest_kind() {
        for (label, kind, name) in [
            ("file /srv/a b", "file", "/srv/a b"),
            ("file system /dev/sdb", "file system", "/dev/sdb"),
            ("database schema shop sales", "database schema", "shop sales"),
            ("Deployment shop/web", "Deployment", "shop/web"),
        ] {
            let id = ResourceId::from_label(label);
            assert_eq!((id.kind_name(), id.name.as_str()), (kind, name));
            assert_eq!(id.label(), label);
        }
    }

    #[test]
    fn descriptions_name_the_part_and_the_machine() {
        let mut id = ResourceId::new(Kind::File, "/root/keys").on(Some("gateway"));
        id.part = Some(Part { noun: "SSH key".into(), name: "ann".into() });
        assert_eq!(id.to_string(), "SSH key ann in file /root/keys (on gateway)");
        assert_eq!(ResourceId::new(Kind::PackageLists, "").to_string(), "package lists");
    }
}

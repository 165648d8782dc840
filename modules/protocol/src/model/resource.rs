//! The identity of a resource.

pub mod naming;

use crate::byte_text::{decode_lossless, to_raw_bytes};
use crate::change::Change;
use crate::kind::{Kind, NamedKind};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::ffi::OsString;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

/// Identifies a resource, or a part of one, by the kind and name that a plan shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceId {
    kind: NamedKind,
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
    /// How the part is found in its file. Only the module that has run knows that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<FilePartKind>,
}

/// How a part is recognised.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FilePartKind {
    /// The given number of consecutive lines, by their text.
    Lines(usize),
    /// A block, by its first marker line. The value is the digest of the last one.
    Block(String),
    /// A line of `authorized_keys`, by the key's data.
    SshKey,
    /// A cron job and the comment above it, by the job's name.
    CronJob,
    /// `name=value` lines, by `[section]name`.
    Setting,
    /// A line of a sysctl file, by the parameter's dotted name.
    KernelParameter,
    /// A line of an htpasswd file, by the user's name.
    Password,
    /// An INI section, by its name.
    Section,
    /// A key of a TOML file, by its dotted path.
    TomlKey,
    /// A key of a JSON file, by its dotted path.
    JsonKey,
}

impl Part {
    /// Describes a part by the words that a plan shows.
    pub fn new(noun: &str, name: impl Into<String>) -> Part {
        Part { noun: noun.to_owned(), name: name.into(), kind: None }
    }

    /// Identifies a part by the key that `kind` recognises it by.
    pub fn located(kind: FilePartKind, key: String) -> Part {
        let noun = match kind {
            FilePartKind::Lines(_) => "line",
            FilePartKind::Block(_) => "block",
            FilePartKind::SshKey => "SSH key",
            FilePartKind::CronJob => "cron job",
            FilePartKind::Setting | FilePartKind::KernelParameter => "setting",
            FilePartKind::Password => "password",
            FilePartKind::Section => "section",
            FilePartKind::TomlKey | FilePartKind::JsonKey => "key",
        };
        Part { kind: Some(kind), ..Part::new(noun, key) }
    }
}

impl ResourceId {
    /// Identifies a whole resource of a built-in kind.
    pub fn new(kind: Kind, name: impl Into<String>) -> ResourceId {
        ResourceId::of_kind(kind, kind.name(), name)
    }

    /// Identifies a whole resource by the name of its kind, which need not be built in.
    pub fn named(kind: &str, name: impl Into<String>) -> ResourceId {
        ResourceId::of_kind(Kind::of(kind), kind, name)
    }

    /// Identifies a whole resource of a kind that plans show as `kind_name`.
    pub fn of_kind(kind: Kind, kind_name: &str, name: impl Into<String>) -> ResourceId {
        let kind = NamedKind::new(kind, kind_name);
        ResourceId { kind, name: name.into(), part: None, machine: None }
    }

    /// Identifies the resource that a change affects.
    pub fn of_change(change: &Change) -> ResourceId {
        ResourceId::of_kind(change.resource_kind(), &change.kind, &*change.name)
    }

    /// Identifies whatever is at a path, which need not be UTF-8. The kind is always
    /// [`Kind::File`], so that the identity stays the same if a directory or link takes its place.
    pub fn of_path(path: &Path) -> ResourceId {
        ResourceId::new(Kind::File, decode_lossless(path.as_os_str().as_encoded_bytes()))
    }

    /// Identifies a part of this resource.
    #[must_use]
    pub fn with_part(self, part: Part) -> ResourceId {
        ResourceId { part: Some(part), ..self }
    }

    /// Returns the resource that contains this part; `None` if this is a whole resource.
    pub fn container(&self) -> Option<ResourceId> {
        self.part.is_some().then(|| ResourceId { part: None, ..self.clone() })
    }

    /// Returns the container of a part, and any other resource unchanged.
    pub fn whole(&self) -> Cow<'_, ResourceId> {
        self.container().map_or(Cow::Borrowed(self), Cow::Owned)
    }

    /// Returns true for a whole file, directory or link.
    pub fn is_path(&self) -> bool {
        self.part.is_none() && self.kind().is_path()
    }

    /// Returns the path of a whole file, directory or link.
    pub fn path(&self) -> Option<PathBuf> {
        self.is_path().then(|| OsString::from_vec(to_raw_bytes(&self.name)).into())
    }

    /// Returns true for a resource that is neither a path nor a part.
    pub fn is_named(&self) -> bool {
        self.named_kind().is_some()
    }

    /// Returns the kind of a resource that is neither a path nor a part.
    pub fn named_kind(&self) -> Option<Kind> {
        Some(self.kind()).filter(|kind| self.part.is_none() && !kind.is_path())
    }

    /// Places the resource on a machine.
    #[must_use]
    pub fn on(self, machine: Option<&str>) -> ResourceId {
        ResourceId { machine: machine.map(str::to_owned), ..self }
    }

    /// Returns the resource's kind.
    pub fn kind(&self) -> Kind {
        self.kind.get()
    }

    /// Returns the name of the kind, as a plan shows it.
    pub fn kind_name(&self) -> &str {
        self.kind.name()
    }

    /// Returns `KIND NAME`, the form that rules match.
    pub fn label(&self) -> String {
        format!("{} {}", self.kind.name(), self.name)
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

impl Hash for ResourceId {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let ResourceId { kind, name, part, machine } = self;
        // Nearly all IDs of a large ledger are plain paths, and each write has a fixed cost.
        let is_plain_path = part.is_none() && machine.is_none() && kind.name() == Kind::File.name();
        state.write(name.as_bytes());
        // Neither byte occurs in UTF-8, so each ends the name.
        state.write_u8(if is_plain_path { 0xfe } else { 0xff });
        if !is_plain_path {
            (kind, part, machine).hash(state);
        }
    }
}

/// Describes the resource in one line: `SSH key ann in file /root/keys (on gateway)`.
impl fmt::Display for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Part { noun, name, .. }) = &self.part {
            write!(f, "{noun} {} in ", name.lines().next().unwrap_or_default())?;
        }
        f.write_str(self.kind.name())?;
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
        id.part = Some(Part::new("SSH key", "ann"));
        assert_eq!(id.to_string(), "SSH key ann in file /root/keys (on gateway)");
        assert_eq!(ResourceId::new(Kind::PackageLists, "").to_string(), "package lists");
    }
}

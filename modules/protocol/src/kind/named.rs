//! A kind together with the name that plans and records have for it.

use super::Kind;
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::hash::{Hash, Hasher};

/// The kind of a resource, with its name if that is chosen at run time. It dereferences to the name. Stored
/// formats hold only the name, so only the name is serialised and compared.
#[derive(Clone, Eq, Deserialize)]
#[serde(from = "String")]
pub struct NamedKind {
    kind: Kind,
    /// `None` if it is the kind's own name, which saves an allocation for each resource.
    other_name: Option<Box<str>>,
}

impl NamedKind {
    pub(crate) fn new(kind: Kind, name: &str) -> NamedKind {
        NamedKind { kind, other_name: (name != kind.name()).then(|| name.into()) }
    }

    /// Returns the kind.
    pub fn get(&self) -> Kind {
        self.kind
    }

    /// Returns the name that plans and records show.
    pub fn name(&self) -> &str {
        self.other_name.as_deref().unwrap_or(self.kind.name())
    }
}

impl From<String> for NamedKind {
    fn from(name: String) -> NamedKind {
        NamedKind::new(Kind::of(&name), &name)
    }
}

impl Serialize for NamedKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl PartialEq for NamedKind {
    fn eq(&self, other: &NamedKind) -> bool {
        self.name() == other.name()
    }
}

impl Hash for NamedKind {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name().hash(state);
    }
}

impl From<Kind> for NamedKind {
    fn from(kind: Kind) -> NamedKind {
        NamedKind { kind, other_name: None }
    }
}

impl From<&str> for NamedKind {
    fn from(name: &str) -> NamedKind {
        NamedKind::new(Kind::of(name), name)
    }
}

impl std::ops::Deref for NamedKind {
    type Target = str;

    fn deref(&self) -> &str {
        self.name()
    }
}

impl PartialEq<Kind> for NamedKind {
    fn eq(&self, other: &Kind) -> bool {
        self.kind == *other
    }
}

impl fmt::Display for NamedKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl fmt::Debug for NamedKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.name(), f)
    }
}

impl PartialEq<&str> for NamedKind {
    fn eq(&self, other: &&str) -> bool {
        self.name() == *other
    }
}

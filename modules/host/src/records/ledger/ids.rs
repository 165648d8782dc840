//! How the ledger identifies resources, and the form of those IDs in ledgers and journals.
//!
//! An ID does not depend on how a task spells the name, and reveals no secret in it. A path is
//! absolute, with the links in its parent directories resolved. Any other name, and the key of a
//! part, is replaced with its digest. The machine is never set.

use super::encoding::digest;
use indexmap::{IndexMap, IndexSet};
use protocol::kind::Kind;
use protocol::model::resource::{FilePartKind, Part, ResourceId};
use serde::de::{DeserializeOwned, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;

const FILE_GROUP_KIND: &str = "file group";

/// Returns the ID of the file group with this directory and these files.
pub(super) fn file_group_id<'a>(names: impl Iterator<Item = &'a str>) -> ResourceId {
    named_id(FILE_GROUP_KIND, &Vec::from_iter(names).join("\0"))
}

pub(super) fn is_file_group(id: &ResourceId) -> bool {
    id.kind_name() == FILE_GROUP_KIND
}

/// Returns the ID of a resource that is neither a path nor a part.
pub(super) fn named_id(kind: &str, name: &str) -> ResourceId {
    ResourceId::named(kind, digest(name))
}

/// Returns the ID of a part of a file or crontab.
pub(super) fn part_id(container: &ResourceId, kind: &FilePartKind, key: &str) -> ResourceId {
    container.clone().with_part(Part::located(kind.clone(), digest(key)))
}

/// Returns the container of a part, how the part is recognised, and the digest of its key.
pub(super) fn locate_part(id: &ResourceId) -> Option<(ResourceId, &FilePartKind, &str)> {
    let part = id.part.as_ref()?;
    Some((id.container()?, part.kind.as_ref()?, &part.name))
}

/// An ID as it is written.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredId<'a> {
    Path(Cow<'a, str>),
    Part {
        container: Box<StoredId<'a>>,
        kind: FilePartKind,
        key: Cow<'a, str>,
    },
    Named {
        kind: Cow<'a, str>,
        key: Cow<'a, str>,
    },
    /// Earlier releases reject this form. They would otherwise prune the files of a journalled group.
    Files(Cow<'a, str>),
}

impl<'a> From<&'a ResourceId> for StoredId<'a> {
    fn from(id: &'a ResourceId) -> StoredId<'a> {
        let name = Cow::Borrowed(id.name.as_str());
        let whole = if id.kind().is_path() {
            StoredId::Path(name)
        } else if is_file_group(id) {
            StoredId::Files(name)
        } else {
            StoredId::Named { kind: id.kind_name().into(), key: name }
        };
        match &id.part {
            Some(Part { kind: Some(kind), name: key, .. }) => {
                StoredId::Part { container: whole.into(), kind: kind.clone(), key: key.into() }
            }
            _ => whole,
        }
    }
}

impl From<StoredId<'_>> for ResourceId {
    fn from(stored: StoredId<'_>) -> ResourceId {
        match stored {
            StoredId::Path(path) => ResourceId::new(Kind::File, path),
            StoredId::Part { container, kind, key } => {
                ResourceId::from(*container).with_part(Part::located(kind, key.into_owned()))
            }
            StoredId::Named { kind, key } => ResourceId::named(&kind, key),
            StoredId::Files(key) => ResourceId::named(FILE_GROUP_KIND, key),
        }
    }
}

/// An ID or a collection of IDs. Fields of these types need `#[serde(with = "super::ids")]`.
pub(super) trait StoredIds: Sized {
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error>;
    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error>;
}

pub(super) fn serialize<T: StoredIds, S: Serializer>(
    ids: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    ids.write(serializer)
}

pub(super) fn deserialize<'de, T: StoredIds, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    T::read(deserializer)
}

impl StoredIds for ResourceId {
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        StoredId::from(self).serialize(serializer)
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        StoredId::deserialize(deserializer).map(Into::into)
    }
}

impl StoredIds for Option<ResourceId> {
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.as_ref().map(StoredId::from).serialize(serializer)
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Option::<StoredId<'_>>::deserialize(deserializer)?.map(Into::into))
    }
}

impl StoredIds for IndexSet<ResourceId> {
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter().map(StoredId::from))
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Vec::<StoredId<'_>>::deserialize(deserializer)?.into_iter().map(Into::into).collect())
    }
}

/// A map is written as a list of pairs, because the keys of a JSON object are strings.
impl<V: Serialize + DeserializeOwned> StoredIds for IndexMap<ResourceId, V> {
    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter().map(|(id, value)| (StoredId::from(id), value)))
    }

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(PairCollector(IndexMap::new()))
    }
}

/// Reads pairs straight into a map. An intermediate list would double the memory of a large ledger.
struct PairCollector<V>(IndexMap<ResourceId, V>);

impl<'de, V: DeserializeOwned> Visitor<'de> for PairCollector<V> {
    type Value = IndexMap<ResourceId, V>;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut pairs: A) -> Result<Self::Value, A::Error> {
        while let Some((id, value)) = pairs.next_element::<(StoredId<'_>, V)>()? {
            self.0.insert(id.into(), value);
        }
        Ok(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::Ledger;
    use super::super::tracker::Declaration;
    use serde_json::json;

    #[test]
    fn a_released_ledger_is_written_back_unchanged() {
        for release in ["0.1.0", "0.2.0", "0.3.0", "0.4.0"] {
            let fixture =
                format!("../../engine/tests/released/{release}/records/state/ledger.json");
            let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(fixture);
            let text = std::fs::read_to_string(path).unwrap();
            let ledger: Ledger = serde_json::from_str(&text).unwrap();
            assert_eq!(serde_json::to_string(&ledger).unwrap(), text.trim_end());
        }
    }

    #[test]
    fn a_journalled_declaration_keeps_its_form() {
        let crontab = json!({"named": {"kind": "crontab", "key": "1f"}});
        let line = json!({"part": {"container": crontab, "kind": {"lines": 1}, "key": "2e"}});
        let mut stored = serde_json::to_value(Declaration::default()).unwrap();
        stored["links"] = json!([{"path": "/lib"}]);
        stored["reads"] = json!([{"path": "/etc/hosts"}]);
        stored["findings"] = json!([{
            "claim": {"id": line}, "kind": "line", "name": "a", "existed": false, "absent": false,
            "changed": true, "secret": false, "sets_content": false, "removal": "never",
            "marks": [null, null], "replaces": line, "secret_components": null,
        }]);
        let declaration: Declaration = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(serde_json::to_value(declaration).unwrap(), stored);
    }
}

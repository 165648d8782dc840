//! Serialises paths in data that agents exchange: as a string if they are UTF-8, and otherwise as
//! bytes. Serde's default rejects paths that are not UTF-8.

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::ffi::OsStr;
use std::fmt;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// A wrapper that gives a path this serialisation.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Own<P>(P);

impl Serialize for Own<&Path> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.to_str() {
            Some(text) => serializer.serialize_str(text),
            None => serializer.serialize_bytes(self.0.as_os_str().as_bytes()),
        }
    }
}

impl<'de> Deserialize<'de> for Own<PathBuf> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;
        impl Visitor<'_> for Either {
            type Value = Own<PathBuf>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a path")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Own<PathBuf>, E> {
                Ok(Own(PathBuf::from(text)))
            }
            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Own<PathBuf>, E> {
                Ok(Own(PathBuf::from(OsStr::from_bytes(bytes))))
            }
        }
        deserializer.deserialize_any(Either)
    }
}

pub(crate) fn serialize<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    Own(path).serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PathBuf, D::Error> {
    Own::deserialize(deserializer).map(|own| own.0)
}

/// Serialises maps that are keyed by path.
pub(crate) mod map {
    use super::{Deserialize, Deserializer, Own, PathBuf, Serialize, Serializer};
    use std::collections::BTreeMap;

    pub(crate) fn serialize<V: Serialize, S: Serializer>(
        map: &BTreeMap<PathBuf, V>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_map(map.iter().map(|(path, value)| (Own(path.as_path()), value)))
    }

    pub(crate) fn deserialize<'de, V: Deserialize<'de>, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<PathBuf, V>, D::Error> {
        let map = BTreeMap::<Own<PathBuf>, V>::deserialize(deserializer)?;
        Ok(map.into_iter().map(|(path, value)| (path.0, value)).collect())
    }
}

/// Serialises sets of paths.
pub(crate) mod set {
    use super::{Deserialize, Deserializer, Own, PathBuf, Serializer};
    use std::collections::BTreeSet;

    pub(crate) fn serialize<S: Serializer>(
        set: &BTreeSet<PathBuf>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(set.iter().map(|path| Own(path.as_path())))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeSet<PathBuf>, D::Error> {
        Ok(BTreeSet::<Own<PathBuf>>::deserialize(deserializer)?
            .into_iter()
            .map(|path| path.0)
            .collect())
    }
}

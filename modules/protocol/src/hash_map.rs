//! Maps that are queried many times per task and host. Their hash is fast but not resistant to
//! collision attacks, which is acceptable because the keys come from the user's own files.

/// The standard `HashMap` with a faster hash.
pub type HashMap<K, V> = std::collections::HashMap<K, V, foldhash::fast::RandomState>;
/// `indexmap`'s `IndexMap` with a faster hash.
pub type IndexMap<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;

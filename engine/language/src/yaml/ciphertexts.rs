//! Lists the `!vault` strings of all parsed files. The parser has no vault, so the list is process-wide.

use crate::locks::lock;
use indexmap::IndexSet;
use std::sync::{Arc, LazyLock, Mutex};

static CIPHERTEXTS: LazyLock<Mutex<IndexSet<Arc<str>>>> = LazyLock::new(Mutex::default);

pub(super) fn record(text: &str) {
    lock(&CIPHERTEXTS).insert(text.into());
}

/// Returns all but the first `count`.
pub(crate) fn after(count: usize) -> Vec<Arc<str>> {
    lock(&CIPHERTEXTS).as_slice()[count..].iter().cloned().collect()
}

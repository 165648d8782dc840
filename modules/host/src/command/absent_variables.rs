//! The agent's environment variables that the current task's programs must not inherit.

use std::sync::{Mutex, PoisonError};

static NAMES: Mutex<Vec<String>> = Mutex::new(Vec::new());

pub(crate) fn get() -> Vec<String> {
    NAMES.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

pub(crate) fn set(names: Vec<String>) {
    *NAMES.lock().unwrap_or_else(PoisonError::into_inner) = names;
}

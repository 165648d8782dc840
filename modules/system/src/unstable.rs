//! Items that the other crates of this project need. They are not part of the public API.

pub use crate::packages::queued_installs::{queued_packages, wait_for_queued_installs};

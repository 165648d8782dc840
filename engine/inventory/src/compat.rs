//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

mod methods;

pub use crate::{LOCALHOST_NAMES as LOCAL_NAMES, ReadOptions as Reading};

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

mod methods;

pub use crate::ReadOptions as Reading;

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.

mod methods;

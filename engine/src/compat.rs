//! The paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! `exports` has the current paths of the internal crates' items. This file has deprecated paths.
//! Each of its inline modules is re-exported by the module that it is named after.

pub(crate) mod exports;

pub use crate::graph::scheduler as schedule;

pub(crate) mod check {
    pub use crate::check::Severity as Weight;
}

pub(crate) mod source {
    pub use language::files::file_cache::FileCache as Unchanged;
    pub use language::files::{format_path_list as listed, similar_file_name as near};
    pub use language::source::SourceLocation as Place;
}

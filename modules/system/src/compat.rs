//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub(crate) mod commands {
    pub use host::processes::effects::{
        CommandEffects as Left, CommandEffects, left_by, left_by_task,
    };
}

pub(crate) mod files_archives_archive {
    pub use protocol::wildcard::matches;
}

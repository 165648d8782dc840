//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub use crate::accounts::lookup as names;
pub use crate::clients::docker::{self, build_context as context};
pub use crate::clients::{http as web, zookeeper};
pub use crate::files::attributes::described as attributes;
pub use crate::files::edit::{crontabs, temporary, whole_file as edit};
pub use crate::formats::digest;
pub use crate::processes::{background as jobs, prompts as dialogue, shell_words as words, wait};
pub use crate::services::{init_scripts as init, systemd as units};
pub use crate::system::{kernel, mounts, settings};
pub use protocol::messages::RollbackState as Guarded;

pub(crate) mod large_content {
    pub use crate::large_content::LargeContent as Bulk;
}

pub(crate) mod processes_effects {
    pub use crate::processes::effects::CommandEffects as Left;
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub(crate) mod messages {
    pub use crate::messages::LOCK_HEARTBEAT_INTERVAL as BEAT;
    pub use crate::messages::MAX_BATCHED_BLOB_BYTES as SMALL;
    pub use crate::messages::MAX_CONTENT_CHUNK_BYTES as PIECE;
    pub use crate::messages::encode_with_capacity as encode_with_room;
    pub use crate::messages::{
        LockAnswer as Claimed, PendingHandler as Owed, QueuePosition as Turn,
        RetainedResource as Kept, RollbackState as Guarded, RollbackTimer as Guard,
        RunIdentity as Claim,
    };
}

pub(crate) mod outcome {
    pub use crate::outcome::ModuleError as Halt;
}

pub(crate) mod arguments {
    pub use crate::arguments::ArgumentParser as Reading;
    pub use crate::arguments::check_choices as refuse_other_words;
    pub use crate::arguments::is_single_typo as is_slip;
    pub use crate::arguments::require_any_of as refuse_none_of;
}

pub(crate) mod messages_frames {
    pub use crate::messages::frames::MAX_CONTENT_CHUNK_BYTES as PIECE;
    pub use crate::messages::frames::encode_with_capacity as encode_with_room;
}

pub(crate) mod value {
    pub use crate::value::SECRET_PLACEHOLDER as COVER;
}

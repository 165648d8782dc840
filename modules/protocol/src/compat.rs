//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod failure;
// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
pub mod wire;

pub(crate) mod messages {
    pub use crate::messages::{
        AppliedPlanRecord as PlanUse, FULL_AGENT_BLOB_PREFIX as FULL_AGENT,
        InterruptedStepState as Earlier, JournalStep as Step,
        LATER_PACKAGES_REQUEST as LATER_PACKAGES, LOCK_HEARTBEAT_INTERVAL as BEAT,
        LockResponse as LockAnswer, LockResponse as Claimed, MAX_BATCHED_BLOB_BYTES as SMALL,
        MAX_CONTENT_CHUNK_BYTES as PIECE, PendingHandler as Owed, QueuePosition as Turn,
        RetainedResource as Kept, RollbackState as Guarded, RollbackTimer as Guard,
        RunIdentity as Claim, UndeclaredResources as Undeclared, UndoRequest as Undo,
        compress_frame as compressed, encode_with_capacity as encode_with_room,
    };
}

pub(crate) mod outcome {
    pub use crate::outcome::{ModuleError as Halt, RejectedValue as Refused};
}

pub(crate) mod arguments {
    pub use crate::arguments::{
        ArgumentParser as Reading, ArgumentType as Kind, NullableString as Nullable,
        PathExpansionContext as PathNames, check_choices as refuse_other_words,
        choice_index as chosen, closest_match as nearest, default_unless_agent as shown,
        doc_unless_agent as page, is_single_typo as is_slip, parse_optional as read,
        reject_unknown as refuse_unknown, require_any_of as refuse_none_of,
        require_mandatory as refuse_missing,
    };
}

pub(crate) mod messages_frames {
    pub use crate::messages::frames::{
        MAX_CONTENT_CHUNK_BYTES as PIECE, compress_frame as compressed,
        encode_with_capacity as encode_with_room,
    };
}

pub(crate) mod value {
    pub use crate::value::{
        SECRET_PLACEHOLDER as COVER, SecretValue as Hidden, UNKNOWN_PLACEHOLDER as GAP,
        parse_json_lossless as json,
    };
}

pub(crate) mod byte_text {
    pub use crate::byte_text::{
        decode_lossless as lossless, display_if_text as readable, escape_for_display as legible,
        to_raw_bytes as restored,
    };
}

pub(crate) mod change {
    pub use crate::change::{
        DIRECTORY_CONTENTS_FIELD as BELOW, OR_NEWER_SUFFIX as OR_NEWER, PartialContent as Partial,
        ResourcePattern as Named,
    };
}

pub(crate) mod ledger {
    pub use crate::ledger::{
        ExecutedTask as Seen, OwnerOverlap as Known, TaskMetadata as Record, TaskOwner as Name,
        UndoneTask as Undone,
    };
}

pub(crate) mod listing {
    pub use crate::listing::{
        ListingEntry as Listed, ListingEntryKind as ListedKind,
        is_safe_relative_path as stays_beneath,
    };
}

//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

mod methods;

pub(crate) mod files_checkout {
    pub use crate::files::checkout::CHECKOUT_PLACEHOLDER as HERE;
    pub use crate::files::checkout::change_directory as go_to;
}

pub(crate) mod files_planned {
    pub use crate::files::planned::mark_content_unknown as leave_open;
    pub use crate::files::planned::mark_removed as gone;
    pub use crate::files::planned::record_possible_writer as may_make;
}

pub(crate) mod plugins_callbacks {
    pub use crate::plugins::callbacks::CallbackOutput as Said;
}

pub(crate) mod printable {
    pub use crate::printable::write_unicode_escape as write_sign;
}

pub(crate) mod files_inputs {
    pub use crate::files::inputs::recorded_digests as so_far;
}

pub(crate) mod files_trust {
    pub use crate::files::trust::distrust_reason as doubt;
    pub use crate::files::trust::is_world_writable as is_open_to_all;
}

pub(crate) mod template {
    pub use crate::template::sole_expression as lone;
    pub use crate::template::speculatively as guessing;
}

pub(crate) mod printable_markup_markdown {
    pub use crate::printable::markup::markdown::escape_inline as words;
}

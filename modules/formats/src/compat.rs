//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub(crate) mod digest {
    pub use crate::digest::{
        CONTENT_ALGORITHM as CONTENT, ContentHasher as Naming, compute as of,
        compute_in_parallel as side_by_side, content_hash as content,
    };
}

pub(crate) mod xml_tree {
    pub use crate::xml::tree::{NodeId as Id, ParseOptions as Reading};
}

pub(crate) mod calendar {
    pub use crate::calendar::{CivilTime as Moment, civil_from_days as civil};
}

pub(crate) mod openpgp {
    pub use crate::openpgp::{
        armor as armored, normalise_key_id as plain_id, parse_keyring as keys,
    };
}

pub(crate) mod shell {
    pub use crate::shell::split_words as words;
}

pub(crate) mod xml_evaluate {
    pub use crate::xml::evaluate::XPathValue as Found;
}

pub(crate) mod xml_xpath {
    pub use crate::xml::xpath::NodeTest as Test;
}

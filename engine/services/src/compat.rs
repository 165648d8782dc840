//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub use crate::{
    map_parallel as side_by_side, next_page_path as page_of, parse_json_body as json,
    percent_encode as encoded, send_idempotent as ask,
};

pub(crate) mod sops {
    pub use crate::sops::decrypt_document as opened;
}

pub(crate) mod clouds_aws_credentials {
    pub use crate::clouds::aws::credentials::{
        CredentialChain as Chain, CredentialOptions as Chosen,
    };
}

pub(crate) mod clouds_aws {
    pub use crate::clouds::aws::{
        CredentialChain as Chain, CredentialOptions as Chosen, XmlResponse as Answer,
        percent_encode as encoded, resolve_endpoint as endpoint,
    };
}

pub(crate) mod clouds_azure {
    pub use crate::clouds::azure::{AUTH_OPTIONS as FIELDS, CredentialOptions as Chosen};
}

pub(crate) mod clouds_google {
    pub use crate::clouds::google::CredentialOptions as Chosen;
}

pub(crate) mod clouds_vsphere {
    pub use crate::clouds::vsphere::RetrievedObject as Found;
}

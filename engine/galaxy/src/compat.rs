//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub use crate::{InstallResult as Done, install as place};

pub(crate) mod package {
    pub use crate::package::{fetch_from_source as direct, locked_requirement as again};
}

pub(crate) mod solve {
    pub use crate::solve::Constraint as Want;
}

pub(crate) mod version {
    pub use crate::version::{ansible_core_mismatch as unsuited, tag_sort_key as loose};
}

pub(crate) mod requirements {
    pub use crate::requirements::{
        default_files as usual_files, install_hint as how_to_install,
        is_valid_role_name as is_folder_name, parse_argument as of_word,
        parse_role_dependencies as of_role,
    };
}

pub(crate) mod archive {
    pub use crate::archive::{
        MAX_ARCHIVE_BYTES as PACKED, MAX_UNPACKED_BYTES as UNPACKED,
        ROLE_INSTALL_INFO_PATH as ROLE_INFO,
    };
}

pub(crate) mod fetch {
    pub use crate::fetch::{
        build_collections as collections_in, pack_collections as collection_folder,
        pack_directory as role_folder, read_archive as file,
    };
}

pub(crate) mod lock {
    pub use crate::lock::type_and_source as origin;
}

pub(crate) mod manifest {
    pub use crate::manifest::{
        RequiredSignatures as Required, read_galaxy_metadata as source, verify_checksums as check,
    };
}

pub(crate) mod servers {
    pub use crate::servers::{
        DEFAULT_SERVER_URL as PUBLIC, SettingLookup as Setting, from_config as configured,
        percent_encode as escaped, read_signature as read_anywhere,
    };
}

pub(crate) mod install {
    pub use crate::install::{
        InstallPaths as Places, find_installed as installed, install_package as put,
    };
}

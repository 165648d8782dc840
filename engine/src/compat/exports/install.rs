//! Installs roles and collections from Galaxy, repositories and archives.

#[doc(hidden)]
pub use crate::install::install as place;
#[doc(hidden)]
pub use ::galaxy::Done;
pub use ::galaxy::{InstallResult, Installer};

/// A client for the Galaxy API: version 3 for collections, version 1 for roles.
pub mod api {
    pub use ::galaxy::api::{Api, Release, RoleInfo};

    /// Role operations of the Galaxy API (version 1).
    pub mod roles {
        pub use ::galaxy::api::roles::{ImportQuery, Search, import_id};
    }
}

/// Reads and unpacks untrusted role and collection archives, and packs reproducible ones.
pub mod archive {
    pub use ::galaxy::archive::{
        Entry, MAX_ARCHIVE_BYTES, MAX_UNPACKED_BYTES, ROLE_INSTALL_INFO_PATH, Tree, files_below,
        pack, sha256,
    };
    #[doc(hidden)]
    pub use ::galaxy::archive::{PACKED, ROLE_INFO, UNPACKED};
}

/// A content-addressed cache of downloaded archives.
pub mod cache {
    pub use ::galaxy::cache::{Cache, key_of};
}

/// Fetches archives from the sources that requirements name: web servers, repositories, files and
/// directories.
pub mod fetch {
    pub use ::galaxy::fetch::{
        Checkout, build_collections, download, git, mercurial, pack_collections, pack_directory,
        read_archive,
    };
    #[doc(hidden)]
    pub use ::galaxy::fetch::{collection_folder, collections_in, file, role_folder};
}

/// Role and collection directories: lists what is installed, and installs packages atomically.
#[expect(clippy::module_inception, reason = "this path is released")]
pub mod install {
    pub use ::galaxy::install::{
        InstallPaths, Installed, Outcome, all_installed, find_installed, install_package,
        remove_role,
    };
    #[doc(hidden)]
    pub use ::galaxy::install::{Places, installed, put};
}

/// The lock file `requirements.lock`, which records what was installed so that every machine
/// installs the same versions.
pub mod lock {
    #[doc(hidden)]
    pub use ::galaxy::lock::origin;
    pub use ::galaxy::lock::{Lock, Locked, read_python_packages, type_and_source};
}

/// Collection metadata: `MANIFEST.json`, `FILES.json` and signatures in archives, and `galaxy.yml`
/// in source directories.
pub mod manifest {
    pub use ::galaxy::manifest::{
        Collection, RequiredSignatures, SignaturePolicy, build, read_galaxy_metadata,
        verify_checksums,
    };
    #[doc(hidden)]
    pub use ::galaxy::manifest::{Required, check, source};
}

/// Roles and collections that have been fetched and verified, and are ready to unpack.
pub mod package {
    pub use ::galaxy::package::{Content, Package, fetch_from_source, locked_requirement};
    #[doc(hidden)]
    pub use ::galaxy::package::{again, direct};
}

/// Installs ansible-core and the packages that it needs, for a project's Python modules and
/// plugins.
pub mod python {
    pub use ::galaxy::python::{DEFAULT_INDEX, Wheel, imports_ansible, install, is_installed};
}

/// Parses `requirements.yml` in every form that Ansible documents.
pub mod requirements {
    pub use ::galaxy::requirements::{
        Kind, Origin, Requirement, default_files, install_hint, is_collection_name,
        is_valid_role_name, parse_argument, parse_role_dependencies, read,
    };
    #[doc(hidden)]
    pub use ::galaxy::requirements::{
        how_to_install, is_folder_name, of_role, of_word, usual_files,
    };
}

/// Galaxy server configuration, from `ansible.cfg`, the environment and options, and HTTP requests
/// to those servers.
pub mod servers {
    pub use ::galaxy::servers::{
        DEFAULT_SERVER_URL, Login, Options, Server, SettingLookup, from_config, percent_encode,
        read_signature,
    };
    #[doc(hidden)]
    pub use ::galaxy::servers::{PUBLIC, Setting, configured, escaped, read_anywhere};
}

/// Resolves collection requirements to compatible versions.
pub mod solve {
    #[doc(hidden)]
    pub use ::galaxy::solve::Want;
    pub use ::galaxy::solve::{Choice, Constraint, Solver};
}

/// Collection versions and version ranges.
pub mod version {
    pub use ::galaxy::version::{Range, ansible_core_mismatch, parse, tag_sort_key};
    #[doc(hidden)]
    pub use ::galaxy::version::{loose, unsuited};
}

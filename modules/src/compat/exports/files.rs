//! Modules for files and directories.

pub mod acl {
    pub use ::system::files::acl::{Args, Etype, MODULE, MODULE_TRAITS, Mask, State};
}

pub mod archives {
    pub mod archive {
        #[doc(hidden)]
        pub use ::system::files::archives::archive::matches;
        pub use ::system::files::archives::archive::{
            Archive, Kind, Member, Owner, Unpacked, unpack,
        };
        pub mod create {
            pub use crate::compat::arguments::archive::{Args, Format};
            pub use ::system::files::archives::archive::create::{MODULE, MODULE_TRAITS};
        }
    }
    pub mod unarchive {
        pub use ::system::files::archives::unarchive::{Args, MODULE, MODULE_TRAITS};
    }
}

pub mod assemble {
    pub use ::system::files::assemble::{Args, MODULE, MODULE_TRAITS};
}

pub mod copy {
    pub use ::system::files::copy::{Args, CopyMode, MODULE, MODULE_TRAITS};
}

pub mod edit {
    pub mod blockinfile {
        pub use ::system::files::edit::blockinfile::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod genesis {
        pub use ::system::files::edit::genesis::released::Args;
        pub use ::system::files::edit::genesis::{MODULE, MODULE_TRAITS, State};
    }
    pub mod ini_file {
        pub use ::system::files::edit::ini_file::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod lineinfile {
        pub use ::system::files::edit::lineinfile::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod replace {
        pub use ::system::files::edit::replace::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod xml {
        #[doc(hidden)]
        pub use ::system::files::edit::xml::Shown;
        pub use ::system::files::edit::xml::{
            Args, ContentKind, Input, MODULE, MODULE_TRAITS, State,
        };
    }
}

pub mod file {
    pub use ::system::files::file::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod filesize {
    pub use ::system::files::filesize::{Args, MODULE, MODULE_TRAITS};
}

pub mod find {
    #[doc(hidden)]
    pub use ::system::files::find::Stamp;
    pub use ::system::files::find::{AgeStamp, Args, FileType, MODULE, MODULE_TRAITS};
}

pub mod slurp {
    pub use ::system::files::slurp::{Args, MODULE, MODULE_TRAITS};
}

pub mod stat {
    pub use ::system::files::stat::{Algorithm, Args, MODULE, MODULE_TRAITS};
}

pub mod synchronize {
    pub use ::system::files::synchronize::{Args, MODULE, MODULE_TRAITS, Mode};
}

pub mod tempfile {
    pub use ::system::files::tempfile::{Args, MODULE, MODULE_TRAITS, State};
}

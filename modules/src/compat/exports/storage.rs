//! Modules for disks, file systems and volumes.

pub mod crypttab {
    pub use ::system::storage::crypttab::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod filesystem {
    pub use ::system::storage::filesystem::released::Args;
    pub use ::system::storage::filesystem::{MODULE, MODULE_TRAITS, State};
}

pub mod gluster {
    pub mod peer {
        pub use ::system::storage::gluster::peer::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod volume {
        pub use ::system::storage::gluster::volume::{
            Args, MODULE, MODULE_TRAITS, State, Transport,
        };
    }
}

pub mod lvm {
    pub mod group {
        pub use ::system::storage::lvm::group::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod volume {
        pub use ::system::storage::lvm::volume::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod mount {
    pub use ::system::storage::mount::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod parted {
    pub use ::system::storage::parted::{
        Align, Args, Label, MODULE, MODULE_TRAITS, Part, State, Unit,
    };
}

pub mod zfs {
    pub use ::system::storage::zfs::{Args, MODULE, MODULE_TRAITS, State};
}

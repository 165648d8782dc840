//! Modules for system packages and standalone programs.

pub mod apk {
    pub use ::system::packages::apk::{Args, MODULE, MODULE_TRAITS};
}

pub mod apt {
    #[doc(hidden)]
    pub use ::system::packages::apt::UpgradeOf;
    pub use ::system::packages::apt::{Args, MODULE, MODULE_TRAITS, State, UpgradeKind};
}

pub mod batching {
    pub use ::system::packages::batching::{queued_packages, wait_for_queued_installs};
}

pub mod binary {
    pub use ::system::packages::binary::{Args, MODULE, MODULE_TRAITS};
}

pub mod dnf {
    pub use ::system::packages::dnf::{Args, MODULE, MODULE_TRAITS};
}

pub mod flatpak {
    pub use ::system::packages::flatpak::{Args, MODULE, MODULE_TRAITS, Method, State};
    pub mod remote {
        pub use ::system::packages::flatpak::remote::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod homebrew {
    pub mod cask {
        pub use ::system::packages::homebrew::cask::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod formula {
        pub use ::system::packages::homebrew::formula::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod tap {
        pub use ::system::packages::homebrew::tap::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod languages {
    pub mod composer {
        pub use ::system::packages::languages::composer::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod gem {
        pub use ::system::packages::languages::gem::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod npm {
        pub use ::system::packages::languages::npm::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod pip {
        pub use ::system::packages::languages::pip::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod package {
    #[doc(hidden)]
    pub use ::system::packages::package::Common;
    pub use ::system::packages::package::{CommonArgs, MODULE, MODULE_TRAITS, State};
}

pub mod pacman {
    pub use ::system::packages::pacman::{Args, MODULE, MODULE_TRAITS, Reason, ReasonFor};
}

pub mod selections {
    pub mod debconf {
        pub use ::system::packages::selections::debconf::{Args, Kind, MODULE, MODULE_TRAITS};
    }
    pub mod dpkg_divert {
        pub use ::system::packages::selections::dpkg_divert::{Args, MODULE, MODULE_TRAITS, State};
        pub mod debops {
            pub use ::system::packages::selections::dpkg_divert::debops::{
                Args, MODULE, MODULE_TRAITS,
            };
        }
    }
    pub mod dpkg_selections {
        pub use ::system::packages::selections::dpkg_selections::{
            Args, MODULE, MODULE_TRAITS, Selection,
        };
    }
    pub mod yum_versionlock {
        pub use ::system::packages::selections::yum_versionlock::{
            Args, MODULE, MODULE_TRAITS, State,
        };
    }
}

pub mod snap {
    pub use ::system::packages::snap::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod sources {
    pub mod apt_key {
        pub use ::system::packages::sources::apt_key::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod apt_repository {
        pub use ::system::packages::sources::apt_repository::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod deb822_repository {
        pub use ::system::packages::sources::deb822_repository::{
            Args, MODULE, MODULE_TRAITS, State, Type,
        };
    }
    pub mod rhsm_repository {
        pub use ::system::packages::sources::rhsm_repository::{
            Args, MODULE, MODULE_TRAITS, State,
        };
    }
    pub mod rpm_key {
        pub use ::system::packages::sources::rpm_key::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod yum_repository {
        pub use ::system::packages::sources::yum_repository::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod zypper_repository {
        pub use ::system::packages::sources::zypper_repository::{
            Args, MODULE, MODULE_TRAITS, State,
        };
    }
}

pub mod zypper {
    pub use ::system::packages::zypper::{Args, MODULE, MODULE_TRAITS, State, Type};
}

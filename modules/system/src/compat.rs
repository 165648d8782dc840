//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

pub mod batching;

pub(crate) mod commands {
    pub use host::processes::effects::{
        CommandEffects as Left, CommandEffects, left_by, left_by_task,
    };
}

pub(crate) mod files_archives_archive {
    pub use protocol::wildcard::matches;
}

pub(crate) mod files_find {
    pub use crate::files::find::AgeStamp as Stamp;
}

pub(crate) mod network_firewall {
    pub use crate::network::firewall::BackendChoice as Use;
}

pub(crate) mod network_nmcli {
    pub use crate::network::nmcli::GeneralArgs as Own;
}

pub(crate) mod packages_apt {
    pub use crate::packages::apt::UpgradeKind as UpgradeOf;
}

pub(crate) mod packages_package {
    pub use crate::packages::package::CommonArgs as Common;
}

pub(crate) mod services_systemd {
    pub use crate::services::systemd::ManagerScope as ManagerOf;
}

pub(crate) mod facts_mount_facts {
    pub use crate::facts::mount_facts::OnTimeout as Late;
}

pub(crate) mod files_edit_xml {
    pub use crate::files::edit::xml::ContentKind as Shown;
}

pub(crate) mod network_iptables {
    pub use crate::network::iptables::RulePosition as Where;
}

//! Modules for services, systemd units and scheduled jobs.

pub mod cron {
    pub use ::system::services::cron::{Args, MODULE, MODULE_TRAITS, Special, State};
}

pub mod launchd {
    pub use ::system::services::launchd::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod service {
    pub use ::system::services::service::{Args, MODULE, MODULE_TRAITS};
}

pub mod supervisorctl {
    pub use ::system::services::supervisorctl::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod systemd {
    #[doc(hidden)]
    pub use ::system::services::systemd::ManagerOf;
    pub use ::system::services::systemd::{Args, MODULE, MODULE_TRAITS, ManagerScope, State};
}

pub mod systemd_unit {
    pub use ::system::services::systemd_unit::released::Args;
    pub use ::system::services::systemd_unit::{MODULE, MODULE_TRAITS, State};
}

pub mod sysvinit {
    pub use ::system::services::sysvinit::{Args, MODULE, MODULE_TRAITS};
}

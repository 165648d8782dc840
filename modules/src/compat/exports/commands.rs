//! Modules that run commands, scripts and external Ansible modules.

#[doc(hidden)]
pub use ::system::commands::{CommandEffects, Left, left_by, left_by_task};

pub mod async_status {
    pub use ::system::commands::async_status::{Args, MODULE, MODULE_TRAITS, Mode};
}

pub mod command {
    pub use ::system::commands::command::{Args, MODULE, MODULE_TRAITS, unknown_result};
}

pub mod expect {
    pub use ::system::commands::expect::{Args, MODULE, MODULE_TRAITS};
}

pub mod external_module {
    pub use ::system::commands::external_module::{Args, Kind, MODULE, MODULE_TRAITS};
}

pub mod make {
    pub use ::system::commands::make::{Args, MODULE, MODULE_TRAITS};
}

pub mod ping {
    pub use ::system::commands::ping::{Args, MODULE, MODULE_TRAITS};
}

pub mod script {
    pub use ::system::commands::script::released::Args;
    pub use ::system::commands::script::{MODULE, MODULE_TRAITS, NO_SCRIPT};
}

pub mod shell {
    pub use ::system::commands::shell::released::Args;
    pub use ::system::commands::shell::{MODULE, MODULE_TRAITS};
}

pub mod wait_for {
    pub use ::system::commands::wait_for::{Args, MODULE, MODULE_TRAITS, State};
}

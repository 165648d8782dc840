//! Modules that run commands, scripts and external Ansible modules.

pub mod async_status;
pub mod command;
pub mod expect;
pub mod external_module;
pub mod make;
pub mod ping;
pub mod script;
pub mod shell;
pub mod wait_for;

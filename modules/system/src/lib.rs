//! The modules that manage a host's operating system, grouped by subject.
#![cfg_attr(
    test,
    expect(
        clippy::disallowed_methods,
        reason = "tests inspect the real system, not only the test host"
    )
)]

pub mod accounts;
pub mod commands;
pub mod facts;
pub mod files;
pub mod network;
pub mod packages;
pub mod selinux;
pub mod services;
pub mod settings;
pub mod source_control;
pub mod storage;
pub mod web;

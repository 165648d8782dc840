//! The public paths of the internal crates' items. Each item is listed by name, so an item that is
//! added to an internal crate stays internal.
//!
//! If an item moves or is renamed, change its source here and keep its public path.
#![expect(missing_docs, reason = "`engine modules` documents each module")]

pub mod accounts;
pub mod certificates;
pub mod commands;
pub mod containers;
pub mod contract;
pub mod databases;
pub mod facts;
pub mod files;
pub mod network;
pub mod packages;
pub mod selinux;
pub mod services;
pub mod shared_arguments;
pub mod source_control;
pub mod storage;
pub mod system;
pub mod web;

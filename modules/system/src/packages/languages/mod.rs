//! Modules for programming language package managers.

pub mod composer;
pub mod gem;
pub mod npm;
pub mod pip;

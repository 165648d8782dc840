//! Packages of programming languages.

pub mod composer;
pub mod gem;
pub mod npm;
pub mod pip;

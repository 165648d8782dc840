//! Modules that manage containers, pods and images with the `podman` CLI.

pub mod container;
pub mod image;
pub mod info;
mod options;
pub mod pod;
mod quadlet;
mod replace;
mod spec;
mod unit;

//! Compatibility with released versions: the Rust API, the command line and stored formats.

mod released_methods;
mod released_paths;
mod released_program;

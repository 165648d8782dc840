//! Compatibility with released versions: the Rust API, the command line and stored formats.
#![cfg_attr(clippy, expect(deprecated, reason = "these tests call the released methods"))]

mod released_methods;
mod released_paths;
mod released_program;
mod stored_records;

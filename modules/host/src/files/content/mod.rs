//! File contents: desired content, read caching, staging and type detection.

pub mod desired;
pub mod mime_type;
pub mod read_cache;
mod redaction;
pub(crate) mod staged_program;
pub mod staging;
pub mod stamp;

pub use crate::large_content;
pub(super) use redaction::RedactedText;
pub use staged_program::StagedProgram;

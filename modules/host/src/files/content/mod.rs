//! File contents: desired content, read caching, staging and type detection.

pub mod fingerprint;
pub mod mime_type;
pub mod read_cache;
mod redaction;
pub mod staging;
pub mod wanted;

pub use crate::large_content;
pub(super) use redaction::RedactedText;

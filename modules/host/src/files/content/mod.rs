//! File contents: desired content, read caching, staging and type detection.

mod covered;
pub mod fingerprint;
pub mod mime_type;
pub mod read_cache;
pub mod staging;
pub mod wanted;

pub use crate::large_content;
pub(super) use covered::RedactedText;

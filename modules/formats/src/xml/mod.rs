//! Parses XML, queries it with XPath, and edits it while preserving the rest of the document.

pub mod edit;
pub mod evaluate;
pub mod tree;
pub mod xpath;

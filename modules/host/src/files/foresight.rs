//! Predicts file operations in a plan without performing them.

pub(super) mod expected;
pub(super) mod passage;
pub(super) mod permitted;
pub(super) mod supposed;

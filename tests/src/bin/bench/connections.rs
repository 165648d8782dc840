//! What connections cost: by their number, and by how far away hosts are.

pub(super) mod contact;
pub(super) mod link;
pub(super) mod names;
pub(super) mod scale;
pub(super) mod workers;

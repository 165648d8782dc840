//! Code shared by the stand-ins: node keys, peer connections and an HTTP server. Loom's stand-in is
//! here too, because it is built in two versions.
//!
//! A stand-in is a small program that imitates the external behaviour of a system whose real
//! program is not available to the tests.

pub mod geth_key;
pub mod http;
pub mod links;
pub mod loom;
pub mod release;

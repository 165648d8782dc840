//! Modules that manage Kubernetes objects with server-side apply, through a small built-in API
//! client.
//!
//! kube-rs is not used because it needs its own async stack (tokio, hyper, tower and a second HTTP
//! client). With kube 5 (`client`, `rustls-tls`, `ring`) and its dynamic objects, the packed agent
//! is 5,096,388 bytes instead of 3,977,092, and the limit is 4,194,304. Requests therefore use the
//! same HTTP client as other modules. The unit tests run against a mock API server (`server.rs`).

pub(crate) mod api;
pub mod cluster;
pub(crate) mod compare;
pub(crate) mod config;
mod definition;
mod field_manager;
pub mod info;
pub mod object;
mod planned;
pub mod secrets;
#[cfg(test)]
mod server;

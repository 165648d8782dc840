//! The messages between the controller and the agent on a host, and the values that they carry.

pub mod arguments;
pub mod byte_text;
mod caseless;
pub mod change;
mod compat;
pub mod hash_map;
mod home;
pub mod ledger;
pub mod listing;
pub mod messages;
#[doc(hidden)]
pub mod model;
mod name_service;
pub mod outcome;
pub mod protection;
pub mod review;
#[doc(hidden)]
pub mod unstable;
pub mod value;
pub mod wildcard;
#[doc(hidden)]
pub mod wire;
mod withheld;

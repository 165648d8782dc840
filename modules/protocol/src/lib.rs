//! The messages between the controller and the agent on a host, and the values that they carry.

pub mod arguments;
pub mod byte_text;
pub mod caseless;
pub mod change;
pub mod hash_map;
pub mod home;
pub mod kind;
pub mod ledger;
pub mod listing;
pub mod model;
pub mod name_service;
pub mod outcome;
pub mod protection;
pub mod url_passwords;
pub mod value;
pub mod wildcard;
pub mod wire;
pub mod withheld;

//! What `engine` and the agent on a host say to each other, and the values that it is about.

pub mod arguments;
pub mod byte_text;
pub mod change;
pub mod hash_map;
pub mod ledger;
pub mod listing;
pub mod messages;
pub mod outcome;
pub mod review;
pub mod value;
pub mod wildcard;

//! Modules for web servers and HTTP requests.

pub mod apache2_module {
    pub use ::system::web::apache2_module::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod get_url {
    pub use ::system::web::get_url::{Args, MODULE, MODULE_TRAITS};
}

pub mod haproxy {
    pub use ::system::web::haproxy::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod uri {
    pub use ::system::web::uri::released::Args;
    pub use ::system::web::uri::{BodyFormat, Follow, MODULE, MODULE_TRAITS};
}

//! Modules for web servers and HTTP requests.

pub mod apache2_module;
mod download_origin;
pub mod get_url;
pub mod haproxy;
pub mod uri;

//! Ansible collections on the controller: discovery, `meta/runtime.yml` routing, and the installed
//! ansible-core.

pub mod bundled;
pub mod installed;
pub(crate) mod plugin_names;
pub mod redirects;
pub mod runtime;

//! The upstream versions that the built-in modules follow.

use contract::module::Module;

/// The collection of ansible-core's own modules.
pub const CORE: &str = "ansible.builtin";

/// Each collection's names and versions. These are the versions in Ansible 14.5 and, if its major
/// version differs, in Ansible 15. A collection that is in neither has only a major version.
const COLLECTIONS: &[(&[&str], &[&str])] = &[
    (&[CORE], &[language::ANSIBLE_CORE_VERSION]),
    (&["amazon.aws"], &["11.4.0", "12.0.0"]),
    (&["ansible.posix"], &["2.2.2"]),
    (&["community.crypto"], &["3.5.0"]),
    (&["community.docker"], &["5.4.0"]),
    (&["community.general"], &["13.5.0", "14.0.1"]),
    (&["community.libvirt"], &["2.3.0"]),
    (&["community.mongodb"], &["1.8.0"]),
    (&["community.mysql", "ansible.mysql"], &["5.2.0"]),
    (&["community.postgresql"], &["4.2.0", "5.1.1"]),
    (&["community.rabbitmq"], &["1.7.0"]),
    (&["containers.podman"], &["1.21.0"]),
    (&["debops.debops"], &["3"]),
    (&["gluster.gluster"], &["1"]),
    (&["kubernetes.core"], &["6.6.0"]),
    (&["openvswitch.openvswitch"], &["2"]),
];

fn entry(module: &Module) -> (&'static [&'static str], &'static [&'static str]) {
    COLLECTIONS
        .iter()
        .copied()
        .find(|(names, _)| names.contains(&module.collection))
        .unwrap_or_default()
}

/// Returns the versions of its collection that a module follows. This project's own modules have
/// none.
pub fn versions(module: &Module) -> &'static [&'static str] {
    entry(module).1
}

/// Returns the names of a module's upstream collection, which may have been renamed.
pub(super) fn collections(module: &Module) -> impl Iterator<Item = &'static str> {
    entry(module).0.iter().copied()
}

//! The module registry, with one line per module.

use crate::module::{Foresight, Module};
use protocol::arguments::FromValue;
use protocol::hash_map::HashMap;
use protocol::value::{Map, Value};
use std::sync::OnceLock;

/// All modules.
pub const MODULES: &[Module] = &[
    crate::files::acl::MODULE,
    crate::system::alternatives::MODULE,
    crate::web::apache2_module::MODULE,
    crate::packages::apk::MODULE,
    crate::packages::apt::MODULE,
    crate::packages::sources::apt_key::MODULE,
    crate::packages::sources::apt_repository::MODULE,
    crate::files::archives::archive::create::MODULE,
    crate::files::assemble::MODULE,
    crate::commands::async_status::MODULE,
    crate::accounts::authorized_key::MODULE,
    crate::packages::binary::MODULE,
    crate::files::edit::blockinfile::MODULE,
    crate::system::capabilities::MODULE,
    crate::network::cloudflare_dns::MODULE,
    crate::commands::command::MODULE,
    crate::packages::languages::composer::MODULE,
    crate::files::copy::MODULE,
    crate::services::cron::MODULE,
    crate::storage::crypttab::MODULE,
    crate::packages::sources::deb822_repository::MODULE,
    crate::packages::selections::debconf::MODULE,
    crate::source_control::deploy_helper::MODULE,
    crate::packages::dnf::MODULE,
    crate::containers::docker::image::build::MODULE,
    crate::containers::docker::container::MODULE,
    crate::containers::docker::exec::MODULE,
    crate::containers::docker::image::MODULE,
    crate::containers::docker::info::container::MODULE,
    crate::containers::docker::info::host::MODULE,
    crate::containers::docker::info::image::MODULE,
    crate::containers::docker::info::network::MODULE,
    crate::containers::docker::info::volume::MODULE,
    crate::containers::docker::login::MODULE,
    crate::containers::docker::network::MODULE,
    crate::containers::docker::prune::MODULE,
    crate::containers::docker::image::pull::MODULE,
    crate::containers::docker::image::remove::MODULE,
    crate::containers::docker::swarm::cluster::MODULE,
    crate::containers::docker::swarm::config::MODULE,
    crate::containers::docker::swarm::info::MODULE,
    crate::containers::docker::swarm::info::nodes::MODULE,
    crate::containers::docker::swarm::node::MODULE,
    crate::containers::docker::swarm::secret::MODULE,
    crate::containers::docker::swarm::service::MODULE,
    crate::containers::docker::swarm::stack::MODULE,
    crate::containers::docker::image::tag::MODULE,
    crate::containers::docker::volume::MODULE,
    crate::packages::selections::dpkg_divert::MODULE,
    crate::packages::selections::dpkg_divert::debops::MODULE,
    crate::packages::selections::dpkg_selections::MODULE,
    crate::facts::ec2_metadata_facts::MODULE,
    crate::commands::expect::MODULE,
    crate::files::file::MODULE,
    crate::files::filesize::MODULE,
    crate::storage::filesystem::MODULE,
    crate::files::find::MODULE,
    crate::network::firewall::MODULE,
    crate::network::firewalld::MODULE,
    crate::packages::flatpak::MODULE,
    crate::packages::flatpak::remote::MODULE,
    crate::packages::homebrew::cask::MODULE,
    crate::packages::homebrew::formula::MODULE,
    crate::packages::homebrew::tap::MODULE,
    crate::commands::external_module::MODULE,
    crate::packages::languages::gem::MODULE,
    crate::files::edit::genesis::MODULE,
    crate::web::get_url::MODULE,
    crate::facts::getent::MODULE,
    crate::source_control::git::MODULE,
    crate::source_control::git_config::MODULE,
    crate::storage::gluster::peer::MODULE,
    crate::storage::gluster::volume::MODULE,
    crate::accounts::group::MODULE,
    crate::web::haproxy::MODULE,
    crate::containers::helm::release::MODULE,
    crate::containers::helm::repository::MODULE,
    crate::system::hostname::MODULE,
    crate::accounts::htpasswd::MODULE,
    crate::files::edit::ini_file::MODULE,
    crate::network::iptables::MODULE,
    crate::databases::keyvalue::consul::MODULE,
    crate::databases::keyvalue::etcd::MODULE,
    crate::databases::keyvalue::znode::MODULE,
    crate::network::known_hosts::MODULE,
    crate::containers::kubernetes::cluster::MODULE,
    crate::containers::kubernetes::info::MODULE,
    crate::containers::kubernetes::object::MODULE,
    crate::containers::libvirt::domain::MODULE,
    crate::containers::libvirt::network::MODULE,
    crate::containers::libvirt::pool::MODULE,
    crate::services::launchd::MODULE,
    crate::files::edit::lineinfile::MODULE,
    crate::system::locale_gen::MODULE,
    crate::storage::lvm::group::MODULE,
    crate::storage::lvm::volume::MODULE,
    crate::commands::make::MODULE,
    crate::system::modprobe::MODULE,
    crate::system::osx_defaults::MODULE,
    crate::databases::mongodb_user::MODULE,
    crate::storage::mount::MODULE,
    crate::facts::mount_facts::MODULE,
    crate::databases::mysql::db::MODULE,
    crate::databases::mysql::query::MODULE,
    crate::databases::mysql::replication::MODULE,
    crate::databases::mysql::user::MODULE,
    crate::databases::mysql::variables::MODULE,
    crate::network::nmcli::MODULE,
    crate::packages::languages::npm::MODULE,
    crate::certificates::openssh_keypair::MODULE,
    crate::certificates::openssl::certificate::MODULE,
    crate::certificates::openssl::convert::MODULE,
    crate::certificates::openssl::crl::MODULE,
    crate::certificates::openssl::csr::MODULE,
    crate::certificates::openssl::dhparam::MODULE,
    crate::certificates::openssl::key::MODULE,
    crate::certificates::openssl::pipe::certificate::MODULE,
    crate::certificates::openssl::pipe::csr::MODULE,
    crate::certificates::openssl::pipe::key::MODULE,
    crate::certificates::openssl::pkcs12::MODULE,
    crate::certificates::openssl::publickey::MODULE,
    crate::certificates::openssl::signature::MODULE,
    crate::certificates::openssl::signature::info::MODULE,
    crate::network::openvswitch::bridge::MODULE,
    crate::network::openvswitch::db::MODULE,
    crate::packages::package::MODULE,
    crate::facts::package_facts::MODULE,
    crate::packages::pacman::MODULE,
    crate::accounts::pam_limits::MODULE,
    crate::accounts::pamd::MODULE,
    crate::storage::parted::MODULE,
    crate::commands::ping::MODULE,
    crate::packages::languages::pip::MODULE,
    crate::containers::podman::container::MODULE,
    crate::containers::podman::image::MODULE,
    crate::containers::podman::info::container::MODULE,
    crate::containers::podman::info::image::MODULE,
    crate::containers::podman::pod::MODULE,
    crate::databases::postgresql::db::MODULE,
    crate::databases::postgresql::ext::MODULE,
    crate::databases::postgresql::membership::MODULE,
    crate::databases::postgresql::ping::MODULE,
    crate::databases::postgresql::privs::MODULE,
    crate::databases::postgresql::query::MODULE,
    crate::databases::postgresql::schema::MODULE,
    crate::databases::postgresql::user::MODULE,
    crate::databases::rabbitmq::plugin::MODULE,
    crate::databases::rabbitmq::policy::MODULE,
    crate::databases::rabbitmq::user::MODULE,
    crate::databases::rabbitmq::vhost::MODULE,
    crate::files::edit::replace::MODULE,
    crate::packages::sources::rhsm_repository::MODULE,
    crate::packages::sources::rpm_key::MODULE,
    crate::commands::script::MODULE,
    crate::selinux::seboolean::MODULE,
    crate::selinux::sefcontext::MODULE,
    crate::selinux::MODULE,
    crate::selinux::selinux_permissive::MODULE,
    crate::selinux::seport::MODULE,
    crate::services::service::MODULE,
    crate::facts::service_facts::MODULE,
    crate::facts::setup::MODULE,
    crate::commands::shell::MODULE,
    crate::files::slurp::MODULE,
    crate::packages::snap::MODULE,
    crate::files::stat::MODULE,
    crate::source_control::subversion::MODULE,
    crate::accounts::sudoers::MODULE,
    crate::services::supervisorctl::MODULE,
    crate::files::synchronize::MODULE,
    crate::system::sysctl::MODULE,
    crate::services::systemd::MODULE,
    crate::services::systemd_unit::MODULE,
    crate::services::sysvinit::MODULE,
    crate::files::tempfile::MODULE,
    crate::system::timezone::MODULE,
    crate::network::ufw::MODULE,
    crate::files::archives::unarchive::MODULE,
    crate::web::uri::MODULE,
    crate::accounts::user::MODULE,
    crate::commands::wait_for::MODULE,
    crate::certificates::x509::certificate::MODULE,
    crate::certificates::x509::convert::MODULE,
    crate::certificates::x509::crl::MODULE,
    crate::certificates::x509::csr::MODULE,
    crate::certificates::x509::private_key::MODULE,
    crate::certificates::x509::public_key::MODULE,
    crate::files::edit::xml::MODULE,
    crate::packages::sources::yum_repository::MODULE,
    crate::packages::selections::yum_versionlock::MODULE,
    crate::storage::zfs::MODULE,
    crate::packages::zypper::MODULE,
    crate::packages::sources::zypper_repository::MODULE,
];

/// The namespaces between whose collections modules have moved, keeping their names.
const ANSIBLE_NAMESPACES: &[&str] = &["ansible", "community"];

/// Returns the module with this short or fully qualified name (`file`, `ansible.builtin.file`,
/// `systemd_service`). A module in a third-party collection is a different module, even if it has
/// the same short name.
pub fn find(name: &str) -> Option<&'static Module> {
    let short = name.rsplit('.').next().unwrap_or(name);
    let space = name.split_once('.').map(|(space, _)| space);
    let kin = |m: &&Module| {
        space.is_none_or(|space| {
            ANSIBLE_NAMESPACES.contains(&space) || m.collection.split('.').next() == Some(space)
        })
    };
    let mut named = by_name().get(short)?.iter().copied();
    named.find(kin)
}

/// Returns true if the named module is read-only, whatever its arguments.
pub fn only_reads(name: &str) -> bool {
    find(name).is_some_and(|module| module.foresight == Foresight::Reads)
}

/// Returns true if a task with this module, given by its short name, stops, disables or masks the
/// unit in its argument `name`.
pub fn stops_unit(module: &str, args: &Map) -> bool {
    let is = |name: &str, wanted: bool| {
        args.get(name).is_some_and(|value| bool::from_value(value).is_ok_and(|flag| flag == wanted))
    };
    let stops = args.get("state").and_then(Value::as_str) == Some("stopped")
        || is("enabled", false)
        || is("masked", true);
    stops && matches!(module, "service" | "systemd" | "systemd_service")
}

/// Modules that fill a directory with content that a plan may not know: a copied directory, a
/// checkout, an archive's files, libraries.
const DIRECTORY_FILLING_MODULES: [&str; 10] = [
    "composer",
    "copy",
    "deploy_helper",
    "git",
    "make",
    "npm",
    "pip",
    "subversion",
    "synchronize",
    "unarchive",
];

/// Returns the path that a task writes to, from `path`, `dest`, `virtualenv`, `working_dir` or
/// `chdir`; `None` if it has none or it is unknown. It ends with a slash if the module may create
/// more below it.
pub fn place_named(module: &str, args: &Map) -> Option<String> {
    place_of(find(module), args)
}

/// Returns the path that a task writes to, like `place_named`, for a module that was looked up
/// before. The core agent must not call [`find`], which would link all modules into it.
pub(crate) fn place_of(module: Option<&Module>, args: &Map) -> Option<String> {
    let names = ["path", "dest", "virtualenv", "working_dir", "chdir"];
    let path = names
        .iter()
        .find_map(|name| args.get(*name))
        .filter(|path| path.first_unknown().is_none())?
        .reveal()
        .to_string();
    let fills = module.is_some_and(|module| DIRECTORY_FILLING_MODULES.contains(&module.name));
    Some(if fills && !path.ends_with('/') { path + "/" } else { path })
}

type Names = HashMap<&'static str, Vec<&'static Module>>;

/// Returns the modules by short name. They are looked up several times per task and host.
fn by_name() -> &'static Names {
    static NAMES: OnceLock<Names> = OnceLock::new();
    NAMES.get_or_init(|| {
        let mut names = Names::default();
        for module in MODULES {
            std::iter::once(&module.name)
                .chain(module.aliases)
                .for_each(|name| names.entry(name).or_default().push(module));
        }
        names
    })
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn modules_of_other_collections_are_others() {
        for (name, found) in [
            ("file", true),
            ("ansible.legacy.file", true),
            ("community.general.docker_network", true),
            ("debops.debops.dpkg_divert", true),
            ("debops.debops.file", false),
            ("me.mine.file", false),
        ] {
            assert_eq!(find(name).is_some(), found, "{name}");
        }
        let collection = |name: &str| find(name).map(|module| module.collection);
        assert_eq!(
            (collection("debops.debops.dpkg_divert"), collection("dpkg_divert")),
            (Some("debops.debops"), Some("community.general"))
        );
    }
}

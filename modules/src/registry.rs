//! The module registry, with one line per module.

use contract::module::{Foresight, Module};
use protocol::arguments::FromValue;
use protocol::hash_map::HashMap;
use protocol::value::{Map, Value};
use std::sync::OnceLock;

/// All modules.
pub const MODULES: &[Module] = &[
    system::files::acl::MODULE,
    system::settings::alternatives::MODULE,
    system::web::apache2_module::MODULE,
    system::packages::apk::MODULE,
    system::packages::apt::MODULE,
    system::packages::sources::apt_key::MODULE,
    system::packages::sources::apt_repository::MODULE,
    system::files::archives::archive::create::MODULE,
    system::files::assemble::MODULE,
    system::commands::async_status::MODULE,
    system::accounts::authorized_key::MODULE,
    system::packages::binary::MODULE,
    system::files::edit::blockinfile::MODULE,
    system::settings::capabilities::MODULE,
    system::network::cloudflare_dns::MODULE,
    system::commands::command::MODULE,
    system::packages::languages::composer::MODULE,
    system::files::copy::MODULE,
    system::services::cron::MODULE,
    system::storage::crypttab::MODULE,
    system::packages::sources::deb822_repository::MODULE,
    system::packages::selections::debconf::MODULE,
    system::source_control::deploy_helper::MODULE,
    system::packages::dnf::MODULE,
    containers::docker::image::build::MODULE,
    containers::docker::container::MODULE,
    containers::docker::exec::MODULE,
    containers::docker::image::MODULE,
    containers::docker::info::container::MODULE,
    containers::docker::info::host::MODULE,
    containers::docker::info::image::MODULE,
    containers::docker::info::network::MODULE,
    containers::docker::info::volume::MODULE,
    containers::docker::login::MODULE,
    containers::docker::network::MODULE,
    containers::docker::prune::MODULE,
    containers::docker::image::pull::MODULE,
    containers::docker::image::remove::MODULE,
    containers::docker::swarm::cluster::MODULE,
    containers::docker::swarm::config::MODULE,
    containers::docker::swarm::info::MODULE,
    containers::docker::swarm::info::nodes::MODULE,
    containers::docker::swarm::node::MODULE,
    containers::docker::swarm::secret::MODULE,
    containers::docker::swarm::service::MODULE,
    containers::docker::swarm::stack::MODULE,
    containers::docker::image::tag::MODULE,
    containers::docker::volume::MODULE,
    system::packages::selections::dpkg_divert::MODULE,
    system::packages::selections::dpkg_divert::debops::MODULE,
    system::packages::selections::dpkg_selections::MODULE,
    system::facts::ec2_metadata_facts::MODULE,
    system::commands::expect::MODULE,
    system::files::file::MODULE,
    system::files::filesize::MODULE,
    system::storage::filesystem::MODULE,
    system::files::find::MODULE,
    system::network::firewall::MODULE,
    system::network::firewalld::MODULE,
    system::packages::flatpak::MODULE,
    system::packages::flatpak::remote::MODULE,
    system::packages::homebrew::cask::MODULE,
    system::packages::homebrew::formula::MODULE,
    system::packages::homebrew::tap::MODULE,
    system::commands::external_module::MODULE,
    system::packages::languages::gem::MODULE,
    system::files::edit::genesis::MODULE,
    system::web::get_url::MODULE,
    system::facts::getent::MODULE,
    system::source_control::git::MODULE,
    system::source_control::git_config::MODULE,
    system::storage::gluster::peer::MODULE,
    system::storage::gluster::volume::MODULE,
    system::accounts::group::MODULE,
    system::web::haproxy::MODULE,
    containers::helm::release::MODULE,
    containers::helm::repository::MODULE,
    system::settings::hostname::MODULE,
    system::accounts::htpasswd::MODULE,
    system::files::edit::ini_file::MODULE,
    system::network::iptables::MODULE,
    databases::keyvalue::consul::MODULE,
    databases::keyvalue::etcd::MODULE,
    databases::keyvalue::znode::MODULE,
    system::network::known_hosts::MODULE,
    containers::kubernetes::cluster::MODULE,
    containers::kubernetes::info::MODULE,
    containers::kubernetes::object::MODULE,
    containers::libvirt::domain::MODULE,
    containers::libvirt::network::MODULE,
    containers::libvirt::pool::MODULE,
    system::services::launchd::MODULE,
    system::files::edit::lineinfile::MODULE,
    system::settings::locale_gen::MODULE,
    system::storage::lvm::group::MODULE,
    system::storage::lvm::volume::MODULE,
    system::commands::make::MODULE,
    system::settings::modprobe::MODULE,
    system::settings::osx_defaults::MODULE,
    databases::mongodb_user::MODULE,
    system::storage::mount::MODULE,
    system::facts::mount_facts::MODULE,
    databases::mysql::db::MODULE,
    databases::mysql::query::MODULE,
    databases::mysql::replication::MODULE,
    databases::mysql::user::MODULE,
    databases::mysql::variables::MODULE,
    system::network::nmcli::MODULE,
    system::packages::languages::npm::MODULE,
    certificates::openssh_keypair::MODULE,
    certificates::openssl::certificate::MODULE,
    certificates::openssl::convert::MODULE,
    certificates::openssl::crl::MODULE,
    certificates::openssl::csr::MODULE,
    certificates::openssl::dhparam::MODULE,
    certificates::openssl::key::MODULE,
    certificates::openssl::pipe::certificate::MODULE,
    certificates::openssl::pipe::csr::MODULE,
    certificates::openssl::pipe::key::MODULE,
    certificates::openssl::pkcs12::MODULE,
    certificates::openssl::publickey::MODULE,
    certificates::openssl::signature::MODULE,
    certificates::openssl::signature::info::MODULE,
    system::network::openvswitch::bridge::MODULE,
    system::network::openvswitch::db::MODULE,
    system::packages::package::MODULE,
    system::facts::package_facts::MODULE,
    system::packages::pacman::MODULE,
    system::accounts::pam_limits::MODULE,
    system::accounts::pamd::MODULE,
    system::storage::parted::MODULE,
    system::commands::ping::MODULE,
    system::packages::languages::pip::MODULE,
    containers::podman::container::MODULE,
    containers::podman::image::MODULE,
    containers::podman::info::container::MODULE,
    containers::podman::info::image::MODULE,
    containers::podman::pod::MODULE,
    databases::postgresql::db::MODULE,
    databases::postgresql::ext::MODULE,
    databases::postgresql::membership::MODULE,
    databases::postgresql::ping::MODULE,
    databases::postgresql::privs::MODULE,
    databases::postgresql::query::MODULE,
    databases::postgresql::schema::MODULE,
    databases::postgresql::user::MODULE,
    databases::rabbitmq::plugin::MODULE,
    databases::rabbitmq::policy::MODULE,
    databases::rabbitmq::user::MODULE,
    databases::rabbitmq::vhost::MODULE,
    system::files::edit::replace::MODULE,
    system::packages::sources::rhsm_repository::MODULE,
    system::packages::sources::rpm_key::MODULE,
    system::commands::script::MODULE,
    system::selinux::seboolean::MODULE,
    system::selinux::sefcontext::MODULE,
    system::selinux::MODULE,
    system::selinux::selinux_permissive::MODULE,
    system::selinux::seport::MODULE,
    system::services::service::MODULE,
    system::facts::service_facts::MODULE,
    system::facts::setup::MODULE,
    system::commands::shell::MODULE,
    system::files::slurp::MODULE,
    system::packages::snap::MODULE,
    system::files::stat::MODULE,
    system::source_control::subversion::MODULE,
    system::accounts::sudoers::MODULE,
    system::services::supervisorctl::MODULE,
    system::files::synchronize::MODULE,
    system::settings::sysctl::MODULE,
    system::services::systemd::MODULE,
    system::services::systemd_unit::MODULE,
    system::services::sysvinit::MODULE,
    system::files::tempfile::MODULE,
    system::settings::timezone::MODULE,
    system::network::ufw::MODULE,
    system::files::archives::unarchive::MODULE,
    system::web::uri::MODULE,
    system::accounts::user::MODULE,
    system::commands::wait_for::MODULE,
    certificates::x509::certificate::MODULE,
    certificates::x509::convert::MODULE,
    certificates::x509::crl::MODULE,
    certificates::x509::csr::MODULE,
    certificates::x509::private_key::MODULE,
    certificates::x509::public_key::MODULE,
    system::files::edit::xml::MODULE,
    system::packages::sources::yum_repository::MODULE,
    system::packages::selections::yum_versionlock::MODULE,
    system::storage::zfs::MODULE,
    system::packages::zypper::MODULE,
    system::packages::sources::zypper_repository::MODULE,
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

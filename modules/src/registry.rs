//! The module registry, with one line per module.

use contract::module::{Foresight, Module};
use host::traits::ModuleTraits;
use protocol::arguments::FromValue;
use protocol::hash_map::HashMap;
use protocol::value::{Map, Value};
use std::borrow::Cow;
use std::sync::OnceLock;

/// Declares `MODULES` and `TRAITS` from the paths of the modules' files.
macro_rules! register {
    ($($($path:ident)::+,)*) => {
        /// All modules.
        pub const MODULES: &[Module] = &TABLE;

        /// A constant table would be compiled again, with the modules' generic code, in every crate
        /// that uses it.
        static TABLE: [Module; [$(stringify!($($path)::+)),*].len()] = [$($($path)::+::MODULE),*];

        /// Each module's name, aliases and traits. Unlike `MODULES`, it refers to no code, so the
        /// core agent can use it.
        const TRAITS: &[(&str, &[&str], &ModuleTraits)] = &[$(
            ($($path)::+::MODULE.name, $($path)::+::MODULE.aliases, &$($path)::+::MODULE_TRAITS)
        ),*];
    };
}

register! {
    system::files::acl,
    system::settings::alternatives,
    system::web::apache2_module,
    system::packages::apk,
    system::packages::apt,
    system::packages::sources::apt_key,
    system::packages::sources::apt_repository,
    system::files::archives::archive::create,
    system::files::assemble,
    system::commands::async_status,
    system::accounts::authorized_key,
    system::packages::binary,
    system::files::edit::blockinfile,
    system::settings::capabilities,
    system::network::cloudflare_dns,
    system::commands::command,
    system::packages::languages::composer,
    system::files::edit::config_keys,
    system::files::copy,
    system::services::cron,
    system::storage::crypttab,
    system::packages::sources::deb822_repository,
    system::packages::selections::debconf,
    system::source_control::deploy_helper,
    system::packages::dnf,
    containers::docker::image::build,
    containers::docker::compose,
    containers::docker::container,
    containers::docker::exec,
    containers::docker::image,
    containers::docker::info::container,
    containers::docker::info::host,
    containers::docker::info::image,
    containers::docker::info::network,
    containers::docker::info::volume,
    containers::docker::login,
    containers::docker::network,
    containers::docker::prune,
    containers::docker::image::pull,
    containers::docker::image::remove,
    containers::docker::swarm::cluster,
    containers::docker::swarm::config,
    containers::docker::swarm::info,
    containers::docker::swarm::info::nodes,
    containers::docker::swarm::node,
    containers::docker::swarm::secret,
    containers::docker::swarm::service,
    containers::docker::swarm::stack,
    containers::docker::image::tag,
    containers::docker::volume,
    system::packages::selections::dpkg_divert,
    system::packages::selections::dpkg_divert::debops,
    system::packages::selections::dpkg_selections,
    system::facts::ec2_metadata_facts,
    system::commands::expect,
    system::files::file,
    system::files::filesize,
    system::storage::filesystem,
    system::files::find,
    system::network::firewall,
    system::network::firewalld,
    system::packages::flatpak,
    system::packages::flatpak::remote,
    system::packages::homebrew::cask,
    system::packages::homebrew::formula,
    system::packages::homebrew::tap,
    system::commands::external_module,
    system::packages::languages::gem,
    system::files::edit::genesis,
    system::web::get_url,
    system::facts::getent,
    system::source_control::git,
    system::source_control::git_config,
    system::storage::gluster::peer,
    system::storage::gluster::volume,
    system::accounts::group,
    system::web::haproxy,
    containers::helm::release,
    containers::helm::repository,
    system::settings::hostname,
    system::accounts::htpasswd,
    system::files::edit::ini_file,
    system::network::iptables,
    databases::keyvalue::consul,
    databases::keyvalue::etcd,
    databases::keyvalue::znode,
    system::network::known_hosts,
    containers::kubernetes::cluster,
    containers::kubernetes::info,
    containers::kubernetes::object,
    containers::libvirt::domain,
    containers::libvirt::network,
    containers::libvirt::pool,
    system::services::launchd,
    system::files::edit::lineinfile,
    system::settings::locale_gen,
    system::storage::lvm::group,
    system::storage::lvm::volume,
    system::commands::make,
    system::settings::modprobe,
    system::settings::osx_defaults,
    databases::mongodb_user,
    system::storage::mount,
    system::facts::mount_facts,
    databases::mysql::db,
    databases::mysql::query,
    databases::mysql::replication,
    databases::mysql::user,
    databases::mysql::variables,
    system::network::nmcli,
    system::packages::languages::npm,
    certificates::openssh_keypair,
    certificates::openssl::certificate,
    certificates::openssl::convert,
    certificates::openssl::crl,
    certificates::openssl::csr,
    certificates::openssl::dhparam,
    certificates::openssl::key,
    certificates::openssl::pipe::certificate,
    certificates::openssl::pipe::csr,
    certificates::openssl::pipe::key,
    certificates::openssl::pkcs12,
    certificates::openssl::publickey,
    certificates::openssl::signature,
    certificates::openssl::signature::info,
    system::network::openvswitch::bridge,
    system::network::openvswitch::db,
    system::packages::package,
    system::facts::package_facts,
    system::packages::pacman,
    system::accounts::pam_limits,
    system::accounts::pamd,
    system::storage::parted,
    system::commands::ping,
    system::packages::languages::pip,
    containers::podman::container,
    containers::podman::image,
    containers::podman::info::container,
    containers::podman::info::image,
    containers::podman::pod,
    databases::postgresql::db,
    databases::postgresql::ext,
    databases::postgresql::membership,
    databases::postgresql::ping,
    databases::postgresql::privs,
    databases::postgresql::query,
    databases::postgresql::schema,
    databases::postgresql::user,
    databases::rabbitmq::plugin,
    databases::rabbitmq::policy,
    databases::rabbitmq::user,
    databases::rabbitmq::vhost,
    system::files::edit::replace,
    system::packages::sources::rhsm_repository,
    system::packages::sources::rpm_key,
    system::commands::script,
    system::selinux::seboolean,
    system::selinux::sefcontext,
    system::selinux,
    system::selinux::selinux_permissive,
    system::selinux::seport,
    system::services::service,
    system::facts::service_facts,
    system::facts::setup,
    system::commands::shell,
    system::files::slurp,
    system::packages::snap,
    system::files::stat,
    system::source_control::subversion,
    system::accounts::sudoers,
    system::services::supervisorctl,
    system::files::synchronize,
    system::settings::sysctl,
    system::services::systemd,
    system::services::systemd_unit,
    system::services::sysvinit,
    system::files::tempfile,
    system::settings::timezone,
    system::network::ufw,
    system::files::archives::unarchive,
    system::web::uri,
    system::accounts::user,
    system::commands::wait_for,
    certificates::x509::certificate,
    certificates::x509::convert,
    certificates::x509::crl,
    certificates::x509::csr,
    certificates::x509::private_key,
    certificates::x509::public_key,
    system::files::edit::xml,
    system::packages::sources::yum_repository,
    system::packages::selections::yum_versionlock,
    system::storage::zfs,
    system::packages::zypper,
    system::packages::sources::zypper_repository,
}

/// The collections that took over Ansible's modules when it was split, and that redirect to them.
/// Each qualifies the short name of any built-in module.
const UMBRELLA_COLLECTIONS: &[&str] =
    &["ansible.builtin", "ansible.legacy", "ansible.posix", "community.general"];

/// Collections that were renamed: the name in the modules' declarations, and the other name.
const RENAMED_COLLECTIONS: &[(&str, &str)] =
    &[("community.mysql", "ansible.mysql"), ("kubernetes.core", "community.kubernetes")];

/// Returns the module with this short or fully qualified name (`file`, `ansible.builtin.file`,
/// `systemd_service`). A module in another collection is a different module, even if it has the
/// same short name.
pub fn find(name: &str) -> Option<&'static Module> {
    let Some((collection, short)) = name.rsplit_once('.') else {
        return by_name().get(name)?.first().copied();
    };
    by_name().get(short)?.iter().copied().find(|module| {
        module.collection == collection
            || UMBRELLA_COLLECTIONS.contains(&collection)
            || RENAMED_COLLECTIONS.contains(&(module.collection, collection))
            // This project's own modules have a namespace, but no collection name.
            || collection.split('.').next() == Some(module.collection)
    })
}

/// Returns the shortest name for which [`find`] returns this module. It is fully qualified only if
/// the short name means another module.
pub fn unambiguous_name(module: &Module) -> Cow<'static, str> {
    if find(module.name).is_some_and(|first| first.collection != module.collection) {
        Cow::Owned(format!("{}.{}", module.collection, module.name))
    } else {
        Cow::Borrowed(module.name)
    }
}

/// Returns the traits of the module with this short name or alias. Any other name has no traits,
/// which includes qualified names and actions that run only on the controller. Unlike [`find`],
/// this links no modules into the core agent.
pub fn traits(short_name: &str) -> &'static ModuleTraits {
    static BY_NAME: OnceLock<HashMap<&'static str, &'static ModuleTraits>> = OnceLock::new();
    let by_name = BY_NAME.get_or_init(|| {
        let mut by_name = HashMap::default();
        for &(name, aliases, traits) in TRAITS {
            for name in std::iter::once(name).chain(aliases.iter().copied()) {
                // As in `find`, a short name means the first module that has it.
                by_name.entry(name).or_insert(traits);
            }
        }
        by_name
    });
    by_name.get(short_name).copied().unwrap_or(&ModuleTraits::NONE)
}

/// Returns true if the named module is read-only, whatever its arguments.
pub fn is_read_only(name: &str) -> bool {
    find(name).is_some_and(|module| module.foresight == Foresight::Reads)
}

/// Returns true if a task with this module, given by its short name, stops, disables or masks the
/// unit in its argument `name`.
pub fn stops_unit(module: &str, args: &Map) -> bool {
    let flag_equals = |name: &str, wanted: bool| {
        args.get(name).is_some_and(|value| bool::from_value(value).is_ok_and(|flag| flag == wanted))
    };
    let stops = args.get("state").and_then(Value::as_str) == Some("stopped")
        || flag_equals("enabled", false)
        || flag_equals("masked", true);
    stops && traits(module).controls_systemd_units
}

/// Returns the path that a task writes to, from `path`, `dest`, `virtualenv`, `working_dir` or
/// `chdir`; `None` if it has none or it is unknown. It ends with a slash if the module may create
/// more below it.
pub fn written_path(module: &str, args: &Map) -> Option<String> {
    destination_path(find(module), args)
}

/// Returns the path that a task writes to, like `written_path`, for a module that was looked up
/// before. The core agent must not call [`find`], which would link all modules into it.
pub(crate) fn destination_path(module: Option<&Module>, args: &Map) -> Option<String> {
    let names = ["path", "dest", "virtualenv", "working_dir", "chdir"];
    let path = names
        .iter()
        .find_map(|name| args.get(*name))
        .filter(|path| path.first_unknown().is_none())?
        .reveal()
        .to_string();
    let fills_directory = module.is_some_and(|module| traits(module.name).fills_directory);
    Some(if fills_directory && !path.ends_with('/') { path + "/" } else { path })
}

type ModulesByName = HashMap<&'static str, Vec<&'static Module>>;

/// Returns the modules by short name. They are looked up several times per task and host.
fn by_name() -> &'static ModulesByName {
    static NAMES: OnceLock<ModulesByName> = OnceLock::new();
    NAMES.get_or_init(|| {
        let mut names = ModulesByName::default();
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
    use super::{MODULES, find, unambiguous_name};

    #[test]
    fn a_request_names_the_module_that_the_task_called() {
        for module in MODULES {
            let found = find(&unambiguous_name(module)).map(|found| (found.collection, found.name));
            assert_eq!(found, Some((module.collection, module.name)));
        }
    }

    #[test]
    fn modules_of_other_collections_are_distinct() {
        for (name, found) in [
            ("file", true),
            ("ansible.legacy.file", true),
            ("community.general.docker_network", true),
            ("debops.debops.dpkg_divert", true),
            ("debops.debops.file", false),
            ("me.mine.file", false),
            ("community.routeros.command", false),
            ("community.hrobot.firewall", false),
            ("ansible.windows.setup", false),
            ("ansible.mysql.mysql_db", true),
            ("community.kubernetes.k8s", true),
            ("engine.builtin.firewall", true),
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

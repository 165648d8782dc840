//! Names that programs would parse as options are refused.

use contract::module::Module;
use protocol::arguments::Arguments;
use protocol::value::Value;
use serde_json::json;

fn refused_argument(module: &str, args: serde_json::Value) -> Option<String> {
    let module = crate::registry::find(module).unwrap();
    (module.check)(Value::from_json(&args).as_map().unwrap()).err().and_then(|error| error.argument)
}

#[test]
fn names_are_not_parsed_as_options() {
    let git = |name: &str, value: &str| {
        refused_argument("git", json!({"repo": "r", "dest": "/d", name: value}))
    };
    for name in ["refspec", "remote", "version", "reference"] {
        assert_eq!(git(name, "--upload-pack=x").as_deref(), Some(name));
    }
    assert_eq!(git("refspec", "+refs/pull/1-2/head"), None);
    assert_eq!(
        refused_argument("apt", json!({"pkg": ["vim", "-oAPT::x=y"]})).as_deref(),
        Some("pkg")
    );
    assert_eq!(refused_argument("apt", json!({"name": "vim,-oAPT::x=y"})).as_deref(), Some("name"));
    assert_eq!(
        refused_argument("zypper", json!({"pkg": ["vim", "--force"]})).as_deref(),
        Some("pkg")
    );
    assert_eq!(refused_argument("zypper", json!({"name": "vim,-nano"})).as_deref(), Some("name"));
    assert_eq!(refused_argument("zypper", json!({"name": "git-core>=2.0-1"})), None);
    assert_eq!(refused_argument("user", json!({"name": "-R"})).as_deref(), Some("name"));
    assert_eq!(
        refused_argument("archive", json!({"path": "--to-command=x"})).as_deref(),
        Some("path")
    );
    assert_eq!(refused_argument("archive", json!({"path": "/a,-b"})), None);
    for name in ["dev", "fstype"] {
        let mut args = json!({"dev": "/dev/sdb", "fstype": "ext4"});
        args[name] = "-f".into();
        assert_eq!(refused_argument("filesystem", args).as_deref(), Some(name));
    }
    assert_eq!(refused_argument("cron", json!({"name": "-- mine --", "job": "true"})), None);
    assert_eq!(refused_argument("lvol", json!({"vg": "a", "lv": "b", "size": "-10%"})), None);
}

/// Catches a guard that was dropped, and an argument that was renamed without updating its guard.
/// It cannot read a private `Args`, so the test above covers those modules.
#[test]
fn list_is_complete() {
    macro_rules! row {
        ($($path:ident)::+, $expected:expr) => {
            (&$($path)::+::MODULE, <$($path)::+::Args as Arguments>::NO_LEADING_DASH, $expected)
        };
    }
    let rows: &[(&Module, &[&str], &[&str])] = &[
        row!(system::files::acl, &["entity"]),
        row!(system::settings::alternatives, &["name", "link", "path"]),
        row!(system::web::apache2_module, &["name"]),
        row!(system::packages::apk, &["name", "repository"]),
        row!(system::packages::apt, &["name", "default_release", "deb"]),
        row!(system::packages::sources::apt_key, &["id", "keyserver"]),
        row!(system::accounts::authorized_key, &["user"]),
        row!(system::settings::capabilities, &["capability"]),
        row!(system::packages::languages::composer, &["command"]),
        row!(system::services::cron, &["user"]),
        row!(system::storage::crypttab, &["name"]),
        row!(system::packages::selections::debconf, &["name", "question"]),
        row!(system::packages::dnf, &["name", "list"]),
        row!(containers::docker::swarm::stack, &["name", "cli_context"]),
        row!(system::packages::selections::dpkg_divert, &["holder"]),
        row!(system::packages::selections::dpkg_divert::debops, &["package"]),
        row!(system::packages::selections::dpkg_selections, &["name"]),
        row!(system::network::firewalld, &["zone", "service", "interface", "source"]),
        row!(system::packages::flatpak, &["name", "remote"]),
        row!(system::packages::flatpak::remote, &["name", "flatpakrepo_url"]),
        row!(system::packages::languages::gem, &["name", "version"]),
        row!(system::facts::getent, &["database", "key", "service"]),
        row!(system::source_control::git, &["repo", "remote", "refspec", "version", "reference"]),
        row!(system::source_control::git_config, &["name"]),
        row!(system::storage::gluster::peer, &["nodes"]),
        row!(system::storage::gluster::volume, &["name", "cluster", "bricks", "host", "directory"]),
        row!(system::accounts::group, &["name"]),
        row!(containers::helm::release, &["release_name", "release_namespace", "chart_ref"]),
        row!(containers::helm::repository, &["repo_name", "repo_url"]),
        row!(system::settings::hostname, &["name"]),
        row!(system::network::iptables, &["chain", "rule_num", "jump"]),
        row!(system::network::known_hosts, &["name"]),
        row!(system::services::launchd, &["name"]),
        row!(system::settings::locale_gen, &["name"]),
        row!(system::storage::lvm::group, &["vg", "pvs"]),
        row!(system::storage::lvm::volume, &["vg", "lv", "pvs", "snapshot", "thinpool"]),
        row!(system::commands::make, &["target", "targets"]),
        row!(system::settings::modprobe, &["name"]),
        row!(system::storage::mount, &["path", "src"]),
        row!(databases::mysql::db, &["name"]),
        row!(system::network::nmcli, &["conn_name", "ifname", "master", "vlandev"]),
        row!(system::packages::languages::npm, &["name"]),
        row!(system::network::openvswitch::bridge, &["bridge", "parent"]),
        row!(system::network::openvswitch::db, &["table", "record", "col"]),
        row!(system::packages::pacman, &["name"]),
        row!(system::storage::parted, &["device"]),
        row!(containers::podman::container, &["name", "image", "pod"]),
        row!(containers::podman::info::container, &["name"]),
        row!(containers::podman::image, &["name"]),
        row!(containers::podman::info::image, &["name"]),
        row!(containers::podman::pod, &["name"]),
        row!(databases::postgresql::db, &["name"]),
        row!(databases::rabbitmq::plugin, &["names"]),
        row!(system::packages::sources::rhsm_repository, &["name"]),
        row!(system::packages::sources::rpm_key, &["key"]),
        row!(system::selinux::seboolean, &["name"]),
        row!(system::selinux::sefcontext, &["target", "substitute"]),
        row!(system::selinux::selinux_permissive, &["domain"]),
        row!(system::selinux::seport, &["ports"]),
        row!(system::services::service, &["name"]),
        row!(system::packages::snap, &["name", "channel"]),
        row!(system::source_control::subversion, &["repo", "revision"]),
        row!(system::services::supervisorctl, &["name", "signal"]),
        row!(system::files::synchronize, &["src", "dest", "link_dest"]),
        row!(system::settings::sysctl, &["name"]),
        row!(system::services::systemd, &["name"]),
        row!(system::services::systemd_unit, &["name"]),
        row!(system::services::sysvinit, &["name"]),
        row!(system::settings::timezone, &["name"]),
        row!(
            system::network::ufw,
            &[
                "from_ip",
                "from_port",
                "to_ip",
                "to_port",
                "name",
                "interface",
                "interface_in",
                "interface_out"
            ]
        ),
        row!(system::accounts::user, &["name", "groups"]),
        row!(containers::libvirt::domain, &["name"]),
        row!(containers::libvirt::network, &["name"]),
        row!(containers::libvirt::pool, &["name"]),
        row!(system::packages::selections::yum_versionlock, &["name"]),
        row!(system::storage::zfs, &["name", "origin"]),
        row!(system::packages::zypper, &["name"]),
        row!(system::packages::sources::zypper_repository, &["name"]),
    ];
    for (module, guarded, expected) in rows {
        assert_eq!(guarded, expected, "{}", module.name);
        let declared = (module.arguments)();
        for name in *guarded {
            assert!(
                declared.iter().any(|argument| argument.name == *name),
                "{} has no {name}",
                module.name
            );
        }
    }
}

//! Pins which modules have each trait, because the core's decisions depend on them.

use crate::registry::{MODULES, traits};
use host::traits::ModuleTraits;
use std::collections::BTreeMap;

/// Returns the names and aliases for which `select` returns a value, sorted, with those values.
fn declared<T>(select: impl Fn(&ModuleTraits) -> Option<T>) -> Vec<(&'static str, T)> {
    let names = MODULES.iter().flat_map(|module| module.aliases.iter().chain([&module.name]));
    let sorted: BTreeMap<_, _> =
        names.filter_map(|name| Some((*name, select(traits(name))?))).collect();
    sorted.into_iter().collect()
}

/// Returns the names and aliases that have a flag, separated by spaces.
fn flagged(flag: fn(&ModuleTraits) -> bool) -> String {
    let found = declared(|traits| flag(traits).then_some(()));
    found.iter().map(|(name, ())| *name).collect::<Vec<_>>().join(" ")
}

/// Returns `name=item,item` for each name and alias whose list is not empty.
fn listed(list: fn(&ModuleTraits) -> &'static [&'static str]) -> Vec<String> {
    let found = declared(|traits| Some(list(traits)).filter(|items| !items.is_empty()));
    found.iter().map(|(name, items)| format!("{name}={}", items.join(","))).collect()
}

#[test]
fn each_trait_belongs_to_exactly_these_modules() {
    assert_eq!(
        flagged(|traits| traits.changes_omit_secrets),
        "htpasswd mongodb_user openssh_keypair openssl_pkcs12 openssl_privatekey \
         openssl_privatekey_convert rabbitmq_user"
    );
    assert_eq!(flagged(|traits| traits.completed_on_controller), "binary copy script unarchive");
    assert_eq!(flagged(|traits| traits.consults_earlier_tasks), "mount systemd_unit");
    assert_eq!(flagged(|traits| traits.keeps_large_predecessor), "binary");
    assert_eq!(flagged(|traits| traits.controls_systemd_units), "service systemd systemd_service");
    assert_eq!(flagged(|traits| traits.diff_is_list), "copy lineinfile");
    assert_eq!(
        flagged(|traits| traits.fills_directory),
        "composer copy deploy_helper git make npm pip subversion synchronize unarchive"
    );
    assert_eq!(flagged(|traits| traits.gathers_standard_facts), "gather_facts setup");
    assert_eq!(flagged(|traits| traits.ignores_home_variable), "assemble copy unarchive");
    assert_eq!(flagged(|traits| traits.is_health_check), "uri wait_for");
    assert_eq!(flagged(|traits| traits.manages_paths), "assemble copy file get_url");
    assert_eq!(
        flagged(|traits| traits.manages_service),
        "service systemd systemd_service sysvinit"
    );
    assert_eq!(flagged(|traits| traits.not_journalled), "async_status wait_for");
    assert_eq!(flagged(|traits| traits.not_pipelined), "async_status foreign synchronize");
    assert_eq!(
        flagged(|traits| traits.only_runs_program),
        "command expect script shell uri wait_for"
    );
    assert_eq!(
        flagged(|traits| traits.only_touches_files),
        "blockinfile copy file lineinfile replace stat"
    );
    assert_eq!(
        flagged(|traits| traits.reads_controller_files),
        "assemble binary copy genesis k8s kubernetes script synchronize unarchive uri"
    );
    assert_eq!(flagged(|traits| traits.reports_skipped), "foreign script unarchive");
    assert_eq!(flagged(|traits| traits.resolves_packages_ahead), "apt dnf dnf5 package yum");
    assert_eq!(flagged(|traits| traits.returns_temporary_path), "tempfile");
    assert_eq!(flagged(|traits| traits.runs_command), "command shell");
    assert_eq!(
        flagged(|traits| traits.runs_partly_on_controller),
        "assemble binary copy synchronize unarchive uri"
    );
    assert_eq!(flagged(|traits| traits.sets_whole_content), "assemble copy get_url");
    assert_eq!(flagged(|traits| traits.starts_process), "command script shell");
    assert_eq!(flagged(|traits| traits.takes_command_line), "command expect script shell");
    assert_eq!(flagged(|traits| traits.uploads_src), "copy unarchive");
    assert_eq!(
        flagged(|traits| traits.writes_unnamed_files),
        "command git make script shell synchronize unarchive"
    );
    assert_eq!(
        flagged(|traits| traits.declares_nothing),
        "async_status command docker_container_exec docker_prune expect make mysql_query ping \
         postgresql_query script shell tempfile uri wait_for"
    );
    assert_eq!(flagged(|traits| traits.downloads_content), "binary get_url");
    assert_eq!(
        flagged(|traits| traits.installs_packages),
        "apk apt dnf dnf5 package pacman yum zypper"
    );
    assert_eq!(flagged(|traits| traits.keeps_content), "file");
    assert_eq!(flagged(|traits| traits.keeps_content_unless_forced), "copy");
    assert_eq!(flagged(|traits| traits.name_accepts_list), "homebrew pip snap");
    assert_eq!(flagged(|traits| traits.no_async), "copy script unarchive");
    assert_eq!(flagged(|traits| traits.not_reviewed), "async_status");
    assert_eq!(
        flagged(|traits| traits.owns_files),
        "assemble binary copy deb822_repository file get_url sudoers systemd_unit unarchive"
    );
    assert_eq!(flagged(|traits| traits.plan_has_side_effects), "uri");
    assert_eq!(flagged(|traits| traits.runs_external_module), "foreign");
    assert_eq!(
        flagged(|traits| traits.writes_companion_files),
        "apt_repository authorized_key blockinfile config_keys cron genesis htpasswd ini_file known_hosts \
         lineinfile sysctl user yum_repository"
    );
    assert_eq!(flagged(|traits| traits.writes_controller_files), "synchronize");
    assert_eq!(
        declared(|traits| traits.prune_argument),
        [
            ("docker_container", ("state", "absent")),
            ("docker_network", ("state", "absent")),
            ("firewall", ("state", "absent")),
            ("firewalld", ("state", "disabled")),
            ("iptables", ("state", "absent")),
            ("ufw", ("delete", "true"))
        ]
    );
    assert_eq!(
        listed(|traits| traits.fact_variables),
        [
            "mount_facts=mount_points,aggregate_mounts",
            "package_facts=packages",
            "service_facts=services",
            "virt_net=ansible_libvirt_networks",
            "virt_pool=ansible_libvirt_pools"
        ]
    );
    assert_eq!(listed(|traits| traits.file_content_arguments), ["copy=content"]);
    assert_eq!(
        listed(|traits| traits.replacing_arguments),
        ["lineinfile=regexp,search_string,regex"]
    );
    assert_eq!(listed(|traits| traits.secret_arguments), ["docker_secret=data"]);
    assert_eq!(
        declared(|traits| traits.removal_argument),
        [
            ("apt_repository", ("state", "absent")),
            ("authorized_key", ("state", "absent")),
            ("blockinfile", ("state", "absent")),
            ("cron", ("state", "absent")),
            ("deb822_repository", ("state", "absent")),
            ("docker_container", ("state", "absent")),
            ("firewall", ("state", "absent")),
            ("firewalld", ("state", "disabled")),
            ("htpasswd", ("state", "absent")),
            ("iptables", ("state", "absent")),
            ("known_hosts", ("state", "absent")),
            ("lineinfile", ("state", "absent")),
            ("systemd_unit", ("state", "absent")),
            ("ufw", ("delete", "true")),
            ("yum_repository", ("state", "absent"))
        ]
    );
}

#[test]
fn other_names_have_no_traits() {
    for name in ["me.mine.copy", "ansible.builtin.copy", "template", "raw", ""] {
        assert_eq!(*traits(name), ModuleTraits::NONE, "{name}");
    }
}

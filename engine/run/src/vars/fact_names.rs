//! The names of the facts that `setup` gathers.

use language::offline::intended_name;

/// The names without `ansible_`. Each network interface has a fact too.
pub(crate) const GATHERED_FACTS: &str = "\
    all_ipv4_addresses all_ipv6_addresses apparmor architecture bios_date bios_vendor bios_version \
    board_asset_tag board_name board_serial board_vendor board_version chassis_asset_tag \
    chassis_serial chassis_vendor chassis_version date_time default_ipv4 default_ipv6 device_links \
    devices distribution distribution_cpe_name distribution_file_parsed distribution_file_path \
    distribution_file_variety distribution_major_version distribution_minor_version \
    distribution_release distribution_version dns domain effective_group_id effective_user_id env \
    fibre_channel_wwn fips flags form_factor fqdn hostname hostnqn interfaces is_chroot iscsi_iqn \
    kernel kernel_version loadavg local locally_reachable_ips lsb lvm machine machine_id memfree_mb \
    memory_mb memtotal_mb mounts nodename os_family pkg_mgr processor processor_cores \
    processor_count processor_nproc processor_threads_per_core processor_vcpus product_name \
    product_serial product_uuid product_version python python_version real_group_id real_user_id \
    selinux selinux_python_present service_mgr ssh_host_key_dsa_public \
    ssh_host_key_dsa_public_keytype ssh_host_key_ecdsa_public ssh_host_key_ecdsa_public_keytype \
    ssh_host_key_ed25519_public ssh_host_key_ed25519_public_keytype ssh_host_key_rsa_public \
    ssh_host_key_rsa_public_keytype swapfree_mb swaptotal_mb system system_capabilities \
    system_capabilities_enforced system_vendor systemd uptime_seconds user_dir user_gecos user_gid \
    user_id user_shell user_uid userspace_architecture userspace_bits virtualization_role \
    virtualization_tech_guest virtualization_tech_host virtualization_type";

/// Returns the fact of which a key of `ansible_facts` is probably a misspelling.
pub(crate) fn intended_key(key: &str) -> Option<&'static str> {
    if GATHERED_FACTS.split_whitespace().any(|fact| fact == key) {
        return None;
    }
    intended_name(key, GATHERED_FACTS.split_whitespace())
}

/// Returns the fact variable of which `name` is probably a misspelling.
pub fn intended_variable(name: &str) -> Option<String> {
    intended_key(name.strip_prefix("ansible_")?).map(|fact| format!("ansible_{fact}"))
}

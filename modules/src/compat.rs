//! The paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! `exports` has the current paths of the internal crates' items. This file has deprecated paths.
//! Each of its inline modules is re-exported by the module that it is named after.

pub(crate) mod frames;

mod arguments;
pub(crate) mod exports;

pub use crate::accounts::{authorized_key, group, htpasswd, pam_limits, pamd, sudoers, user};
pub use crate::agent::undo as prune;
pub use crate::certificates::{openssh_keypair, openssl, x509};
pub use crate::commands::{
    async_status, command, expect, external_module as foreign, make, ping, script, shell, wait_for,
};
pub use crate::containers::{docker, helm, kubernetes, libvirt, podman};
pub use crate::databases::{keyvalue, mongodb_user, mysql, postgresql, rabbitmq};
pub use crate::facts::{
    ec2_metadata_facts, getent, mount_facts, package_facts, service_facts, setup,
};
pub use crate::files::archives::{archive, unarchive};
pub use crate::files::edit::{blockinfile, genesis, ini_file, lineinfile, replace, xml};
pub use crate::files::{
    acl, assemble, copy, file, filesize, find, slurp, stat, synchronize, tempfile,
};
pub use crate::network::{
    cloudflare_dns, firewall, firewalld, iptables, known_hosts, nmcli, openvswitch, ufw,
};
pub use crate::packages::languages::{composer, gem, npm, pip};
pub use crate::packages::selections::{debconf, dpkg_divert, dpkg_selections, yum_versionlock};
pub use crate::packages::sources::{
    apt_key, apt_repository, deb822_repository, rhsm_repository, rpm_key, yum_repository,
    zypper_repository,
};
pub use crate::packages::{apk, apt, binary, dnf, flatpak, package, pacman, snap, zypper};
pub use crate::selinux::{seboolean, sefcontext, selinux_permissive, seport};
pub use crate::services::{cron, service, supervisorctl, systemd, systemd_unit, sysvinit};
pub use crate::shared_arguments as args;
pub use crate::source_control::{deploy_helper, git, git_config, subversion};
pub use crate::storage::{crypttab, filesystem, gluster, lvm, mount, parted, zfs};
pub use crate::system::{
    alternatives, capabilities, hostname, locale_gen, modprobe, sysctl, timezone,
};
pub use crate::web::{apache2_module, get_url, haproxy, uri};
pub use formats::python_regex as pattern;
pub use host::files::content::large_content as bulk;
pub use host::files::encoding;
pub use protocol::{change, hash_map as fast, ledger, messages as wire, value};

pub(crate) mod agent_undo {
    pub use protocol::messages::{RetainedResource as Kept, RetainedResource};
}

pub(crate) mod agent {
    pub use crate::agent::{
        async_job_main as job, core_main as main_of_core, resume_as_full_agent as take_over,
        run_async_job as work_off,
    };
}

pub(crate) mod registry {
    pub use crate::registry::{is_read_only as only_reads, written_path as place_named};
}

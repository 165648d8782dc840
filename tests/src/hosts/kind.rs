//! The kinds of test host, which resemble the hosts that companies run.

use super::image::Release;
use crate::program::repository_root;
use clap::ValueEnum;
use std::path::PathBuf;

/// A kind of test host: a Debian release, extra packages, and a setup script in `tests/hosts/kinds`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A fresh Debian 12
    #[default]
    Plain,
    /// Accounts from LDAP through SSSD; the login `ann` has sudo
    Directory,
    /// noexec mounts, umask 077, and sudo with `requiretty` and I/O logs; the login is `ubuntu`
    Hardened,
    /// dnf with three kernels, pending updates, advisories, a group and module streams
    Dnf,
    /// A running firewalld whose runtime and permanent configurations differ
    Firewalld,
    /// A fresh Debian 13
    Debian13,
}

impl Kind {
    /// The user that playbooks log in as. Users other than root have passwordless sudo.
    pub fn login(self) -> &'static str {
        match self {
            Kind::Directory => "ann",
            Kind::Hardened => "ubuntu",
            Kind::Plain | Kind::Dnf | Kind::Firewalld | Kind::Debian13 => "root",
        }
    }

    /// The script that runs as root on each new host, once it has booted.
    pub fn setup_script(self) -> Option<PathBuf> {
        let name = match self {
            Kind::Plain | Kind::Debian13 => return None,
            Kind::Directory => "directory.sh",
            Kind::Hardened => "hardened.sh",
            Kind::Dnf => "dnf.sh",
            Kind::Firewalld => "firewalld.sh",
        };
        Some(repository_root().join("tests/hosts/kinds").join(name))
    }

    pub(super) fn release(self) -> Release {
        if self == Kind::Debian13 { Release::Trixie } else { Release::Bookworm }
    }

    pub(super) fn packages(self) -> &'static [&'static str] {
        match self {
            Kind::Plain | Kind::Hardened | Kind::Debian13 => &[],
            Kind::Directory => {
                &["slapd", "sssd-ldap", "libnss-sss", "libpam-sss", "libuser", "libnss-myhostname"]
            }
            // zypper and ufw are included to share a layer with other tests.
            Kind::Dnf => &["dnf", "rpm", "createrepo-c", "zypper"],
            Kind::Firewalld => &["firewalld", "ufw"],
        }
    }
}

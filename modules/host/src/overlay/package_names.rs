//! Estimates what installing a package may create, from its name and the distributions' packaging
//! rules.
//!
//! Debian Policy 9.1 (<https://www.debian.org/doc/debian-policy/ch-opersys.html>), Fedora's
//! Packaging Guidelines and the Filesystem Hierarchy Standard reserve some locations for the
//! administrator. Elsewhere, a package's files, units and accounts are named after the package or
//! an alias in `NAME_ALIASES`.
//!
//! The heuristic was measured on 400 Debian 12 packages, of which 238 install something in `/etc`
//! or `/var`; see the last test. The rules for package families and top-level directories hold for
//! 99% of the packages in Debian 12's file index (`dists/bookworm/main/Contents-*`).

use crate::overlay::creators::HostObject;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// Locations that no package writes to, because they are reserved for users' data.
const USER_DIRECTORIES: &[&str] = &["/media", "/mnt", "/root", "/run/user", "/tmp", "/var/tmp"];

/// The only top-level directories in which packages or their scripts create anything.
const TOP_LEVEL_DIRECTORIES: &[&str] = &[
    "bin", "boot", "dev", "etc", "home", "lib", "lib32", "lib64", "libx32", "opt", "proc", "run",
    "sbin", "srv", "sys", "usr", "var",
];

/// Locations in which any package may create anything. Programs and libraries are not named after
/// their packages, and the other locations belong to the kernel.
const ANY_PACKAGE_DIRECTORIES: &[&str] = &[
    "/bin",
    "/boot",
    "/dev",
    "/etc/alternatives",
    "/lib",
    "/lib32",
    "/lib64",
    "/proc",
    "/sbin",
    "/sys",
    "/usr",
];

/// Directories shared by many packages. Only the rest of a path indicates which package a file
/// belongs to.
const SHARED_DIRECTORIES: &[&str] = &[
    "/etc",
    "/etc/apt",
    "/etc/apt/apt.conf.d",
    "/etc/apt/keyrings",
    "/etc/apt/preferences.d",
    "/etc/apt/sources.list.d",
    "/etc/apt/trusted.gpg.d",
    "/etc/bash_completion.d",
    "/etc/cron.d",
    "/etc/cron.daily",
    "/etc/cron.hourly",
    "/etc/cron.monthly",
    "/etc/cron.weekly",
    "/etc/dbus-1/system.d",
    "/etc/default",
    "/etc/init.d",
    "/etc/ld.so.conf.d",
    "/etc/logrotate.d",
    "/etc/modprobe.d",
    "/etc/modules-load.d",
    "/etc/pam.d",
    "/etc/pki/rpm-gpg",
    "/etc/profile.d",
    "/etc/rsyslog.d",
    "/etc/security",
    "/etc/security/limits.d",
    "/etc/ssl/certs",
    "/etc/ssl/private",
    "/etc/sudoers.d",
    "/etc/sysconfig",
    "/etc/sysctl.d",
    "/etc/systemd",
    "/etc/systemd/system",
    "/etc/systemd/user",
    "/etc/tmpfiles.d",
    "/etc/udev/rules.d",
    "/etc/xdg",
    "/etc/yum.repos.d",
    "/home",
    "/opt",
    "/run",
    "/srv",
    "/usr/lib/systemd/system",
    "/usr/local",
    "/usr/local/bin",
    "/usr/local/etc",
    "/usr/local/lib",
    "/usr/local/sbin",
    "/usr/local/share",
    "/usr/share/keyrings",
    "/var",
    "/var/cache",
    "/var/lib",
    "/var/log",
    "/var/mail",
    "/var/opt",
    "/var/spool",
    "/var/www",
];

/// Directories that packages create for other software, whether or not it is installed. For
/// example, `nginx-common` ships rules for `ufw`.
const INTEGRATION_DIRECTORIES: &[&str] = &[
    "/etc/X11",
    "/etc/NetworkManager/dispatcher.d",
    "/etc/apache2/conf-available",
    "/etc/apparmor.d/abstractions",
    "/etc/apparmor.d/force-complain",
    "/etc/apparmor.d/local",
    "/etc/apparmor.d/tunables",
    "/etc/avahi/services",
    "/etc/dhcp/dhclient-enter-hooks.d",
    "/etc/dhcp/dhclient-exit-hooks.d",
    "/etc/dpkg/dpkg.cfg.d",
    "/etc/grub.d",
    "/etc/init",
    "/etc/insserv.conf.d",
    "/etc/iproute2",
    "/etc/kernel/postinst.d",
    "/etc/logcheck/ignore.d.server",
    "/etc/mail",
    "/etc/monit/conf-available",
    "/etc/needrestart/conf.d",
    "/etc/network/if-down.d",
    "/etc/network/if-post-down.d",
    "/etc/network/if-pre-up.d",
    "/etc/network/if-up.d",
    "/etc/ppp/ip-down.d",
    "/etc/ppp/ip-up.d",
    "/etc/request-key.d",
    "/etc/resolvconf/update.d",
    "/etc/runit/runsvdir/default",
    "/etc/sasl2",
    "/etc/sv",
    "/etc/ufw/applications.d",
    "/etc/update-motd.d",
    "/var/lib/misc",
    "/var/log/runit",
];

/// Words that are too generic to identify a package or file.
const COMMON_WORDS: &[&str] = &[
    "all", "and", "apt", "base", "bin", "client", "common", "conf", "config", "core", "daemon",
    "data", "default", "dev", "doc", "extra", "extras", "for", "full", "info", "lib", "light",
    "local", "main", "manager", "module", "modules", "perl", "plugin", "plugins", "python", "sbin",
    "server", "service", "standard", "support", "system", "the", "tool", "tools", "usr", "util",
    "utils",
];

/// Maps a word in a package name to other names that the package's files, units and accounts use.
const NAME_ALIASES: &[(&str, &[&str])] = &[
    ("agent", &["dd"]), // datadog-agent runs as dd-agent
    ("apache", &["html", "httpd"]),
    ("at", &["atd", "cron"]),
    ("avahi", &["netdev"]),
    ("bind", &["named"]),
    ("certbot", &["letsencrypt"]),
    ("containerd", &["cni"]),
    ("coturn", &["turnserver"]),
    ("cronie", &["crond"]),
    ("cups", &["lp", "lpadmin"]),
    ("erlang", &["epmd"]),
    ("exim", &["aliases", "email", "mailname"]),
    ("gitolite", &["git"]),
    ("httpd", &["apache", "html"]),
    ("icinga", &["nagios"]),
    ("ifupdown", &["interfaces", "networking"]),
    ("java", &["jvm"]),
    ("jre", &["java"]),
    ("libvirt", &["kvm", "virtlockd", "virtlogd"]),
    ("lighttpd", &["html"]),
    ("logrotate", &["btmp", "wtmp"]),
    ("mariadb", &["mysql"]),
    ("mdadm", &["mdcheck", "mdmon"]),
    ("monitoring", &["nagios"]),
    ("network", &["netdev", "nm"]),
    ("nfs", &["exports", "idmapd", "rpc", "statd"]),
    ("nginx", &["html"]),
    ("nrpe", &["nagios"]),
    ("nut", &["ups"]),
    ("opendkim", &["dkimkeys"]),
    ("openresolv", &["resolvconf"]),
    ("openssh", &["sshd"]),
    ("pdns", &["powerdns"]),
    ("percona", &["mysql"]),
    ("podman", &["cni", "containers"]),
    ("postfix", &["aliases", "mailname", "postdrop"]),
    ("postgresql", &["pg"]),
    ("procps", &["sysctl"]),
    ("proftpd", &["ftp"]),
    ("readline", &["inputrc"]),
    ("samba", &["nmbd", "smb", "smbd"]),
    ("slapd", &["ldap"]),
    ("squid", &["proxy"]),
    ("varnish", &["vcache"]),
    ("vm", &["vmware"]),
    ("vsftpd", &["ftp"]),
    ("wireguard", &["wg"]),
];

/// The packages that may create an object that a host lacks.
#[derive(Debug, PartialEq)]
pub(crate) enum ProvidingPackage {
    /// Any package.
    Any,
    /// No package.
    None,
    /// Packages with a name word similar to one of these.
    Named(Vec<String>),
}

impl ProvidingPackage {
    /// Determines which packages may create `object`.
    pub(crate) fn of(object: HostObject<'_>) -> ProvidingPackage {
        match object {
            HostObject::Path(path) => ProvidingPackage::of_path(path),
            HostObject::Unit(name)
            | HostObject::Program(name)
            | HostObject::User(name)
            | HostObject::Group(name) => ProvidingPackage::named(name.split('.').take(1)),
            HostObject::Other => ProvidingPackage::Any,
        }
    }

    /// Returns how well a package's name matches the object, or `None` if that package cannot
    /// create it.
    pub(crate) fn match_strength(&self, package: &PackageName) -> Option<MatchStrength> {
        let ProvidingPackage::Named(names) = self else {
            return (*self == ProvidingPackage::Any).then_some(MatchStrength::SimilarName);
        };
        // A single letter is not evidence: `libx1` does not create `conf.x`.
        if names
            .iter()
            .any(|name| package.keywords.contains(name) && (name.len() > 1 || !package.is_library))
        {
            return Some(MatchStrength::SharedWord);
        }
        let has_similar_name =
            || names.iter().any(|name| package.keywords.iter().any(|word| are_similar(word, name)));
        (!package.is_library && has_similar_name()).then_some(MatchStrength::SimilarName)
    }

    /// Builds a `ProvidingPackage::Named` from the distinctive lower-case words of these names.
    fn named<'a>(names: impl Iterator<Item = &'a str>) -> ProvidingPackage {
        let all: Vec<String> = names.map(str::to_lowercase).collect();
        let distinctive = all
            .iter()
            .flat_map(|name| split_words(name))
            .filter(|word| !COMMON_WORDS.contains(word));
        ProvidingPackage::Named(distinctive.map(str::to_owned).collect())
    }

    /// Returns which packages may create a path: none, any, or those named like it.
    fn of_path(path: &Path) -> ProvidingPackage {
        // Only administrators create drop-ins in a `NAME.service.d` directory.
        let is_drop_in = || {
            path.starts_with("/etc/systemd")
                && path.iter().any(|part| part.to_string_lossy().ends_with(".d"))
        };
        let is_nonstandard_location = || {
            path.iter()
                .nth(1)
                .is_some_and(|top| !TOP_LEVEL_DIRECTORIES.iter().any(|known| top == *known))
        };
        if USER_DIRECTORIES.iter().any(|prefix| path.starts_with(prefix))
            || is_nonstandard_location()
            || is_drop_in()
        {
            return ProvidingPackage::None;
        }
        if SHARED_DIRECTORIES
            .iter()
            .chain(INTEGRATION_DIRECTORIES)
            .any(|directory| Path::new(directory).starts_with(path))
        {
            return ProvidingPackage::Any;
        }
        let shared = SHARED_DIRECTORIES
            .iter()
            .filter(|directory| path.starts_with(directory))
            .max_by_key(|directory| directory.len());
        let depth = |prefix: &str| Path::new(prefix).iter().count();
        if ANY_PACKAGE_DIRECTORIES.iter().any(|prefix| {
            path.starts_with(prefix) && shared.is_none_or(|shared| depth(shared) < depth(prefix))
        }) {
            return ProvidingPackage::Any;
        }
        let relative_path =
            shared.and_then(|shared| path.strip_prefix(shared).ok()).unwrap_or(path);
        let mut parts: Vec<String> =
            relative_path.iter().map(|part| part.to_string_lossy().into_owned()).collect();
        if let Some(last) = parts.last_mut() {
            // Placeholder and README files have generic names, so any package may own them.
            if last.starts_with("README") || last == ".placeholder" {
                return ProvidingPackage::Any;
            }
            // Strip the extension of `shop.conf`, but not of `usr.sbin.named` or `conf.d`.
            if let Some((stem, suffix)) = last.split_once('.')
                && !stem.is_empty()
                && suffix != "d"
                && !suffix.contains('.')
            {
                last.truncate(stem.len());
            }
        }
        ProvidingPackage::named(parts.iter().map(String::as_str))
    }
}

/// How strongly an object matches a package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MatchStrength {
    /// The names are similar, or any package may create the object.
    SimilarName,
    /// The names share a word.
    SharedWord,
    /// The object is in the package's file list.
    Listed,
}

/// What a package's name implies about the objects that it creates.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct PackageName {
    /// The words that those objects may be named after.
    keywords: Vec<String>,
    /// True for a shared library. The few libraries that have configuration files name them exactly
    /// after themselves.
    is_library: bool,
    /// True if the package contains only programs, libraries and similar files, as header packages
    /// and language modules do.
    pub(crate) is_code_only: bool,
}

impl PackageName {
    /// Analyses a package name.
    pub(crate) fn of(name: &str) -> PackageName {
        let is_code_only = ["-dev", "-doc", "-dbg", "-dbgsym", "-devel"]
            .iter()
            .any(|suffix| name.ends_with(suffix))
            || name.starts_with("lib") && name.ends_with("-perl")
            || ["python3-", "node-", "ruby-", "librust-", "golang-", "r-cran-"]
                .iter()
                .any(|start| name.starts_with(start));
        PackageName {
            keywords: name_keywords(name),
            is_library: name.starts_with("lib") && name.ends_with(|c: char| c.is_ascii_digit()),
            is_code_only,
        }
    }
}

/// Returns the words that a package's files, units and users may be named after: those of its name,
/// and their known aliases.
fn name_keywords(package: &str) -> Vec<String> {
    let package = package.to_lowercase();
    let all: Vec<&str> = split_words(package.strip_prefix("lib").unwrap_or(&package)).collect();
    let distinctive: Vec<&str> =
        all.iter().copied().filter(|word| !COMMON_WORDS.contains(word)).collect();
    let keywords = if distinctive.is_empty() { all } else { distinctive };
    let aliases = NAME_ALIASES
        .iter()
        .filter(|(keyword, _)| keywords.contains(keyword))
        .flat_map(|(_, names)| names.iter().copied());
    keywords.iter().copied().chain(aliases).map(str::to_owned).collect()
}

/// Splits a name into its runs of lowercase letters.
fn split_words(name: &str) -> impl Iterator<Item = &str> {
    name.split(|letter: char| !letter.is_ascii_lowercase()).filter(|word| !word.is_empty())
}

/// Returns true if two words may refer to the same software, such as `ssh` and `openssh`,
/// `glusterd` and `glusterfs`, or `ntpd` and `ntpsec`.
fn are_similar(first: &str, second: &str) -> bool {
    let (short, long) = if first.len() <= second.len() { (first, second) } else { (second, first) };
    // Require a common substring of over two thirds of the shorter word, so that `backup` does not
    // match `backend`.
    let min_common_len = (short.len() * 2 / 3 + 1).max(4);
    let shares_part = || {
        short
            .as_bytes()
            .windows(min_common_len)
            .any(|part| long.as_bytes().windows(part.len()).any(|window| window == part))
    };
    match short.len() {
        0..=2 => short == long,
        3 => long.starts_with(short) || long.ends_with(short),
        4 => long.contains(short) || long.starts_with(&short[..3]),
        _ => shares_part(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::overlay::creators::{CreatorQuery, Package};

    fn may_bring(package: &str, object: HostObject<'_>) -> bool {
        Package::new(package, false, None).creation_likelihood(&CreatorQuery::of(object)).is_some()
    }

    fn may(package: &str, path: &str) -> bool {
        may_bring(package, HostObject::Path(Path::new(path)))
    }

    #[test]
    fn packages_do_not_create_user_files() {
        for path in [
            "/matrix/postgres/data",
            "/etc/shop.conf",
            "/etc/cron.d/backup",
            "/etc/sysctl.d/99-limits.conf",
            "/etc/systemd/system/shop.service",
            "/etc/systemd/system/zstd.service.d/limits.conf",
            "/srv/www/index.html",
            "/home/deploy/.ssh/authorized_keys",
            "/root/.zstd",
            "/usr/local/bin/shop",
            "/opt/shop",
            "/var/lib/shop",
            "/usr/share/keyrings/docker.asc",
        ] {
            assert!(!may("zstd", path), "{path}");
        }
    }

    #[test]
    fn words_that_merely_look_alike_are_different() {
        for (package, path) in [
            ("python3-cffi-backend", "/etc/cron.d/backup"),
            ("libc-wrapper0", "/opt/app"),
            ("apache2", "/etc/shop/http.conf"),
        ] {
            assert_eq!(may(package, path), package == "apache2", "{package} {path}");
        }
    }

    #[test]
    fn language_libraries_do_not_provide_unrelated_configuration() {
        for (package, path) in [
            ("libcrypt-dev", "/etc/letsencrypt/cli.conf"),
            ("liblocale-gettext-perl", "/etc/locale.gen"),
            ("libdav1d6", "/etc/dovecot/conf.d/10-auth.conf"),
            ("python3-apt", "/etc/apt/sources.list.d/shop.list"),
            ("apt-transport-https", "/etc/cron-apt/action.d/3-download"),
            ("certbot", "/decrypted"),
        ] {
            assert!(!may(package, path), "{package} {path}");
        }
        for (package, path) in [
            ("libdav1d6", "/usr/lib/x"),
            ("python3-apt", "/usr/lib/python3"),
            ("libstrongswan2", "/etc/strongswan.conf"),
        ] {
            assert!(may(package, path), "{package} {path}");
        }
    }

    #[test]
    fn packages_provide_paths_with_their_name_or_a_known_alias() {
        for (package, path) in [
            ("nginx-light", "/etc/nginx/conf.d/site.conf"),
            ("nginx-common", "/var/www/html/index.html"),
            ("docker.io", "/etc/docker/daemon.json"),
            ("openssh-server", "/etc/ssh/sshd_config.d"),
            ("php8.2-fpm", "/etc/php/8.2/fpm/pool.d/www.conf"),
            ("mariadb-server", "/etc/mysql/mariadb.conf.d/50-server.cnf"),
            ("bind9", "/etc/apparmor.d/usr.sbin.named"),
            ("containerd.io", "/opt/containerd"),
            ("zstd", "/usr/bin/whatever"),
            ("zstd", "/usr/lib/x"),
            ("zstd", "/etc/alternatives/editor"),
            ("nginx-common", "/etc/ufw"),
        ] {
            assert!(may(package, path), "{package} {path}");
        }
    }

    #[test]
    fn packages_provide_units_users_and_programs_by_name() {
        let pairs = [
            ("docker.io", "docker"),
            ("postgresql-15", "postgres"),
            ("chrony", "_chrony"),
            ("bind9", "named"),
            ("nodejs", "node"),
        ];
        for (package, name) in pairs {
            assert!(
                may_bring(package, HostObject::User(name))
                    && may_bring(package, HostObject::Program(name)),
                "{package} {name}"
            );
        }
        assert!(
            may_bring("nginx", HostObject::Unit("nginx.service"))
                && !may_bring("nginx", HostObject::Unit("shop.service"))
        );
        assert!(
            !may_bring("postgresql-15", HostObject::User("shop"))
                && !may_bring("postgresql-15", HostObject::Group("deploy"))
        );
    }

    /// The paths that Debian 12 packages install in `/etc` and `/var`. Each line has a package name
    /// followed by its paths.
    const DEBIAN: &str = include_str!("package_names/debian-12.txt");

    #[test]
    fn names_nearly_always_identify_the_owning_package() {
        let (mut all, mut wrong) = (0, Vec::new());
        for line in DEBIAN.lines() {
            let mut words = line.split(' ');
            let package = words.next().unwrap_or_default();
            for path in words {
                all += 1;
                wrong.extend((!may(package, path)).then(|| format!("{package} {path}")));
            }
        }
        assert!(all > 800, "{all}");
        assert!(wrong.len() * 50 < all, "more than one in fifty of {all} is wrong: {wrong:#?}");
    }
}

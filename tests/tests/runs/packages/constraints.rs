//! Version constraints, and other ways to name a package, with pacman and zypper.

use tests::tasks::HostFixture;

/// Installs version 0 of `lib` and `mail`, and holds `mail`. The repository has version 1.
const OLD_PACMAN_PACKAGES: &str = r"
for name in lib mail; do
  printf 'pkgname = %s\npkgver = 0-1\narch = any\nsize = 0\n' $name >.PKGINFO; bsdtar -czf old.pkg.tar.gz .PKGINFO
  pacman --noconfirm -U old.pkg.tar.gz
done
sed -i '1a IgnorePkg = mail' /etc/pacman.conf";

#[test]
#[ignore = "needs test hosts"]
fn pacman_honours_constraints_and_holds() {
    let host = HostFixture::new(&["pacman-package-manager", "makepkg", "libarchive-tools"]);
    host.sh(&format!("{}{OLD_PACMAN_PACKAGES}", super::PACMAN_SETUP));
    host.converge("- pacman: {name: 'lib>=1'}");
    assert_eq!(host.sh("pacman -Q"), "lib 1-1\nmail 0-1");
    host.converge("- pacman: {upgrade: true}\n- pacman: {name: 'mail>0', state: absent}");
    host.converge("- pacman: {name: lib=1-1, state: absent}");
    assert_eq!(host.sh("pacman -Q"), "mail 0-1");
}

#[test]
#[ignore = "needs test hosts"]
fn pacman_resolves_groups_repositories_and_files() {
    let host = HostFixture::new(&["pacman-package-manager", "makepkg", "libarchive-tools"]);
    host.sh(&format!(
        "{}
        make plug 'group = extras'; make socket 'group = extras'; make local; mv /srv/packages/local-* /opt
        repo-add -q /srv/packages/own.db.tar.gz /srv/packages/*.pkg.tar.gz; pacman -Syy",
        super::PACMAN_SETUP
    ));
    host.converge(
        "- pacman: {name: [extras, own/web]}\n- pacman: {name: /opt/local-1-1-any.pkg.tar.gz}",
    );
    assert_eq!(host.sh("echo $(pacman -Qq)"), "lib local plug socket web");
    host.converge("- pacman: {name: [extras, own/web], state: absent}");
    assert_eq!(host.sh("echo $(pacman -Qq)"), "lib local");
}

#[test]
#[ignore = "needs test hosts"]
fn zypper_honours_constraints_and_files() {
    let host = HostFixture::new(&super::RPM_TOOLS);
    host.sh(&format!("{}{}", super::RPMS, super::ZYPPER_SETUP));
    // Debian's zypper fails if a removal leaves the database empty.
    host.sh("zypper -qn install mail");
    host.converge("- zypper: {name: 'lib>=1'}\n- zypper: {name: 'lib>9', state: absent}");
    host.sh("rpm -q lib");
    host.converge("- zypper: {name: lib=1, state: absent}");
    host.sh("! rpm -q lib");
    let file = host.sh("find /srv/rpms -name 'lib-1*.rpm'");
    host.converge(&format!("- zypper: {{name: {file}, disable_gpg_check: true}}"));
    host.sh("rpm -q lib");
}

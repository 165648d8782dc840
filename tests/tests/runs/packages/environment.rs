//! The environment of apt's hooks.

use tests::tasks::HostFixture;

#[test]
#[ignore = "needs test hosts"]
fn the_host_and_the_play_configure_the_hooks_of_apt() {
    let host = HostFixture::new(&[]);
    host.sh(super::REPOSITORY);
    host.sh(r#"dpkg --configure -a
        echo 'DPkg::Post-Invoke {"echo ${NEEDRESTART_MODE-unset} ${APT_LISTCHANGES_FRONTEND-unset} >>/srv/seen"};' >/etc/apt/apt.conf.d/99seen"#);
    host.converge(
        "
- apt: {name: fruit-stone}
- apt: {name: fruit-skin}
  environment: {NEEDRESTART_MODE: a, APT_LISTCHANGES_FRONTEND: mail}",
    );
    assert_eq!(host.sh("cat /srv/seen"), "unset unset\na mail");
}

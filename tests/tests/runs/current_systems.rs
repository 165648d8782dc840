//! Programs and services that current distributions have.

use tests::tasks::HostFixture;

const PACKAGES: [&str; 3] = ["postgresql", "pgbouncer", "libnss-systemd"];

#[test]
#[ignore = "needs test hosts"]
fn postgresql_is_reached_through_pgbouncer() {
    let host = HostFixture::new(&PACKAGES);
    host.sh(r#"set -e
sed -i '1i host all postgres 127.0.0.1/32 trust' /etc/postgresql/*/main/pg_hba.conf
sed -i -e '/^\[databases/a * = host=127.0.0.1' -e 's/^auth_type.*/auth_type = trust/' /etc/pgbouncer/pgbouncer.ini
echo '"postgres" ""' >/etc/pgbouncer/userlist.txt
systemctl restart postgresql@15-main pgbouncer"#);
    host.converge("- postgresql_user: {name: shop, login_host: 127.0.0.1, login_port: 6432}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_dynamic_user_owns_a_file() {
    let host = HostFixture::new(&PACKAGES);
    host.sh("systemd-run -p Type=exec -p DynamicUser=yes -p User=exporter sleep infinity");
    host.converge("- copy: {dest: /srv/targets, content: x, owner: exporter, group: exporter}");
    assert_eq!(host.sh("stat -c %U:%G /srv/targets"), "exporter:exporter");
}

#[test]
#[ignore = "needs test hosts"]
fn a_password_is_disabled_although_chpasswd_accepts_only_hashes() {
    let host = HostFixture::new(&[]);
    host.sh(r"printf '#!/bin/sh\ngrep -qF :$\n' >/usr/sbin/chpasswd");
    host.converge("- user: {name: one, password: '!!'}\n- user: {name: two, password: '****'}");
    assert_eq!(host.sh("getent shadow one two | cut -d: -f2"), "!!\n****");
}

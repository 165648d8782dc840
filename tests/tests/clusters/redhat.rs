//! The `playbooks/swarm` cluster on RHEL-family hosts. No such distribution is available to the
//! tests, so Debian hosts identify as RHEL 9, and dnf installs the real services from packages with
//! RHEL's names and layout.

use std::process::Command;
use tests::hosts::SERVICE_PACKAGES;
use tests::system::System;

/// Lists the RPM packages and their directories that are still present.
const LIST_LEFTOVERS: &str = "rpm -q docker-ce glusterfs-server postgresql15-server pgpool-II | grep -v 'not installed'; \
    ls -d /mnt/shared /var/lib/shared /var/lib/glusterd /var/lib/pgsql/15 /etc/pgpool-II /etc/yum.repos.d/own.repo 2>/dev/null; true";

#[test]
#[ignore = "needs test hosts"]
fn swarm_cluster_is_installed_from_red_hat_packages_and_removed() {
    let system =
        System::new("swarm", 3, &[&SERVICE_PACKAGES[..], &["dnf", "rpm", "createrepo-c"]].concat());
    let hosts = &system.hosts;
    hosts.sh(0, include_str!("swarm/image.sh"));
    let image = system.checkout.path("app.tar.gz");
    std::fs::copy(hosts.root(0).join("root/app.tar.gz"), &image).unwrap();
    hosts.sh(0, include_str!("redhat/packages.sh"));
    std::thread::scope(|scope| {
        for index in 0..3 {
            scope.spawn(move || {
                if index > 0 {
                    let copied = Command::new("cp")
                        .arg("-r")
                        .args([&hosts.root(0).join("srv"), hosts.root(index)])
                        .status();
                    assert!(copied.unwrap().success());
                }
                hosts.sh(index, include_str!("redhat/host.sh"));
            });
        }
    });
    let head = system.sample_inventory_head().replace("registry.example.com/app:1", "app:1")
        + &format!(
            "    cluster_secret: a long random text\n    cluster_repositories: [{{name: own, baseurl: 'file:///srv/rpms', gpgcheck: false}}]\n    \
             stack_archives: {{'app:1': {}}}\n    stack_nginx_image: app:1\n    \
             stack_command: [sh, -c, \"trap exit TERM; httpd -f -p 8000 -h /www & wait\"]\n    stack_http_port: 8080\n    \
             stack_https_port: 8443\n    pgpool_virtual_ip: {}00\n    pgpool_interface: host0\n    pgpool_connections: 16\n",
            image.display(),
            hosts.gateway()
        );
    system.write_inventory(&head, 3, |_| String::new());

    // SELinux cannot run on the test hosts, so its tasks are only planned.
    let plan = system
        .engine(&["plan"], "site.yaml", &["-e", r#"{"cluster_selinux": true}"#])
        .expect_exit(0);
    for part in [
        "package docker-ce",
        "package postgresql15-server",
        "postgresql-15-setup initdb",
        "sefcontext",
        "seboolean",
        "seport",
    ] {
        assert!(plan.out.contains(part), "no {part}: {}", plan.out);
    }

    let extensions = ["-e", r#"{"postgres_extensions": ["pgcrypto"]}"#];
    let plan = system.engine(&["plan"], "site.yaml", &extensions).expect_exit(0);
    assert!(plan.out.contains("postgresql15-contrib"), "{}", plan.out);

    system.engine(&["apply", "--yes"], "site.yaml", &[]).expect_exit(0);
    system.engine(&["plan", "--detailed-exitcode"], "site.yaml", &[]).expect_exit(0);
    system.engine(&["apply", "--yes"], "check.yaml", &[]).expect_exit(0);

    system.engine(&["apply", "--yes"], "site.yaml", &["-e", "cluster_state=absent"]).expect_exit(0);
    (0..3).for_each(|index| assert_eq!(hosts.sh(index, LIST_LEFTOVERS), ""));
}

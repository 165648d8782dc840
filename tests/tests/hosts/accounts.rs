//! Local users: their groups, their homes, and the agents that run as them.

use tests::tasks::HostFixture;
use tests::{Hosts, Program};

#[test]
#[ignore = "needs test hosts"]
fn a_new_user_does_not_join_an_existing_group_of_its_name() {
    let host = HostFixture::new(&[]);
    host.sh("groupadd docker");
    let plan = host.converge(
        "
- group: {name: shop}
- {user: {name: '{{ item }}'}, loop: [docker, shop, ann], register: users}
- copy: {dest: /srv/gids, content: '{{ users.results[0].group }} {{ users.results[1].group }}'}",
    );
    assert!(plan.out.contains("100 100"), "{}", plan.out);
    assert_eq!(host.sh("id -Gn docker; id -Gn shop; id -Gn ann"), "users\nusers\nann");

    // userdel keeps a group that is not the user's primary group.
    let tasks = "- user: {name: docker, state: absent}\n- group: {name: docker}";
    let plan = host.converge(tasks);
    assert!(!plan.out.contains("+ group"), "{}", plan.out);
}

#[test]
#[ignore = "needs test hosts"]
fn a_become_user_gets_its_new_uid_home_and_groups() {
    let host = HostFixture::new(&[]);
    let tasks = "
- {copy: {dest: ~/before, content: x}, become: true, become_user: carol}
- user: {name: carol, groups: adm}
- {shell: id -Gn >~/groups, become: true, become_user: carol}
- user: {name: carol, uid: 3000, home: /srv/carol, move_home: true}
- {shell: id -u >~/uid, become: true, become_user: carol}";
    host.engine(&["apply", "--yes"], tasks).expect_exit(0);
    assert_eq!(host.sh("cd /srv/carol; cat groups uid before"), "carol adm\n3000\nx");
}

#[test]
#[ignore = "needs test hosts"]
fn the_home_and_variables_expand_in_path_arguments() {
    let host = HostFixture::new(&[]);
    host.sh(r"set -e; cd; mkdir -p tiny/DEBIAN; touch done
printf 'Package: tiny\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n' >tiny/DEBIAN/control
dpkg-deb -b tiny");
    host.converge(
        "
- apt: {deb: ~/tiny.deb}
- mount: {path: ~/disk, src: $HOME/disk.img, fstype: ext4, state: present, fstab: /srv/fstab}
- sysctl: {name: net.ipv4.ip_forward, value: '0', sysctl_file: ~/sysctl.conf, reload: false}
- command: {cmd: 'false', creates: $HOME/done}
- shell: {cmd: touch made, chdir: '${HOME}/tiny', creates: made}",
    );
    assert_eq!(host.sh("cat /srv/fstab"), "/root/disk.img /root/disk ext4 defaults 0 0");
    assert_eq!(host.sh("cd; ls sysctl.conf tiny/made"), "sysctl.conf\ntiny/made");
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_sees_the_directory_and_files_of_a_new_key() {
    let host = HostFixture::new(&[]);
    host.converge(
        "
- user: {name: dba, home: /home/dba, generate_ssh_key: true}
- copy: {dest: /home/dba/.ssh/config, content: x}
- {slurp: {src: /home/dba/.ssh/id_rsa.pub}, register: key}
- copy: {dest: /srv/key, content: '{{ key.content | b64decode }}'}",
    );
    host.sh("cmp /srv/key /home/dba/.ssh/id_rsa.pub");
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_continues_with_the_sudo_rule_that_it_adds() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().expect("a directory"));
    hosts.sh(0, "echo carol:first-password | chpasswd");
    let write =
        |name: &str, text: &str| std::fs::write(directory.path().join(name), text).expect("a file");
    let engine =
        |arguments: &[&str]| Program::engine(arguments, directory.path(), directory.path()).run();
    write("hosts.yaml", &hosts.inventory("carol"));
    for (path, code) in [("/srv/unrelated", 3), ("/etc/sudoers.d/zz-carol", 0)] {
        let site = format!(
            "- {{hosts: all, become: true, vars: {{ansible_become_password: first-password}},
   tasks: [copy: {{dest: {path}, content: \"carol ALL=(ALL) NOPASSWD:ALL\\n\", mode: '0440'}}]}}
- {{hosts: all, become: true, tasks: [copy: {{dest: /etc/app.conf, content: x}}]}}"
        );
        write("site.yaml", &site);
        engine(&["plan", "-i", "hosts.yaml", "--out", "plan.json"]).expect_exit(code);
    }
    engine(&["apply", "plan.json"]).expect_exit(0);
    assert_eq!(hosts.sh(0, "cat /etc/app.conf"), "x");
}

#[test]
#[ignore = "needs test hosts"]
fn another_users_next_task_gets_a_new_login() {
    let host = HostFixture::new(&[]);
    let tasks = "
- {shell: ulimit -n >~/before, become: true, become_user: carol}
- shell: echo 'carol - nofile 321' >/etc/security/limits.d/carol.conf; usermod -aG adm carol
- {shell: (ulimit -n; id -Gn) >~/after, become: true, become_user: carol}
- shell: sleep 1; pkill -f '[r]ead -r line' || true
- {shell: echo again >>~/after, become: true, become_user: carol}";
    host.engine(&["apply", "--yes"], tasks).expect_exit(0);
    assert_eq!(host.sh("cat ~carol/after"), "321\ncarol adm\nagain");
}

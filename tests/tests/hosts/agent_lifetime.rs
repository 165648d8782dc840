//! Tasks cannot observe that agents outlive them, and agents stay out of a service's data.

use tests::Program;
use tests::hosts::Kind;
use tests::tasks::HostFixture;

const APPLY: &[&str] = &["apply", "--yes", "--become"];

const NODE: &str = "
- mount: {path: /srv/node, src: /data, fstype: none, opts: bind, state: mounted}
- {copy: {dest: /opt/shared/peers, content: new}, become_user: node}
- {copy: {dest: /srv/node/key, content: key}, become_user: node}";

/// Boots a host with a root login, and then a hardened one with a sudo login.
fn on_both_hosts(test: impl Fn(&HostFixture)) {
    test(&HostFixture::without_agent());
    test(&HostFixture::on(Kind::Hardened, &[]));
}

#[test]
#[ignore = "needs test hosts"]
fn a_home_on_a_data_disk_can_be_unmounted() {
    on_both_hosts(|host| {
        host.sh("useradd -rd /srv/node node && install -d -o node /data /opt/shared");
        host.sh("echo old >/opt/shared/peers && chown node: /opt/shared/peers");
        host.engine(APPLY, NODE).expect_exit(0);
        assert_eq!(host.sh("find /data -name 'agent-*'"), "");
        assert_eq!(host.sh("stat -c '%U %a' /var/cache/engine/agent-*"), "root 755");
        host.engine(&["undo", "--yes", "--become"], NODE).expect_exit(0);
        assert_eq!(host.sh("findmnt /srv/node; ls /data; cat /opt/shared/peers"), "old");

        let tasks = format!("{NODE}\n- mount: {{path: /srv/node, state: unmounted}}");
        let run = host.engine(APPLY, &tasks).expect_exit(0);
        assert!(run.printed().contains("the home of node no longer has"), "{}", run.printed());
        assert_eq!(host.sh("findmnt /srv/node; ls /data"), "key");
    });
}

#[test]
#[ignore = "needs test hosts"]
fn later_tasks_get_new_sessions_and_find_no_idle_agent() {
    let tasks = r#"
- user: {name: app}
- {ping: {}, become_user: app}
- {pam_limits: {domain: "{{ item }}", limit_type: "-", limit_item: nofile, value: 900}, loop: [app, root]}
- lineinfile: {path: /etc/pam.d/sudo, line: session required pam_env.so}
- lineinfile: {path: /etc/environment, line: MARK=new, create: true}
- {shell: 'test "$MARK $(ulimit -n)" = "new 900"', when: ansible_user != 'root'}
- {shell: 'test "$MARK $(ulimit -n)" = "new 900"', become_user: app}
- command: usermod -l second app
- {ping: {}, become_user: second}
- raw: usermod -l third second
- {ping: {}, become_user: third}
- {command: usermod -l fourth third, async: 60, poll: 1}"#;
    on_both_hosts(|host| {
        host.engine(APPLY, tasks).expect_exit(0);
    });
}

#[test]
#[ignore = "needs test hosts"]
fn records_and_the_lock_survive_and_a_converged_run_ends_no_agent() {
    let host = HostFixture::without_agent();
    let tasks = "
- {copy: {dest: /home/carol/a, content: a}, become_user: carol}
- command: cp /home/carol/.local/state/engine/lock.json /srv/lock creates=/srv/lock
- {copy: {dest: /home/carol/b, content: b}, become_user: carol}
- copy: {dest: /srv/c, content: c}";
    host.engine(&["plan", "--become"], tasks).expect_exit(0);
    for ended_agents in [2, 0] {
        let arguments = APPLY.iter().copied().chain(["-i", "hosts.yaml"]);
        let engine = Program::engine(arguments, host.path(), host.path());
        let log = engine.with_env("ENGINE_LOG", "debug").run().expect_exit(0).err;
        assert_eq!(log.matches("ended an agent").count(), ended_agents, "{log}");
        host.sh("grep lent_until /srv/lock && grep -q carol/a /home/carol/.local/state/engine/ledger.json");
    }
    host.engine(&["destroy", "--yes", "--become"], tasks).expect_exit(0);
    assert_eq!(host.sh("ls /home/carol"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn without_root_a_become_user_gets_a_private_copy_outside_its_home() {
    let host = HostFixture::without_agent();
    host.sh("useradd -m app; echo 'carol ALL=(app) NOPASSWD:ALL' >/etc/sudoers");
    let apply = [APPLY, &["-e", "ansible_user=carol"]].concat();
    host.engine(&apply, "- {ping: {}, become_user: app}").expect_exit(0);
    let agents = host.sh("find /home/app /var/cache /var/tmp -name 'agent-*' -printf '%H %u %m'");
    assert_eq!(agents, "/var/tmp app 700");
}

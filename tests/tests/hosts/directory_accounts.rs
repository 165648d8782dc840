//! A host whose login and other accounts come from LDAP through SSSD.

use tests::hosts::Kind;
use tests::tasks::HostFixture;

const APPLY: &[&str] = &["apply", "--yes", "--become"];
const OTHER_KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

#[test]
#[ignore = "needs test hosts"]
fn facts_paths_and_host_names_use_the_name_service() {
    let host = HostFixture::on(Kind::Directory, &[]);
    let tasks = r"
- setup: {gather_subset: [min]}
- copy: {dest: ~ann/facts, content: '{{ ansible_user_dir }}:{{ ansible_user_shell }}:{{ ansible_user_gecos }}'}
- command: {cmd: 'false', creates: ~Ann/.ssh}
- {file: {path: ~bob/.ssh/authorized_keys, state: absent}, become: true}
- wait_for: {host: ssh.localhost, port: 22, timeout: 20}";
    host.converge(tasks);
    assert_eq!(host.sh("cat ~ann/facts"), "/home/corp/ann:/bin/bash:ann of corp");
    assert_eq!(host.sh("ls ~bob/.ssh"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn any_spelling_names_an_account_and_only_local_groups_change() {
    let host = HostFixture::on(Kind::Directory, &[]);
    host.converge(&format!(
        "
- become: true
  block:
    - group: {{name: Domain Users}}
    - user: {{name: Bob, group: Domain Users, groups: [DEVS, Domain Users, audio], append: true}}
    - user: {{name: bob@corp, groups: video, append: true, expires: -1}}
    - authorized_key: {{user: cat@corp, key: {OTHER_KEY}}}"
    ));
    let memberships = "grep -i bob /etc/group | cut -d: -f1,4";
    assert_eq!(host.sh(memberships), "audio:bob\nvideo:bob");
    assert!(host.sh("cat ~cat/.ssh/authorized_keys").contains(OTHER_KEY));
    host.engine(&["undo", "--yes"], "- ping:").expect_exit(0);
    assert_eq!(host.sh(memberships), "");

    for task in [
        "user: {name: cat, groups: devs, append: true}",
        "user: {name: cat, shell: /bin/sh}",
        "user: {name: cat, password_expire_max: 90}",
        "user: {name: cat, password_lock: true}",
        "user: {name: Cat, state: absent, remove: true}",
        "group: {name: Devs, state: absent}",
    ] {
        let run = host.engine(&["plan", "--become"], &format!("- {task}"));
        let output = run.out + &run.err;
        assert!(output.contains("it is a directory account"), "{task}: {output}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn local_accounts_may_have_the_names_of_directory_accounts() {
    let host = HostFixture::on(Kind::Directory, &[]);
    for (state, expected) in [("present", "cat\ndevs"), ("absent", "")] {
        host.converge(&format!(
            "
- {{user: {{name: cat, local: true, state: {state}}}, become: true}}
- {{group: {{name: devs, local: true, state: {state}}}, become: true}}"
        ));
        assert_eq!(host.sh("grep -o ^cat /etc/passwd; grep -o ^devs /etc/group; true"), expected);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn the_lockout_guard_protects_a_directory_login() {
    let host = HostFixture::on(Kind::Directory, &[]);
    let state = "cat ~ann/.ssh/authorized_keys /etc/nsswitch.conf /etc/passwd";
    let before = host.sh(state);
    for task in [
        "file: {path: ~ann/.ssh/authorized_keys, state: absent}",
        "shell: echo >/home/corp/ann/.ssh/authorized_keys",
        "replace: {path: /etc/nsswitch.conf, regexp: ' sss'}",
        "command: sed -i s/sss// /etc/nsswitch.conf",
    ] {
        let run = host.engine(APPLY, &format!("- {task}"));
        assert!(run.err.contains("rolled back"), "{task}: {}{}", run.out, run.err);
        assert_eq!(host.sh(state), before, "{task}");
    }
}

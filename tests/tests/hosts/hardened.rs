//! A host with `noexec` mounts, a strict sudo that logs its streams, and several versions of Python.

use tests::hosts::Kind;
use tests::tasks::HostFixture;

const APPLY: &[&str] = &["apply", "--yes"];

#[test]
#[ignore = "needs test hosts"]
fn modules_and_raw_commands_start_with_one_session_per_connection() {
    let host = HostFixture::on(Kind::Hardened, &[]);
    host.sh("echo 'MaxSessions 1' >/etc/ssh/sshd_config.d/0.conf; systemctl restart ssh; install -m 666 /dev/null /srv/log");
    let tasks = "
- shell: id -un >>/srv/log
- raw: id -un >>/srv/log
- {shell: id -un >>/srv/log, become: true}
- raw: id -un >>/srv/log; cat; echo out; echo no tty >&2; exit 4
  become: true
  become_user: nobody
  register: raw
  failed_when: raw.rc != 4 or raw.stdout_lines != ['out'] or 'no tty' not in raw.stderr";
    let run = host.engine(APPLY, tasks).expect_exit(0);
    assert!(run.err.contains("installed the agent in /var/cache/engine"), "{}", run.err);
    assert_eq!(host.sh("cat /srv/log"), "ubuntu\nubuntu\nroot\nnobody");
}

#[test]
#[ignore = "needs test hosts"]
fn each_task_gets_the_session_of_its_own_become_settings() {
    let host = HostFixture::on(Kind::Hardened, &[]);
    host.sh(
        "chmod 755 /home/ubuntu; echo 'export MARK=1; umask 027' >/root/.profile; rm /root/.bashrc",
    );
    let task = |keywords: &str| {
        format!(
            "\n- {{shell: 'echo $PWD ${{MARK-none}} $(umask) >>/srv/log', become: true, {keywords}}}"
        )
    };
    let (plain, login) = (task(""), task("become_flags: -i"));
    let su = task("become_method: su, become_exe: sudo su -");
    let jobs = task("become_flags: -i, async: 20, poll: 1") + &task("async: 20, poll: 1");
    let edit = "\n- {lineinfile: {path: /root/.profile, line: export MARK=2}, become: true}";
    let (without_profile, with_profile) = ("/home/ubuntu none 0077", "/root 1 0027");
    for (tasks, expected) in [
        (format!("{plain}{login}{plain}"), [without_profile, with_profile, without_profile]),
        (format!("{plain}{jobs}"), [without_profile, with_profile, without_profile]),
        (format!("{login}{jobs}"), [with_profile, with_profile, without_profile]),
        (format!("{su}{plain}{su}"), [with_profile, without_profile, with_profile]),
        (format!("{login}{edit}{login}{plain}"), [with_profile, "/root 2 0027", without_profile]),
    ] {
        host.engine(APPLY, &tasks).expect_exit(0);
        assert_eq!(host.sh("cat /srv/log; rm /srv/log"), expected.join("\n"), "{tasks}");
    }
    host.sh("echo 'ubuntu ALL=(ALL:ALL) NOPASSWD:ALL' >/etc/sudoers.d/ubuntu");
    let run = host.engine(APPLY, &(plain + &task("become_flags: -g adm"))).expect_exit(3);
    assert!(run.err.contains("other credentials"), "{}", run.err);
}

#[test]
#[ignore = "needs test hosts"]
fn a_host_that_forbids_the_agent_is_reported() {
    let host = HostFixture::on(Kind::Hardened, &[]);
    host.sh("mkdir /var/cache/engine; mount -B -o noexec /var/cache/engine /var/cache/engine");
    let run = host.engine(APPLY, "- ping:");
    let output = run.out + &run.err;
    for text in ["no usable directory", "cannot install a root-owned agent", "ask an administrator"]
    {
        assert!(output.contains(text), "{output}");
    }
    host.sh("install -d -o ubuntu /srv/allowed");
    host.engine(&["apply", "--yes", "-e", "ansible_remote_tmp=/srv/allowed"], "- ping:")
        .expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn sudo_logs_module_calls_but_no_secrets() {
    let host = HostFixture::on(Kind::Hardened, &[]);
    // `ini_file` needs the full agent, which must continue the encryption.
    let tasks = "
- {copy: {dest: /srv/key, content: swordfish-1}, no_log: true}
- {command: cat /srv/key, no_log: true}
- {ini_file: {path: /srv/ini, option: key, value: swordfish-2}, no_log: true}
- user: {name: app, password: '!swordfish-3'}
- command: touch /srv/audited";
    host.engine(&["apply", "--yes", "--become"], tasks).expect_exit(0);
    assert_eq!(
        host.sh("cat /srv/key /srv/ini | grep -o 'swordfish-.'"),
        "swordfish-1\nswordfish-2"
    );
    let search =
        |pattern: &str| host.sh(&format!("grep -rahoE '{pattern}' /var/log/sudo-io; true"));
    assert!(
        tests::poll_until(|| search("engine apply: command .*")
            .contains("touch /srv/audited")
            .then_some(()))
        .is_some()
    );
    assert_eq!(search("swordfish-."), "");
}

#[test]
#[ignore = "needs test hosts"]
fn python_is_discovered_once_unless_variables_choose_it() {
    let host = HostFixture::new(&["python3"]);
    std::fs::create_dir(host.path().join("library")).unwrap();
    let module = "#!/usr/bin/python\nimport sys\nfrom ansible.module_utils.basic import AnsibleModule\n\
                  AnsibleModule({}).exit_json(python=sys.executable)\n";
    std::fs::write(host.path().join("library/which_python.py"), module).unwrap();
    let tasks = "
- setup: {gather_subset: [min]}
- file: {path: /usr/local/bin/python3.13, src: /usr/bin/python3.11, state: link}
- {which_python: {}, register: module}
- copy: {dest: /srv/used, content: '{{ ansible_python.executable }} {{ module.python }}'}";
    for (variables, python) in [
        ("{}", "/usr/bin/python3.11"),
        ("{}", "/usr/local/bin/python3.13"),
        ("ansible_python_interpreter=/usr/bin/python3", "/usr/bin/python3"),
        ("{ansible_interpreter_python_fallback: [none, python3.11]}", "/usr/bin/python3.11"),
    ] {
        host.engine(&["apply", "--yes", "-e", variables], tasks).expect_exit(0);
        assert_eq!(host.sh("cat /srv/used"), format!("{python} {python}"), "{variables}");
    }
    host.sh(
        r#"printf '#!/bin/sh\n[ "$1" = -V ] && echo Python 3.6.8\n' >/srv/old; chmod +x /srv/old"#,
    );
    let run = host.engine(
        &["apply", "--yes", "-e", "ansible_python_interpreter=/srv/old"],
        "- which_python:",
    );
    assert!(run.err.contains("which is Python 3.6.8"), "{}{}", run.out, run.err);
}

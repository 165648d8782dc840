//! Plans for fresh hosts, where most of what tasks depend on does not exist yet.

use tests::host_state::HostState;
use tests::{Hosts, Program};

/// Every task depends on an earlier one, through a user, unit, directory, output or file.
const FRESH: &str = r#"
- hosts: all
  become: true
  tasks:
    - group: {name: appers, system: true}
    - user: {name: app, groups: [appers], system: true, home: /srv/app, create_home: true, shell: /bin/bash}
      register: made
    - file: {path: /srv/app/data, state: directory, owner: app, group: appers, mode: "0750"}
    - shell: mkdir /opt/kit && echo 8080 | tee /opt/kit/port
      args: {creates: /opt/kit/port}
      register: kit
    - template: {src: app.j2, dest: /srv/app/app.conf, owner: app, mode: "0600"}
      notify: restart
    - copy: {dest: /opt/kit/extra.conf, content: "x\n"}
    - lineinfile: {path: /opt/kit/port, line: kept, insertbefore: BOF}
    - copy:
        dest: /etc/systemd/system/app.service
        content: |
          [Service]
          ExecStart=/bin/sleep infinity
          User=app
          [Install]
          WantedBy=multi-user.target
      register: unit
    - systemd: {name: app, state: started, enabled: true, daemon_reload: "{{ unit is changed }}"}
    - slurp: {path: /srv/app/app.conf}
      register: conf
    - set_fact:
        uid: "{{ conf.content | b64decode | regex_search('[0-9]+') }}"
    - assert: {that: uid | int > 0}
    - copy: {dest: /srv/app/uid, content: "{{ uid }}"}
      when: uid | int > 0
    - file: {path: "/srv/app/d-{{ item }}", state: directory}
      loop: "{{ conf.content | b64decode | regex_findall('[a-z]+') }}"
    - command: touch /srv/app/mine
      args: {creates: /srv/app/mine}
      become_user: app
    - stat: {path: /srv/app/mine}
      register: mine
    - include_tasks: "{{ mine.stat.pw_name }}.yaml"
  handlers:
    - name: restart
      systemd: {name: app, state: restarted}
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_plan_of_a_fresh_host_shows_what_it_can_and_does_not_fail() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", FRESH);
    write("app.j2", "uid={{ made.uid }}\n");
    write("app.yaml", "- copy: {dest: /srv/app/included, content: included}\n");
    let engine = |args: &[&str]| {
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml"]),
            directory.path(),
            directory.path(),
        )
        .run()
    };

    let before = HostState::capture(&hosts, 0, &["root/.cache", "home/ubuntu/.cache"]);
    let plan = engine(&["plan", "--detailed-exitcode"]).expect_exit(2);
    let after = HostState::capture(&hosts, 0, &["root/.cache", "home/ubuntu/.cache"]);
    assert_eq!(before.difference(&after), Vec::<String>::new(), "a plan changed it");
    for shown in [
        "+ group appers",
        "+ user app",
        "+ directory /srv/app/data",
        "+ file /srv/app/app.conf",
        "+ file /opt/kit/extra.conf",
        "~ file /opt/kit/port",
        "+ file /etc/systemd/system/app.service",
        "~ unit app.service",
        "touch /srv/app/mine",
        "? include_tasks",
    ] {
        assert!(plan.out.contains(shown), "{shown}:\n{}", plan.out);
    }

    engine(&["apply", "--yes"]).expect_exit(0);
    assert_eq!(
        hosts.sh(0, "stat -c %U /srv/app/mine; cat /srv/app/included; systemctl is-active app"),
        "app\nincludedactive\n"
    );
    let again = engine(&["plan", "--detailed-exitcode"]).expect_exit(0);
    assert!(again.out.contains("no changes"), "{}", again.out);
}

/// Resources to prune later: a service with its account and files, and entries in shared files.
const SERVICE: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - copy: {dest: /etc/kept, content: kept}
    - group: {name: appers, system: true}
    - user: {name: app, group: appers, system: true, home: /srv/app, create_home: false}
    - file: {path: /etc/app, state: directory}
    - copy: {dest: /etc/app/app.conf, content: x}
    - lineinfile: {path: /etc/hosts, line: 192.0.2.9 app.example}
    - cron: {name: tidy, user: app, minute: "5", job: /bin/true}
    - copy:
        dest: /etc/systemd/system/app.service
        content: |
          [Service]
          ExecStart=/bin/sleep infinity
          User=app
          [Install]
          WantedBy=multi-user.target
    - systemd: {name: app, state: started, enabled: true, daemon_reload: true}
    - systemd: {name: cron, state: started, enabled: true}
"#;

#[test]
#[ignore = "needs test hosts"]
fn undeclared_service_is_removed() {
    let hosts = Hosts::for_test(2, &[]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", SERVICE);
    let engine = |args: &[&str]| {
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml"]),
            directory.path(),
            directory.path(),
        )
        .run()
    };
    let states = || {
        (0..2)
            .map(|index| HostState::capture(&hosts, index, &["root/.cache", "home/ubuntu/.cache"]))
            .collect::<Vec<_>>()
    };

    engine(&["apply", "--yes"]).expect_exit(0);
    assert_eq!(hosts.sh(1, "systemctl is-active app; grep -c app.example /etc/hosts; crontab -l -u app | grep -c tidy"), "active\n1\n1\n");
    hosts.sh(1, "echo more >> /etc/app/app.conf");
    let (head, _) = SERVICE.split_once("    - group:").unwrap();
    write("site.yaml", head);
    let before = states();
    let prune = ["--prune", "--prune-max", "20"];
    let plan = engine(&[&["plan", "--detailed-exitcode"], &prune[..]].concat()).expect_exit(2);
    for (before, after) in before.iter().zip(states()) {
        assert_eq!(before.difference(&after), Vec::<String>::new(), "a plan changed it");
    }
    for shown in [
        "no longer declared:",
        "- user app",
        "- group appers",
        "- file /etc/systemd/system/app.service",
        "\"192.0.2.9 app.example\"",
    ] {
        assert!(plan.out.contains(shown), "{shown}:\n{}", plan.out);
    }
    let applied = engine(&[&["apply", "--yes", "--diff"], &prune[..]].concat()).expect_exit(2);
    assert!(
        applied.err.contains("cron.service is no longer declared but is kept"),
        "{}",
        applied.err
    );
    let list_leftovers = "systemctl is-active app; ls /etc/systemd/system/app.service; id app; getent group appers; grep app.example /etc/hosts; ls -A /etc/app";
    let left = |index: usize| {
        hosts.sh(
            index,
            &format!("({list_leftovers}) 2>/dev/null; systemctl is-active cron; ls /etc/kept"),
        )
    };
    assert_eq!(left(0), "inactive\nactive\n/etc/kept\n", "{}", applied.out);
    assert_eq!(left(1), "inactive\napp.conf\nactive\n/etc/kept\n", "{}", applied.out);
    engine(&["project", "settle", "--yes", "--keep", "--resource", "* *"]).expect_exit(0);
    engine(&[&["plan", "--detailed-exitcode"], &prune[..]].concat()).expect_exit(0);
}

/// Accounts whose group, home and skeleton come from the host's settings, and tasks that query
/// them.
const ACCOUNTS: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - lineinfile: {path: /etc/default/useradd, line: HOME=/srv/homes}
    - lineinfile: {path: /etc/login.defs, regexp: ^USERGROUPS_ENAB, line: USERGROUPS_ENAB no}
    - copy: {dest: /etc/skel/.plan, content: "none\n"}
    - group: {name: shop}
    - user: {name: "{{ item.name }}", group: "{{ item.group | default(omit) }}"}
      loop: [{name: ann}, {name: bob, group: shop}]
    - user: {name: bob, group: shop, shell: /bin/bash}
    - getent: {database: passwd, key: ann}
    - lineinfile: {path: "{{ ansible_facts.getent_passwd.ann[4] }}/.plan", line: more}
    - authorized_key: {user: "{{ item }}", key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g}
      loop: [ann, bob]
    - copy: {dest: /etc/systemd/system/shop.service, content: "[Service]\nExecStart=/bin/true\n"}
    - systemd: {daemon_reload: true}
    - service_facts:
    - copy: {dest: /srv/has-shop, content: text}
      when: "'shop.service' in ansible_facts.services"
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_plan_derives_new_accounts_from_the_settings_of_the_host() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), ACCOUNTS).unwrap();
    let engine = |arguments: &[&str]| {
        Program::engine(arguments, directory.path(), directory.path()).run().expect_exit(0).out
    };
    let plan = engine(&["plan", "-v", "-i", "hosts.yaml", "--out", "plan.json"]);
    for expected in
        ["~ file /srv/homes/ann/.plan", "owner ann:users", "owner bob:shop", "+ file /srv/has-shop"]
    {
        assert!(plan.contains(expected), "{expected}\n{plan}");
    }
    assert!(!plan.contains("entries are certain"), "{plan}");
    engine(&["apply", "plan.json"]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_without_become_fails_as_its_apply_would() {
    let hosts = Hosts::for_test(1, &["cron"]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    for task in [
        "user: {name: shop}",
        "group: {name: shop}",
        "apt: {name: cron, state: absent}",
        "service: {name: ssh, state: restarted}",
        "cron: {name: backup, job: 'true', user: root}",
    ] {
        std::fs::write(
            directory.path().join("site.yaml"),
            format!("- hosts: all\n  gather_facts: false\n  tasks: [{task}]"),
        )
        .unwrap();
        let ran = Program::engine(["plan", "-i", "hosts.yaml"], directory.path(), directory.path())
            .run()
            .expect_exit(3);
        assert!(ran.err.contains("does it need `become: true`?"), "{task}\n{}", ran.err);
    }
}

/// Builds a package whose script rewrites an existing file, and starts a service.
const PAM_PACKAGE_AND_SERVICE: &str = r#"set -e; cd /root; mkdir -p pam/DEBIAN
printf 'Package: libpam-shop\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: test\n' >pam/DEBIAN/control
printf '#!/bin/sh\necho session optional pam_permit.so >>/etc/pam.d/common-session\n' >pam/DEBIAN/postinst; chmod 755 pam/DEBIAN/postinst
dpkg-deb -b pam pam.deb
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/web-1.service; systemctl start web-1"#;

/// Tasks whose starting state depends on a script, a package or a task that may run.
const AFTER_UNCERTAIN_TASKS: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - shell: |
        printf '[Service]\nExecStart=/bin/sleep infinity\n' > /etc/systemd/system/shop.service
        ln -s shop.service /etc/systemd/system/store.service
        systemctl daemon-reload
        echo 1
      register: number
    - service: {name: store, state: restarted}
    - apt: {deb: /root/pam.deb}
    - lineinfile: {path: /etc/pam.d/common-session, line: '# Reviewed'}
    - command: systemctl stop web-1
    - service: {name: web-1, state: started}
    - {service: {name: web-1, state: stopped}, when: number.stdout == '1'}
    - service: {name: web-1, state: started}
    - service: {name: 'web-{{ number.stdout }}', state: stopped}
    - service: {name: web-1, state: started}
    - user: {name: clerk}
    - {command: id, become: true, become_method: su, become_user: clerk, check_mode: false, changed_when: false}
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_applies_after_tasks_with_uncertain_effects() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.remove_debian_sources(0);
    hosts.sh(0, PAM_PACKAGE_AND_SERVICE);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), AFTER_UNCERTAIN_TASKS).unwrap();
    let engine = |arguments: &[&str]| {
        Program::engine(arguments, directory.path(), directory.path()).run().expect_exit(0).out
    };
    let plan = engine(&["plan", "-i", "hosts.yaml", "--out", "plan.json"]);
    assert!(
        plan.contains("\n  ~ unit store.service") && plan.contains("6 known after apply"),
        "{plan}"
    );
    engine(&["apply", "plan.json"]);
    assert_eq!(
        hosts.sh(0, "tail -n2 /etc/pam.d/common-session; systemctl is-active web-1"),
        "session optional pam_permit.so\n# Reviewed\nactive\n"
    );
}

/// The package lists and a crashing service change state by themselves, and the plan knows only parts of
/// the new units and users.
const RESTLESS: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - apt: {update_cache: true}
    - {shell: command -v bash, register: found, changed_when: false}
    - copy: {dest: /etc/systemd/system/gap.service, content: "[Service]\nExecStart={{ found.stdout }} -c 'sleep infinity'\n"}
    - copy: {dest: /etc/systemd/system/maybe.service, content: "[Service]\nExecStart=/bin/sleep infinity\n"}
      when: found.rc == 0
    - {systemd: {name: "{{ item }}", state: started, daemon_reload: true}, loop: [gap, maybe]}
    - user: {name: ann, shell: "{{ found.stdout }}", groups: [sudo], append: true}
    - {user: {name: bob}, when: found.rc == 0}
    - authorized_key: {user: "{{ item }}", key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHZzdGVzdHZzdGVzdHZzdGVzdHZzdGVzdHZzdGVz test}
      loop: [ann, bob]
    - copy: {dest: /etc/healthy, content: ""}
    - systemd: {name: fragile, state: restarted}
    - apt: {update_cache: true}
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_applies_although_passing_state_has_changed() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(
        0,
        "printf '[Service]\\nRestart=always\\nRestartSec=1h\\nExecStart=/bin/sh -c \"test -e /etc/healthy && sleep infinity\"\\n' \
         >/etc/systemd/system/fragile.service; systemctl daemon-reload; systemctl start fragile
         until [ $(systemctl show -P SubState fragile) = auto-restart ]; do sleep 0.1; done
         rm -rf /etc/apt/sources.list.d/*; : >/etc/apt/sources.list; touch -d '2 hours ago' /var/lib/apt/lists",
    );
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", RESTLESS);
    let engine = |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();

    let plan =
        engine(&["plan", "-i", "hosts.yaml", "--strict", "--out", "plan.json"]).expect_exit(0);
    assert!(plan.out.contains("sudo") && plan.out.contains("+ user bob"), "{}", plan.out);
    hosts.sh(
        0,
        "apt-get -qq update; touch /var/lib/apt/lists; sed -i /^Restart=/d /etc/systemd/system/fragile.service
         systemctl daemon-reload; systemctl restart fragile
         until systemctl -q is-failed fragile; do sleep 0.1; done",
    );
    engine(&["apply", "--yes", "plan.json"]).expect_exit(0);
    assert_eq!(
        hosts.sh(0, "systemctl is-active fragile gap maybe; cat ~ann/.ssh/authorized_keys ~bob/.ssh/authorized_keys | wc -l"),
        "active\nactive\nactive\n2\n"
    );
}

/// The later tasks undo a part of the first, under other names.
const OVERLAPPING: &str = r#"
- hosts: all
  become: true
  tasks:
    - ufw: {rule: allow, port: 22, proto: tcp, delete: true}
    - ufw: {rule: allow, port: 22, proto: tcp, src: 0.0.0.0/0, comment: ssh}
    - ufw: {rule: allow, port: 22, proto: tcp, src: "::/0"}
    - ufw: {rule: allow, port: 80, proto: tcp}
    - hostname: {name: shop.example.org}
- hosts: all
  become: true
  tasks:
    - copy: {dest: /srv/names, content: "{{ ansible_facts.hostname }} {{ ansible_facts.fqdn }}"}
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_plan_follows_firewall_rules_and_host_names_through_earlier_tasks() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    hosts.sh(0, "ufw allow 22/tcp; ufw allow from 0.0.0.0/0 to any port 80 proto tcp");
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    write("site.yaml", OVERLAPPING);
    let engine = |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();

    engine(&["plan", "-i", "hosts.yaml", "--strict", "--out", "plan.json"]).expect_exit(0);
    engine(&["apply", "--yes", "plan.json"]).expect_exit(0);
    assert_eq!(
        hosts.sh(0, "cd /etc/ufw; grep -c '^### tuple' user.rules user6.rules; cat /srv/names"),
        "user.rules:2\nuser6.rules:2\nshop shop.example.org"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_holds_a_task_to_its_become_user() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    let directory = directory.path();
    std::fs::write(directory.join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    let engine = |arguments: &[&str]| Program::engine(arguments, directory, directory).run();
    let user = "become: true, become_user: '{{ user.content | b64decode }}'";
    let switch = r#"become: "{{ user.content | b64decode == 'root' }}""#;
    for (task, keywords) in [
        ("shell: echo new > /srv/kit/out", user),
        ("shell: echo new > /srv/kit/out, when: probe.rc == 0", switch),
        ("file: {path: /srv/kit/out, state: absent}", user),
    ] {
        let site = format!(
            "
- hosts: all
  gather_facts: false
  tasks:
    - {{command: sh /srv/kit/script, changed_when: false, register: probe}}
    - {{slurp: {{src: /srv/kit/user}}, register: user}}
    - {{{task}, {keywords}}}"
        );
        std::fs::write(directory.join("site.yaml"), site).unwrap();
        let root = "printf root >/srv/kit/user";
        // The user changes before the apply, during it, or not at all.
        for (before, during, code) in [(root, "", 5), ("true", root, 5), ("true", "", 0)] {
            hosts.sh(0, &format!("mkdir -p /srv/kit; cd /srv/kit; echo old >out; printf carol >user; echo '{during}' >script; chmod 777 . *"));
            // A plan that sees the script write would show the user as unknown.
            let options = if during.is_empty() { &[][..] } else { &["--no-observe"] };
            engine(&[&["plan", "-i", "hosts.yaml", "--out", "plan.json"], options].concat())
                .expect_exit(0);
            hosts.sh(0, before);
            engine(&["apply", "plan.json"]).expect_exit(code);
            assert_eq!(hosts.sh(0, "cat /srv/kit/out || true") == "old\n", code == 5, "{task}");
        }
    }
}

/// Publishes a package as a distribution would. Its script creates a page in one of its directories.
const WEB_SERVER_PACKAGE: &str = r#"set -e; rm -rf /etc/ufw; mkdir -p /srv/repository; cd /srv/repository
mkdir -p web/DEBIAN web/var/www/html web/etc/ufw/applications.d
printf 'Package: webserver\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: test\n' >web/DEBIAN/control
printf '#!/bin/sh\necho hello >/var/www/html/index.html\n' >web/DEBIAN/postinst; chmod 755 web/DEBIAN/postinst
dpkg-deb -b web web.deb; sum() { sha256sum $1 | cut -d' ' -f1; }
(dpkg-deb -f web.deb; echo 'Filename: ./web.deb'; echo "Size: $(stat -c %s web.deb)"; echo "SHA256: $(sum web.deb)") >Packages
printf 'Label: Debian\nSuite: stable\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sum Packages) $(stat -c %s Packages) >Release
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list; apt-get -qq update"#;

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_applies_to_files_that_do_not_bear_their_package_name() {
    let site = "
- hosts: all
  gather_facts: false
  tasks:
    - apt: {name: webserver}
    - copy: {dest: /etc/ufw/applications.d/shop, content: reviewed}
    - file: {path: /var/www/html, state: directory, mode: '0750'}
    - file: {path: /var/www/html/index.html, state: absent}
    - file: {path: /etc/apt/sources.list.d/never.list, state: absent}";
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    let directory = directory.path();
    hosts.remove_debian_sources(0);
    hosts.sh(0, WEB_SERVER_PACKAGE);
    std::fs::write(directory.join("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(directory.join("site.yaml"), site).unwrap();
    let engine = |arguments: &[&str]| {
        Program::engine(arguments, directory, directory).run().expect_exit(0).out
    };
    for options in [&["--observe"][..], &[]] {
        let plan =
            engine(&[&["plan", "-i", "hosts.yaml", "--out", "plan.json"][..], options].concat());
        for text in ["+ file /etc/ufw/applications.d/shop", "- file /var/www/html/index.html"] {
            assert!(plan.contains(text) && !plan.contains("- file /etc/apt"), "{plan}");
        }
    }
    engine(&["apply", "plan.json"]);
    assert_eq!(hosts.sh(0, "ls /var/www/html; stat -c %a /var/www/html"), "750\n");
}

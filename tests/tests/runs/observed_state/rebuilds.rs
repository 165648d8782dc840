//! Later tasks of a plan see a flush, reset or replacement, so that the saved plan applies in full.

use super::Site;
use serde_json::json;
use tests::Hosts;
use tests::hosts::Kind;

/// Applies tasks, in YAML, through a saved plan that permits only the listed changes. Returns the plan.
#[track_caller]
fn apply_strictly(hosts: &Hosts, tasks: &str) -> String {
    let site = Site::new(hosts);
    std::fs::write(site.0.path().join("tasks.yaml"), tasks).unwrap();
    let tasks = json!([{"import_tasks": "tasks.yaml"}]);
    let plan = site.run(&tasks, "plan -i hosts.yaml --strict --out saved.plan", 0);
    site.run(&tasks, "apply saved.plan", 0);
    plan
}

const PACKAGES: &[&str] = &["acl", "git", "libcap2-bin", "postgresql", "python3-venv"];

const RULES: &str = "for program in iptables ip6tables; do $program -P INPUT ACCEPT; $program -F; $program -X
    $program -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT; $program -N web; $program -A web -j RETURN
    $program -A INPUT -p tcp --dport 22 -j ACCEPT; $program -A INPUT -p tcp --dport 80 -j ACCEPT
    $program -P INPUT DROP; done";

const REBUILD: &str = "
- iptables: {chain: INPUT, ctstate: ESTABLISHED, jump: ACCEPT, ip_version: both}
- iptables: {chain: INPUT, protocol: tcp, destination_port: ssh, jump: ACCEPT, ip_version: both}
- iptables: {chain: INPUT, policy: DROP, ip_version: both}";

const REBUILT: &str = "-P INPUT DROP\n-A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT\n\
    -A INPUT -p tcp -m tcp --dport 22 -j ACCEPT\n";

#[test]
#[ignore = "needs test hosts"]
fn iptables_is_planned_on_one_ruleset() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    hosts.sh(0, RULES);
    let flush = "
- iptables: {chain: INPUT, policy: ACCEPT, ip_version: both}
- iptables: {chain: INPUT, source: 192.0.2.1, jump: DROP, action: insert, rule_num: 2, comment: a b}
- iptables: {flush: true, ip_version: both}
- iptables: {chain: web, chain_management: true, state: absent}
- iptables: {chain: web, chain_management: true, jump: RETURN}";
    let plan = apply_strictly(&hosts, &format!("{flush}{REBUILD}"));
    assert!(!plan.contains("known after apply") && !plan.contains("would refuse"), "{plan}");
    assert_eq!(hosts.sh(0, "iptables -S INPUT; ip6tables -S INPUT"), REBUILT.repeat(2));
    assert_eq!(hosts.sh(0, "iptables -S web"), "-N web\n-A web -j RETURN\n");

    // Each task spells its rule differently from the task before it.
    hosts.sh(0, RULES);
    apply_strictly(
        &hosts,
        "
- iptables: {chain: INPUT, protocol: tcp, destination_port: http, jump: ACCEPT, state: absent}
- firewall: {ports: [80, 81]}
- iptables: {chain: INPUT, protocol: tcp, destination_port: 81, jump: ACCEPT, state: absent}
- iptables: {chain: INPUT, protocol: tcp, destination_port: 82, jump: ACCEPT}
- firewall: {ports: [82], state: closed}",
    );
    assert_eq!(
        hosts.sh(0, "iptables -S INPUT | grep -o 'dport .*' | xargs"),
        "dport 80 -j ACCEPT dport 22 -j ACCEPT\n"
    );

    // Stopping the service removes every rule, and disabling ufw resets the policies.
    hosts.sh(0, &format!("systemctl start nftables; {RULES}"));
    apply_strictly(&hosts, &format!("- systemd: {{name: nftables, state: stopped}}{REBUILD}"));
    assert_eq!(hosts.sh(0, "iptables -S INPUT"), REBUILT);
    hosts.sh(0, "ufw logging off; ufw allow 22/tcp; ufw --force enable");
    apply_strictly(
        &hosts,
        &format!("- ufw: {{state: disabled}}\n- iptables: {{flush: true}}{REBUILD}"),
    );
    assert_eq!(hosts.sh(0, "iptables -S INPUT"), REBUILT);
}

#[test]
#[ignore = "needs test hosts"]
fn ufw_is_planned_on_one_ruleset() {
    let hosts = Hosts::for_test(1, &["ufw", "iptables"]);
    let rules =
        || hosts.sh(0, "ufw status | grep -v v6 | grep -E 'Status|ALLOW|LIMIT|DENY' | xargs");
    hosts.sh(
        0,
        "ufw logging off; ufw allow 22/tcp; ufw allow 80/tcp; ufw --force enable; echo '# nat' >>/etc/ufw/before.rules",
    );
    let plan = apply_strictly(
        &hosts,
        r#"
- ufw: {state: reset}
- lineinfile: {path: /etc/ufw/before.rules, line: '# nat'}
- copy: {dest: /etc/ufw/applications.d/shop, content: "[Shop]\ntitle=a\ndescription=b\nports=81/tcp\n"}
- ufw: {rule: allow, name: Shop, comment: web}
- ufw: {rule: limit, port: 22, proto: tcp}
- ufw: {default: reject}
- lineinfile: {path: /etc/default/ufw, line: '# reviewed'}
- ufw: {state: enabled}
- firewall: {ports: [80]}"#,
    );
    assert!(!plan.contains("known after apply") && !plan.contains("would refuse"), "{plan}");
    assert_eq!(
        rules(),
        "Status: active Shop ALLOW Anywhere # web 22/tcp LIMIT Anywhere 80/tcp ALLOW Anywhere\n"
    );
    assert_eq!(hosts.sh(0, "tail -n 1 /etc/ufw/before.rules"), "# nat\n");

    apply_strictly(
        &hosts,
        "
- ufw: {rule: allow, port: 22, proto: tcp}
- ufw: {rule: limit, port: 22, proto: tcp}
- ufw: {rule: allow, name: Shop, delete: true}
- ufw: {rule: allow, port: 82, proto: tcp}
- firewall: {ports: [80, 82], state: closed}",
    );
    assert_eq!(rules(), "Status: active 22/tcp LIMIT Anywhere\n");
}

#[test]
#[ignore = "needs test hosts"]
fn firewalld_is_planned_on_one_ruleset() {
    let hosts = Hosts::for_test_on(Kind::Firewalld, 1, &[]);
    hosts.sh(0, "firewall-cmd --zone=dmz --add-port=8000-8010/tcp");
    apply_strictly(
        &hosts,
        "
- firewalld: {zone: dmz, port: 8005/tcp, state: disabled}
- firewall: {zone: dmz, ports: [8005, 81], permanent: false}
- firewalld: {zone: dmz, port: 81/tcp, state: disabled}
- firewalld: {zone: dmz, port: 8008-8020/tcp, state: disabled}
- firewalld: {zone: dmz, port: 8010/tcp, state: enabled}",
    );
    let ports = hosts.sh(0, "firewall-cmd --zone=dmz --list-ports | xargs -n 1 | sort | xargs");
    assert_eq!(ports, "8000-8004/tcp 8005/tcp 8006-8007/tcp 8010/tcp\n");
}

#[test]
#[ignore = "needs test hosts"]
fn programs_that_read_replaced_files_are_planned() {
    let hosts = Hosts::for_test(1, PACKAGES);
    hosts.sh(
        0,
        "printf '#Ansible: a\\n* * * * * true\\n' | crontab -; git config --global a.b c; setfacl -m u:nobody:r /srv",
    );
    apply_strictly(
        &hosts,
        r#"
- file: {path: /var/spool/cron/crontabs/root, state: absent}
- cron: {name: a, job: 'true'}
- copy: {dest: /root/.gitconfig, content: "[x]\n"}
- git_config: {scope: global, name: a.b, value: c}
- acl: {path: /srv, etype: user, entity: nobody, state: absent}
- acl: {path: /srv, etype: user, entity: nobody, permissions: r, state: present}"#,
    );
    let state =
        hosts.sh(0, "crontab -l | tail -n 1; git config a.b; getfacl -p /srv | grep nobody");
    assert_eq!(state, "* * * * * true\nc\nuser:nobody:r--\n");
}

#[test]
#[ignore = "needs test hosts"]
fn a_removed_account_takes_its_home_and_memberships_along() {
    let hosts = Hosts::for_test(1, PACKAGES);
    hosts.sh(0, "groupadd shop; useradd -G shop ann; useradd -m bob; printf a >/home/bob/notes");
    apply_strictly(
        &hosts,
        "
- user: {name: bob, state: absent, remove: true}
- user: {name: bob}
- copy: {dest: /home/bob/notes, content: a}
- group: {name: shop, state: absent}
- group: {name: shop}
- user: {name: ann, groups: [shop], append: true, create_home: false}",
    );
    assert_eq!(hosts.sh(0, "id -Gn ann; cat /home/bob/notes"), "ann shop\na");
}

#[test]
#[ignore = "needs test hosts"]
fn postgresql_is_planned_after_drops_and_revocations() {
    let hosts = Hosts::for_test(1, PACKAGES);
    let sql = |database: &str, sql: &str| {
        hosts.sh(0, &format!("cd /; echo \"{sql}\" | su postgres -c 'psql -qAt {database}'"))
    };
    hosts.sh(0, "systemctl start postgresql");
    sql(
        "postgres",
        "CREATE DATABASE app; CREATE ROLE a; CREATE ROLE g; CREATE ROLE h; GRANT g TO a; GRANT ALL ON DATABASE postgres TO a;",
    );
    sql("app", "CREATE SCHEMA shop;");
    apply_strictly(
        &hosts,
        "
- become: true
  become_user: postgres
  block:
    - postgresql_privs: {login_db: postgres, type: database, privs: ALL, roles: a, state: absent}
    - postgresql_privs: {login_db: postgres, type: database, privs: 'CONNECT,CREATE', roles: a}
    - postgresql_privs: {login_db: postgres, type: database, privs: CONNECT, roles: a, state: absent}
    - postgresql_user: {name: g, state: absent}
    - postgresql_user: {name: g}
    - postgresql_membership: {groups: [h], target_roles: [a], login_db: postgres}
    - postgresql_membership: {groups: [g], target_roles: [a], state: exact, login_db: postgres}
    - postgresql_db: {name: app, state: absent}
    - postgresql_db: {name: app}
    - postgresql_schema: {name: shop, login_db: app}",
    );
    let state = sql(
        "app",
        "SELECT privilege_type FROM pg_database, aclexplode(datacl) WHERE grantee = 'a'::regrole;
         SELECT roleid::regrole FROM pg_auth_members WHERE member = 'a'::regrole; SELECT 'shop'::regnamespace;",
    );
    assert_eq!(state, "CREATE\ng\nshop\n");
}

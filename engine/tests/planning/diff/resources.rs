//! A diff names resources as a plan does, so that rules apply to both.

use super::{DIFF, changes, edit, playbook, repository, run_json};

#[test]
fn protected_resources_cannot_be_removed() {
    for (task, resource) in [
        ("postgresql_db: {db: shop", "database shop"),
        ("postgresql_user: {name: ann", "database role ann"),
        ("postgresql_schema: {name: sales, db: shop", "database schema shop sales"),
        ("mysql_db: {name: [blog, shop]", "database shop"),
        ("mysql_user: {name: ann", "database user ann@localhost"),
        ("docker_container: {name: web", "container web"),
        ("docker_volume: {name: data", "volume data"),
        ("docker_image: {name: shop", "image shop:latest"),
        ("lvol: {vg: vg0, lv: data", "logical volume vg0/data"),
        ("parted: {device: /dev/sdb, number: 1", "partition /dev/sdb 1"),
        ("k8s: {kind: Secret, namespace: shop, name: keys", "Secret shop/keys"),
        ("openssl_privatekey: {path: /etc/shop.key", "file /etc/shop.key"),
    ] {
        let site = playbook(&format!("\n    - {task}, state: present}}"));
        let rules = format!("engine_protect: ['{resource}']");
        let project = repository(&[("site.yaml", &site), ("group_vars/db.yaml", &rules)]);
        edit(&project, "site.yaml", "present", "absent");
        let output = project.run(6, DIFF);
        assert!(output.contains(&format!("remove {resource} (protected by")), "{output}");
        assert!(!output.contains("warning"), "{output}");
    }
}

#[test]
fn a_path_above_a_protected_one_is_a_directory() {
    let site = playbook("\n    - file: {path: /opt/notes, state: absent}");
    let rules = "engine_protect: [directory /srv/data]";
    let project = repository(&[("site.yaml", &site), ("group_vars/db.yaml", rules)]);
    edit(&project, "site.yaml", "/opt/notes", "/srv");
    project.run(6, DIFF);
    edit(&project, "site.yaml", "/srv", "/srv/notes");
    project.run(0, DIFF);
}

#[test]
fn only_settings_that_need_a_new_resource_replace_it() {
    let site = playbook(
        "
    - docker_container: {name: web, image: 'shop:1', memory: 1g, env: {A: a, B: b}}
    - docker_volume: {name: data, labels: {tier: gold}}
    - copy: {dest: /srv/current, content: text}",
    );
    for (old, new, code) in [
        ("shop:1", "shop:2", 6),
        ("B: b", "B: c", 6),
        (", B: b", "", 0),
        ("1g", "2g", 0),
        ("gold}", "iron}", 0),
        ("gold}", "iron}, recreate: options-changed", 6),
        (
            "copy: {dest: /srv/current, content: text",
            "file: {dest: /srv/current, src: a, state: link",
            6,
        ),
    ] {
        let project = repository(&[("site.yaml", &site)]);
        edit(&project, "site.yaml", old, new);
        project.run(code, &format!("{DIFF} --fail-on replace"));
    }
}

const PARTS: &str = "
    - authorized_key: {user: deploy, key: '{{ item }}'}
      loop: [ssh-ed25519 AAAA ann@example.org, ssh-ed25519 BBBB bob@example.org]
    - lineinfile: {path: /etc/hosts, line: '{{ item }}'}
      loop: [10.0.0.1 ann, 10.0.0.2 bob]
    - cron: {user: shop, name: '{{ item }}', job: backup}
      loop: [ann, bob]
    - ini_file: {path: /etc/shop.ini, section: users, option: '{{ item }}', value: admin}
      loop: [ann, bob]
    - postgresql_membership: {group: readers, target_roles: [ann, bob]}";

#[test]
fn the_item_that_leaves_a_list_is_named() {
    let project = repository(&[("site.yaml", &playbook(PARTS))]);
    for item in [", ssh-ed25519 BBBB bob@example.org", ", 10.0.0.2 bob", ", bob"] {
        edit(&project, "site.yaml", item, "");
    }
    assert_eq!(
        changes(&project),
        [
            "db-1 left SSH key bob@example.org in file ~deploy/.ssh/authorized_keys",
            "db-1 left line 10.0.0.2 bob in file /etc/hosts",
            "db-1 left cron job bob in crontab shop",
            "db-1 left setting [users] bob in file /etc/shop.ini",
            "db-1 left database membership bob in readers",
        ]
    );
}

#[test]
fn a_changed_part_is_named_and_removing_it_is_a_change() {
    let site = playbook(
        "
    - ini_file: {path: /etc/shop.ini, section: web, option: port, value: '80'}
    - cron: {user: shop, name: backup, job: backup}",
    );
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "'80'", "'81'");
    edit(&project, "site.yaml", "job: backup", "job: backup, state: absent");
    assert_eq!(
        changes(&project),
        [
            "db-1 update file /etc/shop.ini; setting: [web] port; value: 80 -> 81",
            "db-1 update crontab shop; cron job: backup; state: (not declared) -> absent",
        ]
    );
    project.run(0, &format!("{DIFF} --fail-on remove"));
}

#[test]
fn hidden_parts_are_not_named() {
    let site = playbook(
        "
    - {lineinfile: {path: /etc/a, line: canary}, no_log: true}
    - {lineinfile: {path: /etc/b, line: canary}, diff: false}
    - lineinfile: {path: /etc/c, line: 'db://ann:canary@db'}",
    );
    let project = repository(&[("site.yaml", &site)]);
    project.write("site.yaml", playbook(" []"));
    let report = run_json(&project, 0, DIFF);
    assert_eq!(report["left"][0]["resources"].as_array().unwrap().len(), 3, "{report}");
    assert!(!report.to_string().contains("canary"), "{report}");
}

#[test]
fn a_database_that_moves_to_another_server_is_a_change() {
    let project = repository(&[("site.yaml", &playbook("\n    - mysql_db: {name: shop}"))]);
    edit(&project, "site.yaml", "mysql_db", "postgresql_db");
    assert_eq!(changes(&project), ["db-1 create database shop", "db-1 left database shop"]);
}

#[test]
fn every_command_refuses_a_mistyped_kind() {
    let site = playbook("\n    - copy: {dest: '{{ playbook_dir }}/.note', content: text}");
    let rules = "engine_protect: [postgresql_db shop]";
    let project = repository(&[("site.yaml", &site), ("group_vars/db.yaml", rules)]);
    for command in
        ["check site.yaml", "diff --base HEAD", "plan", "apply --yes", "apply --fail-on remove"]
    {
        // A diff only lists a mistake that its base has too.
        let code = i32::from(!command.starts_with("diff"));
        let output = project.run(code, &format!("{command} -i hosts.yaml"));
        let count = output.matches("whose kind no built-in module reports").count();
        assert_eq!(count, 1, "{command}: {output}");
    }
}

#[test]
fn a_request_that_may_change_something_is_a_change() {
    let site = playbook("\n    - uri: {url: 'http://api/old', method: GET, body: hunter2}");
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "old", "users");
    assert!(project.run(0, DIFF).contains("no changes"));
    edit(&project, "site.yaml", "GET", "DELETE");
    let output = project.run(0, DIFF);
    assert!(output.contains("! uri DELETE http://api/users"), "{output}");
    assert!(!output.contains("hunter2"), "{output}");
}

#[test]
fn a_changed_token_in_a_url_is_a_change_but_is_not_shown() {
    let site = playbook("\n    - uri: {url: 'http://chat/hooks/canary0123456789', method: POST}");
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "0123456789", "9876543210");
    let output = project.run(0, DIFF);
    assert!(output.contains("! uri POST http://chat/hooks/(sensitive)"), "{output}");
    assert!(!output.contains("canary"), "{output}");
}

//! `engine snapshot`, and how a diff uses what it imports.

use super::{DIFF, change_lines, commit, edit, playbook, repository, run_json, write_script};
use crate::support::project::Project;
use serde_json::{Value, json};

const IMPORT: &str = "snapshot --out .snapshot.json";

fn read_snapshot(project: &Project) -> Value {
    serde_json::from_slice(&std::fs::read(project.path(".snapshot.json")).unwrap()).unwrap()
}

#[test]
fn the_newest_cached_facts_are_known_and_missing_facts_stay_unknown() {
    let tasks = "
    - copy: {dest: /etc/release, content: 'old {{ ansible_facts.distribution }}'}
    - copy: {dest: /etc/memory, content: old}
      when: ansible_memtotal_mb is defined";
    let config = "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = .facts\nfact_caching_prefix = p_\n";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("ansible.cfg", config)]);
    edit(&project, "site.yaml", "old", "new");
    let facts = |name: &str, epoch: &str| {
        json!({"ansible_distribution": name, "ansible_date_time": {"epoch": epoch}}).to_string()
    };
    let assert_diff_shows = |name: &str, recorded_at: &str| {
        project.run(0, IMPORT);
        assert_eq!(read_snapshot(&project)["made"], recorded_at);
        let report = run_json(&project, 0, &format!("{DIFF} --snapshot .snapshot.json"));
        let known = format!("db-1 update file /etc/release; content: old {name} -> new {name}");
        assert_eq!(change_lines(&report), [known.as_str(), "db-1 ? file /etc/memory"]);
    };
    project.write(".facts/p_db-1", facts("Debian", "86400"));
    assert_diff_shows("Debian", "1970-01-02T00:00:00Z");
    project
        .write(".facts/p_s1_db-1", json!({"__payload__": facts("Ubuntu", "172801")}).to_string());
    assert_diff_shows("Ubuntu", "1970-01-03T00:00:01Z");
}

#[test]
fn imported_facts_have_no_secrets() {
    let project = repository(&[
        (".password", "pw"),
        ("roles/db/vars/main.yaml", "zone: canary-zone\nuser: ansible\n"),
    ]);
    project.run(0, "vault encrypt --vault-password-file .password roles/db/vars/main.yaml");
    project.write(".inline", "canary-inline");
    project.run(0, "vault encrypt --vault-password-file .password .inline");
    project.write(
        "host_vars/db-1",
        format!("name: !vault |\n  {}\n", project.lines(".inline").join("\n  ")),
    );
    std::fs::remove_file(project.path(".inline")).unwrap();
    let facts = json!({
        "ansible_br_0": {"mtu": 1500},
        "ansible_cmdline": {"key": "canary"},
        "ansible_env": {"HOME": "/root", "TOKEN": "canary"},
        "ansible_fqdn": "db.canary-zone",
        "ansible_interfaces": ["br-0"],
        "ansible_local": {"app": "canary"},
        "ansible_mounts": [{"mount": "/srv", "options": "password=canary"}],
        "ansible_user_gecos": "canary-inline",
        "ansible_user_password": "canary",
        "api_token": "canary",
    });
    project.write(".facts/db-1", facts.to_string());
    project.write(".facts/damaged", r#"{"api_token": "canary"#);
    let output =
        project.run(0, &format!("{IMPORT} --fact-cache .facts --vault-password-file .password"));
    assert!(output.contains("damaged") && !output.contains("canary"), "{output}");
    let omitted = "(not recorded)";
    assert_eq!(
        read_snapshot(&project)["hosts"]["db-1"]["results"][0]["returns"]["ansible_facts"],
        json!({
            "ansible_br_0": {"mtu": 1500},
            "ansible_env": {"HOME": "/root", "TOKEN": omitted},
            "ansible_fqdn": omitted,
            "ansible_interfaces": ["br-0"],
            "ansible_local": omitted,
            "ansible_mounts": [{"mount": "/srv", "options": omitted}],
            "ansible_user_gecos": omitted,
        })
    );
    let output = project.run(1, &format!("{IMPORT} --fact-cache .facts"));
    assert!(output.contains("may contain 2 secrets"), "{output}");
}

#[test]
fn an_inventory_list_provides_hosts_and_groups_but_no_variables() {
    let site = "- hosts: db:&production\n  tasks: [file: {path: /srv/a, state: directory, mode: '0750'}]\n";
    let project = repository(&[("site.yaml", site)]);
    write_script(&project, "cloud.sh", "exit 1");
    commit(&project);
    let list = json!({
        "_meta": {"hostvars": {"db-7": {"password": "canary"}}, "profile": "inventory_legacy"},
        "all": {"children": ["ungrouped", "db", "production"]},
        "db": {"hosts": ["db-7", "db-8"], "vars": {"token": "canary"}},
        "east": {"hosts": [{"__ansible_unsafe": "db-7"}]},
        "production": {"children": ["east", "empty"]},
    });
    project.write(".list", list.to_string());
    project.run(0, &format!("{IMPORT} --inventory-list cloud.sh=.list"));
    assert!(!read_snapshot(&project).to_string().contains("canary"));
    edit(&project, "site.yaml", "0750", "0700");
    let report = run_json(&project, 0, "diff -i cloud.sh --base HEAD --snapshot .snapshot.json");
    assert_eq!(change_lines(&report), ["db-7 update directory /srv/a; mode: 0750 -> 0700"]);
}

#[test]
fn unusable_input_writes_no_snapshot() {
    let project = repository(&[
        (".host", r#"{"password": "canary"}"#),
        (".empty", r#"{"all": {"children": ["ungrouped"]}}"#),
        (".facts/inventory", r#"{"aws_ec2": []}"#),
    ]);
    for (arguments, message) in [
        ("", "no `jsonfile` fact cache is configured"),
        (" --fact-cache .facts", "has no cached facts"),
        (" --inventory-list .host", "expected SOURCE=FILE"),
        (" --inventory-list .facts=.host", "SOURCE must be"),
        (" --inventory-list hosts.yaml=.host", "is not the JSON output"),
        (" --inventory-list hosts.yaml=.empty", "lists no hosts"),
    ] {
        let output = project.run(1, &format!("{IMPORT}{arguments}"));
        assert!(output.contains(message) && !output.contains("canary"), "{output}");
        assert!(!project.path(".snapshot.json").exists());
    }
}

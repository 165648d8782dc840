//! `engine plan --record`, and how a diff uses the snapshot.

use super::{
    DIFF, change_lines, changes, commit, edit, playbook, repository, run_json, write_script,
};
use std::os::unix::fs::PermissionsExt;

const RECORD: &str = "plan -i hosts.yaml --record .snapshot.json";

#[test]
fn a_snapshot_makes_facts_and_read_only_results_known() {
    let tasks = "
    - stat: {path: /}
      register: root
    - copy: {dest: '{{ playbook_dir }}/.system', content: 'on {{ ansible_system }}'}
    - file: {path: '{{ playbook_dir }}/.wanted', state: directory, mode: '0750'}
      when: root.stat.isdir
    - file: {path: '{{ playbook_dir }}/.skipped', state: directory, mode: '0750'}
      when: not root.stat.isdir";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    let output = project.run(0, RECORD);
    assert!(output.contains("results of setup (1), stat (1)"), "{output}");
    edit(&project, "site.yaml", "ansible_system", "ansible_system | upper");
    edit(&project, "site.yaml", "0750", "0700");
    let without = changes(&project);
    assert!(without.len() == 3 && without.iter().all(|line| line.contains(" ? ")), "{without:?}");

    let report = run_json(&project, 0, &format!("{DIFF} --snapshot .snapshot.json"));
    let root = project.path("").canonicalize().unwrap().display().to_string();
    assert_eq!(
        change_lines(&report),
        [
            format!("db-1 update file {root}/.system; content: on Linux -> on LINUX"),
            format!("db-1 update directory {root}/.wanted; mode: 0750 -> 0700")
        ]
    );
    assert!(report["snapshot"]["age_seconds"].is_u64(), "{report}");
}

#[test]
fn a_query_that_the_snapshot_lacks_is_unknown() {
    let tasks = "
    - stat: {path: /}
      register: found
    - file: {path: '{{ playbook_dir }}/.wanted', state: directory}
      when: found.stat.exists";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.run(0, RECORD);
    edit(&project, "site.yaml", "{path: /}", "{path: /srv/other}");
    let found = change_lines(&run_json(&project, 0, &format!("{DIFF} --snapshot .snapshot.json")));
    assert!(found.len() == 1 && found[0].starts_with("db-1 ? directory"), "{found:?}");
}

#[test]
fn a_snapshot_provides_the_hosts_of_a_dynamic_inventory() {
    let tasks = " [file: {path: '{{ playbook_dir }}/.shop', state: directory, mode: '0750'}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    write_script(&project, "cloud.sh", r#"echo '{"db": ["db-7"], "_meta": {"hostvars": {}}}'"#);
    commit(&project);
    project.run(0, "plan -i cloud.sh -c local --record .snapshot.json");
    edit(&project, "site.yaml", "0750", "0700");
    let found = change_lines(&run_json(
        &project,
        0,
        "diff -i cloud.sh --base HEAD --snapshot .snapshot.json",
    ));
    assert!(found.len() == 1 && found[0].starts_with("db-7 update directory"), "{found:?}");
}

#[test]
fn a_snapshot_holds_no_secret() {
    let tasks = "
    - slurp: {src: '{{ playbook_dir }}/.on-host'}
      register: content
    - command: cat {{ playbook_dir }}/.on-host
      check_mode: false
      changed_when: false
      register: output
    - stat: {path: '{{ playbook_dir }}/.on-host'}
      register: checksum
    - stat: {path: '/srv/{{ token }}'}
      register: by_secret
    - stat: {path: /srv/hidden-by-no-log}
      no_log: true
      register: unlogged
    - find: {paths: '{{ playbook_dir }}/.names'}
      register: names";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.write(".password", "correct horse\n");
    project.write(".on-host", "hidden-on-host");
    project.write(".names/hidden-in-vault", "");
    project.write("group_vars/db.yaml", "token: hidden-in-vault\n");
    project.run(0, "vault encrypt --vault-password-file .password group_vars/db.yaml");
    let arguments = format!("{RECORD} --vault-password-file .password");
    project.run_with(0, &arguments, &[("JOB_TOKEN", "hidden-in-environment")]);
    let snapshot = project.lines(".snapshot.json").join("\n");
    assert!(snapshot.contains("ansible_system") && snapshot.contains("\"rc\": 0"), "{snapshot}");
    let encoded = "aGlkZGVuLW9uLWhvc3Q";
    let checksum = "60c0e10b1910085cca6b40451f64f1027d711c22";
    for secret in ["hidden-", "correct horse", encoded, checksum] {
        assert!(!snapshot.contains(secret), "{secret} in {snapshot}");
    }
    let mode = project.path(".snapshot.json").metadata().unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
}

#[test]
fn a_snapshot_records_a_version_and_no_other_output_of_the_program() {
    let tasks = "
    - command: 'PROGRAM {{ item }}'
      loop: [--version, --status, -V]
      check_mode: false
      changed_when: false
      register: asked
    - copy: {dest: '{{ playbook_dir }}/.conf', content: '{{ asked.results[0].stderr_lines[0] }}'}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    let script =
        "case $1 in --version) echo shop 1.2 >&2;; -V) echo hidden;; *) echo hidden 1.2;; esac";
    write_script(&project, ".shop", script);
    edit(&project, "site.yaml", "PROGRAM", &project.path(".shop").display().to_string());
    commit(&project);
    project.run(0, RECORD);
    assert!(!project.lines(".snapshot.json").concat().contains("hidden"));
    edit(&project, "site.yaml", "stderr_lines[0]", "stderr | upper");
    let found = change_lines(&run_json(&project, 0, &format!("{DIFF} --snapshot .snapshot.json")));
    assert!(found.len() == 1 && found[0].ends_with("content: shop 1.2 -> SHOP 1.2"), "{found:?}");
}

#[test]
fn an_omitted_fact_is_not_blamed_unless_it_is_read() {
    let tasks = " [template: {src: shop.j2, dest: '{{ playbook_dir }}/.conf'}]";
    let template = "#jinja2: trim_blocks: True\n{{ ansible_facts.system }} {{ 10 | random }}\n";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("shop.j2", template)]);
    project.run(0, RECORD);
    edit(&project, "shop.j2", "10", "11");
    let output = project.run(0, &format!("{DIFF} --snapshot .snapshot.json"));
    assert!(output.contains("a random value") && !output.contains("omits"), "{output}");
}

#[test]
fn a_service_has_the_name_that_its_alias_resolves_to() {
    let tasks = "
    - {service: {name: echo, state: started}, tags: unit}
    - {command: echo -V, check_mode: false, register: program}
    - {command: printf echo, check_mode: false, register: service}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.run(0, &format!("{RECORD} --skip-tags unit"));
    let mut snapshot: serde_json::Value =
        serde_json::from_str(&project.lines(".snapshot.json").concat()).unwrap();
    snapshot["hosts"]["db-1"]["unit_aliases"] = serde_json::json!({"echo": "inetd.service"});
    project.write(".snapshot.json", snapshot.to_string());
    edit(&project, "site.yaml", "started", "stopped");
    // Only the second command names the service; the first runs a program with the same name.
    assert_eq!(
        change_lines(&run_json(&project, 0, &format!("{DIFF} --snapshot .snapshot.json"))),
        [
            "db-1 update unit inetd.service; state: started -> stopped",
            "db-1 ? result of printf echo"
        ]
    );
}

#[test]
fn the_changes_of_a_skipped_deployment_are_not_drift() {
    let tasks = "
    - copy: {dest: '{{ playbook_dir }}/.skipped', content: first}
    - copy: {dest: '{{ playbook_dir }}/.drifted', content: same}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    let plan = "plan -i hosts.yaml --base-last-applied";
    let output = project.run(0, plan);
    assert!(output.contains("no host has recorded the commit"), "{output}");
    project.run(0, "apply -i hosts.yaml --yes");
    edit(&project, "site.yaml", "first", "second");
    commit(&project);
    project.write("README", "A later commit");
    commit(&project);
    project.write(".drifted", "edited");
    let output = project.run(0, plan);
    let (changes, drift) = output.split_once("Drift that").expect(&output);
    assert!(changes.contains(".skipped") && drift.contains(".drifted"), "{output}");
}

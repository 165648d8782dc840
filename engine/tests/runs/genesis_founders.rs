//! `genesis` with `founders` merges once, and then only copies.

use crate::support::project::Project;

const SITE: &str = r#"
- hosts: chain
  gather_facts: false
  vars:
    file: "{{ playbook_dir }}/{{ inventory_hostname }}.json"
  tasks:
    - shell:
        cmd: >-
          echo '{"validators": [{"key": "{{ key | default(inventory_hostname) }}"}]}' >{{ file }}
        creates: "{{ file }}"
    - genesis: {path: "{{ file }}", founders: chain, key: key, replace: "{{ replace | default(false) }}"}
"#;

fn set_hosts(project: &Project, hosts: &[&str]) {
    project.write(
        "hosts",
        format!("[chain]\n{}\n[chain:vars]\nansible_connection=local\n", hosts.join("\n")),
    );
}

/// Applies a saved plan, and returns its text.
fn deploy(project: &Project, options: &str) -> String {
    let plan = project.run(0, &format!("plan -i hosts --out plan.json{options}"));
    let variables = if options.starts_with(" -e") { options } else { "" };
    project.run(0, &format!("apply --yes plan.json{variables}"));
    plan
}

fn validators(project: &Project, host: &str) -> String {
    let genesis: serde_json::Value =
        serde_json::from_str(&project.lines(&format!("{host}.json")).concat()).unwrap();
    let items = genesis["validators"].as_array().unwrap();
    items.iter().map(|item| item["key"].as_str().unwrap()).collect()
}

#[test]
fn started_nodes_have_no_entry_in_the_plan_of_a_join_with_parts() {
    let (init, _) = SITE.split_once("    - genesis:").unwrap();
    let site = format!(
        r#"{init}    - {{genesis: {{path: "{{{{ file }}}}", data: "{{{{ file }}}}.db", state: own}}, register: part}}
    - genesis:
        path: "{{{{ file }}}}"
        data: "{{{{ file }}}}.db"
        parts: "{{{{ groups.chain | map('extract', hostvars, 'part') | list }}}}"
"#
    );
    let project = Project::new(&[("site.yaml", &site)]);
    set_hosts(&project, &["a", "b"]);
    deploy(&project, "");
    ["a.json.db", "b.json.db"].iter().for_each(|data| project.write(data, "block"));
    set_hosts(&project, &["a", "b", "c"]);
    let plan = deploy(&project, "");
    assert!(plan.lines().all(|line| !line.starts_with(['a', 'b'])), "{plan}");
    assert_eq!(validators(&project, "c"), "ab");
}

#[test]
fn an_agreed_genesis_changes_only_with_replace() {
    let project = Project::new(&[("site.yaml", SITE)]);
    set_hosts(&project, &["b", "a"]);
    deploy(&project, "");
    assert_eq!(["a", "b"].map(|host| validators(&project, host)), ["ab", "ab"]);
    project.run(0, "plan -i hosts --detailed-exitcode");
    project.run(0, "drift -i hosts");

    set_hosts(&project, &["c", "b", "a"]);
    let plan = deploy(&project, "");
    assert!(plan.contains("no changes: b, a"), "{plan}");
    assert_eq!(["a", "c"].map(|host| validators(&project, host)), ["ab", "ab"]);

    // One holder is enough, even outside the run, and even if every file was edited.
    for name in ["a.json", "a.json.agreed", "a.json.own", "a.json.own.merged"] {
        std::fs::remove_file(project.path(name)).unwrap();
    }
    ["b.json", "c.json"].iter().for_each(|name| project.write(name, r#"{"validators": []}"#));
    deploy(&project, " --limit a");
    assert_eq!(validators(&project, "a"), "ab");
    deploy(&project, "");
    assert_eq!(validators(&project, "b"), "ab");

    let plan = deploy(&project, " -e replace=true");
    assert!(plan.contains("replaces genesis"), "{plan}");
    assert_eq!(["a", "b", "c"].map(|host| validators(&project, host)), ["abc"; 3]);
}

#[test]
fn a_first_merge_needs_every_founder_with_its_own_key() {
    for (hosts, options, expected) in [
        (["a key=one", "b key=one"], "", "have the same items"),
        (["a", "b"], " --limit a", "needs every founder, and b"),
    ] {
        let project = Project::new(&[("site.yaml", SITE)]);
        set_hosts(&project, &hosts);
        let output = project.run(3, &format!("apply --yes -i hosts{options}"));
        assert!(output.contains(expected), "{output}");
        assert!(!project.path("a.json.agreed").exists());
    }
}

#[test]
fn holders_of_different_chains_are_an_error() {
    let project = Project::new(&[("site.yaml", SITE)]);
    for host in ["a", "b"] {
        set_hosts(&project, &[host]);
        deploy(&project, "");
    }
    set_hosts(&project, &["a", "b"]);
    let output = project.run(3, "apply --yes -i hosts");
    assert!(output.contains("a and b have agreed on different"), "{output}");
    assert_eq!(["a", "b"].map(|host| validators(&project, host)), ["a", "b"]);

    // A new node must not simply copy the first founder's, even if the other is not in the run.
    set_hosts(&project, &["a", "b", "c"]);
    project.run(3, "apply --yes -i hosts --limit c");
    assert_eq!(validators(&project, "c"), "c");
}

#[test]
fn a_running_chain_is_adopted_byte_for_byte() {
    let several = r#"{"validators":[{"key":"x"},{"key":"y"}]}"#;
    for (running, holders) in [(several, ["b"].as_slice()), (r#"{"validators":[]}"#, &["b", "c"])] {
        let project = Project::new(&[("site.yaml", SITE)]);
        set_hosts(&project, &["a", "b", "c"]);
        holders.iter().for_each(|host| project.write(&format!("{host}.json"), running));
        deploy(&project, "");
        assert_eq!(
            ["a", "b", "c"].map(|host| project.lines(&format!("{host}.json"))),
            [[running]; 3]
        );
        project.run(0, "plan -i hosts --prune --detailed-exitcode");
    }
}

#[test]
fn hosts_that_have_lost_their_files_found_no_other_chain() {
    let project = Project::new(&[("site.yaml", SITE)]);
    set_hosts(&project, &["a"]);
    deploy(&project, " -e key=lost");
    for name in ["a.json", "a.json.agreed", "a.json.own", "a.json.own.merged"] {
        std::fs::remove_file(project.path(name)).unwrap();
    }
    set_hosts(&project, &["a", "b"]);
    for _retry in 0..2 {
        let output = project.run(3, "apply --yes -i hosts");
        assert!(output.contains("has recorded a chain"), "{output}");
        assert!(!project.path("b.json.agreed").exists());
    }
    project.write(
        "end.yaml",
        "- hosts: a\n  tasks: [{file: {path: '{{ playbook_dir }}/a.json', state: absent}}]",
    );
    project.run(0, "apply --yes -i hosts end.yaml");
    project.run(0, "apply --yes -i hosts site.yaml");
    assert_eq!(validators(&project, "a"), "ab");
}

#[test]
fn replace_fails_while_any_founder_has_data() {
    let project = Project::new(&[(
        "site.yaml",
        &SITE.replace("founders:", "data: '{{ file }}.db', founders:"),
    )]);
    set_hosts(&project, &["a", "b"]);
    deploy(&project, "");
    project.write("b.json.db", "block");
    // Without a change, the argument may stay in the playbook.
    deploy(&project, " -e replace=true");
    set_hosts(&project, &["a", "b", "c"]);
    let output = project.run(3, "apply --yes -i hosts -e replace=true");
    assert!(output.contains("would ignore the new genesis"), "{output}");
    assert_eq!(["a", "b", "c"].map(|host| validators(&project, host)), ["ab", "ab", "c"]);
}

#[test]
fn founders_that_generate_no_file_give_a_part() {
    let site = r#"
- hosts: chain
  gather_facts: false
  tasks:
    - genesis:
        path: "{{ playbook_dir }}/{{ inventory_hostname }}.json"
        founders: chain
        part: {config: {chainId: "10"}, alloc: {}}
        merge: []
"#;
    let project = Project::new(&[("site.yaml", site)]);
    set_hosts(&project, &["a", "b"]);
    deploy(&project, "");
    // Equal parts are not mistaken for a running chain, which would be adopted as it is written.
    assert!(project.lines("a.json").concat().contains(r#""chainId": 10"#));
    project.write("site.yaml", site.replace("10", "11"));
    set_hosts(&project, &["c", "a", "b"]);
    deploy(&project, "");
    assert_eq!(project.lines("c.json"), project.lines("a.json"));
}

//! `--prune` keeps the resources of plays that a run did not evaluate for a host.

use crate::support::project::Project;

const BOTH: &str = "[web]\na\nb\n";
const COMMON_PLAY: &str = "
- hosts: all
  gather_facts: false
  tasks:
    - {group_by: {key: chosen}, when: 'target in [inventory_hostname, \"all\"]'}
    - name: Common
      copy: {dest: '{{ playbook_dir }}/{{ inventory_hostname }}.{{ target }}', content: x}";

/// Applies a play for `pattern` to the hosts `a` and `b`, then prunes with `target=a` and `groups`.
fn prune(first_play: &str, pattern: &str, groups: &str) -> Project {
    let site = format!("{first_play}\n- {{hosts: {pattern}, gather_facts: false, roles: [web]}}\n");
    let task = "- copy: {dest: '{{ playbook_dir }}/{{ inventory_hostname }}.conf', content: x}";
    let project = Project::new(&[("site.yaml", &site), ("roles/web/tasks/main.yaml", task)]);
    for (groups, target, flag) in [(BOTH, "all", ""), (groups, "a", " --prune")] {
        project.write("hosts", format!("a\nb\n{groups}[all:vars]\nansible_connection=local\n"));
        project.run(0, &format!("plan -i hosts --out plan.json -e target={target}{flag}"));
        project.run(0, &format!("apply --yes plan.json -e target={target}"));
    }
    project
}

#[test]
fn a_host_without_a_play_is_not_pruned() {
    for (pattern, groups) in [("'{{ target }}'", BOTH), ("web", "[web]\na\n")] {
        assert!(prune("", pattern, groups).path("b.conf").exists(), "{pattern}");
    }
}

#[test]
fn a_play_that_omits_a_host_for_this_run_keeps_its_resources() {
    for (pattern, groups) in [
        ("'{{ target }}'", BOTH),
        ("['{{ target }}']", BOTH),
        ("chosen", BOTH),
        ("web", "[renamed]\na\nb\n"),
        ("'a:web'", "[renamed]\na\nb\n"),
        ("'web[-1]'", "[web]\na\n"),
    ] {
        let project = prune(COMMON_PLAY, pattern, groups);
        assert!(project.path("b.conf").exists(), "{pattern}");
        assert!(!project.path("b.all").exists(), "{pattern}: other plays are still pruned");
    }
}

#[test]
fn a_host_that_has_left_a_group_is_pruned() {
    let project = prune(COMMON_PLAY, "web", "[web]\na\n");
    assert_eq!(["a.conf", "b.conf"].map(|name| project.path(name).exists()), [true, false]);
}

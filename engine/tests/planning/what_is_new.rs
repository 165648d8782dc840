//! A plan leads with what is new, and fails on what no apply can repair.

use crate::support::project::Project;

fn site(count: usize, colour: &str) -> String {
    format!(
        "
- hosts: localhost
  gather_facts: false
  tasks:
    - {{command: 'touch routine-{{{{ item }}}}', loop: '{{{{ range({count}) }}}}'}}
    - {{stat: {{path: missing}}, register: found}}
    - {{command: touch guarded, when: not found.stat.exists}}
    - command: touch {colour}
    - {{copy: {{dest: colour, content: {colour}}}, register: colour}}
    - {{command: touch loaded, changed_when: false, when: colour is changed}}"
    )
}

#[test]
fn commands_of_every_apply_come_last_and_are_folded_if_there_are_many() {
    for (count, is_folded) in [(2, false), (6, true)] {
        let project = Project::new(&[("site.yaml", &site(count, "red"))]);
        assert!(!project.run(0, "plan").contains("every apply"));
        project.run(0, "apply --yes");
        project.write("site.yaml", site(count, "blue"));
        let plan = project.run(0, "plan --out plan.json");
        for new in ["touch guarded", "touch blue", "touch loaded", "1 triggered command."] {
            assert!(plan.contains(new), "{new}\n{plan}");
        }
        assert_eq!(plan.contains("-v lists 6 commands of every apply"), is_folded, "{plan}");
        assert_eq!(plan.contains("touch routine-1"), !is_folded, "{plan}");
        for format in ["-v", "--format markdown"] {
            let full = project.run(0, &format!("show plan.json {format}"));
            let (new, routine) = full.split_once("Runs in every apply").unwrap();
            assert!(new.contains("touch blue") && !routine.contains("touch blue"), "{full}");
            assert!(routine.contains("touch routine-1") && !routine.contains("guarded"), "{full}");
        }
        project.run(0, "apply plan.json");
    }
}

#[test]
fn a_request_shows_its_item_without_secrets() {
    let project = Project::with_tasks(
        "
    - uri:
        url: http://127.0.0.1:1/users
        method: POST
        status_code: 201
        headers: {X-Team: '{{ item.team | b64encode }}'}
        body: '{{ item.body }}'
      loop: [{name: ann, team: canary-1, body: canary-2, login: {token: canary-3}}]",
    );
    let plan = project.run(0, "plan --out plan.json");
    assert!(plan.contains(r#""name":"ann""#) && plan.contains("status_code 201"), "{plan}");
    assert!(!(plan.clone() + &project.lines("plan.json").concat()).contains("canary"), "{plan}");
}

#[test]
fn an_error_in_known_arguments_is_never_deferred() {
    for (task, error) in [
        ("file: {path: '{{ r.stdout }}', state: \"{{ 'gone' }}\"}", "must be one of"),
        ("file: {path: '{{ r.stdout }}', recurse: \"{{ 'maybe' }}\"}", "recurse"),
        ("file: {path: new/a, state: directory, mode: \"{{ 'u+q' }}\"}", "u+q"),
        ("get_url: {url: 'http://a b/c', dest: new/a}", "not a valid URL"),
        ("uri: {url: /health}", "not a valid URL"),
        ("lineinfile: {path: new/a, regexp: \"{{ '(' }}\", line: x}", "regexp"),
        ("replace: {path: new/a, regexp: \"{{ '(' }}\"}", "regexp"),
    ] {
        let project = Project::with_tasks(&format!(
            "\n    - {{command: sh setup, register: r}}\n    - {task}"
        ));
        let plan = project.run(3, "plan");
        assert!(plan.contains(error), "{task}\n{plan}");
    }
}

#[test]
fn a_key_that_a_predicted_result_lacks_is_unknown() {
    let project = |key: &str| {
        Project::with_tasks(&format!(
            "
    - {{copy: {{dest: a, content: x}}, register: r}}
    - copy: {{dest: b, content: 'got {{{{ r.{key} }}}}'}}"
        ))
    };
    assert!(project("secontext").run(0, "plan").contains("depends on r.secontext"));
    assert!(project("dset").run(3, "plan").contains("did you mean `dest`"));
}

#[test]
fn the_rescue_of_a_change_is_one_line() {
    let project = Project::with_tasks(
        "
    - block: [{command: 'false'}]
      rescue:
        - {copy: {dest: restored, content: x}, notify: Reload}
        - {set_fact: {has_failed: true}}
        - command: touch rescued
        - include_tasks: rollback.yaml
    - {command: touch reported, when: has_failed is defined}
  handlers: [{name: Reload, command: touch reloaded}]",
    );
    project.write("rollback.yaml", "- file: {path: cache, state: absent}");
    project.write("cache", "");
    let plan = project.run(0, "plan --out plan.json");
    assert!(plan.contains("3 rescue steps") && !plan.contains("touch rescued"), "{plan}");
    assert!(project.run(0, "show -v plan.json").contains("touch rescued"));
    project.run(0, "apply plan.json");
    for file in ["restored", "rescued", "reported", "reloaded"] {
        assert!(project.path(file).exists(), "{file}");
    }
    assert!(!project.path("cache").exists());
}

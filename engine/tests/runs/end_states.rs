//! Exit code 0 rests on what the hosts have, and on rules that have their effect.

use crate::support::project::Project;

const HOSTS: (&str, &str) = ("hosts", "web ansible_connection=local\n");
const APPLY: &str = "apply --yes -i hosts site.yaml";

fn play(keys: &str) -> String {
    format!("- {{hosts: all, gather_facts: false, {keys}}}\n")
}

#[test]
fn an_applied_plan_succeeds_again_only_while_its_result_remains() {
    for task in
        ["copy: {dest: ./app, content: '{{ version }}'}", "shell: 'echo {{ version }} >app'"]
    {
        let project = Project::new(&[HOSTS, ("site.yaml", &play(&format!("tasks: [{{{task}}}]")))]);
        project.run(0, "plan -i hosts site.yaml -e version=1 --out plan.json");
        std::fs::copy(project.path("plan.json"), project.path("copy.json")).unwrap();
        project.run(0, "apply plan.json -e version=1");
        assert!(project.run(0, "apply plan.json -e version=1").contains("Nothing to do"));
        project.run(0, &format!("{APPLY} -e version=2"));
        for file in ["plan.json", "copy.json"] {
            project.run(5, &format!("apply {file} -e version=1"));
        }
        assert_eq!(project.lines("app"), ["2"]);
    }
}

#[test]
fn an_applied_plan_fails_on_a_host_that_was_edited_or_wiped() {
    let site = play("tasks: [{copy: {dest: ./app, content: one}}]");
    let project = Project::new(&[HOSTS, ("site.yaml", &site)]);
    project.run(0, "plan -i hosts site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    project.write("app", "edited");
    assert!(project.run(5, "apply plan.json").contains("differs from its recorded state"));
    std::fs::remove_dir_all(project.path(".state")).unwrap();
    project.run(5, "apply plan.json");
}

#[test]
fn a_misplaced_or_misspelt_guard_stops_the_run() {
    let remove = "{file: {path: ./data, state: absent}, tags: deploy}";
    let rule = "{engine_protect: ['directory *']}";
    let plain = play(&format!("tasks: [{remove}]"));
    let with = |keys: &str| play(&format!("{keys}, tasks: [{remove}]"));
    let after = |task: &str| play(&format!("tasks: [{task}, {remove}]"));
    for (code, site, (file, text), options) in [
        (1, with(&format!("vars: {rule}")), ("unused", ""), ""),
        (1, with("vars: {engine_require_plans: true}"), ("unused", ""), ""),
        (1, with("vars_files: [rules.yaml]"), ("rules.yaml", rule), ""),
        (1, with("roles: [db]"), ("roles/db/defaults/main.yaml", rule), ""),
        (1, with("roles: [db]"), ("roles/db/vars/main.yaml", rule), ""),
        (1, after(&format!("{{ping: , vars: {rule}}}")), ("unused", ""), ""),
        (1, after(&format!("{{set_fact: {rule}}}")), ("unused", ""), ""),
        (3, after("{include_vars: rules.yaml, ignore_errors: true}"), ("rules.yaml", rule), ""),
        (1, plain.clone(), ("rules.yaml", rule), " -e @rules.yaml"),
        (1, plain.clone(), ("unused", ""), " -e engine_require_plan=true"),
        (1, plain.clone(), ("group_vars/all.yaml", "engine_protected: ['directory *']"), ""),
        (1, plain.clone(), ("group_vars/all.yaml", "engine_protect: ['directroy *']"), ""),
        (1, plain.clone(), ("ansible.cfg", "[engine]\nstrikt = true\n"), ""),
        (1, plain.clone(), ("unused", ""), " --skip-tags deplyo"),
    ] {
        let project = Project::new(&[HOSTS, ("site.yaml", &site), (file, text), ("data/rows", "")]);
        let output = project.run(code, &format!("{APPLY}{options}"));
        assert!(project.path("data").exists(), "{site}{text}{options}\n{output}");
    }
    let project = Project::new(&[HOSTS, ("site.yaml", &with("vars: {engine_protocol: tcp}"))]);
    project.run(0, &format!("{APPLY} --skip-tags molecule-notest"));
}

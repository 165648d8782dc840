//! Hosts prepare steps ahead of each other, but no playbook can observe that. `a` is always the
//! slow host.

use crate::support::project::Project;

const HOSTS: &str = "a ansible_connection=local\nb ansible_connection=local\n";
const APPLY: &str = "apply --yes -i hosts site.yaml";
/// Modules that only touch their own host get no barrier in the graph, unlike `command`.
const SLOW_VALIDATION: &str = "validate: \"sh -c 'sleep 0.5' %s\"";
const READ_ONLY_TASK: &str = "- stat: {path: hosts}";

fn project(tasks: &[&str], files: &[(&str, &str)]) -> Project {
    let site = format!("- hosts: all\n  gather_facts: false\n  tasks:\n  {}\n", tasks.join("\n  "));
    Project::new(&[&[("hosts", HOSTS), ("site.yaml", &site)], files].concat())
}

fn task_on_host(host: &str, task: &str) -> String {
    format!("- {{{task}, when: inventory_hostname == '{host}'}}")
}

#[test]
fn a_read_sees_an_earlier_write_of_another_host() {
    let write = task_on_host(
        "a",
        &format!("lineinfile: {{path: shared, line: new, regexp: old, {SLOW_VALIDATION}}}"),
    );
    let tasks = [
        READ_ONLY_TASK,
        &write,
        "- {slurp: {src: shared}, register: read}",
        "- copy: {dest: '{{ inventory_hostname }}', content: '{{ read.content | b64decode }}'}",
    ];
    let project = project(&tasks, &[("shared", "old\n")]);
    project.run(0, APPLY);
    assert_eq!([project.lines("a"), project.lines("b")], [["new"], ["new"]]);
}

#[test]
fn a_write_does_not_overtake_an_earlier_read_of_another_host() {
    let delay = task_on_host(
        "a",
        &format!("lineinfile: {{path: own, line: x, create: true, {SLOW_VALIDATION}}}"),
    );
    let (read, remove) = (
        task_on_host("a", "slurp: {src: shared}"),
        task_on_host("b", "file: {path: shared, state: absent}"),
    );
    let project = project(&[READ_ONLY_TASK, &delay, &read, &remove], &[("shared", "old\n")]);
    project.run(0, APPLY);
    assert!(!project.path("shared").exists());
}

#[test]
fn a_task_that_found_nothing_to_change_is_repeated_after_an_earlier_change() {
    let replace = task_on_host(
        "a",
        &format!("lineinfile: {{path: shared, line: other, regexp: wanted, {SLOW_VALIDATION}}}"),
    );
    let restore =
        task_on_host("b", "lineinfile: {path: shared, line: '{{ item }}'}, loop: [first, wanted]");
    let project = project(&[READ_ONLY_TASK, &replace, &restore], &[("shared", "first\nwanted\n")]);
    project.run(0, APPLY);
    assert_eq!(project.lines("shared"), ["first", "other", "wanted"]);
}

#[test]
fn a_loop_whose_last_item_changes_something_runs_each_item_once() {
    let delay = task_on_host(
        "a",
        &format!("lineinfile: {{path: own, line: x, create: true, {SLOW_VALIDATION}}}"),
    );
    let add = task_on_host("b", "lineinfile: {path: shared, line: '{{ item }}'}, loop: [skipped, old, new], register: added")
        .replace("when: ", "when: item != 'skipped' and ");
    let report = task_on_host(
        "b",
        "copy: {dest: b, content: \"{{ added.results | map(attribute='changed') | join(' ') }}\"}",
    );
    let project = project(&[READ_ONLY_TASK, &delay, &add, &report], &[("shared", "old\n")]);
    project.run(0, APPLY);
    assert_eq!(project.lines("b"), ["False False True"]);
}

#[test]
fn hostvars_in_an_included_file_shows_no_later_values() {
    let delay = task_on_host(
        "a",
        &format!("lineinfile: {{path: own, line: x, create: true, {SLOW_VALIDATION}}}"),
    );
    let write = task_on_host("a", "copy: {dest: seen, content: '{{ other }}'}");
    let tasks = [
        "- include_vars: more.yaml",
        "- set_fact: {state: drained}",
        &delay,
        &write,
        "- set_fact: {state: serving}",
    ];
    let project = project(&tasks, &[("more.yaml", "other: '{{ hostvars.b.state }}'\n")]);
    let plan = project.run(0, "plan --diff -i hosts site.yaml");
    assert!(plan.contains("+drained"), "{plan}");
    project.run(0, APPLY);
    assert_eq!(project.lines("seen"), ["drained"]);
}

#[test]
fn hosts_that_wait_for_their_turn_do_not_hold_forks() {
    let mark =
        "- {lineinfile: {path: '{{ inventory_hostname }}', line: x, create: true}, register: mark}";
    let project =
        project(&[READ_ONLY_TASK, READ_ONLY_TASK, mark, READ_ONLY_TASK, mark, READ_ONLY_TASK], &[]);
    project.run(0, "plan -i hosts site.yaml --forks 1");
    project.run(0, &format!("{APPLY} --forks 1"));
    assert_eq!([project.lines("a"), project.lines("b")], [["x"], ["x"]]);
}

#[test]
fn lockstep_puts_a_barrier_before_every_task() {
    let project = project(&[READ_ONLY_TASK; 4], &[]);
    let graph =
        |environment: &[(&str, &str)]| project.run_with(0, "graph -i hosts site.yaml", environment);
    let (usual, in_lockstep) = (graph(&[]), graph(&[("ENGINE_LOCKSTEP", "true")]));
    assert_eq!(
        [&usual, &in_lockstep].map(|graph| graph.matches("shape=point").count() >= 3),
        [false, true],
        "{usual}\n{in_lockstep}"
    );
    project.write("ansible.cfg", "[engine]\nlockstep = true\n");
    assert_eq!(graph(&[]), in_lockstep);
}

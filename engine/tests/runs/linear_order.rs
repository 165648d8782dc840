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

/// Fails on `a`, long after `b` has finished it.
const SLOW_FAILURE: &str = "- {lineinfile: {path: own, line: x, create: true, validate: \"sh -c 'sleep 0.5; exit 1' %s\"}, when: inventory_hostname == 'a'}";
const UNCHANGED_TASK: &str = "- {name: never, file: {path: hosts, state: file}}";
const CHANGING_TASK: &str = "- {name: never, lineinfile: {path: never, line: x, create: true}}";

/// Applies the project, and returns its output after checking that `b` sent a probe for the task on
/// `line`, so that the test covers what happens to that probe.
#[track_caller]
fn apply_with_probe(project: &Project, code: i32, line: usize) -> String {
    let arguments = format!("{APPLY} -v");
    let output = project.run_with(code, &arguments, &[("ENGINE_LOG", "run=debug")]);
    let parts = ["host=\"b\"", &format!("site.yaml:{line}:"), "read_only_probe=true"];
    assert!(output.lines().any(|line| parts.iter().all(|part| line.contains(part))), "{output}");
    output
}

#[test]
fn probes_pass_a_fatal_failure_but_have_no_effect() {
    for keyword in ["any_errors_fatal: true", "max_fail_percentage: 40"] {
        for tasks in [[UNCHANGED_TASK, CHANGING_TASK], [CHANGING_TASK, UNCHANGED_TASK]] {
            let project = project(&[SLOW_FAILURE, tasks[0], tasks[1], keyword], &[]);
            let output = apply_with_probe(&project, 3, 5);
            assert!(!project.path("never").exists() && !output.contains("never\n"), "{output}");
            assert!(!output.lines().any(|line| line.trim_start().starts_with("ok ")), "{output}");
        }
    }
}

#[test]
fn all_hosts_join_the_rescue_of_a_fatal_failure() {
    let tasks = [
        "- any_errors_fatal: true",
        "  block:",
        &format!("  {SLOW_FAILURE}"),
        &format!("  {UNCHANGED_TASK}"),
        "  - set_fact: {state: finished}",
        "  rescue:",
        "  - set_fact: {word: rescued}",
        "  - copy: {dest: '{{ inventory_hostname }}', content: \"{{ word }} {{ state | d('-') }}\"}",
    ];
    let project = project(&tasks, &[]);
    project.run(0, APPLY);
    assert_eq!([project.lines("a"), project.lines("b")], [["rescued -"], ["rescued -"]]);
}

#[test]
fn a_resumed_run_does_not_use_a_probe_that_a_fatal_failure_discarded() {
    let tasks = [
        SLOW_FAILURE,
        "- {stat: {path: repaired}, register: found}",
        "- copy: {dest: '{{ inventory_hostname }}', content: '{{ found.stat.exists | string }}'}",
        "any_errors_fatal: true",
    ];
    let project = project(&tasks, &[]);
    apply_with_probe(&project, 3, 5);
    // The failed task then succeeds without a change.
    project.write("own", "x\n");
    project.write("repaired", "");
    project.run(0, &format!("{APPLY} --resume"));
    assert_eq!([project.lines("a"), project.lines("b")], [["True"], ["True"]]);
}

#[test]
fn probes_pass_failed_when_but_have_no_effect_after_a_failure() {
    let check = "- {stat: {path: hosts}, register: found, failed_when: found.stat.size > 0}";
    for later in [UNCHANGED_TASK, CHANGING_TASK] {
        let project = project(&[SLOW_FAILURE, check, later], &[]);
        let output = apply_with_probe(&project, 3, 6);
        assert!(!project.path("never").exists(), "{output}");
        assert!(!output.lines().any(|line| line.trim_start().starts_with("ok ")), "{output}");
    }
}

#[test]
fn a_single_host_sends_nothing_before_failed_when_is_evaluated() {
    let check = "- {stat: {path: hosts}, register: found, failed_when: found.stat.size > 0}";
    let project = project(&[check, CHANGING_TASK], &[]);
    project.run(3, &format!("{APPLY} --limit a"));
    assert!(!project.path("never").exists());
}

#[test]
fn tasks_run_once_after_an_overridden_failure() {
    let tasks = [
        "- {shell: 'sleep 0.2; echo first >> log; exit 1', failed_when: false}",
        "- shell: echo second >> log",
        "- include_tasks: more.yaml",
    ];
    let project = project(&tasks, &[("more.yaml", "- shell: echo third >> log")]);
    project.run(0, &format!("{APPLY} --limit a"));
    assert_eq!(project.lines("log"), ["first", "second", "third"]);
}

#[test]
fn an_include_reads_the_file_that_an_earlier_task_has_rewritten() {
    let rewrite = task_on_host(
        "a",
        &format!(
            "lineinfile: {{path: more.yaml, regexp: old, line: '- copy: {{dest: new, content: x}}', {SLOW_VALIDATION}}}"
        ),
    );
    for limit in ["a", "all"] {
        let files = [("more.yaml", "- copy: {dest: old, content: x}\n")];
        let project = project(&[READ_ONLY_TASK, &rewrite, "- include_tasks: more.yaml"], &files);
        project.run(0, &format!("{APPLY} --limit {limit}"));
        assert!(project.path("new").exists() && !project.path("old").exists(), "{limit}");
    }
}

#[test]
fn a_local_host_outside_the_play_adds_no_barriers() {
    let template = "- template: {src: app.j2, dest: /etc/app}";
    let project = project(&[template; 3], &[("app.j2", "")]);
    project.write("hosts", "a\nb\ncontrol ansible_connection=local\n");
    let count_barriers = |limit: &str| {
        let graph = project.run(0, &format!("graph -i hosts site.yaml --limit {limit}"));
        graph.matches("shape=point").count()
    };
    assert_eq!([count_barriers("a,b"), count_barriers("all")], [0, 2]);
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

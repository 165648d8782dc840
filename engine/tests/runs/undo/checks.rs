//! An undo repeats the checks of a wave, or stops after the first wave.

use super::{APPLY, UNDO, conf_contents, conf_task, project, undo_store_paths, write_playbook};
use crate::support::project::Project;

/// Fails unless the host has the release that is being deployed, and that release works.
const CHECKS: [&str; 3] = [
    "{name: Read, slurp: {src: '{{ root }}/conf'}, register: read, until: 'read.content | b64decode == release', retries: 1, delay: 0}",
    "{name: Look, stat: {path: '{{ playbook_dir }}/broken-{{ release }}'}, register: broken, failed_when: false}",
    "{name: Judge, assert: {that: not broken.stat.exists}}",
];

fn after_two_releases(checks: &[&str]) -> Project {
    let (project, write) = (project(), conf_task("{{ release }}"));
    write_playbook(&project, "serial: 1", &[&[write.as_str()], checks].concat());
    for release in ["one", "two"] {
        project.run(0, &format!("{APPLY} -e release={release}"));
    }
    project
}

#[test]
fn checks_are_repeated_with_the_values_of_the_restored_run() {
    let project = after_two_releases(&CHECKS);
    let output = project.run(0, UNDO);
    assert_eq!(output.matches("repeating the check `Read`").count(), 2, "{output}");
    assert_eq!(conf_contents(&project), ["one"; 2]);
}

#[test]
fn a_failing_check_stops_the_undo_and_its_retry() {
    let project = after_two_releases(&CHECKS);
    project.write("broken-one", "");
    for _ in 0..2 {
        let output = project.run(3, UNDO);
        assert!(output.contains("`not broken.stat.exists` does not hold"), "{output}");
        assert_eq!(conf_contents(&project), ["two", "one"]);
    }
}

#[test]
fn a_command_is_not_repeated_and_the_undo_waits_for_the_operator() {
    let project =
        after_two_releases(&["{name: Probe, shell: 'echo ran >>log', changed_when: false}"]);
    for _ in 0..2 {
        let output = project.run(2, UNDO);
        assert!(output.contains("`Probe`") && output.contains("undo --continue"), "{output}");
        assert_eq!(conf_contents(&project), ["two", "one"]);
    }
    project.run(0, &format!("{UNDO} --continue"));
    assert_eq!(conf_contents(&project), ["one"; 2]);
    assert_eq!(project.lines("log").len(), 4);
}

#[test]
fn an_assertion_on_a_command_is_left_to_the_operator() {
    let project = after_two_releases(&[
        "{command: 'true', register: probe}",
        "{name: Judge, assert: {that: probe.rc == 0}}",
    ]);
    assert!(project.run(2, UNDO).contains("cannot repeat `Judge`"));
    assert_eq!(conf_contents(&project), ["two", "one"]);
}

#[test]
fn an_assertion_through_another_variable_is_left_to_the_operator() {
    let look = "{stat: {path: '{{ playbook_dir }}/broken'}, register: broken}";
    let is_fine = "is_fine: '{{ not broken.stat.exists }}'";
    let judge = "{name: Judge, assert: {that: is_fine}}";
    let all_hosts = "groups.all | map('extract', hostvars, 'broken') | select('defined') | list";
    let looped = look.replace("register", "loop: [1], register");
    for tasks in [
        format!("{look}, {{name: Judge, assert: {{that: is_fine}}, vars: {{{is_fine}}}}}"),
        format!("{look}, {{set_fact: {{{is_fine}}}}}, {judge}"),
        format!("{look}, {{block: [{judge}], vars: {{{is_fine}}}}}"),
        format!("{look}, {{name: Judge, assert: {{that: is_fine_in_play}}}}"),
        format!("{look}, {{name: Judge, assert: {{that: [broken.stat is defined, is_fine_in_play]}}}}"),
        format!("{look}, {{name: Judge, fail: {{}}, when: not is_fine_in_play}}"),
        format!("{look}, {{name: Judge, debug: {{}}, failed_when: not is_fine_in_play}}"),
        format!("{look}, {{name: Judge, assert: {{that: false}}, when: broken.stat.exists}}"),
        format!("{look}, {{name: Judge, assert: {{that: seen | length > 0}}, vars: {{seen: \"{{{{ {all_hosts} }}}}\"}}}}"),
        format!("{looped}, {{name: Judge, assert: {{that: not item.stat.exists}}, loop: '{{{{ broken.results }}}}'}}"),
        format!("{look}, {}", look.replace("register", "name: Judge, until: is_fine_in_play, register")),
        "{setup: {gather_subset: min}}, {name: Judge, assert: {that: ansible_facts.user_id is defined}}".into(),
    ] {
        let project = project();
        let keywords = "serial: 1, vars: {is_fine_in_play: '{{ inner }}', inner: '{{ not broken.stat.exists }}'}";
        write_playbook(&project, keywords, &[&conf_task("{{ release }}"), &tasks]);
        for release in ["one", "two"] {
            project.run(0, &format!("{APPLY} -e release={release}"));
        }
        let (code, output) = project.try_run(UNDO, &[]);
        assert!(code == Some(2) && output.contains("cannot repeat `Judge`"), "{tasks}\n{output}");
        assert_eq!(conf_contents(&project), ["two", "one"], "{tasks}");
    }
}

#[test]
fn a_comparison_with_the_state_before_the_change_is_left_to_the_operator() {
    let project = project();
    let read = |name: &str| format!("{{slurp: {{src: '{{{{ root }}}}/conf'}}, register: {name}}}");
    let judge = "{name: Judge, assert: {that: after.content != before.content}}";
    let tasks = [&read("before"), &conf_task("{{ release }}"), &read("after"), judge];
    write_playbook(&project, "serial: 1", &tasks);
    for release in ["one", "two"] {
        project.run(0, &format!("{APPLY} -e release={release}"));
    }
    assert!(project.run(2, UNDO).contains("cannot repeat `Judge`"));
}

#[test]
fn a_variable_that_reads_no_check_keeps_the_check_repeatable() {
    let project = after_two_releases(&[
        "{stat: {path: '{{ marker }}'}, register: broken, retries: 1, vars: {marker: '{{ playbook_dir }}/broken'}}",
        "{assert: {that: broken.stat.exists == wanted}, vars: {wanted: '{{ release == 0 }}'}}",
        "{assert: {that: release is defined}}",
    ]);
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["one"; 2]);
}

#[test]
fn a_check_with_a_secret_is_not_stored() {
    let project = after_two_releases(&[&CHECKS[0].replace("retries", "no_log: true, retries")]);
    assert!(!project.state_contains("b64decode"));
    project.run(2, UNDO);
    assert_eq!(conf_contents(&project), ["two", "one"]);
}

#[test]
fn a_stored_condition_cannot_run_a_lookup() {
    let project = after_two_releases(&CHECKS);
    for path in undo_store_paths(&project).iter().filter(|path| path.ends_with("run.json")) {
        let text = std::fs::read_to_string(path).unwrap();
        assert!(text.contains("not broken.stat.exists"));
        let lookup = format!("lookup('pipe', 'touch {}') == ''", project.path("marker").display());
        std::fs::write(path, text.replace("not broken.stat.exists", &lookup)).unwrap();
    }
    assert!(project.run(3, UNDO).contains("not allowed"));
    assert!(!project.path("marker").exists());
}

#[test]
fn a_check_with_a_value_from_the_environment_is_not_stored() {
    let project = project();
    let check = r#"{stat: {path: "/{{ lookup('env', 'PROBE') }}"}, retries: 1}"#;
    write_playbook(&project, "serial: 1", &[&conf_task("new"), check]);
    project.run_with(0, APPLY, &[("PROBE", "walnut-heron")]);
    assert!(project.state_contains("unrepeatable") && !project.state_contains("walnut-heron"));
}

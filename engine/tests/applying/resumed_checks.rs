//! A resumed run repeats the health checks that guard its remaining changes.

use crate::support::project::Project;

const APPLY: &str = "apply -i hosts --yes";
const RESUME: &str = "apply -i hosts --yes --resume";
const CHECK: &str = "name: Check, command: 'test ! -e down-{{ peer }}', changed_when: false";
const DRAIN: &str = "{name: Drain, command: 'touch drained-{{ inventory_hostname }}', changed_when: false, retries: 1}";
const UNDRAIN: &str = "command: 'rm drained-{{ inventory_hostname }}'";
const CONFIGURE: &str = "{copy: {dest: '{{ inventory_hostname }}.conf', content: new}}";
/// Fails while the host has a file `broken-HOST`.
const RESTART: &str =
    "{shell: 'test ! -e broken-{{ inventory_hostname }} && echo {{ inventory_hostname }} >>log'}";

/// Returns a project for the hosts `a` and `b`, whose restart fails on `broken_host`.
fn project(keywords: &str, tasks: &[&str], broken_host: &str) -> Project {
    let tasks = tasks.join(", ");
    Project::new(&[
        ("hosts", "a peer=b\nb peer=a\n[all:vars]\nansible_connection=local\n"),
        (
            "site.yaml",
            &format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}], {keywords}}}"),
        ),
        (&format!("broken-{broken_host}"), ""),
    ])
}

fn rename(project: &Project, from: &str, to: &str) {
    std::fs::rename(project.path(from), project.path(to)).expect("the file exists");
}

#[test]
fn every_kind_of_check_stops_the_next_change() {
    let retried = format!("{{{CHECK}, register: r, until: r.rc == 0, retries: 1, delay: 0}}");
    let registered = format!("{{{CHECK}, register: r, failed_when: false}}");
    let overwrite = "{command: 'true', register: r}";
    for tasks in [
        format!("{{{CHECK}}}"),
        format!("{{{CHECK}, check_mode: false, loop: [1, 2]}}, {CONFIGURE}"),
        format!("{retried}, {CONFIGURE}, {{set_fact: {{peer: nobody}}}}"),
        format!("{registered}, {{assert: {{that: r.rc == 0}}}}, {overwrite}"),
        format!("{registered}, {{set_fact: {{rc: '{{{{ r.rc }}}}'}}}}, {{fail: , when: rc != 0}}"),
        "{stat: {path: 'down-{{ peer }}'}, register: r, failed_when: r.stat.exists}".to_owned(),
    ] {
        let project = project("serial: 1", &[&tasks, RESTART], "a");
        project.run(3, APPLY);
        rename(&project, "broken-a", "down-b");
        let output = project.run(3, RESUME);
        assert!(output.contains("no longer passes"), "{tasks}\n{output}");
        assert!(project.lines("log").is_empty(), "{tasks}");
        rename(&project, "down-b", "repaired");
        project.run(0, RESUME);
        assert_eq!(project.lines("log"), ["a", "b"], "{tasks}");
    }
}

#[test]
fn a_finished_wave_does_not_block_the_repair_of_a_later_one() {
    let check = format!("{{{CHECK}, check_mode: false}}");
    let project = project("serial: 1", &[&check, CONFIGURE, RESTART], "b");
    project.run(3, APPLY);
    rename(&project, "broken-b", "down-b");
    project.run(0, RESUME);
    assert_eq!(project.lines("log"), ["a", "b"]);
}

#[test]
fn a_finished_wave_checks_again_if_it_has_new_work() {
    let project = project("serial: 1", &[&format!("{{{CHECK}}}"), CONFIGURE, RESTART], "b");
    project.run(3, APPLY);
    rename(&project, "broken-b", "down-b");
    project.write("a.conf", "by hand");
    project.run(3, RESUME);
    assert_eq!([project.lines("a.conf"), project.lines("log")], [["by hand"], ["a"]]);
}

#[test]
fn a_failed_check_can_be_skipped_but_not_ignored_or_rescued() {
    let gate = "{assert: {that: \"'broken-a' is not exists\"}}";
    for task in [
        "{name: Work, raw: 'echo work >>log', failed_when: false}",
        "{name: Work, shell: 'echo work >>log', ignore_errors: true}",
        "{block: [{name: Work, shell: 'echo work >>log'}], rescue: [{shell: 'echo rescue >>log'}]}",
    ] {
        let project = project("serial: 1", &[&format!("{{{CHECK}}}"), gate, task], "a");
        project.run(3, APPLY);
        rename(&project, "broken-a", "down-b");
        project.run(3, RESUME);
        assert!(project.lines("log").is_empty(), "{task}");
        project.run(0, &format!("{RESUME} --limit a --start-at-task Work"));
        assert_eq!(project.lines("log"), ["work"], "{task}");
    }
}

#[test]
fn a_check_with_run_once_guards_the_whole_batch_of_a_saved_plan() {
    let check = format!("{{{CHECK}, run_once: true, retries: 1, delay: 0}}");
    let project = project("", &[&check, RESTART], "b");
    project.run(0, "plan -i hosts --out plan.json");
    project.run(3, "apply plan.json");
    rename(&project, "broken-b", "down-b");
    project.run(3, "apply plan.json --resume");
    assert_eq!(project.lines("log"), ["a"]);
    rename(&project, "down-b", "repaired");
    project.run(0, "apply plan.json --resume");
    assert_eq!(project.lines("log"), ["a", "b"]);
}

#[test]
fn decisions_and_hidden_changes_are_not_repeated() {
    let clean = "{name: Clean, command: rm -f a.conf, changed_when: false}";
    let query =
        "{shell: 'cat a.conf || true', register: old, changed_when: false, check_mode: false}";
    let install = format!("{{block: [{CONFIGURE}, {RESTART}, {RESTART}], when: old.stdout == ''}}");
    let project = project("serial: 1", &[clean, query, &install], "a");
    project.run(3, &format!("{APPLY} --limit a"));
    rename(&project, "broken-a", "repaired");
    let output = project.run(0, &format!("{RESUME} --limit a"));
    assert!(output.contains("`Clean` is not repeated"), "{output}");
    assert_eq!(project.lines("a.conf"), ["new"]);
    assert_eq!(project.lines("log"), ["a", "a"]);
}

#[test]
fn a_saved_plan_explains_the_waves_that_a_failed_check_prevents() {
    let check = format!("{{{CHECK}, check_mode: false}}");
    let project = project("serial: 1", &[&check, CONFIGURE], "nobody");
    project.run(0, "plan -i hosts --out plan.json");
    project.write("down-b", "");
    let output = project.run(5, "apply plan.json");
    assert!(output.contains("b is not reached, because a task now fails"), "{output}");
}

#[test]
fn the_checks_of_an_earlier_play_guard_a_rolling_update() {
    for (hosts, down) in [
        ("all", "down-a"),
        ("all, post_tasks: [{command: touch backup, run_once: true}]", "down-a"),
        ("all, any_errors_fatal: true", "down-b"),
        ("localhost, vars: {peer: c}", "down-c"),
    ] {
        let project = project("serial: 1", &[CONFIGURE, RESTART], "b");
        let preflight = format!(
            "- {{hosts: {hosts}, gather_facts: false, tasks: [{{{CHECK}, check_mode: false}}]}}\n"
        );
        project.write("site.yaml", preflight + &project.lines("site.yaml").concat());
        project.run(3, APPLY);
        rename(&project, "broken-b", down);
        assert!(project.run(3, RESUME).contains("`Check` no longer passes"), "{hosts}");
        rename(&project, down, "repaired");
        project.run(0, RESUME);
        assert_eq!(project.lines("log"), ["a", "b"], "{hosts}");
    }
}

#[test]
fn a_precondition_of_an_ordinary_play_is_not_repeated() {
    let is_fresh = "{command: 'test ! -e a.conf', changed_when: false, check_mode: false}";
    let project = project("", &[is_fresh, CONFIGURE, RESTART], "b");
    project.run(3, APPLY);
    rename(&project, "broken-b", "repaired");
    project.run(0, RESUME);
    assert_eq!(project.lines("log"), ["a", "b"]);
}

#[test]
fn a_wave_is_not_resumed_after_its_cleanup() {
    for (section, is_resumed) in [
        ("always: [{command: rm drained}]", false),
        ("always: [{command: rm drained, changed_when: false}]", false),
        ("rescue: [{command: rm drained}, {fail: }]", false),
        ("always: [{debug: }]", true),
    ] {
        let block = format!("{{block: [{RESTART}], {section}}}");
        let project = project("serial: 1", &["{command: touch drained}", &block, CONFIGURE], "b");
        let output = project.run(3, APPLY);
        assert_eq!(output.contains("wave cannot be resumed"), !is_resumed, "{output}");
        assert_eq!(output.contains("with `--resume`"), is_resumed, "{output}");
        rename(&project, "broken-b", "repaired");
        let output = project.run(if is_resumed { 0 } else { 3 }, RESUME);
        assert_eq!(output.contains("cannot resume"), !is_resumed, "{output}");
        assert!(!output.contains("with `--resume`"), "{output}");
        assert_eq!(project.lines("log").concat(), if is_resumed { "ab" } else { "a" });
        project.run(0, APPLY);
    }
}

#[test]
fn a_host_that_a_saved_plan_skips_fails_its_wave_if_it_is_unhealthy() {
    let check =
        "{stat: {path: 'down-{{ inventory_hostname }}'}, register: r, failed_when: r.stat.exists}";
    for (keywords, new_file, restarted) in [
        ("serial: 1", "a.conf", "bc"),
        ("serial: 1", "down-a", ""),
        ("serial: 2, max_fail_percentage: 0", "down-a", ""),
        ("serial: 2", "down-a", "bc"),
    ] {
        let project = project(keywords, &[CONFIGURE, RESTART], "nobody");
        let first_play = format!("- {{hosts: all, gather_facts: false, tasks: [{check}]}}\n");
        project.write("site.yaml", first_play + &project.lines("site.yaml").concat());
        project.write("hosts", "a\nb\nc\n[all:vars]\nansible_connection=local\n");
        project.run(0, "plan -i hosts --out plan.json");
        project.write(new_file, "by hand");
        project.run(5, "apply plan.json");
        assert_eq!(project.lines("log").concat(), restarted, "{keywords}, {new_file}");
    }
}

#[test]
fn a_hidden_change_is_never_repeated_without_the_one_that_followed_it() {
    let clean = "{command: rm -f a.conf, changed_when: false, register: r, failed_when: r.rc > 1}";
    for write in [
        CONFIGURE,
        "{copy: {dest: a.conf, content: new}, changed_when: false}",
        "{shell: echo new >a.conf, changed_when: false, ignore_errors: true}",
    ] {
        let project = project("serial: 1", &[clean, write, RESTART], "a");
        project.run(3, &format!("{APPLY} --limit a"));
        rename(&project, "broken-a", "repaired");
        project.run(0, &format!("{RESUME} --limit a"));
        assert_eq!(project.lines("a.conf"), ["new"], "{write}");
    }
}

#[test]
fn a_retried_drain_of_all_hosts_is_not_repeated_after_it_was_reverted() {
    for tasks in [
        format!("{DRAIN}, {{{UNDRAIN}}}"),
        format!("{DRAIN}, {{{UNDRAIN}, changed_when: false}}"),
        format!("{DRAIN}, {{{UNDRAIN}, changed_when: false, retries: 1, ignore_errors: true}}"),
        format!(
            "{DRAIN}, {{file: {{path: 'drained-{{{{ inventory_hostname }}}}', state: absent}}}}"
        ),
        format!("{DRAIN}, {{command: rm drained-a drained-b, run_once: true}}"),
        format!("{{block: [{DRAIN}, {{{UNDRAIN}}}], run_once: true}}"),
    ] {
        let project = project("", &[&tasks, RESTART], "b");
        project.run(3, APPLY);
        rename(&project, "broken-b", "repaired");
        project.run(0, RESUME);
        assert_eq!(
            ["drained-a", "drained-b"].map(|name| project.path(name).exists()),
            [false; 2],
            "{tasks}"
        );
        assert_eq!(project.lines("log"), ["a", "b"], "{tasks}");
    }
}

#[test]
fn a_rolling_update_warns_if_it_repeats_what_may_be_a_change() {
    for (keywords, warns) in [("retries: 1", true), ("retries: 1, check_mode: false", false)] {
        let project =
            project("serial: 1", &[&format!("{{{CHECK}, {keywords}}}"), CONFIGURE, RESTART], "b");
        project.run(3, APPLY);
        rename(&project, "broken-b", "repaired");
        let output = project.run(0, RESUME);
        assert_eq!(output.contains("b: `Check` runs again"), warns, "{output}");
    }
}

#[test]
fn a_repeated_check_honours_no_log() {
    for no_log in [true, false] {
        let check = format!(
            "{{block: [{{command: cat down-b, changed_when: false, failed_when: false, register: r}},
               {{fail: {{msg: '{{{{ r.stdout }}}}'}}, when: r.rc == 0}}], no_log: {no_log}}}"
        );
        let project = project("serial: 1", &[&check, RESTART], "a");
        project.run(3, APPLY);
        project.write("down-b", "hunter2-token");
        let output = project.run(3, &format!("{RESUME} -vv"));
        assert!(output.contains("no longer passes"), "{output}");
        assert_eq!(output.contains("hunter2"), !no_log, "{output}");
    }
}

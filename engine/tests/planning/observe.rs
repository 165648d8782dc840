//! The results of read-only commands in plans: with `--observe`, and with `check_mode: false`.
//!
//! On a kernel without Landlock, the tests assert that `--observe` runs nothing and says so.

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

const UNKNOWN: &str = "\"got (known after apply)\"";
const UNAVAILABLE: &str = "this host cannot enforce the sandbox";

pub(super) fn has_sandbox() -> bool {
    let result = sandbox::observe(std::process::Command::new("true"), &Default::default());
    !matches!(result, Err(sandbox::Hindrance::Unavailable(_)))
}

/// Returns a project that runs `earlier`, then `probe`, and writes the probe's output to `out`.
fn project(earlier: &str, probe: &str) -> Project {
    let project = Project::with_tasks(&format!(
        "
    - {earlier}
    - {{{probe}, changed_when: false, register: r}}
    - copy: {{dest: out, content: \"got {{{{ r.stdout }}}}\\n\"}}"
    ));
    project.write("data/file", "old");
    project.write("probe.sh", "#!/bin/sh\ncat data/file\n");
    std::os::unix::fs::symlink("data/file", project.path("link")).unwrap();
    project
}

/// Saves a plan and applies it. Asserts that the plan contains `expected`, or the sandbox's refusal.
#[track_caller]
fn check_observed(project: &Project, expected: &[&str]) -> String {
    let plan = project.run(0, "plan --observe --out plan.json");
    let is_expected = expected.iter().all(|text| plan.contains(text));
    assert!(is_expected || !has_sandbox() && plan.contains(UNAVAILABLE), "{expected:?}\n{plan}");
    project.run(0, "apply plan.json");
    plan
}

#[test]
fn unaffected_commands_give_certain_results() {
    for (probe, output) in [
        ("command: cat link", "old"),
        ("shell: {cmd: 'cat file -', chdir: data, stdin: ' in'}", "old in"),
        ("shell: 'echo $A', environment: {A: set}", "set"),
        ("shell: 'f=$(mktemp); echo kept >$f; cat $f; rm $f'", "kept"),
        ("shell: 'echo no; exit 3', failed_when: r.rc != 3", "no"),
        ("script: probe.sh", "old"),
    ] {
        let project = project("copy: {dest: data/other, content: x}", probe);
        let plan = check_observed(&project, &[&format!("\"got {output}\""), "without reporting"]);
        assert_eq!(project.lines("out"), [format!("got {output}")]);
        assert_eq!(plan.contains("--strict"), !has_sandbox(), "no allowance is needed:\n{plan}");
    }
}

#[test]
fn earlier_changes_make_a_result_unknown() {
    for (earlier, line, output) in [
        ("copy: {dest: data/file, content: new}", "cat link", "new"),
        ("copy: {dest: data/file, content: new}", "d=data; cat $d/file", "new"),
        ("copy: {dest: data/file, content: new}", "cd data && cat file", "new"),
        ("copy: {dest: data/file, content: new}", "sh probe.sh", "new"),
        ("copy: {dest: data/more, content: x}", "ls data | wc -l", "2"),
        ("copy: {dest: data/more, content: x}", "test -e data/more && echo yes; true", "yes"),
        ("file: {path: data/file, mode: '0755'}", "stat -c %a data/file", "755"),
        ("file: {path: data, state: absent}", "cat link || echo gone", "gone"),
        ("file: {path: link, src: /dev/null, state: link}", "cat link | wc -c", "0"),
        ("command: rm data/file", "cat link || echo gone", "gone"),
    ] {
        for keyword in ["", ", check_mode: false"] {
            let project = project(earlier, &format!("shell: '{line}'{keyword}"));
            check_observed(&project, &[UNKNOWN]);
            assert_eq!(project.lines("out"), [format!("got {output}")], "{line}{keyword}");
        }
    }
}

#[test]
fn a_command_with_check_mode_off_is_certain_if_it_names_its_inputs() {
    let probe = "shell: 'sed -n 1p link | tr a-z A-Z', check_mode: false";
    let plan = project("copy: {dest: data/other, content: x}", probe).run(0, "plan");
    assert!(plan.contains("\"got OLD\""), "{plan}");
}

#[test]
fn the_plan_says_why_a_result_is_unknown() {
    for (probe, reason) in [
        ("shell: 'touch mark || true'", "it tried to write "),
        ("shell: 'kill -0 1 || true'", "it tried to signal another process"),
        ("command: date +%F", "its output changes with time"),
        ("shell: 'echo $$'", "from run to run"),
        ("command: cat /proc/loadavg", "it depends on /proc/loadavg"),
        ("command: shuf -n1 -e a b", "whose results change by themselves"),
        ("shell: 'head -c 5000000 /dev/zero >&2'", "it exceeded the output limit"),
    ] {
        check_observed(&project("ping:", probe), &[UNKNOWN, reason]);
    }
}

#[test]
fn an_undeclared_write_makes_later_reads_unknown() {
    let project =
        project("{shell: 'echo new >data/file', changed_when: false}", "command: cat link");
    check_observed(&project, &[UNKNOWN, "command: the command's result", "an earlier task may"]);
    assert_eq!(project.lines("out"), ["got new"]);
}

#[test]
fn a_raw_command_makes_later_reads_unknown() {
    let project = project("raw: echo new >data/file", "command: cat link");
    check_observed(&project, &[UNKNOWN]);
    assert_eq!(project.lines("out"), ["got new"]);
}

#[test]
fn a_removal_of_an_unknown_path_makes_later_reads_unknown() {
    let removal = "file: {path: \"data/{{ ['file'] | random }}\", state: absent}";
    let project = project(removal, "shell: cat link || echo gone");
    check_observed(&project, &[UNKNOWN]);
    assert_eq!(project.lines("out"), ["got gone"]);
}

#[test]
fn failures_and_retries_are_predicted() {
    let (code, plan) = project("ping:", "command: cat missing").try_run("plan --observe", &[]);
    assert_eq!(code != Some(0), has_sandbox(), "{plan}");
    check_observed(
        &project("ping:", "command: cat link, until: r.stdout == 'old'"),
        &["\"got old\""],
    );
    let waiting = project("ping:", "command: cat missing, until: r.rc == 0");
    assert!(waiting.run(0, "plan --observe").contains("known after apply"));
}

#[test]
fn a_converged_host_has_an_empty_plan() {
    let project = Project::with_tasks(
        "
    - {command: 'echo {{ item }}', loop: [a, b], changed_when: false, ignore_errors: true, register: all}
    - {command: 'true', changed_when: false, ignore_errors: true, register: one}
    - {command: touch failed, when: one is failed or all is failed}
    - copy: {dest: '{{ item.item }}', content: '{{ item.stdout }}'}
      loop: '{{ all.results }}'
    - copy: {dest: list, content: \"{{ all.results | selectattr('rc', 'eq', 0) | map(attribute='stdout') | join }}\"}",
    );
    project.run(0, "apply --yes");
    let plan = project.run(if has_sandbox() { 0 } else { 2 }, "plan --observe --detailed-exitcode");
    assert!(!plan.contains("--observe"), "{plan}");
    project.run(2, "plan --no-observe --detailed-exitcode");
}

#[test]
fn private_files_stay_out_of_the_plan() {
    for line in [
        "cat link",
        "cut -d= -f2 link",
        "base64 <link",
        "tr a-z A-Z <link",
        "touch data/$(cut -d= -f2 link)",
    ] {
        let project = project("ping:", &format!("shell: '{line}'"));
        project.write("data/file", "password=canary-text");
        std::fs::set_permissions(project.path("data/file"), PermissionsExt::from_mode(0o600))
            .unwrap();
        let plan = check_observed(&project, &[UNKNOWN]) + &project.lines("plan.json").concat();
        assert!(!plan.contains("canary"), "{plan}");
    }
}

#[test]
fn a_command_that_changes_nothing_is_observed_whatever_it_reports() {
    let project = Project::with_tasks(
        "
    - block: [{shell: sh check, register: checked, changed_when: \"'fixed' in checked.stdout\", notify: Reload}]
      rescue: [{command: touch rescued}]
    - {command: sh check, register: again, ignore_errors: true}
    - {command: touch other, when: again is failed or again.stdout != 'fine'}
  handlers: [{name: Reload, command: touch reloaded}]",
    );
    project.write("check", "test -e state && echo fine || { touch state; echo fixed; }");
    let first = project.run(0, "plan --observe");
    assert!(first.contains("touch reloaded") && !project.path("state").exists(), "{first}");
    check_observed(&project, &[]);
    check_observed(&project, &["Plan: 1 host, 1 to run."]);
}

#[test]
fn a_basic_file_command_affects_only_the_paths_that_it_names() {
    for (line, expected) in [
        ("touch data/other && chmod 600 data/other", "\"got old\""),
        ("echo new > link", UNKNOWN),
        ("mv data moved", UNKNOWN),
        ("rm link", UNKNOWN),
        ("cd data; rm file", UNKNOWN),
    ] {
        check_observed(&project(&format!("shell: {line}"), "shell: cat link || true"), &[expected]);
    }
}

#[test]
fn a_command_with_an_unknown_environment_is_not_observed() {
    let project =
        project("ping:", "shell: 'printf %s $A | wc -c', environment: {A: '{{ 9 | random }}'}");
    check_observed(&project, &[UNKNOWN]);
    assert_eq!(project.lines("out"), ["got 1"]);
}

#[test]
fn a_command_that_is_seen_to_write_is_a_pending_change() {
    let project = Project::with_tasks("\n    - {command: cp new installed, changed_when: false}");
    project.write("new", "2");
    let code = if has_sandbox() { 2 } else { 0 };
    project.run(code, "plan --observe --detailed-exitcode --out plan.json");
    assert!(!project.path("installed").exists());
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("installed"), ["2"]);
}

#[test]
fn a_program_may_read_its_auxiliary_vector_and_try_recent_calls() {
    const PROGRAM: &str = r#"
        #include <stdio.h>
        #include <sys/prctl.h>
        #include <unistd.h>
        int main(void) {
            unsigned long vector[128] = {0};
            syscall(457 /* statmount */, 0, 0, 0, 0);
            prctl(0x41555856 /* PR_GET_AUXV */, vector, sizeof vector, 0, 0);
            for (int at = 0; vector[at]; at += 2)
                if (vector[at] == 6 /* AT_PAGESZ */ && vector[at + 1] != getpagesize()) return 1;
            puts("started");
        }"#;
    let project = project("debug: {}", "command: ./program");
    project.write("program.c", PROGRAM);
    let mut compiler = std::process::Command::new("cc");
    compiler.args(["-o", "program", "program.c"]).current_dir(project.path(""));
    assert!(compiler.status().unwrap().success());
    check_observed(&project, &["\"got started\""]);
}

#[test]
fn a_private_project_does_not_hide_its_own_files() {
    for (private, expected) in [("", "\"got old\""), ("data", UNKNOWN)] {
        let project = project("debug: {}", "command: cat data/file");
        std::fs::set_permissions(project.path(private), PermissionsExt::from_mode(0o700)).unwrap();
        check_observed(&project, &[expected]);
    }
}

//! An `async` task records like any other.

use crate::support::project::Project;

const SECRET: &str = "Vt83kq0Pz71mwx4L";
const APPLY: &str = "apply --yes --project shop site.yaml";

fn write_tasks(project: &Project, tasks: &str) {
    project
        .write("site.yaml", format!("- hosts: localhost\n  gather_facts: false\n  tasks: {tasks}"));
}

#[test]
fn a_file_stays_secret_after_a_job_has_written_a_secret_to_it() {
    // With `poll: 0`, the job may end after its run.
    for keywords in ["async: 30, poll: 0.1", "async: 30, poll: 0"] {
        let project =
            Project::new(&[("pass", "x"), ("secrets.yaml", &format!("password: {SECRET}"))]);
        project.run(0, "vault encrypt secrets.yaml --vault-password-file pass");
        let line = "lineinfile: {path: app.conf, line: 'password={{ password }}', create: true, mode: '0644'}";
        write_tasks(&project, &format!("[{{{line}, {keywords}}}]"));
        project.run(0, &format!("{APPLY} -e @secrets.yaml --vault-password-file pass"));
        let is_recorded = || project.state_contains("app.conf");
        let waits =
            std::iter::repeat_with(|| std::thread::sleep(std::time::Duration::from_millis(50)));
        assert!(waits.take(400).any(|()| is_recorded()), "{keywords}");

        write_tasks(&project, "[lineinfile: {path: app.conf, line: port=8080}]");
        for _ in 0..2 {
            let shown = project.run(0, "plan -v --project shop site.yaml --out plan.json")
                + &project.run(0, "apply plan.json");
            assert!(
                !shown.contains(SECRET) && !project.lines("plan.json").concat().contains(SECRET),
                "{keywords}: {shown}"
            );
            assert!(!project.state_contains(SECRET), "{keywords}");
            // The second round finds the mark in the ledger, instead of in the job's record.
            write_tasks(&project, "[lineinfile: {path: app.conf, line: port=9090}]");
        }
        assert_eq!(project.path(".state/engine/jobs").read_dir().unwrap().count(), 0);
    }
}

#[test]
fn what_an_awaited_job_creates_is_checked_undone_and_pruned() {
    let project = Project::with_tasks(
        " [{lineinfile: {path: ./made, line: x, create: true}, async: 30, poll: 0.1}]",
    );
    project.run(0, APPLY);
    project.run(0, "undo --yes --project shop -i localhost, -c local");
    assert!(!project.path("made").exists());

    project.run(0, APPLY);
    project.run(0, &format!("{APPLY} --prune"));
    project.write("made", "edited");
    project.run(2, "drift -i localhost, -c local");
    project.write("made", "x\n");
    write_tasks(&project, "[]");
    project.run(0, &format!("{APPLY} --prune"));
    assert!(!project.path("made").exists());
}

#[test]
fn a_failed_job_keeps_its_cause() {
    let project = Project::with_tasks(" [{shell: exit 3, async: 30, poll: 0.1}]");
    assert!(project.run(3, APPLY).contains("the command exited with code 3"));
}

#[test]
fn a_job_uses_the_python_that_the_host_has_chosen() {
    let project = Project::with_tasks(
        "
    - {which_python: {}, register: job, async: 30, poll: 0.1}
    - assert: {that: job.via == 'chosen'}
  vars: {ansible_python_interpreter: auto, ansible_interpreter_python_fallback: ['{{ playbook_dir }}/python']}",
    );
    project.write("library/which_python.py", "#!/usr/bin/python\n# WANT_JSON\nimport json, os\nprint(json.dumps({'via': os.environ.get('VIA')}))\n");
    project.write("python", "#!/bin/sh\nVIA=chosen exec python3 \"$@\"\n");
    std::fs::set_permissions(
        project.path("python"),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    project.run(0, APPLY);
}

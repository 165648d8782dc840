//! A task with `creates` or `removes` that has begun and has not succeeded is not done.

use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml";
const STOP: &str = "did not succeed in an earlier apply";
/// Makes its marker first, and fails until the file `repaired` exists.
const BUILD: &str =
    "name: Build, shell: {cmd: 'mkdir -p out; echo run >>log; test -e repaired', creates: out}";
const CHANGE: &str = "{copy: {dest: ./changed, content: x}}";

fn write_site(project: &Project, tasks: &str) {
    project
        .write("site.yaml", format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}\n"));
}

fn site(tasks: &str) -> Project {
    let project = Project::new(&[("hosts", "web ansible_connection=local\n")]);
    write_site(&project, tasks);
    project
}

fn failed_build() -> Project {
    let project = site(&format!("{{{BUILD}}}"));
    project.run(3, APPLY);
    project.write("repaired", "");
    project
}

#[test]
fn the_host_stops_before_its_first_change() {
    let edited = BUILD.replace("Build", "Renamed").replace("echo run", "echo edited");
    for task in
        [format!("{{{BUILD}}}"), format!("{{{edited}}}"), "{include_tasks: build.yaml}".into()]
    {
        let project = failed_build();
        project.write("build.yaml", format!("- {{{BUILD}}}"));
        let guarded_change =
            format!("{{block: [{CHANGE}], rescue: [{CHANGE}], ignore_errors: true}}");
        write_site(&project, &format!("{guarded_change}, {task}"));
        for command in ["plan -i hosts site.yaml", APPLY, "apply --yes --resume -i hosts site.yaml"]
        {
            let output = project.run(3, command);
            assert!(output.contains("did not succeed") && output.contains("--keep"), "{output}");
            assert!(!project.path("changed").exists());
        }
    }
}

#[test]
fn it_runs_again_without_its_marker() {
    let project = failed_build();
    std::fs::remove_dir(project.path("out")).unwrap();
    project.run(0, APPLY);
    project.run(0, APPLY);
    assert_eq!(project.lines("log"), ["run", "run"]);
    assert!(!project.path(".state/engine/unfinished.json").exists());
}

#[test]
fn it_can_be_accepted() {
    let project = failed_build();
    project.run(0, "project settle -i hosts --limit web --keep --yes --resource=task\tBuild");
    project.run(0, APPLY);
    assert_eq!(project.lines("log"), ["run"]);
}

#[test]
fn removes_and_failed_when_count_too() {
    for task in [
        "{shell: {cmd: 'rm input; false', removes: input}}",
        "{shell: {cmd: 'touch out; echo ERROR', creates: out}, register: it, failed_when: \"'ERROR' in it.stdout\"}",
    ] {
        let project = site(task);
        project.write("input", "");
        project.run(3, APPLY);
        assert!(project.run(3, APPLY).contains("did not succeed"), "{task}");
    }
}

#[test]
fn accepted_failures_and_deleted_tasks_do_not_count() {
    for task in [
        format!("{{{BUILD}, ignore_errors: true}}"),
        format!("{{{BUILD}, register: it, failed_when: it.rc > 1}}"),
        format!("{{block: [{{{BUILD}}}], rescue: [{{ping: }}]}}"),
    ] {
        let project = site(&format!("{task}, {{command: test -e repaired}}"));
        assert!(!project.run(3, APPLY).contains(STOP));
        project.write("repaired", "");
        project.run(0, APPLY);
        assert_eq!(project.lines("log"), ["run"], "{task}");
    }
    let project = failed_build();
    write_site(&project, &format!("{CHANGE}, {{shell: {{cmd: touch other, creates: other}}}}"));
    project.run(0, APPLY);
    assert!(!project.path(".state/engine/unfinished.json").exists());
}

#[test]
fn a_retry_is_not_skipped() {
    let task = BUILD.replace("test -e repaired", "test $(wc -l <log) = 2");
    let project = site(&format!("{{{task}, retries: 2, delay: 0}}"));
    project.run(0, APPLY);
    assert_eq!(project.lines("log"), ["run", "run"]);
}

#[test]
fn unarchive_finishes_its_work() {
    let project = site("{unarchive: {src: app.tar, dest: ./out, creates: ./out/app}}");
    project.write("app/first", "1");
    project.write("second", "2");
    // A directory is in the way of the last member.
    project.write("out/second/file", "");
    let mut tar = std::process::Command::new("tar");
    assert!(
        tar.args(["-cf", "app.tar", "app", "second"])
            .current_dir(project.path(""))
            .status()
            .unwrap()
            .success()
    );
    project.run(3, APPLY);
    assert_eq!(project.lines("out/app/first"), ["1"]);
    std::fs::remove_dir_all(project.path("out/second")).unwrap();
    project.run(0, APPLY);
    assert_eq!(project.lines("out/second"), ["2"]);
}

//! Tests for `ledger.rs`.

use super::*;

fn run(id: &str, complete: bool) -> Run {
    let hosts = vec![HostRun { host: "web".into(), ok: 1, complete, ..HostRun::default() }];
    let text = String::new;
    Run {
        id: id.into(),
        project: "shop".into(),
        by: "me@here".into(),
        began: text(),
        ended: text(),
        hosts,
        clone: None,
    }
}

fn observed_task(identity: &str, resources: &[&str], changed: bool) -> ExecutedTask {
    let record = TaskMetadata {
        project: "shop".into(),
        host: "web".into(),
        name: "Write".into(),
        place: "site.yaml:1".into(),
        identity: identity.into(),
        secret: identity.contains("secret"),
    };
    let resource = |name: &&str| Resource {
        kind: "file".into(),
        name: name.to_string(),
        absent: false,
        made: changed,
        whole: false,
        mark: None,
        secret: false,
    };
    let args = Some(serde_json::json!({"path": identity}));
    ExecutedTask {
        record,
        module: "copy".into(),
        args,
        environment: Vec::new(),
        changed,
        resources: resources.iter().map(resource).collect(),
    }
}

/// Formats each task as `resources since/set`, followed by the run that dropped it.
fn summarize(ledger: &Ledger) -> Vec<String> {
    let task = |task: &Task| {
        let names: Vec<&str> = task.resources.iter().map(|r| r.name.as_str()).collect();
        let dropped =
            task.dropped.as_ref().map(|run| format!(" dropped {run}")).unwrap_or_default();
        format!("{} {}/{}{dropped}", names.join(" "), task.since, task.set)
    };
    ledger.tasks.iter().map(task).collect()
}

#[test]
fn declarations_are_stored_with_their_runs() {
    let mut ledger = Ledger::default();
    ledger.record_run(
        run("1", true),
        vec![observed_task("a", &["/a"], true), observed_task("b", &["/b"], true)],
    );
    assert_eq!(summarize(&ledger), ["/a 1/1", "/b 1/1"]);
    ledger.record_run(
        run("2", true),
        vec![observed_task("a", &["/a"], false), observed_task("other words", &["/b"], true)],
    );
    assert_eq!(summarize(&ledger), ["/a 1/1", "/b 1/2"]);
    ledger.record_run(run("3", false), vec![observed_task("a", &["/a"], false)]);
    assert_eq!(summarize(&ledger), ["/a 1/1", "/b 1/2"], "an incomplete run drops nothing");
    ledger.record_run(run("4", true), vec![observed_task("a", &["/a"], false)]);
    assert_eq!(summarize(&ledger), ["/b 1/2 dropped 4", "/a 1/1"]);
    ledger.record_run(
        run("5", true),
        vec![observed_task("a", &["/a"], false), observed_task("c", &["/b"], false)],
    );
    assert_eq!(
        summarize(&ledger),
        ["/a 1/1", "/b 1/2"],
        "declared again, and unchanged since the second run"
    );
    let before = ledger.clone();
    ledger.record_run(
        run("6", true),
        vec![observed_task("c", &["/b"], false), observed_task("a", &["/a"], false)],
    );
    assert_eq!(ledger, before, "nothing is new");
    assert_eq!(ledger.runs.len(), 4, "the third run found all as it was");
}

#[test]
fn task_that_reports_only_changes_keeps_its_resources() {
    let mut ledger = Ledger::default();
    ledger.record_run(run("1", true), vec![observed_task("a", &["/a"], true)]);
    ledger.record_run(
        run("2", true),
        vec![observed_task("a", &[], false), observed_task("looks only", &[], false)],
    );
    assert_eq!(summarize(&ledger), ["/a 1/1"]);
    ledger.record_run(
        run("3", true),
        vec![observed_task("a", &["/a"], false), observed_task("b", &["/b", "/b/c"], true)],
    );
    let before = ledger.clone();
    ledger.record_run(
        run("4", true),
        vec![observed_task("a", &["/a"], false), observed_task("b", &["/b/c"], false)],
    );
    assert_eq!(ledger, before, "the folder on the way is still its own");
}

#[test]
fn silent_task_with_new_arguments_keeps_its_resources() {
    let mut ledger = Ledger::default();
    ledger.record_run(
        run("1", true),
        vec![observed_task("a", &["/a"], true), observed_task("b", &["/b"], true)],
    );
    ledger.record_run(
        run("2", true),
        vec![
            observed_task("a waits longer", &[], false),
            observed_task("b waits longer", &[], false),
        ],
    );
    assert_eq!(summarize(&ledger), ["/a 1/1", "/b 1/1"]);
    let fewer = vec![observed_task("b waits", &[], false)];
    assert_eq!(
        ledger.clone().find_undeclared(&run("3", true), fewer).0.len(),
        2,
        "it may be either"
    );
    ledger.record_run(run("3", true), vec![observed_task("a waits longer", &[], false)]);
    assert_eq!(summarize(&ledger), ["/b 1/1 dropped 3", "/a 1/1"]);
}

#[test]
fn state_after_the_last_task_is_stored() {
    let gone = |identity: &str, name: &str| {
        let mut seen = observed_task(identity, &[name], true);
        seen.resources[0].absent = true;
        seen
    };
    let mut ledger = Ledger::default();
    ledger.record_run(
        run("1", true),
        vec![
            observed_task("a", &["/a", "/b"], true),
            gone("not a", "/a"),
            gone("not c", "/c"),
            observed_task("c", &["/c"], true),
        ],
    );
    assert_eq!(summarize(&ledger), ["/b 1/1", "/a 1/1", "/c 1/1"]);
    assert_eq!(
        ledger.tasks.iter().map(|t| t.resources[0].absent).collect::<Vec<_>>(),
        [false, true, false]
    );
}

#[test]
fn other_projects_and_hosts_are_left_alone() {
    let mut ledger = Ledger::default();
    ledger.record_run(run("1", true), vec![observed_task("a", &["/a"], true)]);
    ledger.record_run(Run { project: "other".into(), ..run("2", true) }, Vec::new());
    let elsewhere = Run {
        hosts: vec![HostRun { host: "db".into(), ..run("", true).hosts[0].clone() }],
        ..run("3", true)
    };
    ledger.record_run(elsewhere, Vec::new());
    assert_eq!(summarize(&ledger), ["/a 1/1"]);
}

#[test]
fn undeclared_resources_are_reported_before_recording() {
    let mut ledger = Ledger::default();
    ledger.record_run(
        run("1", true),
        vec![
            observed_task("a", &["/a"], true),
            observed_task("b", &["/b"], true),
            observed_task("c", &["/c"], false),
        ],
    );
    let mut theirs = observed_task("a", &["/a"], false);
    theirs.record.project = "other".into();
    ledger.record_run(Run { project: "other".into(), ..run("2", true) }, vec![theirs]);
    let again = observed_task("c", &["/c"], false);
    let (gone, others) = ledger.clone().find_undeclared(&run("3", true), vec![again.clone()]);
    let names: Vec<&str> =
        gone.iter().flat_map(|task| &task.resources).map(|r| r.name.as_str()).collect();
    assert_eq!(names, ["/a", "/b"]);
    assert_eq!(
        others.iter().map(|(r, by)| format!("{} {by}", r.name)).collect::<Vec<_>>(),
        ["/a the project other"]
    );
    assert!(
        ledger.clone().find_undeclared(&run("3", false), vec![again.clone()]).0.is_empty(),
        "not all of it was done"
    );
    ledger.record_run(run("3", true), vec![again]);
    let left = gone[0].resources.clone();
    ledger.record_undone(&UndoneTask { task: gone[0].clone(), left });
    ledger.record_undone(&UndoneTask { task: gone[1].clone(), left: Vec::new() });
    assert_eq!(summarize(&ledger), ["/a 1/1 dropped 3", "/a 2/2", "/c 1/1"]);
}

#[test]
fn created_flag_survives_a_change_of_task() {
    let mut ledger = Ledger::default();
    ledger.record_run(run("1", true), vec![observed_task("a", &["/a"], true)]);
    let mut other = observed_task("other words", &["/a"], false);
    other.module = "template".into();
    ledger.record_run(run("2", true), vec![other]);
    assert!(ledger.tasks.iter().all(|task| task.resources[0].made), "{ledger:?}");
}

#[test]
fn secrets_are_not_stored() {
    let mut ledger = Ledger::default();
    ledger.record_run(run("1", true), vec![observed_task("secret", &["/a"], true)]);
    assert_eq!(ledger.tasks[0].args, None);
}

#[test]
fn events_are_not_resources() {
    assert_eq!(Resource::of(&Change::new(Action::Run, "command", "true")), None);
    assert!(Resource::of(&Change::new(Action::Delete, "file", "/a")).is_some_and(|r| r.absent));
}

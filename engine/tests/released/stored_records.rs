//! The records that commits 9a7c455f, 907c5814 and b45ef686 wrote still work: ledgers, undo data, journals, pending
//! handlers, fact snapshots, saved plans and machine records.

use crate::support::project::Project;
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::Path;

const APPLY: &str = "apply --yes -i hosts site.yaml --project shop";
const RELEASES: [&str; 3] = ["9a7c455f", "907c5814", "b45ef686"];
const UNDO: &str = "undo --yes -i hosts --project shop";
const HOSTS_AFTER_RUN: &str =
    "old\nnew\n# BEGIN ANSIBLE MANAGED BLOCK\nours\n# END ANSIBLE MANAGED BLOCK\n";

/// Copies a fixture into a new project, as if it had been written there by the current user.
fn project_from(fixture: &str) -> Project {
    let project = Project::new(&[("hosts", "web ansible_connection=local\n")]);
    let site = project.path("").canonicalize().unwrap();
    let owner = site.metadata().unwrap();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(fixture);
    let mut pending = vec![root.clone()];
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let name = path.strip_prefix(&root).unwrap().to_str().unwrap();
        let name = name.replacen("state/", ".state/engine/", 1);
        match String::from_utf8(std::fs::read(&path).unwrap()) {
            Ok(text) => project.write(
                &name,
                text.replace("[site]", site.to_str().unwrap())
                    .replace(r#""uid":"0""#, &format!(r#""uid":"{}""#, owner.uid()))
                    .replace(r#""gid":"0""#, &format!(r#""gid":"{}""#, owner.gid())),
            ),
            Err(journal) => project.write(&name, journal.into_bytes()),
        }
    }
    project
}

/// Returns the project `records`, with its files as the recorded run left them.
fn applied_project(release: &str) -> Project {
    let project = project_from(&format!("{release}/records"));
    project.write("out/conf/settings", "workers=2\n");
    project.write("out/motd", "welcome\n");
    project.write("out/hosts", HOSTS_AFTER_RUN);
    symlink("conf/settings", project.path("out/current")).unwrap();
    for (name, mode) in
        [("conf", 0o750), ("conf/settings", 0o640), ("motd", 0o644), ("hosts", 0o644)]
    {
        let path = project.path("out").join(name);
        std::fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    }
    project
}

fn output_files(project: &Project) -> Vec<String> {
    let entries = project.path("out").read_dir().unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn drift_compares_with_the_ledger() {
    for project in RELEASES.map(applied_project) {
        project.run(0, "drift -i hosts");

        project.write("out/conf/settings", "workers=9\n");
        project.write("out/hosts", HOSTS_AFTER_RUN.replace("new\n", ""));
        project.write("out/obsolete", "back\n");
        std::fs::remove_file(project.path("out/current")).unwrap();
        let report = project.run(2, "drift -i hosts");
        for expected in
            ["out/conf/settings", "+ link out/current", "out/hosts", "- file out/obsolete"]
        {
            assert!(report.contains(expected), "{expected}: {report}");
        }
        assert!(!report.contains("motd"), "{report}");
    }
}

#[test]
fn prune_removes_only_what_the_recorded_run_created() {
    for project in RELEASES.map(applied_project) {
        // The same playbook has no orphans, so today's IDs are the recorded ones.
        project.run(0, &format!("{APPLY} --prune --prune-max 99"));
        assert_eq!(output_files(&project), ["conf", "current", "hosts", "motd"]);
        assert_eq!(project.lines("out/hosts").len(), 5);

        project.write("site.yaml", "- {hosts: all, gather_facts: false, tasks: []}");
        // What existed before the recorded run is work left.
        let output = project.run(2, &format!("{APPLY} --prune --prune-max 99"));
        assert_eq!(output_files(&project), ["hosts", "motd"], "{output}");
        assert_eq!(project.lines("out/hosts"), ["old"], "{output}");
    }
}

#[test]
fn undo_restores_the_state_before_the_recorded_run() {
    for project in RELEASES.map(applied_project) {
        let output = project.run(0, UNDO);
        assert_eq!(output_files(&project), ["hosts", "motd", "obsolete"], "{output}");
        assert_eq!(
            ["out/hosts", "out/motd", "out/obsolete"].map(|name| project.lines(name).concat()),
            ["old", "by hand", "legacy"]
        );
    }
}

#[test]
fn a_failed_run_is_resumed_with_its_handler() {
    let project = project_from("9a7c455f/interrupted");
    project.write("log", "once\n");
    project.write("settings", "workers=2\n");
    project.write("open", "");
    project.run(0, &format!("{APPLY} --resume"));
    assert_eq!(project.lines("log"), ["once", "after", "reloaded"]);
}

#[test]
fn a_diff_uses_the_snapshot() {
    let project = project_from("9a7c455f/snapshot");
    let site = project.lines("site.yaml").join("\n");
    project.write("site.yaml", "- {hosts: all, gather_facts: false, tasks: []}");
    let script = "git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm base";
    let mut git = std::process::Command::new("sh");
    assert!(git.args(["-c", script]).current_dir(project.path("")).status().unwrap().success());
    project.write("site.yaml", site);
    let (_, output) = project.try_run("diff -i hosts --base HEAD --snapshot snapshot.json", &[]);
    assert!(output.contains("exists=True"), "{output}");
}

#[test]
fn a_saved_plan_with_hidden_and_conditional_tasks_is_applied() {
    let project = project_from("9a7c455f/saved-plan");
    ["secret", "conditional", "same", "included"]
        .iter()
        .for_each(|name| project.write(name, "before"));
    std::fs::set_permissions(project.path("secret"), Permissions::from_mode(0o600)).unwrap();
    let output = project.run(0, "apply plan.json");
    for name in ["secret", "conditional", "included", "name-x"] {
        assert_eq!(project.lines(name), ["after"], "{output}");
    }
    assert!(project.path("handled").exists(), "{output}");
}

#[test]
fn a_machine_is_started_and_not_replaced() {
    let project = project_from("9a7c455f/machine");
    project.write("site.yaml", "- hosts: all\n  tasks: []\n");
    // The state directory's name depends on the inventory's path.
    let hosts = project.run(0, "inventory -i vms.yaml --list");
    let id = hosts.split("engine/machines/").nth(1).unwrap().split('/').next().unwrap();
    let record = std::fs::read(project.path("machine.json")).unwrap();
    project.write(&format!(".state/engine/machines/{id}/web/machine.json"), record);

    let plan = project.run(0, "plan -i vms.yaml");
    assert!(plan.contains("Machines: 1 to start."), "{plan}");
}

#[test]
fn a_saved_plan_whose_digest_omits_its_calls_is_applied() {
    let project = project_from("907c5814/saved-plan");
    project.write("settings", "before");
    let output = project.run(0, "apply plan.json");
    assert!(project.lines("settings") == ["x"] && project.path("handled").exists(), "{output}");
}

/// It has a call for a command that `creates` skips, which would have let that command run.
#[test]
fn a_saved_plan_with_an_idle_command_is_applied_without_it() {
    for (installer, code) in [("", 0), ("rm marker", 5)] {
        let project = project_from("b45ef686/saved-plan");
        project.write("settings", "before");
        project.write("marker", "");
        project.write("installer", installer);
        assert!(project.run(0, "show plan.json").contains("+after"));
        let output = project.run(code, "apply plan.json");
        assert!(
            project.lines("settings") == ["after"] && !project.path("wiped").exists(),
            "{output}"
        );
    }
}

/// It lists a change in check mode, each path of a recursive change, and the removal of what a script
/// may create. It takes a copy after that script as certain.
#[test]
fn a_saved_plan_that_guessed_is_applied() {
    let project = project_from("907c5814/guessing-plan");
    for name in ["checked", "data/file", "out", "live"] {
        project.write(name, "old");
    }
    let output = project.run(0, "apply plan.json");
    assert!(!project.path("build.tmp").exists() && project.path("handled").exists(), "{output}");
    assert_eq!(project.path("data/file").metadata().unwrap().mode() & 0o777, 0o640);
    assert_eq!(project.lines("checked"), ["old"]);
}

#[test]
fn a_pending_handler_belongs_to_the_project_of_its_notifier() {
    let project = project_from("907c5814/pending-handler");
    project.write("settings", "x");
    project.write("ready", "");
    project.run(0, "apply --yes -i hosts site.yaml --project other");
    assert!(project.lines("log").is_empty());
    project.run(0, APPLY);
    assert_eq!(project.lines("log"), ["restarted"]);
}

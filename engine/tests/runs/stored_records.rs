//! The data that earlier releases have stored still works. `tests/released` has a directory for each release.
//! `plan.txt` and `ledger.txt` are what 0.4.0 shows for the file of that name.

use crate::support::project::Project;
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

const APPLY: &str = "apply --yes -i hosts site.yaml --project shop";
const RELEASES: [&str; 4] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0"];
const UNDO: &str = "undo --yes -i hosts --project shop";
const HOSTS_AFTER_RUN: &str =
    "old\nnew\n# BEGIN ANSIBLE MANAGED BLOCK\nours\n# END ANSIBLE MANAGED BLOCK\n";

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    path.read_dir().unwrap().flat_map(|entry| files_below(&entry.unwrap().path())).collect()
}

/// Copies a fixture into a new project, as if it had been written there by the current user.
fn project_from(fixture: &str) -> Project {
    let project = Project::new(&[("hosts", "web ansible_connection=local\n")]);
    let site = project.path("").canonicalize().unwrap();
    let owner = site.metadata().unwrap();
    let root = fixtures().join(fixture);
    for path in files_below(&root) {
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
        let output = project.run_named_undo(0, UNDO);
        assert_eq!(output_files(&project), ["hosts", "motd", "obsolete"], "{output}");
        assert_eq!(
            ["out/hosts", "out/motd", "out/obsolete"].map(|name| project.lines(name).concat()),
            ["old", "by hand", "legacy"]
        );
    }
}

#[test]
fn a_failed_run_is_resumed_with_its_handler() {
    for project in ["0.1.0/interrupted", "0.4.0/interrupted"].map(project_from) {
        project.write("log", "once\n");
        project.write("settings", "workers=2\n");
        project.write("open", "");
        project.run(0, &format!("{APPLY} --resume"));
        assert_eq!(project.lines("log"), ["once", "after", "reloaded"]);
    }
}

#[test]
fn a_diff_uses_the_snapshot() {
    for project in ["0.1.0/snapshot", "0.4.0/snapshot"].map(project_from) {
        let site = project.lines("site.yaml").join("\n");
        project.write("site.yaml", "- {hosts: all, gather_facts: false, tasks: []}");
        let script = "git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm base";
        let mut git = std::process::Command::new("sh");
        assert!(git.args(["-c", script]).current_dir(project.path("")).status().unwrap().success());
        project.write("site.yaml", site);
        let (_, output) =
            project.try_run("diff -i hosts --base HEAD --snapshot snapshot.json", &[]);
        assert!(output.contains("exists=True"), "{output}");
    }
}

#[test]
fn a_saved_plan_that_shows_less_than_a_new_one_is_stale() {
    let project = project_from("0.1.0/saved-plan");
    ["secret", "conditional", "same", "included"]
        .iter()
        .for_each(|name| project.write(name, "before"));
    std::fs::set_permissions(project.path("secret"), Permissions::from_mode(0o600)).unwrap();
    let output = project.run(5, "apply plan.json");
    for name in ["secret", "conditional", "included"] {
        assert_eq!(project.lines(name), ["before"], "{output}");
    }
}

#[test]
fn a_machine_is_started_and_not_replaced() {
    let project = project_from("0.1.0/machine");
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
    let project = project_from("0.2.0/saved-plan");
    project.write("settings", "before");
    let output = project.run(0, "apply plan.json");
    assert!(project.lines("settings") == ["x"] && project.path("handled").exists(), "{output}");
}

/// It has a call for a command that `creates` skips, which would have let that command run.
#[test]
fn a_saved_plan_with_an_idle_command_is_applied_without_it() {
    for (installer, code) in [("", 0), ("rm marker", 5)] {
        let project = project_from("0.3.0/saved-plan");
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
fn a_saved_plan_that_guessed_is_stale() {
    let project = project_from("0.2.0/guessing-plan");
    for name in ["checked", "data/file", "out", "live"] {
        project.write(name, "old");
    }
    let output = project.run(5, "apply plan.json");
    assert!(!project.path("handled").exists() && project.lines("out") == ["old"], "{output}");
}

#[test]
fn a_pending_handler_belongs_to_the_project_of_its_notifier() {
    let project = project_from("0.2.0/pending-handler");
    project.write("settings", "x");
    project.write("ready", "");
    project.run(0, "apply --yes -i hosts site.yaml --project other");
    assert!(project.lines("log").is_empty());
    project.run(0, APPLY);
    assert_eq!(project.lines("log"), ["restarted"]);
}

#[test]
fn every_plan_and_ledger_is_shown_whole() {
    let (project, mut count) = (Project::new(&[]), 0);
    let site = project.path("").canonicalize().unwrap().display().to_string();
    for file in files_below(&fixtures()) {
        let text = || std::fs::read_to_string(&file).unwrap();
        let shown = match file.file_name().unwrap().to_str().unwrap() {
            "plan.json" => {
                project.write("plan.json", text());
                project.run(0, "show -v plan.json")
            }
            "ledger.json" => {
                project.write(".state/engine/ledger.json", text().replace("[site]", &site));
                let ledger: serde_json::Value = serde_json::from_str(&text()).unwrap();
                let host = ledger["runs"][0]["hosts"][0]["host"].as_str().unwrap();
                project.run(0, &format!("history -v -i {host}, -c local")).replace(&site, "[site]")
            }
            _ => continue,
        };
        assert_eq!(
            shown,
            std::fs::read_to_string(file.with_extension("txt")).unwrap(),
            "{}",
            file.display()
        );
        count += 1;
    }
    assert_eq!(count, 17);
}

#[test]
fn a_plan_of_0_4_0_is_applied() {
    let project = project_from("0.4.0/saved-plan");
    ["settings", "token", "number"].iter().for_each(|name| project.write(name, "before"));
    let output = project.run_with(0, "apply plan.json", &[("SHOP_TOKEN", "Zq81hfkw93kdLx")]);
    let contents = ["settings", "token", "number", "log"].map(|name| project.lines(name).concat());
    assert_eq!(contents, ["after", "token = Zq81hfkw93kdLx", "7", "looked"], "{output}");
    assert!(project.path("conditional").exists() && project.path("handled").exists(), "{output}");
}

#[test]
fn a_lock_file_still_pins_its_commit() {
    let project = project_from("0.4.0/lock");
    let mut script = std::process::Command::new("sh");
    assert!(
        script
            .args(["make-role.sh", "first", "second"])
            .current_dir(project.path(""))
            .status()
            .unwrap()
            .success()
    );
    let lock = project.lines("requirements.lock");
    project.run(0, "install");
    project.write("site.yaml", "- {hosts: all, gather_facts: false, roles: [web]}");
    assert!(project.run(0, APPLY).contains("first"));
    assert_eq!(project.lines("requirements.lock"), lock);
}

//! Copied trees that are large enough for batched syncs, reused temporary names, packed undo data
//! and records that cover a whole directory.

use crate::support::project::Project;
use std::collections::BTreeMap;
use std::path::PathBuf;

const FILE_COUNT: usize = 510;
const COPY: &str = "\n    - copy: {src: tree/, dest: '{{ playbook_dir }}/out/', backup: true}\n";

fn project_with_tree(tasks: &str) -> Project {
    let project = Project::with_tasks(tasks);
    project.write("hosts", "localhost ansible_connection=local\n");
    project.write("ansible.cfg", "[defaults]\ninventory = hosts\n");
    for number in 0..FILE_COUNT {
        project.write(&format!("tree/{number:03}"), format!("file {number}\n"));
    }
    project
}

fn contents(project: &Project, directory: &str) -> BTreeMap<String, Vec<u8>> {
    let entries = project.path(directory).read_dir().unwrap().map(Result::unwrap);
    entries
        .map(|entry| {
            (entry.file_name().into_string().unwrap(), std::fs::read(entry.path()).unwrap())
        })
        .collect()
}

fn ledger_version_and_entry_count(project: &Project) -> (u64, usize) {
    let text = std::fs::read(project.path(".state/engine/ledger.json")).unwrap();
    let ledger: serde_json::Value = serde_json::from_slice(&text).unwrap();
    let entries = ledger["deployments"][0]["resources"].as_array().unwrap();
    (ledger["version"].as_u64().unwrap(), entries.len())
}

/// Returns the version of the first run's undo data, and the number of records in its log.
fn undo_version_and_record_count(project: &Project) -> (u64, usize) {
    let only_entry = |path: PathBuf| path.read_dir().unwrap().next().unwrap().unwrap().path();
    let run = only_entry(only_entry(project.path(".state/engine/undo")));
    let read = |name: &str| std::fs::read_to_string(run.join(name)).unwrap();
    let metadata: serde_json::Value = serde_json::from_str(&read("run.json")).unwrap();
    (metadata["version"].as_u64().unwrap(), read("changes.jsonl").trim().lines().count())
}

#[test]
fn only_a_large_tree_needs_the_newer_formats() {
    let project = project_with_tree(COPY);
    project.run(0, "apply --yes");
    assert_eq!(undo_version_and_record_count(&project), (2, 5));

    let project = project_with_tree(COPY);
    std::fs::remove_dir_all(project.path("tree")).unwrap();
    (0..3).for_each(|number| project.write(&format!("tree/{number}"), "x"));
    project.run(0, "apply --yes");
    assert_eq!(undo_version_and_record_count(&project), (1, 8));
    assert_eq!(ledger_version_and_entry_count(&project), (2, 4));
}

#[test]
fn other_projects_and_undos_see_each_file_of_a_recorded_tree() {
    let project = project_with_tree(COPY);
    let play = |tasks: &str| format!("[{{hosts: all, gather_facts: false, tasks: [{tasks}]}}]");
    project.run(0, "apply --yes --project shop");
    project.write("other.yaml", play("{copy: {content: other, dest: out/007}}"));
    let plan = project.run(0, "plan --project other other.yaml");
    assert!(plan.contains("is declared differently by the project shop"), "{plan}");

    project.write("other.yaml", play("{copy: {src: tree/007, dest: out/007}}"));
    project.run(0, "apply --yes --project other other.yaml");
    project.write("empty.yaml", play(""));
    let prune = "apply --yes --project shop --prune --prune-max 999 empty.yaml";
    // The undo returns the files to their owner, so the second prune removes them too.
    for _ in 0..2 {
        project.run(0, prune);
        assert_eq!(Vec::from_iter(contents(&project, "out").into_keys()), ["007"]);
        project.run(0, "undo --yes --project shop empty.yaml");
        assert_eq!(contents(&project, "out"), contents(&project, "tree"));
    }
}

#[test]
fn an_undo_removes_exactly_the_files_that_a_failed_copy_has_written() {
    let copy =
        "{src: tree/, dest: '{{ playbook_dir }}/out/', mode: preserve, validate: grep -q file %s}";
    let project = project_with_tree(&format!("\n    - copy: {copy}\n"));
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o600);
    std::fs::set_permissions(project.path("tree/002"), private).unwrap();
    project.write("tree/005", "invalid\n");
    project.run(3, "apply --yes");
    assert_eq!(contents(&project, "out").len(), 5);
    std::fs::copy(project.path("tree/006"), project.path("out/006")).unwrap();
    project.run(2, "undo --yes");
    assert_eq!(Vec::from_iter(contents(&project, "out").into_keys()), ["006"]);
}

#[test]
fn drift_prune_and_undo_know_each_file() {
    let project = project_with_tree(COPY);
    project.run(0, "apply --yes");
    let log = project.run_with(0, "apply --yes", &[("ENGINE_LOG", "debug")]);
    assert_eq!(log.matches("parsing the ledger").count(), 1, "{log}");
    assert_eq!(ledger_version_and_entry_count(&project), (3, 2), "the directory, and its files");

    project.write("out/070", "file XX\n");
    let drift = project.run(2, "drift");
    assert!(drift.contains("out/070") && !drift.contains("out/071"), "{drift}");
    let drifted = contents(&project, "out");
    std::fs::remove_file(project.path("tree/080")).unwrap();
    project.run(0, "apply --yes --prune");
    assert_eq!(project.lines("out/070"), ["file 70"]);
    assert!(!project.path("out/080").exists());
    project.run(0, "undo --yes");
    assert_eq!(contents(&project, "out"), drifted);
}

#[test]
fn the_undo_of_a_tree_keeps_an_edited_file_and_can_be_undone() {
    let project = project_with_tree(COPY);
    project.run(0, "apply --yes");
    let history: serde_json::Value =
        serde_json::from_str(&project.run(0, "history -i hosts --format json")).unwrap();
    project.write("out/070", "file XX\n");
    let edited = contents(&project, "out");
    let log = project.run_with(2, "undo --yes", &[("ENGINE_LOG", "debug")]);
    assert!(matches!(log.matches("parsing the undo logs").count(), 1 | 2), "{log}");
    assert_eq!(Vec::from_iter(contents(&project, "out").into_keys()), ["070"]);
    project.run(0, &format!("undo --yes --to {}", history["localhost"][0]["id"].as_str().unwrap()));
    assert_eq!(contents(&project, "out"), edited);
}

#[test]
#[cfg(target_os = "linux")]
fn an_agent_that_is_killed_during_a_write_leaves_whole_files_and_no_leftovers() {
    // The kernel kills the agent in the middle of the first file that exceeds the limit.
    let limit = "\n    - {shell: prlimit --pid $PPID --fsize=200000 --core=0, changed_when: false, tags: limit}";
    for retry in [None, Some("apply"), Some("apply --resume")] {
        let project = project_with_tree(&format!("{limit}{COPY}"));
        project.write("tree/100", "x".repeat(300_000));
        let (code, output) = project.try_run("apply --yes", &[]);
        assert_ne!(code, Some(0), "{output}");
        let (source, mut written) = (contents(&project, "tree"), contents(&project, "out"));
        assert!(written.pop_first().unwrap().0.contains(".engine-"), "{output}");
        assert!(written.iter().eq(source.iter().take(100)), "{output}");

        if let Some(retry) = retry {
            project.run(0, &format!("{retry} --yes --skip-tags limit"));
            assert!(contents(&project, "out") == source);
        }
        let output = project.run(0, "undo --yes");
        assert!(!project.path("out").exists(), "{output}");
    }
}

//! Checks the benchmark without running it: the script parses, engine can read the playbook, and
//! pyinfra's tasks match the playbook's.

use std::process::Command;
use tests::Program;
use tests::program::repository_root;

fn quoted_after<'a>(text: &'a str, before: &str) -> Vec<&'a str> {
    text.split(before).skip(1).filter_map(|rest| rest.split('"').next()).collect()
}

#[test]
fn the_script_parses() {
    let status =
        Command::new("bash").arg("-n").arg(repository_root().join("tests/bench")).status().unwrap();
    assert!(status.success());
}

#[test]
fn engine_reads_the_playbook() {
    let (home, directory) =
        (tempfile::tempdir().unwrap(), repository_root().join("tests/benchmark"));
    let run =
        Program::engine(["graph", "-i", "node-0,node-1,", "site.yaml"], home.path(), &directory)
            .run()
            .expect_exit(0);
    assert!(run.out.contains("Configuration") && run.out.contains("It runs"), "{}", run.out);
}

#[test]
fn pyinfra_is_given_tasks_of_the_playbook() {
    let directory = repository_root().join("tests/benchmark");
    let read = |name: &str| std::fs::read_to_string(directory.join(name)).unwrap();
    let (playbook, deploy) = (read("site.yaml"), read("deploy.py"));
    let names = quoted_after(&deploy, "(name=\"");
    assert!(names.len() >= 12, "{names:?}");
    for name in names {
        assert!(
            playbook.contains(&format!("- name: {name}\n")),
            "the playbook has no task `{name}`"
        );
    }
    for file in quoted_after(&deploy, "src=\"") {
        assert!(directory.join(file).is_file(), "{file}");
    }
}

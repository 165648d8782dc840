//! State stored on hosts for later runs, when it is damaged or comes from an older version.

use super::local::LocalProject;
use std::path::Path;

const SITE: &str = r#"
- name: Web
  hosts: all
  gather_facts: false
  tasks:
    - name: Settings
      copy: {dest: "~/settings", content: "as told\n"}
      notify: Reload
    - name: Once
      shell: echo once >>$HOME/log
    - name: Door
      shell: test -e $HOME/open
    - name: After
      shell: echo after >>$HOME/log
  handlers:
    - name: Reload
      shell: echo reloaded >>$HOME/log
"#;

fn site() -> LocalProject {
    LocalProject::new("web", &[("site.yaml", SITE)])
}

/// Lists the entries of the state directory's subdirectory `below`, which may be empty for the
/// directory itself.
fn state_entries(directory: &LocalProject, below: &str) -> Vec<String> {
    let all = std::fs::read_dir(directory.path("state/engine").join(below))
        .into_iter()
        .flatten()
        .flatten();
    all.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Returns ways to damage a file: truncate it, empty it, zero it, change its schema or replace it
/// with a directory.
fn ways_to_damage(file: &Path) -> Vec<Box<dyn Fn()>> {
    let original = std::fs::read(file).unwrap();
    let write = |bytes: Vec<u8>| {
        let file = file.to_owned();
        Box::new(move || std::fs::write(&file, &bytes).unwrap()) as Box<dyn Fn()>
    };
    let half = original[..original.len() / 2].to_vec();
    let directory = file.to_owned();
    let replace_with_directory = move || {
        std::fs::remove_file(&directory).unwrap();
        std::fs::create_dir(&directory).unwrap();
    };
    vec![
        write(half),
        write(Vec::new()),
        write(vec![0; original.len()]),
        write(b"{\"version\": \"x\"}".to_vec()),
        Box::new(replace_with_directory),
    ]
}

#[test]
fn a_ledger_that_cannot_be_read_is_not_an_empty_one() {
    let directory = site();
    directory.write("open", "");
    directory.engine(0, &["apply", "--yes"]);
    directory.write("settings", "changed\n");
    directory.engine(2, &["drift"]);
    let ledger = directory.path("state/engine/ledger.json");
    for damage in ways_to_damage(&ledger) {
        damage();
        for command in [&["drift"][..], &["history"], &["plan", "--prune"]] {
            let output = directory.engine(3, command);
            assert!(
                output.contains("state/engine/ledger.json cannot be read"),
                "{command:?}: {output}"
            );
            assert!(
                !output.contains("nothing was applied") && !output.contains("Drift: none"),
                "{command:?}: {output}"
            );
        }
        let output = directory.engine(0, &["apply", "--yes"]);
        assert!(
            output.contains("ledger.json cannot be read") && output.contains("it is kept as"),
            "{output}"
        );
        assert!(
            state_entries(&directory, "")
                .iter()
                .any(|name| name.starts_with("ledger.json.damaged-"))
        );
        assert!(directory.engine(2, &["drift"]).contains("the ledger was damaged"));
        for name in state_entries(&directory, "").iter().filter(|name| name.contains("damaged")) {
            let path = directory.path("state/engine").join(name);
            std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir(&path)).unwrap();
        }
        directory.engine(0, &["drift"]);
    }
}

#[test]
fn a_journal_that_a_killed_agent_was_creating_is_removed() {
    let directory = site();
    directory.write("open", "");
    // The agent of another inventory host on this machine may still be creating its journal.
    let in_use = format!(".new-{}", std::process::id());
    std::fs::create_dir_all(directory.path("state/engine/runs")).unwrap();
    for name in [&in_use, &format!(".new-{}", i32::MAX)] {
        directory.write(&format!("state/engine/runs/{name}"), "");
    }
    directory.engine(0, &["apply", "--yes"]);
    assert_eq!(state_entries(&directory, "runs"), [in_use]);
}

#[test]
fn pending_handlers_and_progress_are_not_lost_silently() {
    let directory = site();
    directory.engine(3, &["apply", "--yes"]);
    directory.write("open", "");
    let runs = state_entries(&directory, "runs");
    let run = directory.path("state/engine/runs").join(&runs[0]);
    let original = std::fs::read(&run).unwrap();
    for (damaged, why) in
        [(Vec::new(), "header is invalid"), (vec![0; original.len()], "cannot be read")]
    {
        std::fs::write(&run, damaged).unwrap();
        let output = directory.engine(3, &["apply", "--yes", "--resume"]);
        assert!(
            output.contains(&runs[0])
                && output.contains(why)
                && output.contains("without `--resume` all tasks run"),
            "{output}"
        );
        assert!(
            directory.read("state/engine/handlers.json").contains("Reload"),
            "its handler is still pending"
        );
    }
    assert_eq!(directory.read("log"), "once\n", "nothing is done twice");

    std::fs::write(directory.path("state/engine/handlers.json"), "[{\"host\"").unwrap();
    let output = directory.engine(0, &["plan"]);
    assert!(output.contains("handlers.json cannot be read"), "{output}");
    let output = directory.engine(2, &["apply", "--yes"]);
    assert!(
        output.contains("handlers.json cannot be read")
            && output.contains("the progress of an earlier run is unknown"),
        "{output}"
    );
    assert!(
        state_entries(&directory, "").iter().any(|name| name.starts_with("handlers.json.damaged-"))
    );
    assert!(state_entries(&directory, "runs").iter().all(|name| name.contains(".damaged-")));
    let output = directory.engine(1, &["apply", "--yes", "--resume"]);
    assert!(output.contains("was interrupted on these hosts"), "{output}");
}

/// Uses the files that the first release left after a failed apply.
#[test]
fn files_of_the_first_release_are_understood() {
    let fixtures =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.1.0-3f3b2a51/state");
    let directory = site();
    std::fs::create_dir_all(directory.path("state/engine/runs")).unwrap();
    let home = directory.path("").display().to_string();
    for name in ["ledger.json", "handlers.json"] {
        let text = std::fs::read_to_string(fixtures.join(name))
            .unwrap()
            .replace("/tmp/runs-fix/home/", &home);
        directory.write(&format!("state/engine/{name}"), &text);
    }
    for run in std::fs::read_dir(fixtures.join("runs")).unwrap().flatten() {
        std::fs::copy(run.path(), directory.path("state/engine/runs").join(run.file_name()))
            .unwrap();
    }
    let output = directory.engine(0, &["history"]);
    assert!(output.contains("shop") && output.contains("1 failed"), "{output}");
    let output = directory.engine(2, &["drift"]);
    assert!(output.contains("+ file ") && output.contains("settings"), "{output}");
    directory.write("log", "once\n");
    directory.write("open", "");
    directory.engine(0, &["apply", "--yes", "--resume", "--project", "shop"]);
    assert_eq!(directory.read("log"), "once\nafter\nreloaded\n");
    assert_eq!(directory.read("settings"), "as told\n");
}

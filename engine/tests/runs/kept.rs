//! State stored on hosts for later runs, when it is damaged or comes from an older version.

use super::local::Folder;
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

fn site() -> Folder {
    Folder::new("web", &[("site.yaml", SITE)])
}

/// Lists the entries of the state directory's subdirectory `below`, which may be empty for the
/// directory itself.
fn state_entries(folder: &Folder, below: &str) -> Vec<String> {
    let all =
        std::fs::read_dir(folder.path("state/engine").join(below)).into_iter().flatten().flatten();
    all.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

/// Returns ways to damage a file: truncate it, empty it, zero it, change its schema or replace it
/// with a directory.
fn damage(file: &Path) -> Vec<Box<dyn Fn()>> {
    let whole = std::fs::read(file).unwrap();
    let write = |bytes: Vec<u8>| {
        let file = file.to_owned();
        Box::new(move || std::fs::write(&file, &bytes).unwrap()) as Box<dyn Fn()>
    };
    let half = whole[..whole.len() / 2].to_vec();
    let folder = file.to_owned();
    let no_file = move || {
        std::fs::remove_file(&folder).unwrap();
        std::fs::create_dir(&folder).unwrap();
    };
    vec![
        write(half),
        write(Vec::new()),
        write(vec![0; whole.len()]),
        write(b"{\"version\": \"x\"}".to_vec()),
        Box::new(no_file),
    ]
}

#[test]
fn a_ledger_that_cannot_be_read_is_not_an_empty_one() {
    let folder = site();
    folder.write("open", "");
    folder.engine(0, &["apply", "--yes"]);
    folder.write("settings", "changed\n");
    folder.engine(2, &["drift"]);
    let ledger = folder.path("state/engine/ledger.json");
    for damage in damage(&ledger) {
        damage();
        for command in [&["drift"][..], &["history"], &["plan", "--prune"]] {
            let output = folder.engine(3, command);
            assert!(
                output.contains("state/engine/ledger.json cannot be read"),
                "{command:?}: {output}"
            );
            assert!(
                !output.contains("nothing was applied") && !output.contains("Drift: none"),
                "{command:?}: {output}"
            );
        }
        let output = folder.engine(0, &["apply", "--yes"]);
        assert!(
            output.contains("ledger.json cannot be read") && output.contains("it is kept as"),
            "{output}"
        );
        assert!(
            state_entries(&folder, "").iter().any(|name| name.starts_with("ledger.json.damaged-"))
        );
        folder.engine(0, &["drift"]);
        for name in state_entries(&folder, "").iter().filter(|name| name.contains("damaged")) {
            let path = folder.path("state/engine").join(name);
            std::fs::remove_file(&path).or_else(|_| std::fs::remove_dir(&path)).unwrap();
        }
    }
}

#[test]
fn pending_handlers_and_progress_are_not_lost_silently() {
    let folder = site();
    folder.engine(3, &["apply", "--yes"]);
    folder.write("open", "");
    let runs = state_entries(&folder, "runs");
    let run = folder.path("state/engine/runs").join(&runs[0]);
    let whole = std::fs::read(&run).unwrap();
    for (damaged, why) in
        [(Vec::new(), "header is invalid"), (vec![0; whole.len()], "cannot be read")]
    {
        std::fs::write(&run, damaged).unwrap();
        let output = folder.engine(3, &["apply", "--yes", "--resume"]);
        assert!(
            output.contains(&runs[0])
                && output.contains(why)
                && output.contains("without `--resume` all tasks run"),
            "{output}"
        );
        assert!(
            folder.read("state/engine/handlers.json").contains("Reload"),
            "its handler is still pending"
        );
    }
    assert_eq!(folder.read("log"), "once\n", "nothing is done twice");

    std::fs::write(folder.path("state/engine/handlers.json"), "[{\"host\"").unwrap();
    let output = folder.engine(0, &["plan"]);
    assert!(output.contains("handlers.json cannot be read"), "{output}");
    let output = folder.engine(0, &["apply", "--yes"]);
    assert!(
        output.contains("handlers.json cannot be read")
            && output.contains("the progress of an earlier run is unknown"),
        "{output}"
    );
    assert!(
        state_entries(&folder, "").iter().any(|name| name.starts_with("handlers.json.damaged-"))
    );
    assert!(state_entries(&folder, "runs").iter().all(|name| name.contains(".damaged-")));
    let output = folder.engine(1, &["apply", "--yes", "--resume"]);
    assert!(output.contains("was interrupted on these hosts"), "{output}");
}

/// Uses the files that the first release left after a failed apply.
#[test]
fn files_of_the_first_release_are_understood() {
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/runs/released");
    let folder = site();
    std::fs::create_dir_all(folder.path("state/engine/runs")).unwrap();
    let home = folder.path("").display().to_string();
    for name in ["ledger.json", "handlers.json"] {
        let text =
            std::fs::read_to_string(from.join(name)).unwrap().replace("/tmp/runs-fix/home/", &home);
        folder.write(&format!("state/engine/{name}"), &text);
    }
    for run in std::fs::read_dir(from.join("runs")).unwrap().flatten() {
        std::fs::copy(run.path(), folder.path("state/engine/runs").join(run.file_name())).unwrap();
    }
    let output = folder.engine(0, &["history"]);
    assert!(output.contains("shop") && output.contains("1 failed"), "{output}");
    let output = folder.engine(2, &["drift"]);
    assert!(output.contains("+ file ") && output.contains("settings"), "{output}");
    folder.write("log", "once\n");
    folder.write("open", "");
    folder.engine(0, &["apply", "--yes", "--resume", "--project", "shop"]);
    assert_eq!(folder.read("log"), "once\nafter\nreloaded\n");
    assert_eq!(folder.read("settings"), "as told\n");
}

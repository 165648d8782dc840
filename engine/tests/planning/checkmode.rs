//! Scenarios that break Ansible's check mode (`tests/checkmode`): each plan, next to the result of
//! ansible-core's `--check`.
//!
//! `tests/checkmode/record` regenerates ansible-core's results. Set `ENGINE_RECORD` to regenerate
//! the plans and the table.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::fmt::Write;
use std::path::{Path, PathBuf};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/checkmode")
}

/// Plans a scenario and returns the exit code and the plan's entries, without their detail lines.
fn plan(situation: &Path) -> String {
    let root = tempfile::tempdir().unwrap();
    let extra = format!("root={}", root.path().display());
    let mut command = launcher::isolated(situation, "/dev/null", situation.join(".state"));
    command.args(["plan", "-i", "host,", "-c", "local", "-e", &extra, "site.yaml"]);
    let output = command.output().unwrap();
    assert_eq!(
        std::fs::read_dir(root.path()).unwrap().count(),
        0,
        "a plan changes nothing: {}",
        situation.display()
    );
    let printed =
        String::from_utf8_lossy(&output.stdout).replace(&root.path().display().to_string(), "ROOT");
    let lines = printed.lines().filter(|line| {
        line.starts_with("  ") && !line.starts_with("      ") || line.starts_with("Plan:")
    });
    let lines: Vec<&str> = lines.map(str::trim).collect();
    format!("exit {}\n{}\n", output.status.code().unwrap(), lines.join("\n"))
}

fn read(situation: &Path, name: &str) -> String {
    let path = situation.join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// Builds the Markdown table from the files in the scenario directories.
fn table(situations: &[PathBuf]) -> String {
    let mut out =
        String::from("| situation | `ansible-playbook --check` | `engine plan` |\n|---|---|---|\n");
    for situation in situations {
        let site = read(situation, "site.yaml");
        let title = site.lines().next().unwrap().trim_start_matches("# ");
        let cell =
            |text: &str| text.trim().replace('|', "\\|").replace('<', "&lt;").replace('\n', "<br>");
        let (ansible, engine) = (read(situation, "ansible"), read(situation, "engine"));
        let name = situation.file_name().unwrap().to_string_lossy();
        writeln!(out, "| [{title}]({name}/site.yaml) | {} | {} |", cell(&ansible), cell(&engine))
            .unwrap();
    }
    out
}

#[test]
fn plans_predict_what_check_mode_cannot() {
    let mut situations: Vec<PathBuf> = std::fs::read_dir(folder())
        .unwrap()
        .map(|e| e.unwrap().path())
        .filter(|p| p.is_dir())
        .collect();
    situations.sort();
    assert!(situations.len() >= 30);
    let record = std::env::var_os("ENGINE_RECORD").is_some();
    let mut wrong = String::new();
    for situation in &situations {
        let found = plan(situation);
        assert!(
            found.starts_with("exit 0\n"),
            "a plan never fails because of unknown values: {}\n{found}",
            situation.display()
        );
        if record {
            std::fs::write(situation.join("engine"), &found).unwrap();
        } else if found != read(situation, "engine") {
            writeln!(wrong, "{}:\n{found}", situation.display()).unwrap();
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
    let (path, table) = (folder().join("README.md"), table(&situations));
    let head = "# What breaks Ansible's check mode\n\nEach folder is a playbook whose later tasks rely on what earlier ones would do. `record` writes down \
                what ansible-core makes of\nthem; `engine/tests/planning/checkmode.rs` compares the plans, and this table.\n\n";
    if record {
        std::fs::write(&path, format!("{head}{table}")).unwrap();
    }
    assert_eq!(
        std::fs::read_to_string(&path).unwrap(),
        format!("{head}{table}"),
        "set ENGINE_RECORD=1 to regenerate the table"
    );
}

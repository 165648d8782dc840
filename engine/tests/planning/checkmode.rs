//! Scenarios that break Ansible's check mode (`tests/checkmode`): each plan, next to the result of
//! ansible-core's `--check`.
//!
//! `tests/checkmode/record` regenerates ansible-core's results. Set `ENGINE_RECORD` to regenerate
//! the plans and the table.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::fmt::Write;
use std::path::{Path, PathBuf};

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/checkmode")
}

/// Plans a scenario and returns the exit code and the plan's entries, without their detail lines.
fn plan(scenario: &Path) -> String {
    let root = tempfile::tempdir().unwrap();
    let extra = format!("root={}", root.path().display());
    let mut command = launcher::isolated(scenario, "/dev/null", scenario.join(".state"));
    command.args(["plan", "-i", "host,", "-c", "local", "-e", &extra, "site.yaml"]);
    let output = command.output().unwrap();
    assert_eq!(
        std::fs::read_dir(root.path()).unwrap().count(),
        0,
        "a plan changes nothing: {}",
        scenario.display()
    );
    let printed =
        String::from_utf8_lossy(&output.stdout).replace(&root.path().display().to_string(), "ROOT");
    let lines = printed.lines().filter(|line| {
        line.starts_with("  ") && !line.starts_with("      ")
            || line.starts_with("      ? ")
            || line.starts_with("Plan:")
    });
    let lines: Vec<&str> = lines.map(str::trim).collect();
    format!("exit {}\n{}\n", output.status.code().unwrap(), lines.join("\n"))
}

fn read(scenario: &Path, name: &str) -> String {
    let path = scenario.join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// Builds the Markdown table from the files in the scenario directories.
fn table(scenarios: &[PathBuf]) -> String {
    let mut out =
        String::from("| situation | `ansible-playbook --check` | `engine plan` |\n|---|---|---|\n");
    for scenario in scenarios {
        let site = read(scenario, "site.yaml");
        let title = site.lines().next().unwrap().trim_start_matches("# ");
        let cell =
            |text: &str| text.trim().replace('|', "\\|").replace('<', "&lt;").replace('\n', "<br>");
        let (ansible, engine) = (read(scenario, "ansible"), read(scenario, "engine"));
        let name = scenario.file_name().unwrap().to_string_lossy();
        writeln!(out, "| [{title}]({name}/site.yaml) | {} | {} |", cell(&ansible), cell(&engine))
            .unwrap();
    }
    out
}

#[test]
#[ignore = "needs root"]
fn plans_predict_what_check_mode_cannot() {
    let mut scenarios: Vec<PathBuf> = std::fs::read_dir(directory())
        .unwrap()
        .map(|e| e.unwrap().path())
        .filter(|p| p.is_dir())
        .collect();
    scenarios.sort();
    assert!(scenarios.len() >= 30);
    let record = std::env::var_os("ENGINE_RECORD").is_some();
    let mut mismatches = String::new();
    for scenario in &scenarios {
        let found = plan(scenario);
        assert!(
            found.starts_with("exit 0\n"),
            "a plan never fails because of unknown values: {}\n{found}",
            scenario.display()
        );
        if record {
            std::fs::write(scenario.join("engine"), &found).unwrap();
        } else if found != read(scenario, "engine") {
            writeln!(mismatches, "{}:\n{found}", scenario.display()).unwrap();
        }
    }
    assert!(mismatches.is_empty(), "{mismatches}");
    let (path, table) = (directory().join("README.md"), table(&scenarios));
    let head = "# What breaks Ansible's check mode\n\nEach directory is a playbook whose later tasks rely on what earlier ones would do. `record` saves \
                ansible-core's results for\nthem; `engine/tests/planning/checkmode.rs` compares the plans, and this table.\n\n";
    if record {
        std::fs::write(&path, format!("{head}{table}")).unwrap();
    }
    assert_eq!(
        std::fs::read_to_string(&path).unwrap(),
        format!("{head}{table}"),
        "set ENGINE_RECORD=1 to regenerate the table"
    );
}

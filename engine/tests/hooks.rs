//! The GitHub action and the GitLab CI template that users run in their own repositories.

use crate::support::launcher;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Runs the action's steps in a temporary directory, as a GitHub runner would.
struct Runner {
    folder: tempfile::TempDir,
    steps: Vec<(String, String)>,
}

impl Runner {
    fn new() -> Runner {
        let file = std::fs::read_to_string(in_repository(".github/action.yml")).unwrap();
        let action: serde_yaml::Value = serde_yaml::from_str(&file).unwrap();
        let text = |value: &serde_yaml::Value| value.as_str().unwrap().to_owned();
        let steps = action["runs"]["steps"].as_sequence().unwrap().iter();
        let steps = steps.filter(|step| step.get("uses").is_none());
        let steps = steps.map(|step| (text(&step["name"]), text(&step["run"]))).collect();
        let runner = Runner { folder: tempfile::tempdir().unwrap(), steps };
        std::fs::create_dir(runner.at("bin")).unwrap();
        std::os::unix::fs::symlink(launcher::ENGINE, runner.at("bin/engine")).unwrap();
        runner
    }

    fn at(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn step(&self, name: &str, variables: &[(&str, &str)]) -> Output {
        let (_, script) = self.steps.iter().find(|(known, _)| known == name).unwrap();
        let path = format!("{}:{}", self.at("bin").display(), std::env::var("PATH").unwrap());
        // These are the flags that GitHub uses for `shell: bash`.
        let mut bash = Command::new("bash");
        bash.args(["--noprofile", "--norc", "-eo", "pipefail", "-c", script])
            .current_dir(self.folder.path());
        bash.env("PATH", path)
            .env("HOME", self.folder.path())
            .env("RUNNER_TEMP", self.folder.path());
        bash.env("GITHUB_STEP_SUMMARY", self.at("summary")).env("GITHUB_PATH", self.at("path"));
        bash.env("GITHUB_ACTION_PATH", in_repository(".github"));
        bash.env("GITHUB_OUTPUT", self.at("output")).env("REPORT", self.folder.path());
        bash.env("COMMAND", "plan");
        bash.envs(variables.iter().copied()).output().unwrap()
    }
}

#[test]
fn the_action_plans_and_applies_what_was_planned() {
    let runner = Runner::new();
    let target = runner.at("it's here");
    let mut playbook = "- hosts: all\n  gather_facts: false\n  tasks:\n".to_owned();
    writeln!(
        playbook,
        "    - copy: {{dest: \"{}\", content: \"{{{{ word }}}}\"}}",
        target.display()
    )
    .unwrap();
    std::fs::write(runner.at("site.yaml"), playbook).unwrap();
    std::fs::write(runner.at("hosts.yaml"), "all: {hosts: {here: {ansible_connection: local}}}\n")
        .unwrap();
    let ended = |output: Output| {
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr))
    };
    ended(runner.step("Install", &[]));
    let plan = ("PLAN", "plan.json");
    // Plans do not store command-line variables, which may be secret, so the apply needs them
    // again.
    let arguments = ("ARGUMENTS", "-e 'word=\"two words\"'");
    ended(runner.step("Plan", &[("INVENTORY", "hosts.yaml"), ("PLAYBOOK", ""), arguments, plan]));
    let comment = std::fs::read_to_string(runner.at("plan.md")).unwrap();
    assert!(
        comment.starts_with("<!-- engine plan -->") && comment.contains("+two words"),
        "{comment}"
    );
    assert_eq!(std::fs::read_to_string(runner.at("summary")).unwrap(), comment);
    assert!(!target.exists());
    ended(runner.step("Apply", &[arguments, plan]));
    assert_eq!(std::fs::read_to_string(&target).unwrap(), "two words");
}

/// Runs a module of `tests/forges`, which tests an integration against a mock of the forge's API.
fn test_against_mock(module: &str) {
    let mut python = Command::new("python3");
    python.args(["-B", "-m", "unittest", module]).current_dir(in_repository("tests/forges"));
    launcher::run(python.env("ENGINE", launcher::ENGINE), 0);
}

#[test]
fn the_action_works_with_github() {
    test_against_mock("test_github");
}

#[test]
fn the_template_works_with_gitlab() {
    test_against_mock("test_gitlab");
}

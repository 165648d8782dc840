//! The GitHub action and the GitLab CI template that users run in their own repositories.

use crate::support::launcher;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

fn repository_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Runs the action's steps in a temporary directory, as a GitHub runner would.
struct Runner {
    directory: tempfile::TempDir,
    steps: Vec<(String, String)>,
}

impl Runner {
    fn new() -> Runner {
        let file = std::fs::read_to_string(repository_path(".github/action.yml")).unwrap();
        let action: serde_yaml::Value = serde_yaml::from_str(&file).unwrap();
        let text = |value: &serde_yaml::Value| value.as_str().unwrap().to_owned();
        let steps = action["runs"]["steps"].as_sequence().unwrap().iter();
        let steps = steps.filter(|step| step.get("uses").is_none());
        let steps = steps.map(|step| (text(&step["name"]), text(&step["run"]))).collect();
        let runner = Runner { directory: tempfile::tempdir().unwrap(), steps };
        std::fs::create_dir(runner.path("bin")).unwrap();
        std::os::unix::fs::symlink(launcher::ENGINE, runner.path("bin/engine")).unwrap();
        runner
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn run_step(&self, name: &str, variables: &[(&str, &str)]) -> Output {
        let (_, script) = self.steps.iter().find(|(step_name, _)| step_name == name).unwrap();
        let path = format!("{}:{}", self.path("bin").display(), std::env::var("PATH").unwrap());
        // These are the flags that GitHub uses for `shell: bash`.
        let mut bash = Command::new("bash");
        bash.args(["--noprofile", "--norc", "-eo", "pipefail", "-c", script])
            .current_dir(self.directory.path());
        bash.env("PATH", path)
            .env("HOME", self.directory.path())
            .env("RUNNER_TEMP", self.directory.path());
        bash.env("GITHUB_STEP_SUMMARY", self.path("summary")).env("GITHUB_PATH", self.path("path"));
        bash.env("GITHUB_ACTION_PATH", repository_path(".github"));
        bash.env("GITHUB_OUTPUT", self.path("output")).env("REPORT", self.directory.path());
        bash.env("COMMAND", "plan");
        bash.envs(variables.iter().copied()).output().unwrap()
    }
}

#[test]
fn the_action_plans_and_applies_what_was_planned() {
    let runner = Runner::new();
    let target = runner.path("it's here");
    let mut playbook = "- hosts: all\n  gather_facts: false\n  tasks:\n".to_owned();
    writeln!(
        playbook,
        "    - copy: {{dest: \"{}\", content: \"{{{{ word }}}}\"}}",
        target.display()
    )
    .unwrap();
    std::fs::write(runner.path("site.yaml"), playbook).unwrap();
    std::fs::write(
        runner.path("hosts.yaml"),
        "all: {hosts: {here: {ansible_connection: local}}}\n",
    )
    .unwrap();
    let assert_success = |output: Output| {
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr))
    };
    assert_success(runner.run_step("Install", &[]));
    let plan = ("PLAN", "plan.json");
    // Plans do not store command-line variables, which may be secret, so the apply needs them
    // again.
    let arguments = ("ARGUMENTS", "-e 'word=\"two words\"'");
    assert_success(
        runner.run_step("Plan", &[("INVENTORY", "hosts.yaml"), ("PLAYBOOK", ""), arguments, plan]),
    );
    let comment = std::fs::read_to_string(runner.path("plan.md")).unwrap();
    assert!(
        comment.starts_with("<!-- engine plan -->") && comment.contains("+two words"),
        "{comment}"
    );
    assert_eq!(std::fs::read_to_string(runner.path("summary")).unwrap(), comment);
    assert!(!target.exists());
    assert_success(runner.run_step("Apply", &[arguments, plan]));
    assert_eq!(std::fs::read_to_string(&target).unwrap(), "two words");
}

/// Runs a module of `tests/tools/forges`, which tests an integration against a mock of the forge's API.
fn test_against_mock(module: &str) {
    let mut python = Command::new("python3");
    python
        .args(["-B", "-m", "unittest", module])
        .current_dir(repository_path("tests/tools/forges"));
    launcher::run(python.env("ENGINE", launcher::ENGINE), 0);
}

#[test]
#[ignore = "needs curl"]
fn the_install_script_works_with_a_release() {
    test_against_mock("test_install");
}

#[test]
#[ignore = "needs curl, gh, jq and unzip"]
fn the_action_works_with_github() {
    test_against_mock("test_github");
}

#[test]
#[ignore = "needs curl, jq, shellcheck and unzip"]
fn the_template_works_with_gitlab() {
    test_against_mock("test_gitlab");
}

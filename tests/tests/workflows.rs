//! The workflows for GitHub Actions: the examples, and the repository's own.

use std::path::PathBuf;
use tests::program::repository_root;
use tests::{Program, conda};

fn linters() -> PathBuf {
    conda::ensure_installed("actionlint-1.7.12", &["actionlint=1.7.12", "shellcheck"])
        .expect("actionlint is installed")
}

#[test]
#[ignore = "needs actionlint from conda-forge"]
fn own_workflows_pass_actionlint() {
    let root = repository_root();
    Program::new("actionlint", ["-oneline"], &root, &root)
        .with_env("PATH", linters())
        .run()
        .expect_exit(0);
}

#[test]
#[ignore = "needs actionlint from conda-forge"]
fn examples_pass_actionlint() {
    let (source, project) = (repository_root().join(".github"), tempfile::tempdir().unwrap());
    let (root, workflows) = (project.path(), project.path().join(".github/workflows"));
    std::fs::create_dir_all(&workflows).unwrap();
    std::fs::copy(source.join("action.yml"), root.join(".github/action.yml")).unwrap();
    for example in std::fs::read_dir(source.join("examples")).unwrap().map(Result::unwrap) {
        // actionlint checks the inputs of local actions only.
        let text = std::fs::read_to_string(example.path()).unwrap();
        let text = text.replace("OWNER/engine/.github@COMMIT", "./.github");
        std::fs::write(workflows.join(example.file_name()), text).unwrap();
    }
    Program::new("git", ["init", "-q"], root, root).run().expect_exit(0);
    Program::new("actionlint", ["-oneline"], root, root)
        .with_env("PATH", linters())
        .run()
        .expect_exit(0);
}

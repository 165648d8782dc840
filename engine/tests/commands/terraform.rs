//! Terraform's commands and options either work, or name their replacement.

use crate::support::project::Project;

fn project() -> Project {
    Project::with_tasks("\n    - copy: {dest: made, content: x}\n")
}

#[test]
fn common_words_are_aliases() {
    let project = project();
    assert_eq!(project.run(0, "validate"), project.run(0, "check"));
    assert!(project.run(0, "apply --dry-run").contains("1 to create"));
    assert!(!project.path("made").exists());
    let output = project.run(0, "apply --auto-approve");
    assert!(project.path("made").exists() && !output.contains("no terminal"), "{output}");
}

#[test]
fn other_words_name_their_replacement() {
    let project = project();
    for (arguments, replacement) in [
        ("plan -out=p.json", "`--out p.json`"),
        ("plan -out p.json", "`--out FILE`"),
        ("apply -target=web", "`--target web`"),
        ("apply -auto-approve", "`--auto-approve`"),
        ("plan -destroy", "`engine destroy`"),
        ("plan --dry-run", "`engine plan`"),
        ("plan --auto-approve", "`engine apply --yes`"),
        ("rollback", "`engine undo`"),
        ("rollback", "`engine apply --prune`"),
    ] {
        let error = project.run(1, arguments);
        assert!(error.contains(replacement), "{arguments}: {error}");
    }
    assert!(!project.path("ut=p.json").exists() && !project.path("made").exists());
    project.run(0, "plan -op.json");
    assert!(project.path("p.json").exists());
}

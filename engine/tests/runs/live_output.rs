//! The output of commands that are still running.

use crate::support::project::Project;

const SCRIPT: &str = r#"printf 'first\n\033[2Jtoken swordfish'; sleep 1; echo -42; echo last"#;

fn project(tasks: &str) -> Project {
    let project = Project::with_tasks(tasks);
    project.write("slow.sh", SCRIPT);
    project
}

#[test]
fn lines_are_labelled_redacted_and_escaped() {
    let project = project(
        "
    - {command: sh slow.sh, environment: {TOKEN: '{{ token }}'}, register: slow}
    - assert: {that: slow.stdout_lines | length == 3, quiet: true}",
    );
    let output = project.run(0, "apply --yes -v site.yaml -e token=swordfish-42 --sensitive token");
    let lines: Vec<_> =
        output.lines().filter_map(|line| line.strip_prefix("    localhost | ")).collect();
    assert_eq!(lines, ["first", "(sensitive)", "last"], "{output}");

    let output = project.run(0, "run -i localhost, -c local all sh slow.sh");
    assert!(output.contains("localhost | first\n") && !output.contains('\x1b'), "{output}");
}

#[test]
fn a_command_with_no_log_prints_nothing() {
    let project = project(
        "
    - {command: sh slow.sh, no_log: true}",
    );
    let output = project.run(0, "apply --yes -v site.yaml");
    assert!(!output.contains("localhost | first") && !output.contains("swordfish"), "{output}");
}

#[test]
fn a_noisy_command_is_cut_short() {
    let project = project("\n    - shell: seq 2000000; sleep 1");
    let output = project.run(0, "apply --yes -v site.yaml");
    assert!(output.contains("lines left out") && output.contains("| 2000000\n"));
    assert!(output.len() < 4 << 20, "{} bytes", output.len());
}

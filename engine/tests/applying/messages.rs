//! Messages are not repeated, and fit the terminal.

use crate::support::launcher;
use crate::support::project::Project;
use std::process::{Command, Stdio};

/// Runs a shell command in which `$ENGINE` is the program, and returns its standard output.
fn shell(project: &Project, line: &str) -> String {
    let root = project.path("");
    let mut command = launcher::isolate(Command::new("sh"), &root, &root, project.path(".state"));
    command.args(["-c", line]).env("ENGINE", launcher::ENGINE).env("NO_COLOR", "1");
    String::from_utf8(command.stdin(Stdio::null()).output().unwrap().stdout).unwrap()
}

#[test]
fn the_cause_of_a_failure_is_printed_once() {
    let project = Project::with_tasks("\n    - copy: {dest: missing/file, content: x}\n");
    // The plan must also contain the cause if only standard output is captured.
    for command in ["apply -y 2>&1", "apply -v -y 2>&1", "plan 2>&1", "plan -v 2>&1", "plan"] {
        let output = shell(&project, &format!("$ENGINE {command}"));
        assert_eq!(output.matches("does not exist").count(), 1, "{command}: {output}");
    }
}

#[test]
fn a_verbose_plan_does_not_report_changes_as_made() {
    let project = Project::with_tasks("\n    - copy: {dest: file, content: x}\n");
    for (command, status) in
        [("plan", "planned"), ("apply --yes", "changed"), ("undo --check", "planned")]
    {
        let output = shell(&project, &format!("$ENGINE {command} -v 2>&1"));
        assert!(output.contains(&format!("{status}  localhost")), "{command}: {output}");
    }
}

#[test]
fn a_log_has_no_line_for_each_retry() {
    let task = "\n    - {command: 'true', until: false, retries: 3, delay: 0}\n";
    let project = Project::with_tasks(task);
    assert!(!project.run(3, "apply --yes").contains("tries left"));
    assert!(project.run(3, "apply --yes -v").contains("2 tries left"));
}

#[test]
#[ignore = "needs script, from util-linux"]
fn a_terminal_gets_lines_that_break_between_words() {
    let sentence = "These words do not fit. ".repeat(8);
    let tasks = format!("\n    - name: {sentence}\n      fail: {{msg: {sentence}}}\n");
    let project = Project::with_tasks(&tasks);
    project.write(
        "vms.yaml",
        "plugin: machines\nmachines: [{name: web, extra_disks: [1G, 2G, 3G]}]\n",
    );
    for command in ["plan", "plan -i vms.yaml", "rollback"] {
        let line = format!("script -qec 'stty cols 80 rows 24; $ENGINE {command}' /dev/null");
        let output = shell(&project, &line);
        // The progress display redraws its line with escape sequences.
        let lines = output.lines().filter_map(|line| line.rsplit("\u{1b}[2K").next());
        let longest = lines.map(|line| line.trim_end().chars().count()).max().unwrap();
        assert!((60..=80).contains(&longest), "{command}: {output}");
    }
    assert!(project.run(3, "plan").contains(sentence.trim_end()), "a pipe gets whole lines");
}

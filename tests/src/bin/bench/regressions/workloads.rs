//! The small projects of the regression check. They change only the directory `{{ target }}`.

use crate::Failure;
use std::fs;
use std::io;
use std::path::Path;
use tests::Program;

const DIRECTORY_FILES: usize = 1000;
const COMMAND_COPY_PAIRS: usize = 150;
const TEMPLATE_TASKS: usize = 30;
const PLAYS: usize = 30;
const VARIABLE_FILES: usize = 200;

/// One run of `engine`.
pub(super) struct Step {
    pub(super) name: &'static str,
    pub(super) arguments: &'static [&'static str],
    has_changes: bool,
}

const PLAN: Step = Step { name: "plan", arguments: &["plan"], has_changes: true };
const FIRST_APPLY: Step =
    Step { name: "first apply", arguments: &["apply", "--yes"], has_changes: true };
const SECOND_APPLY: Step = Step { name: "second apply", has_changes: false, ..FIRST_APPLY };
/// Without the limit, an undo also starts an agent for localhost, which fails under Callgrind.
const UNDO: Step =
    Step { name: "undo", arguments: &["undo", "--yes", "--limit", "node*"], has_changes: true };

impl Step {
    /// Runs the step's program. A run that is cheap because it left its work undone is an error.
    pub(super) fn run(&self, program: &Program) -> Result<(), Failure> {
        let output = run_to_success(program)?;
        if output.contains("no changes") == self.has_changes {
            return Err(format!("the {} has an unexpected result:\n{output}", self.name).into());
        }
        Ok(())
    }
}

/// Runs a program that must succeed, and returns its output.
pub(super) fn run_to_success(program: &Program) -> Result<String, Failure> {
    let run = program.run();
    let output = run.out + &run.err;
    if run.code != 0 {
        return Err(format!("engine exited with {}:\n{output}", run.code).into());
    }
    Ok(output)
}

pub(super) struct Workload {
    pub(super) name: &'static str,
    /// Writes `site.yaml` and its files to a directory.
    pub(super) write: fn(&Path) -> io::Result<()>,
    pub(super) steps: &'static [Step],
}

pub(super) const WORKLOADS: [Workload; 6] = [
    Workload {
        name: "directory",
        write: write_directory,
        steps: &[PLAN, FIRST_APPLY, SECOND_APPLY, UNDO],
    },
    Workload {
        name: "known command and copy",
        write: |project| write_pairs(project, "touch"),
        steps: &[PLAN],
    },
    Workload {
        name: "opaque command and copy",
        write: |project| write_pairs(project, "sh build.sh"),
        steps: &[PLAN],
    },
    Workload { name: "templates", write: write_templates, steps: &[FIRST_APPLY, SECOND_APPLY] },
    Workload {
        name: "recurse and find",
        write: write_recursion,
        steps: &[FIRST_APPLY, SECOND_APPLY],
    },
    Workload { name: "plays and variable files", write: write_plays, steps: &[PLAN] },
];

fn write_directory(project: &Path) -> io::Result<()> {
    for number in 0..DIRECTORY_FILES {
        let directory = project.join(format!("tree/{}", number / 100));
        fs::create_dir_all(&directory)?;
        fs::write(directory.join(number.to_string()), format!("line {number:04}\n").repeat(100))?;
    }
    write_play(project, &["copy: {src: tree, dest: '{{ target }}/'}"], 1)
}

fn write_recursion(project: &Path) -> io::Result<()> {
    let create = format!(
        "shell: {{cmd: 'touch $(seq {DIRECTORY_FILES})', chdir: '{{{{ target }}}}', creates: '1'}}"
    );
    let recurse = "file: {path: '{{ target }}', owner: root, mode: 'u=rwX,go=', recurse: true}";
    write_play(project, &[&create, recurse, "find: {paths: '{{ target }}'}"], 1)
}

fn write_plays(project: &Path) -> io::Result<()> {
    fs::create_dir(project.join("host_vars"))?;
    for number in 0..VARIABLE_FILES {
        fs::write(project.join(format!("host_vars/n{number}.yaml")), "a: 1\nb: [x, y]\nc: text\n")?;
    }
    write_play(project, &["copy: {content: x, dest: '{{ target }}/x'}"], 1)?;
    let playbook = project.join("site.yaml");
    fs::write(&playbook, fs::read_to_string(&playbook)?.repeat(PLAYS))
}

fn write_pairs(project: &Path, program: &str) -> io::Result<()> {
    let path = "{{ target }}/part-NUMBER";
    let command = format!("command: {{cmd: '{program} {path}', creates: '{path}'}}");
    let pair =
        [command.as_str(), "copy: {content: 'part NUMBER', dest: '{{ target }}/note-NUMBER'}"];
    write_play(project, &pair, COMMAND_COPY_PAIRS)
}

fn write_templates(project: &Path) -> io::Result<()> {
    let template =
        "# {{ template_destpath }}\n{% for port in range(20) %}\nlisten {{ port }}\n{% endfor %}\n";
    fs::write(project.join("app.j2"), template)?;
    let task = "template: {src: app.j2, dest: '{{ target }}/app-NUMBER', mode: '0644'}";
    write_play(project, &[task], TEMPLATE_TASKS)
}

/// Writes a play that repeats `tasks`, with `NUMBER` replaced by the number of the repetition.
pub(super) fn write_play(project: &Path, tasks: &[&str], repetitions: usize) -> io::Result<()> {
    let mut play = "- hosts: all\n  gather_facts: false\n  tasks:\n".to_owned();
    for number in 0..repetitions {
        for task in tasks {
            play += &format!("    - {}\n", task.replace("NUMBER", &number.to_string()));
        }
    }
    fs::write(project.join("site.yaml"), play)
}

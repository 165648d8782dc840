//! Even if the host is altered between plan and apply, or during the apply, no unreviewed change is
//! made: none at all under `--strict`, and otherwise only those that the apply reports, which remove
//! only what the plan lists as a possible removal.
//!
//! The oracle is an undisturbed apply of the same playbook. A script runs before each task: it
//! copies the host's directory, may alter the original, and copies it again. Comparing consecutive
//! copies shows what each task did, and each transition of a file's type, mode or content must also
//! occur in the same task of the undisturbed run.

use super::playbook::Rng;
use crate::support::project::Project;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const SEEDS: u64 = 40;
const TASKS: usize = 8;
const FILES: usize = 4;

const HOOK: &str = r#"cp -a host "copy-$1-a"; [ ! -e "tamper-$1" ] || (cd host && sh "../tamper-$1"); cp -a host "copy-$1-b""#;

/// A separate script, so that the plan cannot see the write to the directory and marks nothing as
/// unknown.
const MARK_SCRIPT: &str = r#"echo ran > "host/ran-$1""#;

/// The task, the file, the attribute, and its values before and after.
type Transition = (usize, String, &'static str, String, String);

fn random_task(rng: &mut Rng, number: usize) -> Value {
    let mut file = || format!("{{{{ playbook_dir }}}}/host/f{}", rng.below(FILES));
    let (path, other) = (file(), file());
    // A conditional task has its own file, because later tasks could not know a shared one.
    let own_file = format!("{{{{ playbook_dir }}}}/host/c{number}");
    let condition = format!("hook.stdout == '' and {}", rng.below(4) > 0);
    match rng.below(10) {
        7 => json!({"copy": {"dest": own_file, "content": "conditional\n"}, "when": condition}),
        8 => json!({"file": {"path": own_file, "state": "absent"}, "when": condition}),
        9 => json!({"copy": {"dest": path, "content": "delegated\n"}, "delegate_to": "other"}),
        0 => json!({"copy": {"dest": path, "content": format!("task {number}\n")}}),
        1 => json!({"file": {"path": path, "state": "absent"}}),
        2 => {
            json!({"lineinfile": {"path": path, "line": format!("line {number}"), "create": true}})
        }
        3 => {
            json!({"copy": {"dest": "{{ item }}", "content": "same\n", "mode": "0600"}, "loop": [path, other]})
        }
        4 => json!({"copy": {"dest": path, "content": "default\n", "force": false}}),
        5 => json!({"shell": {"cmd": format!("sh mark {number}"), "removes": path}}),
        _ => json!({"block": [
            {"find": {"paths": "{{ playbook_dir }}/host", "patterns": "stray*"}, "register": "found"},
            {"file": {"path": "{{ item.path }}", "state": "absent"}, "loop": "{{ found.files }}", "ignore_errors": true},
        ]}),
    }
}

fn random_tamper_command(rng: &mut Rng) -> String {
    let file = match rng.below(3) {
        0 => format!("c{}", rng.below(TASKS)),
        _ => format!("f{}", rng.below(FILES)),
    };
    match rng.below(5) {
        0 => format!("rm -f {file}"),
        1 => format!("echo theirs >> {file}"),
        2 => format!("echo theirs > {file}"),
        3 => format!("touch {file}; chmod 640 {file}"),
        _ => "echo precious > stray".to_owned(),
    }
}

fn planned_project(seed: u64) -> Project {
    let mut rng = Rng(seed);
    let hook = |number: usize| json!({"command": format!("sh hook {number}"), "changed_when": false, "register": "hook"});
    let tasks: Vec<Value> =
        (0..TASKS).flat_map(|number| [hook(number), random_task(&mut rng, number)]).collect();
    let site = json!([{"hosts": "localhost", "gather_facts": false, "tasks": tasks}]).to_string();
    let project = Project::new(&[
        ("site.yaml", &site),
        ("hosts", "localhost ansible_connection=local\nother ansible_connection=local"),
        ("hook", HOOK),
        ("mark", MARK_SCRIPT),
        ("host/f0", "zero\n"),
        ("host/f1", "one\n"),
    ]);
    // If these might be created, `find` would be unknown, and the plan would list any removal.
    for number in 0..TASKS {
        project.write(&format!("host/c{number}"), ["conditional\n", "other\n"][number % 2]);
    }
    project.run(0, "plan -i hosts --out plan.json");
    project.write("plan.txt", project.run(0, "show -v plan.json"));
    project
}

/// Returns the type, mode and content of a file, or only that it is missing.
fn attributes(path: &Path) -> Vec<(&'static str, String)> {
    let Ok(stat) = std::fs::metadata(path) else { return vec![("type", "missing".into())] };
    vec![
        ("type", "file".into()),
        ("mode", format!("{:o}", stat.permissions().mode())),
        ("content", std::fs::read_to_string(path).unwrap()),
    ]
}

fn transitions(project: &Project) -> BTreeSet<Transition> {
    let mut all = BTreeSet::new();
    for task in (0..TASKS).take_while(|task| project.path(&format!("copy-{task}-b")).exists()) {
        let before = project.path(&format!("copy-{task}-b"));
        let after = Some(project.path(&format!("copy-{}-a", task + 1)))
            .filter(|next| next.exists())
            .unwrap_or(project.path("host"));
        let entries = [&before, &after]
            .into_iter()
            .flat_map(|directory| std::fs::read_dir(directory).unwrap());
        for name in entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()) {
            let old = attributes(&before.join(&name));
            for (at, (attribute, new)) in attributes(&after.join(&name)).into_iter().enumerate() {
                let old = old.get(at).map(|(_, value)| value.clone()).unwrap_or_default();
                all.extend((old != new).then(|| (task, name.clone(), attribute, old, new)));
            }
        }
    }
    all
}

#[test]
fn no_unreviewed_change_is_made_whenever_the_host_is_altered() {
    let (mut completed, mut refused_up_front, mut refused_midway, mut allowed) = (0, 0, 0, 0);
    for seed in 0..SEEDS {
        let undisturbed = planned_project(seed);
        undisturbed.run(0, "apply --yes plan.json");
        let reviewed = transitions(&undisturbed);

        let (project, mut rng) = (planned_project(seed), Rng(!seed));
        if seed % 4 == 0 {
            let altered = std::process::Command::new("sh")
                .args(["-c", &random_tamper_command(&mut rng)])
                .current_dir(project.path("host"))
                .status();
            assert!(altered.unwrap().success());
        }
        for _ in 0..2 {
            project.write(&format!("tamper-{}", rng.below(TASKS)), random_tamper_command(&mut rng));
        }
        let strict = if seed % 3 == 0 { "" } else { " --strict" };
        let (code, output) = project.try_run(&format!("apply --yes plan.json{strict}"), &[]);
        let uses = output.split_once("Not in the plan, but").map_or("", |(_, uses)| uses);
        assert!(strict.is_empty() || uses.is_empty(), "seed {seed}\n{output}");
        allowed += usize::from(!uses.is_empty());
        let plan = project.lines("plan.txt");
        let is_reported = |(task, name, _, _, new): &Transition| {
            let is_command =
                *name == format!("ran-{task}") && uses.contains(&format!("mark {task}"));
            let lists_removal = |line: &String| {
                line.starts_with("Removes, if") && line.contains(&format!("host/{name}"))
            };
            let is_used = is_command || uses.contains(&format!("host/{name}:"));
            // After a script, `find` may return any file.
            let removes_found = |line: &String| line.contains("? file (known after apply)");
            new == "missing" && name == "stray" && plan.iter().any(removes_found)
                || is_used && (new != "missing" || plan.iter().any(lists_removal))
        };
        let made = transitions(&project);
        let unreviewed: Vec<&Transition> =
            made.difference(&reviewed).filter(|transition| !is_reported(transition)).collect();
        assert!(unreviewed.is_empty(), "seed {seed}: {unreviewed:?}\n{output}");
        match code {
            Some(0) => completed += 1,
            Some(5) if output.contains("nothing is changed there") => refused_up_front += 1,
            Some(5) => refused_midway += 1,
            other => panic!("seed {seed}: exit code {other:?}\n{output}"),
        }
    }
    assert!(
        completed > 0 && refused_up_front > 0 && refused_midway > 0 && allowed > 0,
        "{completed}, {refused_up_front}, {refused_midway}, {allowed}"
    );
}

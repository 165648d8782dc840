//! Applies a random sequence of playbook versions to a host with existing content, and prunes with
//! the last one.
//!
//! The oracle is a fresh apply of that last version: the resources that the project created must be
//! the same, and everything that existed before must still exist. `drift` must be silent after
//! every successful apply.

use super::playbook::Rng;
use super::snapshot_tree;
use crate::support::project::Project;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::PathBuf;

const SEEDS: u64 = 40;
const VERSIONS: usize = 5;
const PRUNE: &str = "apply --yes site.yaml --prune --prune-max 999 --prune-only *\t*";

/// Existing files that tasks edit. Their lines must survive.
const EDITED: [(&str, &str); 4] = [
    ("hosts", "line 0\n# theirs\nsetting-9=theirs\n"),
    ("keys", "ssh-ed25519 AAAA0 key-0\n"),
    ("crontab", "#Ansible: theirs\n@daily root true\n"),
    ("usr/lib/theirs", "theirs\n"),
];
/// An existing file that a task may overwrite. It must not be removed.
const OVERWRITTEN: &str = "usr/lib/file-0";

#[derive(Clone)]
struct Task {
    name: usize,
    kind: usize,
    /// Which resource of its kind the task declares.
    resource: usize,
    /// Where the resource is.
    location: usize,
    content: usize,
}

impl Task {
    fn new(rng: &mut Rng) -> Task {
        Task {
            name: rng.below(1000),
            kind: rng.below(11),
            resource: rng.below(3),
            location: rng.below(4),
            content: rng.below(3),
        }
    }

    fn steps(&self, user: &str) -> Vec<Value> {
        let Task { resource, location, content, .. } = *self;
        let path = |path: &str| format!("{{{{ playbook_dir }}}}/host/{path}");
        // `lib` is a link to `usr/lib`.
        let directory = path(["lib", "usr/lib", "new", "new/deep"][location]);
        let (file, shared) = (
            format!("{directory}/file-{resource}"),
            path(["hosts", "lib/theirs", "usr/lib/theirs", "new/shared"][location]),
        );
        let make_directory = json!({"file": {"path": directory, "state": "directory"}});
        let keys: Vec<String> = (0..=resource)
            .map(|number| format!("ssh-ed25519 AAAA{0} key-{0}", number + content))
            .collect();
        let mut steps = match self.kind {
            0 | 1 => vec![
                make_directory,
                json!({"copy": {"dest": file, "content": format!("content {content}\n")}}),
            ],
            2 => vec![
                make_directory,
                json!({"file": {"path": format!("{directory}/link-{resource}"), "src": format!("to-{content}"), "state": "link", "force": true, "follow": false}}),
            ],
            3 => vec![
                json!({"lineinfile": {"path": shared, "line": format!("line {resource}"), "create": true}}),
            ],
            4 => vec![
                json!({"lineinfile": {"path": shared, "regexp": format!("^setting-{resource}="), "line": format!("setting-{resource}={content}"), "create": true}}),
            ],
            5 => vec![
                json!({"blockinfile": {"path": shared, "marker": format!("# {{mark}} {resource}"), "block": format!("block {resource} {content}"), "create": true}}),
            ],
            6 => vec![
                json!({"authorized_key": {"user": user, "path": path("keys"), "manage_dir": false, "key": "{{ item }}"}, "loop": keys}),
            ],
            7 => vec![
                json!({"cron": {"name": format!("job {resource}"), "job": format!("run {content}"), "user": "root", "cron_file": path(["crontab", "own-crontab"][location % 2])}}),
            ],
            8 => vec![
                make_directory,
                json!({"copy": {"dest": format!("{directory}/default-{resource}"), "content": "default\n", "force": false}}),
            ],
            9 => vec![
                json!({"ini_file": {"path": path("own.ini"), "section": "main", "option": format!("option-{resource}"), "value": content}}),
            ],
            _ => vec![
                json!({"copy": {"dest": path("scratch"), "content": "x"}}),
                json!({"file": {"path": path("scratch"), "state": "absent"}}),
            ],
        };
        for (number, step) in steps.iter_mut().enumerate() {
            step["name"] = format!("Task {}.{number}", self.name).into();
        }
        steps
    }
}

/// Adds, removes, moves, renames, reorders or edits a task.
fn mutate(tasks: &mut Vec<Task>, rng: &mut Rng) {
    let (at, other) = (rng.below(tasks.len()), rng.below(tasks.len()));
    match rng.below(7) {
        _ if tasks.len() < 2 => tasks.push(Task::new(rng)),
        0 => tasks.insert(at, Task::new(rng)),
        1 | 2 => drop(tasks.remove(at)),
        3 => tasks[at].location = rng.below(4),
        4 => tasks[at].name = rng.below(1000),
        5 => tasks.swap(at, other),
        _ => tasks[at].content = rng.below(3),
    }
}

fn new_host() -> Project {
    let project = Project::new(&[]);
    EDITED
        .iter()
        .chain([&(OVERWRITTEN, "theirs\n")])
        .for_each(|(name, content)| project.write(&format!("host/{name}"), content));
    std::os::unix::fs::symlink("usr/lib", project.path("host/lib")).unwrap();
    project.write("ansible.cfg", "[defaults]\ninventory = inventory\n");
    project.write("inventory", "web ansible_connection=local\n");
    project
}

fn write_playbook(project: &Project, tasks: &[Task], fails_at: Option<usize>) {
    let mut steps: Vec<Value> =
        tasks.iter().flat_map(|task| task.steps("{{ lookup('pipe', 'id -un') }}")).collect();
    if let Some(at) = fails_at {
        steps.insert(at % steps.len(), json!({"fail": {"msg": "halfway"}}));
    }
    project.write(
        "site.yaml",
        serde_json::to_string_pretty(
            &json!([{"hosts": "all", "gather_facts": false, "tasks": steps}]),
        )
        .unwrap(),
    );
}

/// Returns the host's files with their lines sorted, since the order of parts depends on when they
/// were added.
fn state(project: &Project) -> BTreeMap<PathBuf, Vec<String>> {
    let sorted_lines = |description: String| {
        let (_mode, content) = description.split_once(' ').unwrap();
        let mut lines: Vec<String> =
            content.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect();
        lines.sort();
        lines
    };
    let mut state: BTreeMap<_, _> = snapshot_tree(&project.path("host"), false)
        .into_iter()
        .map(|(path, text)| (path, sorted_lines(text)))
        .collect();
    state.get_mut(&PathBuf::from(OVERWRITTEN)).expect("an overwritten file is not removed").clear();
    state
}

fn check(seed: u64) {
    let mut rng = Rng(seed);
    let mut tasks: Vec<Task> = (0..8).map(|_| Task::new(&mut rng)).collect();
    let (host, mut log) = (new_host(), format!("ENGINE_SEED={seed}\n"));
    for version in 1..=VERSIONS {
        (0..=rng.below(4)).for_each(|_| mutate(&mut tasks, &mut rng));
        let is_last = version == VERSIONS;
        let fails_at = (!is_last && rng.below(4) == 0).then(|| rng.below(100));
        write_playbook(&host, &tasks, fails_at);
        let command = if is_last || rng.below(2) == 0 { PRUNE } else { "apply --yes site.yaml" };
        let (code, output) = host.try_run(command, &[]);
        log += &format!("== {command}\n{output}");
        // What existed before its task, and has outlived it, is work left.
        let is_incomplete = output.contains("the prune is incomplete");
        assert!(!is_incomplete || output.contains("already existed"), "{log}");
        let expected = if is_incomplete { 2 } else { 0 };
        assert_eq!(code, Some(if fails_at.is_some() { 3 } else { expected }), "{log}");
        if fails_at.is_none() {
            if is_incomplete {
                host.run(2, "drift");
                host.run(0, "project settle --yes --resource=*\t* --keep");
            }
            let drift = if command == PRUNE { "drift" } else { "drift --ignore=SSH\t*" };
            let (code, drift) = host.try_run(drift, &[]);
            assert!(code == Some(0) && drift.contains("Drift: none on 1 host."), "{log}\n{drift}");
        }
    }
    let fresh = new_host();
    write_playbook(&fresh, &tasks, None);
    fresh.run(0, "apply --yes site.yaml");
    assert_eq!(state(&host), state(&fresh), "{log}");
    for (name, content) in EDITED {
        let lines = host.lines(&format!("host/{name}"));
        assert!(
            content.lines().all(|line| lines.iter().any(|actual| actual == line)),
            "{name} has lost a line: {lines:?}\n{log}"
        );
    }
}

#[test]
fn pruning_the_last_version_equals_a_fresh_apply() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    match number("ENGINE_SEED") {
        Some(seed) => check(seed),
        None => (0..number("ENGINE_SEEDS").unwrap_or(SEEDS)).for_each(check),
    }
}

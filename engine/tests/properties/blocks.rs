//! Randomly nested blocks with every kind of failure run exactly the tasks that Ansible's block
//! semantics select.

use super::playbook::Rng;
use crate::support::project::Project;
use serde_json::{Value, json};

const PLAYBOOKS: u64 = 4;
const BLOCKS_PER_PLAYBOOK: usize = 10;
const HOSTS: [&str; 2] = ["a", "b"];

enum Item {
    /// Appends this number to the host's log.
    Mark(usize),
    /// Fails on one host; `kind` selects how.
    Failure { host: &'static str, kind: usize },
    /// The `block`, `rescue` and `always` sections.
    Block([Vec<Item>; 3]),
}

fn random_items(rng: &mut Rng, marks: &mut usize, depth: usize) -> Vec<Item> {
    let item = |_| match rng.below(if depth < 3 { 5 } else { 3 }) {
        0 => Item::Failure { host: HOSTS[rng.below(2)], kind: rng.below(6) },
        1 | 2 => next_mark(marks),
        _ => Item::Block([4, 1, 3].map(|in_four| {
            if rng.below(4) < in_four { random_items(rng, marks, depth + 1) } else { Vec::new() }
        })),
    };
    let mut found: Vec<Item> = (0..2).map(item).collect();
    found.push(next_mark(marks));
    found
}

fn next_mark(marks: &mut usize) -> Item {
    *marks += 1;
    Item::Mark(*marks)
}

fn tasks(items: &[Item]) -> Vec<Value> {
    let task = |item: &Item| match item {
        Item::Mark(number) => {
            json!({"lineinfile": {"path": "{{ inventory_hostname }}.log", "line": number.to_string(), "create": true}})
        }
        Item::Failure { host, kind } => {
            let mut task = match kind {
                0 => json!({"command": "false"}),
                1 => json!({"command": "true", "failed_when": "1 == 1"}),
                2 => json!({"assert": {"that": "1 == 2"}}),
                3 => json!({"fail": {}}),
                4 => json!({"file": {"path": "{{ undefined_variable }}", "state": "absent"}}),
                _ => json!({"command": "true {{ 1 // item }}", "loop": [0, 1]}),
            };
            task["when"] = json!(format!("inventory_hostname == '{host}'"));
            task
        }
        Item::Block([body, rescue, always]) => {
            json!({"block": tasks(body), "rescue": tasks(rescue), "always": tasks(always)})
        }
    };
    items.iter().map(task).collect()
}

/// The oracle: logs the marks that `host` reaches, and returns false if it fails.
fn interpret(items: &[Item], host: &str, log: &mut Vec<String>) -> bool {
    items.iter().all(|item| match item {
        Item::Mark(number) => {
            log.push(number.to_string());
            true
        }
        Item::Failure { host: failing, .. } => *failing != host,
        Item::Block([body, rescue, always]) => {
            let succeeded =
                interpret(body, host, log) || !rescue.is_empty() && interpret(rescue, host, log);
            interpret(always, host, log) && succeeded
        }
    })
}

#[test]
fn no_task_runs_after_a_failure_that_was_not_rescued() {
    for seed in 0..PLAYBOOKS {
        let (mut rng, mut marks) = (Rng(seed), 0);
        // Every outer block but the last is rescued, so that each host reaches all of them.
        let mut outer = |is_rescued: bool| {
            let body = random_items(&mut rng, &mut marks, 1);
            Item::Block([
                body,
                if is_rescued { vec![next_mark(&mut marks)] } else { Vec::new() },
                vec![next_mark(&mut marks)],
            ])
        };
        let mut play: Vec<Item> = (0..BLOCKS_PER_PLAYBOOK).map(|_| outer(true)).collect();
        play.extend([outer(false), Item::Mark(0)]);
        let site = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks(&play)}]);
        let expected = HOSTS.map(|host| {
            let mut log = Vec::new();
            (interpret(&play, host, &mut log), log)
        });

        let project = Project::new(&[("site.yaml", &serde_json::to_string_pretty(&site).unwrap())]);
        project.run(
            if expected.iter().all(|(succeeded, _)| *succeeded) { 0 } else { 3 },
            "apply --yes -c local -i a,b,",
        );
        for (host, (_, log)) in HOSTS.iter().zip(expected) {
            assert_eq!(project.lines(&format!("{host}.log")), log, "seed {seed}, host {host}");
        }
    }
}

//! A task that runs out of retries shows its last result.

use crate::support::project::Project;

/// Applies a task whose `until` is never true, and returns the output.
fn give_up(task: &str) -> String {
    let project =
        Project::with_tasks(&format!(" [{{{task}, until: false, retries: 1, delay: 0}}]"));
    project.write("key", "-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\n-----END PRIVATE KEY-----\n");
    project.run(3, "apply --yes -i localhost, -c local site.yaml")
}

#[test]
fn each_item_shows_its_return_values() {
    let output = give_up("ping: {data: 'answer-{{ item }}'}, loop: [a, b]");
    for expected in ["item a, last result:", "ping: answer-a", "ping: answer-b"] {
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
fn output_is_shown_once() {
    let output = give_up("command: echo starting");
    assert!(output.contains("rc: 0"), "{output}");
    assert_eq!(output.matches("stdout | starting").count(), 1, "{output}");
}

#[test]
fn secrets_stay_hidden() {
    for (task, shown, hidden) in [
        (
            "ping: {data: 'n{{ item }}'}, loop: [71, 72], no_log: '{{ item == 72 }}'",
            "ping: n71",
            "n72",
        ),
        ("ping: {data: n72}, no_log: true", "no_log", "n72"),
        ("set_fact: {reply: {state: waiting, token: n72}}", "waiting", "n72"),
        ("command: cat key", "rc: 0", "MC4CAQAw"),
        ("slurp: {src: site.yaml}", "encoding: base64", "content:"),
    ] {
        let output = give_up(task);
        assert!(output.contains(shown) && !output.contains(hidden), "{output}");
    }
}

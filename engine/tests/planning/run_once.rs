//! No host continues as if a `run_once` task had run, if the plan refuses it.

use super::calls::REFUSED;
use crate::support::project::Project;

const HOSTS: &str = "a\nb\nc\n[all:vars]\nansible_connection=local\n";

/// Returns a task that leaves the file `NAME-HOST`.
fn mark(name: &str) -> String {
    format!("{{copy: {{dest: '{name}-{{{{ inventory_hostname }}}}', content: new}}}}")
}

/// Saves a plan, and applies it after `edit`. Returns the output and the files that it has made.
fn apply(tasks: &str, code: i32, edit: impl FnOnce(&Project)) -> (String, Vec<String>) {
    let (first, last, later) = (mark("first"), mark("last"), mark("later"));
    let site = format!(
        "- {{hosts: 'a,b,c', gather_facts: false, tasks: [{first}, {tasks}, {last}]}}\n\
         - {{hosts: localhost, gather_facts: false, tasks: [{later}]}}"
    );
    let project = Project::new(&[("hosts", HOSTS), ("site.yaml", &site)]);
    project.run(0, "plan -i hosts --out plan.json");
    edit(&project);
    let output = project.run(code, "apply plan.json");
    let made = ["once", "rescue", "always", "outer", "last", "later"]
        .into_iter()
        .flat_map(|name| ["a", "b", "c", "localhost"].map(|host| format!("{name}-{host}")));
    (output, made.filter(|name| project.path(name).exists()).collect())
}

const ONCE: &str = "{command: 'touch once-{{ inventory_hostname }}', run_once: true}";

/// The task then falls to a host for which it was not planned.
fn make_first_host_stale(project: &Project) {
    project.write("first-a", "by hand");
}

#[test]
fn a_refusal_stops_the_other_hosts_and_later_plays() {
    let (_, made) = apply(ONCE, 0, |_| ());
    assert_eq!(made, ["once-a", "last-a", "last-b", "last-c", "later-localhost"]);

    let (output, made) = apply(ONCE, 5, make_first_host_stale);
    assert!(output.contains(REFUSED) && made.is_empty(), "{made:?}\n{output}");
}

#[test]
fn the_other_hosts_run_always_but_no_rescue() {
    let (rescue, always, outer) = (mark("rescue"), mark("always"), mark("outer"));
    let inner = format!("{{block: [{ONCE}], rescue: [{rescue}], always: [{always}]}}");
    let tasks = format!("{{block: [{inner}], rescue: [{outer}]}}");
    let (output, made) = apply(&tasks, 5, make_first_host_stale);
    assert_eq!(made, ["always-c"], "{output}");
}

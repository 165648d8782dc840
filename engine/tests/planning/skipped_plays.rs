//! No play runs as if an earlier one had made its changes, if all hosts of that play are stale.

use crate::support::project::Project;

const HOSTS: &str = "web\n[db]\ndb1\ndb2\n[all:vars]\nansible_connection=local\n";
const MESSAGE: &str = "no host is left for the play `migrate`";

/// Returns a play that leaves the file `NAME-HOST` on each host.
fn play(name: &str, hosts: &str) -> String {
    let task = format!("{{copy: {{dest: '{name}-{{{{ inventory_hostname }}}}', content: new}}}}");
    format!("- {{name: {name}, hosts: {hosts}, serial: 1, gather_facts: false, tasks: [{task}]}}\n")
}

/// Saves a plan, and writes the files `by_hand`.
fn saved_plan(plays: &[String], by_hand: &[&str]) -> Project {
    let project = Project::new(&[("hosts", HOSTS), ("site.yaml", &plays.concat())]);
    project.run(0, "plan -i hosts --out plan.json");
    by_hand.iter().for_each(|name| project.write(name, "by hand"));
    project
}

fn deployment() -> [String; 3] {
    [play("drain", "web"), play("migrate", "db"), play("deploy", "web")]
}

#[test]
fn nothing_is_changed_if_that_is_known_at_the_start() {
    let project = saved_plan(&deployment(), &["migrate-db1", "migrate-db2"]);
    let output = project.run(5, "apply plan.json");
    assert!(output.contains(MESSAGE), "{output}");
    assert!(!project.path("drain-web").exists() && !project.path("deploy-web").exists());

    // The refusal has not used up the plan.
    for name in ["migrate-db1", "migrate-db2"] {
        std::fs::remove_file(project.path(name)).unwrap();
    }
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("deploy-web"), ["new"]);
}

#[test]
fn the_run_ends_if_the_last_host_becomes_stale_later() {
    let mut plays = deployment();
    plays[0] =
        "- {hosts: web, gather_facts: false, tasks: [shell: echo by hand >migrate-db2]}\n".into();
    let project = saved_plan(&plays, &["migrate-db1"]);
    let output = project.run(5, "apply plan.json");
    assert!(output.contains(MESSAGE), "{output}");
    assert_eq!(project.lines("migrate-db2"), ["by hand"]);
    assert!(!project.path("deploy-web").exists());
}

#[test]
fn later_plays_run_if_one_host_is_left() {
    let project = saved_plan(&deployment(), &["migrate-db1"]);
    project.run(5, "apply plan.json");
    assert_eq!(project.lines("migrate-db2"), ["new"]);
    assert_eq!(project.lines("deploy-web"), ["new"]);
}

#[test]
fn a_skipped_play_without_changes_or_at_the_end_stops_nothing() {
    let facts = "- {hosts: db, gather_facts: false, tasks: [ping: {}]}\n".to_owned();
    let plays = [facts, play("deploy", "web"), play("migrate", "db")];
    let project = saved_plan(&plays, &["migrate-db1", "migrate-db2"]);
    let output = project.run(5, "apply plan.json");
    assert!(!output.contains(MESSAGE), "{output}");
    assert_eq!(project.lines("deploy-web"), ["new"]);
}

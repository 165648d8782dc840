//! Access that is no longer declared is revoked, or reported until somebody decides.

use crate::support::project::Project;
use crate::support::team::{HOSTS, PRUNE, Team};

const SETTLE: &str = "project settle --yes --resource=*\t*";

fn team_of(people: &[&str]) -> Team {
    let team = Team::new();
    team.commit("1", people);
    team.run(0, PRUNE);
    team
}

#[test]
fn a_failure_in_a_later_play_does_not_delay_it() {
    let team = team_of(&["ann", "bob"]);
    team.commit("broken", &["ann"]);
    team.run(3, PRUNE);
    assert_eq!(HOSTS.map(|host| team.people_on(host)), [["ann"]; 3]);
    assert!(team.path("hosts/web2/releases/1/file-1").exists());
}

#[test]
fn too_many_other_leftovers_do_not_delay_it() {
    let team = team_of(&["ann", "bob"]);
    for version in 2..=12 {
        team.run(0, &format!("apply --yes -e version={version}"));
    }
    team.commit("13", &["ann"]);
    assert!(team.run(3, PRUNE).contains("--prune-max 12"));
    assert_eq!(team.people_on("web1"), ["ann"]);
    assert!(team.path("hosts/web1/releases/1/file-1").exists());
}

#[test]
fn an_emptied_list_revokes_nothing() {
    let team = team_of(&["ann", "bob", "cy"]);
    team.commit("1", &[""; 0]);
    team.run(3, PRUNE);
    assert_eq!(team.people_on("db").len(), 3);
}

#[test]
fn a_key_from_another_tool_waits_for_a_decision() {
    for (verdict, remaining) in [("--drop", &["ann"][..]), ("--keep", &["bob", "ann"])] {
        let team = Team::new();
        team.add_key_by_hand("bob");
        team.commit("1", &["ann", "bob"]);
        team.run(0, PRUNE);
        team.commit("1", &["ann"]);
        for command in [PRUNE, "drift", PRUNE, "drift"] {
            let output = team.run(2, command);
            assert!(output.contains("bob@example.org") && output.contains(verdict), "{output}");
        }
        team.run(0, &format!("{SETTLE} {verdict}"));
        team.run(0, PRUNE);
        team.run(0, "drift");
        assert_eq!(team.people_on("db").len(), remaining.len(), "{verdict}");
    }
}

#[test]
fn drift_cannot_know_after_a_damaged_ledger() {
    let team = team_of(&["ann", "bob"]);
    team.write(".state/engine/ledger.json", "{");
    team.commit("1", &["ann"]);
    team.run(0, "apply --yes");
    assert!(team.run(2, "drift").contains("Drift: not known"));
    team.run(0, &format!("{SETTLE} --keep"));
    team.run(0, "drift");
}

#[test]
fn an_unattended_undo_reverts_everything_else() {
    let team = team_of(&["ann", "bob"]);
    let variables = r#"{"version":"broken","team":["ann"],"former":["bob"]}"#;
    team.run(3, &format!("apply --yes --undo-on-failure=all -e {variables}"));
    assert_eq!(HOSTS.map(|host| team.people_on(host)), [["ann"]; 3]);
    assert_eq!(team.lines("hosts/web1/version"), ["1"]);
}

#[test]
fn undo_stops_after_a_run_that_could_not_be_recorded() {
    let team = team_of(&["ann"]);
    let (state, saved) = (team.path(".state/engine"), team.path(".state/saved"));
    std::fs::rename(&state, &saved).unwrap();
    std::fs::write(&state, "").unwrap();
    team.run(0, "apply --yes -e version=2");
    std::fs::remove_file(&state).unwrap();
    std::fs::rename(&saved, &state).unwrap();
    assert!(team.run(1, "undo --yes").contains("could not be recorded"));
    assert!(team.run(2, "drift").contains("could not be recorded"));
    team.run(0, &format!("{SETTLE} --keep"));
    assert_eq!(team.people_on("web1"), ["ann"]);
}

#[test]
fn undo_skips_runs_that_only_repeat_commands() {
    let project = Project::with_tasks(
        "\n    - copy: {dest: setting, content: '{{ value }}'}\n    - command: echo {{ word }}",
    );
    let apply = |variables: &str| project.run(0, &format!("apply --yes site.yaml {variables}"));
    for value in ["old", "new", "new", "new"] {
        apply(&format!("-e value={value} -e word=same"));
    }
    project.run(2, "undo --yes site.yaml");
    assert_eq!(project.lines("setting"), ["old"]);
    // Another command may be a deployment of its own.
    apply("-e value=new -e word=same");
    apply("-e value=new -e word=other");
    project.run(2, "undo --yes site.yaml");
    assert_eq!(project.lines("setting"), ["new"]);
}

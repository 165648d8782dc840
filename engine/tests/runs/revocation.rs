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
fn settle_names_a_pattern_that_selects_nothing() {
    let team = Team::new();
    team.add_key_by_hand("bob");
    team.commit("1", &["ann", "bob"]);
    team.run(0, PRUNE);
    team.commit("1", &["ann"]);
    team.run(2, PRUNE);
    let output = team.run(0, &format!("{SETTLE} --resource=user\tbob --drop"));
    assert_eq!(output.matches("Nothing to settle").count(), 1, "{output}");
    assert!(output.contains("matches `user bob`"), "{output}");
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

#[test]
fn a_saved_plan_that_keeps_an_edited_key_is_incomplete() {
    let team = team_of(&["ann", "bob"]);
    let keys = team
        .lines("hosts/db/keys")
        .join("\n")
        .replace("ssh-ed25519 AAAAbob", "no-pty ssh-ed25519 AAAAbob");
    team.write("hosts/db/keys", keys + "\n");
    team.commit("1", &["ann"]);
    team.run(0, "plan --prune --out .state/plan.json");
    assert!(team.run(2, "apply --yes .state/plan.json").contains("db: the prune is incomplete"));
}

#[test]
fn an_outdated_checkout_grants_it_again_only_after_a_review() {
    for revocation in [PRUNE, r#"apply --yes -e {"former":["bob"]}"#] {
        let team = team_of(&["ann", "bob"]);
        team.commit("1", &["ann"]);
        team.run(0, revocation);
        team.git("checkout -q HEAD~1");
        team.run(0, r#"apply --yes -e {"team":["ann"]}"#);
        for command in [PRUNE, "apply --yes"] {
            assert!(team.run(3, command).contains("refused to grant access"));
            assert_eq!(HOSTS.map(|host| team.people_on(host)), [["ann"]; 3]);
        }
        assert!(team.run(0, "plan --out .state/plan.json").contains("access is granted again"));
        team.run(0, "apply --yes .state/plan.json");
        assert_eq!(team.people_on("db"), ["ann", "bob"]);
    }
}

#[test]
fn a_shallow_clone_grants_it_again_only_from_a_newer_commit() {
    let team = team_of(&["ann", "bob"]);
    // Commits have their dates in seconds.
    let commit_later = |people: &[&str]| {
        std::thread::sleep(std::time::Duration::from_millis(1100));
        team.commit("1", people);
    };
    let cut_history = || {
        team.git("checkout -q --detach");
        std::fs::copy(team.path(".git/HEAD"), team.path(".git/shallow")).unwrap();
    };
    commit_later(&["ann"]);
    team.run(0, PRUNE);
    team.git("checkout -q HEAD~1");
    cut_history();
    assert!(team.run(3, "apply --yes").contains("refused to grant access"));
    assert_eq!(team.people_on("db"), ["ann"]);

    commit_later(&["ann", "bob", "cy"]);
    cut_history();
    team.run(0, "apply --yes");
    assert_eq!(team.people_on("db"), ["ann", "bob", "cy"]);
}

#[test]
fn a_later_commit_may_grant_it_again() {
    let team = team_of(&["ann", "bob"]);
    for people in [&["ann"][..], &["ann", "bob"], &["ann"]] {
        team.commit("1", people);
        team.run(0, PRUNE);
        assert_eq!(team.people_on("db"), people);
    }
}

#[test]
fn a_revoked_key_that_returns_waits_for_a_decision() {
    let team = team_of(&["ann", "bob"]);
    team.commit("1", &["ann"]);
    team.run(0, PRUNE);
    for (verdict, remaining) in [("--drop", &["ann"][..]), ("--keep", &["ann", "bob"])] {
        team.add_key_by_hand("bob");
        for command in ["drift", PRUNE, "drift"] {
            assert!(team.run(2, command).contains("bob@example.org"));
        }
        team.run(0, &format!("{SETTLE} {verdict}"));
        team.run(0, PRUNE);
        team.run(0, "drift");
        assert_eq!(team.people_on("db"), remaining);
    }
}

#[test]
fn another_comment_does_not_keep_a_key() {
    let team = team_of(&["ann", "bob"]);
    let keys = team.lines("hosts/db/keys").join("\n").replace("bob@example.org", "laptop");
    team.write("hosts/db/keys", keys + "\n");
    team.commit("1", &["ann"]);
    team.run(0, PRUNE);
    assert_eq!(team.people_on("db"), ["ann"]);
}

//! Which runs an undo reverts.

use super::{APPLY, HOSTS, UNDO, apply_conf, conf_contents, conf_task, project, write_playbook};
use crate::support::launcher;

#[test]
fn failed_attempts_are_undone_back_to_the_last_success() {
    for (later_applies, expected) in
        [(&[][..], "good"), (&["fixed"], "good"), (&["worse", "next"], "worse")]
    {
        let project = project();
        apply_conf(&project, "good", &[]);
        for content in ["bad", "worse", "worse"] {
            write_playbook(&project, "", &[&conf_task(content), "{fail: }"]);
            project.run_with(3, APPLY, &[("ENGINE_UNDO_RUNS", "2")]);
        }
        later_applies.iter().for_each(|content| apply_conf(&project, content, &[]));
        let output = project.run(0, UNDO);
        assert_eq!(conf_contents(&project), [expected, expected], "{output}");
        assert_eq!(output.contains("Failed or interrupted"), expected == "good", "{output}");
        assert!(project.run(0, UNDO).contains("Nothing to undo"));
    }
}

#[test]
fn a_failure_before_the_first_change_leaves_nothing_to_undo() {
    let project = project();
    apply_conf(&project, "good", &[]);
    write_playbook(&project, "", &[&conf_task("{{ undefined_name }}")]);
    project.run(3, APPLY);
    assert!(project.run(0, UNDO).contains("Nothing to undo"));
    assert_eq!(conf_contents(&project), ["good", "good"]);
}

#[test]
fn a_host_that_always_fails_does_not_take_the_others_further_back() {
    let project = project();
    for content in ["one", "two"] {
        write_playbook(
            &project,
            "",
            &["{ping: }", "{fail: , when: inventory_hostname == 'b'}", &conf_task(content)],
        );
        project.run(3, APPLY);
    }
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["one", "by hand"]);
}

#[test]
fn a_canary_is_mentioned() {
    let project = project();
    write_playbook(&project, "", &[&conf_task("new")]);
    project.run(0, &format!("{APPLY} --limit a"));
    project.run(0, APPLY);
    assert!(project.run(0, UNDO).contains("a: the changes of the earlier run"));
    assert_eq!(conf_contents(&project), ["new", "by hand"]);
}

#[test]
fn undo_data_follows_a_renamed_host_and_project() {
    let project = project();
    apply_conf(&project, "new", &[("ENGINE_PROJECT", "shop")]);
    project.run(0, "project rename shop store -i hosts");
    project.write("hosts", HOSTS.replace("\nb\n", "\nb.example.org\n"));
    project.run(0, &format!("{UNDO} --project store"));
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
    let first = &super::run_ids(&project)[0];
    project.run(0, &format!("{UNDO} --project store --to {first}"));
    assert_eq!(conf_contents(&project), ["new", "new"]);
}

#[test]
fn a_later_run_of_an_imported_playbook_is_not_skipped() {
    let project = project();
    project.write("all.yaml", "- import_playbook: site.yaml");
    write_playbook(&project, "", &[&conf_task("one")]);
    project.run(0, &format!("{APPLY} all.yaml"));
    apply_conf(&project, "two", &[]);
    assert!(project.run(1, &format!("{UNDO} all.yaml")).contains("site.yaml"));
    project.run(0, UNDO);
    project.run(0, &format!("{UNDO} all.yaml"));
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn each_host_returns_to_its_own_last_success() {
    let project = project();
    for content in ["one", "two", "three"] {
        write_playbook(
            &project,
            "",
            &[&conf_task(content), "{fail: , when: inventory_hostname == 'b'}"],
        );
        project.run(3, APPLY);
    }
    project.run(0, "undo -i hosts --out undo.json");
    project.run(0, "apply undo.json");
    assert_eq!(conf_contents(&project), ["two", "by hand"]);
}

#[test]
fn a_success_with_tags_does_not_end_a_series_of_failures() {
    let project = project();
    write_playbook(&project, "", &[&conf_task("bad"), "{fail: }", "{ping: , tags: other}"]);
    project.run(3, APPLY);
    project.run(0, &format!("{APPLY} --tags other"));
    assert!(project.run(3, &format!("{APPLY} --undo-on-failure")).contains("Earlier failed runs"));
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn delegated_changes_are_undone_with_the_host_that_failed() {
    let project = project();
    let drain =
        "{copy: {dest: '{{ playbook_dir }}/b/conf', content: '{{ now() }}'}, delegate_to: b}";
    write_playbook(&project, "", &[&conf_task("new"), drain, "{fail: }"]);
    project.run(3, &format!("{APPLY} --limit a --undo-on-failure"));
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
    for _ in 0..2 {
        project.run(3, &format!("{APPLY} --limit a"));
    }
    assert!(project.run(2, &format!("{UNDO} --limit a")).contains("tasks delegated to b"));
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn an_apply_that_reaches_no_host_leaves_nothing_to_undo() {
    let project = project();
    apply_conf(&project, "good", &[]);
    project.run(0, "plan -i hosts --out plan.json");
    for (site, code, command) in [
        ("- {hosts: localhost, gather_facts: false, tasks: [fail: ]}", 3, APPLY),
        ("- [", 1, APPLY),
        ("[]", 5, "apply plan.json"),
    ] {
        project.write("site.yaml", site);
        project.run(code, command);
        assert!(project.run(0, UNDO).contains("failed before it changed"), "{site}");
        assert_eq!(conf_contents(&project), ["good", "good"]);
        apply_conf(&project, "good", &[]);
    }
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn an_undo_without_the_inventory_asks_for_it() {
    let project = project();
    let hint = "pass the inventory of the apply";
    assert!(!project.run(1, UNDO).contains(hint));
    apply_conf(&project, "good", &[]);
    std::fs::rename(project.path("hosts"), project.path("staging")).unwrap();
    let output = project.run(1, "undo --yes");
    assert!(output.contains(hint), "{output}");
}

#[test]
fn another_controller_must_name_the_run() {
    let project = project();
    let apply = |code, release: &str| {
        let output = project.run(code, &format!("{APPLY} -e release={release}"));
        output.lines().find_map(|line| line.strip_prefix("Run ")).unwrap().to_owned()
    };
    write_playbook(
        &project,
        "",
        &["{assert: {that: release != 'broken'}}", &conf_task("{{ release }}")],
    );
    let ids = [apply(0, "one"), apply(0, "two"), apply(3, "broken"), apply(0, "two")];
    assert_eq!(super::run_ids(&project)[..2], ids[..2]);
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
    assert!(project.run(1, UNDO).contains("--run ID"));

    let undo = |code, id: &str| project.run(code, &format!("{UNDO} --run {id}"));
    for unchanging in &ids[2..] {
        assert!(undo(0, unchanging).contains("has changed nothing"));
    }
    assert!(undo(1, &ids[0]).contains("--to"));
    assert!(undo(1, &ids[1].replacen("20", "21", 1)).contains("did you mean"));
    let other_suffix = format!("{}-00000000", ids[1].split('-').next().unwrap());
    for mistyped in
        ["latest", "20990101T000000Z-0000", &other_suffix, &ids[3].replacen("20", "21", 1)]
    {
        assert!(undo(1, mistyped).contains("is not the ID"), "{mistyped}");
    }
    assert_eq!(conf_contents(&project), ["two"; 2]);
    undo(0, &ids[1]);
    assert_eq!(conf_contents(&project), ["one"; 2]);
}

#[test]
fn the_id_of_another_projects_run_is_refused() {
    let project = project();
    apply_conf(&project, "one", &[]);
    write_playbook(&project, "", &["{copy: {dest: '{{ root }}/other', content: x}}"]);
    let output = project.run(0, &format!("{APPLY} --project other"));
    let id = output.lines().find_map(|line| line.strip_prefix("Run ")).unwrap();
    assert!(project.run(1, &format!("{UNDO} --run {id}")).contains("applied `other`"));
}

#[test]
fn ansible_playbook_is_recorded_on_a_host_with_a_ledger() {
    let project = project();
    let link = |content: &str| {
        write_playbook(&project, "", &[&conf_task(content)]);
        let command = launcher::engine_as(&project.path("ansible-playbook"));
        let mut command =
            launcher::isolate(command, project.path(""), project.path(""), project.path(".state"));
        launcher::run(command.args(["-i", "hosts", "site.yaml"]), 0);
    };
    link("unrecorded");
    assert!(!project.state_contains("site.yaml") && !project.state_contains("by hand"));
    apply_conf(&project, "good", &[]);
    link("bad");
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["good"; 2]);
}

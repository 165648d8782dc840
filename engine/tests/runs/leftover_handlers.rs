//! A handler that an apply left pending runs once, after the task that notified it.

use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml";
const LIST: &str = "handlers list -i hosts";
const STATE_FILE: &str = ".state/engine/handlers.json";

const FLUSH: &str = "{meta: flush_handlers}";
const WRITE: &str = "{name: Write, copy: {dest: ./conf, content: x}, notify: Reload, tags: conf}";
/// Fails until the file `repaired` exists.
const GATE: &str = "{command: test -e repaired}";
/// Logs how far the play has progressed.
const RELOAD: &str = "{name: Reload, shell: 'echo {{ stage }} >>log'}";
const EARLY: &str =
    "{ping: }, {set_fact: {stage: early}}, {meta: flush_handlers}, {set_fact: {stage: due}}";
const LATE: &str = "{meta: flush_handlers}, {set_fact: {stage: late}}";

fn play(tasks: &[&str], handlers: &str) -> String {
    format!(
        "- {{name: Web, hosts: all, gather_facts: false, tasks: [{}], handlers: [{handlers}]}}\n",
        tasks.join(", ")
    )
}

fn site(playbook: &str) -> Project {
    Project::new(&[("hosts", "web ansible_connection=local\n"), ("site.yaml", playbook)])
}

fn fail_and_repair(project: Project) -> Project {
    project.run(3, APPLY);
    project.write("repaired", "");
    project
}

fn failed_site() -> Project {
    fail_and_repair(site(&play(&[EARLY, WRITE, GATE, LATE], RELOAD)))
}

/// Applies a saved plan, so that the plan and the apply must agree.
#[track_caller]
fn assert_apply_logs(project: &Project, expected: &[&str]) {
    project.run(0, "plan -i hosts site.yaml --out plan.json");
    let output = project.run(0, "apply --yes plan.json");
    assert_eq!(project.lines("log"), expected, "{output}");
    assert_eq!(project.lines(STATE_FILE), [""; 0], "{output}");
}

#[test]
fn it_follows_its_task_after_edits() {
    let renamed = WRITE.replace("Write", "Renamed");
    for (task, expected) in [
        (WRITE.to_owned(), "due"),
        (WRITE.replace("content: x", "content: corrected"), "due"),
        (WRITE.replace("notify", "when: false, notify"), "due"),
        (renamed.replace("content: x", "content: corrected"), "due"),
        (renamed, "due"),
        ("{ping: }".to_owned(), "late"),
    ] {
        let project = failed_site();
        project.write("site.yaml", format!("\n\n{}", play(&[EARLY, &task, LATE], RELOAD)));
        assert_apply_logs(&project, &[expected]);
    }
}

#[test]
fn other_tasks_with_the_same_handler_do_not_move_it() {
    let other = "{ping: , notify: Reload}";
    let project = fail_and_repair(site(&play(&[other, EARLY, WRITE, GATE, LATE, other], RELOAD)));
    assert_apply_logs(&project, &["due"]);
}

#[test]
fn it_waits_for_its_item_of_an_included_role() {
    let include = "{include_role: {name: app}, loop: [a, b, c], loop_control: {loop_var: stage}}";
    let project = site(&play(&["{ping: }", FLUSH, include], ""));
    let write = "{copy: {dest: './{{ stage }}', content: x}, notify: Reload}, {set_fact: {last: '{{ stage }}'}}";
    let gate = "{command: test -e repaired, when: stage == 'b'}";
    project.write("roles/app/tasks/main.yaml", format!("[{write}, {gate}, {FLUSH}]"));
    project.write("roles/app/handlers/main.yaml", format!("[{}]", RELOAD.replace("stage", "last")));
    assert_apply_logs(&fail_and_repair(project), &["a", "b", "c"]);
}

#[test]
fn it_waits_for_its_play_among_those_of_the_same_name() {
    for handlers in ["{name: Other, ping: }", RELOAD] {
        let first = play(&["{ping: }, {set_fact: {stage: first}}"], handlers);
        let project = fail_and_repair(site(&(first + &play(&[EARLY, WRITE, GATE, LATE], RELOAD))));
        assert_apply_logs(&project, &["due"]);
    }
}

#[test]
fn it_waits_for_post_tasks() {
    let earlier = "pre_tasks: [{ping: , notify: Reload}], tasks: [{ping: }], post_tasks:";
    let playbook =
        play(&["{set_fact: {stage: due}}", WRITE, GATE], RELOAD).replace("tasks:", earlier);
    assert_apply_logs(&fail_and_repair(site(&playbook)), &["due"]);
}

#[test]
fn a_chained_handler_follows_the_task_that_began_the_chain() {
    let handlers = "{name: Reload, shell: echo first >>log, notify: Second}, \
                    {name: Second, shell: 'test -e repaired && echo {{ stage }} >>log'}";
    let project = fail_and_repair(site(&play(&[EARLY, WRITE, LATE], handlers)));
    assert_apply_logs(&project, &["first", "due"]);
}

#[test]
fn a_released_state_file_waits_for_the_last_notifying_task() {
    let other = "{ping: , notify: Reload}";
    let project = site(&play(&[other, EARLY, other, LATE], RELOAD));
    project.write(STATE_FILE, include_str!("../released/0.1.0-3f3b2a51/state/handlers.json"));
    assert_apply_logs(&project, &["due"]);
}

#[test]
fn it_stays_pending_if_its_task_is_not_selected() {
    let project =
        fail_and_repair(site(&play(&[EARLY, WRITE, GATE, "{name: Last, ping: }"], RELOAD)));
    for selection in ["--skip-tags conf", "--start-at-task Last"] {
        let output = project.run(0, &format!("{APPLY} {selection}"));
        assert!(output.contains("`Reload` stays pending"), "{output}");
    }
    project.run(0, &format!("{APPLY} --tags conf -e stage=selected"));
    assert_apply_logs(&project, &["selected"]);
}

#[test]
fn a_removed_handler_is_reported() {
    let project = failed_site();
    project.write("site.yaml", play(&[EARLY], "{name: Other, ping: }"));
    for _ in 0..2 {
        let output = project.run(2, APPLY);
        assert!(
            output.contains("no longer exists") && output.contains("handlers discard"),
            "{output}"
        );
    }
}

#[test]
fn a_forced_handler_does_not_run_again() {
    let playbook =
        play(&[EARLY, WRITE, GATE], RELOAD).replace("tasks:", "force_handlers: true, tasks:");
    assert_apply_logs(&fail_and_repair(site(&playbook)), &["due"]);
}

#[test]
fn a_handler_is_cleared_after_a_reconnection() {
    for reconnect in ["{meta: reset_connection}", "{wait_for_connection: }"] {
        assert_apply_logs(&site(&play(&[EARLY, WRITE, reconnect], RELOAD)), &["due"]);
        let handler = reconnect.replace('{', "{name: Reload, ");
        assert_apply_logs(&site(&play(&[WRITE], &handler)), &[]);
    }
}

#[test]
fn a_run_that_ends_with_a_reset_is_recorded() {
    let project = site(&play(&["{command: 'true'}, {meta: reset_connection}"], ""));
    project.run(0, APPLY);
    project.run(1, &format!("{APPLY} --resume"));

    let project = site(&play(&[WRITE, "{meta: reset_connection}, {fail: }"], RELOAD));
    project.run(3, APPLY);
    project.write("conf", "edited");
    let output = project.run(2, "drift -i hosts");
    assert!(output.contains("1 resource"), "{output}");
}

#[test]
fn pending_handlers_can_be_listed_and_discarded() {
    let task = "{name: Write, command: 'true', notify: [Reload, Restart]}";
    let project = site(&play(&[task, GATE], "{name: Reload, ping: }, {name: Restart, ping: }"));
    project.write(".engine-project", "shop");
    project.write("hosts", "web ansible_connection=local\ndb ansible_connection=local\n");
    project.run(3, APPLY);
    project.run(1, "handlers discard -i hosts");
    project.run(1, "handlers discard -i hosts --handler Relaod");
    insta::assert_snapshot!(project.run(0, "handlers discard -i hosts web --handler Reload"), @"web: `Reload` is discarded (notified by `Write` in the play `Web` of shop/site.yaml)");
    let json: Vec<serde_json::Value> =
        serde_json::from_str(&project.run(0, &format!("{LIST} --format json"))).unwrap();
    assert_eq!(json.len(), 3, "{json:?}");
    project.run(0, "handlers discard -i hosts db --all");
    insta::assert_snapshot!(project.run(0, LIST), @"web: `Restart` is pending (notified by `Write` in the play `Web` of shop/site.yaml)");
    project.run(0, "handlers discard -i hosts --all");
    insta::assert_snapshot!(project.run(0, LIST), @"No handlers are pending.");
}

/// A play that writes `NAME.conf`, fails until `NAME.ready` exists, and logs its restart.
fn service(name: &str) -> String {
    let write = format!("{{copy: {{dest: './{name}.conf', content: x}}, notify: Restart}}");
    let gate = format!("{{command: 'test -e {name}.ready'}}");
    play(&[&write, &gate], &format!("{{name: Restart, shell: 'echo {name} >>log'}}"))
}

#[test]
fn it_runs_only_for_its_owner() {
    for (shop, db) in [
        ("-i hosts shop.yaml", "-i hosts db.yaml"),
        (
            "-i hosts any.yaml -e app=shop --project shop",
            "-i hosts any.yaml -e app=db --project db",
        ),
        ("-i hosts any.yaml -e app=shop", "-i staging any.yaml -e app=db"),
    ] {
        let project = site("");
        project.write("staging", "web ansible_connection=local\n");
        for (file, name) in [("shop.yaml", "shop"), ("db.yaml", "db"), ("any.yaml", "{{ app }}")] {
            project.write(file, service(name));
        }
        project.write("db.ready", "");
        project.run(3, &format!("apply --yes {shop}"));
        // The first apply runs a handler of the same name, and the second has nothing to do.
        project.run(0, &format!("apply --yes {db}"));
        project.run(0, &format!("apply --yes {db}"));
        assert_eq!(project.lines("log"), ["db"], "{shop}");
        project.write("shop.ready", "");
        project.run(0, &format!("apply --yes {shop}"));
        assert_eq!(project.lines("log"), ["db", "shop"], "{shop}");
        assert_eq!(project.lines(STATE_FILE), [""; 0], "{shop}");
    }
}

#[test]
fn a_handler_without_a_stored_owner_belongs_to_its_run() {
    let project = site(&service("shop"));
    project.write("db.yaml", service("db"));
    project.write("db.ready", "");
    project.run(3, APPLY);
    let mut stored: serde_json::Value =
        serde_json::from_str(&project.lines(STATE_FILE).concat()).unwrap();
    stored[0].as_object_mut().unwrap().retain(|field, _| field != "owner" && field != "notifier");
    project.write(STATE_FILE, stored.to_string());
    project.run(0, "apply --yes -i hosts db.yaml");
    project.write("shop.ready", "");
    assert_apply_logs(&project, &["db", "shop"]);
}

#[test]
fn a_project_that_imports_its_playbook_runs_it() {
    let project = site("- import_playbook: shop.yaml\n");
    project.write("shop.yaml", service("shop"));
    project.run(3, "apply --yes -i hosts shop.yaml");
    project.write("shop.ready", "");
    assert_apply_logs(&project, &["shop"]);
}

#[test]
fn it_follows_a_renamed_project() {
    let project = site(&service("shop"));
    project.run(3, &format!("{APPLY} --project old"));
    project.run(0, "project rename -i hosts old new");
    project.run(1, "handlers discard -i hosts --handler Restart --project old");
    project.write("shop.ready", "");
    project.run(0, &format!("{APPLY} --project new"));
    assert_eq!(project.lines("log"), ["shop"]);
}

#[test]
fn an_included_handler_stays_pending_until_its_last_task_has_succeeded() {
    let project = site(&play(&[WRITE], "{name: Reload, include_tasks: reload.yaml}"));
    project.write("reload.yaml", format!("[{GATE}, {{shell: echo reloaded >>log}}]"));
    let project = fail_and_repair(project);
    assert_apply_logs(&project, &["reloaded"]);
    assert_apply_logs(&project, &["reloaded"]);
}

#[test]
fn a_notification_that_cannot_be_stored_fails_only_if_its_handler_does_not_run() {
    for (code, ending) in [(0, "{ping: }"), (3, "{meta: end_play}"), (3, GATE)] {
        let project = site(&play(&[EARLY, WRITE, ending], RELOAD));
        // The temporary file of `handlers.json` cannot be created.
        project.write(".state/engine/handlers.new/file", "");
        let output = project.run(code, APPLY);
        assert_eq!(output.contains("`Reload` has not run"), code != 0, "{output}");
        assert_eq!(project.lines("conf"), ["x"]);
    }
}

#[test]
fn a_damaged_record_is_work_left_until_it_is_settled() {
    let project = failed_site();
    project.write(STATE_FILE, "{");
    project.run(3, "drift -i hosts");
    project.run(2, APPLY);
    assert!(project.run(2, "drift -i hosts").contains("pending handlers"));
    project.run(0, "project settle -i hosts --keep --yes --resource=record\t*");
    project.run(0, APPLY);
    project.run(0, "drift -i hosts");
}

#[test]
fn a_renamed_handler_or_play_is_work_left_until_it_is_discarded() {
    for old in ["Reload", "Web"] {
        let project = failed_site();
        project.write("site.yaml", play(&[EARLY, WRITE, LATE], RELOAD).replace(old, "Renamed"));
        for _ in 0..2 {
            assert!(project.run(2, APPLY).contains("stays pending"));
        }
        project.run(2, "drift -i hosts");
        project.run(0, "handlers discard -i hosts --all");
        project.run(0, APPLY);
    }
}

#[test]
fn deleting_the_last_handler_of_a_play_leaves_work() {
    let project = failed_site();
    project.write("site.yaml", play(&[EARLY], ""));
    assert!(project.run(2, APPLY).contains("`Reload` stays pending: it no longer exists"));
}

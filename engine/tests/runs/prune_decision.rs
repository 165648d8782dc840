//! A prune is decided once, before the first change.

use crate::support::project::Project;
use crate::support::team::{PRUNE, Team};

fn with_files(count: usize, setting: &str) -> String {
    format!(
        "- hosts: localhost\n  gather_facts: false\n  tasks:
    - copy: {{dest: setting, content: {setting}}}
    - copy: {{dest: 'file-{{{{ item }}}}', content: x}}\n      loop: {:?}
    - meta: flush_handlers
    - file: {{path: 'directory-{{{{ item }}}}', state: directory}}\n      loop: {0:?}",
        Vec::from_iter(0..count)
    )
}

#[test]
fn a_refusal_changes_nothing_and_its_hint_works() {
    let project = Project::new(&[("site.yaml", &with_files(7, "old"))]);
    project.run(0, "apply --yes site.yaml");
    project.write("site.yaml", with_files(1, "new"));
    let refusal = project.run(3, "apply --yes site.yaml --prune");
    assert!(refusal.contains("--prune-max 12"), "{refusal}");
    assert!(project.lines("setting") == ["old"] && project.path("file-6").exists());
    project.run(0, "apply --yes site.yaml --prune --prune-max 12");
    assert!(!project.path("file-6").exists() && !project.path("directory-6").exists());
}

#[test]
fn a_task_that_is_known_only_after_apply_hides_no_other_removal() {
    let tasks = "
    - {command: echo a, register: name}
    - {name: Write the result, copy: {dest: 'result-{{ name.stdout }}', content: x}}";
    let project = Project::with_tasks(&format!(
        "{tasks}\n    - {{name: Old, file: {{path: old, state: directory}}}}"
    ));
    project.run(0, "apply --yes site.yaml");
    project
        .write("site.yaml", format!("- hosts: localhost\n  gather_facts: false\n  tasks:{tasks}"));
    project.run(0, "plan site.yaml --prune --out plan.json");
    project.run(0, "apply --yes plan.json");
    assert!(project.path("result-a").exists() && !project.path("old").exists());
}

#[test]
fn a_directory_that_stays_for_foreign_files_is_no_work_left() {
    let team = Team::new();
    team.commit("1", &["ann"]);
    team.run(0, PRUNE);
    team.write("hosts/web1/releases/1/cache", "");
    team.commit("2", &["ann"]);
    assert!(team.run(0, &format!("{PRUNE} -v")).contains("it contains cache"));
    assert!(!team.path("hosts/web1/releases/1/file-1").exists());
    assert!(!team.path("hosts/web2/releases/1").exists());
    for command in [PRUNE, "plan"] {
        let output = team.run(0, command);
        assert!(!output.contains("releases/1"), "{output}");
    }
}

#[test]
fn a_selection_keeps_old_releases_while_a_key_goes() {
    for selection in ["--prune-only=SSH\t*", "--prune-except=*\t*/releases/*"] {
        let team = Team::new();
        team.commit("1", &["ann", "bob"]);
        team.run(0, PRUNE);
        team.commit("2", &["ann"]);
        team.run(0, &format!("plan --prune {selection} --out .state/plan.json"));
        team.run(0, "apply --yes .state/plan.json");
        assert_eq!(team.people_on("web1"), ["ann"]);
        assert!(team.path("hosts/web1/releases/1/file-1").exists(), "{selection}");
        team.run(0, "drift");
    }
}

#[test]
fn a_squashed_commit_is_recognised_without_its_original() {
    let team = Team::new();
    team.commit("1", &["ann", "bob"]);
    team.git("checkout -q -b topic");
    team.commit("2", &["ann", "bob"]);
    team.commit("3", &["ann", "bob"]);
    team.run(0, PRUNE);
    team.git("checkout -q main");
    team.write("README", "moves main on");
    team.commit("1", &["ann", "bob"]);
    team.squash_topic();
    team.commit("3", &["ann"]);
    let output = team.run(0, PRUNE);
    assert!(!output.contains("lacks") && team.people_on("db") == ["ann"], "{output}");
}

#[test]
fn an_outdated_checkout_is_pointed_out_first() {
    let team = Team::new();
    team.commit("1", &["ann"]);
    team.commit("2", &["ann", "bob"]);
    team.run(0, PRUNE);
    team.git("checkout -q HEAD~1");
    assert!(team.run(3, PRUNE).contains("lacks the last applied commit"));
    assert_eq!(team.lines("hosts/web1/version"), ["2"]);
    let output = team.run(0, "apply --yes");
    assert!(output.find("lacks commit").unwrap() < output.find("Select it").unwrap(), "{output}");
}

#[test]
fn access_whose_condition_turns_false_waits_for_a_decision() {
    for (existed, choice, people) in
        [(false, "drop", &["ann"][..]), (true, "drop", &["ann"]), (true, "keep", &["ann", "bob"])]
    {
        let team = Team::new();
        let condition = "former }}\"\n      when: item != away | default('')";
        let site = team.lines("site.yaml").join("\n").replace("former }}\"", condition);
        team.write("site.yaml", site);
        team.commit("1", &["ann", "bob"]);
        if existed {
            team.add_key_by_hand("bob");
        }
        team.run(0, PRUNE);
        let prune = format!("{PRUNE} -e away=bob");
        assert!(team.run(2, &prune).contains("may still declare SSH key"));
        assert!(team.run(2, "drift").contains("bob"));
        team.run(0, &format!("project settle --yes --resource SSH\t*bob* --{choice}"));
        team.run(0, &prune);
        assert_eq!(team.people_on("db"), people);
        team.run(0, "drift");
    }
}

#[test]
fn a_prune_that_keeps_an_edited_key_is_incomplete() {
    let team = Team::new();
    team.commit("1", &["ann", "bob"]);
    team.run(0, PRUNE);
    let keys = team
        .lines("hosts/db/keys")
        .join("\n")
        .replace("ssh-ed25519 AAAAbob", "no-pty ssh-ed25519 AAAAbob");
    team.write("hosts/db/keys", keys + "\n");
    team.commit("1", &["ann"]);
    assert!(team.run(2, PRUNE).contains("db: the prune is incomplete"));
    team.run(2, "drift");
    team.run(0, "project settle --yes --resource SSH\t*bob* --keep");
    team.run(0, PRUNE);
    team.run(0, "drift");
}

#[test]
fn a_host_that_leaves_a_group_runs_the_handlers_of_its_removals() {
    let inventory = |web: &str| {
        format!("a\nb\n[web]\n{web}\n[web:vars]\nport=80\n[all:vars]\nansible_connection=local\n")
    };
    // The second check needs a variable of the group.
    for (check, code, reloads) in [("ok", 0, 2), ("{{ port }}", 2, 1)] {
        let site = "
- {hosts: all, gather_facts: false, tasks: [ping: ]}
- hosts: web
  gather_facts: false
  tasks:
    - {copy: {dest: '{{ inventory_hostname }}.conf', content: x}, notify: [check, reload]}
  handlers:
    - {name: check, command: 'echo CHECK'}
    - {name: reload, shell: 'echo reloaded >>{{ inventory_hostname }}.log'}"
            .replace("CHECK", check);
        let project = Project::new(&[("site.yaml", &site), ("hosts", &inventory("a\nb"))]);
        project.run(0, "apply --yes -i hosts site.yaml");
        project.write("hosts", inventory("a"));
        project.run(0, "plan --prune -i hosts site.yaml --out plan.json");
        project.run(code, "apply --yes plan.json");
        assert!(!project.path("b.conf").exists());
        assert_eq!((project.lines("a.log").len(), project.lines("b.log").len()), (1, reloads));
        let output = project.run(code, "apply --yes --prune -i hosts site.yaml");
        if code != 0 {
            assert!(output.contains("`reload` stays pending"), "{output}");
            for name in ["check", "reload"] {
                project.try_run(&format!("handlers discard -i hosts b --handler {name}"), &[]);
            }
        }
        project.run(0, "apply --yes --prune -i hosts site.yaml");
        project.run(0, "drift -i hosts");
    }
}

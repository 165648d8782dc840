//! Who owns a resource when a team has several playbooks, inventories and checkouts.

use crate::support::project::Project;
use std::process::Command;

const HOSTS: &str = "a\n[all:vars]\nansible_connection=local\n";
const ADMINS: &str = "
- hosts: all
  gather_facts: false
  tasks:
    - {command: 'test ! -e broken', changed_when: false}
    - name: Admins
      lineinfile: {path: '{{ playbook_dir }}/admins', line: '{{ item }}'}
      loop: \"{{ team.split(',') }}\"
    - {debug: {}, tags: other}
";

fn project() -> Project {
    let import = "- import_playbook: admins.yaml";
    Project::new(&[
        ("hosts", HOSTS),
        ("admins", ""),
        ("admins.yaml", ADMINS),
        ("site.yaml", import),
        ("db.yaml", import),
    ])
}

fn git(project: &Project, arguments: &str) {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=Ann", "-c", "user.email=ann@example.org"])
        .args(arguments.split(' '));
    assert!(git.current_dir(project.path("")).output().unwrap().status.success());
}

#[test]
fn a_task_has_one_record_however_it_is_reached() {
    for (first, second) in
        [("site.yaml", "admins.yaml"), ("admins.yaml", "site.yaml"), ("db.yaml", "site.yaml")]
    {
        let project = project();
        project.run(0, &format!("apply -y -i hosts {first} -e team=ann,eve"));
        project.run(0, &format!("apply -y -i hosts {second} -e team=ann --prune"));
        assert_eq!(project.lines("admins"), ["ann"], "{first}, {second}");
        assert!(project.run(0, "drift -i hosts").contains("Drift: none"));
    }
}

#[test]
fn a_shared_playbook_is_destroyed_with_its_last_importer() {
    let project = project();
    for playbook in ["db.yaml", "site.yaml", "admins.yaml"] {
        project.run(0, &format!("apply -y -i hosts {playbook} -e team=ann"));
    }
    assert!(project.run(0, "destroy -y -i hosts site.yaml").contains("db.yaml declares"));
    assert_eq!(project.lines("admins"), ["ann"]);
    project.run(0, "destroy -y -i hosts db.yaml");
    assert!(project.lines("admins").is_empty());
    assert!(project.run(0, "history -i hosts").contains("destroy"));
}

#[test]
fn imports_with_variables_are_separate_owners() {
    let project = project();
    for name in ["site", "db"] {
        project.write(
            &format!("{name}.yaml"),
            format!("- {{import_playbook: admins.yaml, vars: {{team: {name}}}}}"),
        );
        project.run(0, &format!("apply -y -i hosts {name}.yaml --prune"));
    }
    assert_eq!(project.lines("admins"), ["site", "db"]);
}

#[test]
fn inventories_on_one_machine_are_separate_owners() {
    let project = project();
    project.write("test", HOSTS);
    project.run(0, "apply -y -i test -e team=ann,tester");
    project.run(0, "apply -y -i hosts -e team=ann,bob --prune");
    project.write("admins", "ann\ntester\n");
    project.run(0, "drift -i test");
    project.run(2, "drift -i hosts");
    assert!(project.run(0, "destroy -y -i test").contains("the inventory hosts declares it too"));
    assert_eq!(project.lines("admins"), ["ann"]);
    project.run(0, "destroy -y -i hosts");
    assert!(project.lines("admins").is_empty());
}

#[test]
fn a_moved_inventory_keeps_its_resources() {
    let project = project();
    project.run(0, "apply -y -i hosts -e team=ann,eve");
    std::fs::rename(project.path("hosts"), project.path("live")).unwrap();
    project.run(0, "apply -y -i live -e team=ann,eve --limit a");
    project.run(0, "apply -y -i ./live -e team=ann --prune");
    assert_eq!(project.lines("admins"), ["ann"]);
}

#[test]
fn an_inventory_that_only_a_teammate_has_is_not_taken_over() {
    let project = project();
    project.write("live", HOSTS);
    project.run_with(0, "apply -y -i live -e team=ann", &[("USER", "ann"), ("LOGNAME", "ann")]);
    std::fs::remove_file(project.path("live")).unwrap();
    assert!(project.run(0, "apply -y -i hosts -e team=bob --prune").contains("left alone"));
    assert_eq!(project.lines("admins"), ["ann", "bob"]);
    project.run(0, "apply -y -i hosts -e team=bob --prune -e engine_inventory_aliases=live");
    assert_eq!(project.lines("admins"), ["bob"]);
}

#[test]
fn the_last_owner_removes_what_another_project_created() {
    let project = project();
    for command in ["apply -e team=ann", "destroy"] {
        for name in ["one", "two"] {
            project.run(0, &format!("{command} -y -i hosts --project {name}"));
        }
    }
    assert!(project.lines("admins").is_empty());
}

#[test]
fn an_undo_restores_ownership_even_after_a_rename() {
    let project = project();
    project.run(0, "apply -y -i hosts --project old -e team=ann,eve");
    project.run(0, "apply -y -i hosts --project old -e team=ann,bob --prune");
    project.run(0, "project rename -i hosts old new");
    project.run(0, "undo -y -i hosts --project new");
    assert!(project.run(2, "drift -i hosts").contains("no longer declared, but still exists"));
    project.write("admins", "ann\neve\nbob\n");
    project.run(2, "apply -y -i hosts --project new -e team=ann --prune");
    assert_eq!(project.lines("admins"), ["ann", "bob"], "bob was added again by hand");
}

#[test]
fn a_file_that_an_undo_restored_is_pruned_under_a_new_host_name() {
    let project = project();
    let task = "copy: {dest: '{{ playbook_dir }}/{{ file }}', content: '{{ v }}'}";
    project.write("site.yaml", format!("- {{hosts: all, gather_facts: false, tasks: [{task}]}}"));
    project.run(0, "apply -y -i hosts -e file=old -e v=1");
    project.run(0, "apply -y -i hosts -e file=old -e v=2");
    project.run(0, "undo -y -i hosts");
    project.write("hosts", "b ansible_connection=local engine_host_aliases=a");
    project.run(0, "apply -y -i hosts -e file=new -e v=2 --prune");
    assert!(!project.path("old").exists());
}

#[test]
fn only_adopted_resources_are_pruned() {
    let project = project();
    project.write("admins", "root\nbob\neve\n");
    project.run(0, "apply -y -i hosts -e team=ann,bob,eve");
    project.run(1, "project adopt -i hosts --resource *\t*");
    let output = project.run(0, "project adopt -y -i hosts --resource line\t?eve*");
    let directory = project.path("").display().to_string();
    insta::assert_snapshot!(output.replace(&directory, ""));
    project.run(2, "apply -y -i hosts -e team=ann --prune");
    assert_eq!(project.lines("admins"), ["root", "bob", "ann"]);
}

#[test]
fn a_failed_apply_is_drift_until_all_of_the_hosts_tasks_have_run() {
    let project = project();
    project.run(0, "apply -y -i hosts -e team=ann");
    project.write("broken", "");
    project.run(3, "apply -y -i hosts -e team=ann --skip-tags other");
    project.run(0, "apply -y -i hosts --tags other");
    assert!(project.run(2, "drift -i hosts --format json").contains("unfinished_run"));
    std::fs::remove_file(project.path("broken")).unwrap();
    project.run(0, "apply -y -i hosts -e team=ann --limit a");
    assert!(project.run(0, "drift -i hosts -e team=ann").contains("Drift: none"));
}

#[test]
fn a_refused_removal_is_reported_again() {
    let project = project();
    project.run(0, "apply -y -i hosts -e team=ann,eve");
    project.run(3, "apply -y -i hosts -e team=ann --prune --prune-max 0");
    assert_eq!(project.lines("admins"), ["ann", "eve"]);
    let output = project.run(0, "apply -y -i hosts -e team=ann");
    assert!(output.contains("no longer declared") && output.contains("eve"), "{output}");
}

#[test]
fn older_commits_are_pointed_out() {
    let project = project();
    project.write("hosts", format!("b\n{HOSTS}"));
    git(&project, "init");
    for limit in ["all", "a"] {
        git(&project, "commit --allow-empty -m next");
        assert!(
            !project.run(0, &format!("apply -y -i hosts -e team=ann -l {limit}")).contains("older")
        );
    }
    let drift = project.run(0, "drift -i hosts");
    assert!(
        drift.contains("  b: ") && drift.contains("older commit") && !drift.contains("none"),
        "{drift}"
    );
    git(&project, "checkout HEAD~");

    for command in ["plan", "apply -y"] {
        assert!(
            project
                .run(0, &format!("{command} -i hosts -e team=ann"))
                .contains("this checkout is older")
        );
    }
}

#[test]
fn a_delegated_task_is_recorded_by_its_delegate() {
    let project = project();
    project.write("hosts", format!("proxy\n{HOSTS}"));
    let task = "{copy: {dest: '{{ playbook_dir }}/pool', content: '{{ v }}'}, delegate_to: proxy}";
    project.write("site.yaml", format!("- {{hosts: a, gather_facts: false, tasks: [{task}]}}"));
    project.run(0, "apply -y -i hosts -e v=old");
    project.run(0, "apply -y -i hosts -e v=new --prune");
    assert!(project.run(0, "drift -i hosts proxy").contains("Drift: none"));
    project.run(0, "undo -y -i hosts");
    assert_eq!(project.lines("pool"), ["old"]);
    project.run(2, "drift -i hosts proxy");
}

#[test]
fn destroy_by_name_honours_the_protection_beside_the_playbook() {
    let project = project();
    git(&project, "init");
    project.write(".engine-project", "shop");
    project.write("plays/group_vars/all.yaml", "engine_protect: ['file /*']");
    let task = "{copy: {dest: '{{ playbook_dir }}/data', content: x}, environment: {API_TOKEN: swordfish}}";
    project
        .write("plays/app.yaml", format!("- {{hosts: a, gather_facts: false, tasks: [{task}]}}"));
    project.run(0, "apply -y -i hosts plays/app.yaml");
    assert!(!project.lines(".state/engine/ledger.json")[0].contains("swordfish"));
    assert!(
        project
            .run(0, "destroy -y -i hosts --project shop/plays/app.yaml")
            .contains("engine_protect")
    );
    assert!(project.path("plays/data").exists());
}

#[test]
fn an_older_checkout_prunes_only_from_a_plan() {
    let project = project();
    for command in ["init", "commit --allow-empty -m one", "commit --allow-empty -m two"] {
        git(&project, command);
    }
    project.run(0, "apply -y -i hosts -e team=ann,new");
    git(&project, "checkout HEAD~");
    for _ in 0..2 {
        project.run(3, "apply -y -i hosts -e team=ann --prune");
    }
    assert_eq!(project.lines("admins"), ["ann", "new"]);
    project.run(0, "plan -i hosts -e team=ann --prune --out plan.json");
    project.run(0, "apply -y plan.json -e team=ann");
    assert_eq!(project.lines("admins"), ["ann"]);
}

#[test]
fn a_renamed_playbook_is_no_longer_an_owner() {
    for (order, entry) in [
        (["site", "admins"], "site"),
        (["admins", "site"], "site"),
        (["admins", "admins"], "staff"),
    ] {
        let project = project();
        ["init", "add .", "commit -m one"].iter().for_each(|command| git(&project, command));
        for name in order {
            project.run(0, &format!("apply -y -i hosts {name}.yaml -e team=ann,bob,eve"));
        }
        git(&project, "mv admins.yaml staff.yaml");
        project.write("site.yaml", "- import_playbook: staff.yaml");
        project.run(0, &format!("apply -y -i hosts {entry}.yaml -e team=ann,bob"));
        // The line of eve may have moved to a third playbook.
        project.run(2, &format!("apply -y -i hosts {entry}.yaml -e team=ann --prune"));
        assert_eq!(project.lines("admins"), ["ann", "eve"], "{order:?}");
        assert!(project.run(2, "drift -i hosts --format json").contains("undecided"));
    }
}

#[test]
fn values_from_the_environment_are_not_stored() {
    let project = Project::with_tasks("
    - copy: {dest: ./login, content: \"{{ lookup('env', 'DB_PASSWORD') }}\"}
    - lineinfile: {path: ./settings, create: true, line: \"url={{ lookup('env', 'DSN') }}\"}
    - {file: {path: ./cache, state: directory}, environment: {URL: \"{{ lookup('env', 'DSN') }}\"}}");
    for password in ["walnut-one", "walnut-two"] {
        project.run_with(
            0,
            "apply -y -i localhost, -c local",
            &[("DB_PASSWORD", password), ("DSN", "walnut@db")],
        );
    }
    let found =
        Command::new("grep").args(["-r", "walnut"]).arg(project.path(".state")).output().unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
    project.run(0, "drift -i localhost, -c local");
    project.write("login", "edited");
    project.run(2, "drift -i localhost, -c local");
    project.run(2, "destroy -y -i localhost, -c local");
    assert!(!project.path("settings").exists());
}

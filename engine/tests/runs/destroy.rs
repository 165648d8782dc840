//! `engine destroy` removes what a project created, and nothing else.

use super::local::LocalProject;

const SITE: &str = "\
- hosts: all
  gather_facts: false
  vars: {root: '{{ playbook_dir }}/root/{{ inventory_hostname }}'}
  roles: [base, web]
  handlers:
    - {name: Reload, command: touch reloaded}
";
const BASE: &str = "\
- file: {path: '{{ root }}/shared', state: directory}
- {name: Configure, copy: {dest: '{{ root }}/base.conf', content: base}}
- copy: {dest: '{{ root }}/both', content: both}
";
const WEB: &str = "\
- {name: Configure, copy: {dest: '{{ root }}/shared/web.conf', content: web}, notify: Reload}
- copy: {dest: '{{ root }}/both', content: both}
- lineinfile: {path: '{{ root }}/hosts', line: ours}
- {copy: {dest: '{{ root }}/optional', content: optional}, tags: [never, optional]}
";

/// Returns a project that has been applied to the hosts `a` and `b`.
fn applied_project() -> LocalProject {
    let site = LocalProject::new("a\nb", &[("site.yaml", SITE)]);
    for directory in ["roles/base/tasks", "roles/web/tasks", "root/a", "root/b"] {
        std::fs::create_dir_all(site.path(directory)).unwrap();
    }
    site.write("roles/base/tasks/main.yaml", BASE);
    site.write("roles/web/tasks/main.yaml", WEB);
    site.write("root/a/hosts", "theirs\n");
    site.write("root/b/hosts", "theirs\n");
    site.engine(0, &["apply", "--yes", "--tags", "all,optional"]);
    std::fs::remove_file(site.path("reloaded")).unwrap();
    site
}

fn file_names(site: &LocalProject, host: &str) -> String {
    let entries = std::fs::read_dir(site.path("root").join(host)).unwrap();
    let mut names: Vec<String> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names.join(" ")
}

const ALL_FILES: &str = "base.conf both hosts optional shared";

#[test]
fn nothing_is_removed_without_confirmation() {
    let site = applied_project();
    for (code, arguments) in
        [(1, &["destroy"][..]), (0, &["destroy", "--check"]), (0, &["destroy", "-y", "--dry-run"])]
    {
        let output = site.engine(code, arguments);
        assert!(output.contains("base.conf") && output.contains("to remove"), "{output}");
        assert_eq!(output.contains("add `--yes`"), code == 1, "{output}");
        assert_eq!(file_names(&site, "a"), ALL_FILES);
    }
    assert!(site.engine(0, &["drift"]).contains("Drift: none"));
}

#[test]
fn created_resources_are_removed_in_reverse_order() {
    let site = applied_project();
    let output = site.engine(0, &["destroy", "--yes"]);
    let position = |name: &str| output.find(name).unwrap_or_else(|| panic!("{name}: {output}"));
    assert!(position("/optional") < position("/web.conf"), "{output}");
    assert!(position("/web.conf") < position("/base.conf"), "{output}");
    assert_eq!([file_names(&site, "a"), file_names(&site, "b")], ["hosts", "hosts"]);
    assert_eq!(site.read("root/a/hosts"), "theirs\n");
    assert!(output.contains("the handler `Reload` does not run"), "{output}");
    assert!(!site.path("reloaded").exists());
    assert!(site.engine(0, &["destroy", "--yes"]).contains("Nothing to destroy."));
    site.engine(0, &["drift"]);
}

#[test]
fn what_stays_is_listed_before_and_after_the_removals() {
    let site = applied_project();
    let other =
        "- {hosts: a, gather_facts: false, tasks: [copy: {dest: root/a/both, content: both}]}";
    site.write("other.yaml", other);
    site.engine(0, &["apply", "--yes", "--project", "other", "other.yaml"]);
    site.write("root/a/shared/web.conf", "edited");
    let output = site.engine(2, &["destroy", "--yes"]);
    assert_eq!(file_names(&site, "a"), "both hosts shared");
    for reason in ["web.conf is kept: it was changed since", "the project other declares it too"] {
        assert_eq!(output.matches(reason).count(), 2, "{reason}: {output}");
    }
}

#[test]
fn a_limit_leaves_other_hosts_managed() {
    let site = applied_project();
    site.engine(0, &["destroy", "--yes", "--limit", "a"]);
    assert_eq!([file_names(&site, "a"), file_names(&site, "b")], ["hosts", ALL_FILES]);
    site.engine(0, &["drift"]);
    site.write("root/b/base.conf", "edited");
    site.engine(2, &["drift"]);
}

#[test]
fn a_role_leaves_what_other_roles_declare() {
    let site = applied_project();
    let output = site.engine(0, &["destroy", "--yes", "--role", "wbe"]);
    assert!(output.contains("these roles have resources: base, web"), "{output}");
    // The directory holds a file of `web`, which also declares `both`.
    site.engine(0, &["destroy", "--yes", "--role", "base", "--limit", "b"]);
    assert_eq!(file_names(&site, "b"), "both hosts optional shared");
    site.engine(0, &["destroy", "--yes", "--role", "web", "--limit", "a"]);
    assert_eq!(file_names(&site, "a"), "base.conf both hosts shared");
    assert!(!site.path("root/a/shared/web.conf").exists());
    assert!(site.engine(0, &["drift"]).contains("Drift: none"));
    site.write("root/a/base.conf", "edited");
    site.engine(2, &["drift"]);
}

#[test]
fn a_task_of_a_play_has_no_role_whatever_its_name() {
    let site = applied_project();
    let task = "  tasks: [{name: 'web : note', copy: {dest: '{{ root }}/note', content: note}}]\n";
    site.write("site.yaml", &format!("{SITE}{task}"));
    site.engine(0, &["apply", "--yes", "--tags", "all,optional"]);
    site.engine(0, &["destroy", "--yes", "--role", "web"]);
    assert_eq!(file_names(&site, "a"), "base.conf both hosts note shared");
    site.write("root/a/note", "edited");
    site.engine(2, &["drift"]);
}

#[test]
fn an_earlier_release_recorded_the_role_in_the_task_name() {
    let site = applied_project();
    let file = "state/engine/ledger.json";
    let mut ledger: serde_json::Value = serde_json::from_str(&site.read(file)).unwrap();
    for deployment in ledger["deployments"].as_array_mut().unwrap() {
        for task in deployment["tasks"].as_array_mut().unwrap() {
            task.as_object_mut().unwrap().remove("role").unwrap();
        }
    }
    site.write(file, &ledger.to_string());
    site.engine(0, &["destroy", "--yes", "--role", "web"]);
    assert_eq!(file_names(&site, "a"), "base.conf both hosts shared");
}

#[test]
fn a_project_is_destroyed_by_name_if_its_playbook_is_broken_or_gone() {
    let site = applied_project();
    std::fs::remove_dir_all(site.path("roles")).unwrap();
    let error = site.engine(1, &["destroy", "--yes"]);
    let project = error.split("`--project ").nth(1).unwrap().split('`').next().unwrap();
    std::fs::remove_file(site.path("site.yaml")).unwrap();
    assert!(site.engine(1, &["destroy", "--yes"]).contains("`--project NAME`"));
    let output = site.engine(0, &["destroy", "--yes", "--project", "unknown"]);
    assert!(output.contains(&format!("these projects have resources: {project}")), "{output}");
    assert_eq!(file_names(&site, "a"), ALL_FILES);
    site.engine(0, &["destroy", "--auto-approve", "--project", project]);
    assert_eq!(file_names(&site, "a"), "hosts");
}

#[test]
fn the_hosts_of_later_plays_come_first() {
    let play = |host: &str| {
        format!(
            "- {{hosts: {host}, gather_facts: false, tasks: [copy: {{dest: {host}, content: x}}]}}\n"
        )
    };
    let hosts = ["db", "localhost", "web"];
    let site = LocalProject::new("web\ndb", &[("site.yaml", &hosts.map(play).concat())]);
    site.engine(0, &["apply", "--yes"]);
    assert!(hosts.iter().all(|host| site.path(host).exists()));
    let output = site.engine(0, &["destroy", "--yes"]);
    let order: Vec<&str> =
        output.lines().filter_map(|line| line.strip_prefix("destroy on ")).collect();
    assert_eq!(order, ["web", "localhost", "db"], "{output}");
    assert!(hosts.iter().all(|host| !site.path(host).exists()));
}

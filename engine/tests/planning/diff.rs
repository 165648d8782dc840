//! `engine diff`: what it reports for two revisions.

mod accounting;
mod assumptions;
mod attribution;
mod decrypted;
mod discovery;
mod guesses;
mod handlers;
mod idle_roles;
mod imported_snapshots;
mod inventory;
mod layouts;
mod missing_roles;
mod reassurance;
mod resources;
mod safety;
mod settings;
mod snapshots;
mod standalone_roles;
mod statements;
mod unknowns;
mod written;

use crate::support::launcher;
use crate::support::project::Project;
use serde_json::Value;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const HOSTS: &str = "\
all:
  vars: {ansible_connection: local}
  children:
    web:
      hosts: {web-1: , web-2: }
    db:
      hosts: {db-1: }
";

const DIFF: &str = "diff -i hosts.yaml --base HEAD";
const COMMENT: &str = "diff --format markdown";
const DEBIAN: (&str, &str) = ("ansible.cfg", "[engine]\nassumed_system = Debian 12\n");
const NO_CHANGES: [&str; 0] = [];

fn git(project: &Project, arguments: &[&str]) {
    let home = project.path("");
    let mut command = launcher::isolate(Command::new("git"), &home, &home, &home);
    command.args(["-c", "user.name=Ann", "-c", "user.email=ann@example.org"]).args(arguments);
    launcher::run(&mut command, 0);
}

/// Returns a repository whose only commit has these files and `HOSTS`.
fn repository(files: &[(&str, &str)]) -> Project {
    let project = Project::new(&[("hosts.yaml", HOSTS), (".gitignore", ".*\n")]);
    git(&project, &["init", "--quiet"]);
    stage(&project, files);
    commit(&project);
    project
}

fn stage(project: &Project, files: &[(&str, &str)]) {
    files.iter().for_each(|(name, content)| project.write(name, content));
    git(project, &["add", "--all"]);
}

fn commit(project: &Project) {
    git(project, &["add", "--all"]);
    git(project, &["commit", "--quiet", "--message", "Change"]);
}

/// Replaces text in a file.
#[track_caller]
fn edit(project: &Project, name: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(project.path(name)).unwrap();
    assert!(text.contains(old), "{text}");
    project.write(name, text.replace(old, new));
}

fn write_script(project: &Project, name: &str, commands: &str) {
    project.write(name, format!("#!/bin/sh\n{commands}\n"));
    std::fs::set_permissions(project.path(name), PermissionsExt::from_mode(0o755)).unwrap();
}

/// Returns a playbook that runs `tasks` on `db-1`. The text may continue with other keys of the play.
fn playbook(tasks: &str) -> String {
    format!("- hosts: db\n  tasks:{tasks}\n")
}

/// Runs a command with `--format json`, and parses what follows its warnings.
#[track_caller]
fn run_json(project: &Project, code: i32, arguments: &str) -> Value {
    let text = project.run(code, &format!("{arguments} --format json"));
    serde_json::from_str(&text[text.find("{\n  \"format\"").expect(&text)..]).unwrap()
}

/// Returns the part of a comment that needs no click.
#[track_caller]
fn visible(project: &Project) -> String {
    project.run(0, COMMENT).split("<details>").next().unwrap().to_owned()
}

/// Replaces the commit IDs in a report.
fn stable(report: &str) -> String {
    regex::Regex::new(r"\b[0-9a-f]{7,40}\b").unwrap().replace_all(report, "COMMIT").into_owned()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn describe_field(field: &Value) -> String {
    let value = match (field["diff"].as_str(), field["before"].as_str()) {
        (Some(diff), _) => {
            diff.lines().filter(|line| line.starts_with(['+', '-'])).collect::<Vec<_>>().join(" ")
        }
        (None, Some(before)) => format!("{before} -> {}", text(&field["after"])),
        (None, None) => text(&field["after"]).to_owned(),
    };
    format!("; {}: {}", text(&field["name"]), value.trim_end())
}

/// Returns a line for each change in a report: `HOST ACTION KIND NAME; FIELD: VALUE`. An unknown
/// change has `?` for its action and no fields. A resource that is no longer declared has `left`.
fn change_lines(report: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for task in items(&report["plays"]).flat_map(|play| items(&play["tasks"])) {
        for (host, row) in task["hosts"].as_object().unwrap() {
            if row["status"] == "failed" {
                lines.push(format!("{host} fails: {}", text(&row["reason"])));
            }
            for change in items(&row["changes"]) {
                let resource = format!("{} {}", text(&change["kind"]), text(&change["name"]));
                lines.push(if row["status"] == "unknown" {
                    format!("{host} ? {resource}").trim_end().to_owned()
                } else {
                    let fields: String = items(&change["fields"]).map(describe_field).collect();
                    format!("{host} {} {resource}{fields}", text(&change["action"]))
                });
            }
        }
    }
    for left in items(&report["left"]) {
        let host = text(&left["host"]);
        lines.extend(items(&left["resources"]).map(|name| format!("{host} left {}", text(name))));
    }
    lines
}

#[track_caller]
fn changes(project: &Project) -> Vec<String> {
    change_lines(&run_json(project, 0, DIFF))
}

const SITE: &str = "\
- hosts: web
  tasks:
    - name: Install
      package: {name: [nginx, curl]}
    - name: Configure
      template: {src: shop.j2, dest: /srv/shop.conf, mode: '0644'}
      notify: Reload
    - name: Start
      service: {name: nginx, state: started}
  handlers:
    - name: Reload
      command: nginx -s reload
- hosts: db
  tasks:
    - name: Add the owner
      user: {name: shop, shell: /bin/sh}
    - name: Migrate
      command: migrate --to 1
";

fn shop_repository() -> Project {
    repository(&[
        ("site.yaml", SITE),
        ("templates/shop.j2", "name shop\nport {{ port }}\n"),
        ("group_vars/web.yaml", "port: 80\n"),
    ])
}

#[test]
fn a_changed_variable_shows_rendered_files_and_their_handlers() {
    let project = shop_repository();
    stage(&project, &[("host_vars/web-2.yaml", "port: 8080\n")]);
    assert_eq!(
        changes(&project),
        [
            "web-2 update file /srv/shop.conf; content: -port 80 +port 8080",
            "web-2 run command nginx -s reload"
        ]
    );
}

#[test]
fn packages_services_users_and_commands_are_compared() {
    let project = shop_repository();
    edit(&project, "site.yaml", "[nginx, curl]", "[git, nginx, curl]");
    edit(&project, "site.yaml", "started", "stopped");
    edit(&project, "site.yaml", "/bin/sh", "/bin/bash");
    edit(&project, "site.yaml", "--to 1", "--to 2");
    assert_eq!(
        change_lines(&run_json(&project, 0, &format!("{DIFF} --limit web-1,db-1"))),
        [
            "web-1 create package git",
            "web-1 update unit nginx.service; state: started -> stopped",
            "db-1 update user shop; shell: /bin/sh -> /bin/bash",
            "db-1 run command migrate --to 2; instead of: migrate --to 1"
        ]
    );
}

#[test]
fn hosts_with_the_same_change_are_shown_together() {
    let project = shop_repository();
    project.write("group_vars/web.yaml", "port: 81\n");
    let output = project.run(0, DIFF);
    assert_eq!(output.matches("port 81").count(), 1, "{output}");
    assert!(output.contains("web-1, web-2") && output.contains("no changes: db-1"), "{output}");
}

#[test]
fn a_refactoring_is_not_a_change() {
    let project = shop_repository();
    let role = "\
- name: Install each package
  ansible.builtin.package: name={{ item }} state=present
  loop: [curl, nginx]
- include_tasks: configure.yaml
- ansible.builtin.service: {name: nginx.service, state: started}
";
    let configure = "\
- block:
    - template: {src: new.j2, dest: '{{ root }}/shop.conf', mode: 0644}
      notify: Reload nginx
  when: listen.port > 0
";
    let database = &SITE[SITE.find("- hosts: db").unwrap()..];
    std::fs::remove_file(project.path("templates/shop.j2")).unwrap();
    stage(
        &project,
        &[
            ("site.yaml", &format!("{database}- hosts: web\n  roles: [shop]\n")),
            ("group_vars/web.yaml", "listen: {port: 80}\n"),
            ("roles/shop/defaults/main.yaml", "root: /srv\n"),
            ("roles/shop/tasks/main.yaml", role),
            ("roles/shop/tasks/configure.yaml", configure),
            ("roles/shop/handlers/main.yaml", "- {name: Reload nginx, command: nginx -s reload}\n"),
            ("roles/shop/templates/new.j2", "name {{ role_name }}\nport {{ listen.port }}\n"),
        ],
    );
    assert_eq!(changes(&project), NO_CHANGES);
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
}

#[test]
fn what_is_no_longer_declared_is_not_shown_as_removed() {
    let project = shop_repository();
    edit(&project, "site.yaml", "[nginx, curl]", "[nginx]");
    edit(&project, "site.yaml", "shell: /bin/sh", "state: absent");
    let report = run_json(&project, 0, &format!("{DIFF} --limit web-1,db-1"));
    assert_eq!(change_lines(&report), ["db-1 delete user shop", "web-1 left package curl"]);
    assert_eq!(report["totals"]["delete"], 1);
    for format in ["text", "markdown", "html"] {
        let output =
            project.run(2, &format!("{DIFF} -l web --detailed-exitcode --format {format}"));
        assert!(output.contains("curl") && output.contains("o longer declared"), "{output}");
    }
    project.run(0, &format!("{DIFF} --limit web --fail-on remove"));
    project.run(6, &format!("{DIFF} --limit db --fail-on remove"));
}

#[test]
fn the_comment_says_what_a_removal_includes_and_invents_no_old_values() {
    let tasks = "
    - user: {name: shop}
    - apt: {name: nginx, state: present}
    - {group: {name: shop, gid: 1}, notify: Restart}
  handlers:
    - {name: Restart, service: {name: cron, state: restarted}}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "{name: shop}", "{name: shop, state: absent, remove: true}");
    edit(&project, "site.yaml", "present", "absent, purge: true");
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    let output = project.run(0, &format!("{DIFF} --format markdown"));
    assert!(output.contains("**remove** user `shop` and home directory `~shop`"), "{output}");
    assert!(output.contains("state `restarted`") && !output.contains("(none)"), "{output}");
}

#[test]
fn a_host_that_changes_its_group_gets_the_other_groups_resources() {
    let project = shop_repository();
    edit(&project, "hosts.yaml", "{web-1: , web-2: }", "{web-1: }");
    edit(&project, "hosts.yaml", "{db-1: }", "{db-1: , web-2: }");
    assert_eq!(
        changes(&project),
        [
            "web-2 create user shop; shell: /bin/sh",
            "web-2 run command migrate --to 1",
            "web-2 left package nginx",
            "web-2 left package curl",
            "web-2 left file /srv/shop.conf",
            "web-2 left unit nginx.service"
        ]
    );
}

#[test]
fn every_format_of_a_plan_is_available() {
    let project = shop_repository();
    project.write("group_vars/web.yaml", "port: 4711\n");
    for format in ["text", "json", "markdown", "junit", "html"] {
        let output = project.run(2, &format!("{DIFF} --detailed-exitcode --format {format}"));
        assert!(output.contains("/srv/shop.conf"), "{output}");
        assert!(format == "junit" || output.contains("4711"), "{output}");
        assert!(!output.contains("/engine-diff-"), "{output}");
    }
    let report = run_json(&project, 0, DIFF);
    assert_eq!([&report["format"], &report["base"]["revision"]], ["engine-diff", "HEAD"]);
    project.write(".diff.json", report.to_string());
    project.run(1, "apply .diff.json");
}

#[test]
fn only_a_new_error_fails_the_diff() {
    let project = shop_repository();
    project.write("templates/shop.j2", "port {{ prot }}\n");
    let output = project.run(3, DIFF);
    assert!(output.contains("prot"), "{output}");
    commit(&project);
    edit(&project, "site.yaml", "started", "stopped");
    assert_eq!(
        change_lines(&run_json(&project, 0, &format!("{DIFF} --limit web-1"))),
        ["web-1 update unit nginx.service; state: started -> stopped"]
    );
}

#[test]
fn a_commit_that_repairs_the_project_can_be_compared() {
    let project = repository(&[("site.yaml", "- hosts: [\n")]);
    assert!(project.run(1, DIFF).contains("site.yaml"));
    project.write("site.yaml", playbook(" [group: {name: shop}]"));
    assert_eq!(changes(&project), ["db-1 ? group shop"]);
    assert!(project.run(0, DIFF).contains("the base revision is broken"));
}

#[test]
fn untracked_files_are_named_and_installed_roles_serve_both_revisions() {
    let project = repository(&[("site.yaml", "- hosts: db\n  roles: [{role: vendor, gid: 1}]\n")]);
    project.write("roles/vendor/tasks/main.yml", "- group: {name: shop, gid: '{{ gid }}'}\n");
    project.write("host_vars/db-1.yaml", "unused: 1\n");
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    assert_eq!(changes(&project), ["db-1 update group shop; gid: 1 -> 2"]);
    let output = project.run(0, DIFF);
    assert!(output.contains("untracked files are not compared: host_vars\n"), "{output}");
}

#[test]
fn invalid_input_is_explained() {
    let project = shop_repository();
    let output = project.run(1, "diff -i hosts.yaml --base origin/main");
    assert!(output.contains("cannot find the revision `origin/main`"), "{output}");
    project.run(1, "diff -i hosts.yaml --base=--all");
    project.run(1, "diff -i missing.yaml --base HEAD");
    let output = project.run(1, &format!("{DIFF} --snapshot hosts.yaml"));
    assert!(output.contains("is not a valid snapshot"), "{output}");
    let output = Project::with_tasks(" []").run(1, "diff --base HEAD");
    assert!(output.contains("needs a git repository"), "{output}");
}

#[test]
fn a_live_plan_separates_the_commit_from_drift() {
    let tasks = "
    - copy: {dest: '{{ playbook_dir }}/.{{ item.key }}', content: '{{ item.value }}'}
      loop: \"{{ {'edited': 'old', 'drifted': 'same'} | dict2items }}\"
    - file: {path: '{{ playbook_dir }}/.deleted', state: directory}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.run(0, "apply -i hosts.yaml");
    project.write(".drifted", "by hand");
    std::fs::remove_dir(project.path(".deleted")).unwrap();
    edit(&project, "site.yaml", "'old'", "'new'");
    let plan = run_json(&project, 0, "plan -i hosts.yaml --base HEAD");
    let name = |entry: &Value| {
        let index = |key: &str| usize::try_from(entry[key].as_u64().unwrap()).unwrap();
        let row = &plan["plays"][index("play")]["tasks"][index("task")]["hosts"]["db-1"];
        text(&row["changes"][index("change")]["name"]).rsplit('/').next().unwrap().to_owned()
    };
    assert_eq!(items(&plan["drift"]).map(name).collect::<Vec<_>>(), [".drifted", ".deleted"]);
    assert_eq!(change_lines(&plan).len(), 3);
}

#[test]
fn query_arguments_are_compared_but_not_shown() {
    let tasks = "
    - mysql_query: {query: 'SET PASSWORD = %s', positional_args: [canary-old]}
    - postgresql_query: {query: 'ALTER ROLE app PASSWORD %(new)s', named_args: {new: canary-old}}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "canary-old", "canary-new");
    let report = run_json(&project, 0, DIFF);
    assert_eq!(change_lines(&report).len(), 2, "{report}");
    assert!(!report.to_string().contains("canary"), "{report}");
}

#[test]
fn a_removed_command_no_longer_runs_and_leaves_nothing_to_prune() {
    let project = repository(&[("site.yaml", &playbook(" [command: {argv: [ip, -6, 'a b']}]"))]);
    project.write("site.yaml", playbook(" []"));
    let output = project.run(2, "diff --detailed-exitcode");
    assert!(output.contains("No longer run:\n  command ip -6 'a b' on db-1"), "{output}");
    assert!(!output.contains("declared") && !output.contains("no changes"), "{output}");
}

#[test]
fn carriage_returns_are_shown_only_if_line_endings_differ() {
    let project = repository(&[
        ("site.yaml", &playbook(" [copy: {src: a, dest: /a}]")),
        ("a", "one\r\ntwo\r\n"),
    ]);
    for (content, is_shown) in
        [("one\r\nsix\r\n", false), ("one\ntwo\n", true), ("one\r\ns\rix\r\n", true)]
    {
        project.write("a", content);
        assert_eq!(project.run(0, "diff").contains("\\u{d}"), is_shown, "{content:?}");
    }
}

#[test]
fn the_diff_of_an_attribute_has_its_name() {
    let project = repository(&[("site.yaml", &playbook(" [{group: {name: shop}, tags: []}]"))]);
    edit(&project, "site.yaml", "tags: []", "environment: {TZ: UTC}");
    let output = project.run(0, "diff");
    assert!(output.contains("@@ environment\n") && !output.contains("No newline"), "{output}");
}

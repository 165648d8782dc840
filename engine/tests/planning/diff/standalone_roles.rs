//! Repositories that hold only a role or a collection.

use super::*;

const TASKS: &str = "
- include_vars: '{{ ansible_os_family }}.yml'
- package: {name: '{{ clock_package }}'}
- copy: {dest: /etc/clock.conf, content: 'server {{ clock_server }}'}
- {copy: {dest: /etc/clock.keys, content: v1}, when: clock_is_signed}
";

fn repository_without_hosts(files: &[(&str, &str)]) -> Project {
    let project = Project::new(&[(".gitignore", ".*\n")]);
    git(&project, &["init", "--quiet"]);
    stage(&project, files);
    commit(&project);
    project
}

#[test]
fn a_role_is_evaluated_for_each_family_that_it_supports() {
    let project = repository_without_hosts(&[
        ("meta/main.yml", "galaxy_info: {role_name: clock, platforms: [name: Ubuntu, name: EL]}"),
        ("defaults/main.yml", "clock_server: a.example.org\nclock_is_signed: false"),
        ("vars/Debian.yml", "clock_package: ntp"),
        ("vars/RedHat.yml", "clock_package: chrony"),
        ("tasks/main.yml", TASKS),
        (
            "molecule/default/converge.yml",
            "- {hosts: all, vars: {clock_server: test}, roles: [acme.time]}",
        ),
    ]);
    for (file, old, new, expected) in [
        ("defaults/main.yml", "a.example", "b.example", "Diff: 2 to change on Debian, RedHat."),
        (
            "vars/Debian.yml",
            "ntp",
            "ntpsec",
            "Diff: 1 to create, 1 no longer declared on Debian only.",
        ),
        ("molecule/default/converge.yml", "test}", "other}", "server other"),
        // A caller may turn this task on.
        ("tasks/main.yml", "v1", "v2", "known after apply"),
    ] {
        edit(&project, file, old, new);
        let report = project.run(0, "diff --base HEAD");
        assert!(report.contains(expected), "{file}\n{report}");
        commit(&project);
    }
}

#[test]
fn the_roles_of_a_collection_find_each_other() {
    let project = repository_without_hosts(&[
        ("galaxy.yml", "{namespace: acme, name: base}"),
        ("roles/motd/tasks/main.yml", "- copy: {dest: /etc/motd, content: '{{ motd }}'}"),
        ("roles/site/tasks/main.yml", "- {import_role: {name: acme.base.motd}, vars: {motd: old}}"),
    ]);
    edit(&project, "roles/site/tasks/main.yml", "old", "new");
    let report = project.run(0, "diff --base HEAD");
    assert!(report.contains("~ file /etc/motd") && !report.contains("not installed"), "{report}");
}

#[test]
fn other_systems_are_evaluated_or_mentioned() {
    let tasks = "
- include_vars: '{{ item }}'
  with_first_found: ['{{ ansible_distribution }}_{{ ansible_distribution_major_version }}.yml', other.yml]
- copy: {dest: /etc/clock.conf, content: '{{ clock_server }}'}
- {package: {name: ntp}, when: ansible_distribution == 'Gentoo'}
";
    let project = repository_without_hosts(&[
        ("meta/main.yml", "galaxy_info: {role_name: clock}"),
        ("vars/other.yml", "clock_server: a"),
        ("tasks/main.yml", tasks),
    ]);
    stage(&project, &[("vars/Fedora_43.yml", "clock_server: b")]);
    let report = project.run(0, "diff --base HEAD");
    assert!(report.contains("Diff: 1 to change on Fedora-43 only."), "{report}");
    commit(&project);
    edit(&project, "tasks/main.yml", "ntp", "chrony");
    let report = project.run(0, "diff --base HEAD");
    assert!(report.contains("the task at line 5 is new or has changed"), "{report}");
}

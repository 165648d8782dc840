//! A diff of a project that lacks files, roles or secrets, or that has errors.

use crate::planning::diff::{
    DIFF, changes, commit, edit, playbook, repository, stage, write_script,
};
use crate::support::project::Project;

fn encrypt(project: &Project, name: &str, content: &str) {
    project.write(".password", "correct horse\n");
    project.write(name, content);
    project.run(0, &format!("vault encrypt --vault-password-file .password {name}"));
}

/// Asserts that the diff is not empty, and mentions `expected`. Then commits the change.
#[track_caller]
fn assert_reported(project: &Project, expected: &str) {
    let output = project.run(2, &format!("{DIFF} --detailed-exitcode"));
    assert!(output.contains(expected), "{output}");
    commit(project);
}

#[test]
fn whatever_is_missing_leaves_the_rest_of_a_template_known() {
    for (keywords, task, expression, file) in [
        ("roles: [acme.redis]", "ping:", "redis_port", None),
        ("vars_files: [/srv/private/vars.yaml]", "ping:", "token", None),
        ("vars_files: [locked.yaml]", "ping:", "token", Some(("locked.yaml", "\0GITCRYPT\0abc"))),
        ("", "include_vars: .private.yaml", "token", None),
        ("", "include_vars: {file: .private.yaml, name: own}", "own.token", None),
        ("", "ping:", "token", Some(("vars_plugins/store.py", ""))),
        ("", "ping:", "token", Some(("group_vars/db.yaml", "token: [\n"))),
        ("", "ping:", "lookup('acme.tools.token')", None),
        ("", "ping:", "1 | acme.tools.double", None),
        ("", "ping:", "lookup('file', '.token')", None),
        ("", "fetch: {src: /etc/id, dest: ids}", "lookup('file', 'ids/db-1/etc/id')", None),
    ] {
        let tasks =
            format!("\n    - {task}\n    - template: {{src: a.j2, dest: /srv/a}}\n  {keywords}");
        let (site, template) = (playbook(&tasks), format!("{{{{ {expression} }}}}\nsize 1\n"));
        let mut files = vec![("site.yaml", site.as_str()), ("a.j2", &template)];
        files.push((".gitignore", ".*\n!.gitignore\n"));
        files.extend(file);
        let project = repository(&files);
        edit(&project, "a.j2", "size 1", "size 2");
        assert_eq!(
            changes(&project),
            ["db-1 update file /srv/a; content: -size 1 +size 2"],
            "{site}{template}"
        );
    }
}

#[test]
fn old_mistakes_hide_no_other_task() {
    let site = "\
- import_playbook: gone.yaml
- hosts: '{{ target }}'
- hosts: db
  vars: [{gid: 1}]
  roles: [broken, nowhere]
  tasks:
    - import_tasks: cycle.yaml
    - {ping: , debug: }
    - user: {nmae: shop}
    - group: {name: shop, gid: '{{ gid }}'}
";
    let project = repository(&[
        ("site.yaml", site),
        ("cycle.yaml", "- import_tasks: cycle.yaml\n- import_tasks: cycle.yaml\n"),
        ("roles/broken/tasks/main.yaml", "- [\n"),
    ]);
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    assert_eq!(changes(&project), ["db-1 update group shop; gid: 1 -> 2"]);
}

#[test]
fn a_missing_role_shows_the_variables_that_are_meant_for_it() {
    let project = repository(&[
        ("site.yaml", "- hosts: db\n  roles: [acme.redis]\n"),
        ("group_vars/db.yaml", "redis_port: 6379\nredis_password: first\ncache_size: 1\n"),
    ]);
    edit(&project, "group_vars/db.yaml", "6379", "6380");
    assert_reported(&project, "6379 -> 6380");
    edit(&project, "group_vars/db.yaml", "first", "second");
    assert_reported(&project, "(sensitive) -> (changed)");
    stage(&project, &[("host_vars/db-1.yaml", "redis_files: [files/acl]\n"), ("files/acl", "old")]);
    commit(&project);
    project.write("files/acl", "new");
    assert_eq!(changes(&project), ["db-1 ? role acme.redis"]);
    commit(&project);
    edit(&project, "group_vars/db.yaml", "size: 1", "size: 2");
    assert_reported(&project, "group_vars/db.yaml");
}

#[test]
fn absolute_paths_lead_into_the_revision() {
    let project = repository(&[
        (
            "site.yaml",
            &playbook(
                " [import_tasks: /opt/deploy/tasks/a.yaml]\n  vars_files: [/opt/deploy/vars/a.yaml]",
            ),
        ),
        ("tasks/a.yaml", "- group: {name: shop, gid: '{{ gid }}'}\n"),
        ("vars/a.yaml", "gid: 1\n"),
    ]);
    edit(&project, "vars/a.yaml", "1", "2");
    assert_eq!(changes(&project), ["db-1 update group shop; gid: 1 -> 2"]);
}

#[test]
fn a_task_that_a_vault_may_enable_is_not_evaluated() {
    let tasks = "
    - {name: Replicate, command: replicate --slow, when: peer is defined}
    - {name: Admit, user: {name: '{{ item }}', shell: /bin/sh}, loop: '{{ admins }}'}
    - {name: Configure, template: {src: a.j2, dest: /srv/a}}
    - {command: never --old, when: [peer is defined, inventory_hostname == 'web-1']}";
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("a.j2", "{% if admins %}\nstrict\n{% endif %}\n"),
        ("group_vars/all.yaml", "admins: []\n"),
    ]);
    encrypt(&project, "host_vars/db-1.yaml", "peer: db-2\nadmins: [ann]\n");
    commit(&project);
    edit(&project, "site.yaml", "--old", "--new");
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
    for (file, old, task) in [
        ("site.yaml", "slow", "Replicate"),
        ("site.yaml", "/bin/sh", "Admit"),
        ("a.j2", "strict", "Configure"),
    ] {
        edit(&project, file, old, "other");
        assert_reported(&project, task);
    }
    project.write("a.j2", "{{ admnis }}\n");
    let output = project.run(3, DIFF);
    assert!(output.contains("no readable file defines `admnis`"), "{output}");
}

#[test]
fn a_task_that_fails_in_both_revisions_is_compared_by_its_text() {
    let tasks = " [{name: Tidy, file: {path: '{{ item }}', state: touch}, loop: '{{ paths }}'}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "touch", "absent");
    assert_reported(&project, "Tidy");
}

#[test]
fn guessed_groups_hide_no_change() {
    let site =
        playbook(" [group_by: {key: 'os_{{ ansible_system }}'}, group: {name: '{{ team }}'}]")
            + "- hosts: os_Linux\n  tasks: [package: {name: htop}]\n"
            + "- hosts: web:&live\n  tasks: [package: {name: varnish}]\n";
    let project = repository(&[
        ("site.yaml", &site),
        ("group_vars/all.yaml", "team: staff\n"),
        ("group_vars/os_Linux.yaml", "team: wheel\n"),
    ]);
    write_script(&project, "cloud.sh", "exit 1");
    commit(&project);
    edit(&project, "group_vars/os_Linux.yaml", "wheel", "sudo");
    assert_reported(&project, "group_vars/os_Linux.yaml");
    edit(&project, "site.yaml", "htop", "btop");
    assert_reported(&project, "package btop");
    edit(&project, "site.yaml", "varnish", "squid");
    let output = project.run(0, "diff -i cloud.sh --base HEAD");
    assert!(output.contains("package squid"), "{output}");
}

#[test]
fn only_the_resources_that_use_a_changed_file_are_blamed() {
    let tasks = "
    - template: {src: outer.j2, dest: /srv/outer}
    - template: {src: plain.j2, dest: /srv/plain}
    - copy: {src: '{{ ansible_hostname }}', dest: /srv/any}
    - copy: {src: 'motd-{{ ansible_system }}', dest: /srv/motd}
    - copy: {content: '{{ vault_token }}', dest: /srv/token}";
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("templates/outer.j2", "{% if ansible_system %}{% include 'inner.j2' %}{% endif %}\n"),
        ("templates/inner.j2", "import {{ lookup('file', 'motd-Linux') }}\n"),
        ("templates/plain.j2", "one\n"),
        ("files/motd-Linux", "one\n"),
    ]);
    encrypt(&project, "group_vars/all.yaml", "vault_token: a\n");
    encrypt(&project, "group_vars/db.yaml", "vault_other: a\n");
    commit(&project);
    stage(&project, &[("templates/plain.j2", "two\n")]);
    assert_eq!(changes(&project), ["db-1 update file /srv/plain; content: -one +two"]);
    commit(&project);
    stage(&project, &[("files/motd-Linux", "two\n")]);
    assert_eq!(changes(&project), ["db-1 ? file /srv/outer", "db-1 ? file /srv/motd"]);
    commit(&project);
    encrypt(&project, "group_vars/db.yaml", "vault_other: b\n");
    assert_eq!(changes(&project), ["db-1 ? variables from the encrypted file group_vars/db.yaml"]);
}

#[test]
fn the_vars_lookup_depends_only_on_the_variable_that_it_names() {
    let tasks = r#" [copy: {dest: /srv/a, content: "{{ ansible_fqdn ~ lookup('vars', 'shop_' ~ 'port') }}"}]"#;
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("group_vars/all.yaml", "shop_port: 80\nshop_name: old\n"),
    ]);
    edit(&project, "group_vars/all.yaml", "old", "new");
    assert_eq!(changes(&project), crate::planning::diff::NO_CHANGES);
    edit(&project, "group_vars/all.yaml", "80", "81");
    assert_eq!(changes(&project), ["db-1 ? file /srv/a"]);
}

#[test]
fn a_list_next_to_a_vault_is_no_guess() {
    let project = repository(&[
        ("site.yaml", &playbook(" [{group: {name: ops}, when: \"'ops' in teams\"}]")),
        ("group_vars/all/teams.yaml", "teams: [sales]\n"),
    ]);
    encrypt(&project, "group_vars/all/vault.yaml", "vault_token: a\n");
    commit(&project);
    edit(&project, "group_vars/all/teams.yaml", "sales", "legal");
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
}

#[test]
fn a_template_may_quote_its_own_use() {
    let template = "{#- {{ lookup('template', 'a.j2') }} -#}\n{{ ansible_fqdn }}\nsize 1\n\
                    {{ \"{{ lookup('template', 'a.j2') }}\" }}\n";
    let site = playbook(" [template: {src: a.j2, dest: /srv/a}]");
    let project = repository(&[("site.yaml", &site), ("a.j2", template)]);
    edit(&project, "a.j2", "size 1", "size 2");
    assert_reported(&project, "size 2");
}

#[test]
fn a_new_mistake_is_found_in_a_play_without_hosts() {
    let site = playbook(" []") + "- hosts: spare\n  roles: [shop]\n";
    let file = "roles/shop/tasks/main.yaml";
    let project = repository(&[("site.yaml", &site), (file, "- group: {name: shop, gid: 1}\n")]);
    edit(&project, file, "gid", "guid");
    let output = project.run(3, DIFF);
    assert!(output.contains("has no argument `guid`"), "{output}");
}

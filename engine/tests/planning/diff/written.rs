//! What a diff shows of the tasks and variables whose effects it cannot compute.

use super::{DEBIAN, NO_CHANGES, changes, edit, playbook, repository, stable};

#[test]
fn inputs_of_missing_roles_are_shown_with_their_hosts() {
    let project = repository(&[
        ("site.yaml", "- hosts: web\n  vars: {zone: old}\n  roles: [acme.nginx, acme.zsh]\n"),
        ("group_vars/web.yaml", "nginx_sites: [shop]\nnginx_user: old\n"),
        (
            "host_vars/web-2.yaml",
            "db_pass: canary-old\nadmins: [{name: ann, password: canary, shell: old}]\n",
        ),
        ("templates/nginx/shop.j2", "root /old;\n"),
    ]);
    edit(&project, "templates/nginx/shop.j2", "old", "new");
    assert!(project.run(0, "diff").contains("+root /new;"));
    for file in ["site.yaml", "group_vars/web.yaml", "host_vars/web-2.yaml"] {
        edit(&project, file, "old", "new");
    }
    insta::assert_snapshot!("missing_roles", stable(&project.run(0, "diff")));
    assert!(!project.run(0, "diff --format json").contains("canary"));
}

#[test]
fn a_variable_that_the_project_reads_is_not_assigned_to_a_missing_role() {
    let project = repository(&[
        ("site.yaml", &playbook(" [group: {name: vpn, gid: '{{ vpn_id }}'}]\n  roles: [acme.vpn]")),
        ("group_vars/db.yaml", "vpn_id: 1\n"),
    ]);
    edit(&project, "group_vars/db.yaml", "1", "2");
    assert_eq!(changes(&project), ["db-1 update group vpn; gid: 1 -> 2"]);
    assert!(project.run(6, "diff --fail-on unknown").contains("acme.vpn may use it"));
}

#[test]
fn tasks_that_cannot_be_evaluated_are_shown_as_written() {
    let tasks = "
    - {name: Skipped, user: {name: ann, shell: /old}, when: peer is defined}
    - {name: Failing, file: {path: /old}, loop: '{{ 1 / 0 }}'}
    - {name: Branch, template: {src: a.j2, dest: /a}}
    - {name: Quiet, command: canary-old, when: peer is defined, no_log: true}
    - {name: Withheld, template: {src: b.j2, dest: /b}, diff: false}
  vars_files: [/srv/private/vars.yaml]";
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("a.j2", "{% if ansible_fips %}\nold {{ cipher }}\n{% endif %}\n"),
        ("b.j2", "{% if ansible_fips %}\ncanary-old {{ pin }}\n{% endif %}\n"),
        ("group_vars/db.yaml", "cipher: old\npin: canary-old\n"),
    ]);
    for file in ["site.yaml", "a.j2", "b.j2", "group_vars/db.yaml"] {
        edit(&project, file, "old", "new");
    }
    insta::assert_snapshot!("unevaluated_tasks", stable(&project.run(0, "diff")));
    assert!(!project.run(0, "diff --format json").contains("canary"));
}

#[test]
fn a_test_for_an_unknown_variable_hides_only_its_block() {
    let project = repository(&[
        ("site.yaml", &playbook(" [template: {src: a.j2, dest: /a}]")),
        ("a.j2", "size 1\n{% if ansible_eth1.ipv4 is defined %}\nbind\n{% endif %}\n"),
    ]);
    edit(&project, "a.j2", "bind", "listen");
    assert_eq!(changes(&project), ["db-1 ? file /a"]);
    edit(&project, "a.j2", "listen", "bind");
    edit(&project, "a.j2", "size 1", "size 2");
    assert_eq!(changes(&project), ["db-1 update file /a; content: -size 1 +size 2"]);
}

#[test]
fn a_result_that_other_hosts_read_can_be_renamed() {
    let site = "- hosts: all\n  tasks: [{slurp: {src: /one}, register: first}, {slurp: {src: /two}, register: second}]\n".to_owned() + &playbook(" [template: {src: a.j2, dest: /a}]");
    let project = repository(&[
        ("site.yaml", &site),
        ("a.j2", "{% for peer in hostvars %}{{ hostvars[peer]['first'].content }}{% endfor %}\n"),
    ]);
    edit(&project, "site.yaml", "first", "renamed");
    edit(&project, "a.j2", "first", "renamed");
    assert_eq!(changes(&project), NO_CHANGES);
    edit(&project, "a.j2", "renamed", "second");
    assert_eq!(changes(&project), ["db-1 ? file /a"]);
}

#[test]
fn a_changed_condition_on_a_fact_is_shown() {
    let project =
        repository(&[("site.yaml", &playbook(" [{group: {name: shop}, when: ansible_fips}]"))]);
    edit(&project, "site.yaml", "when:", "when: not");
    assert!(project.run(0, "diff").contains("when ansible_fips -> not ansible_fips"));
}

#[test]
fn a_private_variable_of_a_missing_role_is_no_misspelling() {
    let site =
        playbook(" [group: {name: '{{ domain }}'}]\n  roles: [acme.httpd]\n  vars: {domain: shop}");
    let project = repository(&[("site.yaml", &site)]);
    edit(&project, "site.yaml", "{{ domain", "{{ _domain");
    project.run(0, "diff");
}

#[test]
fn a_large_or_latin_1_file_is_compared_by_line() {
    let large = format!("{}size 1\n", "# A comment that pads the file\n".repeat(40_000));
    let tasks = " [copy: {src: large, dest: /large}, copy: {src: latin, dest: /latin}]";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("large", &large)]);
    project.write("latin", b"# Caf\xe9 menu\nsize 1\n");
    super::commit(&project);
    edit(&project, "large", "size 1", "size 2");
    project.write("latin", b"# Caf\xe9 menu\nsize 2\n");
    let change = |path| format!("db-1 update file {path}; content: -size 1 +size 2");
    assert_eq!(changes(&project), ["/large", "/latin"].map(change));
}

#[test]
fn packages_with_unknown_names_stay_declared_while_their_task_does() {
    let tasks = " [{name: Tools, package: {name: '{{ tools[ansible_os_family] }}'}}]";
    let project = repository(&[
        ("site.yaml", &playbook(tasks)),
        ("group_vars/db.yaml", "tools: {Debian: [vim]}\n"),
        DEBIAN,
    ]);
    edit(&project, "group_vars/db.yaml", "vim", "nano");
    assert_eq!(changes(&project), ["db-1 ? package nano"]);
    assert!(project.run(0, "diff --format json").contains("- nano"));
    project.write("site.yaml", playbook(" []"));
    assert_eq!(changes(&project)[0], "db-1 left package {{ tools[ansible_os_family] }}");
}

#[test]
fn a_changed_template_is_shown_if_a_partly_unknown_name_may_select_it() {
    let tasks = " [template: {src: '{{ ansible_os_family }}.conf.j2', dest: /a}]";
    let project =
        repository(&[("site.yaml", &playbook(tasks)), ("templates/Debian.conf.j2", "size 1\n")]);
    edit(&project, "templates/Debian.conf.j2", "1", "2");
    assert_eq!(changes(&project), ["db-1 ? file /a"]);
    assert!(project.run(0, "diff").contains("+size 2"));
}

#[test]
fn a_likely_secret_hides_only_its_neighbours_in_a_long_list() {
    let records = format!("records: [--password, canary, {}old]\n", "a, ".repeat(12));
    let project = repository(&[
        ("site.yaml", "- hosts: db\n  roles: [acme.bind]\n"),
        ("group_vars/db.yaml", &records),
    ]);
    edit(&project, "group_vars/db.yaml", "old", "new");
    assert!(project.run(0, "diff --format json").contains("- new"));
    assert!(!project.run(0, "diff --format json").contains("canary"));
}

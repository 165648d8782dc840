//! A diff never says that all is well because it has not looked.

use super::*;

const MARKDOWN: &str = "diff -i hosts.yaml --base HEAD --format markdown";

#[test]
fn the_comment_shows_its_changes_without_a_click() {
    let site = "
- hosts: all
  tasks:
    - {copy: {dest: /etc/relay.conf, content: size=10}, when: inventory_hostname == 'db-1', notify: Restart}
  handlers:
    - {name: Restart, systemd: {name: relay, state: restarted}}";
    let project = repository(&[("site.yaml", site)]);
    edit(&project, "site.yaml", "10", "25");
    let comment = project.run(0, MARKDOWN);
    insta::assert_snapshot!(comment.split("<details>").next().unwrap());
}

#[test]
fn a_role_that_no_host_runs_is_evaluated_under_an_assumption() {
    let project = repository(&[
        ("site.yaml", "- {hosts: mail, roles: [relay]}"),
        ("roles/relay/tasks/main.yml", "- copy: {dest: /etc/relay.cf, content: 'size={{ size }}'}"),
        ("roles/relay/defaults/main.yml", "size: 10"),
    ]);
    edit(&project, "roles/relay/defaults/main.yml", "10", "25");
    let report = project.run(0, "diff");
    let expected = ["size=25", "on a new host", "no hosts for its play"];
    assert!(expected.iter().all(|text| report.contains(text)), "{report}");
}

#[test]
fn an_edit_that_existing_hosts_do_not_get_says_so() {
    for (task, argument) in [
        ("copy: {dest: /etc/store.ini, content: old, force: false}", "`force: false`"),
        ("command: {cmd: init old, creates: /srv/db}", "`creates`"),
        ("shell: init old creates=/srv/db", "`creates`"),
    ] {
        let project = repository(&[("site.yaml", &playbook(&format!("\n    - {task}")))]);
        edit(&project, "site.yaml", "old", "new");
        let comment = project.run(0, MARKDOWN);
        let visible = comment.split("<details>").next().unwrap();
        assert!(
            visible.contains("existing hosts do not") && visible.contains(argument),
            "{comment}"
        );
    }
}

#[test]
fn a_lookup_plugin_may_read_every_changed_variable_of_its_host() {
    let project = repository(&[
        ("site.yaml", &playbook("\n    - cron: {name: jobs, job: \"{{ lookup('merged') }}\"}")),
        ("lookup_plugins/merged.py", "class LookupModule: pass"),
        ("group_vars/db", "jobs_extra: [backup]"),
        ("group_vars/web", "jobs_extra: [backup]"),
    ]);
    edit(&project, "group_vars/web", "backup", "purge");
    assert!(!project.run(0, DIFF).contains("cron"));
    edit(&project, "group_vars/db", "backup", "purge");
    let report = project.run(2, &format!("{DIFF} --detailed-exitcode"));
    let expected = ["cron", "a variable that it may read, which has changed"];
    assert!(expected.iter().all(|text| report.contains(text)), "{report}");
}

#[test]
fn a_loop_over_a_lookup_plugin_depends_on_changed_variables_too() {
    let task = "\n    - {cron: {name: jobs, job: '{{ item }}'}, with_merged: jobs}";
    let project = repository(&[
        ("site.yaml", &playbook(task)),
        ("lookup_plugins/merged.py", "class LookupModule: pass"),
        ("group_vars/db", "extra_jobs: [backup]"),
    ]);
    edit(&project, "group_vars/db", "backup", "purge");
    assert!(project.run(2, &format!("{DIFF} --detailed-exitcode")).contains("cron"));
}

#[test]
fn a_new_variable_that_only_a_vault_may_define_is_named() {
    let project = repository(&[
        ("site.yaml", &playbook("\n    - copy: {dest: /etc/zone, content: '{{ token }} zone'}")),
        ("group_vars/db", "$ANSIBLE_VAULT;1.1;AES256\n3030\n"),
    ]);
    edit(&project, "site.yaml", "zone'", "{{ suffix }}'");
    let report = project.run(0, DIFF);
    assert!(report.contains("defines `suffix`") && !report.contains("defines `token`"), "{report}");
}

#[test]
fn a_changed_task_with_the_tag_never_is_not_evaluated() {
    let tasks = "
    - copy: {dest: /etc/motd, content: hello}
    - copy: {dest: /etc/asset, content: 'old {{ owner }}'}
      tags: [register, never]";
    let project = repository(&[("site.yaml", &playbook(tasks)), ("group_vars/db", "owner: ann")]);
    for (file, old, new) in [("site.yaml", "old", "new"), ("group_vars/db", "ann", "bob")] {
        edit(&project, file, old, new);
        let report = project.run(2, &format!("{DIFF} --detailed-exitcode"));
        assert!(report.contains("the tag `never`") && !report.contains("no changes."), "{report}");
        commit(&project);
    }
    edit(&project, "site.yaml", "hello", "welcome");
    assert!(!project.run(0, DIFF).contains("never"));
}

#[test]
fn only_new_warnings_are_in_the_comment() {
    let site = playbook("\n    - package: {name: '{{ packages }}'}");
    let project =
        repository(&[("site.yaml", &site), ("group_vars/db", "a: 1\na: 1\npackages: [git]\n")]);
    project.write("group_vars/db", "a: 1\na: 1\npackages: [git]\npackages: [htop]\n");
    let warnings = run_json(&project, 0, DIFF)["warnings"].to_string();
    assert!(warnings.contains("key `packages`") && !warnings.contains("key `a`"), "{warnings}");
    commit(&project);
    edit(&project, "site.yaml", "hosts: db", "hosts: bd");
    assert!(run_json(&project, 0, DIFF)["warnings"].to_string().contains("bd"));
}

#[test]
fn an_unchanged_vault_excuses_no_lost_variable() {
    let tasks = "
    - {copy: {dest: /etc/shop, content: x}, register: conf}
    - {command: reload, when: conf is changed}";
    let vault = |digits: &str| format!("$ANSIBLE_VAULT;1.1;AES256\n{digits}\n");
    let project = repository(&[("site.yaml", &playbook(tasks)), ("group_vars/db", &vault("3030"))]);
    edit(&project, "site.yaml", "register: conf", "register: shop_settings");
    assert!(project.run(3, DIFF).contains("no readable file defines `conf`"));
    project.write("group_vars/db", vault("3131"));
    project.run(0, DIFF);
}

#[test]
fn keys_that_an_exclusive_task_deletes_are_removals() {
    let tasks = "
    - authorized_key: {user: root, key: 'ssh-ed25519 AAAA{{ item }} {{ item }}@example.org'}
      loop: [ann, bob, eve]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "user: root", "user: root, exclusive: true");
    let report = project.run(0, DIFF);
    let removals: Vec<&str> =
        report.lines().filter(|line| line.contains("removes SSH key")).collect();
    let names = ["ann@", "bob@", "eve@"].map(|name| removals.concat().contains(name));
    assert!(names == [true, true, false] && !report.contains("--prune"), "{report}");
}

#[test]
fn an_unknown_fact_leaves_the_rest_of_its_container_known() {
    let variables = "
sites: {shop: {text: old, names: [a]}, status: {text: '{{ ansible_hostname }}', names: [b]}}";
    for (items, content) in [
        ("sites | dict2items", "item.value.text"),
        ("sites | combine({'x': {'text': 1}}, recursive=true) | dict2items", "item.value.text"),
        ("[[sites.shop], [sites.status]] | flatten", "item.text"),
        ("sites | subelements('names')", "item.0.text"),
    ] {
        let tasks = format!(
            "\n    - copy: {{dest: '/etc/site{{{{ n }}}}', content: '{{{{ {content} }}}}'}}
      loop: \"{{{{ {items} }}}}\"\n      loop_control: {{index_var: n}}"
        );
        let project = repository(&[("site.yaml", &playbook(&tasks)), ("group_vars/db", variables)]);
        edit(&project, "group_vars/db", "old", "new");
        assert_eq!(
            changes(&project),
            ["db-1 update file /etc/site0; content: old -> new"],
            "{items}"
        );
    }
}

#[test]
fn a_play_that_needs_a_variable_leaves_its_files_unevaluated() {
    let project = repository(&[
        ("ansible.cfg", "[defaults]\ninventory = hosts.yaml\n"),
        ("dev.yaml", "- {hosts: db, roles: [app]}"),
        ("server.yaml", "- {hosts: '{{ env }}', roles: [app]}"),
        ("roles/app/tasks/main.yaml", "- template: {src: a.j2, dest: /etc/a}"),
        ("roles/app/templates/a.j2", "{% if 'web' in group_names %}tls on{% endif %}"),
    ]);
    edit(&project, "roles/app/templates/a.j2", "tls on", "tls off");
    assert!(project.run(6, "diff --fail-on unknown").contains("a variable that server.yaml needs"));
    assert!(project.run(0, "diff -e env=web").contains("tls off"));
}

#[test]
fn a_removed_host_empties_no_play() {
    let project = repository(&[
        ("ansible.cfg", "[defaults]\ninventory = hosts\n"),
        ("hosts", "[web]\na\nb\n"),
        ("web.yaml", "- {hosts: web, tasks: [group: {name: shop}]}"),
    ]);
    edit(&project, "hosts", "a\nb\n", "a\n");
    let report = project.run(0, "diff");
    assert!(report.contains("1 host removed") && !report.contains("no hosts"), "{report}");
}

#[test]
fn a_misspelt_fact_is_a_mistake() {
    let site =
        |name: &str| format!("- hosts: web\n  tasks:\n  - group: name=a\n    when: {name} == 'x'");
    let project = repository(&[("site.yaml", &site("ansible_os_family"))]);
    for name in ["ansible_eth0", "ansible_user_uid", "ansible_facts.services"] {
        project.write("site.yaml", site(name));
        project.run(0, DIFF);
    }
    for name in ["ansible_facts['os_familly']", "ansible_facts.os_famly", "ansible_os_familly"] {
        project.write("site.yaml", site(name));
        assert!(project.run(3, DIFF).contains("os_family`?"), "{name}");
    }
    let (_, output) = project.try_run("check -i hosts.yaml site.yaml", &[]);
    assert!(output.contains("did you mean `ansible_os_family`?"), "{output}");
}

#[test]
fn what_becomes_unknown_may_still_be_declared() {
    let site = "
- hosts: db
  tasks:
    - {name: Editor, package: {name: vim}}
    - {name: Users, user: {name: '{{ item }}'}, loop: [ann, bob]}
    - {name: Greeting, copy: {dest: /etc/motd, content: hello}}
    - include_tasks: more.yaml
    - {name: Shell, package: {name: zsh}}
";
    let project = repository(&[
        ("site.yaml", site),
        ("more.yaml", "- group: {name: shop}"),
        ("group_vars/all.yaml", "$ANSIBLE_VAULT;1.1;AES256\n3030\n"),
    ]);
    for (old, new) in [
        ("vim", "'{{ ansible_hostname }}'"),
        ("[ann, bob]", "'{{ ansible_interfaces }}'"),
        ("hello}", "hello}, when: greets is defined"),
        ("more.yaml", "'{{ ansible_system }}'"),
        ("zsh", "fish"),
    ] {
        edit(&project, "site.yaml", old, new);
    }
    let report = project.run(0, DIFF);
    for expected in [
        " 1 no longer declared",
        "  package zsh\n\n",
        "user {{ item }}  previously user ann, user bob",
    ] {
        assert!(report.contains(expected), "{report}");
    }
}

#[test]
fn the_search_for_playbooks_reads_role_calls_as_the_compiler_does() {
    let project = repository(&[
        ("shop.yaml", "- {hosts: db, tasks: [{include_role: , args: {name: shop}}]}"),
        ("roles/shop/tasks/main.yml", "- group: {name: old}"),
    ]);
    edit(&project, "roles/shop/tasks/main.yml", "old", "new");
    let report = project.run(0, "diff");
    assert!(report.contains("+ group new"), "{report}");
}

#[test]
fn an_edited_command_that_failed_before_is_no_new_failure() {
    let site = "- {hosts: db, tasks: [{name: Join, command: 'join {{ groups.none }}'}]}";
    let project = repository(&[("site.yaml", site)]);
    edit(&project, "site.yaml", "join ", "join --now ");
    assert!(project.run(0, DIFF).contains("cannot be evaluated"));
}

#[test]
fn a_result_under_an_assumption_keeps_its_other_conditions() {
    let tasks = "
    - include_vars: '{{ ansible_os_family }}.yml'
    - {copy: {dest: /etc/size, content: '{{ size }}'}, when: ansible_virtualization_role == 'host'}";
    let project =
        repository(&[("site.yaml", &playbook(tasks)), ("vars/Debian.yml", "size: s"), DEBIAN]);
    edit(&project, "vars/Debian.yml", ": s", ": xl");
    let report = project.run(0, DIFF);
    let expected = "Debian 12 host; may run, depending on ansible_virtualization_role";
    assert!(report.contains(expected), "{report}");
}

#[test]
fn an_unknown_result_of_a_loop_changes_with_its_item() {
    let tasks = "
    - {stat: {path: '/srv/{{ item.name }}'}, loop: [{name: a, port: 80}], register: found}
    - {copy: {dest: /etc/port, content: '{{ item.item.port }}'}, loop: '{{ found.results }}'}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "80", "81");
    assert_eq!(changes(&project), ["db-1 ? file /etc/port"]);
}

#[test]
fn an_unknown_value_inside_the_terms_of_a_loop_is_no_mistake() {
    for tasks in [
        "
    - {include_vars: '{{ item }}', with_first_found: [{files: ['{{ ansible_os_family }}.yml'], skip: true}]}
    - group: {name: shop, gid: '{{ gid }}'}",
        "
    - {command: 'ls {{ item }}', loop: [/srv], register: found, changed_when: false}
    - {group: {name: shop, gid: '{{ item.1 }}'}, with_subelements: ['{{ found.results }}', stdout_lines]}",
    ] {
        let files = [("site.yaml", &*playbook(" []")), ("vars/Debian.yml", "gid: 7")];
        let project = repository(&files);
        project.write("site.yaml", playbook(tasks));
        let report = project.run(0, DIFF);
        assert!(report.contains("+ group shop"), "{report}");
    }
}

#[test]
fn a_header_about_whitespace_turns_no_text_into_variables() {
    let template =
        "#jinja2: lstrip_blocks: True\n# size\n{% if ansible_fqdn %}{{ port }}{% endif %}";
    let project = repository(&[
        ("site.yaml", &playbook(" [template: {src: a.j2, dest: /a}, group: {name: '{{ size }}'}]")),
        ("a.j2", template),
        ("group_vars/db", "size: small\nport: 80"),
    ]);
    edit(&project, "group_vars/db", "small", "large");
    assert!(!project.run(0, DIFF).contains("file /a"));
    edit(&project, "group_vars/db", "80", "81");
    assert!(project.run(0, DIFF).contains("file /a"));
}

#[test]
fn a_removed_host_may_be_in_an_inventory_that_was_not_read() {
    let project = repository(&[("site.yaml", &playbook(" [group: {name: shop}]"))]);
    write_script(&project, "cloud.sh", "exit 1");
    commit(&project);
    edit(&project, "hosts.yaml", ", web-2: ", "");
    let report = project.run(0, &format!("{DIFF} -i cloud.sh"));
    assert!(report.contains("web-2: removed") && report.contains("assuming that"), "{report}");
    assert!(!project.run(0, DIFF).contains("assuming that"));
}

//! A diff reports a value that it cannot evaluate only if the value may have changed.

mod incomplete;

use super::{
    DIFF, NO_CHANGES, changes, commit, edit, git, playbook, repository, stage, write_script,
};
use crate::support::project::Project;

const TASKS: &str = "
    - name: Ask
      command: shop --version
      register: version
      changed_when: false
    - copy: {dest: /srv/version, content: '{{ version.stdout }}'}
    - copy: {dest: /srv/token, content: \"{{ lookup('pipe', 'echo one') }}\"}
    - copy: {dest: /srv/cores, content: '{{ ansible_processor_vcpus * factor }}'}
    - group: {name: debian}
      when: ansible_os_family == 'Debian'";

fn project() -> Project {
    repository(&[("site.yaml", &playbook(TASKS)), ("group_vars/db.yaml", "factor: 2\n")])
}

#[test]
fn an_identical_unknown_is_not_a_change() {
    let project = project();
    assert_eq!(changes(&project), NO_CHANGES);
    edit(&project, "site.yaml", "name: Ask", "name: Read the version");
    edit(&project, "site.yaml", "register: version", "register: answer");
    edit(&project, "site.yaml", "{{ version.stdout }}", "{{answer.stdout}}");
    edit(&project, "site.yaml", "factor", "multiplier");
    project.write("group_vars/db.yaml", "multiplier: 2\n");
    assert_eq!(changes(&project), NO_CHANGES);
}

#[test]
fn an_unknown_with_other_inputs_is_reported() {
    let project = project();
    for (file, old, new, expected) in [
        ("site.yaml", "echo one", "echo two", "db-1 ? file /srv/token"),
        ("group_vars/db.yaml", "2", "3", "db-1 ? file /srv/cores"),
        ("site.yaml", "vcpus *", "vcpus +", "db-1 ? file /srv/cores"),
        ("site.yaml", "version.stdout", "version.stderr", "db-1 ? file /srv/version"),
        ("site.yaml", "== 'Debian'", "!= 'Debian'", "db-1 ? group debian"),
        ("site.yaml", "shop --version", "shop --build", "db-1 ? file /srv/version"),
    ] {
        edit(&project, file, old, new);
        let mut found = changes(&project);
        found.retain(|line| !line.contains("shop --build"));
        assert_eq!(found, [expected], "{new}");
        commit(&project);
    }
}

#[test]
fn the_known_part_of_a_template_is_compared() {
    let project = repository(&[
        ("site.yaml", &playbook(" [template: {src: shop.j2, dest: /srv/shop.conf}]")),
        ("shop.j2", "host {{ ansible_fqdn }}\nport 80\n"),
    ]);
    edit(&project, "shop.j2", "80", "81");
    assert_eq!(changes(&project), ["db-1 update file /srv/shop.conf; content: -port 80 +port 81"]);
}

#[test]
fn changes_behind_an_unknown_include_are_reported() {
    let tasks = "- include_vars: '{{ ansible_os_family }}.yaml'\n- package: {name: '{{ server }}'}\n\
                 - include_tasks: 'on-{{ ansible_os_family }}.yaml'\n";
    let project = repository(&[
        ("site.yaml", "- hosts: db\n  roles: [shop]\n"),
        ("roles/shop/tasks/main.yaml", tasks),
        ("roles/shop/tasks/on-Debian.yaml", "- group: {name: one}\n"),
        ("roles/shop/vars/Debian.yaml", "server: apache2\n"),
    ]);
    assert_eq!(changes(&project), NO_CHANGES);
    for (file, old) in [("tasks/on-Debian.yaml", "one"), ("vars/Debian.yaml", "apache2")] {
        edit(&project, &format!("roles/shop/{file}"), old, "other");
        let found = changes(&project);
        assert!(found.iter().any(|line| line.starts_with("db-1 ? ")), "{file}: {found:?}");
        commit(&project);
    }
}

#[test]
fn changed_code_is_reported_although_it_does_not_run() {
    let project = repository(&[
        ("site.yaml", &playbook(" [copy: {dest: /srv/a, content: '{{ 1 | double }}'}]")),
        (
            "filter_plugins/own.py",
            "class FilterModule:\n  def filters(self): return {'double': str}\n",
        ),
    ]);
    assert_eq!(changes(&project), NO_CHANGES);
    edit(&project, "filter_plugins/own.py", "str}", "repr}");
    assert!(changes(&project).contains(&"db-1 ? plugin filter_plugins/own.py".to_owned()));
}

#[test]
fn a_dynamic_inventory_has_placeholder_hosts() {
    let project = repository(&[("site.yaml", &playbook(" [group: {name: shop, gid: 1}]"))]);
    write_script(&project, "cloud.sh", "exit 1");
    commit(&project);
    let arguments = "diff -i cloud.sh --base HEAD --detailed-exitcode";
    project.run(0, arguments);
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    let output = project.run(2, arguments);
    assert!(output.contains("unknown-host-in-db") && output.contains("group shop"), "{output}");
    git(&project, &["checkout", "--quiet", "site.yaml"]);
    write_script(&project, "cloud.sh", "exit 2");
    assert!(project.run(2, arguments).contains("the dynamic inventory cloud.sh"));
}

#[test]
fn secrets_are_compared_by_their_ciphertext() {
    let tasks = "
    - copy: {dest: /srv/inline, content: 'password {{ inline }}'}
    - copy: {dest: /srv/from-file, content: '{{ vault_token }}'}
    - copy: {dest: /srv/key, src: key}
    - group: {name: shop, gid: 1}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    project.write(".password", "correct horse\n");
    let encrypt = |name: &str, content: &str| {
        project.write(name, content);
        project.run(0, &format!("vault encrypt --vault-password-file .password {name}"));
    };
    let encrypt_inline = |content: &str| {
        encrypt(".inline", content);
        let lines = project.lines(".inline").join("\n  ");
        stage(&project, &[("host_vars/db-1.yaml", &format!("inline: !vault |\n  {lines}\n"))]);
    };
    encrypt("files/key", "hidden-key-1");
    encrypt("group_vars/db.yaml", "vault_token: hidden-token-1\n");
    encrypt_inline("hidden-inline-1");
    commit(&project);
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    assert_eq!(changes(&project), ["db-1 update group shop; gid: 1 -> 2"]);
    commit(&project);

    encrypt_inline("hidden-inline-2");
    encrypt("files/key", "hidden-key-2");
    assert_eq!(changes(&project), ["db-1 ? file /srv/inline", "db-1 ? file /srv/key"]);
    let output = project.run(0, DIFF);
    assert!(output.contains("file /srv/key  content (changed)"), "{output}");
    encrypt("group_vars/db.yaml", "vault_token: hidden-token-2\n");
    assert!(changes(&project).contains(&"db-1 ? file /srv/from-file".to_owned()));
    for format in ["text", "json", "markdown", "html"] {
        let output =
            project.run(0, &format!("{DIFF} --vault-password-file .password --format {format}"));
        assert!(output.contains("/srv/from-file"), "{output}");
        for secret in ["hidden-key", "hidden-token", "hidden-inline"] {
            assert!(!output.contains(secret), "{output}");
        }
    }
}

#[test]
fn a_random_choice_is_a_change_only_if_its_options_change() {
    let tasks = "
    - copy: {dest: /srv/lookup, content: \"{{ lookup('random_choice', *range(1000)) }}\"}
    - copy: {dest: /srv/loop, content: '{{ item }}'}
      with_random_choice: '{{ range(1000) | list }}'";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    assert_eq!(changes(&project), NO_CHANGES);
    edit(&project, "site.yaml", "1000", "1001");
    assert_eq!(changes(&project), ["db-1 ? file /srv/lookup", "db-1 ? file /srv/loop"]);
}

#[test]
fn a_mapping_with_an_unknown_entry_is_compared_by_line() {
    let tasks = "
    - command: migrate
      environment: {HOST: '{{ ansible_fqdn }}', MODE: slow, USER: shop}";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "slow", "fast");
    assert_eq!(
        changes(&project),
        ["db-1 run command migrate; environment: -MODE: slow +MODE: fast"]
    );
}

#[test]
fn a_hidden_value_that_changes_had_a_value_before() {
    let tasks = " [{user: {name: shop, comment: first}, no_log: true}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "first", "second");
    let output = project.run(0, DIFF);
    assert!(output.contains("comment (sensitive) -> (changed)"), "{output}");
}

#[test]
fn a_task_whose_unknown_target_may_differ_is_one_unknown_change() {
    for target in ["path: '{{ found.stdout }}'}", "path: /srv}, delegate_to: '{{ found.stdout }}'"]
    {
        let site = playbook(&format!(
            "
    - {{command: find old, register: found}}
    - {{file: {{state: directory, owner: ann, {target}}}"
        ));
        let project = repository(&[("site.yaml", &site)]);
        edit(&project, "site.yaml", "find old", "find new");
        let output = project.run(0, DIFF);
        assert!(output.contains("? ~ directory"), "{output}");
        assert!(!output.contains("No longer declared") && !output.contains("ann"), "{output}");
    }
}

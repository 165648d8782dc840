//! `engine check` reports every mistake in playbooks and roles at once, with its location, and has
//! no false positives.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use insta::assert_snapshot;
use std::path::Path;

fn directory_with(files: &[(&str, &str)]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    directory
}

fn check(directory: &Path, args: &[&str]) -> String {
    let mut command = launcher::engine();
    command.arg("check").args(args).current_dir(directory).env_clear().env("HOME", "/dev/null");
    let output = command.output().unwrap();
    let printed = launcher::output_text(&output);
    format!(
        "exit {}\n{}",
        output.status.code().unwrap(),
        printed.replace(&directory.display().to_string(), "[folder]")
    )
}

const ROLE: &[(&str, &str)] = &[
    ("roles/shop/defaults/main.yml", "shop_port: 80\n"),
    (
        "roles/shop/meta/argument_specs.yml",
        "argument_specs:\n  main:\n    options:\n      shop_port: {type: int}\n      shop_mode: {choices: [open, closed]}\n      shop_owner: {required: true}\n",
    ),
    (
        "roles/shop/tasks/main.yml",
        "- include_vars: \"{{ ansible_facts.os_family }}.yml\"\n\
         - import_tasks: files.yml\n\
         - include_tasks: \"setup-{{ ansible_facts.os_family }}.yml\"\n",
    ),
    ("roles/shop/vars/Debian.yml", "shop_package: shop\n"),
    (
        "roles/shop/tasks/files.yml",
        "- template: {src: shop.conf.j2, dest: /etc/shop.conf}\n  notify: restart shop\n\
         - command: shopctl status\n  register: shop_status\n  changed_when: shop_status.rc == 9\n\
         - debug: {msg: \"{{ shop_status.stdout }} of {{ shop_owner }}\"}\n  when: shop_mode is defined\n",
    ),
    ("roles/shop/tasks/setup-Debian.yml", "- apt: {name: \"{{ shop_package }}\"}\n"),
    ("roles/shop/handlers/main.yml", "- import_tasks: service.yml\n"),
    (
        "roles/shop/handlers/service.yml",
        "- name: restart shop\n  service: {name: shop, state: restarted}\n",
    ),
    (
        "roles/shop/templates/shop.conf.j2",
        "{% for host in groups['all'] %}\n{{ host }} {{ hostvars[host].ansible_host | default('') }} {{ shop_port }}\n{% endfor %}\n",
    ),
];

#[test]
fn valid_project_has_no_findings() {
    let directory = directory_with(ROLE);
    assert_snapshot!(check(directory.path(), &["roles/shop"]), @r"
    exit 0
    9 tasks in 8 files: nothing wrong
    ");
    let site = "- hosts: all\n  roles:\n    - {role: shop, shop_owner: ann, shop_mode: open}\n";
    std::fs::write(directory.path().join("site.yaml"), site).unwrap();
    std::fs::write(directory.path().join("hosts"), "web1\n").unwrap();
    assert_snapshot!(check(directory.path(), &["-i", "hosts"]), @r"
    exit 0
    9 tasks in 9 files: nothing wrong
    ");
}

#[test]
fn all_errors_are_reported_together() {
    let mut files = ROLE.to_vec();
    files.extend([
        ("hosts", "web1\n"),
        ("requirements.yml", "- src: ann.cache\n"),
        ("templates/broken.j2", "fine\n{% if x %}\n{{ oops | nofilter }}\n"),
        (
            "site.yaml",
            "- hosts: all\n\
             \x20 roles:\n\
             \x20   - {role: shop, shop_port: many, shop_mode: ajar}\n\
             \x20   - ann.cache\n\
             - hosts: all\n\
             \x20 handlers:\n\
             \x20   - name: reload\n\
             \x20     debug:\n\
             \x20 tasks:\n\
             \x20   - file: {path: /x, owners: root}\n\
             \x20     notify: relaod\n\
             \x20   - debug: {msg: \"{{ undefinde }} {{ maybe | default('') }}\"}\n\
             \x20   - template: {src: broken.j2, dest: /x}\n\
             \x20   - template: {src: brokne.j2, dest: /x}\n\
             \x20   - include_tasks: none.yml\n\
             \x20   - debug: {msg: \"{{ 1 + }}\"}\n\
             \x20   - file: {path: /x, others: \"{{ maybe | default(omit) }}\"}\n",
        ),
    ]);
    let directory = directory_with(&files);
    assert_snapshot!(check(directory.path(), &["-i", "hosts"]));
}

#[test]
fn parallel_is_an_argument_of_gather_facts_but_not_of_setup() {
    let check_task = |task: &str| {
        let playbook = format!("- hosts: all\n  tasks:\n    - {task}\n");
        check(directory_with(&[("site.yaml", &playbook)]).path(), &[])
    };
    for value in ["true", "\"{{ wanted | default(omit) }}\""] {
        let output = check_task(&format!("gather_facts: {{parallel: {value}}}"));
        assert!(output.starts_with("exit 0") && output.contains("nothing wrong"), "{output}");
    }
    let output = check_task("setup: {parallel: true}");
    assert!(output.contains("`setup` has no argument `parallel`"), "{output}");
}

#[test]
fn undefined_names_are_errors_only_with_a_known_inventory() {
    let files = [
        ("site.yaml", "- hosts: all\n  tasks:\n    - debug: {msg: \"{{ port }} {{ colour }}\"}\n"),
        ("staging", "web1 port=80\n"),
        ("group_vars/web/colour.yml", "colour: red\n"),
    ];
    let directory = directory_with(&files[..2]);
    assert_snapshot!(check(directory.path(), &[]), @r"
    exit 0
    not defined here, so the caller must define: colour, port
    1 task in 1 file: nothing wrong
    ");
    assert_snapshot!(check(directory.path(), &["-i", "staging", "--format", "json"]), @r#"
    exit 1
    {
      "version": 1,
      "findings": [
        {
          "weight": "error",
          "path": "site.yaml",
          "line": 3,
          "column": 20,
          "summary": "the variable `colour` is not defined anywhere",
          "notes": [],
          "hints": [
            "if you set it with `-e` when applying, pass the same `-e` here"
          ]
        }
      ],
      "wanted": [],
      "tasks": 1,
      "files": 1
    }
    "#);
    assert!(check(directory.path(), &["-i", "staging", "-e", "colour=red"]).starts_with("exit 0"));
    let site = "- hosts: all\n  tasks:\n    - block:\n        - debug: {msg: \"{{ colour }}\"}\n      when: port == 443\n";
    std::fs::write(directory.path().join("site.yaml"), site).unwrap();
    let output = check(directory.path(), &["-i", "staging"]);
    assert!(
        output.starts_with("exit 0\nwarning: the variable `colour` is not defined anywhere\n"),
        "{output}"
    );
    let directory = directory_with(&files);
    assert!(check(directory.path(), &["-i", "staging"]).starts_with("exit 0"));
}

#[test]
fn installed_external_modules_are_no_findings() {
    let tasks = "- wave: {hand: left}\n- my.own.mine: {}\n- my.own.act: {}\n- merge: {}\n- raw: echo\n  args: {creates: /x}\n- import_role: {name: my.own.b}\n- nowhere: {}\n";
    let directory = directory_with(&[
        ("galaxy.yml", "namespace: my\nname: own\nversion: 1.0.0\n"),
        ("plugins/modules/mine.py", ""),
        ("plugins/action/act.py", ""),
        ("roles/a/library/wave.sh", ""),
        ("roles/a/action_plugins/merge.py", ""),
        ("roles/a/tasks/main.yml", tasks),
        ("roles/b/tasks/main.yml", "- debug: {msg: b}\n"),
    ]);
    assert_snapshot!(check(directory.path(), &["roles/a"]), @r"
    exit 0
    warning: `raw` always runs, whether or not the file exists
     --> roles/a/tasks/main.yml:6:19
      |
    6 |   args: {creates: /x}
      |                   ^^
    hint: `command` and `shell` support `creates` and `removes`

    warning: unknown module `nowhere`
     --> roles/a/tasks/main.yml:8:3
      |
    8 | - nowhere: {}
      |   ^^^^^^^
    hint: run `engine modules` to list the available modules
    hint: other modules are looked up in `library` next to the playbook or role, in collections, and in a locally installed ansible-core

    8 tasks in 2 files: 0 errors, 2 warnings
    ");
}

#[test]
fn standalone_role_may_rely_on_its_plays() {
    let tasks = "- template: {src: roles/b/templates/x.j2, dest: /x}\n  notify: later\n- fetch: {src: /x, dest: x, mode: '0600'}\n";
    let directory = directory_with(&[
        (
            "filter_plugins/twice.py",
            "class FilterModule:\n    def filters(self):\n        return {'twice': lambda x: x * 2}\n",
        ),
        ("roles/a/tasks/main.yml", tasks),
        ("roles/a/tasks/templates/rules.json", "{}\n"),
        ("roles/b/templates/x.j2", "{{ 1 | twice }}\n"),
    ]);
    assert_snapshot!(check(directory.path(), &["roles/a"]), @r"
    exit 0
    warning: no handler is named `later` or listens to it
     --> roles/a/tasks/main.yml:2:11
      |
    2 |   notify: later
      |           ^^^^^
    note: unless the play or another role in it defines the handler

    warning: `fetch` accepts `mode` but ignores it
     --> roles/a/tasks/main.yml:3:35
      |
    3 | - fetch: {src: /x, dest: x, mode: '0600'}
      |                                   ^^^^^^
    hint: set the mode in a `file` task with `delegate_to: localhost` and `become: false`

    2 tasks in 2 files: 0 errors, 2 warnings
    ");
    std::fs::write(directory.path().join("ansible.cfg"), "[defaults]\ninventory = hosts\n")
        .unwrap();
    let output = check(directory.path(), &["roles/a"]);
    assert!(
        output.starts_with("exit 0\nwarning: the inventory `hosts` does not exist\n"),
        "{output}"
    );
}

#[test]
fn filters_and_tests_must_exist() {
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - debug: msg=\"{{ 1 | too_json }} {{ 2 | some.where.else }}\"\n      when: 1 is ood\n";
    let directory = directory_with(&[("site.yml", site)]);
    assert_snapshot!(check(directory.path(), &["site.yml"]), @r#"
    exit 1
    error: there is no filter `too_json`
     --> site.yml:4:14
      |
    4 |     - debug: msg="{{ 1 | too_json }} {{ 2 | some.where.else }}"
      |              ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    hint: did you mean `to_json`?

    warning: there is no filter `some.where.else`
     --> site.yml:4:14
      |
    4 |     - debug: msg="{{ 1 | too_json }} {{ 2 | some.where.else }}"
      |              ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    hint: `engine install some.where` installs its collection

    error: there is no test `ood`
     --> site.yml:5:13
      |
    5 |       when: 1 is ood
      |             ^^^^^^^^
    hint: did you mean `odd`?

    1 task in 1 file: 2 errors, 1 warning
    "#);
}

#[test]
fn controller_files_used_by_tasks_must_exist() {
    let directory = directory_with(&[
        (
            "site.yaml",
            "- hosts: all\n  roles: [site]\n  handlers:\n    - {name: again, script: again.sh}\n  tasks:\n\
             \x20   - block:\n        - copy: {src: motd, dest: /etc/motd}\n          notify: again\n\
             \x20   - copy: {src: on-the-host, dest: /srv/x, remote_src: true}\n\
             \x20   - shell: date > files/made.txt\n      delegate_to: localhost\n\
             \x20   - copy: {src: made.txt, dest: /srv/made.txt}\n\
             \x20   - copy: {src: \"{{ item }}.conf\", dest: /etc/}\n      loop: [a]\n\
             \x20   - template: {src: /srv/only/in/an/image.j2, dest: /srv/page}\n",
        ),
        ("roles/site/files/there.txt", ""),
        (
            "roles/site/tasks/main.yml",
            "- copy: src=deploy.pub\n        dest=/srv/{{ owner }}.pub\n\
             - script: migrate.sh --all now\n- unarchive: {src: app.tar.gz, dest: /srv}\n- unarchive: {src: 'https://example.org/b.tgz', dest: /srv}\n\
             - copy: {src: there.txt, dest: /srv}\n",
        ),
    ]);
    let output = check(directory.path(), &["site.yaml"]);
    let missing: Vec<&str> = output
        .lines()
        .filter(|line| line.starts_with("error") && line.contains("does not exist"))
        .collect();
    assert!(output.contains("warning: the file `a.conf` does not exist"), "{output}");
    assert_eq!(
        missing,
        ["deploy.pub", "migrate.sh", "app.tar.gz", "again.sh", "motd"]
            .map(|name| format!("error: the file `{name}` does not exist")),
        "{output}"
    );
}

#[test]
fn roles_at_known_paths_are_checked_and_others_reported() {
    let directory = directory_with(&[
        (
            "site.yaml",
            "- hosts: all\n  roles:\n    - role: \"{{ playbook_dir }}/shared/web\"\n    - role: \"{{ kind }}\"\n",
        ),
        ("shared/web/tasks/main.yml", "- copyy: {src: a, dest: /b}\n"),
    ]);
    let output = check(directory.path(), &["site.yaml"]);
    assert!(output.contains("copyy"), "{output}");
    assert!(
        output
            .contains("the role `{{ kind }}` was not checked: its name is only known at run time"),
        "{output}"
    );
}

#[test]
fn default_covers_the_inputs_of_a_value() {
    let files = |role_tasks: &'static str| {
        directory_with(&[
            ("hosts", "web1\n"),
            (
                "site.yaml",
                "- hosts: all\n  tasks:\n    - include_role: {name: storage}\n      vars: {folder: \"{{ inner }}\", inner: \"{{ outer }}\"}\n",
            ),
            ("roles/storage/tasks/main.yml", role_tasks),
        ])
    };
    let covered = check(
        files("- debug: {msg: \"{{ folder | default('/srv') }}\"}\n").path(),
        &["-i", "hosts"],
    );
    assert!(covered.contains("nothing wrong"), "{covered}");
    let bare = check(files("- debug: {msg: \"{{ folder }}\"}\n").path(), &["-i", "hosts"]);
    assert!(bare.contains("the variable `outer` is not defined anywhere"), "{bare}");
}

#[test]
fn valid_but_unintended_constructs_are_reported() {
    let directory = directory_with(&[
        ("hosts", "[web]\nweb1\n"),
        (
            "site.yaml",
            "- hosts: wbe\n\
             \x20 tasks:\n\
             \x20   - service: {name: nginx, state: runing}\n\
             \x20   - file: {path: \"/srv/{{ inventory_hostname }}\", state: foldr}\n\
             \x20   - copy: {content: x, dest: /srv/x, mode: 644}\n\
             \x20   - template:\n        src: x.j2\n        dest: /srv/x\n        notify: reload\n",
        ),
        ("x.j2", "x\n"),
        (
            "cloud.yaml",
            "- hosts: localhost\n  tasks:\n    - add_host: {name: new, groups: fresh}\n- hosts: fresh\n  tasks: []\n",
        ),
    ]);
    assert_snapshot!(check(directory.path(), &["-i", "hosts", "site.yaml"]), @r#"
    exit 1
    warning: no host or group matches `wbe`
     --> site.yaml:1:10
      |
    1 | - hosts: wbe
      |          ^^^
    hint: did you mean `web`?

    error: argument `state` of `service` must be one of started, stopped, restarted, reloaded, not "runing"
     --> site.yaml:3:37
      |
    3 |     - service: {name: nginx, state: runing}
      |                                     ^^^^^^

    error: argument `state` of `file` must be one of absent, directory, file, hard, link, touch, not "foldr"
     --> site.yaml:4:60
      |
    4 |     - file: {path: "/srv/{{ inventory_hostname }}", state: foldr}
      |                                                            ^^^^^

    warning: `mode: 644` is a decimal number, which Ansible reads as the mode 1204
     --> site.yaml:5:46
      |
    5 |     - copy: {content: x, dest: /srv/x, mode: 644}
      |                                              ^^^
    hint: write `mode: "0644"`

    error: `template` has no argument `notify`
     --> site.yaml:9:9
      |
    9 |         notify: reload
      |         ^^^^^^
    hint: `notify` is a task keyword: indent it to the same level as `template`

    4 tasks in 1 file: 3 errors, 2 warnings
    "#);
    assert_snapshot!(check(directory.path(), &["-i", "hosts", "cloud.yaml"]), @r#"
    exit 0
    1 task in 1 file: nothing wrong
    "#);
}

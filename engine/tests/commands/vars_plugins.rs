//! Python vars plugins.

use super::ansible_commands::Workspace;

/// Returns a plugin that returns a Python expression, which can use the entity's `name`.
fn plugin(expression: &str) -> String {
    format!(
        "from ansible.inventory.host import Host
from ansible.plugins.vars import BaseVarsPlugin
class VarsModule(BaseVarsPlugin):
    def get_vars(self, loader, path, entities):
        name = entities[0].name
        return {expression}
"
    )
}

fn workspace(files: &[(&str, &str)], tasks: &str) -> Workspace {
    let site = format!("- hosts: a\n  gather_facts: false\n  connection: local\n  tasks: {tasks}");
    Workspace::new(&[&[("site.yml", &*site), ("inventory/hosts", "[web]\na\nb\n")], files].concat())
}

fn apply(workspace: &Workspace, settings: &[(&str, &str)], expected_code: i32) -> String {
    let arguments = ["apply", "--yes", "-i", "inventory", "site.yml"];
    let (output, errors, code) = workspace.run("engine", &arguments, settings, "");
    assert_eq!(code, expected_code, "{output}{errors}");
    output + &errors
}

#[test]
fn hosts_and_groups_are_linked() {
    let probe = plugin(
        "{'seen': '%s %d %s' % ([*sorted(g.name for g in entities[0].get_ancestors())], entities[0].depth, \
         entities[0].get_hosts()[0].vars['rack'])} if name == 'web' else {}",
    );
    let hosts = "[web]\na rack=r7\n[eu:children]\nweb\n[production:children]\neu\n";
    let files = [("vars_plugins/probe.py", &*probe), ("inventory/hosts", hosts)];
    let output = apply(&workspace(&files, "[debug: {var: seen}]"), &[], 0);
    assert!(output.contains("['all', 'eu', 'production'] 3 r7"), "{output}");
}

#[test]
fn files_override_a_plugin_unless_it_is_enabled_after_them() {
    let store = plugin("{'x': 'plugin', 'text': '{{ 6 * 7 }}'} if name == 'web' else {}");
    let files = [
        ("vars_plugins/store.py", &*store),
        ("collections/ansible_collections/my/own/plugins/vars/db.py", &*store),
        ("group_vars/web.yml", "x: file"),
    ];
    let workspace = workspace(&files, "[debug: {msg: '<{{ x }} {{ text }}>'}]");
    for (enabled, expected) in [
        ("host_group_vars", "<file {{ 6 * 7 }}>"),
        ("host_group_vars,store", "<plugin "),
        ("host_group_vars,my.own.db", "<plugin "),
    ] {
        let output = apply(&workspace, &[("ANSIBLE_VARS_ENABLED", enabled)], 0);
        assert!(output.contains(expected), "{enabled}: {output}");
    }
    let output = apply(&workspace, &[("ANSIBLE_VARS_ENABLED", "my.own.absent")], 1);
    assert!(output.contains("`my.own.absent` is enabled, but not installed"), "{output}");
}

#[test]
fn plugins_hosts_and_groups_can_appear_during_a_run() {
    let store = plugin("{'own': name} if isinstance(entities[0], Host) else {'in_' + name: True}");
    let files = [
        ("roles/app/vars_plugins/store.py", &*store),
        ("roles/app/defaults/main.yml", "own: default"),
        ("roles/app/tasks/main.yml", "- assert: {that: own == 'a'}"),
    ];
    let tasks = "
    - include_role: {name: app}
    - add_host: {name: c}
    - group_by: {key: new}
    - assert: {that: [hostvars.c.own == 'c', in_new]}";
    apply(&workspace(&files, tasks), &[], 0);
}

#[test]
fn a_failure_stops_only_the_runs_that_need_the_host() {
    for (host, code) in [("a", 1), ("b", 0)] {
        let store = plugin(&format!("1 / 0 if name == '{host}' else dict()"));
        let tasks = "[copy: {dest: ./out, content: x}]";
        let workspace = workspace(&[("vars_plugins/store.py", &*store)], tasks);
        apply(&workspace, &[], code);
        assert_eq!(workspace.path().join("out").exists(), code == 0);
    }
}

#[test]
fn loaded_files_keep_their_templates_and_secrets() {
    let store = plugin(
        "dict(loader.load_from_file('plain.yml', trusted_as_template=True), \
         word='<' + loader.load_from_file('vault.yml')['word'])",
    );
    let files = [
        ("vars_plugins/store.py", &*store),
        ("plain.yml", "sum: '{{ 6 * 7 }}'\nkept: !unsafe '{{ 1 }}'"),
        ("vault.yml", "word: swordfish"),
        ("key", "1234"),
    ];
    let tasks = "
    - debug: {msg: '{{ sum }} {{ kept }}'}
    - debug: {var: word}
    - copy: {dest: ./out, content: '{{ word }}'}";
    let workspace = workspace(&files, tasks);
    let settings = [("ANSIBLE_VAULT_PASSWORD_FILE", "key")];
    assert_eq!(workspace.run("engine", &["vault", "encrypt", "vault.yml"], &settings, "").2, 0);
    let output = apply(&workspace, &settings, 0);
    assert!(output.contains("42 {{ 1 }}") && !output.contains("swordfish"), "{output}");
    assert_eq!(std::fs::read_to_string(workspace.path().join("out")).unwrap(), "<swordfish");
}

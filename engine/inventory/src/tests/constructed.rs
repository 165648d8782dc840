//! Tests for the `constructed` and `generator` plugins.

use super::*;

/// The expected values come from running ansible-inventory 2.19.14 on the same files.
#[test]
fn computed_inventories() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        std::fs::write(directory.path().join(name), text).unwrap();
        directory.path().join(name).display().to_string()
    };
    let hosts = file(
        "a.yaml",
        "all:\n  hosts:\n    web1: {tags: {Name: 'w 1', env: '', 1: ~}, os: '', roles: [db, '', ~], n: 3}\n    web2: {os: bsd-x}\n",
    );
    let computed = file(
        "b.yaml",
        "plugin: ansible.builtin.constructed\n\
         compose: {double: n * 2, name: \"inventory_hostname ~ '-x'\", lost: nothing}\n\
         groups: {threes: n | default(0) == 3, web-like: inventory_hostname is match('web'), bad: nope.x}\n\
         keyed_groups:\n\
         - {key: os, prefix: os, default_value: none, parent_group: systems}\n\
         - {key: tags, prefix: tag, default_value: run}\n\
         - {key: tags, separator: '-', trailing_separator: false}\n\
         - {key: roles, prefix: r}\n\
         leading_separator: false\n",
    );
    let inventory = Inventory::read(&[hosts.clone(), computed]).unwrap();
    assert_eq!(
        inventory.groups_of("web1").join(" "),
        "Name_w_1 _ env os_none r_ r_None r_db systems tag_1_run tag_Name_w_1 tag_env_run threes web_like"
    );
    assert_eq!(inventory.groups_of("web2").join(" "), "os_bsd_x systems web_like");
    let web1 = vars(&inventory, "web1");
    assert_eq!(
        (&web1["double"], &web1["name"], web1.get("lost")),
        (&serde_json::json!(6), &serde_json::json!("web1-x"), None)
    );
    let wrong = file("c.yaml", "plugin: constructed\nkeyed_groups: [{key: n}]\n");
    assert!(
        Inventory::read(&[hosts.clone(), wrong.clone()]).unwrap_err()[0]
            .summary
            .starts_with("Invalid group name format")
    );
    let lenient = ReadOptions { lenient: true, ..ReadOptions::default() };
    let inventory = Inventory::read_with(&[hosts, wrong.clone()], &lenient).unwrap();
    assert_eq!((inventory.hosts.len(), inventory.warnings.len()), (2, 2));
    let broken = file("d.yaml", "plugin: generator\nlayers: {}\n");
    assert!(Inventory::read_with(&[broken], &ReadOptions { needs_one: true, ..lenient }).is_err());
    let generated = file(
        "g.yaml",
        "plugin: generator\nhosts:\n  name: '{{ a }}-{{ b }}'\n  parents: [{name: 'g_{{ a }}', vars: {letter: '{{ a }}', deep: {x: '{{ a }}'}}, \
         parents: [{name: all_of_it}]}]\nlayers: {a: [x, y], b: [1, 2]}\n",
    );
    let inventory = Inventory::read(&[generated]).unwrap();
    assert_eq!(inventory.hosts_of("all_of_it").join(" "), "x-1 x-2 y-1 y-2");
    assert_eq!(
        vars(&inventory, "y-2"),
        serde_json::json!({"deep": {"x": "{{ a }}"}, "letter": "y"})
    );
}

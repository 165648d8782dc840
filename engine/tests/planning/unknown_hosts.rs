//! Hosts and groups that are known only after apply.

use super::calls::PROBE;
use crate::support::project::Project;

fn project(tasks: &str) -> Project {
    Project::new(&[
        (
            "inventory/hosts",
            "[web]\none\n[db]\ntwo\n[on_x]\n[apps:children]\non_x\n[all:vars]\nansible_connection=local",
        ),
        ("inventory/group_vars/in_x.yaml", "colour: red"),
        ("group_vars/on_x.yaml", "size: large"),
        ("site.yaml", &format!("- hosts: one\n  gather_facts: false\n  tasks:{PROBE}{tasks}")),
    ])
}

#[test]
fn a_play_is_reviewed_for_hosts_of_unknown_names() {
    for (name, hosts) in [
        ("{{ probe.stdout }}{{ item }}", ["x1", "x2"]),
        ("{{ groups.all[probe.rc + item - 1] }}", ["one", "two"]),
    ] {
        let project = project(&format!(
            "
    - {{add_host: {{name: '{name}', groups: late, rank: '{{{{ item }}}}'}}, loop: [1, 2]}}
- hosts: late
  tasks:
    - copy: {{dest: 'of-{{{{ inventory_hostname }}}}', content: \"{{{{ lookup('env', 'STAGE') }}}} {{{{ rank }}}}\"}}
      notify: Log
  handlers:
    - {{name: Log, shell: 'echo {{{{ ansible_system }}}} {{{{ ansible_play_hosts | length }}}} >> log'}}"
        ));
        let plan = project.run_with(0, "plan -i inventory --out plan.json", &[("STAGE", "test")]);
        assert!(plan.contains("? copy of-(known after apply)"), "{plan}");
        project.run_with(0, "apply plan.json", &[("STAGE", "test")]);
        assert_eq!(
            hosts.map(|host| project.lines(&format!("of-{host}")).concat()),
            ["test 1", "test 2"]
        );
        assert_eq!(project.lines("log"), ["Linux 2"; 2]);

        project.run_with(0, "plan -i inventory --out plan.json", &[("STAGE", "test")]);
        project.run_with(5, "apply plan.json", &[("STAGE", "live")]);
        assert_eq!(project.lines(&format!("of-{}", hosts[0])), ["test 1"]);
    }
}

#[test]
fn whatever_depends_on_an_unknown_group_is_unknown() {
    for (expression, value, is_known) in [
        ("groups.on_x | join", "one", false),
        ("groups['apps'] | length", "1", false),
        ("groups.in_x[0]", "one", false),
        ("groups.get('in_x', []) | length", "1", false),
        ("groups.in_x | default([]) | length", "1", false),
        ("'in_x' in groups", "True", false),
        ("'in_x' in group_names", "True", false),
        ("query('inventory_hostnames', 'in_x') | join", "one", false),
        ("colour", "red", false),
        ("size | default('small')", "large", false),
        ("groups.db | join", "two", true),
        ("groups.all | length", "2", true),
        ("hostvars.two.group_names | join", "db", true),
    ] {
        let project = project(&format!(
            "
    - {{group_by: {{key: '{{{{ item }}}}_{{{{ probe.stdout }}}}'}}, loop: ['on', 'in']}}
    - copy: {{dest: out, content: \"is {{{{ {expression} }}}}\"}}"
        ));
        let plan = project.run(0, "plan -i inventory --strict --out plan.json");
        assert_eq!(plan.contains("is (known after apply)"), !is_known, "{expression}\n{plan}");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("out"), [format!("is {value}")]);
    }
}

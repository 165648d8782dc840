//! `--prune` removes resources within their play and wave.

use crate::support::project::Project;

const HOSTS: &str = "a\nb\n[all:vars]\nansible_connection=local\n";
const ROLLING: &str = "
- hosts: all
  gather_facts: false
  serial: 1
  handlers:
    - {name: Reload, shell: 'echo *.conf >>log'}
  tasks:
    - name: Site
      copy: {dest: '{{ playbook_dir }}/{{ inventory_hostname }}-{{ site }}.conf', content: x}
      notify: Reload
  post_tasks:
    - command: test ! -e broken
    - name: Enable
      copy: {dest: '{{ playbook_dir }}/{{ inventory_hostname }}.enabled', content: x}
";

fn deployed(site: &str) -> Project {
    let project = Project::new(&[("hosts", HOSTS), ("site.yaml", site)]);
    project.run(0, "apply -y -i hosts -e site=old");
    project.write("log", "");
    project
}

#[test]
fn each_wave_is_pruned_before_its_handlers() {
    for source in ["-i hosts --prune", "plan.json"] {
        let project = deployed(ROLLING);
        project.run(0, "plan -i hosts -e site=new --prune --out plan.json");
        project.run(0, &format!("apply -y -e site=new {source}"));
        assert_eq!(project.lines("log"), ["a-new.conf b-old.conf", "a-new.conf b-new.conf"]);
        project.run(0, "drift -i hosts");
    }
}

#[test]
fn a_failed_health_check_spares_the_later_waves() {
    let without_handlers = ROLLING.replace("notify: Reload", "");
    for site in [ROLLING, without_handlers.split("    - name: Enable").next().unwrap()] {
        let project = deployed(site);
        project.write("broken", "");
        project.run(3, "apply -y -i hosts -e site=new --prune");
        assert_eq!(
            ["a-old.conf", "b-old.conf"].map(|name| project.path(name).exists()),
            [false, true]
        );
    }
}

#[test]
fn the_resources_of_a_later_include_are_left_alone() {
    let play = |site: &str| {
        format!(
            "- {{hosts: a, gather_facts: false, vars: {{site: {site}}}, handlers: [{{name: Reload, debug: {{}}}}], tasks: [include_tasks: outer.yaml]}}\n"
        )
    };
    let project = Project::new(&[
        ("hosts", HOSTS),
        ("site.yaml", &(play("one") + &play("two"))),
        ("outer.yaml", "- include_tasks: inner.yaml"),
        (
            "inner.yaml",
            "- {copy: {dest: '{{ playbook_dir }}/{{ site }}', content: x}, notify: Reload}",
        ),
    ]);
    project.run(0, "apply -y -i hosts");
    project.run(0, "plan -i hosts --prune --detailed-exitcode");
}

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

#[test]
fn a_link_goes_with_its_target_even_if_the_play_was_renamed() {
    let link = "    - file: {state: link, src: '{{ inventory_hostname }}-{{ site }}.conf', dest: '{{ playbook_dir }}/link-{{ site }}.conf'}\n  post_tasks:";
    let site = ROLLING.replace("hosts: all", "hosts: a").replace("  post_tasks:", link);
    let project = deployed(&site);
    project.write(
        "site.yaml",
        site.replace("serial: 1", "name: Renamed").replace("Reload", "Refresh"),
    );
    project.run(0, "apply -y -i hosts -e site=new --prune");
    assert_eq!(project.lines("log"), ["a-new.conf link-new.conf"]);
}

#[test]
fn a_file_stays_while_a_kept_file_refers_to_it() {
    let project = Project::with_tasks(
        " [{copy: {dest: '{{ playbook_dir }}/{{ item }}', content: x}, loop: '{{ files.split(\",\") }}'}]",
    );
    project.run(0, "apply -y -i localhost, -c local -e files=site,key,tls.conf,other");
    project.write("site", format!("key {}; include tls.conf;", project.path("key").display()));
    project.run(2, "apply -y -i localhost, -c local -e files=new --prune");
    assert_eq!(
        ["key", "tls.conf", "other"].map(|name| project.path(name).exists()),
        [true, true, false]
    );
}

#[test]
fn a_skipped_item_of_an_include_protects_only_itself() {
    let project = Project::with_tasks(" [{include_tasks: user.yaml, loop: '{{ team | list }}'}]");
    project.write(
        "user.yaml",
        "- {copy: {dest: '{{ playbook_dir }}/{{ item }}', content: x}, when: item not in guests}",
    );
    for (team, guests, code) in [("abc", "c", 0), ("ac", "c", 0), ("ac", "ac", 2)] {
        project.run(
            code,
            &format!("apply -y -i localhost, -c local --prune -e team={team} -e guests={guests}"),
        );
    }
    assert_eq!(["a", "b"].map(|name| project.path(name).exists()), [true, false]);
}

#[test]
fn a_skipped_task_file_does_not_protect_another_role() {
    let write = "- copy: {dest: '{{ playbook_dir }}/{{ role_name }}.conf', content: x}";
    let project = Project::new(&[
        ("hosts", HOSTS),
        ("roles/base/tasks/main.yaml", "- {include_tasks: extra.yaml, when: extra | bool}"),
        ("roles/base/tasks/extra.yaml", write),
        ("roles/guest/tasks/main.yaml", write),
    ]);
    for (roles, extra) in [("base, guest", true), ("base", false)] {
        project
            .write("site.yaml", format!("- {{hosts: a, gather_facts: false, roles: [{roles}]}}"));
        project
            .run(if extra { 0 } else { 2 }, &format!("apply -y -i hosts --prune -e extra={extra}"));
    }
    assert_eq!(["base.conf", "guest.conf"].map(|name| project.path(name).exists()), [true, false]);
}

#[test]
fn a_loop_over_missing_files_keeps_those_that_exist() {
    let project = Project::with_tasks(
        "
    - {stat: {path: '{{ playbook_dir }}/{{ item }}'}, loop: [seed], register: found}
    - copy: {dest: '{{ playbook_dir }}/{{ item.item }}', content: x}
      loop: \"{{ found.results | rejectattr('stat.exists') }}\"",
    );
    for _ in 0..2 {
        project.run(0, "apply -y -i localhost, -c local --prune");
    }
    assert!(project.path("seed").exists());
}

#[test]
fn a_new_skipped_item_does_not_protect_a_leaver() {
    let project = Project::with_tasks(
        " [{copy: {dest: '{{ playbook_dir }}/{{ item }}', content: x}, loop: '{{ team | list }}', when: item not in guests}]",
    );
    for (team, guests, code) in [("abc", "d", 0), ("acd", "cd", 2)] {
        project.run(
            code,
            &format!("apply -y -i localhost, -c local --prune -e team={team} -e guests={guests}"),
        );
    }
    assert_eq!(["b", "c"].map(|name| project.path(name).exists()), [false, true]);
}

#[test]
fn a_validation_does_not_see_the_old_file() {
    let check = "    - {shell: 'test $(ls a-*.conf | wc -l) = 1', changed_when: false}";
    let project =
        deployed(&ROLLING.replace("  post_tasks:\n    - command: test ! -e broken", check));
    project.run(0, "apply -y -i hosts -e site=new --prune");
}

#[test]
fn a_renamed_host_is_pruned_before_its_handlers() {
    for fails_first in [false, true] {
        let project =
            Project::new(&[("hosts", "a ansible_connection=local"), ("site.yaml", ROLLING)]);
        project.run(0, "apply -y -i hosts -e site=old");
        project.write("hosts", "z ansible_connection=local");
        if fails_first {
            project.write("broken", "");
            project.run(3, "apply -y -i hosts -e site=new");
            std::fs::remove_file(project.path("broken")).unwrap();
        }
        project.write("log", "");
        project.run(0, "plan -i hosts -e site=new --prune --out plan.json");
        project.run(0, "apply -y -e site=new plan.json");
        assert_eq!(project.lines("log"), ["z-new.conf"]);
    }
}

#[test]
fn another_instance_on_the_machine_is_not_a_former_name() {
    let project = deployed(ROLLING);
    for name in ["a", "z"] {
        project.write("hosts", format!("{name} ansible_connection=local"));
        project.run(0, "apply -y -i hosts -e site=old --prune");
    }
    assert!(project.path("a-old.conf").exists() && project.path("b-old.conf").exists());
}

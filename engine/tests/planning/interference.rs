//! What others change after an apply has checked its plan never reaches the host. A policy runs at that
//! moment, so the tests use one to interfere. `tests/tests/runs/contract` does the same for every module.

use crate::support::project::Project;

const PROBE: &str = "\n    - {command: echo 1, register: probe}";

/// Checks that the saved plan of these tasks applies, unless `interference` has run. `output` is a file
/// that must then not contain the word "unreviewed".
#[track_caller]
fn check(setup: &str, tasks: &str, interference: &str, output: &str) {
    for is_disturbed in [false, true] {
        let project = Project::with_tasks(&format!("{PROBE}\n    {tasks}"));
        let mut shell = std::process::Command::new("sh");
        assert!(
            shell.args(["-ec", setup]).current_dir(project.path("")).status().unwrap().success()
        );
        project.run(0, "plan -i localhost, -c local site.yaml --out plan.json");
        project.write("policy", if is_disturbed { interference } else { "" });
        let printed =
            project.run(if is_disturbed { 5 } else { 0 }, "apply plan.json --policy sh\tpolicy");
        assert!(!project.lines(output).concat().contains("unreviewed"), "{printed}");
        assert!(is_disturbed || project.path(output).exists(), "{printed}");
    }
}

#[test]
fn a_script_with_an_unknown_argument_is_an_input() {
    let tasks = "- script: run.sh 'a {{ probe.stdout }}'";
    check(
        r"printf '#!/bin/sh\ntouch out\n' >run.sh",
        tasks,
        "echo 'echo unreviewed >out' >>run.sh",
        "out",
    );
}

#[test]
fn an_unknown_section_of_a_template_is_an_input() {
    let setup = "echo '{% if probe.stdout %}reviewed{% endif %}' >a.j2";
    check(setup, "- template: {src: a.j2, dest: ./out}", "sed -i s/rev/unrev/ a.j2", "out");
}

#[test]
fn the_files_that_an_unknown_section_reads_are_inputs() {
    for read in [r#"{% include "part" %}"#, r#"{{ lookup("file", "part") }}"#] {
        let setup = format!("touch part; echo '{{% if probe.stdout %}}{read}{{% endif %}}' >a.j2");
        check(&setup, "- template: {src: a.j2, dest: ./out}", "echo unreviewed >part", "out");
    }
}

#[test]
#[ignore = "needs rsync"]
fn a_checkout_that_the_plan_updates_can_be_synchronized() {
    let project = Project::with_tasks(
        "
    - git: {repo: '{{ playbook_dir }}/origin', dest: '{{ playbook_dir }}/tree', version: main}
    - synchronize: {src: tree/, dest: '{{ playbook_dir }}/out'}",
    );
    let setup = "commit() { echo $1 >origin/a; git -C origin add a; git -C origin -c user.name=a -c user.email=a commit -qm $1; }
        git init -qb main origin; commit old; git clone -q origin tree; commit new";
    let mut shell = std::process::Command::new("sh");
    assert!(shell.args(["-ec", setup]).current_dir(project.path("")).status().unwrap().success());
    project.run(0, "plan -i localhost, -c local site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out/a"), ["new"]);
}

#[test]
fn the_files_that_a_partly_unknown_name_may_select_are_inputs() {
    let tasks = "- copy: {src: 'app-{{ probe.stdout }}.conf', dest: ./out}";
    check("mkdir files; touch files/app-1.conf", tasks, "echo unreviewed >files/app-1.conf", "out");
}

#[test]
fn an_added_variable_file_is_an_input() {
    let setup = "mkdir -p group_vars/all; echo 'word: a' >group_vars/all/a.yaml";
    let tasks = "- copy: {content: '{{ probe.stdout ~ word }}', dest: ./out}";
    check(setup, tasks, "echo 'word: unreviewed' >group_vars/all/b.yaml", "out");
}

#[test]
#[ignore = "needs rsync"]
fn the_source_of_synchronize_is_an_input() {
    let setup = "mkdir tree host; echo reviewed >tree/a";
    let sync = "- synchronize: {src: tree/, dest: '{{ playbook_dir }}/host/out1'}";
    let unknown_destination = sync.replace("out1", "out{{ probe.stdout }}");
    let after_a_write = format!("- copy: {{content: x, dest: ./tree/version}}\n    {sync}");
    for tasks in [sync, &unknown_destination, &after_a_write] {
        check(setup, tasks, "echo unreviewed >tree/a", "host/out1/a");
    }
    for tasks in [&unknown_destination, &after_a_write] {
        check(setup, tasks, "echo unreviewed >tree/added", "host/out1/a");
    }
}

#[test]
#[ignore = "needs rsync"]
fn the_changes_that_synchronize_does_not_list_are_held_to_their_names() {
    let setup = "mkdir tree out; cd tree; seq 1000 1599 | xargs touch; cp -p 1599 ../out; cp -p 1598 ../spare";
    let project = Project::with_tasks(
        "\n    - synchronize: {src: tree/, dest: '{{ playbook_dir }}/out', times: true}",
    );
    let shell = |line| {
        std::process::Command::new("sh").args(["-ec", line]).current_dir(project.path("")).status()
    };
    assert!(shell(setup).unwrap().success());
    project.run(0, "plan -i localhost, -c local site.yaml --out plan.json");
    // As many changes remain, but one of them is another.
    assert!(shell("rm out/1599; mv spare out/1598").unwrap().success());
    project.run(5, "apply plan.json");
    assert!(!project.path("out/1599").exists());
}

#[test]
fn the_allowance_reaches_only_the_end_state_that_was_shown() {
    let tasks = "- get_url: {url: 'file://{{ playbook_dir }}/upstream', dest: ./out}";
    check("echo reviewed >upstream", tasks, "echo unreviewed >upstream", "out");
}

#[test]
fn a_colleague_cannot_enable_a_skipped_task() {
    for task in ["shell: echo unreviewed >out", "copy: {content: unreviewed, dest: ./out}"] {
        let tasks = format!(
            "- {{stat: {{path: marker}}, register: marker}}\n    - {task}\n      when: not marker.stat.exists"
        );
        check("touch marker out", &tasks, "rm marker", "out");
    }
}

#[test]
fn the_work_of_a_background_job_is_not_taken_for_a_hotfix() {
    let site = "
- hosts: a
  gather_facts: false
  tasks:
    - {shell: 'until [ -e go ]; do sleep 0.05; done; echo broken >out; touch done', async: 60, poll: 0}
- hosts: b
  gather_facts: false
  tasks:
    - shell: touch go; until [ -e done ]; do sleep 0.05; done
- hosts: a
  gather_facts: false
  tasks:
    - copy: {content: managed, dest: ./out}
";
    let project = Project::new(&[("site.yaml", site), ("out", "managed")]);
    project.run(0, "plan -i a,b -c local --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out"), ["managed"]);
}

#[test]
fn a_hotfix_for_a_later_play_stops_its_host_before_the_next_change() {
    let play = |host: &str, task: &str| {
        format!("- {{hosts: {host}, gather_facts: false, tasks: [{task}]}}\n")
    };
    let copy = |name: &str| play("web", &format!("copy: {{content: x, dest: ./{name}}}"));
    // To `web`, the task of `db` is somebody else's change.
    for (target, code) in [("unrelated", 0), ("last", 5)] {
        let hotfix = play("db", &format!("shell: echo hotfix >{target}"));
        let site = [copy("first"), hotfix, copy("first"), copy("new"), copy("last")].concat();
        let project = Project::new(&[("site.yaml", &site), ("first", "x"), ("last", "x")]);
        project.run(0, "plan -i web,db -c local site.yaml --out plan.json");
        let printed = project.run(code, "apply plan.json --forks 1");
        assert_eq!(project.lines(target), ["hotfix"], "{printed}");
        assert_eq!(project.path("new").exists(), code == 0, "{printed}");
    }
}

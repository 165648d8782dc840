//! The four guarantees of plans, between tasks that share a resource.

use crate::support::launcher;
use crate::support::project::Project;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

const REMOVAL_LINE: &str = "Removes, if an earlier step creates it: file build.tmp\n";
const RESTART: &str = "\n  handlers:\n    - {name: Restart, command: touch restarted}";

#[track_caller]
fn plan_and_apply(project: &Project) -> String {
    project.run(0, "plan --out plan.json");
    let plan = project.run(0, "show -v plan.json");
    project.run(0, "apply plan.json");
    plan
}

#[test]
fn generated_sequences_keep_them() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/tools/plans/guarantees.py");
    let mut command = Command::new("python3");
    command.arg("-B").arg(script).args(["--engine", launcher::ENGINE, "--seeds", "0-23"]);
    launcher::run(&mut command, 0);
}

fn build_and_clean(build: &str) -> Project {
    let project = Project::with_tasks(&format!(
        "\n    - {build}\n    - {{file: {{path: build.tmp, state: absent}}, notify: Restart}}{RESTART}"
    ));
    for name in ["build", "build.sh"] {
        project.write(name, "mkdir build.tmp");
    }
    project
}

#[test]
fn a_possible_removal_is_listed_whatever_the_command_is_called() {
    for build in
        ["command: sh build", "command: sh build.sh", "{command: sh build, changed_when: false}"]
    {
        let project = build_and_clean(build);
        let plan = plan_and_apply(&project);
        assert!(plan.contains(REMOVAL_LINE) && !plan.contains("to remove"), "{build}\n{plan}");
        assert!(!project.path("build.tmp").exists() && project.path("restarted").exists());
    }
}

#[test]
fn a_rule_accepts_a_possible_removal_but_refuses_to_make_it() {
    let project = build_and_clean("command: sh build.sh");
    let comment = project.run(0, "plan --format markdown --fail-on remove --out plan.json");
    assert!(comment.contains("- `file build.tmp`"), "{comment}");
    project.run(6, "apply plan.json");
    assert!(project.path("build.tmp").exists());
}

#[test]
fn a_missing_target_is_not_listed_if_nothing_can_create_it() {
    let plan = build_and_clean("debug: {}").run(0, "plan --detailed-exitcode");
    assert!(!plan.contains("build.tmp"), "{plan}");
}

#[test]
fn what_a_command_may_rebuild_is_not_installed_unreviewed() {
    for install in [
        "copy: {src: out/node, dest: live/node, remote_src: true}",
        "assemble: {src: out, dest: live/node}",
        "unarchive: {src: out.tar, dest: live, remote_src: true}",
    ] {
        let project = Project::with_tasks(&format!(
            "\n    - command: sh build\n    - {{{install}, notify: Restart}}{RESTART}"
        ));
        project
            .write("build", "mkdir -p out live; cp version out/node; tar cf out.tar -C out node");
        project.write("version", "1");
        project.run(0, "apply --yes");
        project.write("version", "22");
        let plan = plan_and_apply(&project);
        let module = install.split(':').next().unwrap();
        assert!(plan.contains(&format!("? {module} live")), "{plan}");
        assert!(plan.contains("? command touch restarted"), "{plan}");
        assert_eq!(project.lines("live/node"), ["22"]);
    }
}

#[test]
fn a_file_that_a_task_sets_after_a_command_is_known() {
    let project = Project::with_tasks(
        "
    - command: sh build
    - copy: {dest: source, content: ours}
    - copy: {src: source, dest: live, remote_src: true}",
    );
    project.write("build", "echo theirs >source");
    project.write("source", "ours");
    let plan = plan_and_apply(&project);
    assert!(plan.contains("+ file live  mode") && plan.contains("  +ours\n"), "{plan}");
}

#[test]
fn a_module_may_be_named_like_a_kind_of_resource() {
    for name in ["setting", "database", "container", "directory", "task"] {
        let project = Project::with_tasks(&format!(
            "\n    - {name}:\n    - copy: {{dest: conf, content: ours}}"
        ));
        // The comment makes it a module with check mode.
        let module = format!(
            "#!/usr/bin/env python3\n# WANT_JSON supports_check_mode=True\nimport json, sys\n\
             if not json.load(open(sys.argv[1]))['_ansible_check_mode']:\n    \
             open({:?}, 'w').write('default')\nprint(json.dumps(dict(changed=True, diff=dict(before='a', after='b'))))\n",
            project.path("conf")
        );
        project.write(&format!("library/{name}.py"), module);
        project.write("conf", "ours");
        // Any change to a built-in `container` replaces it.
        project.run(0, "plan --fail-on replace");
        plan_and_apply(&project);
        assert_eq!(project.lines("conf"), ["ours"], "{name}");
    }
}

#[test]
fn tasks_in_check_mode_are_not_pending() {
    let project = Project::with_tasks(
        "
    - check_mode: true
      block:
        - file: {path: zones, state: directory}
        - {copy: {dest: zones/db, content: x}, register: zone}
        - command: touch ran
    - {stat: {path: zones}, register: zones}
    - assert: {that: [zone is changed, not zones.stat.exists]}",
    );
    project.run(0, "plan --detailed-exitcode --out plan.json");
    project.run(0, "apply plan.json");
    assert!(!project.path("zones").exists() && !project.path("ran").exists());
}

#[test]
fn a_task_in_check_mode_notifies_its_handler() {
    let project = Project::with_tasks(&format!(
        "\n    - {{copy: {{dest: zone, content: x}}, check_mode: true, notify: Restart}}{RESTART}"
    ));
    let plan = plan_and_apply(&project);
    assert!(plan.contains("1 host, 1 to run.") && project.path("restarted").exists(), "{plan}");
}

#[test]
fn an_answer_is_known_only_before_a_change() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let project = Project::with_tasks(&format!(
        "
    - copy: {{dest: release, content: '{{{{ wanted }}}}'}}
    - {{uri: {{url: 'http://{}/', return_content: true, use_proxy: false}}, register: page}}
    - assert: {{that: page.content == wanted}}
    - copy: {{dest: serving, content: 'release {{{{ page.content }}}}'}}",
        server.local_addr().unwrap()
    ));
    project.write("release", "old");
    let release = project.path("release");
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
            let body = std::fs::read_to_string(&release).unwrap();
            write!(stream, "HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\n{body}").unwrap();
        }
    });
    assert!(project.run(0, "plan -e wanted=old").contains("\"release old\""));
    let plan = project.run(0, "plan -e wanted=new --out plan.json");
    assert!(plan.contains("\"release (known after apply)\""), "{plan}");
    project.run(0, "apply plan.json -e wanted=new");
    assert_eq!(project.lines("serving"), ["release new"]);
}

#[test]
fn a_recursive_change_covers_the_files_that_exist_during_the_apply() {
    let project = Project::with_tasks(
        "\n    - file: {path: data, state: directory, mode: o-rwx, recurse: true}",
    );
    (10..60).for_each(|number| project.write(&format!("data/{number}.sst"), ""));
    let plan = project.run(0, "plan --out plan.json");
    assert!(plan.contains("50 entries (10.sst, 11.sst, 12.sst, …)"), "{plan}");
    assert!(!project.lines("plan.json").concat().contains("13.sst"));
    std::fs::remove_file(project.path("data/10.sst")).unwrap();
    project.write("data/new.sst", "");
    project.run(0, "apply --strict plan.json");
    assert_eq!(project.path("data/new.sst").metadata().unwrap().mode() & 0o7, 0);
    project.run(0, "plan --detailed-exitcode");
}

#[test]
fn every_plan_shows_the_commands_that_report_no_change() {
    let project = Project::with_tasks("\n    - {command: touch quiet, changed_when: false}");
    let plan = project.run(0, "plan --detailed-exitcode");
    assert!(plan.contains("without reporting a change:\n  ! command touch quiet"), "{plan}");
}

#[test]
fn a_skipped_removal_is_listed_if_a_command_may_enable_it() {
    for (rule, code) in [("", 0), (" --fail-on remove", 6)] {
        let project = Project::with_tasks(
            "
    - command: rm conf
    - {stat: {path: conf}, register: conf}
    - {file: {path: cache, state: absent}, when: not conf.stat.exists}
    - {file: {path: data, state: absent}, when: false}",
        );
        for name in ["conf", "cache/entry", "data"] {
            project.write(name, "");
        }
        let plan = project.run(0, &format!("plan -v --out plan.json{rule}"));
        assert!(plan.contains("? - file cache") && !plan.contains("file data"), "{plan}");
        project.run(code, "apply plan.json");
        assert_eq!(project.path("cache").exists(), code != 0);
    }
}

#[test]
fn a_checksum_is_known_only_if_no_step_may_change_the_file() {
    for (command, is_known) in [("sh upgrade", false), ("rm conf", false), ("rm upgrade", true)] {
        let project = Project::with_tasks(&format!(
            "
    - command: {command}
    - {{stat: {{path: conf}}, register: conf}}
    - copy: {{dest: sum, content: '{{{{ conf.stat.checksum | default(0) }}}}'}}"
        ));
        project.write("conf", "old");
        project.write("upgrade", "echo new >conf");
        let plan = plan_and_apply(&project);
        assert_eq!(!plan.contains("known after apply"), is_known, "{command}\n{plan}");
    }
}

#[test]
fn a_rescue_is_planned_if_a_condition_of_until_does_not_hold_yet() {
    let project = Project::with_tasks(
        "
    - block: [{stat: {path: ready}, register: ready, until: ready.stat.exists, retries: 1, delay: 0}]
      rescue: [copy: {dest: rescued, content: x}]",
    );
    plan_and_apply(&project);
    assert!(project.path("rescued").exists());
}

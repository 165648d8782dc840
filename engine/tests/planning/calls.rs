//! A saved plan holds each task to its reviewed arguments, and does not refuse on a guess.

use crate::support::project::Project;

pub(super) const REFUSED: &str = "was stopped before a change that is not in the plan";
pub(super) const ALLOWED: &str = "Not in the plan, but needed after";

/// Makes `probe.rc` and `probe.stdout` unknown in a plan, which needs a literal `changed_when: false`
/// to run a command.
pub(super) const PROBE: &str = "\n    - {command: echo x, register: probe, changed_when: 1 > 2}";

fn read(project: &Project, name: &str) -> String {
    project.lines(name).join("\n")
}

#[test]
fn checking_a_saved_plan_reports_whether_it_is_valid() {
    let project = Project::with_tasks("\n    - copy: {dest: out, content: new}");
    project.run(0, "plan --out plan.json");
    assert!(project.run(0, "apply plan.json --check").contains("still valid"));
    assert!(!project.path("out").exists());
    project.write("out", "by hand");
    assert!(!project.run(5, "apply plan.json --check").contains("still valid"));
}

#[test]
fn known_arguments_are_shown_and_enforced_whatever_else_is_unknown() {
    let value = "{{ lookup('env', 'DATABASE') }}";
    for task in [
        format!("{{copy: {{dest: out, content: \"{value}\"}}, when: probe.rc == 0}}"),
        format!(
            "{{copy: {{dest: \"ou{{{{ 't' * probe.stdout | length }}}}\", content: \"{value}\"}}}}"
        ),
        format!(
            "{{lineinfile: {{path: out, line: \"{value}\", create: \"{{{{ probe.rc == 0 }}}}\"}}}}"
        ),
        format!(
            "{{copy: {{dest: out, content: \"{value}\"}}, loop: \"{{{{ probe.stdout_lines }}}}\"}}"
        ),
        format!("{{shell: {{cmd: cat > out, stdin: \"{value}\"}}, when: probe.rc == 0}}"),
        format!(
            "{{block: [{{command: 'false'}}], rescue: [{{copy: {{dest: out, content: \"{value}\"}}}}]}}"
        ),
        "{include_tasks: more.yaml, when: probe.rc == 0}".to_owned(),
    ] {
        let project = Project::with_tasks(&format!("{PROBE}\n    - {task}"));
        project.write("more.yaml", format!("- copy: {{dest: out, content: \"{value}\"}}"));
        let plan = project.run_on_terminal("plan --out plan.json", &[("DATABASE", "staging")]);
        let unfolded = || project.run_on_terminal("plan -v", &[("DATABASE", "staging")]);
        let plan = if task.contains("rescue") { unfolded() } else { plan };
        assert!(plan.contains("staging"), "{task}\n{plan}");
        project.run_with(5, "apply plan.json", &[("DATABASE", "live")]);
        assert!(!project.path("out").exists(), "{task}");
        project.run_with(0, "apply plan.json", &[("DATABASE", "staging")]);
        assert_eq!(read(&project, "out"), "staging", "{task}");
    }
}

#[test]
fn a_task_is_not_held_to_the_call_of_a_handler_on_the_same_line() {
    let project = Project::with_tasks("\n    - import_role: {name: shop}");
    project.write("roles/shop/tasks/main.yaml", "- {copy: {dest: out, content: x}, notify: load}");
    project.write("roles/shop/handlers/main.yaml", "- {name: load, command: cp out loaded}");
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(read(&project, "loaded"), "x");
}

#[test]
fn a_task_may_not_make_the_changes_of_a_handler_on_the_same_line() {
    let project = Project::with_tasks(
        "
    - {command: sh switch, changed_when: false}
    - {slurp: {src: value}, register: file}
    - {ping: , changed_when: true, notify: clean}
    - import_role: {name: shop}",
    );
    for (name, text) in [
        (
            "roles/shop/tasks/main.yaml",
            "- file: {path: '{{ file.content | b64decode }}', state: absent}",
        ),
        ("roles/shop/handlers/main.yaml", "- {name: clean, file: {path: cache, state: absent}}"),
        ("switch", "printf cache > value"),
        ("value", "nothing"),
        ("cache", ""),
    ] {
        project.write(name, text);
    }
    project.run(0, "plan --out plan.json");
    project.run(5, "apply plan.json");
    assert!(project.path("cache").exists());
}

#[test]
fn arguments_that_change_during_the_apply_are_refused() {
    // The plan takes this command for one that changes nothing.
    let switch = "
    - {command: sh switch, changed_when: false}
    - {slurp: {src: value}, register: file}";
    let value = "{{ file.content | b64decode }}";
    for task in [
        format!("{{copy: {{dest: out, content: \"{value}\"}}, when: probe.rc == 0}}"),
        format!("{{copy: {{dest: \"out{{{{ probe.stderr }}}}\", content: \"{value}\"}}}}"),
        "{template: {dest: \"out{{ probe.stderr }}\", src: out.j2}}".to_owned(),
        format!("{{shell: {{cmd: cat > out, stdin: \"{value}\"}}}}"),
        format!("{{shell: {{cmd: cat > out, stdin: \"{value}\"}}, changed_when: false}}"),
        format!(
            "{{shell: echo $A > out, environment: {{A: \"{value}\", B: '{{{{ probe.rc }}}}'}}}}"
        ),
        format!("{{writer: {{}}, environment: {{A: \"{value}\"}}}}"),
        format!("{{copy: {{dest: out, content: \"{value}{{{{ probe.stderr }}}}\"}}}}"),
        "{template: {dest: out, src: gap.j2}}".to_owned(),
        "{template: {dest: out, src: gap.j2, mode: '0600'}}".to_owned(),
        "{template: {dest: out, src: gap.j2}, diff: false}".to_owned(),
        "{template: {dest: \"out{{ probe.stderr }}\", src: gap.j2}}".to_owned(),
        "{include_tasks: 'mor{{ probe.stderr }}e.yaml'}".to_owned(),
        "{include_tasks: more.yaml, loop: '{{ [1, probe.rc] | sort }}', when: item == 1}"
            .to_owned(),
        "{include_role: {name: 'mor{{ probe.stderr }}e'}}".to_owned(),
        "{include_role: {name: more, tasks_from: 'mai{{ probe.stderr }}n'}}".to_owned(),
        "{include_tasks: \"{{ 'more.yaml' if probe.rc == 0 else other }}\"}".to_owned(),
        format!("{{shell: {{cmd: \"cat > out{{{{ probe.stderr }}}}\", stdin: \"{value}\"}}}}"),
        "{include_tasks: more.yaml, when: probe.rc == 0}".to_owned(),
        "{include_tasks: more.yaml, when: probe.rc == item, loop: [1, 0]}".to_owned(),
        "{include_role: {name: more}, when: probe.rc == 0}".to_owned(),
        "{block: [{command: 'false'}], rescue: [{include_tasks: more.yaml}]}".to_owned(),
    ] {
        for (script, code) in [("printf live > value", 5), ("true", 0)] {
            let project = Project::with_tasks(&format!("{PROBE}{switch}\n    - {task}"));
            [("value", "staging"), ("switch", script), ("out.j2", value)]
                .iter()
                .for_each(|(name, text)| project.write(name, text));
            project.write("gap.j2", format!("{value}{{{{ probe.stderr }}}}"));
            project.write("library/writer.py", "#!/bin/sh\necho $A > out; echo '{}'\n");
            for name in ["more.yaml", "roles/more/tasks/main.yaml"] {
                project.write(name, format!("- copy: {{dest: out, content: \"{value}\"}}"));
            }
            project.run(0, "plan --out plan.json");
            let output = project.run(code, "apply plan.json");
            assert_eq!(output.contains(REFUSED), code == 5, "{task}\n{output}");
            assert_eq!(read(&project, "out"), if code == 5 { "" } else { "staging" }, "{task}");
        }
    }
}

#[test]
fn a_conditional_task_is_pending_only_if_the_host_differs() {
    let project = Project::with_tasks(&format!(
        "{PROBE}
    - {{file: {{path: etc, state: directory}}, when: probe.rc == 0}}
    - {{copy: {{dest: etc/one, content: one}}, when: probe.rc == 0, notify: Reload}}
    - {{copy: {{dest: 'etc/{{{{ item }}}}', content: x}}, loop: [a, b], when: item == 'a' or probe.rc == 0}}
    - {{command: touch made, args: {{creates: made}}, when: probe.rc == 0}}
    - copy: {{dest: etc/two, content: two}}
      retries: '{{{{ 4 | random + 1 }}}}'
      delay: '{{{{ 4 | random }}}}'
      timeout: '{{{{ 4 | random + 60 }}}}'
  handlers:
    - {{name: Reload, command: 'true'}}"
    ));
    project.run(2, "plan --detailed-exitcode --out plan.json");
    project.run(0, "apply --strict plan.json");
    project.run(0, "plan --detailed-exitcode");
    std::fs::remove_file(project.path("etc/a")).unwrap();
    let plan = project.run(2, "plan --detailed-exitcode");
    assert!(plan.contains("1 to create.") && !plan.contains('?'), "{plan}");
}

/// A converged project whose first task rewrites and removes what later tasks manage.
fn disturbed_project(later_tasks: &str) -> Project {
    let project = Project::with_tasks(&format!("\n    - command: sh installer{later_tasks}"));
    project.write("installer", "rm gone; echo theirs > settings; echo precious > stray");
    [("gone", "kept"), ("settings", "ours")]
        .iter()
        .for_each(|(name, text)| project.write(name, text));
    project
}

#[test]
fn after_a_command_a_task_restores_what_it_declares() {
    let tasks = "
    - {copy: {dest: settings, content: ours}, notify: Reload}
    - copy: {dest: gone, content: kept}
  handlers:
    - {name: Reload, command: touch reloaded}";
    let project = disturbed_project(tasks);
    let plan = project.run(0, "plan -v --out plan.json");
    assert_eq!(plan.matches("may also bring").count(), 1, "{plan}");
    let output = project.run(0, "apply plan.json");
    let uses: Vec<&str> = output.split(ALLOWED).nth(1).unwrap().lines().skip(1).take(3).collect();
    let uses: Vec<&str> = uses.iter().map(|line| line.split("  #").next().unwrap()).collect();
    assert_eq!(
        uses,
        [
            "  localhost  file settings: to change (content)",
            "  localhost  file gone: to create",
            "  localhost  command touch reloaded: to run"
        ]
    );
    assert_eq!([read(&project, "settings"), read(&project, "gone")], ["ours", "kept"]);
    assert!(project.path("reloaded").exists());

    for (plan, apply) in [("--strict", ""), ("", " --strict"), ("--fail-on change", "")] {
        let project = disturbed_project(tasks);
        project.run(0, format!("plan --out plan.json {plan}").trim_end());
        let output = project.run(5, &format!("apply plan.json{apply}"));
        assert!(output.contains(REFUSED) && read(&project, "settings") == "theirs", "{output}");
    }
}

#[test]
fn the_allowance_covers_no_unlisted_destruction() {
    for task in [
        "{stat: {path: gone}, register: gone}\n    - file: {path: '{{ gone.stat.exists | ternary(0, \"stray\") }}', state: absent}",
        "file: {path: current, src: x, state: link, force: true}",
    ] {
        let project = disturbed_project(&format!("\n    - {task}"));
        project
            .write("installer", "echo precious > stray; rm gone current; echo precious > current");
        std::os::unix::fs::symlink("x", project.path("current")).unwrap();
        project.run(0, "plan --out plan.json");
        project.run(5, "apply plan.json");
        assert_eq!([read(&project, "stray"), read(&project, "current")], ["precious"; 2]);
    }
    // This removal is listed, although the file has other content by then.
    let project = disturbed_project("\n    - file: {path: settings, state: absent}");
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert!(!project.path("settings").exists());
}

#[test]
fn tasks_before_any_command_have_no_allowance() {
    let project =
        Project::with_tasks("\n    - copy: {dest: settings, content: ours}\n    - command: 'true'");
    let plan = project.run(0, "plan -v --out plan.json");
    assert!(!plan.contains("may also bring"), "{plan}");
}

#[test]
fn arguments_of_unknown_tasks_reveal_no_secret() {
    let project = Project::with_tasks(&format!(
        "{PROBE}
    - user: {{name: '{{{{ probe.stdout }}}}', password: canary-1}}
    - copy: {{dest: '{{{{ probe.stdout }}}}', content: canary-2, mode: '0600'}}
    - {{copy: {{dest: '{{{{ probe.stdout }}}}', content: 'canary-3 {{{{ probe.rc }}}}'}}, no_log: true}}
    - {{copy: {{dest: '{{{{ probe.stdout }}}}', content: 'canary-4 {{{{ probe.rc }}}}'}}, diff: false}}
    - get_url: {{url: 'https://ann:canary-5@example.invalid/{{{{ probe.stdout }}}}', dest: x, headers: {{Authorization: canary-6}}}}
    - {{mine: {{name: shown, value: canary-7}}, when: probe.rc == 0}}
    - {{lineinfile: {{path: '{{{{ probe.stdout }}}}', line: '{{{{ hidden }}}} {{{{ probe.rc }}}}'}}, vars: {{hidden: canary-8}}}}"
    ));
    project.write("library/mine.py", "#!/bin/sh\necho '{}'\n");
    let text =
        project.run(0, "plan --sensitive hidden --out plan.json") + &read(&project, "plan.json");
    assert!(text.contains("mine shown") && !text.contains("canary"), "{text}");
}

#[test]
fn plays_are_planned_for_their_possible_hosts() {
    for (task, pattern) in [
        ("group_by: {key: 'install_{{ probe.stdout }}'}", "install_x"),
        ("group_by: {key: '{{ probe.stdout }}'}", "x"),
        ("group_by: {key: '{{ probe.stdout }}', parents: [workers]}", "workers:!other"),
        ("{group_by: {key: chosen}, when: probe.rc == 0}", "chosen"),
        (
            "{add_host: {name: new, groups: late, ansible_connection: local}, when: probe.rc == 0}",
            "late",
        ),
        (
            "add_host: {name: new, groups: late, ansible_connection: local, id: '{{ probe.rc }}'}",
            "late",
        ),
    ] {
        let project = Project::new(&[
            ("hosts", "one ansible_connection=local\n[other]\ntwo ansible_connection=local"),
            (
                "site.yaml",
                &format!(
                    "- hosts: one\n  gather_facts: false\n  tasks:{PROBE}\n    - {task}
- hosts: {pattern}\n  gather_facts: false\n  tasks: [{{copy: {{dest: out, content: joined}}}}]
- hosts: other\n  gather_facts: false\n  tasks: [{{copy: {{dest: 'of-{{{{ inventory_hostname }}}}', content: x}}}}]"
                ),
            ),
        ]);
        let plan = project.run(0, "plan -i hosts --out plan.json");
        assert!(plan.contains("joined") && !plan.contains("of-one"), "{task}\n{plan}");
        project.run(0, "apply plan.json");
        assert_eq!(read(&project, "out"), "joined", "{task}");
    }
}

#[test]
fn a_rescue_may_use_the_failure_and_run_once_on_any_host() {
    let project = Project::new(&[
        ("hosts", "one ansible_connection=local\ntwo ansible_connection=local"),
        (
            "site.yaml",
            "- hosts: all
  gather_facts: false
  tasks:
    - block:
        - {command: 'test {{ inventory_hostname }} = one', register: result}
      rescue:
        - copy: {dest: out, content: \"{{ ansible_failed_result.rc | default(0) }} {{ result is failed }}\"}
          run_once: true",
        ),
    ]);
    project.run(0, "plan -i hosts --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(read(&project, "out"), "1 True");
}

#[test]
fn a_failure_that_a_command_may_prevent_does_not_fail_the_plan() {
    let with_task = |task: &str| {
        let project =
            Project::with_tasks(&format!("\n    - command: mkdir -p other\n    - {task}"));
        project.try_run("plan", &[])
    };
    let (code, plan) = with_task("lineinfile: {path: missing, line: x}");
    assert!(code == Some(0) && plan.contains("fails unless an earlier"), "{plan}");
    assert_eq!(with_task("lineinfile: {path: site.yaml, line: x, regexp: '('}").0, Some(3));
}

#[test]
fn every_item_of_a_conditional_loop_is_planned() {
    let task = "{file: {path: '{{ item }}', state: directory}, loop: [one, two, three], when: probe.rc == 0}";
    for options in ["", " --lockstep"] {
        let project = Project::with_tasks(&format!("{PROBE}\n    - {task}"));
        let plan = project.run(0, &format!("plan --out plan.json{options}"));
        assert!(plan.contains("/two, ") && plan.contains("/three  "), "{plan}");
        project.run(0, "apply plan.json");
        assert!(project.path("three").is_dir());
    }
}

#[test]
fn a_mode_that_yaml_reads_as_a_number_is_shown_in_octal() {
    let task = "file: {path: '{{ probe.stdout }}', state: directory, mode: 0700}";
    let plan = Project::with_tasks(&format!("{PROBE}\n    - {task}")).run(0, "plan");
    assert!(plan.contains("0700"), "{plan}");
}

#[test]
fn no_log_leaves_the_name_and_groups_of_an_unknown_user_visible() {
    let task = "{user: {name: 'a{{ probe.stdout }}', groups: sudo, comment: canary}, no_log: true}";
    let plan = Project::with_tasks(&format!("{PROBE}\n    - {task}")).run(0, "plan");
    assert!(plan.contains("? user a(known after apply)"), "{plan}");
    assert!(plan.contains("groups sudo") && !plan.contains("canary"), "{plan}");
}

#[test]
fn a_conditional_include_is_pending_only_if_the_host_differs() {
    let task = "{include_tasks: outer.yaml, when: probe.rc == 0, loop: [a, b]}";
    let project = Project::with_tasks(&format!("{PROBE}\n    - {task}"));
    project.write("outer.yaml", "- include_tasks: inner.yaml");
    project.write("inner.yaml", "- copy: {dest: '{{ item }}', content: '{{ item }}'}");
    project.run(2, "plan --out plan.json --strict --detailed-exitcode");
    project.run(0, "apply plan.json");
    assert_eq!([read(&project, "a"), read(&project, "b")], ["a", "b"]);
    project.run(0, "plan --detailed-exitcode");

    // The plan cannot list the tasks of this include.
    project.write("outer.yaml", "- include_tasks: '{{ probe.stdout }}'");
    project.write("x", "- copy: {dest: out, content: done}");
    assert!(project.run(0, "plan --out plan.json").contains("? include_tasks"));
    project.run(0, "apply plan.json");
    assert_eq!(read(&project, "out"), "done");
}

#[test]
fn shell_quotes_the_words_of_argv() {
    let project = Project::with_tasks("\n    - shell: {argv: [touch, 'a b', '$HOME;', 1]}");
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert!(["a b", "$HOME;", "1"].iter().all(|name| project.path(name).exists()));
}

#[test]
fn a_lookup_that_may_find_nothing_may_fail() {
    let project = Project::with_tasks(
        "
    - command: sh installer
    - {getent: {database: passwd, key: no-such-user}, ignore_errors: true, register: account}
    - {copy: {dest: out, content: missing}, when: account.failed}",
    );
    project.write("installer", "");
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(read(&project, "out"), "missing");
}

#[test]
fn a_missing_file_is_only_a_possible_removal_after_any_step() {
    for earlier in [
        "command: xargs -a default.list",
        "user: {name: 'a{{ probe.stdout }}'}",
        "command: xargs -a list default.conf",
    ] {
        let removal = "file: {path: '{{ playbook_dir }}/default.conf', state: absent}";
        let project = Project::with_tasks(&format!("{PROBE}\n    - {earlier}\n    - {removal}"));
        let plan = project.run(0, "plan -v");
        assert!(
            plan.contains("Removes, if an earlier step") && !plan.contains("- file "),
            "{plan}"
        );
    }
}

#[test]
fn an_environment_is_enforced_but_not_stored() {
    let project = Project::with_tasks(
        "\n    - shell: echo $A > out\n  environment: {A: \"{{ lookup('env', 'A') }}\"}",
    );
    let plan = project.run_with(0, "plan --out plan.json", &[("A", "canary")]);
    assert!(!(plan + &read(&project, "plan.json")).contains("canary"));
    project.run_with(5, "apply plan.json", &[("A", "other")]);
    project.run_with(0, "apply plan.json", &[("A", "canary")]);
    assert_eq!(read(&project, "out"), "canary");
}

#[test]
fn the_allowance_covers_content_with_gaps() {
    for task in [
        "template: {dest: settings, src: in.j2}",
        "template: {dest: settings, src: in.j2, mode: '0600'}",
        "{template: {dest: settings, src: in.j2}, diff: false}",
        r#"copy: {dest: settings, content: "a\nb={{ probe.rc }}\n"}"#,
    ] {
        let project = disturbed_project(&format!("{PROBE}\n    - {task}"));
        project.write("in.j2", "a\n{% if probe.rc %}\nfailed\n{% endif %}\nb={{ probe.rc }}\n");
        project.run(0, "plan --out plan.json");
        assert!(project.run(0, "apply plan.json").contains(ALLOWED), "{task}");
        assert_eq!(read(&project, "settings"), "a\nb=0");
    }
}

#[test]
fn the_allowance_covers_tasks_that_were_skipped_on_an_expected_result() {
    let restore = "{copy: {dest: settings, content: ours}, register: r}";
    let look = "{stat: {path: gone}, register: r}";
    let look_at_all = "{stat: {path: '{{ item }}'}, loop: [gone, settings], register: r}";
    for (first, second, code) in [
        (restore, "command: touch out, when: r.changed", 0),
        (look, "template: {dest: out, src: in.j2}, when: not r.stat.exists", 0),
        (
            look_at_all,
            "copy: {dest: out, content: x}, loop: '{{ r.results }}', when: not item.stat.exists",
            0,
        ),
        (look, "command: touch out, when: not r.stat.exists", 0),
        (look, "script: create, when: is_gone, vars: {is_gone: '{{ not r.stat.exists }}'}", 0),
        (restore, "file: {path: stray, src: x, state: link, force: true}, when: r.changed", 5),
    ] {
        let project = disturbed_project(&format!("\n    - {first}\n    - {{{second}}}"));
        project.write("in.j2", "text");
        project.write("create", format!("#!/bin/sh\ntouch {}", project.path("out").display()));
        assert!(project.run(0, "plan -v --out plan.json").contains("may also bring"));
        project.run(code, "apply plan.json");
        assert_eq!(project.path("out").exists(), code == 0, "{second}");
        assert!(project.path("stray").exists());
    }
}

#[test]
fn a_plan_that_is_not_saved_states_the_allowance_too() {
    let project = disturbed_project("\n    - copy: {dest: settings, content: ours}");
    for (command, count) in
        [("plan -v", 1), ("plan", 0), ("plan --format markdown", 1), ("plan -v --strict", 0)]
    {
        assert_eq!(project.run(0, command).matches("may also bring").count(), count, "{command}");
    }
}

#[test]
fn nothing_is_stored_about_the_parts_of_hidden_content() {
    for (mode, keyword, is_stored) in [
        ("0644", "", true),
        ("0600", "", false),
        ("0644", ", diff: false", false),
        ("0644", ", no_log: true", false),
    ] {
        let task = format!(
            "{{copy: {{dest: out, content: 'pin=12 {{{{ probe.rc }}}}', mode: '{mode}'}}{keyword}}}"
        );
        let project =
            Project::with_tasks(&format!("{PROBE}\n    - command: sh build\n    - {task}"));
        project.run(0, "plan --out plan.json");
        assert_eq!(read(&project, "plan.json").contains("\"outline\""), is_stored, "{task}");
    }
}

#[test]
fn changes_that_precede_an_unknown_one_in_their_task_are_listed() {
    let project = Project::with_tasks(
        "\n    - command: touch target/second\n    - copy: {src: source/, dest: target}",
    );
    for name in ["source/first", "source/second", "target/other"] {
        project.write(name, "text");
    }
    let plan = project.run(0, "plan --strict --out plan.json");
    assert_eq!(plan.matches("target/first").count(), 1, "{plan}");
    project.run(0, "apply plan.json");
}

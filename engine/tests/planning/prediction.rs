//! A plan either shows what the apply will do or marks it as unknown, so a saved plan always
//! applies to an untouched host.

use super::refusals::MARKER_MODULE;
use crate::support::project::Project;

/// A module that returns whether it runs in check mode.
const DETECT_MODULE: &str = r#"#!/bin/sh
# WANT_JSON
grep -q '"_ansible_check_mode": *true' "$1" && mode=true || mode=false
echo "{\"check_mode\": $mode}"
"#;

/// Saves a plan, applies it, and returns the plan's text.
#[track_caller]
fn plan_and_apply(project: &Project) -> String {
    let plan = project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    plan
}

#[test]
fn tasks_that_check_mode_skips_are_planned() {
    let project = Project::with_tasks(
        "\n    - {copy: {dest: linked, content: text}, when: not ansible_check_mode}",
    );
    assert!(plan_and_apply(&project).contains("+ file linked"));
}

#[test]
fn a_plan_executes_nothing_that_check_mode_would_not() {
    for tasks in [
        "{command: touch executed, check_mode: false, when: not ansible_check_mode}",
        "{command: touch executed, check_mode: '{{ ansible_check_mode }}'}",
        "{command: \"{{ 'true' if ansible_check_mode else 'touch executed' }}\", check_mode: false}",
        "{shell: '$TOOL executed', environment: {TOOL: \"{{ 'true' if ansible_check_mode else 'touch' }}\"}, check_mode: false}",
        "{block: [{command: touch executed, check_mode: false}], when: not ansible_check_mode}",
        "{debug: {msg: \"{{ lookup('pipe', 'touch executed') }}\"}, when: not ansible_check_mode}",
        "{set_fact: {real: '{{ not ansible_check_mode }}'}}\n    - {command: touch executed, check_mode: false, when: real}",
        "{set_fact: {real: '{{ not ansible_check_mode }}'}}\n    - {raw: touch executed, check_mode: false, when: hostvars.localhost.real}",
        "{ping: , register: r, when: not ansible_check_mode}\n    - {command: touch executed, check_mode: false, when: r is not skipped}",
        "{include_tasks: included.yaml, when: not ansible_check_mode}",
        "{meta: end_play, when: ansible_check_mode}\n    - {command: touch executed, check_mode: false}",
        "{ping: , changed_when: true, notify: h, when: not ansible_check_mode}\n  handlers: [{name: h, command: touch executed, check_mode: false}]",
        "{careless: , when: not ansible_check_mode}",
        "{detect: , register: mode}\n    - {command: touch executed, check_mode: false, when: not mode.check_mode}",
    ] {
        let project = Project::with_tasks(&format!("\n    - {tasks}"));
        project.write("included.yaml", "- {command: touch executed, check_mode: false}");
        project.write(
            "library/careless",
            "#!/bin/sh\n# WANT_JSON check_mode\ntouch executed; echo '{}'",
        );
        project.write("library/detect", DETECT_MODULE);
        let plan = project.run(0, "plan --out plan.json");
        assert!(!project.path("executed").exists(), "{tasks}\n{plan}");
        let applied = project.run(0, "apply plan.json");
        assert!(project.path("executed").exists(), "{tasks}\n{applied}");
    }
}

#[test]
fn an_independent_command_with_check_mode_off_still_runs() {
    let project = Project::with_tasks(
        "
    - {ping: , when: not ansible_check_mode}
    - {command: echo 7, check_mode: false, changed_when: false, register: seven}
    - copy: {dest: number, content: '{{ seven.stdout }}'}",
    );
    assert!(plan_and_apply(&project).contains("content \"7\""));
}

#[test]
fn volatile_values_are_gaps_in_the_text() {
    for value in [
        "now().isoformat()",
        "'%s' | strftime",
        "1000000000 | random",
        "range(100) | list | shuffle | join",
        "'secret' | password_hash('md5')",
        "lookup('pipe', 'date +%s%N')",
        "ansible_facts.date_time.iso8601_micro",
        "ansible_uptime_seconds",
        "ansible_facts.memory_mb.real.free",
    ] {
        let project = Project::with_tasks(&format!(
            "\n    - setup:\n    - copy: {{dest: out, content: \"a = {{{{ {value} }}}}\\nb = 2\\n\"}}"
        ));
        let plan = plan_and_apply(&project);
        assert!(
            plan.contains("+a = (known after apply)\n") && plan.contains("+b = 2\n"),
            "{value}\n{plan}"
        );
    }
}

#[test]
fn seeded_and_fixed_values_stay_certain() {
    let project = Project::with_tasks(
        "\n    - copy: {dest: out, content: \"{{ 1 | random(seed='a') }} {{ '%Y' | strftime(86400) }}\"}",
    );
    assert!(plan_and_apply(&project).contains("content \"0 1970\""));
}

#[test]
fn a_touched_file_may_be_used_between_plan_and_apply() {
    let project = Project::with_tasks(
        "\n    - file: {path: log, state: touch}\n    - file: {path: lock, state: touch}",
    );
    project.write("log", "");
    assert!(project.run(0, "plan --out plan.json").contains("modified (known after apply)"));
    project.write("log", "an entry\n");
    project.run(0, "apply plan.json");
}

#[test]
fn queries_see_earlier_tasks_or_are_unknown() {
    for (query, answer, expected) in [
        ("{stat: {path: dir/new.fact}, check_mode: false, register: r}", "r.stat.exists", "True"),
        ("{find: {paths: dir}, register: r}", "r.matched", "1"),
        ("{shell: 'touch dir/more'}\n    - {find: {paths: dir}, register: r}", "r.matched", "2"),
        (
            "{shell: 'ls {{ playbook_dir }}/dir | wc -l', check_mode: false, changed_when: false, register: r}",
            "r.stdout",
            "1",
        ),
        ("{setup: {fact_path: dir, filter: ansible_local}}", "ansible_local.new.size", "3"),
        ("{ping: }", "lookup('pipe', 'cat dir/new.fact | wc -c')", "11"),
    ] {
        let project = Project::with_tasks(&format!(
            "
    - file: {{path: '{{{{ playbook_dir }}}}/dir', state: directory}}
    - copy: {{dest: '{{{{ playbook_dir }}}}/dir/new.fact', content: '{{\"size\": 3}}'}}
    - {query}
    - copy: {{dest: out, content: \"{{{{ ({answer}) | string }}}}\"}}"
        ));
        let plan = plan_and_apply(&project);
        assert_eq!(project.lines("out"), [expected], "{query}\n{plan}");
    }
}

#[test]
fn tasks_that_depend_on_a_failure_are_listed_and_run() {
    for tasks in [
        "{command: 'false', register: r, ignore_errors: true}\n    - {file: {path: cache, state: absent}, when: r is failed}",
        "{command: '{{ item }}', loop: ['false'], register: r, ignore_errors: true}\n    - {file: {path: cache, state: absent}, when: r.failed}",
        "{block: [{command: 'false', changed_when: false}], rescue: [file: {path: cache, state: absent}]}",
        "{block: [{command: 'false', changed_when: false}], rescue: [include_tasks: rollback.yaml]}",
        "{block: [{command: 'false', register: r}], rescue: [ping: ], always: [{file: {path: cache, state: absent}, when: r is failed}]}",
        "{block: [copy: {dest: cache, content: new}, command: 'false'], rescue: [{command: 'true', notify: h}]}
  handlers: [{name: h, file: {path: cache, state: absent}}]",
    ] {
        let project = Project::with_tasks(&format!("\n    - {tasks}"));
        project.write("cache", "");
        project.write("rollback.yaml", "- file: {path: cache, state: absent}");
        let plan = plan_and_apply(&project);
        assert!(plan.contains("? - file cache") && !project.path("cache").exists(), "{tasks}\n{plan}");
    }
}

#[test]
fn a_rescue_is_approved_with_its_block_but_is_no_pending_change() {
    for (rescue, options) in [
        ("{command: touch rescued, notify: h}", ""),
        ("{command: touch rescued, notify: h}", " --strict"),
        ("{include_tasks: more.yaml}", ""),
        ("{block: [fail: ], rescue: [include_tasks: more.yaml]}", ""),
    ] {
        let project = Project::with_tasks(&format!(
            "
    - {{block: [file: {{path: needed, state: file}}], rescue: [{rescue}]}}
  handlers: [{{name: h, command: touch handled}}]"
        ));
        project.write("more.yaml", "- {command: touch rescued, notify: h}");
        project.write("needed", "");
        let plan = project.run(0, &format!("plan --detailed-exitcode --out plan.json{options}"));
        assert!(plan.contains("1 rescue step") && !plan.contains("touch"), "{plan}");
        assert!(project.run(0, "show -v plan.json").contains("touch rescued"));
        // A policy runs after the plan was checked.
        project.run(0, &format!("apply plan.json --policy rm\tneeded{options}"));
        assert!(project.path("rescued").exists() && project.path("handled").exists());
    }
}

#[test]
fn each_run_of_a_handler_has_its_own_entry() {
    let site = "- hosts: localhost
  gather_facts: false
  pre_tasks: [{copy: {dest: first, content: text}, notify: Count}]
  tasks: [{copy: {dest: second, content: text}, notify: Count}]
  handlers: [{name: Count, shell: echo ran >> count}]";
    let project = Project::new(&[("site.yaml", site)]);
    let plan = plan_and_apply(&project);
    let entries: Vec<&str> =
        plan.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).collect();
    assert_eq!((entries, project.lines("count").len()), (vec!["+", "!", "+", "!"], 2), "{plan}");
}

#[test]
fn the_result_and_effects_of_an_external_module_are_unknown() {
    let project = Project::with_tasks(
        "
    - marker: {path: first}
    - file: {path: first, mode: '0600'}
    - {marker: {path: second}, register: r}
    - copy: {dest: out, content: 'answer {{ r.answer }}'}",
    );
    project.write("library/marker.py", MARKER_MODULE);
    plan_and_apply(&project);
    assert_eq!(project.lines("out"), ["answer 42"]);
}

#[test]
fn a_background_job_is_planned_and_awaited() {
    let project = Project::with_tasks(
        "
    - {command: touch done, async: 10, poll: 0, register: job}
    - {async_status: {jid: '{{ job.ansible_job_id }}'}, register: status, until: status.finished, retries: 50, delay: 0.1}",
    );
    plan_and_apply(&project);
    assert!(project.path("done").exists());
}

#[test]
fn changes_made_by_the_plan_itself_do_not_make_it_stale() {
    let project = Project::with_tasks(
        "\n    - {file: {path: work, state: directory}, check_mode: false}\n    - copy: {dest: work/a, content: text}",
    );
    plan_and_apply(&project);
}

#[test]
fn a_file_after_a_command_has_a_certain_end_state() {
    let project = Project::with_tasks(
        "
    - command: logger shop.conf motd-is-unrelated
    - copy: {dest: shop.conf, content: text}
    - copy: {dest: motd, content: text}
    - file: {path: never, state: absent}",
    );
    let plan = project.run(0, "plan -v");
    assert!(
        plan.contains("Plan: 1 host, 2 to create, 1 to run.\n") && !plan.contains("certain"),
        "{plan}"
    );
}

#[test]
fn a_file_with_hidden_content_applies() {
    let project = Project::with_tasks(
        "\n    - {htpasswd: {path: users, name: '{{ item }}', password: x, hash_scheme: ldap_sha1}, loop: [a, b]}",
    );
    assert!(!plan_and_apply(&project).contains("{SHA}"));
}

#[test]
fn removing_an_unknown_path_keeps_new_files_certain() {
    let project = Project::with_tasks(
        "
    - {command: echo old, register: stale}
    - file: {path: '{{ stale.stdout }}', state: absent}
    - copy: {dest: new, content: text}",
    );
    let plan = plan_and_apply(&project);
    assert!(plan.contains("+ file new"), "{plan}");
}

#[test]
fn attributes_of_a_directory_that_an_installer_may_create_are_not_guessed() {
    let project = Project::with_tasks(
        "
    - command: sh install.sh
    - {file: {path: '{{ item }}', state: directory, mode: '0770'}, loop: [cache/data, cache]}",
    );
    project.write("install.sh", "mkdir -m 775 cache");
    assert!(!plan_and_apply(&project).contains("0755"));
}

#[test]
fn a_command_that_cannot_start_fails_in_the_apply_as_planned() {
    for task in ["command: no-such-program status", "shell: {cmd: 'true', chdir: missing}"] {
        for tolerance in ["failed_when: false, changed_when: false", "ignore_errors: true"] {
            let project = Project::with_tasks(&format!(
                "\n    - {{{task}, {tolerance}}}\n    - copy: {{dest: after, content: text}}"
            ));
            plan_and_apply(&project);
            assert!(project.path("after").exists(), "{task}, {tolerance}");
        }
    }
}

#[test]
fn parent_directories_that_an_installer_may_not_create_are_listed() {
    for script in ["true", "mkdir -m 2750 shop"] {
        let project = Project::with_tasks(
            "
    - command: sh install.sh
    - file: {path: shop/keys/new, state: directory}
    - file: {path: shop, state: directory, mode: '0755'}",
        );
        project.write("install.sh", script);
        let plan = plan_and_apply(&project);
        assert!(plan.contains("shop, ") && plan.contains("shop/keys  "), "{script}\n{plan}");
    }
}

#[test]
fn a_copy_of_a_file_that_a_command_edits_has_unknown_content() {
    let project = Project::with_tasks(
        "
    - command: sed -i s/stock/patched/ conf
    - copy: {src: conf, dest: conf.old, remote_src: true}",
    );
    project.write("conf", "stock\n");
    plan_and_apply(&project);
    assert_eq!(project.lines("conf.old"), ["patched"]);
}

#[test]
fn a_nested_include_is_found_beside_the_template_of_the_task() {
    let project = Project::with_tasks("\n    - template: {src: nginx/site.j2, dest: out}");
    project.write("templates/nginx/site.j2", "{% include 'inc/http.j2' %}");
    project
        .write("templates/nginx/inc/http.j2", "{% include 'inc/log.j2' %} {% include 'both.j2' %}");
    project.write("templates/nginx/inc/log.j2", "log");
    project.write("templates/nginx/both.j2", "outer");
    project.write("templates/nginx/inc/both.j2", "inner");
    assert!(plan_and_apply(&project).contains("content \"log outer\""));
}

#[test]
fn a_command_that_runs_in_plans_may_need_a_planned_file() {
    for command in ["{cmd: bin/tool}", "{cmd: ./tool, chdir: bin}"] {
        let project = Project::with_tasks(&format!(
            r##"
    - file: {{path: bin, state: directory}}
    - copy: {{dest: bin/tool, content: "#!/bin/sh\necho made", mode: "0755"}}
    - {{command: {command}, check_mode: false, changed_when: false, register: tool}}
    - copy: {{dest: out, content: "{{{{ tool.stdout }}}}"}}"##
        ));
        project.run(0, "plan --out plan.json");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("out"), ["made"]);
    }
}

#[test]
fn a_local_task_of_another_host_sees_what_was_planned_for_localhost() {
    let site = "
- hosts: localhost
  gather_facts: false
  tasks: [{file: {path: keys, state: directory}}]
- hosts: web
  gather_facts: false
  tasks: [{copy: {dest: 'keys/{{ inventory_hostname }}', content: key}, connection: local}]
";
    let project = Project::new(&[("site.yaml", site), ("hosts", "[web]\na\nb\n")]);
    project.run(0, "plan -i hosts --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!([project.lines("keys/a"), project.lines("keys/b")], [["key"], ["key"]]);
}

const EXECUTE: &str = "command: touch executed, check_mode: false";

/// Returns task lists in which `condition` enables something that creates the file `executed`.
/// `source` is a task without its braces, and registers `r`.
fn enabled_by(source: &str, condition: &str) -> Vec<String> {
    let first = format!("{{{source}, register: r}}\n    -");
    vec![
        format!("{first} {{{EXECUTE}, when: {condition}}}"),
        format!("{first} {{{EXECUTE}, changed_when: false, when: {condition}}}"),
        format!(
            "{first} {{set_fact: {{go: '{{{{ {condition} }}}}'}}}}\n    - {{{EXECUTE}, when: go}}"
        ),
        format!("{first} {{include_tasks: included.yaml, when: {condition}}}"),
        format!(
            "{first} {{debug: {{msg: \"{{{{ lookup('pipe', 'touch executed') }}}}\"}}, when: {condition}}}"
        ),
        format!("{first} {{assert: {{that: {condition}}}}}\n    - {{{EXECUTE}}}"),
        format!("{first} {{meta: end_host, when: not {condition}}}\n    - {{{EXECUTE}}}"),
        format!("{first} {{block: [{{fail: , when: {condition}}}], rescue: [{{{EXECUTE}}}]}}"),
        format!(
            "{first} {{ping: , changed_when: {condition}, notify: h}}\n  handlers: [{{name: h, {EXECUTE}}}]"
        ),
    ]
}

/// Asserts that only the apply of a saved plan creates the file `executed`.
#[track_caller]
fn assert_only_the_apply_executes(tasks: &str, options: &str) {
    let project = Project::with_tasks(&format!("\n    - {tasks}"));
    project.write("included.yaml", format!("- {{{EXECUTE}}}"));
    project.write("settings", "old\n");
    let plan = project.run(0, format!("plan --out plan.json {options}").trim());
    assert!(!project.path("executed").exists(), "{tasks}\n{plan}");
    let applied = project.run(0, "apply plan.json");
    assert!(project.path("executed").exists(), "{tasks}\n{applied}");
}

#[test]
fn a_predicted_result_enables_nothing_in_a_plan() {
    let stat = "copy: {dest: new, content: x}}\n    - {stat: {path: new}";
    for (source, condition) in [("command: 'true'", "r.changed"), (stat, "r.stat.exists")] {
        for tasks in enabled_by(source, condition) {
            assert_only_the_apply_executes(&tasks, "");
        }
    }
    let notified = format!("{{raw: 'true', notify: h}}\n  handlers: [{{name: h, {EXECUTE}}}]");
    assert_only_the_apply_executes(&notified, "");
}

#[test]
fn an_observed_result_enables_nothing_in_a_plan() {
    for tasks in enabled_by("command: cat settings, changed_when: false", "r.stdout == \"old\"") {
        assert_only_the_apply_executes(&tasks, "--observe");
    }
}

#[test]
fn a_result_that_check_mode_shares_still_enables_a_query() {
    let project = Project::with_tasks(
        "
    - {command: 'true', register: r}
    - assert: {that: r.changed}
    - copy: {dest: other, content: x}
    - {stat: {path: site.yaml}, register: r}
    - {command: touch executed, check_mode: false, changed_when: false, when: r.stat.exists}",
    );
    project.run(0, "plan");
    assert!(project.path("executed").exists());
}

#[test]
fn a_loop_over_an_unknown_result_is_planned_on_every_host() {
    let site = "
- hosts: all
  gather_facts: false
  tasks:
    - command: sh build
    - {find: {paths: ., patterns: '*.tmp'}, register: found}
    - {file: {path: '{{ item.path }}', state: absent}, loop: '{{ found.files }}'}";
    let hosts = "h[1:4]\n[all:vars]\nansible_connection=local\n";
    let project = Project::new(&[("site.yaml", site), ("hosts", hosts)]);
    // Which host runs ahead of the others differs between runs.
    for verbosity in ["", "", "", " -vvv"] {
        let plan = project.run(0, &format!("plan -i hosts{verbosity}"));
        assert!(plan.contains("4 to run, 4 known after apply."), "{plan}");
    }
}

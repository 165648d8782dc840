//! Failures, handlers and batches behave as in ansible-core 2.21, where the expected results were
//! observed.

use crate::support::project::Project;

const HOSTS: &str = "a\nb\nc\n[all:vars]\nansible_connection=local\n";
const APPLY: &str = "apply --yes -i hosts site.yaml";

/// Creates a project in which `MARK(text)` stands for a module call that appends the text to a file
/// named after the host.
fn project(site: &str, files: &[(&str, &str)]) -> Project {
    let mark = regex::Regex::new(r"MARK\(([^\n]*?)\)([,}\n])").unwrap();
    let project = Project::new(&[("hosts", HOSTS)]);
    for (name, text) in [&[("site.yaml", site)], files].concat() {
        project.write(
            name,
            mark.replace_all(text, "shell: \"echo '$1' >>{{ inventory_hostname }}\"$2").as_ref(),
        );
    }
    project
}

fn play(tasks: &str) -> String {
    format!("- hosts: all\n  gather_facts: false\n  tasks:{tasks}\n")
}

/// Returns the `MARK` texts that the hosts `a`, `b` and `c` have recorded, each joined by spaces.
fn marks(project: &Project) -> [String; 3] {
    ["a", "b", "c"].map(|host| project.lines(host).join(" "))
}

#[test]
fn a_fatal_failure_in_a_rescue_stops_the_hosts_that_did_not_need_it() {
    for keyword in ["any_errors_fatal", "run_once"] {
        let tasks = format!(
            "
  - block: [{{assert: {{that: inventory_hostname != 'b'}}}}]
    rescue: [{{fail: , {keyword}: true}}]
    always: [{{MARK(always)}}]
  - MARK(after)"
        );
        let project = project(&play(&tasks), &[]);
        project.run(3, APPLY);
        assert_eq!(marks(&project), ["always"; 3], "{keyword}");
    }
}

#[test]
fn a_host_that_only_runs_always_has_left_the_play() {
    let tasks = "
  - block: [{assert: {that: inventory_hostname != 'b'}}]
    always: [{MARK({{ ansible_play_hosts | join }} {{ ansible_failed_task is defined }})}]";
    let project = project(&play(tasks), &[]);
    project.run(3, APPLY);
    assert_eq!(marks(&project), ["ac False"; 3]);
}

#[test]
fn a_failure_does_not_change_the_play_hosts_within_a_task() {
    let tasks = "
  - shell: echo {{ ansible_play_hosts | join }} >>{{ inventory_hostname }}
    until: false
    retries: \"{{ 1 if inventory_hostname == 'a' else 3 }}\"
    delay: 1";
    let project = project(&play(tasks), &[]);
    project.run(3, APPLY);
    assert_eq!(marks(&project), ["abc abc", "abc abc abc abc", "abc abc abc abc"]);
}

#[test]
fn an_outer_rescue_counts_after_an_inner_always() {
    let tasks = "
  - block: [{block: [{fail: }], always: [{MARK(always)}]}]
    rescue: [{MARK(rescue)}]";
    let project = project(&play(tasks), &[]);
    let output = project.run(0, APPLY);
    assert!(output.contains("1 rescued") && !output.contains("1 failed"), "{output}");
    assert_eq!(marks(&project), ["always rescue"; 3]);
}

#[test]
fn a_rescue_without_selected_tasks_rescues_nothing() {
    let project = project(
        &play("\n  - {block: [{fail: }], rescue: [{debug: , tags: never}]}\n  - MARK(after)"),
        &[],
    );
    project.run(3, APPLY);
    assert_eq!(marks(&project), [""; 3]);
}

#[test]
fn the_failed_task_has_its_keywords() {
    let tasks = "
  - block: [{slurp: {src: '/no/{{ inventory_hostname }}'}, register: result, tags: [red], when: true}]
    rescue: [{MARK({{ task.args.src }} {{ task.register }} {{ task.tags[0] }} {{ task.when | length }} {{ task.become }})}]
    vars: {task: '{{ ansible_failed_task }}'}";
    let project = project(&play(tasks), &[]);
    project.run(0, APPLY);
    assert_eq!(project.lines("b"), ["/no/b result red 1 False"]);
}

#[test]
fn only_an_undefined_loop_is_excused_by_a_false_condition() {
    project(&play("\n  - {debug: , loop: '{{ nothing }}', when: false}"), &[]).run(0, APPLY);
    project(&play("\n  - {debug: , loop: '{{ 7 }}', when: false}"), &[]).run(3, APPLY);
}

#[test]
fn handlers_run_before_post_tasks_although_a_flush_was_skipped() {
    let tasks = "
  - {MARK(task), notify: restart}
  - {meta: flush_handlers, when: inventory_hostname == 'a'}
  post_tasks: [{MARK(post)}]
  handlers: [{name: restart, MARK(restart)}]";
    let project = project(&play(tasks), &[]);
    project.run(0, APPLY);
    assert_eq!(marks(&project), ["task restart post"; 3]);
}

#[test]
fn a_handler_with_run_once_runs_on_the_first_host_that_notified_it() {
    let tasks = "
  - {debug: , changed_when: true, notify: all}
  - {debug: , changed_when: inventory_hostname != 'a', notify: once}
  handlers: [{name: all, debug: }, {name: once, MARK(once), run_once: true}]";
    let project = project(&play(tasks), &[]);
    project.run(0, APPLY);
    assert_eq!(marks(&project), ["", "once", ""]);
}

#[test]
fn a_handler_name_may_use_the_variables_of_its_include() {
    let role = [
        (
            "roles/service/tasks/main.yaml",
            "- {debug: , changed_when: true, notify: ['restart {{ item }}', reload]}\n",
        ),
        (
            "roles/service/handlers/main.yaml",
            "- {name: 'restart {{ item }}', MARK({{ item }})}\n- {name: reload, MARK(reload)}\n",
        ),
    ];
    let project =
        project(&play("\n  - {include_role: {name: service}, loop: [shop, mail]}"), &role);
    project.run(0, APPLY);
    let mut ran = project.lines("a");
    ran.sort();
    assert_eq!(ran, ["mail", "reload", "shop"]);
}

#[test]
fn cancelled_notification_is_not_inherited_from_an_earlier_run() {
    let tasks = "
  - {MARK(task), failed_when: true, ignore_errors: true, notify: restart, when: inventory_hostname == 'a'}
  - MARK(next)
  handlers: [{name: restart, MARK(restart)}]";
    let project = project(&play(tasks), &[]);
    project.run(0, APPLY);
    assert_eq!(marks(&project), ["task next", "next", "next"]);
}

#[test]
fn hosts_that_failed_earlier_keep_their_places_in_batches() {
    let site = "
- {hosts: 'a b', gather_facts: false, tasks: [{assert: {that: inventory_hostname != 'a'}}]}
- {hosts: all, gather_facts: false, serial: 2, tasks: [{MARK({{ ansible_play_batch | join }})}]}
- {hosts: 'a b', gather_facts: false, tasks: [{fail: }]}
- {hosts: c, gather_facts: false, tasks: [{MARK(last)}]}
";
    let project = project(site, &[]);
    project.run(3, APPLY);
    assert_eq!(marks(&project), ["", "b", "c last"]);
}

#[test]
fn the_name_of_a_variables_file_may_come_from_an_earlier_one() {
    let site = "- {hosts: a, gather_facts: false, vars_files: ['{{ inventory_hostname }}.yaml', '{{ size }}.yaml'], tasks: [{MARK({{ workers }})}]}\n";
    let project =
        project(site, &[("a.yaml", "{size: large, workers: 1}"), ("large.yaml", "workers: 32")]);
    project.run(0, APPLY);
    assert_eq!(project.lines("a"), ["32"]);
}

#[test]
fn too_many_lines_of_output_fail_only_a_task_that_registers_them() {
    let task = |more: &str| {
        format!(
            "- {{hosts: a, gather_facts: false, tasks: [{{name: Install, shell: yes | head -2000002{more}}}]}}\n"
        )
    };
    project(&task(""), &[]).run(0, APPLY);
    let output = project(&task(", register: result"), &[]).run(3, APPLY);
    assert!(
        output.contains("Install") && output.contains("at most 2000000 can be registered"),
        "{output}"
    );
}

#[test]
fn a_loop_registers_a_limited_amount_of_output() {
    let task = "- {shell: 'printf %50000000s x', loop: [1, 2, 3], register: result}";
    let output =
        project(&play(&format!("\n  {task}")).replace("hosts: all", "hosts: a"), &[]).run(3, APPLY);
    assert!(output.contains("more than the 128 MiB that can be registered"), "{output:.900}");
}

#[test]
fn files_that_would_exhaust_memory_are_refused_unread() {
    for (task, limit) in [("slurp: {src: FILE}", 64), ("lineinfile: {path: FILE, line: a}", 256)] {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(2 << 30).unwrap();
        let task = task.replace("FILE", file.path().to_str().unwrap());
        let site = format!("- {{hosts: a, gather_facts: false, tasks: [{{{task}}}]}}");
        let output = project(&site, &[]).run(3, APPLY);
        let message = format!("has 2048 MiB, but this task reads at most {limit} MiB");
        assert!(output.contains(&message), "{output}");
    }
}

#[test]
fn a_fatal_failure_also_stops_hosts_that_had_ended_the_play() {
    for keyword in ["any_errors_fatal", "run_once"] {
        let first = play(&format!(
            "
  - {{meta: end_host, when: inventory_hostname == 'c'}}
  - {{fail: {{}}, when: inventory_hostname == 'a', {keyword}: true}}"
        ));
        let project = project(&(first + &play("\n  - MARK(later)")), &[]);
        project.run(3, APPLY);
        assert_eq!(marks(&project), ["", "", ""], "{keyword}");
    }
}

#[test]
fn ending_a_host_before_its_always_section_finishes_keeps_its_failure() {
    let fail = "{fail: {}, when: inventory_hostname == 'c'}";
    for action in ["end_host", "end_batch", "end_play"] {
        let end = format!("{{meta: {action}}}");
        let mut blocks = vec![
            (format!("block: [{fail}], always: [{end}]"), 3, ""),
            (format!("block: [{fail}], rescue: [{fail}], always: [{end}]"), 3, ""),
            (format!("block: [{fail}], rescue: [{{debug: {{}}}}], always: [{end}]"), 0, "later"),
        ];
        if action != "end_host" {
            blocks.push((format!("block: [{fail}, {end}], always: [{{MARK(always)}}]"), 3, ""));
        }
        for (block, code, on_failing_host) in blocks {
            let site = play(&format!("\n  - {{{block}}}")) + &play("\n  - MARK(later)");
            let project = project(&site, &[]);
            project.run(code, APPLY);
            assert_eq!(marks(&project), ["later", "later", on_failing_host], "{block}");
        }
    }
}

#[test]
fn clear_host_errors_only_applies_to_its_batch() {
    let site = "
- {hosts: all, gather_facts: false, tasks: [{fail: {}, when: inventory_hostname != 'c'}]}
- {hosts: 'b,c', gather_facts: false, tasks: [{meta: clear_host_errors}]}
- {hosts: all, gather_facts: false, tasks: [{MARK(later)}]}
";
    let project = project(site, &[]);
    project.run(3, APPLY);
    assert_eq!(marks(&project), ["", "later", "later"]);
}

#[test]
fn forced_handlers_run_once_at_the_end_of_the_section() {
    let notify = "{command: 'true', notify: [first, second]}";
    let (fail, flush) = ("{fail: {}, when: inventory_hostname == 'a'}", "{meta: flush_handlers}");
    for (sections, expected) in [
        (format!("tasks: [{notify}]"), "first"),
        (format!("pre_tasks: [{notify}], tasks: [{notify}]"), "first"),
        (format!("tasks: [{notify}, {fail}], post_tasks: [{notify}]"), "first"),
        (format!("tasks: [{notify}, {flush}, {{MARK(task)}}]"), "first second"),
    ] {
        let handlers = "[{name: first, MARK(first), failed_when: inventory_hostname == 'a'}, {name: second, MARK(second)}]";
        let project = project(
            &format!(
                "- {{hosts: all, gather_facts: false, force_handlers: true, {sections}, handlers: {handlers}}}\n"
            ),
            &[],
        );
        project.run(3, APPLY);
        assert_eq!(marks(&project)[0], expected, "{sections}");
    }
}

/// Matches the behaviour of ansible-core 2.18 and 2.22.
#[test]
fn failed_when_overrides_a_missing_template_but_not_an_invalid_one() {
    let tasks = "
  - {template: {src: '{{ inventory_hostname }}.j2', dest: ./unused}, failed_when: false}
  - MARK(after)";
    let project = project(&play(tasks), &[("b.j2", "{{ nothing }}")]);
    project.run(3, APPLY);
    assert_eq!(marks(&project), ["after", "", "after"]);
}

const ROLE_WITH_HANDLER: [(&str, &str); 2] = [
    ("roles/web/tasks/main.yaml", "[{command: 'true', notify: own}]"),
    ("roles/web/handlers/main.yaml", "[{name: own, MARK(own)}]"),
];

#[test]
fn role_handlers_inherit_the_notify_around_their_include() {
    let (include, import) = ("{include_role: {name: web}}", "{import_role: {name: web}}");
    let in_block = |task: &str| format!("{{block: [{task}], notify: second}}");
    for (tasks, expected) in [
        (in_block(include), "own second"),
        (in_block(import), "own second"),
        ("{import_role: {name: web}, notify: second}".into(), "own second"),
        (
            "{include_role: {name: web, apply: {notify: [first, second]}}}".into(),
            "own first second",
        ),
        // The handler of the role's last use is the one that runs.
        (format!("{}, {include}", in_block(include)), "own"),
        (format!("{include}, {}", in_block(include)), "own second"),
    ] {
        let handlers = "[{name: first, MARK(first)}, {name: second, MARK(second)}]";
        let site = play(&format!(" [{tasks}]\n  handlers: {handlers}"));
        let project = project(&site, &ROLE_WITH_HANDLER);
        project.run(0, APPLY);
        assert_eq!(marks(&project), [expected; 3], "{tasks}");
    }
}

#[test]
fn a_handler_that_a_later_one_notifies_runs_at_the_end_of_the_next_section() {
    let handlers = "[{name: earlier, MARK(earlier)}, {name: own, MARK(own), notify: earlier}]";
    let files = [ROLE_WITH_HANDLER[0], ("roles/web/handlers/main.yaml", handlers)];
    let include = "[{include_role: {name: web}}]";
    for (sections, expected) in [
        (format!("tasks: {include}"), "own earlier"),
        (
            format!("pre_tasks: {include}, tasks: [{{MARK(task)}}], post_tasks: [{{MARK(post)}}]"),
            "own task earlier post",
        ),
    ] {
        let project =
            project(&format!("- {{hosts: all, gather_facts: false, {sections}}}\n"), &files);
        project.run(0, APPLY);
        assert_eq!(marks(&project), [expected; 3], "{sections}");
    }
}

#[test]
fn ignore_errors_does_not_apply_to_a_missing_include() {
    let files = [ROLE_WITH_HANDLER[0], ROLE_WITH_HANDLER[1], ("there.yaml", "[{MARK(there)}]")];
    for include in [
        "include_tasks: gone.yaml",
        "include_role: {name: gone}",
        "include_role: {name: web, tasks_from: gone}",
        "include_tasks: '{{ item }}.yaml', loop: [there, gone, there]",
        "include_role: {name: '{{ item }}'}, loop: [web, gone]",
    ] {
        let tasks = format!(
            " [{{{include}, ignore_errors: true, when: inventory_hostname == 'a'}}, {{MARK(after)}}]"
        );
        let project = project(&play(&tasks), &files);
        project.run(3, APPLY);
        assert_eq!(marks(&project), ["", "after", "after"], "{include}");
    }
}

#[test]
fn a_missing_include_is_rescued_despite_ignore_errors() {
    for include in ["include_tasks: gone.yaml", "include_role: {name: gone}"] {
        let tasks = format!(
            "
  - block: [{{{include}, ignore_errors: true}}, {{MARK(after)}}]
    rescue: [{{MARK(rescue)}}]"
        );
        let project = project(&play(&tasks), &[]);
        project.run(0, APPLY);
        assert_eq!(marks(&project), ["rescue"; 3], "{include}");
    }
}

#[test]
fn ignore_errors_applies_to_an_include_that_cannot_be_evaluated() {
    for (include, expected) in [
        ("include_tasks: '{{ nothing }}'", "after"),
        ("include_role: {name: '{{ nothing }}'}", "after"),
        ("include_tasks: there.yaml, when: nothing", "after"),
        ("include_tasks: there.yaml, loop: '{{ 7 }}'", "after"),
        (
            "include_tasks: '{{ item.name }}.yaml', loop: [{name: there}, {}, {name: there}]",
            "there there after",
        ),
    ] {
        let tasks = format!(" [{{{include}, ignore_errors: true}}, {{MARK(after)}}]");
        let project = project(&play(&tasks), &[("there.yaml", "[{MARK(there)}]")]);
        project.run(0, APPLY);
        assert_eq!(marks(&project), [expected; 3], "{include}");
    }
}

#[test]
fn ignore_errors_keeps_a_failure_that_it_cannot_ignore_from_stopping_other_hosts() {
    // `false` in place of `ssh` makes the delegate unreachable without a connection attempt.
    let hosts =
        format!("{HOSTS}[others]\ndown ansible_connection=ssh ansible_ssh_executable=/bin/false\n");
    for (failure, exit_code) in
        [("ping: {}, delegate_to: down", 4), ("include_tasks: gone.yaml", 3)]
    {
        for keyword in ["any_errors_fatal", "run_once"] {
            let site = format!(
                "
- hosts: a,b,c
  gather_facts: false
  tasks:
  - block: [{{{failure}, ignore_errors: true, when: inventory_hostname == 'a'}}]
    {keyword}: true
  - MARK(after)
"
            );
            let project = project(&site, &[("hosts", hosts.as_str())]);
            project.run(exit_code, APPLY);
            assert_eq!(marks(&project), ["", "after", "after"], "{failure}, {keyword}");
        }
    }
}

#[test]
fn a_saved_plan_allows_a_run_once_handler_on_any_host_that_may_notify_it_first() {
    for (changed_when, expected) in [
        ("result.stdout == 'a'", ["once", "", ""]),
        ("result.stdout == 'c'", ["", "", "once"]),
        ("inventory_hostname != 'a' or result.stdout == 'b'", ["", "once", ""]),
    ] {
        let tasks = format!(
            "
  - command: echo {{{{ inventory_hostname }}}}
    register: result
    changed_when: {changed_when}
    notify: once
  handlers: [{{name: once, run_once: true, MARK(once)}}]"
        );
        let project = project(&play(&tasks), &[]);
        project.run(0, "plan -i hosts site.yaml --out plan.json");
        project.run(0, "apply plan.json");
        assert_eq!(marks(&project), expected, "{changed_when}");
    }
}

#[test]
fn group_by_keeps_the_order_of_the_play_whichever_host_is_first() {
    let site = "
- hosts: c:a:b
  gather_facts: false
  strategy: free
  tasks:
    - command: sh -c 'until test -e {{ after }}; do sleep 0.01; done'
    - group_by: {key: joined}
    - file: {path: '{{ inventory_hostname }}', state: touch}
- hosts: joined
  gather_facts: false
  tasks:
    - {copy: {dest: order, content: '{{ ansible_play_hosts | join }}'}, run_once: true}
";
    let hosts = "a after=b\nb after=hosts\nc after=a\n[all:vars]\nansible_connection=local";
    let project = Project::new(&[("site.yaml", site), ("hosts", hosts)]);
    project.run(0, "apply --yes -i hosts");
    assert_eq!(project.lines("order"), ["cab"]);
}

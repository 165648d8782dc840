//! `--fail-on`, `--policy`, `engine_protect` and `engine_require_plan`.

use crate::support::launcher;
use crate::support::project::Project;
use std::process::{Command, Stdio};

const EXIT_REJECTED: i32 = 6;
const CREATE_MARKER: &str = "{copy: {dest: '{{ playbook_dir }}/marker', content: x}}";
const REMOVE_DATA: &str = "file: {path: '{{ playbook_dir }}/data', state: absent}";

/// Creates a project whose play runs `tasks` on the local host `a`. Next to it are the host `b` and
/// the directory `data`. In the group's `variables`, `ROOT` stands for the project's directory.
fn project(variables: &str, tasks: &[&str]) -> Project {
    let project = Project::new(&[("data/old/precious", "x")]);
    let root = project.path("data").parent().unwrap().display().to_string();
    let variables = variables.replace("ROOT", &root);
    project.write(
        "hosts.yaml",
        format!(
            "all: {{vars: {{ansible_connection: local}}, hosts: {{b: }}, children: {{db: {{hosts: {{a: }}, vars: {{{variables}}}}}}}}}"
        ),
    );
    set_tasks(&project, "a", tasks);
    project
}

fn set_tasks(project: &Project, hosts: &str, tasks: &[&str]) {
    let play = format!("- {{hosts: {hosts}, gather_facts: false, tasks: [{}]}}", tasks.join(", "));
    project.write("site.yaml", play);
}

/// Runs a shell command in which `$ENGINE` is the program. Asserts its exit code, and returns its
/// output.
#[track_caller]
fn shell(project: &Project, code: i32, line: &str) -> String {
    let root = project.path(".");
    let mut command = launcher::isolate(Command::new("sh"), &root, &root, project.path(".state"));
    command.args(["-c", &format!("exec 2>&1; {line}")]).env("ENGINE", launcher::ENGINE);
    let output = command.stdin(Stdio::null()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
    text
}

fn is_untouched(project: &Project) -> bool {
    project.path("data/old/precious").exists() && !project.path("marker").exists()
}

#[test]
fn fail_on_rejects_only_the_listed_kinds_of_changes() {
    let link =
        "{file: {path: '{{ playbook_dir }}/data/old/precious', src: /, state: link, force: true}}";
    let quiet = "{command: 'true', changed_when: false}";
    let remove = format!("{{{REMOVE_DATA}}}");
    for (task, rejected, accepted) in [
        (CREATE_MARKER, "create", "change,remove,replace,run,unknown"),
        (remove.as_str(), "remove", "create,change,replace,run,unknown"),
        (link, "replace", "create,remove,run,unknown"),
        (quiet, "run", "create,change,remove,replace,unknown"),
    ] {
        let project = project("", &[task]);
        let plan = "plan -i hosts.yaml --fail-on";
        let output = project.run(EXIT_REJECTED, &format!("{plan} {rejected} --detailed-exitcode"));
        assert!(
            output.contains(&format!("Rejected by --fail-on {rejected}\n  {rejected} ")),
            "{output}"
        );
        project.run(0, &format!("{plan} {accepted}"));
    }
}

#[test]
fn an_apply_with_rules_plans_first_and_changes_nothing_if_rejected() {
    let project = project("", &[CREATE_MARKER, &format!("{{{REMOVE_DATA}}}")]);
    for options in ["--yes --fail-on remove", "--fail-on remove", "--check --fail-on remove"] {
        project.run(EXIT_REJECTED, &format!("apply -i hosts.yaml {options}"));
        assert!(is_untouched(&project), "{options}");
    }
    project.run(0, "apply -i hosts.yaml --yes --fail-on replace,run");
    assert!(project.path("marker").exists() && !project.path("data").exists());
}

#[test]
fn a_rejected_plan_is_saved_for_review_but_cannot_be_applied() {
    let project = project("", &[CREATE_MARKER, &format!("{{{REMOVE_DATA}}}")]);
    project.run(EXIT_REJECTED, "plan -i hosts.yaml --fail-on remove --out plan.json");
    for format in ["text", "json", "markdown", "html", "junit"] {
        let output = project.run(0, &format!("show plan.json --format {format}"));
        assert!(output.contains("--fail-on remove"), "{format}: {output}");
    }
    project.run(EXIT_REJECTED, "apply plan.json");
    project.run(0, "plan -i hosts.yaml --out plan.json");
    project.run(EXIT_REJECTED, "apply plan.json --fail-on remove");
    project.run(EXIT_REJECTED, "apply plan.json --policy false");
    assert!(is_untouched(&project));
    project.run(0, "apply plan.json");
    assert!(!project.path("data").exists());
}

#[test]
fn a_removal_that_the_plan_cannot_determine_does_not_get_past_fail_on() {
    let query = "{command: echo absent, register: answer}";
    let conditional_removal = format!("{{{REMOVE_DATA}, when: answer.rc == 0}}");
    let output = project("", &[query, &conditional_removal])
        .run(EXIT_REJECTED, "plan -i hosts.yaml --fail-on remove");
    assert!(output.contains("may remove directory"), "{output}");

    let hidden = "{file: {path: '{{ playbook_dir }}/data', state: '{{ answer.stdout }}'}}";
    let project = project("", &[query, hidden, CREATE_MARKER]);
    project.run(EXIT_REJECTED, "plan -i hosts.yaml --fail-on unknown");
    project.run(0, "plan -i hosts.yaml --fail-on remove --out plan.json");
    for apply in ["apply plan.json", "apply -i hosts.yaml --fail-on remove"] {
        let output = project.run(EXIT_REJECTED, apply);
        assert!(output.contains("`--fail-on remove` forbids it"), "{output}");
        assert!(is_untouched(&project));
    }
}

#[test]
fn a_policy_receives_the_plan_and_must_succeed() {
    let project = project("", &[CREATE_MARKER]);
    let apply = "$ENGINE apply -i hosts.yaml --yes --policy";
    for (policy, message) in [
        ("'echo not today >&2; exit 1'", "\n  not today\n"),
        ("no-such-program", "exit status: 127"),
        ("'kill -9 $$'", "signal: 9"),
        ("true --policy false", "Rejected by --policy false"),
    ] {
        let output = shell(&project, EXIT_REJECTED, &format!("{apply} {policy}"));
        assert!(output.contains(message), "{output}");
    }
    shell(&project, 1, &format!("{apply} ''"));
    assert!(is_untouched(&project));
    shell(&project, 0, &format!("{apply} 'cat > seen.json'"));
    let seen: serde_json::Value =
        serde_json::from_slice(&std::fs::read(project.path("seen.json")).unwrap()).unwrap();
    assert_eq!(seen["totals"]["create"], 1);
    assert_eq!(seen["groups"]["db"][0], "a");
    assert!(project.path("marker").exists());
}

#[test]
fn no_task_removes_a_protected_directory() {
    for task in [
        format!("{{{REMOVE_DATA}}}"),
        format!("{{{REMOVE_DATA}, ignore_errors: true, failed_when: false}}"),
        format!("{{{REMOVE_DATA}, async: 10, poll: 1}}"),
        format!("{{{REMOVE_DATA}, no_log: true, vars: {{engine_protect: []}}}}"),
        format!("{{block: [{{{REMOVE_DATA}}}], rescue: [{CREATE_MARKER}]}}"),
        "{file: {path: data/old/precious, state: absent}}".into(),
        "{file: {path: alias/old, state: absent}}".into(),
    ] {
        let project = project("engine_protect: [directory ROOT/data/old]", &[&task, CREATE_MARKER]);
        std::os::unix::fs::symlink("data", project.path("alias")).unwrap();
        // A host's own list adds to that of its group.
        project.write("host_vars/a.yaml", "engine_protect: [user postgres]");
        project.run(1, "apply -i hosts.yaml --yes -e engine_protect=");
        let has_own_rule = task.contains("engine_protect");
        project.run(if has_own_rule { 1 } else { EXIT_REJECTED }, "apply -i hosts.yaml --yes");
        assert!(is_untouched(&project), "{task}");
    }
}

#[test]
fn protection_applies_to_plans_and_to_the_ansible_commands() {
    let remove = format!("{{{REMOVE_DATA}}}");
    let project = project("engine_protect: [directory ROOT/data]", &[&remove]);
    let output = project.run(EXIT_REJECTED, "plan -i hosts.yaml");
    assert!(output.contains("Rejected by engine_protect"), "{output}");
    shell(
        &project,
        EXIT_REJECTED,
        "ln -s $ENGINE ansible-playbook; ./ansible-playbook -i hosts.yaml site.yaml",
    );
    shell(
        &project,
        EXIT_REJECTED,
        "$ENGINE run -i hosts.yaml a -m file -a \"path=$PWD/data state=absent\"",
    );
    project.run(EXIT_REJECTED, "test -i hosts.yaml --yes");
    assert!(is_untouched(&project));
    set_tasks(&project, "a", &[CREATE_MARKER]);
    project.run(0, "apply -i hosts.yaml --yes");
    set_tasks(&project, "b", &[&remove]);
    project.run(0, "apply -i hosts.yaml --yes");
    assert!(project.path("marker").exists() && !project.path("data").exists());
}

#[test]
fn prune_and_destroy_keep_protected_resources() {
    let kept = "{copy: {dest: '{{ playbook_dir }}/kept', content: x}}";
    for command in ["apply --prune", "destroy"] {
        let project = project("engine_protect: [file ROOT/kept]", &[kept, CREATE_MARKER]);
        project.run(0, "apply -i hosts.yaml --yes --project shop");
        set_tasks(&project, "a", &["{ping: }"]);
        let output = project.run(0, &format!("{command} -v -i hosts.yaml --yes --project shop"));
        assert!(output.contains("`engine_protect` lists `file "), "{output}");
        assert!(project.path("kept").exists() && is_untouched(&project), "{output}");
    }
}

#[test]
fn invalid_rules_stop_the_run() {
    for variables in [
        "engine_protect: [ROOT/data]",
        "engine_protect: ['directory {{ place }}']",
        "engine_require_plan: maybe",
        "engine_require_plan: '{{ ansible_local.strict }}'",
    ] {
        let project = project(variables, &[CREATE_MARKER]);
        let output = project.run(1, "apply -i hosts.yaml --yes");
        assert!(output.contains("hosts.yaml:1") && is_untouched(&project), "{output}");
    }
}

#[test]
fn a_host_that_requires_a_plan_refuses_every_unplanned_command() {
    let project = project("engine_require_plan: true", &[]);
    // The first play must not start either.
    let play = |hosts: &str| {
        format!("- {{hosts: {hosts}, gather_facts: false, tasks: [{CREATE_MARKER}]}}\n")
    };
    project.write("site.yaml", play("b") + &play("a"));
    project.write("serve.yaml", "jobs: [{every: 1h, run: apply -i hosts.yaml --yes}]");
    shell(&project, 0, "ln -s $ENGINE ansible; ln -s $ENGINE ansible-playbook");
    for line in [
        "$ENGINE apply -i hosts.yaml --yes",
        "$ENGINE apply -i hosts.yaml --yes --fail-on remove",
        "$ENGINE run -i hosts.yaml all -- touch marker",
        "$ENGINE test -i hosts.yaml --yes",
        "$ENGINE destroy -i hosts.yaml --yes",
        "$ENGINE serve --once",
        "./ansible-playbook -i hosts.yaml site.yaml",
        "./ansible -i hosts.yaml a -m raw -a 'touch marker'",
    ] {
        let output = shell(&project, EXIT_REJECTED, line);
        assert!(
            output.contains("engine_require_plan") && is_untouched(&project),
            "{line}\n{output}"
        );
    }
    project.run(EXIT_REJECTED, "apply -i hosts.yaml");
    project.run(1, "apply -i hosts.yaml --yes -e engine_require_plan=false");
    shell(&project, 0, "./ansible -i hosts.yaml a -m ping");
    shell(&project, 0, "./ansible-playbook -i hosts.yaml site.yaml --check");
    assert!(is_untouched(&project));
    project.run(0, "apply -i hosts.yaml --limit b");
}

#[test]
#[ignore = "needs script, from util-linux"]
fn a_host_that_requires_a_plan_accepts_saved_and_confirmed_plans() {
    let project = project("engine_require_plan: true", &[CREATE_MARKER]);
    project.run(0, "plan -i hosts.yaml --out plan.json");
    project.run(0, "apply plan.json");
    std::fs::remove_file(project.path("marker")).unwrap();
    let input_script = "until grep -qs 'is accepted' screen; do sleep 0.1; done; echo yes";
    shell(
        &project,
        0,
        &format!(
            "timeout 60 sh -c \"{input_script}\" | script -qfec '$ENGINE apply -i hosts.yaml' screen"
        ),
    );
    assert!(project.path("marker").exists());
}

#[test]
fn playbooks_and_facts_cannot_lift_the_need_for_a_plan() {
    let delegated = "{copy: {dest: '{{ playbook_dir }}/marker', content: x}, delegate_to: a, ignore_errors: true}";
    for (attempt, code, message) in [
        (
            "{set_fact: {engine_require_plan: false, cacheable: true}, delegate_to: a, delegate_facts: true}",
            1,
            "no effect",
        ),
        ("{add_host: {name: a, engine_require_plan: false}}", EXIT_REJECTED, "a accepts only"),
        ("{add_host: {name: a, groups: lax}}", EXIT_REJECTED, "a accepts only"),
    ] {
        let project = project("engine_require_plan: true", &[]);
        project.write("group_vars/lax.yaml", "engine_require_plan: false");
        set_tasks(&project, "b", &[attempt, delegated]);
        let output = project.run(code, "apply -i hosts.yaml --yes");
        assert!(output.contains(message) && is_untouched(&project), "{attempt}\n{output}");
    }
}

#[test]
fn a_rescue_does_not_get_past_fail_on() {
    let with_block =
        |task: &str| project("", &[&format!("{{block: [{task}], rescue: [{CREATE_MARKER}]}}")]);
    let pending = with_block("file: {path: data, mode: '0701'}");
    assert!(
        pending
            .run(EXIT_REJECTED, "plan -i hosts.yaml --fail-on create")
            .contains("rescue with copy")
    );
    let idle = with_block("file: {path: data/old/precious, state: file}");
    idle.run(0, "plan -i hosts.yaml --fail-on create --out plan.json");
    idle.run(5, "apply plan.json --policy rm\tdata/old/precious");
    assert!(!idle.path("marker").exists());
}

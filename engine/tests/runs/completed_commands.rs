//! `--resume` never repeats a completed command.

use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml -e version=1";
const RESUME: &str = "apply --yes -i hosts site.yaml --resume -e version=1";
const MIGRATE: &str = "{name: Migrate, shell: echo migrated >>log}";
const GATE: &str = "{command: test -e repaired}";

fn failed_site(tasks: &str) -> Project {
    let playbook = format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}\n");
    let project = Project::new(&[
        ("hosts", "web ansible_connection=local\n"),
        ("site.yaml", &playbook),
        ("stamp.j2", "{{ now() }} {{ version }}\n"),
    ]);
    project.run(3, APPLY);
    project.write("repaired", "");
    project
}

#[track_caller]
fn assert_stops_at_migration(project: &Project, command: &str) {
    let output = project.run(3, command);
    assert!(output.contains("Migrate") && output.contains("cannot resume"), "{output}");
    assert_eq!(project.lines("log").len(), 1, "{output}");
}

#[test]
fn the_time_and_random_values_do_not_identify_a_task() {
    for value in [
        "now()",
        "1000000000 | random",
        "\"secret\" | password_hash",
        "lookup(\"pipe\", \"date +%N\")",
        "lookup(\"password\", \"/dev/null\")",
    ] {
        let write = format!("{{copy: {{dest: ./stamp, content: '{{{{ {value} }}}}'}}}}");
        let migrate = format!("{{shell: 'echo migrated >>log # {{{{ {value} }}}}'}}");
        let project = failed_site(&format!("{write}, {migrate}, {GATE}"));
        let stamp = project.lines("stamp");
        project.run(0, RESUME);
        assert_eq!((project.lines("log").len(), project.lines("stamp")), (1, stamp), "{value}");
    }
}

#[test]
fn other_inputs_stop_the_host() {
    for tasks in [
        format!("{{template: {{src: stamp.j2, dest: ./stamp}}}}, {MIGRATE}"),
        "{name: Migrate, shell: 'echo {{ version }} {{ now() }} >>log', ignore_errors: true}"
            .into(),
        "{name: Migrate, raw: 'echo {{ version }} >>log'}".into(),
        "{name: Migrate, shell: 'echo {{ version }} >>log', async: 60, poll: 1}".into(),
    ] {
        let project = failed_site(&format!("{tasks}, {GATE}"));
        for _ in 0..2 {
            assert_stops_at_migration(&project, &RESUME.replace("=1", "=2"));
        }
    }
}

#[test]
fn only_a_query_runs_again_after_an_edit() {
    let site = |keywords: &str| {
        let migrate = MIGRATE.replace('}', &format!(", changed_when: false, {keywords}}}"));
        failed_site(&format!("{{template: {{src: stamp.j2, dest: ./stamp}}}}, {migrate}, {GATE}"))
    };
    let resume = RESUME.replace("=1", "=2");
    let project = site("");
    assert_stops_at_migration(&project, &resume);
    for keywords in ["register: it", "check_mode: false", "retries: 1"] {
        site(keywords).run(0, &resume);
    }
}

#[test]
fn a_stored_random_value_stops_the_host() {
    let release = "{set_fact: {release: '{{ 1000000000 | random }}'}}";
    let project = failed_site(&format!(
        "{release}, {{name: Migrate, shell: 'echo {{{{ release }}}} >>log'}}, {GATE}"
    ));
    assert_stops_at_migration(&project, RESUME);
}

#[test]
fn another_key_stops_only_at_a_command_with_a_secret() {
    let secret_file = "{copy: {dest: ./secret, content: c4nary-c4nary}, no_log: true}";
    let project = failed_site(&format!("{secret_file}, {MIGRATE}, {GATE}"));
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
    project.run(0, RESUME);
    assert_eq!(project.lines("log"), ["migrated"]);

    let project = failed_site(&format!("{}, {GATE}", MIGRATE.replace('}', ", no_log: true}")));
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
    let output = project.run(3, RESUME);
    assert!(output.contains("Migrate") && output.contains("--start-at-task"), "{output}");
    assert_eq!(project.lines("log"), ["migrated"]);
}

#[test]
fn raw_commands_keep_their_results() {
    let raw = "{raw: 'echo migrated >>log; echo $$', register: it}";
    let write = "{copy: {dest: ./pid, content: '{{ it.stdout }}'}}";
    let project = failed_site(&format!("{raw}, {write}, {raw}, {GATE}"));
    project.run(0, RESUME);
    assert_eq!(project.lines("log").len(), 2);
}

#[test]
fn only_the_failed_item_of_a_loop_runs_again() {
    let project = failed_site(
        "{shell: 'echo {{ item }} >>log; test {{ item }} != b -o -e repaired', loop: [a, b, c]}",
    );
    project.run(0, RESUME);
    assert_eq!(project.lines("log"), ["a", "b", "c", "b"]);
}

#[test]
fn the_cleanup_after_a_failure_follows_the_retry_too() {
    let project =
        failed_site(&format!("{{block: [{GATE}], always: [{{shell: echo cleaned >>log}}]}}"));
    project.run(0, RESUME);
    assert_eq!(project.lines("log"), ["cleaned", "cleaned"]);
}

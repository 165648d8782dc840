//! `--prune` removes exactly what the project created, no longer declares and finds unchanged, and
//! names the rest.

use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml --project shop";
const PRUNE: &str = "apply --yes -i hosts site.yaml --project shop --prune --prune-max 99";

pub(super) fn site(tasks: &str) -> Project {
    let project =
        Project::new(&[("hosts", "web ansible_connection=local\n"), ("out/theirs", "old\n")]);
    write_playbook(&project, tasks);
    project
}

/// Writes the playbook. `@` is the output directory, and `tasks` may continue with other keys of
/// the play.
pub(super) fn write_playbook(project: &Project, tasks: &str) {
    let tasks = tasks.replace('@', &project.path("out").display().to_string());
    project.write(
        "site.yaml",
        format!(
            "- name: Web\n  hosts: all\n  gather_facts: false\n  tasks:{}\n",
            if tasks.is_empty() { " []" } else { &tasks }
        ),
    );
}

/// Applies `before`, runs a shell command in the output directory, and prunes with `after`. Returns
/// the output of the last step.
fn apply_then_prune(before: &str, by_hand: &str, after: &str) -> (Project, String) {
    let project = site(before);
    project.run(0, APPLY);
    assert!(
        std::process::Command::new("sh")
            .args(["-ec", by_hand])
            .current_dir(project.path("out"))
            .status()
            .unwrap()
            .success()
    );
    // A second apply must not adopt what was done by hand, if the tasks leave it alone.
    if before.contains("force: false") || before.contains("touch") {
        project.run(0, APPLY);
    }
    write_playbook(&project, after);
    let output = prune(&project);
    (project, output)
}

/// Prunes, and checks that the exit code tells whether work is left. The output names all that is kept.
fn prune(project: &Project) -> String {
    let (code, output) = project.try_run(&format!("{PRUNE} -v"), &[]);
    assert_eq!(
        code,
        Some(if output.contains("the prune is incomplete") { 2 } else { 0 }),
        "{output}"
    );
    output
}

fn exists(project: &Project, name: &str) -> bool {
    project.path("out").join(name).symlink_metadata().is_ok()
}

#[test]
fn a_changed_resource_stays_and_is_named() {
    for (task, by_hand, name) in [
        ("file: {path: @/own, src: theirs, state: link}", "ln -sfn elsewhere own", "link "),
        (
            "copy: {dest: @/own, content: abc}",
            "touch -r own time; printf xyz >own; touch -r time own",
            "file ",
        ),
        ("copy: {dest: @/own, content: default, force: false}", "echo data >>own", "file "),
        ("file: {path: @/own, state: touch}", "echo data >>own", "file "),
        (
            "blockinfile: {path: @/own, block: ours, create: true}",
            "sed -i 's/ours/&\\nmore/' own",
            "block \"# BEGIN",
        ),
        (
            "cron: {name: backup, job: run, user: root, cron_file: @/own}",
            "sed -i 's/run/run -v/' own",
            "cron job \"backup\"",
        ),
        (
            "ini_file: {path: @/own, section: main, option: port, value: 1}",
            "sed -i s/1/2/ own",
            "setting \"[main]port\"",
        ),
    ] {
        let (project, output) = apply_then_prune(&format!("\n  - {task}"), by_hand, "");
        assert!(exists(&project, "own"), "{task}\n{output}");
        assert!(
            output
                .lines()
                .any(|line| line.contains(name)
                    && line.ends_with("it was changed since the last apply")),
            "{task}\n{output}"
        );
    }
}

#[test]
fn a_resource_that_is_declared_in_another_way_stays() {
    let line = "lineinfile: {path: @/theirs, line: vm.swappiness=1}";
    for (before, by_hand, after) in [
        (line, "true", "copy: {dest: @/theirs, content: \"old\\nvm.swappiness=1\\n\"}"),
        (
            line,
            "true",
            "sysctl: {name: vm.swappiness, value: 1, sysctl_file: @/theirs, reload: false}",
        ),
        (
            line,
            "true",
            "replace: {path: @/theirs, regexp: '^old\\n(?!vm)', replace: \"old\\nvm.swappiness=1\\n\"}",
        ),
        (line, "ln -s theirs alias", "lineinfile: {path: @/alias, line: vm.swappiness=1}"),
        (line, "true", "lineinfile: {path: @/../out//theirs, line: vm.swappiness=1}"),
    ] {
        let (project, output) =
            apply_then_prune(&format!("\n  - {before}"), by_hand, &format!("\n  - {after}"));
        assert_eq!(project.lines("out/theirs"), ["old", "vm.swappiness=1"], "{after}\n{output}");
    }
    let file = "\n  - file: {path: @/a, state: directory}\n  - copy: {dest: @/a/own, content: x}";
    for (by_hand, after, path) in [
        ("mv a b; ln -s b a", "copy: {dest: @/b/own, content: x}", "b/own"),
        ("true", "copy: {dest: @/a/own, content: other, force: false}", "a/own"),
        ("true", "file: {path: @/a/own, mode: '0600'}", "a/own"),
        ("true", "file: {path: @/link, src: a/own, state: link}", "a/own"),
        (
            "true",
            "get_url: {url: 'file://@/a/own', dest: @/a/own}\n    async: 30\n    poll: 1",
            "a/own",
        ),
    ] {
        let (project, output) = apply_then_prune(file, by_hand, &format!("\n  - {after}"));
        assert!(exists(&project, path), "{after}\n{output}");
    }
}

#[test]
fn a_task_that_was_not_evaluated_keeps_its_resources() {
    let task = "\n  - name: Write {{ 1 + 1 }}\n    copy: {dest: @/own, content: x}";
    for after in [
        format!("\n  - meta: end_host{task}"),
        format!("\n  - meta: end_play{task}"),
        format!("{task}\n    check_mode: true"),
        "\n  - ping:\n  - name: Renamed\n    copy: {dest: @/own, content: x}\n    when: false".to_owned(),
        "\n  - name: Write {{ 1 + 1 }}\n    copy: {dest: @/own, content: y, validate: 'false %s'}\n    failed_when: false".to_owned(),
        format!("\n  - block: [ping: ]\n    rescue:{}", task.replace("\n  ", "\n    ")),
    ] {
        let (project, output) = apply_then_prune(task, "true", &after);
        let is_named = ["this run did not evaluate it", "may still declare"].iter().any(|it| output.contains(it));
        assert!(exists(&project, "own") && is_named, "{after}\n{output}");
    }
}

#[test]
fn a_task_that_is_delegated_to_the_same_machine_keeps_its_resources() {
    let task = "\n  - copy: {dest: @/own, content: x}\n    delegate_to: localhost";
    let (project, output) = apply_then_prune(task, "true", task);
    assert!(exists(&project, "own"), "{output}");
}

#[test]
fn an_item_is_removed_only_if_it_has_left_its_loop() {
    let task = |items: &str| {
        format!(
            "\n  - name: Write\n    copy: {{dest: '@/{{{{ item.0 }}}}', content: x}}\n    when: item.1\n    loop: {items}"
        )
    };
    let before = task("[[a, true], [b, true], [c, false]]");
    let (project, output) = apply_then_prune(&before, "true", &task("[[a, true], [c, false]]"));
    assert!(exists(&project, "a") && !exists(&project, "b"), "{output}");
    let (project, output) =
        apply_then_prune(&before, "true", &task("[[a, true], [b, false], [c, false]]"));
    assert!(exists(&project, "b"), "{output}");
}

#[test]
fn a_secret_key_is_removed_beside_another() {
    let task = |keys: &str| {
        let key = "{user: \"{{ lookup('pipe', 'id -un') }}\", path: @/keys, manage_dir: false, key: 'ssh-ed25519 {{ item }}'}";
        format!("\n  - authorized_key: {key}\n    no_log: true\n    loop: {keys}")
    };
    let (project, output) =
        apply_then_prune(&task("[AAAAann, AAAAbob]"), "true", &task("[AAAAbob]"));
    assert_eq!(project.lines("out/keys"), ["ssh-ed25519 AAAAbob"], "{output}");
    assert!(
        !output.contains("AAAA")
            && !project.lines(".state/engine/ledger.json").concat().contains("AAAA"),
        "{output}"
    );
}

#[test]
fn what_cannot_be_removed_is_named_until_it_is_settled() {
    let tasks = "\n  - lineinfile: {path: @/theirs, regexp: ^old, line: new}\n  - replace: {path: @/theirs, regexp: ^new$, replace: \"new\\nmore\"}";
    let (project, output) =
        apply_then_prune(tasks, "true", "\n  - lineinfile: {path: @/theirs, line: other}");
    assert!(
        output.contains("it replaced a line that already existed")
            && output.contains("prune cannot undo the module `replace`"),
        "{output}"
    );
    assert_eq!(project.lines("out/theirs"), ["new", "more", "other"]);
    project.run(2, PRUNE);
    project.run(0, "project settle --yes -i hosts --project shop --resource *\t* --keep");
    assert!(!project.run(0, PRUNE).contains("no longer declared"));
}

#[test]
fn handlers_run_for_what_is_removed() {
    let handlers = "\n  handlers:\n  - name: Reload\n    shell: ls @ >@/../seen";
    let before = format!(
        "\n  - copy: {{dest: @/own, content: x}}\n    notify: [Reload, Old]{handlers}\n  - {{name: Old, ping: }}"
    );
    let (project, output) = apply_then_prune(&before, "rm ../seen", &format!(" []{handlers}"));
    assert_eq!(project.lines("seen"), ["theirs"], "{output}");
    assert!(output.contains("the handler `Old` does not run"), "{output}");
    assert!(project.run(0, "drift -i hosts").contains("Drift: none"));

    write_playbook(&project, &before);
    project.run(0, APPLY);
    write_playbook(&project, &format!(" []{handlers}"));
    let plan = project.run(0, "plan -i hosts site.yaml --project shop --prune --out plan.json");
    assert!(plan.contains("1 to remove, 1 to run"), "{plan}");
    let output = project.run(0, "apply --yes plan.json");
    assert_eq!(project.lines("seen"), ["theirs"], "{output}");
}

#[test]
fn a_ledger_of_c0b52f9c_prunes_only_what_it_proves() {
    let project = site("");
    let fixture = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/released/0.1.0-c0b52f9c/ledger/ledger.json"
    ))
    .unwrap();
    let ledger = fixture.replace("[site]/out", &project.path("out").display().to_string());
    project.write(".state/engine/ledger.json", &ledger);
    project.write("out/hosts", "old\nnew\n");
    project.write("out/conf/settings", "x\n");
    project.write("out/secret", "y\n");
    std::os::unix::fs::symlink("conf/settings", project.path("out/link")).unwrap();
    let recorded: serde_json::Value = serde_json::from_str(&ledger).unwrap();
    let mark = recorded["tasks"][1]["resources"][0]["mark"].as_str().unwrap();
    let (seconds, nanoseconds) = mark.split_once(' ').unwrap().1.split_once('.').unwrap();
    let modified = std::time::UNIX_EPOCH
        + std::time::Duration::new(seconds.parse().unwrap(), nanoseconds.parse().unwrap());
    std::fs::File::options()
        .append(true)
        .open(project.path("out/conf/settings"))
        .unwrap()
        .set_modified(modified)
        .unwrap();

    assert!(project.run(0, "drift -i hosts").contains("Not checked: 1 task"));
    let output = prune(&project);
    assert_eq!(
        ["conf", "link", "secret"].map(|name| exists(&project, name)),
        [false, false, true],
        "{output}"
    );
    assert_eq!(project.lines("out/hosts"), ["old", "new"]);
    assert!(
        output.contains("Declare an old and a new line")
            && output.contains("does not prove that this project created it"),
        "{output}"
    );
    assert_eq!(project.run(0, "history -i hosts").matches(" shop ").count(), 3);
}

#[test]
fn a_ledger_of_a_later_release_is_left_alone() {
    let project = site("\n  - copy: {dest: @/own, content: x}");
    project.write(".state/engine/ledger.json", r#"{"version": 99, "runs": "of another shape"}"#);
    assert!(project.run(0, APPLY).contains("written by a newer version"));
    assert!(project.run(3, "drift -i hosts").contains("written by a newer version"));
    assert_eq!(
        project.lines(".state/engine/ledger.json"),
        [r#"{"version": 99, "runs": "of another shape"}"#]
    );
}

#[test]
fn a_last_copy_stays_even_if_its_task_is_secret() {
    let task = "\n  - {copy: {src: @/theirs, dest: @/own, remote_src: true}, no_log: true}";
    let (project, output) = apply_then_prune(task, "rm theirs", "");
    assert!(exists(&project, "own") && output.contains("last copy"), "{output}");
}

#[test]
fn a_file_stays_while_a_declared_file_refers_to_it() {
    let main = "\n  - copy: {dest: @/main, content: 'include @/own;'}";
    let (project, output) =
        apply_then_prune(&format!("{main}\n  - copy: {{dest: @/own, content: x}}"), "true", main);
    assert!(exists(&project, "own") && output.contains("refers to it"), "{output}");
}

#[test]
fn any_declared_text_keeps_a_path_that_it_names() {
    let own = "\n  - copy: {dest: @/own, content: 'use @/next'}\n  - copy: {dest: @/next, content: x}\
               \n  - copy: {dest: @/spare, content: x}";
    for main in [
        "copy: {dest: @/main, content: 'files: [@/own]'}",
        "copy: {dest: @/main, content: 'source=file:@/own'}",
        "lineinfile: {path: @/theirs, line: 'EnvironmentFile=-@/own'}",
        "blockinfile: {path: @/theirs, block: 'include ./own'}",
    ] {
        let main = format!("\n  - {main}");
        let (project, output) = apply_then_prune(&format!("{main}{own}"), "true", &main);
        let found = ["own", "next", "spare"].map(|name| exists(&project, name));
        assert_eq!(found, [true, true, false], "{main}\n{output}");
    }
}

#[test]
fn a_directory_stays_while_a_declared_file_names_a_path_in_it() {
    let main = "\n  - copy: {dest: @/main, content: 'error_log @/logs/error.log;'}";
    let before = format!("{main}\n  - file: {{path: @/logs, state: directory}}");
    let (project, output) = apply_then_prune(&before, "true", main);
    assert!(exists(&project, "logs") && output.contains("refers to it"), "{output}");
}

#[test]
fn a_plan_searches_a_large_directory_for_references_in_batches() {
    let project = site("\n  - copy: {dest: @/own, content: x}");
    project.run(0, APPLY);
    // A plan has only the digests of the files after the first thousand.
    for number in 0..1500 {
        project.write(&format!("tree/{number:04}"), number.to_string());
    }
    project.write("tree/last", format!("include {};", project.path("out/own").display()));
    write_playbook(&project, "\n  - copy: {src: tree, dest: @/}");
    let plan = |project_name: &str, options: &str| {
        let arguments = format!("plan -i hosts site.yaml --project {project_name}{options}");
        let output = project.run_with(0, &arguments, &[("ENGINE_LOG", "remote=debug")]);
        (output.matches("the agent requests content").count(), output)
    };
    let (without_orphans, _) = plan("other", "");
    assert!(without_orphans > 0);
    assert_eq!(plan("shop", "").0, without_orphans);
    let (with_prune, output) = plan("shop", " --prune");
    assert!(output.contains("refers to it"), "{output}");
    assert!(with_prune < without_orphans + 20, "{with_prune} {without_orphans}");
}

#[test]
fn the_new_size_of_a_file_decides_whether_its_references_count() {
    let main = "\n  - copy: {src: main, dest: @/main}";
    for (size_before, size_after, is_kept) in [(2 << 20, 0, true), (0, 2 << 20, false)] {
        let project = site(&format!("{main}\n  - copy: {{dest: @/own, content: x}}"));
        let write_main = |size: usize| {
            let own = project.path("out/own");
            project.write("main", format!("include {};{}", own.display(), " ".repeat(size)));
        };
        write_main(size_before);
        project.run(0, APPLY);
        write_main(size_after);
        write_playbook(&project, main);
        let plan = project.run(0, "plan -i hosts site.yaml --project shop --prune --prune-max 99");
        assert_eq!(plan.contains("refers to it"), is_kept, "{plan}");
        project.run(if is_kept { 2 } else { 0 }, PRUNE);
        assert_eq!(exists(&project, "own"), is_kept);
    }
}

//! `drift` compares the host with the state in which the last run left it, and `history` lists the
//! runs.

use super::orphans::{site, write_playbook};
use crate::support::launcher;
use crate::support::project::Project;
use std::process::Command;

const APPLY: &str = "apply --yes -i hosts site.yaml --project shop";
const DRIFT: &str = "drift -i hosts";

fn shell(project: &Project, command: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", command])
        .current_dir(project.path(""))
        .env("HOME", project.path(""))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_final_state_counts_and_later_edits_are_drift() {
    for (tasks, edit) in [
        (
            "\n  - copy: {dest: @/own, content: x}\n  - shell: echo more >>@/own",
            "echo again >>out/own",
        ),
        (
            "\n  - file: {path: @/own, state: directory, mode: '0700'}\n  - file: {path: @/own, mode: '0750'}",
            "chmod 700 out/own",
        ),
        (
            "\n  - file: {path: @/own, state: absent}\n  - file: {path: @/own, src: theirs, state: link}",
            "ln -sfn other out/own",
        ),
        (
            "\n  - lineinfile: {path: @/theirs, line: a=1}\n  - lineinfile: {path: @/theirs, regexp: ^a=, line: a=2}",
            "echo a=3 >>out/theirs",
        ),
        (
            "\n  - replace: {path: @/theirs, regexp: d$, replace: dd}\n  - lineinfile: {path: @/theirs, line: x}",
            "sed -i /x/d out/theirs",
        ),
        ("\n  - lineinfile: {path: @/theirs, line: bad, state: absent}", "echo bad >>out/theirs"),
        (
            "\n  - file: {path: @, recurse: true, mode: go-rwx}\n  - copy: {dest: @/own, content: x, mode: '0644'}",
            "chmod 644 out/theirs",
        ),
        ("\n  - copy: {dest: @/own, content: hidden-text}\n    no_log: true", "echo x >out/own"),
        (
            "\n  - lineinfile: {path: @/theirs, line: hidden-text}\n    no_log: true",
            "echo old >out/theirs",
        ),
        (
            "\n  - file: {path: @/own, state: touch}\n    notify: Close\n  handlers:\n  - {name: Close, shell: chmod 600 @/own}",
            "rm out/own",
        ),
    ] {
        let project = site(tasks);
        for _ in 0..2 {
            project.run(0, APPLY);
            let output = project.try_run(DRIFT, &[]).1;
            assert!(output.contains("Drift: none on 1 host."), "{tasks}\n{output}");
        }
        shell(&project, edit);
        let (code, output) = project.try_run(DRIFT, &[]);
        assert!(
            code == Some(2)
                && output.contains("Drift: 1 resource on")
                && !output.contains("hidden-text"),
            "{tasks}\n{output}"
        );
    }
}

#[test]
fn what_no_task_declares_is_no_drift() {
    let project = site(
        "\n  - lineinfile: {path: @/theirs, line: ours}\n  - copy: {dest: @/default, content: x, force: false}",
    );
    project.run(0, APPLY);
    shell(&project, "echo more | tee -a out/theirs out/default; chmod 600 out/theirs");
    project.run(0, DRIFT);
}

#[test]
fn a_big_integer_in_an_argument_does_not_hide_drift() {
    let project = site(
        "\n  - genesis: {path: @/own, parts: [{validators: [a], supply: 1000000000000000000000001}]}",
    );
    project.run(0, APPLY);
    project.run(0, DRIFT);
    shell(&project, "sed -i s/001/002/ out/own");
    let output = project.run(2, DRIFT);
    assert!(output.contains(": 1000000000000000000000001"), "{output}");
}

#[test]
fn a_partial_run_neither_causes_nor_hides_drift() {
    let project = site(
        "\n  - copy: {dest: @/own, content: \"a\\n\"}\n  - {lineinfile: {path: @/own, line: '{{ line }}'}, tags: line}",
    );
    project.run(0, &format!("{APPLY} -e line=b"));
    project.run(0, &format!("{APPLY} -e line=c --tags line"));
    project.run(0, DRIFT);
    shell(&project, "echo by hand >>out/own");
    project.run(0, &format!("{APPLY} -e line=d --tags line"));
    project.run(2, DRIFT);
}

#[test]
fn pending_handlers_are_reported_until_they_run() {
    let handlers = "\n  handlers:\n  - {name: Reload, ping: }\n  - {name: Restart, ping: }";
    let project = site(&format!(
        "\n  - {{copy: {{dest: @/own, content: x}}, notify: [Reload, Restart]}}\n  - command: test -e @/open{handlers}"
    ));
    project.run(3, APPLY);
    let output = project.run(2, DRIFT);
    assert!(
        output.contains("handler Reload")
            && output.contains("Drift: 2 pending handlers on 1 of 1 host."),
        "{output}"
    );
    project.write("out/open", "");
    project.run(0, APPLY);
    project.run(0, DRIFT);
}

#[test]
fn what_was_not_checked_is_named() {
    let project = site(
        "\n  - name: Hidden edit\n    replace: {path: @/theirs, regexp: old, replace: hidden-text}\n    no_log: true",
    );
    project.run(0, APPLY);
    let output = project.run(0, DRIFT);
    assert!(output.contains("Not checked: 1 task") && output.contains("Hidden edit"), "{output}");
    let unknown = project.run(2, "drift -i hosts --project shpo");
    assert!(
        ![output, unknown]
            .iter()
            .any(|output| output.contains("none") || output.contains("no changes"))
    );
    let json: serde_json::Value =
        serde_json::from_str(&project.run(0, "drift -i hosts --format json")).unwrap();
    assert_eq!(json["unchecked"][0]["task"], "Hidden edit");
}

#[test]
fn a_project_that_declares_the_same_resource_differently_is_named() {
    for (ours, theirs, conflicts) in [
        ("copy: {dest: @/own, content: a}", "copy: {dest: @/own, content: b}", true),
        ("copy: {dest: @/own, content: a}", "file: {path: @/own, state: absent}", true),
        ("file: {path: @/theirs, mode: '0600'}", "file: {path: @/theirs, mode: '0640'}", true),
        (
            "lineinfile: {path: @/theirs, regexp: ^a=, line: a=1}",
            "lineinfile: {path: @/theirs, regexp: ^a=, line: a=2}",
            true,
        ),
        (
            "blockinfile: {path: @/theirs, block: a}",
            "blockinfile: {path: @/theirs, block: b}",
            true,
        ),
        ("copy: {dest: @/own, content: a}", "copy: {dest: @/own, content: a, mode: '0600'}", false),
        ("lineinfile: {path: @/theirs, line: a}", "lineinfile: {path: @/theirs, line: b}", false),
    ] {
        let project = site(&format!("\n  - {ours}"));
        project.run(0, APPLY);
        write_playbook(&project, &format!("\n  - {theirs}"));
        project.run(0, "apply --yes -i hosts site.yaml --project mail");
        let their_plan = project.run(0, "plan -i hosts site.yaml --project mail");
        write_playbook(&project, &format!("\n  - {ours}"));
        let our_plan = project.run(0, "plan -i hosts site.yaml --project shop");
        let drift = project.run(if conflicts { 2 } else { 0 }, DRIFT);
        for (output, other) in [(their_plan, "shop"), (our_plan, "mail"), (drift, "mail")] {
            assert_eq!(
                output.contains(&format!("declared differently by the project {other}")),
                conflicts,
                "{ours} / {theirs}\n{output}"
            );
        }
    }
}

#[test]
fn a_busy_project_keeps_the_history_of_others() {
    let project = site("\n  - command: 'true'");
    project.run(0, "apply --yes -i hosts site.yaml --project quiet");
    project.run(0, APPLY);
    let mut ledger: serde_json::Value =
        serde_json::from_str(&project.lines(".state/engine/ledger.json").concat()).unwrap();
    let runs = ledger["runs"].as_array_mut().unwrap();
    for number in 0..150 {
        let mut run = runs[1].clone();
        run["id"] = number.to_string().into();
        runs.push(run);
    }
    project.write(".state/engine/ledger.json", ledger.to_string());
    project.run(0, APPLY);
    let history = project.run(0, "history -i hosts");
    assert_eq!((history.matches(" quiet ").count(), history.matches(" shop ").count()), (1, 100));
}

#[test]
fn history_and_plans_show_the_commit() {
    let project = site("\n  - copy: {dest: @/own, content: x}");
    let commit = || {
        shell(&project, "git -c user.name=Ann -c user.email=ann@example.org commit -qam x --allow-empty; git rev-parse HEAD")[..10]
            .to_owned()
    };
    shell(&project, "git init -q; git add hosts site.yaml");
    let first = commit();
    project.run(0, APPLY);
    let second = commit();
    let plan = project.run(0, "plan -v -i hosts site.yaml --project shop --out plan.json");
    assert!(
        plan.contains(&format!("Commit: {second}. Last applied: {first}.")),
        "files that the run does not read do not count:\n{plan}"
    );
    assert!(project.run(0, "show plan.json --format markdown").contains(&second));
    project.write("group_vars/all.yaml", "unused: 1\n");
    project.run(0, APPLY);
    let history = project.run(0, "history -i hosts");
    assert!(
        history.contains(&format!("commit {first}\n"))
            && history.contains(&format!("commit {second} (dirty)\n")),
        "{history}"
    );
}

#[test]
fn ansible_playbook_keeps_a_ledger_on_request() {
    let project = site("\n  - copy: {dest: @/own, content: x}");
    std::os::unix::fs::symlink(launcher::ENGINE, project.path("ansible-playbook")).unwrap();
    let apply = || {
        shell(
            &project,
            "rm -f out/own; XDG_STATE_HOME=$PWD/.state ./ansible-playbook -i hosts site.yaml </dev/null",
        )
    };
    apply();
    assert!(!project.path(".state/engine/ledger.json").exists());
    project.write("ansible.cfg", "[engine]\nkeep_ledger = true\n");
    apply();
    project.write("out/own", "by hand");
    project.run(2, DRIFT);
    apply();
    write_playbook(&project, "");
    project.run(0, "apply --yes -i hosts site.yaml --prune");
    assert!(!project.path("out/own").exists());
}

//! A secret that is read back from a host, or is part of a path, appears in no output and no stored
//! state.

use super::orphans::{site, write_playbook};
use crate::support::project::Project;

const SECRET: &str = "c4nary-4711";
const OPTIONS: &str = "-i hosts site.yaml --project shop --sensitive token -e @token.yaml";

fn project_with_token(tasks: &str) -> Project {
    let project = site(tasks);
    project.write("token.yaml", format!("token: {SECRET}\n"));
    project
}

/// Plans and applies, and checks everything that is printed or stored.
fn assert_hidden(project: &Project, more_options: &str) {
    let plan = project.run(0, &format!("plan {OPTIONS} --out plan.json{more_options}"));
    let apply = project
        .run(0, &format!("apply --yes --diff -v --report report.html {OPTIONS}{more_options}"));
    let records = ["history -v -i hosts", "drift -i hosts"].map(|command| project.run(0, command));
    let files = ["plan.json", "report.html", ".state/engine/ledger.json"]
        .map(|name| project.lines(name).concat());
    for text in [plan, apply].into_iter().chain(records).chain(files) {
        assert!(!text.contains(SECRET), "{}\n{text}", project.lines("site.yaml").join("\n"));
    }
}

#[test]
fn values_next_to_a_secret_stay_visible() {
    for expression in [
        "settings | combine({}) | to_json",
        "settings | to_json",
        "settings | dict2items | string",
        "[settings, 'unrelated'] | to_nice_yaml",
    ] {
        let project = project_with_token(&format!(
            "\n  - copy: {{dest: @/settings, content: \"{{{{ {expression} }}}}\"}}\
             \n    vars: {{settings: {{directory: releases, url: 'db://{{{{ token }}}}'}}}}\
             \n  - file: {{path: @/releases, state: directory}}"
        ));
        let plan = project.run(0, &format!("plan {OPTIONS}"));
        assert!(plan.contains("/out/releases"), "{expression}\n{plan}");
        assert_hidden(&project, "");
    }
}

#[test]
fn a_secret_stays_hidden_when_it_is_read_back() {
    let write = "\n  - copy: {dest: @/login, content: \"password = {{ token }}\\n\"}";
    let copy = |value: &str| {
        format!(
            "\n  - copy: {{dest: @/copy, content: \"{{{{ {value} }}}}\"}}\n  - debug: {{msg: \"{{{{ {value} }}}}\"}}"
        )
    };
    for (read, needs_writing_task) in [
        (
            format!(
                "\n  - {{slurp: {{src: @/login}}, register: read}}{}",
                copy("read.content | b64decode")
            ),
            false,
        ),
        (
            format!(
                "\n  - {{command: cat @/login, register: read, changed_when: false}}{}",
                copy("read.stdout")
            ),
            false,
        ),
        (
            format!(
                "\n  - {{shell: cut -d= -f2 <@/login, register: read, changed_when: false}}{}",
                copy("read.stdout_lines[0]")
            ),
            false,
        ),
        ("\n  - copy: {src: @/login, dest: @/copy, remote_src: true}".to_owned(), false),
        (
            format!(
                "\n  - {{shell: cd @; base64 login, register: read, changed_when: false}}{}",
                copy("read.stdout | b64decode")
            ),
            true,
        ),
        (
            format!(
                "\n  - fetch: {{src: @/login, dest: @/fetched, flat: true}}{}",
                copy("lookup('file', '@/fetched')")
            ),
            true,
        ),
    ] {
        let project = project_with_token(&format!("{write}{read}"));
        assert_hidden(&project, "");
        // Repeat with the writing task unchanged, and then with it removed.
        for tasks in [format!("{write}{read}"), read].into_iter().take(if needs_writing_task {
            1
        } else {
            2
        }) {
            write_playbook(&project, &tasks);
            std::fs::remove_file(project.path("out/copy")).unwrap();
            assert_hidden(&project, "");
            assert!(project.lines("out/copy").concat().contains(SECRET));
        }
    }
}

#[test]
fn a_path_with_a_secret_is_checked_and_pruned_without_showing_it() {
    let project = project_with_token(
        "\n  - file: {path: '@/hook-{{ token }}/logs', state: directory}\n  - lineinfile: {path: '@/hook-{{ token }}/list', line: a, create: true}",
    );
    assert_hidden(&project, "");
    project.write(&format!("out/hook-{SECRET}/list"), "");
    let drift = project.run(2, "drift -i hosts");
    assert!(drift.contains("hook-(sensitive)/list") && !drift.contains(SECRET), "{drift}");
    assert_hidden(&project, "");
    write_playbook(&project, "");
    let plan = project
        .run(0, "plan -i hosts site.yaml --project shop --prune --prune-max 9 --out plan.json");
    let apply = project.run(0, "apply --yes -v plan.json");
    assert!(![plan, apply, project.lines("plan.json").concat()].concat().contains(SECRET));
    assert_eq!(std::fs::read_dir(project.path("out")).unwrap().count(), 1);
    assert!(!project.state_contains(SECRET));
    let undo = project.run(0, "undo --check -i hosts --project shop");
    assert!(undo.contains("Cannot be undone") && !undo.contains(SECRET), "{undo}");
}

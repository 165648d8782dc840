//! Reports omit content under `diff: false`, private keys, and the text of private files.

use crate::support::launcher;
use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const STALE: i32 = 5;

fn key(data: &str) -> String {
    format!("-----BEGIN PRIVATE KEY-----\ncanary{data}\ncanary==\n-----END PRIVATE KEY-----\n")
}

fn project(tasks: &str) -> Project {
    let project = Project::with_tasks(tasks);
    project.write("hosts", "localhost ansible_connection=local\n");
    project
}

fn write_with_mode(project: &Project, name: &str, mode: u32, content: &str) {
    project.write(name, content);
    set_mode(project, name, mode);
}

fn set_mode(project: &Project, name: &str, mode: u32) {
    std::fs::set_permissions(project.path(name), PermissionsExt::from_mode(mode)).unwrap();
}

pub(super) fn commit(project: &Project) {
    let home = project.path("");
    for arguments in ["init -q", "add --all", "-c user.name=A -c user.email=a@b.org commit -qm A"] {
        let mut command = launcher::isolate(Command::new("git"), &home, &home, &home);
        launcher::run(command.args(arguments.split(' ')), 0);
    }
}

#[track_caller]
fn without_canary(output: String) -> String {
    assert!(!output.contains("canary"), "{output}");
    output
}

/// Saves `plan.json`, checks all formats for leaks, and returns the text format.
#[track_caller]
fn plan(project: &Project) -> String {
    let text = without_canary(project.run(0, "plan -i hosts --diff --out plan.json"));
    without_canary(project.lines("plan.json").join("\n"));
    for format in ["markdown", "html", "json"] {
        without_canary(project.run(0, &format!("plan -i hosts --format {format}")));
    }
    text
}

#[test]
fn diff_false_is_inherited_and_templated() {
    let project = project(
        r#"
    - block: [{copy: {dest: ./block, content: "canary\n"}}]
      diff: false
    - import_role: {name: app}
      diff: false
    - include_tasks: {file: more.yaml, apply: {diff: false}}
    - copy: {dest: "./{{ item }}", content: "{{ 'visible' if item == 'open' else 'canary' }}"}
      loop: [open, closed]
      diff: "{{ item == 'open' }}"
    - lineinfile: {path: ./block, line: neighbour}
- hosts: localhost
  gather_facts: false
  diff: false
  tasks: [{ini_file: {path: ./play, section: a, option: b, value: canary}}]
"#,
    );
    project.write("roles/app/tasks/main.yaml", "- copy: {dest: ./role, content: canary}");
    project.write("more.yaml", "- blockinfile: {path: ./included, block: canary, create: true}");
    let text = plan(&project);
    assert!(text.contains("+visible") && text.contains("+neighbour"), "{text}");
    without_canary(project.run(0, "apply plan.json -vv"));
    assert_eq!(project.lines("block"), ["canary", "neighbour"]);
}

#[test]
fn saved_plan_verifies_what_it_does_not_show() {
    for task in [
        "{copy: {dest: ./file, content: \"{{ lookup('env', 'DATA') }}\"}, diff: false}",
        "copy: {dest: ./file, content: \"{{ lookup('env', 'DATA') }}\"}",
        "shell: echo '{{ lookup('env', 'DATA') }}' > file",
    ] {
        let project = project(&format!("\n    - {task}"));
        let run = |code, command, data| {
            without_canary(project.run_with(code, command, &[("DATA", &key(data))]))
        };
        run(0, "plan -i hosts --out plan.json", "Reviewed");
        run(STALE, "apply plan.json", "Other");
        run(0, "apply plan.json", "Reviewed");
        assert_eq!(project.lines("file")[1], "canaryReviewed");
    }
}

#[test]
fn drift_prune_and_undo_withhold_content() {
    for (keyword, mode, new) in [("diff: false", 0o644, "canary-new"), ("", 0o640, "new")] {
        let project = project(&format!(
            "
    - {{copy: {{dest: ./whole, content: \"{new}\\n\"}}, {keyword}}}
    - {{lineinfile: {{path: ./edited, line: {new}}}, {keyword}}}"
        ));
        let write = |name, text: &str| write_with_mode(&project, name, mode, text);
        write("whole", "canary-old\n");
        write("edited", "canary-old\n");
        without_canary(project.run(0, "apply -i hosts --yes"));

        write("whole", "canary-drift\n");
        write("edited", "canary-drift\n");
        let drift = without_canary(project.run(2, "drift -i hosts --format json"));
        assert!(drift.contains("whole") && drift.contains("edited"), "{drift}");

        write("whole", &format!("{new}\n"));
        write("edited", &format!("canary-old\n{new}\n"));
        project.write("site.yaml", "- {hosts: localhost, gather_facts: false, tasks: [ping: ]}");
        for command in ["plan -i hosts --format json", "plan -i hosts --prune --format json"] {
            assert!(without_canary(project.run(0, command)).contains("edited"));
        }
        without_canary(project.run(0, "undo -i hosts --out undo.json"));
        without_canary(project.lines("undo.json").join("\n"));
        without_canary(project.run(0, "apply undo.json"));
        assert_eq!([project.lines("whole"), project.lines("edited")], [["canary-old"]; 2]);
    }
}

#[test]
fn diff_of_revisions_withholds_both_sides() {
    let tasks = |token: &str, keyword: &str| {
        format!(
            "- hosts: localhost
  tasks:
    - {{copy: {{dest: /etc/token, content: canary-{token}}}, {keyword}}}
    - {{copy: {{dest: /etc/same, content: canary}}, {keyword}}}
    - copy: {{dest: /etc/key, src: key}}"
        )
    };
    let project = project("");
    project.write("site.yaml", tasks("old", ""));
    project.write("key", key("Old"));
    commit(&project);
    project.write("site.yaml", tasks("new", "diff: false"));
    project.write("key", key("New"));
    let diff = without_canary(project.run(0, "diff -i hosts --base HEAD --format json"));
    assert!(diff.contains("/etc/token") && diff.contains("/etc/key"), "{diff}");
    assert!(!diff.contains("/etc/same"), "{diff}");
}

#[test]
fn private_keys_are_never_printed_or_recorded() {
    let project = project(
        r#"
    - copy: {src: key, dest: ./new}
    - copy: {content: "gone\n", dest: ./replaced}
    - lineinfile: {path: ./bundle, line: appended}
    - blockinfile: {path: ./block, block: "{{ key }}", create: true}
    - copy: {content: "visible\n{{ item | to_json }}\n", dest: ./json}
      loop: ["{{ key }}"]
    - shell: echo '{{ key }}'
      changed_when: false
    - command: cat key
      register: read
    - shell: echo '{{ key }}'; false
      when: read.rc == 0
      ignore_errors: true
    - debug: {var: read}
  vars: {key: "{{ lookup('file', 'key') }}"}
"#,
    );
    for name in ["key", "replaced", "bundle"] {
        write_with_mode(&project, name, 0o644, &key(name));
    }
    assert!(plan(&project).contains("+visible"));
    without_canary(project.run(0, "apply plan.json -vvv"));
    assert_eq!(project.lines("new"), project.lines("key"));
    let ledger = without_canary(project.lines(".state/engine/ledger.json").join("\n"));
    assert!(ledger.contains("blockinfile"));
}

#[test]
fn owner_only_files_show_only_declared_text() {
    let project = project(
        r#"
    - lineinfile: {path: ./line, regexp: ^port, line: port=2}
    - replace: {path: ./word, regexp: ann, replace: bob}
    - copy: {dest: ./whole, content: "port=1\nnew\n", mode: "0644"}
    - copy: {src: ./line, dest: ./copied, remote_src: true}
    - lineinfile: {path: ./public, line: added}
    - lineinfile: {path: ./requested, line: added}
      diff: true
"#,
    );
    let old = "login ann canary\nport=1\nlast=canary\n";
    for name in ["line", "word", "whole"] {
        write_with_mode(&project, name, 0o600, old);
    }
    for (name, mode) in [("public", 0o644), ("copied", 0o644), ("requested", 0o600)] {
        write_with_mode(&project, name, mode, "neighbour\n");
    }
    insta::assert_snapshot!(plan(&project));
    project.write("word", old.replace("last", "other"));
    without_canary(project.run(STALE, "apply plan.json"));
    project.write("word", old);
    without_canary(project.run(0, "apply plan.json"));
}

#[test]
fn files_in_a_private_directory_show_only_declared_text() {
    let project = project(
        r#"
    - lineinfile: {path: ./private/app/line, regexp: ^port, line: port=2}
    - copy: {dest: ./private/app/whole, content: "port=2\n"}
    - lineinfile: {path: ./public, line: added}
"#,
    );
    for name in ["private/app/line", "private/app/whole"] {
        write_with_mode(&project, name, 0o644, "password=canary\nport=1\n");
    }
    write_with_mode(&project, "public", 0o644, "neighbour\n");
    set_mode(&project, "private", 0o750);
    let text = plan(&project);
    assert!(text.contains("+port=2") && text.contains("neighbour"), "{text}");
    without_canary(project.run(0, "apply plan.json"));
    without_canary(project.run(0, "undo -i hosts --out undo.json"));
    without_canary(project.lines("undo.json").join("\n"));
}

#[test]
fn text_that_any_user_cannot_read_is_withheld() {
    let project = project(
        r#"
    - {lineinfile: {path: "./{{ item }}", line: "added-{{ item }}"}, loop: [group, others, acl, link, public]}
    - file: {path: ./opened, mode: "0644"}
    - lineinfile: {path: ./opened, line: added-opened}
    - copy: {src: ./group, dest: ./copied, remote_src: true, mode: "0644"}
    - lineinfile: {path: ./copied, line: added-copied}
    - get_url: {url: "file://{{ playbook_dir }}/group", dest: ./fetched, mode: "0644"}
    - unarchive: {src: "{{ playbook_dir }}/all.tar", dest: ./unpacked, remote_src: true, mode: "0600"}
    - replace: {path: ./repeated, regexp: '^password=(.*)\n\Z', replace: '\g<0>again=\1x\n'}
    - report: {path: "{{ playbook_dir }}/group"}
"#,
    );
    let modes = [("group", 0o640), ("others", 0o604), ("acl", 0o644), ("opened", 0o600)];
    for (name, mode) in modes.into_iter().chain([("repeated", 0o640), ("hidden/file", 0o644)]) {
        write_with_mode(&project, name, mode, "password=canary\n");
    }
    set_mode(&project, "hidden", 0o710);
    std::os::unix::fs::symlink("hidden/file", project.path("link")).unwrap();
    deny_one_user(&project, "acl");
    write_with_mode(&project, "public", 0o644, "neighbour\n");
    write_with_mode(&project, "unpacked/file", 0o644, "old\n");
    let mut tar = Command::new("tar");
    launcher::run(
        tar.args(["-cf", "all.tar", "-C", "hidden", "file"]).current_dir(project.path("")),
        0,
    );
    set_mode(&project, "all.tar", 0o640);
    let module = r#"#!/usr/bin/env python3
from ansible.module_utils.basic import AnsibleModule
module = AnsibleModule(argument_spec={'path': {}}, supports_check_mode=True)
module.exit_json(changed=True, diff={'before': 'a=can' 'ary\n', 'after': 'a=can' 'ary\nadded-report\n'})
"#;
    write_with_mode(&project, "library/report.py", 0o755, module);
    let text = plan(&project);
    for name in ["group", "others", "acl", "link", "opened", "copied", "report"] {
        assert!(text.contains(&format!("+added-{name}")), "{name}: {text}");
    }
    assert!(text.contains("neighbour"), "{text}");
    without_canary(project.run(0, "apply plan.json"));
    without_canary(project.run(0, "undo -i hosts --out undo.json"));
    without_canary(project.lines("undo.json").join("\n"));
}

/// Gives a file the mode 0644, and an ACL with the entry `user:4242:---`.
fn deny_one_user(project: &Project, name: &str) {
    let mut acl = 2_u32.to_le_bytes().to_vec();
    for (tag, permissions) in [(0x01_u8, 6), (0x02, 0), (0x04, 4), (0x10, 4), (0x20, 4)] {
        acl.extend([tag, 0, permissions, 0]);
        acl.extend(if tag == 0x02 { 4242 } else { u32::MAX }.to_le_bytes());
    }
    let flags = rustix::fs::XattrFlags::empty();
    rustix::fs::setxattr(project.path(name), "system.posix_acl_access", &acl, flags).unwrap();
}

#[test]
fn undo_withholds_the_private_files_that_it_creates_again() {
    let project = project(
        "\n    - {file: {path: './{{ item }}', state: absent}, loop: [group, acl, kept/file, gone]}",
    );
    for (name, mode) in
        [("group", 0o640), ("acl", 0o644), ("kept/file", 0o644), ("gone/file", 0o644)]
    {
        write_with_mode(&project, name, mode, "password=canary\n");
    }
    deny_one_user(&project, "acl");
    ["kept", "gone"].into_iter().for_each(|name| set_mode(&project, name, 0o700));
    without_canary(project.run(0, "apply -i hosts --yes"));
    without_canary(project.run(0, "undo -i hosts --out undo.json"));
    without_canary(project.lines("undo.json").join("\n"));
    without_canary(project.run(0, "apply undo.json"));
    assert_eq!(project.lines("gone/file"), ["password=canary"]);
}

#[test]
fn text_from_slurp_is_withheld_where_other_tasks_use_it() {
    let project = project(
        r#"
    - {slurp: {src: ./source}, register: read}
    - set_fact: {text: "{{ read.content | b64decode }}"}
    - assert: {that: "read.keys() | select('match', '_') | list == []"}
    - copy: {dest: ./whole, content: "{{ text }}"}
    - lineinfile: {path: ./line, create: true, line: "declared-line {{ text | regex_search('can.*') }}"}
    - command: echo {{ read.content }} {{ text.split()[1] }}
"#,
    );
    let write = |token| {
        write_with_mode(&project, "source", 0o640, &format!("declared-line\ntoken={token}\n"))
    };
    write("canary-one");
    let text = plan(&project);
    assert!(text.contains("declared-line (from ") && !text.contains("ZGVjbGFy"), "{text}");
    write("canary-two");
    without_canary(project.run(STALE, "apply plan.json"));
    write("canary-one");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("line"), ["declared-line canary-one"]);
}

#[test]
fn withheld_line_may_turn_out_to_be_unchanged() {
    let project = project(
        r#"
    - {command: echo 2, register: port}
    - copy: {dest: ./whole, content: "added\nport={{ port.stdout }}\nend\n"}
"#,
    );
    write_with_mode(&project, "whole", 0o640, "port=2\nend\n");
    assert!(!plan(&project).contains("port=2"));
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("whole"), ["added", "port=2", "end"]);
}

#[test]
fn partly_known_content_is_applied_as_reviewed() {
    let project = project(
        r#"
    - {command: echo 2, register: port}
    - lineinfile: {path: ./line, regexp: ^port, line: "port={{ port.stdout }}"}
    - copy: {dest: ./whole, content: "a\nport={{ port.stdout }}\n"}
    - copy: {dest: ./hidden, content: "canary\nport={{ port.stdout }}\n"}
      diff: false
"#,
    );
    for name in ["line", "whole"] {
        write_with_mode(&project, name, 0o600, "canary\nport=1\ncanary-2\n");
    }
    plan(&project);
    without_canary(project.run(0, "apply plan.json"));
    for name in ["line", "whole", "hidden"] {
        assert_eq!(project.lines(name)[1], "port=2");
    }
}

#[test]
fn old_plan_that_omits_a_command_is_stale() {
    let project = Project::new(&[
        ("hosts", include_str!("../released/0.1.0/reports/hosts")),
        ("site.yaml", include_str!("../released/0.1.0/reports/site.yaml")),
        ("plan.json", include_str!("../released/0.1.0/reports/plan.json")),
    ]);
    for name in ["token", "private", "key"] {
        write_with_mode(&project, name, 0o600, "password=canary\nport=1\n");
    }
    assert!(project.run(5, "apply plan.json").contains("command touch b: expected no change"));
    assert_eq!(project.lines("private"), ["password=canary", "port=1"]);
}

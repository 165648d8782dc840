//! What the programs that modules start receive: their arguments and their environment.

use super::local::LocalProject;

#[test]
fn the_shell_runs_the_line_of_a_script() {
    let playbook = r#"
- hosts: all
  gather_facts: false
  tasks:
    - script: >-
        'my show.sh' $((1 + 2)) '$HOME' "$(echo a b)" *.txt '' {{ "it's" | quote }} | tr x y >got
        chdir={{ playbook_dir }}
    - script:
        cmd: my\ show.sh one >>got
        executable: UNUSED=1 sh -e
        chdir: "{{ playbook_dir }}"
    - script: "'my show.sh' {b,c} >>{{ playbook_dir }}/got"
      vars: {ansible_shell_executable: /bin/bash}
"#;
    let files = [("site.yaml", playbook), ("my show.sh", r#"printf '%s|' "$@""#), ("x.txt", "")];
    let project = LocalProject::new("one", &files);
    let plan = project.engine(0, &["plan", "site.yaml", "--out", "plan.json"]);
    assert!(plan.contains("$((1 + 2)) '$HOME'"), "a reviewer sees the quotes: {plan}");
    assert_eq!(project.read("got"), "");
    project.engine(0, &["apply", "plan.json"]);
    assert_eq!(project.read("got"), "3|$HOME|a b|y.tyt||it's|one|b|c|");
}

#[test]
fn git_uses_the_ssh_command_of_the_play() {
    let playbook = r#"
- hosts: all
  gather_facts: false
  tasks:
    - git: {repo: "ssh://127.0.0.1:1/app", dest: "{{ playbook_dir }}/app", ssh_opts: -4}
      environment: {GIT_SSH_COMMAND: "sh {{ playbook_dir }}/ssh -F own"}
      ignore_errors: true
"#;
    let ssh = r#"echo "$@" >"$0.log"; exit 255"#;
    let project = LocalProject::new("one", &[("site.yaml", playbook), ("ssh", ssh)]);
    let output = project.engine(0, &["apply", "--yes", "site.yaml"]);
    assert!(project.read("ssh.log").starts_with("-F own -o BatchMode=yes -4 "), "{output}");
}

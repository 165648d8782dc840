//! A password in a URL appears in no output, whichever module it is passed to.

use crate::support::project::Project;

const TASKS: &str = r#"
    - command: echo https://me:canary-1@example.org/a
      register: echoed
    - command: echo {{ item }} {{ echoed.rc }}
      loop: ["svn://me:canary-2@example.org"]
    - command: echo https://me:canary-3@example.org/b
      changed_when: false
    - copy: {dest: "{{ playbook_dir }}/config", content: "a\nurl = db://me:{{ lookup('env', 'PW') }}@db\n"}
    - copy: {dest: "{{ playbook_dir }}/echoed", content: "{{ echoed.stdout }}"}
    - subversion: {repo: "https://me:canary-4@127.0.0.1/r", dest: "{{ playbook_dir }}/r", executable: /bin/false}
      ignore_errors: true
"#;

#[test]
fn passwords_are_redacted_but_still_used_and_compared() {
    let project = Project::with_tasks(TASKS);
    project.write("config", "a\nurl = db://me:canary-old@db\n");
    let run = |code: i32, arguments: &str, password: &str| {
        let output = project.run_with(code, arguments, &[("PW", password)]);
        assert!(!output.contains("canary"), "engine {arguments}\n{output}");
        output
    };
    let plan = run(0, "plan -vvv --out plan.json", "canary-new");
    assert!(plan.contains("https://me:(sensitive)@example.org/a"), "{plan}");
    assert!(plan.contains("db://me:(previous sensitive)@db"), "{plan}");
    assert!(!project.lines("plan.json").concat().contains("canary"));
    run(0, "apply -vvv --diff plan.json", "canary-new");
    assert_eq!(project.lines("config"), ["a", "url = db://me:canary-new@db"]);
    assert_eq!(project.lines("echoed"), ["https://me:canary-1@example.org/a"]);

    run(0, "plan --out second.json", "canary-reviewed");
    run(5, "apply second.json", "canary-other");
}

#[test]
fn errors_and_their_source_lines_omit_the_password() {
    let project = Project::with_tasks("\n    - command: ls https://me:canary@example.org\n");
    let output = project.run(3, "apply --yes");
    assert!(output.contains("@example.org") && !output.contains("canary"), "{output}");
}

#[test]
fn a_private_file_with_a_url_is_planned_and_applied() {
    let project = Project::with_tasks(
        "\n    - lineinfile: {path: env, regexp: ^URL, line: 'URL=db://me:canary-new@db', mode: '0600'}\n",
    );
    project.write("env", "TOKEN=canary\nURL=db://me:canary-old@db\n");
    let plan = project.run(0, "plan --format markdown --out plan.json");
    assert!(plan.contains("+URL=db://me:(sensitive)@db"), "{plan}");
    let output =
        plan + &project.lines("plan.json").concat() + &project.run(0, "apply --diff plan.json");
    assert!(!output.contains("canary"), "{output}");
    assert_eq!(project.lines("env"), ["TOKEN=canary", "URL=db://me:canary-new@db"]);
}

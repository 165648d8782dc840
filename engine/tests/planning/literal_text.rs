//! A user's text that looks like our own output changes no decision.

use crate::support::launcher;
use crate::support::project::Project;

#[test]
fn an_owner_that_looks_like_a_gap_is_a_missing_user() {
    let project =
        Project::with_tasks("\n  - copy: {dest: note, content: x, owner: (known after apply)}");
    let output = project.run(3, "plan");
    assert!(output.contains("there is no user `(known after apply)`"), "{output}");
}

#[test]
fn a_template_that_mentions_redaction_is_not_secret() {
    let project = Project::with_tasks(
        "\n  - {command: echo 80, register: port}\n  - template: {src: conf.j2, dest: conf}",
    );
    project.write("conf.j2", "# Logs show (sensitive)\nport={{ port.stdout }}\n");
    project.write("conf", "port=22\n");
    let output = project.run(0, "plan");
    assert!(output.contains("port=22") && output.contains("port=(known after apply)"), "{output}");
}

#[test]
fn an_argument_that_mentions_redaction_is_not_secret() {
    let copy = r#"{dest: conf, content: "Logs show (sensitive)\nport={{ port.stdout }}\n"}"#;
    let project = Project::with_tasks(&format!(
        "\n  - {{command: echo 80, register: port}}\n  - copy: {copy}"
    ));
    project.write("conf", "port=22\n");
    let output = project.run(0, "plan");
    assert!(output.contains("port=22") && output.contains("port=(known after apply)"), "{output}");
}

#[test]
fn a_colon_in_a_task_name_does_not_make_a_role() {
    let task =
        "{name: 'web : my note', command: 'false', retries: 1, delay: 0, ignore_errors: true}";
    let project = Project::with_tasks(&format!("\n  - {task}\n  - import_role: {{name: shop}}"));
    project.write("roles/shop/tasks/main.yaml", format!("- {task}"));
    let program = launcher::engine_as(&project.path("ansible-playbook"));
    let mut command =
        launcher::isolate(program, project.path(""), project.path(""), project.path(".state"));
    let output = launcher::run(command.arg("site.yaml"), 0);
    assert_eq!(output.matches("RETRYING: [localhost]: web : my note (0 ").count(), 2, "{output}");
}

#[test]
fn a_name_that_is_shown_with_a_placeholder_matches_no_other() {
    for (name, options) in
        [("(sensitive)", ""), ("(known after apply)", ""), ("a-long-secret", " --sensitive chosen")]
    {
        for (script, code) in [("printf precious-file > choice", 5), ("", 0)] {
            let project = Project::with_tasks(
                "
    - {command: sh switch, changed_when: false}
    - {slurp: {src: choice}, register: choice}
    - file: {path: 'data/{{ chosen }}', state: absent}
      vars: {chosen: '{{ choice.content | b64decode }}'}",
            );
            let planned = format!("data/{name}");
            for (file, text) in
                [("switch", script), ("choice", name), (&planned, ""), ("data/precious-file", "")]
            {
                project.write(file, text);
            }
            project.run(0, &format!("plan --out plan.json{options}"));
            project.run(code, "apply plan.json");
            assert!(project.path("data/precious-file").exists(), "{name}");
            assert_eq!(project.path(&planned).exists(), code == 5, "{name}");
        }
    }
}

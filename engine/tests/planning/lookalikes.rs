//! A user's text or number never passes for something else that looks like it.

use crate::support::plans::with_valid_digest;
use crate::support::project::Project;

#[test]
fn a_comment_may_look_like_a_placeholder() {
    let content = "# (env DB_PASSWORD), (env DB_PASSWORD 1)\\npassword = {{ lookup('env', 'DB_PASSWORD') }}\\n";
    let project =
        Project::with_tasks(&format!(" [copy: {{dest: ./app.conf, content: \"{content}\"}}]"));
    let environment = [("DB_PASSWORD", "Zq81hfkw93kdLx")];
    project.run_with(0, "plan --out plan.json", &environment);
    assert!(!project.lines("plan.json").concat().contains("Zq81hfkw93kdLx"));
    project.run_with(0, "apply plan.json", &environment);
    assert_eq!(
        project.lines("app.conf"),
        ["# (env DB_PASSWORD), (env DB_PASSWORD 1)", "password = Zq81hfkw93kdLx"]
    );
}

#[test]
fn a_reason_may_look_like_an_exit_code() {
    let project = Project::with_tasks(" [backup: {}]");
    let reply =
        r#"{"failed": true, "rc": 2, "msg": "pg_dump gave a non-zero return code: no space left"}"#;
    project.write("library/backup", format!("#!/bin/sh\n# WANT_JSON\necho '{reply}'\n"));
    assert!(project.run(3, "apply --yes").contains("no space left"));
}

#[test]
fn a_task_name_may_look_like_a_role() {
    let play = "- {hosts: localhost, gather_facts: false, tasks: [{name: 'web : write', copy: {dest: ./page, content: x}}]}";
    let shown = Project::new(&[("web/site.yaml", play)]).run(0, "plan web/site.yaml");
    assert!(!shown.contains("role web") && shown.contains("web : write"), "{shown}");
}

#[test]
fn a_notification_names_the_role_of_its_handler() {
    for (role, code) in [("web", 0), ("typo", 1)] {
        let project = Project::with_tasks(&format!(
            " [{{name: Change, command: 'true', notify: '{role} : restart'}}]\n  roles: [web]"
        ));
        project.write("roles/web/handlers/main.yaml", "- {name: restart, command: 'true'}");
        project.run(code, "check site.yaml");
    }
}

#[test]
fn a_large_integer_stays_a_number_in_json_and_in_the_fact_cache() {
    let project = Project::with_tasks(
        "
    - set_fact: {balance: 1000000000000000000000, digits: '1000000000000000000000', cacheable: true}
    - copy: {dest: ./alloc.json, content: {a: '{{ balance }}', b: '{{ digits }}'}}",
    );
    project.write(
        "ansible.cfg",
        "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = facts\n",
    );
    project.run(0, "apply --yes");
    assert_eq!(
        project.lines("alloc.json"),
        [r#"{"a": 1000000000000000000000, "b": "1000000000000000000000"}"#]
    );
    project.write("site.yaml", "- {hosts: localhost, gather_facts: false, tasks: [copy: {dest: ./out, content: 'x{{ balance * 2 }}'}]}");
    project.run(0, "apply --yes");
    assert_eq!(project.lines("out"), ["x2000000000000000000000"]);
}

#[test]
fn a_missing_field_permits_nothing() {
    for field in ["calls", "unreported"] {
        let project = Project::with_tasks(
            "
    - {command: touch first}
    - {command: cat which, register: which, changed_when: false}
    - include_tasks: '{{ which.stdout }}'",
        );
        project.write("which", "extra.yaml");
        project.write("extra.yaml", "- command: touch unlisted");
        project.run(0, "plan --no-observe --out plan.json");
        let mut plan: serde_json::Value =
            serde_json::from_str(&project.lines("plan.json").concat()).unwrap();
        plan.as_object_mut().unwrap().shift_remove(field).unwrap();
        project.write("plan.json", with_valid_digest(plan));
        let output = project.run(5, "apply plan.json");
        assert!(
            !project.path("first").exists() && !project.path("unlisted").exists(),
            "{field}: {output}"
        );
    }
}

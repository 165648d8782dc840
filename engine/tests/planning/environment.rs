//! Saved plans and reports omit the values of the controller's environment variables.

use crate::support::project::Project;

const STALE: i32 = 5;
/// Its name does not suggest a secret.
const VALUE: (&str, &str) = ("SHOP_LOGIN", "canary-4711/x+y");
const TOKEN: (&str, &str) = ("DEPLOY_TOKEN", "canary-token");

fn project(tasks: &str) -> Project {
    let variables = "\n  vars: {login: \"{{ lookup('env', 'SHOP_LOGIN') }}\"}";
    let project = Project::with_tasks(&format!("{tasks}{variables}"));
    project.write("hosts", "localhost ansible_connection=local\n");
    project
}

#[track_caller]
fn assert_hidden(text: &str) {
    // The value in Base64, alone and after `ann:`.
    for part in ["canary", "CANARY", "Y2FuYXJ5", "NhbmFye"] {
        assert!(!text.contains(part), "{part}: {text}");
    }
}

#[test]
fn values_stay_out_of_every_report_and_the_plan_applies() {
    let project = project(
        r#"
    - name: Log in as {{ login }}
      copy: {dest: ./config, content: "login={{ login }}\nport=2\n"}
    - copy: {dest: ./line, content: "{{ login }}"}
    - copy:
        dest: ./encoded
        content: "{{ login | b64encode }} {{ ('ann:' ~ login) | b64encode }} {{ login | urlencode }} {{ login | upper }}"
    - copy: {dest: "./{{ login | urlencode | replace('/', '%2F') }}", content: named}
    - copy: {dest: ./piped, content: "{{ lookup('pipe', 'printenv DEPLOY_TOKEN') }}"}
    - {command: "echo {{ login }}", register: echoed}
    - {command: "true {{ login }}", changed_when: false}
    - shell: echo {{ login }} {{ echoed.rc }} > partly
    - copy: {dest: ./gaps, content: "{{ login }}\n{{ echoed.rc }}\n"}
    - stat: {path: "./{{ login }}"}
"#,
    );
    project.write("config", "login=canary-before\nport=1\n");
    project.write("line", "canary-before");
    project.write("gaps", "canary-before\n0\n");
    let run = |code, command: &str| project.run_with(code, command, &[VALUE, TOKEN]);
    let file = |name| project.lines(name).join("\n");
    for format in ["text", "markdown", "html", "json", "junit"] {
        assert_hidden(&run(0, &format!("plan -i hosts --format {format}")));
    }
    let text = project
        .run_on_terminal("plan -i hosts --out plan.json --record facts.json", &[VALUE, TOKEN]);
    assert!(text.contains(VALUE.1) && !text.contains(TOKEN.1), "{text}");
    assert_hidden(&(file("plan.json") + &file("facts.json")));
    let shown = project.run(0, "show plan.json");
    assert!(shown.contains("+login=(env SHOP_LOGIN)") && shown.contains("+port=2"), "{shown}");

    run(0, "apply plan.json --report report.html");
    assert_eq!(project.lines("config"), ["login=canary-4711/x+y", "port=2"]);
    assert_eq!([file("partly"), file("piped")], ["canary-4711/x+y 0", TOKEN.1]);
    assert_hidden(&(file("plan.json") + &file("report.html")));
}

#[test]
fn saved_plan_detects_a_changed_value() {
    for task in [
        "copy: {dest: ./file, content: '{{ login }}'}",
        "copy: {dest: './file{{ login }}', content: text}",
        "shell: echo {{ login }} > file",
        "{shell: 'echo {{ login }} > file', changed_when: false}",
    ] {
        let project = project(&format!("\n    - {task}"));
        let run = |code, command, value| project.run_with(code, command, &[(VALUE.0, value)]);
        run(0, "plan -i hosts --out plan.json", "canary-one");
        assert_hidden(&project.lines("plan.json").join("\n"));
        let refusal = run(STALE, "apply plan.json", "canary-two");
        assert!(refusal.contains("different environment variable `SHOP_LOGIN`"), "{refusal}");
        assert!(!project.path("file").exists() && !project.path("filecanary-two").exists());
    }
}

#[test]
fn usual_and_listed_variables_are_shown() {
    let project = project(
        r#"
    - copy: {dest: ./file, content: "{{ login }} {{ lookup('env', 'RELEASE') }} {{ lookup('env', 'LOGNAME') }}"}"#,
    );
    project.write("ansible.cfg", "[engine]\npublic_environment = STAGE, RELEASE\n");
    let environment = [VALUE, ("RELEASE", "2027.1.4"), ("LOGNAME", "annabel")];
    let report = project.run_with(0, "plan -i hosts --format json", &environment);
    assert!(report.contains("(env SHOP_LOGIN) 2027.1.4 annabel"), "{report}");
}
